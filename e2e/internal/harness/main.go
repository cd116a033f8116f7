package harness

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"testing"
)

// Tools is where the tests' own binaries lie; ordinary users can run them.
var Tools string

// Main is the TestMain of every room. Root runs the tests in a mount namespace of their own, so that no mount outlives them.
func Main(m *testing.M) {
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

// inNamespace tells a room's process that it has a mount namespace of its own. Its value is the pid of go test, which
// all rooms of one run have in common.
const inNamespace = "GOLEM_E2E_NAMESPACE"

// Mountable reports whether the tests may mount.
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
	cmd.Env = append(os.Environ(), fmt.Sprint(inNamespace, "=", os.Getppid()))
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	return exitCodeOf(cmd)
}

// exitCodeOf runs the process of a room, and reports whether that process could start. Death by a signal is a failure.
// The room gets SIGQUIT passed on, so that it prints the goroutines of a test that hangs.
func exitCodeOf(cmd *exec.Cmd) (code int, started bool) {
	if err := cmd.Start(); err != nil {
		return 0, false // no namespaces here: the tests that mount say so
	}
	quit := make(chan os.Signal, 1)
	signal.Notify(quit, syscall.SIGQUIT)
	defer signal.Stop(quit)
	go func() { _ = cmd.Process.Signal(<-quit) }() // fails only if the room has ended
	err := cmd.Wait()
	if !cmd.ProcessState.Exited() {
		fmt.Fprintln(os.Stderr, "run the tests:", err)
		return 1, true
	}
	return cmd.ProcessState.ExitCode(), true
}

func run(m *testing.M) int {
	var err error
	ForgetKilled(os.TempDir(), func(dir string) { _ = RemoveLayer(dir) })
	if Tools, err = os.MkdirTemp("", fmt.Sprintf("golem-e2e-%d-tools-", os.Getpid())); err == nil {
		err = os.Chmod(Tools, 0o755)
	}
	if err == nil { // a golem that inherits the environment must leave no notes in the user's home
		err = os.Setenv("XDG_STATE_HOME", Tools+"/state")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(Tools)
	return m.Run()
}
