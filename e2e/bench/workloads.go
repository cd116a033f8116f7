package main

import (
	"errors"
	"os"
	"path/filepath"
	"time"
)

// A workload is a row of the table for each number of files. The workloads follow each other on the same files.
type workload struct {
	name, limit string
	// before is done first, and is not measured.
	before func(b *bench, t *tool) error
	golem  string // its command line; SCROLL and PLAN stand for paths
	alone  bool   // the other tools have no such thing
	lines  bool   // it is about lines of one file
}

var workloads = []workload{
	{name: "fresh apply", limit: "write", before: (*bench).clear, golem: "apply SCROLL"},
	{name: "plan after that apply", limit: "look", golem: "plan SCROLL", alone: true},
	{name: "`plan --drift` after that apply", limit: "look", golem: "plan --drift SCROLL", alone: true},
	{name: "`plan --no-cache`", limit: "look", golem: "plan --no-cache SCROLL", alone: true},
	{name: "apply, nothing to do for the first time", limit: "look", before: settle, golem: "apply SCROLL"},
	{name: "apply, nothing to do", limit: "look", golem: "apply SCROLL"},
	{name: "plan, nothing to do", limit: "look", golem: "plan SCROLL"},
	{name: "one of N changed", limit: "one", before: (*bench).changeOne, golem: "apply SCROLL"},
	{name: "destroy", limit: "remove", golem: "destroy SCROLL", alone: true},
	{name: "rollback of that destroy", limit: "write", golem: "rollback", alone: true},
	{name: "`plan --drift` after that rollback", limit: "look", golem: "plan --drift SCROLL", alone: true},
	{name: "`destroy --json`", limit: "remove", golem: "destroy --json SCROLL", alone: true},
	{name: "fresh `plan --json --out`", limit: "look", before: (*bench).clear, golem: "plan --json --out PLAN SCROLL", alone: true},
	{name: "`apply --json` of that plan", limit: "write", golem: "apply --json PLAN", alone: true},
	{name: "N lines in one file", limit: "lines", before: (*bench).clearLines, golem: "apply SCROLL", alone: true, lines: true},
	{name: "one of N lines changed", limit: "lines", before: (*bench).changeOne, golem: "apply SCROLL", alone: true, lines: true},
	{name: "N lines undone", limit: "lines", golem: "destroy SCROLL", alone: true, lines: true},
}

// mostLines bounds the lines in one file: nobody has more.
const mostLines = 10_000

// most is the largest number of glyphs that a workload is done with.
func (w *workload) most() int {
	if w.lines {
		return mostLines
	}
	return many
}

// do has a tool do the workload once.
func (w *workload) do(b *bench, t *tool) (run, error) {
	if w.before != nil {
		if err := w.before(b, t); err != nil {
			return run{}, err
		}
	}
	env, argv := t.argv(b, w.golem)
	return timed(env, argv...)
}

// A bench is what one tool works on, in a directory of its own.
type bench struct {
	n       int
	lines   bool // lines of one file, in place of files
	dir     string
	version int // of the one file that changes
}

func (b *bench) path(name string) string { return filepath.Join(b.dir, name) }

// clear removes what the tool made, and writes its source.
func (b *bench) clear(t *tool) error {
	b.version = 0
	if err := os.RemoveAll(b.dir); err != nil {
		return err
	}
	if err := errors.Join(os.MkdirAll(b.path("root/etc"), 0o755), os.MkdirAll(b.path("source"), 0o755)); err != nil {
		return err
	}
	return t.write(b)
}

func (b *bench) clearLines(t *tool) error {
	b.lines = true
	return b.clear(t)
}

// settle waits: golem does not remember what changed just now.
func settle(*bench, *tool) error {
	time.Sleep(50 * time.Millisecond)
	return nil
}

// changeOne changes what one file is to hold.
func (b *bench) changeOne(t *tool) error {
	b.version++
	return t.write(b)
}
