// Command bench prints tables in Markdown: what golem costs beside the bare system calls of the same work, and beside other
// tools that are installed. make bench runs it.
//
// parts.go lists the tables, of which BENCH selects one. docs/performance.md has the method.
//
// workloads.go has what is measured, limits.go the bare system calls, and tools.go golem and the others. start.go measures
// the start, booted.go packages, units and --on. goals.go has the table of single figures, and watch.go shows
// how much of a time is the watch of services.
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
	return runOf(cmd.ProcessState), nil
}

func runOf(ended *os.ProcessState) run {
	used := ended.SysUsage().(*syscall.Rusage)
	return run{ended.UserTime() + ended.SystemTime(), used.Maxrss << 10, used.Inblock * 512}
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
	parts, err := selectParts(golem, os.Getenv("BENCH"))
	if err != nil {
		return err
	}
	if err := evictFromPageCache(golem); err != nil {
		return err
	}
	kernel, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		return err
	}
	fmt.Printf("Linux %s, %d processors, %s, %s.\n\n", strings.TrimSpace(string(kernel)), runtime.NumCPU(), processor(), time.Now().Format(time.DateOnly))
	return measureParts(os.Stdout, parts)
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
