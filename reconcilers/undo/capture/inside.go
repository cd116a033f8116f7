package capture

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/proc"
)

// The file descriptors that the sandbox's init process inherits.
const (
	socketFd = 3
	orderFd  = 4
)

// Inside runs the sandbox's init process or its systemctl shim, if golem's binary was started as one of them. It then
// returns the exit code and true.
func Inside(args []string) (code int, did bool) {
	if len(args) == 0 {
		return 0, false
	}
	if args[0] == insideName && os.Getpid() == 1 {
		return runInside(), true
	}
	name := filepath.Base(args[0])
	if name != "systemctl" && !slices.Contains(shutdownNames, name) {
		return 0, false
	}
	if _, err := os.Lstat(callLog); err != nil {
		return 0, false
	}
	if name != "systemctl" {
		return acceptCall(name), true
	}
	return systemctl(args[1:]), true
}

// runInside sets up the sandbox, runs the command in it, and returns the command's exit code.
func runInside() int {
	unix.CloseOnExec(socketFd) // the command must not inherit these
	unix.CloseOnExec(orderFd)
	var o order
	err := json.NewDecoder(os.NewFile(orderFd, "order")).Decode(&o)
	var m *mounter
	if err == nil {
		m, err = makeCage(o)
	}
	var tty *os.File
	if err == nil && o.Terminal {
		var master int
		master, tty, err = makeTerminal()
		m.fds = append(m.fds, master) // golem expects the terminal as the last descriptor
	}
	if err != nil {
		_ = send(socketFd, report{Err: err.Error()}) // fails only if golem has exited
		return 1
	}
	if err := send(socketFd, m.report, m.fds...); err != nil {
		return 1
	}
	closeAll(m.fds)
	var word [2]byte
	if n, err := unix.Read(socketFd, word[:]); err != nil || n == 0 {
		return 1
	}
	ended := make(chan int, 2)
	go func() {
		awaitEnd()
		ended <- 1
	}()
	go func() {
		// Capabilities are per thread, so the thread that drops them must also start the command.
		runtime.LockOSThread()
		said, code := runCommand(o, tty)
		if err := send(socketFd, said); err != nil {
			code = 1
		}
		ended <- code
	}()
	return <-ended // when init exits, the kernel kills all other processes in the sandbox
}

// awaitEnd blocks until golem closes its end of the socket.
func awaitEnd() {
	var word [1]byte
	for {
		if n, err := unix.Read(socketFd, word[:]); n == 0 || (err != nil && !errors.Is(err, unix.EINTR)) {
			return
		}
	}
}

// runCommand runs the command, and then kills the processes that it left running. tty is its terminal, or nil.
func runCommand(o order, tty *os.File) (report, int) {
	if err := errors.Join(limit(), serveLog()); err != nil {
		return report{Err: err.Error()}, 1
	}
	env, unlink := linkShim(withHookConfig(o.Env))
	cmd := &exec.Cmd{Path: o.Argv[0], Args: o.Argv, Env: env, Dir: o.Dir, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}
	if _, err := os.Lstat(shimPath); err == nil && filepath.Base(cmd.Path) == "systemctl" {
		cmd.Path = shimPath
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: tty != nil, Ctty: 1, Credential: o.As}
	if tty != nil {
		cmd.Stdout, cmd.Stderr = tty, tty
		if !o.Piped {
			cmd.Stdin = tty
		}
	}
	code := await(cmd)
	if tty != nil {
		_ = tty.Close() // golem reads the terminal's output until every copy of this descriptor is closed
	}
	said := report{Ended: running(), Units: unitCalls(), HookPeriods: readHookPeriods()}
	_ = unix.Kill(-1, unix.SIGKILL) // fails if no process is left
	for {
		if _, err := unix.Wait4(-1, nil, 0, nil); err != nil && !errors.Is(err, unix.EINTR) {
			break
		}
	}
	if err := unlink(); err != nil {
		said.Err = err.Error()
	}
	return said, code
}

// await runs a command and returns its exit code. Meanwhile it reaps orphans, as an init process must.
func await(cmd *exec.Cmd) int {
	const cannotRun, signaled = 127, 128 // a shell's exit codes
	if err := cmd.Start(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return cannotRun
	}
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, 0, nil)
		switch {
		case errors.Is(err, unix.EINTR), err == nil && pid != cmd.Process.Pid:
		case err != nil:
			fmt.Fprintln(os.Stderr, err)
			return cannotRun
		case status.Signaled():
			fmt.Fprintf(os.Stderr, "ended by a signal: %s\n", status.Signal())
			return signaled + int(status.Signal())
		default:
			return status.ExitStatus()
		}
	}
}

// serveLog listens on /dev/log, and discards the command's syslog messages.
func serveLog() error {
	const at = "/dev/log"
	if !isDir("/dev") {
		return nil
	}
	socket, err := net.ListenPacket("unixgram", at)
	if err != nil {
		return fmt.Errorf("make %s: %w", at, err)
	}
	go func() {
		for line := make([]byte, 4096); ; {
			if _, _, err := socket.ReadFrom(line); err != nil {
				return
			}
		}
	}()
	return os.Chmod(at, 0o666)
}

// running returns the names of the other live processes in the sandbox.
func running() []string {
	all, _ := proc.All("/") // the sandbox has mounted /proc
	var names []string
	for _, p := range all {
		if stat, exists := p.Stat(); exists && p.PID != 1 && !stat.IsZombie {
			names = append(names, stat.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// makeCage mounts the overlays, and makes them this process's root directory.
func makeCage(o order) (*mounter, error) {
	if err := linux.Mount("", "/", "", linux.MS_REC|linux.MS_PRIVATE, ""); err != nil {
		return nil, fmt.Errorf("part from the host's mounts: %w", err)
	}
	namespace, err := unix.Open("/proc/self/ns/mnt", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open the mount namespace: %w", err)
	}
	m := &mounter{order: o, all: filepath.Join(o.Scratch, "all"), fds: []int{namespace}}
	if err := m.mountAll(); err != nil {
		return nil, err
	}
	for _, p := range o.Reach {
		if err := linux.Mount(filepath.Join(o.Root, p), m.all+p, "", linux.MS_BIND|linux.MS_REC, ""); err != nil {
			return nil, fmt.Errorf("reach %s: %w", host.Quoted(p), err)
		}
	}
	return m, enterRoot(m.all)
}

// enterRoot makes a mount point the root directory, and detaches the old root.
func enterRoot(dir string) error {
	if err := unix.Chdir(dir); err != nil {
		return fmt.Errorf("enter the copy of the host: %w", err)
	}
	if err := linux.PivotRoot(".", "."); err != nil {
		return fmt.Errorf("make the copy of the host the root: %w", err)
	}
	if err := unix.Unmount(".", linux.MNT_DETACH); err != nil {
		return fmt.Errorf("let go of the host's root: %w", err)
	}
	return unix.Chdir("/")
}
