package machine

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
)

// Inside is a path of the machine as seen from here. No part of it but the last may be
// a link: that would lead out of the machine.
func (m *Machine) Inside(path string) string {
	if m.builder != nil {
		return filepath.Join(m.Root, path)
	}
	return filepath.Join(fmt.Sprintf("/proc/%d/root", m.Leader), path)
}

// Command is a command's that runs in the machine, in a bare environment.
func (m *Machine) Command(argv ...string) *exec.Cmd {
	if m.builder != nil {
		return m.builder.Command(append([]string{"chroot", ChrootDir}, argv...)...)
	}
	// Its root, too: in a namespace that was made from within a chroot it is not the first.
	cmd := exec.Command("nsenter", append([]string{"-t", strconv.Itoa(m.Leader), "--all", "--root", "--wd", "--"}, argv...)...)
	cmd.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LC_ALL=C.UTF-8", "TERM=xterm"}
	cmd.WaitDelay = 20 * time.Second // for what a command left running with its output open
	return cmd
}

// Run runs a command in the machine.
func (m *Machine) Run(argv ...string) harness.Answer {
	m.T.Helper()
	return m.Finish(m.Command(argv...))
}

func (m *Machine) Finish(cmd *exec.Cmd) harness.Answer {
	m.T.Helper()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	m.Check(cmd.Start())
	go wakeAtChildsEnd(cmd.Process)
	err := cmd.Wait()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		m.T.Fatal(err)
	}
	return harness.Answer{Stdout: stdout.String(), Stderr: stderr.String(), Code: cmd.ProcessState.ExitCode()}
}

// wakeAtChildsEnd continues an nsenter whose child has died. nsenter stops itself when its child is stopped, as every process is
// in a shutdown. A stopped nsenter never reaps its child, and so neither the command nor the machine would end.
func wakeAtChildsEnd(nsenter *os.Process) {
	for range time.Tick(time.Second) {
		if nsenter.Signal(syscall.Signal(0)) != nil {
			return
		}
		for _, pid := range childrenOf(nsenter.Pid) {
			if stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)); err == nil && bytes.Contains(stat, []byte(") Z ")) {
				_ = nsenter.Signal(unix.SIGCONT) // nsenter may have ended meanwhile
			}
		}
	}
}

// childrenOf returns the children of a process with a single thread.
func childrenOf(parent int) (pids []int) {
	data, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", parent, parent)) // a process that has ended has none
	for field := range strings.FieldsSeq(string(data)) {
		if pid, err := strconv.Atoi(field); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// Must runs a command that must succeed, and returns what it printed.
func (m *Machine) Must(argv ...string) string {
	m.T.Helper()
	a := m.Run(argv...)
	if a.Code != 0 {
		m.T.Fatalf("%s: exit %d\n%s%s", strings.Join(argv, " "), a.Code, a.Stdout, a.Stderr)
	}
	return a.Stdout
}

// Sh runs a shell script that must succeed, and returns what it printed.
func (m *Machine) Sh(script string) string {
	m.T.Helper()
	return m.Must("sh", "-ec", script)
}

// Start starts a command in the machine. What it prints goes to the command's Stdout
// and Stderr, two *SyncBuffer; it ends with the test at the latest.
func (m *Machine) Start(argv ...string) *exec.Cmd {
	m.T.Helper()
	cmd := m.Command(argv...)
	cmd.Stdout, cmd.Stderr = &SyncBuffer{}, &SyncBuffer{}
	cmd.WaitDelay = time.Second
	m.Check(cmd.Start())
	go wakeAtChildsEnd(cmd.Process)
	m.T.Cleanup(func() {
		if cmd.ProcessState == nil {
			m.Signal(cmd, unix.SIGKILL)
			_ = cmd.Wait()
		}
	})
	return cmd
}

// Signal sends a signal to a command in the machine that start started: nsenter, which
// waits for it, is left alone. After SIGKILL it waits for the command's end.
func (m *Machine) Signal(cmd *exec.Cmd, sig syscall.Signal) {
	for _, pid := range childrenOf(cmd.Process.Pid) {
		if unix.Kill(pid, sig) == nil && sig == unix.SIGKILL {
			m.awaitDeath(pid)
		}
	}
}

// A SyncBuffer can be read while a command still writes to it.
type SyncBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *SyncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *SyncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// Open opens a file of the machine; links lead to where they lead inside.
func (m *Machine) Open(path string, flags uint64) (*os.File, error) {
	root, err := unix.Open(m.Inside("/"), unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(root)
	how := unix.OpenHow{Flags: flags | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT}
	if flags&unix.O_CREAT != 0 {
		how.Mode = 0o644
	}
	fd, err := unix.Openat2(root, path, &how)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(fd), path), nil
}

// Write writes a file of the machine, in directories that are made as needed.
func (m *Machine) Write(path, text string) {
	m.T.Helper()
	if dir := filepath.Dir(path); !m.Exists(dir) {
		m.Must("mkdir", "-p", dir)
	}
	f, err := m.Open(path, unix.O_WRONLY|unix.O_CREAT|unix.O_TRUNC)
	m.Check(err)
	_, err = f.WriteString(text)
	m.Check(err)
	m.Check(f.Close())
}

func (m *Machine) Read(path string) string {
	m.T.Helper()
	f, err := m.Open(path, unix.O_RDONLY)
	m.Check(err)
	defer f.Close()
	var text bytes.Buffer
	_, err = text.ReadFrom(f)
	m.Check(err)
	return text.String()
}

// Exists says that there is something at a path, were it a link to nowhere.
func (m *Machine) Exists(path string) bool {
	f, err := m.Open(path, unix.O_PATH|unix.O_NOFOLLOW)
	if err != nil {
		return false
	}
	f.Close()
	return true
}

// Installed is a package's status and version, "install ok installed 1.0"; "" if dpkg
// does not know it.
func (m *Machine) Installed(name string) string {
	m.T.Helper()
	a := m.Run("dpkg-query", "-W", "-f", "${Status} ${Version}\n", name)
	if a.Code != 0 {
		return ""
	}
	return strings.TrimSpace(a.Stdout)
}
