package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// A process is one of a story's programs, also inside a booted host.
type process struct {
	pid, parent int
	name, state string
	depth       int // below the story's own process
}

// processesOf returns a process and all its descendants, each after its parent.
func processesOf(top int) (tree []process) {
	byParent := map[int][]process{}
	var add func(p process, depth int)
	add = func(p process, depth int) {
		p.depth = depth
		tree = append(tree, p)
		for _, child := range byParent[p.pid] {
			add(child, depth+1)
		}
	}
	all := allProcesses()
	for _, p := range all {
		byParent[p.parent] = append(byParent[p.parent], p)
	}
	for _, p := range all {
		if p.pid == top {
			add(p, 0)
		}
	}
	return tree
}

func allProcesses() (all []process) {
	dirs, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, dir := range dirs {
		pid, _ := strconv.Atoi(filepath.Base(dir))
		p := process{pid: pid}
		stat := p.read("stat")
		from, to := strings.Index(stat, "("), strings.LastIndex(stat, ")")
		if from < 0 || to < from {
			continue
		}
		p.name = stat[from+1 : to]
		if _, err := fmt.Sscan(stat[to+1:], &p.state, &p.parent); err == nil {
			all = append(all, p)
		}
	}
	return all
}

// read returns one of the process's files in /proc, or "" if the process has ended.
func (p process) read(name string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", p.pid, name))
	return string(text)
}

// describeProcesses returns a line for each process, with its state and the kernel's function in which it waits.
func describeProcesses(tree []process) string {
	var text strings.Builder
	text.WriteString("The story's processes at its time limit (pid, state, wait, command):\n")
	for _, p := range tree {
		command := strings.Join(strings.Fields(strings.ReplaceAll(p.read("cmdline"), "\x00", " ")), " ")
		if command == "" {
			command = "[" + p.name + "]"
		}
		fmt.Fprintf(&text, "%8d %s %-22s %s%.200s\n", p.pid, p.state, p.read("wchan"), strings.Repeat("  ", p.depth), command)
	}
	return text.String()
}

// quitGolems makes each golem among some processes print its goroutines and end. A story that waits for that golem then
// gets a moment to fail with its output.
func quitGolems(tree []process) {
	hasGolem := false
	for _, p := range tree {
		if p.name == "golem" && syscall.Kill(p.pid, syscall.SIGQUIT) == nil {
			hasGolem = true
		}
	}
	if hasGolem {
		time.Sleep(lastWords)
	}
}
