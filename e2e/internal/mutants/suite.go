package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// A suite is the compiled tests of one package.
type suite struct {
	*build
	pkg, pkgDir string
}

const suiteBinary = "suite.test"

// An outcome is the result of one process of a suite.
type outcome struct {
	ok, hung bool
	passed   []string // or skipped
	running  []string // when the process ended; only the failed test, if one has reported its failure
	took     time.Duration
}

// command limits the memory, because a mutant can append in an endless loop. rapid need not shrink a failure that nobody reads.
func (s suite) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", `ulimit -d 4000000; exec "$@"`, "sh", s.path(suiteBinary)}, args...)...)
	cmd.Dir, cmd.SysProcAttr = s.pkgDir, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append(os.Environ(), "GOLEM_BINARY="+s.path("golem"), "TMPDIR="+s.path(testsTmp), "RAPID_SHRINKTIME=1ns")
	return cmd
}

// prepare compiles the suite, and returns the names of its selected tests.
func (s suite) prepare(ctx context.Context) ([]string, error) {
	if err := errors.Join(s.compile(ctx, suiteBinary, s.pkg, "test", "-c", "-vet=off"), s.switchOn(nil)); err != nil {
		return nil, err
	}
	listed, err := s.command(ctx, "-test.list=^(Test|Fuzz|Example)").Output()
	if err != nil {
		return nil, fmt.Errorf("list the tests of %s: %w", s.pkg, err)
	}
	return slices.DeleteFunc(strings.Fields(string(listed)), func(name string) bool { return !s.tests.MatchString(name) }), nil
}

// execute runs some tests with some mutants on. It ends them at the first failure, or once no test or subtest has begun or ended
// for the time of patience. It also ends the processes that they leave.
func (s suite) execute(ctx context.Context, tests []string, on []mutant, patience time.Duration) (o outcome, _ error) {
	if err := s.switchOn(on); err != nil {
		return o, err
	}
	output, input, err := os.Pipe()
	if err != nil {
		return o, err
	}
	defer output.Close()
	cmd, began := s.command(ctx, "-test.v", "-test.failfast", "-test.run=^("+strings.Join(tests, "|")+")$"), time.Now()
	cmd.Stdout, cmd.Stderr = input, input
	if err := errors.Join(cmd.Start(), input.Close()); err != nil {
		return o, fmt.Errorf("start the tests of %s: %w", s.pkg, err)
	}
	kill := func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // fails if no process is left
	timer := time.AfterFunc(patience, kill)
	exited := make(chan error)
	go func() {
		err := cmd.Wait()
		kill()
		_ = output.SetReadDeadline(time.Now().Add(time.Second)) // a process of another group may still hold the pipe
		exited <- err
	}()
	for lines := bufio.NewReader(output); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			break
		}
		event := testEvent.FindStringSubmatch(line)
		if event == nil {
			continue
		}
		timer.Reset(patience)
		if !slices.Contains(tests, event[2]) {
			continue
		}
		o.note(event[1], event[2])
		if event[1] == "FAIL" {
			kill()
			break
		}
	}
	o.ok = <-exited == nil
	o.hung, o.took = !timer.Stop(), time.Since(began)
	return o, ctx.Err()
}

var testEvent = regexp.MustCompile(`^(?:===|---) (RUN|PAUSE|CONT|PASS|SKIP|FAIL):? +(\S+)`)

func (o *outcome) note(event, test string) {
	o.running = slices.DeleteFunc(o.running, func(name string) bool { return name == test })
	switch event {
	case "RUN", "CONT":
		o.running = append(o.running, test)
	case "PASS", "SKIP":
		o.passed = append(o.passed, test)
	case "FAIL":
		o.running = []string{test}
	}
}
