package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/steady"
)

// talkativeMake prints many lines for each target. If a file has the target's name, it prints that file and fails.
const talkativeMake = `#!/bin/sh
seq -f "chatter of $1 %g" 50
[ -e "$1" ] || exit 0
cat "$1"
exit 2
`

// ciWith returns the command of a copy of .ci/run, for which a script stands in for make.
func (m storyModule) ciWith(t *testing.T, script string) *exec.Cmd {
	t.Helper()
	steady.NeedPrograms(t, "bash", "timeout")
	m.write(t, "make.sh", script)
	ci := exec.Command("sh", "-ec", `install -D "$0" "$1/.ci/run"; install "$1/make.sh" "$1/make"; "$1/.ci/run"`, filepath.Join(root, ".ci/run"), string(m))
	ci.Env = append(os.Environ(), "PATH="+string(m)+":"+os.Getenv("PATH"))
	return ci
}

// endOfCI returns the last 40 lines of a run of .ci/run in which some targets of make fail, each with its output.
func endOfCI(t *testing.T, failures map[string]string) string {
	t.Helper()
	m := storyModule(t.TempDir())
	for target, output := range failures {
		m.write(t, target, output)
	}
	out, err := m.ciWith(t, talkativeMake).CombinedOutput()
	if (err != nil) != (len(failures) > 0) {
		t.Errorf("CI ends with %v\n%s", err, out)
	}
	lines := strings.SplitAfter(strings.TrimSpace(string(out)), "\n")
	return strings.Join(lines[max(0, len(lines)-40):], "")
}

func TestTheEndOfCINamesFailedAndFlakyStoriesWithTheirLastLines(t *testing.T) {
	t.Parallel()
	report := newStoryModule(t).run(t, true, "Broken|Flaky|Exits|Panics|GivesUp")
	wantText(t, endOfCI(t, map[string]string{"test-hosts": report, "lint": "a.go:1: unused\n"}), []string{
		"m TestBroken", "the server is down", "m TestFlaky", "bad luck", "last words", "exit status 3", "panic: no such unit",
		"TestGivesUp/rule", "the disk is full", "a.go:1: unused", "failed: make test-hosts lint",
	}, []string{"goroutine", "chatter of test"})
}

func TestTheEndOfCIHasRoomForManyLongFailures(t *testing.T) {
	t.Parallel()
	var stream, out strings.Builder
	var want []string
	for n := range 12 {
		test := fmt.Sprint("Test", n)
		stream.WriteString(events("run "+test, "output "+test+" "+strings.Repeat("log\n", 50)+"cause of "+test, "fail "+test))
		want = append(want, "p "+test+"\n", "cause of "+test+"\n")
	}
	r := newReport(&out, false)
	if err := r.read(strings.NewReader(stream.String())); err != nil || r.finish() == nil {
		t.Fatalf("the report has no failure: %v", err)
	}
	wantText(t, endOfCI(t, map[string]string{"test": out.String()}), want, nil)
}

func TestTheEndOfCIBlamesNothingIfAllJobsPass(t *testing.T) {
	t.Parallel()
	wantText(t, endOfCI(t, nil), nil, []string{"failed", "== make"})
}

func TestASignalToCIEndsItsJob(t *testing.T) {
	t.Parallel()
	m := storyModule(t.TempDir())
	ci := m.ciWith(t, `#!/bin/sh
		[ "$1" = test ] || exit 0
		trap 'echo interrupted; exit 1' TERM
		sleep 20 & mkdir began; wait`)
	var out strings.Builder
	ci.Stdout, ci.SysProcAttr = &out, &syscall.SysProcAttr{Setpgid: true}
	if err := ci.Start(); err != nil {
		t.Fatal(err)
	}
	<-steady.UntilExists(t, filepath.Join(string(m), "began")).Done()
	if err := syscall.Kill(-ci.Process.Pid, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := ci.Wait(); err == nil || !strings.Contains(out.String(), "interrupted") {
		t.Errorf("CI ends with %v, after %q", err, out.String())
	}
}
