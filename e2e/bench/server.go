package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// serverRuns are the runs of BenchmarkServer in e2e by their units, each with how many times the bare commands golem may take
// without the watch.
var serverRuns = []struct {
	unit, name string
	goal       float64
	ofRelease  float64 // the same beside golem 1.1.0
}{
	{"ms/first", "first apply", 1.5, 1},
	{"ms/idle", "nothing to do", 2, 1},
	{"ms/change", "one file changed, and a reload", 2.5, 0.6},
	{"ms/destroy", "destroy", 2, 1},
}

// serverTable measures a real server on booted hosts, three times for each tool. Ansible is slow, so it runs once.
func serverTable() (string, error) {
	said := ""
	for _, run := range [][2]string{{"bare|golem|unwatched", "3"}, {"Ansible", "1"}} {
		more, err := goTool("test", "golem/e2e/packages", "-vet=off", "-run", "^$", "-bench", "^BenchmarkServer$/^("+run[0]+")$",
			"-benchtime", "1x", "-count", run[1], "-timeout", "30m")
		if err != nil {
			return "", err
		}
		said += more
	}
	return serverText(said), nil
}

// serverText makes the table of the benchmark's output.
func serverText(said string) string {
	if medianOf(said, "Server/golem", "ms/first") == 0 {
		return "The real server is not measured: it needs a test host, which only root can boot.\n"
	}
	text := watchedHeader("a real server", "bare commands")
	var ansible []string
	for _, r := range serverRuns {
		ms := func(tool string) float64 { return medianOf(said, "Server/"+tool, r.unit) }
		text += watchedRow{r.name, ms("golem"), ms("unwatched"), ms("bare"), r.goal}.String()
		if ms("Ansible") > 0 {
			ansible = append(ansible, fmt.Sprintf("%s, %.0f ms", r.name, ms("Ansible")))
		}
	}
	if took := medianOf(said, "Server/golem", "ms/status"); took > 0 {
		const most = 300
		text += fmt.Sprintf("| `status`, once apt's answer is known | %.0f | 0 | – | – | – | ≤ %d ms | %s |\n", took, most, yesNo(took <= most))
	}
	if len(ansible) > 0 {
		text += "\nAnsible: " + strings.Join(ansible, "; ") + ".\n"
	}
	return text
}

// listsTable measures nginx alone, on a host whose apt has all of Debian's lists.
func listsTable() (string, error) {
	said, err := goTool("test", "golem/e2e/packages", "-vet=off", "-run", "^$", "-bench", "^BenchmarkDebiansLists$", "-benchtime", "3x")
	if err != nil {
		return "", err
	}
	return listsText(said), nil
}

// listsText makes the table of the benchmark's output.
func listsText(said string) string {
	figure := func(unit string) float64 { return medianOf(said, "DebiansLists", unit) }
	if figure("wall/first") == 0 {
		return "Debian's lists are not measured: that needs " + needsHost + ", and this machine's apt to have them.\n"
	}
	text := "| `apt \"nginx\"`, with Debian's lists | bare commands, ms | golem / bare | in processor time | goal | reached |\n" +
		"|---|---:|---:|---:|---:|---|\n"
	for _, r := range serverRuns {
		run := strings.TrimPrefix(r.unit, "ms/")
		if wall := figure("wall/" + run); wall > 0 {
			text += fmt.Sprintf("| %s | %.0f | %.1f | %.1f | ≤ %g | %s |\n",
				r.name, figure("bare-ms/"+run), wall, figure("cpu/"+run), r.goal, yesNo(wall <= r.goal))
		}
	}
	return text
}

// medianOf returns the median of a benchmark's figures with a unit; 0 if it has none.
func medianOf(said, benchmark, unit string) float64 {
	var all []float64
	for line := range strings.Lines(said) {
		words := strings.Fields(line)
		if at := slices.Index(words, unit); at > 0 && strings.HasPrefix(line, "Benchmark"+benchmark) {
			if figure, err := strconv.ParseFloat(words[at-1], 64); err == nil {
				all = append(all, figure)
			}
		}
	}
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[len(all)/2]
}
