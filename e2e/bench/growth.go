package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// mostGrowth is how many times as long ten times the work may take.
const mostGrowth = 15

// growthTable compares the processor time of 1,000 leaves or hosts with that of 100. Each is one run.
func growthTable(golem string) (string, error) {
	var goals []goal
	for _, row := range []struct {
		what    string
		measure func(golem, dir string, n int) (run, error)
	}{
		{"leaves change an entry in one YAML file", changeLeaves("entry \"x\" {\n path = \"/a.yaml\"\n key = \"sites.s%d.port\"\n value = %d\n}")},
		{"leaves change a line in one file", changeLeaves("line \"x\" {\n path = \"/hosts\"\n line = \"10.0.0.%[2]d h%[1]d\"\n}")},
		{"hosts in `validate`", validateHosts},
	} {
		var took [2]float64
		for i, n := range []int{100, 1000} {
			dir, err := os.MkdirTemp("", "golem-bench")
			if err != nil {
				return "", err
			}
			r, err := row.measure(golem, dir, n)
			if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
				return "", err
			}
			took[i] = r.cpu.Seconds()
		}
		what := fmt.Sprintf("1,000 / 100 %s (%.2f s / %.2f s)", row.what, took[1], took[0])
		goals = append(goals, goal{what: what, is: took[1] / took[0], most: mostGrowth})
	}
	needs, err := layeredNeedsGoal(golem)
	if err != nil {
		return "", err
	}
	nested, err := nestedDirectoriesGoal()
	return goalsText(append(goals, needs, nested)), err
}

// nestedDirectoriesGoal compares the wall time of a checkpoint of 3,000 nested directories with that of 300.
func nestedDirectoriesGoal() (goal, error) {
	const benchmark = "NestedDirectories"
	said, err := goTool("test", "golem/reconcilers/data/checkpoint/enginetest", "-vet=off", "-run", "^$", "-bench", benchmark, "-benchtime", "1x", "-count", "3")
	deep, shallow := medianOf(said, benchmark, "deep-ms"), medianOf(said, benchmark, "shallow-ms")
	what := fmt.Sprintf("3,000 / 300 nested directories in a checkpoint (%.0f ms / %.0f ms)", deep, shallow)
	return goal{what: what, is: deep / shallow, most: mostGrowth}, err
}

// layeredNeedsGoal compares 8 blocks of 15 leaves with 4 such blocks. Each block needs the one before, so the edges grow by 7 to 3.
func layeredNeedsGoal(golem string) (goal, error) {
	var took [2]float64
	for i, blocks := range []int{4, 8} {
		dir, err := os.MkdirTemp("", "golem-bench")
		if err != nil {
			return goal{}, err
		}
		r, err := applyLayers(golem, dir, blocks)
		if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
			return goal{}, err
		}
		took[i] = r.cpu.Seconds()
	}
	what := fmt.Sprintf("8 / 4 blocks of 15 leaves with layered `needs` (%.2f s / %.2f s)", took[1], took[0])
	return goal{what: what, is: took[1] / took[0], most: 2.4}, nil
}

func applyLayers(golem, dir string, blocks int) (run, error) {
	var text strings.Builder
	for block := range blocks {
		fmt.Fprintf(&text, "scroll \"b%d\" {\n", block)
		if block > 0 {
			fmt.Fprintf(&text, "needs = [\"b%d\"]\n", block-1)
		}
		for leaf := range 15 {
			fmt.Fprintf(&text, "scroll \"l%d\" {\nfile \"/f%d-%[1]d\" { content = \"\" }\n}\n", leaf, block)
		}
		text.WriteString("}\n")
	}
	scroll, root := filepath.Join(dir, "layers.hcl"), filepath.Join(dir, "root")
	if err := errors.Join(os.Mkdir(root, 0o755), os.WriteFile(scroll, []byte(text.String()), 0o644)); err != nil {
		return run{}, err
	}
	return timed(nil, golem, "--root", root, "--state", filepath.Join(dir, "planroom.db"), "apply", "--auto-approve", scroll)
}

// changeLeaves measures the second of two applies. glyph is a format for the leaf's number and the apply's.
func changeLeaves(glyph string) func(golem, dir string, n int) (run, error) {
	return func(golem, dir string, n int) (r run, err error) {
		scroll, root := filepath.Join(dir, "sites.hcl"), filepath.Join(dir, "root")
		err = os.Mkdir(root, 0o755)
		for version := 1; version <= 2 && err == nil; version++ {
			var text strings.Builder
			fmt.Fprintf(&text, "policy {\n max_removes = %d\n}\n", n)
			for i := range n {
				fmt.Fprintf(&text, "scroll \"l%d\" {\n%s\n}\n", i, fmt.Sprintf(glyph, i, version))
			}
			if err = os.WriteFile(scroll, []byte(text.String()), 0o644); err == nil {
				r, err = timed(nil, golem, "--root", root, "--state", filepath.Join(dir, "planroom.db"), "apply", "--auto-approve", scroll)
			}
		}
		return r, err
	}
}

const backendsScroll = `locals {
  backends = [for name, h in hosts : name if contains(h.groups, "web")]
}
file "/etc/backends" {
  content = join("\n", local.backends)
}
`

func validateHosts(golem, dir string, n int) (run, error) {
	return validation{golem, backendsScroll, n}.measureIn(dir)
}
