// Package e2e runs the built binary against file trees, and checks what golem says of
// itself: its docs, its examples, its floors. It imports nothing of golem.
//
// Most of it are scripts in testdata/script; what a script cannot do (a terminal, a
// signal at the right moment, memory, system calls) is a Go test. Root runs all of it
// in a mount namespace of its own, so that no mount outlives the tests.
package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"
)

// Tools is where the tests' own binaries lie; ordinary users can run them.
var Tools string

func TestMain(m *testing.M) {
	if signal.Ignored(syscall.SIGHUP) { // as under nohup, which every golem would inherit
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	if holdLock() {
		return
	}
	if code, done := namespaced(); done {
		os.Exit(code)
	}
	os.Exit(run(m))
}

// inNamespace tells a run of the tests that it has a mount namespace of its own.
const inNamespace = "GOLEM_E2E_NAMESPACE"

// Mountable says that the tests may mount.
func Mountable() bool { return os.Getenv(inNamespace) != "" }

// namespaced runs the tests once more in a mount namespace of their own, where that
// can be had.
func namespaced() (code int, done bool) {
	if os.Geteuid() != 0 || Mountable() {
		return 0, false
	}
	// Twice as many at once as there are cores: a test that boots a host waits for half of its time.
	args := append([]string{fmt.Sprintf("-test.parallel=%d", 2*runtime.GOMAXPROCS(0))}, os.Args[1:]...)
	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), inNamespace+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return 0, false // no namespaces here: the tests that mount say so
	}
	return max(cmd.ProcessState.ExitCode(), 0), true
}

func run(m *testing.M) int {
	var err error
	ForgetKilled(os.TempDir(), func(dir string) { _ = RemoveLayer(dir) })
	if Tools, err = os.MkdirTemp("", fmt.Sprintf("golem-e2e-%d-tools-", os.Getpid())); err == nil {
		err = os.Chmod(Tools, 0o755)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(Tools)
	return m.Run()
}

// Binary is golem's binary, built once for all tests that want it. GOLEM_BINARY names another binary to test.
var Binary = sync.OnceValues(func() (string, error) {
	bin := filepath.Join(Tools, "golem")
	if given := os.Getenv("GOLEM_BINARY"); given != "" {
		return bin, Quiet(exec.Command("install", "-m", "0755", given, bin))
	}
	cmd := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", bin, ".")
	cmd.Dir, cmd.Env = "..", append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build golem: %w\n%s", err, out)
	}
	return bin, nil
})
