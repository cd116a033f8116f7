package harness

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// A Call is one run of golem.
type Call struct {
	Uid int // 0: whoever runs the tests
	Env []string
	Dir string
	// Stdin is what it reads; "" for nothing.
	Stdin string
}

// An Answer is what a run of golem said.
type Answer struct {
	Stdout, Stderr string
	Code           int
}

// Golem runs the binary; its state is under HOME only if the environment says so.
func (c Call) Golem(t *testing.T, args ...string) Answer {
	t.Helper()
	bin, err := Binary()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(bin, args...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.Dir = &stdout, &stderr, c.Dir
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "TERM=dumb", "HOME=/nonexistent"}, c.Env...)
	if slices.Contains(args, "--on") && c.Uid == 0 {
		cmd.Env = slices.Insert(cmd.Env, 0, StateHome(t))
	}
	if c.Stdin != "" {
		cmd.Stdin = strings.NewReader(c.Stdin)
	}
	if c.Uid != 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(c.Uid), Gid: uint32(c.Uid)}}
	}
	err = cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return Answer{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// StateHome returns an environment variable that gives a test its own directory for the notes of golem --on.
func StateHome(t testing.TB) string {
	dir := filepath.Join(Tools, "state", fmt.Sprintf("%p", t))
	t.Cleanup(func() { NoError(t, os.RemoveAll(dir)) })
	return "XDG_STATE_HOME=" + dir
}

// Must runs the binary and wants an exit code.
func (c Call) Must(t *testing.T, code int, args ...string) Answer {
	t.Helper()
	a := c.Golem(t, args...)
	if a.Code != code {
		t.Fatalf("golem %s: exit %d, want %d\n%s%s", strings.Join(args, " "), a.Code, code, a.Stdout, a.Stderr)
	}
	return a
}

// Quiet runs a command; if it fails, the error's first line has the last of what it said,
// and the next ones more.
func Quiet(cmd *exec.Cmd) error {
	out, err := cmd.CombinedOutput()
	if err == nil {
		return nil
	}
	lines := strings.Split(string(bytes.TrimSpace(out)), "\n")
	return fmt.Errorf("%s: %w: %s\n%s:\n%s", filepath.Base(cmd.Args[0]), err, lines[len(lines)-1],
		strings.Join(cmd.Args, " "), strings.Join(lines[max(0, len(lines)-6):], "\n"))
}
