// Command bench prints tables in Markdown: what golem costs beside the bare system calls of the same work, and beside other
// tools that are installed. make bench runs it.
//
// The real server (server.go) and nginx with Debian's lists are measured in wall time. BENCH=server or BENCH=lists
// measures nothing else. Files are measured in the
// processor's time of whole processes. Each figure is the median of a few runs.
//
// BENCH=growth measures only many leaves on one file, and many hosts (growth.go), and BENCH=health only the built-in checks.
// BENCH=daily measures only the real server beside golem 1.1.0, and --on beside ssh (daily.go).
// BENCH=modules measures only a server of eight modules, beside golem 1.2.0 (modules.go).
//
// workloads.go has what is measured, limits.go the bare system calls, and tools.go golem and the others. start.go measures
// the start, booted.go packages, units and --on. goals.go has the table of single figures.
package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func main() {
	var err error
	switch {
	case len(os.Args) == 4: // it is the limit: what to do, with how many files, and where
		err = limit(os.Args[1], os.Args[2], os.Args[3])
	case len(os.Args) == 2:
		err = report(os.Args[1])
	default:
		err = errors.New("it needs the path of golem")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// sizes are how many files each workload is done with. BENCH is a number of files, or "big" for 100,000 on top.
func sizes() []int {
	all := []int{1, 100, 1000, 10_000}
	if n, err := strconv.Atoi(os.Getenv("BENCH")); err == nil && n > 0 {
		return []int{n}
	}
	if os.Getenv("BENCH") == "big" {
		all = append(all, 100_000)
	}
	return all
}

// A run is what one process took.
type run struct {
	cpu    time.Duration
	memory int64 // the most that it held, in bytes
	read   int64 // bytes from the disk, not from the kernel's cache
}

// timed runs a program.
func timed(env []string, argv ...string) (run, error) {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), env...)
	var said bytes.Buffer // but not a plan: what this program holds counts as the memory of those that it starts
	cmd.Stdout, cmd.Stderr = io.Discard, &said
	if err := cmd.Run(); err != nil {
		return run{}, fmt.Errorf("%s: %w\n%.2000s", strings.Join(argv, " "), err, &said)
	}
	used := cmd.ProcessState.SysUsage().(*syscall.Rusage)
	return run{cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), used.Maxrss << 10, used.Inblock * 512}, nil
}

// runs are those of the same work.
type runs []run

// cpu is their median in milliseconds; 0 of none.
func (all runs) cpu() float64 {
	if len(all) == 0 {
		return 0
	}
	sorted := slices.SortedFunc(slices.Values(all), func(a, b run) int { return cmp.Compare(a.cpu, b.cpu) })
	return sorted[len(all)/2].cpu.Seconds() * 1000
}

// memory is the most that any of them held, in KiB.
func (all runs) memory() float64 {
	return float64(slices.MaxFunc(all, func(a, b run) int { return cmp.Compare(a.memory, b.memory) }).memory) / 1024
}

// read is the most that any of them read from the disk, in MiB.
func (all runs) read() int64 {
	return slices.MaxFunc(all, func(a, b run) int { return cmp.Compare(a.read, b.read) }).read >> 20
}

func report(golem string) error {
	golem, err := filepath.Abs(golem)
	if err != nil {
		return err
	}
	kernel, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		return err
	}
	fmt.Printf("Linux %s, %d processors, %s, %s.\n\n", strings.TrimSpace(string(kernel)), runtime.NumCPU(), processor(), time.Now().Format(time.DateOnly))
	only := os.Getenv("BENCH")
	type section struct {
		name  string
		table func() (string, error)
	}
	parts := []section{
		{"server", serverTable},
		{"modules", modulesTable},
		{"daily", dailyTable},
		{"lists", listsTable},
		{"purge", purgeTable},
		{"upgrade", upgradeTable},
		{"health", healthTable},
		{"release", releaseTable},
		{"backup", backupTable},
		{"compose", composeTable},
		{"load", func() (string, error) { return loadTable(golem) }},
		{"sandbox", sandboxTable},
		{"growth", func() (string, error) { return growthTable(golem) }},
	}
	isOnePart := slices.ContainsFunc(parts, func(part section) bool { return part.name == only })
	for _, part := range parts {
		if isOnePart && part.name != only {
			continue
		}
		text, err := part.table()
		if err != nil {
			return err
		}
		fmt.Println(text)
		if only == part.name {
			return nil
		}
	}
	start, err := startGoals(golem)
	if err != nil {
		return err
	}
	booted, err := bootedGoals()
	if err != nil {
		return err
	}
	all := table{tools: installed(golem), sizes: sizes(), took: map[cell]runs{}, grew: map[string][]float64{}}
	for _, n := range all.sizes {
		if err := all.measure(n); err != nil {
			return err
		}
	}
	fmt.Printf("%s\n%s%s", goalsText(slices.Concat(all.goals(), booted, start)), all.text(), all.growthText())
	return nil
}

// processor is the name of the machine's.
func processor() string {
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return runtime.GOARCH
	}
	for line := range strings.Lines(string(info)) {
		if name, value, _ := strings.Cut(line, ":"); strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return runtime.GOARCH
}
