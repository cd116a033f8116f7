package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A table has what each tool took for each workload.
type table struct {
	tools []tool // golem first
	sizes []int
	took  map[cell]runs
	// grew has, by workload and round, the time of a glyph among very many over that among a few.
	grew map[string][]float64
}

// A cell is some work with n files, and who does it.
type cell struct {
	work string
	n    int
	tool string // "" for the limit
}

func (w *workload) limitAt(n int) cell { return cell{w.limit, n, ""} }

// ratio is how many times as long one cell took as another; 0 if one was not measured.
func (t *table) ratio(a, b cell) float64 {
	if len(t.took[b]) == 0 {
		return 0
	}
	return t.took[a].cpu() / t.took[b].cpu()
}

// add runs a program for a cell.
func (t *table) add(c cell, argv ...string) error {
	r, err := timed(nil, argv...)
	t.took[c] = append(t.took[c], r)
	return err
}

// measure does all workloads with n files a few times. What takes another tool long, it does once.
func (t *table) measure(n int) error {
	dir, err := os.MkdirTemp("", "golem-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	self, err := os.Executable()
	if err != nil {
		return err
	}
	for round := range max(3, min(9, 50_000/n)) {
		for _, what := range []string{"write", "look", "one", "remove", "lines"} {
			if err := t.add(cell{what, n, ""}, self, what, fmt.Sprint(n), filepath.Join(dir, "limit")); err != nil {
				return err
			}
		}
		for i := range t.tools {
			tool, peer := &t.tools[i], i > 0
			if n > tool.most || round > 0 && peer && (tool.slow || n >= few) {
				continue
			}
			if err := t.measureTool(tool, &bench{n: n, dir: filepath.Join(dir, tool.name)}, peer); err != nil {
				return err
			}
		}
	}
	return nil
}

// measureTool does all workloads once with one tool.
func (t *table) measureTool(tool *tool, b *bench, peer bool) error {
	beside := besideOf(b)
	for _, w := range workloads {
		if peer && w.alone || w.lines && b.n > mostLines {
			continue
		}
		benches := []*bench{b}
		if !peer && b.n == w.most() {
			benches = slices.Insert(slices.Clone(beside), len(beside)/2, b)
		}
		var took run
		var small runs
		for _, on := range benches {
			r, err := w.do(on, tool)
			switch {
			case err != nil:
				return err
			case on == b:
				took = r
			default:
				small = append(small, r)
			}
		}
		c := cell{w.name, b.n, tool.name}
		t.took[c] = append(t.took[c], took)
		if len(small) > 0 {
			t.grew[w.name] = append(t.grew[w.name], runs{took}.cpu()/float64(b.n)/(small.cpu()/few))
		}
	}
	return nil
}

// besideOf returns small benches that do a workload just before and after a large one. A virtual machine can be twice as
// fast a few minutes later.
func besideOf(b *bench) []*bench {
	all := make([]*bench, 7)
	for i := range all {
		all[i] = &bench{n: few, dir: fmt.Sprint(b.dir, "-", i)}
	}
	return all
}

func (t *table) text() string {
	text := "| | N | limit, ms | golem / limit |"
	for _, peer := range t.tools[1:] {
		text += fmt.Sprintf(" %s / golem |", peer.name)
	}
	text += fmt.Sprintf(" golem's memory |\n|---|---:|---:|---:|%s\n", strings.Repeat("---:|", len(t.tools)))
	for _, w := range workloads {
		for _, n := range t.sizes {
			text += t.row(&w, n)
		}
	}
	return text
}

// row is the line of a workload with n files; "" if it was not measured.
func (t *table) row(w *workload, n int) string {
	golem := cell{w.name, n, "golem"}
	if len(t.took[golem]) == 0 {
		return ""
	}
	text := fmt.Sprintf("| %s | %d | %.1f | %.1f |", w.name, n, t.took[w.limitAt(n)].cpu(), t.ratio(golem, w.limitAt(n)))
	for _, peer := range t.tools[1:] {
		if ratio := t.ratio(cell{w.name, n, peer.name}, golem); ratio > 0 {
			text += fmt.Sprintf(" %.1f |", ratio)
		} else {
			text += " – |"
		}
	}
	if n < 10_000 { // most of it is golem itself
		return text + fmt.Sprintf(" %.0f MiB |\n", t.took[golem].memory()/1024)
	}
	return text + fmt.Sprintf(" %.1f KiB a glyph |\n", t.took[golem].memory()/float64(n))
}

// growthText tells how the time of a glyph grew in each workload; "" if that was not measured.
func (t *table) growthText() (text string) {
	for _, w := range workloads {
		if grew := slices.Sorted(slices.Values(t.grew[w.name])); len(grew) > 0 {
			text += fmt.Sprintf("| %s | %d | %.2f | %.2f to %.2f | %d MiB |\n",
				w.name, w.most(), grew[len(grew)/2], grew[0], grew[len(grew)-1], t.took[cell{w.name, w.most(), "golem"}].read())
		}
	}
	if text == "" {
		return ""
	}
	return fmt.Sprintf("\n| | N | time a glyph / at %d | its rounds | read from the disk |\n|---|---:|---:|---:|---:|\n%s", few, text)
}

// filesTable measures each workload with each number of files in sizes.
func filesTable(golem string, sizes []int) (string, error) {
	all := table{tools: installed(golem), sizes: sizes, took: map[cell]runs{}, grew: map[string][]float64{}}
	for _, n := range sizes {
		if err := all.measure(n); err != nil {
			return "", err
		}
	}
	return goalsText(all.goals()) + "\n" + all.text() + all.growthText(), nil
}
