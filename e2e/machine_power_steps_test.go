package e2e

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"golem/e2e/steady"
)

// TestACutAtAnyStepLosesNothing boots from each state that the disks have during an apply and a destroy. The journal must be
// whole, every other time an apply must give the applied host, and destroy must give the original one.
func TestACutAtAnyStepLosesNothing(t *testing.T) {
	if !steady.Soaking {
		t.Skip("it boots hundreds of hosts: make soak runs it")
	}
	t.Parallel()
	tree := sampleTree(t)
	for _, s := range All(t) {
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			m := bootOnDisks(t, tree)
			m.StartFor(s)
			m.Declare(Scroll(1, s))
			m.Apply(s.CommandLine()...) // a past, with a journal and the caches of programs
			m.Destroy(s.CommandLine()...)
			found := m.lastingPrint()
			m.syncDisks()
			cuts := m.cutsDuring(s.CommandLine(ApplySite...))
			applied := map[string]string{}
			for _, name := range slices.Concat(s.Files, s.Edits) {
				applied[name] = m.Read(name)
			}
			cuts = append(cuts, m.cutsDuring(s.CommandLine(DestroySite...))...)
			m.Cut()
			for i, c := range cuts {
				t.Run(c.name, func(t *testing.T) {
					m := bootOnDisks(t, tree, c.images...)
					m.StartFor(s)
					m.Golem(0, s.CommandLine("recover")...)
					m.Golem(0, s.CommandLine("state", "check")...)
					if i%2 == 0 {
						m.Apply(s.CommandLine()...)
						for name, want := range applied {
							if got := m.Read(name); got != want {
								t.Errorf("after apply, %s has %q, want %q", name, got, want)
							}
						}
					}
					m.Destroy(s.CommandLine()...)
					if diff := Difference(found, m.lastingPrint()); diff != "" {
						t.Errorf("after destroy, the host is not as it was:\n%s", diff)
					}
				})
			}
		})
	}
}

// lastingPrint is the part of the fingerprint that outlives a boot.
func (m diskMachine) lastingPrint() []string {
	m.T.Helper()
	lines := slices.Concat(m.Pods(), m.Catalogs(), m.Packages(), m.Paths())
	for i, line := range lines {
		if strings.HasPrefix(line, `"/var/lib/dpkg/info/sample.list"`) { // dpkg rewrites it at each removal
			lines[i] = Timed.ReplaceAllString(line, "")
		}
	}
	return slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, `"/run/`) })
}

// A powerCut is the disks at one moment of a run.
type powerCut struct {
	name   string
	images []*os.File
}

// cutsDuring runs golem, and returns a cut for each state of the disks between its calls.
func (m diskMachine) cutsDuring(args []string) (cuts []powerCut) {
	m.T.Helper()
	seen := sectorsWritten(m.disks)
	m.traceGolem(args, func(call uint64) {
		switch call {
		case unix.SYS_RENAMEAT2, unix.SYS_UNLINKAT, unix.SYS_MKDIRAT, unix.SYS_SYMLINKAT, unix.SYS_WAITID:
			m.Check(m.disks[0].root.Sync()) // as on a busy host: names reach the disk without their bytes
		case unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_SYNCFS:
		default:
			return
		}
		if now := sectorsWritten(m.disks); now != seen {
			seen, cuts = now, append(cuts, powerCut{fmt.Sprint(args[0], " ", len(cuts)+1), cutImages(m.T, m.disks)})
		}
	})
	if len(cuts) < 3 { // the intent, the change, the end
		m.T.Fatalf("golem %s has only %d cuts", args[0], len(cuts))
	}
	return cuts
}

// traceGolem runs golem to a successful end. It holds each thread after each system call while it calls after. The programs that
// golem starts run freely.
func (m *Machine) traceGolem(args []string, after func(call uint64)) {
	m.T.Helper()
	m.TraceUntil(args, func(call uint64) bool { after(call); return false })
}

// TraceUntil is traceGolem, but kills golem as soon as after returns true.
func (m *Machine) TraceUntil(args []string, after func(call uint64) (kill bool)) {
	m.T.Helper()
	runtime.LockOSThread() // a tracer is a thread
	defer runtime.UnlockOSThread()
	cmd := m.Command(append([]string{"golem"}, args...)...)
	cmd.Env, cmd.Stderr = append(cmd.Env, "GODEBUG=asyncpreemptoff=1"), os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Ptrace: true, Setpgid: true}
	m.Check(cmd.Start())
	first := cmd.Process.Pid
	m.Check(cmd.Process.Release())
	calls, killed := map[int]uint64{}, false
	for started := false; ; started = true {
		var status unix.WaitStatus
		thread, err := unix.Wait4(-first, &status, unix.WALL, nil)
		m.Check(err)
		if !started { // nsenter forks; golem starts programs by vfork, which is not followed
			m.Check(unix.PtraceSetOptions(first, unix.PTRACE_O_TRACESYSGOOD|unix.PTRACE_O_TRACECLONE|unix.PTRACE_O_TRACEFORK|unix.PTRACE_O_EXITKILL))
		}
		signal := status.StopSignal()
		switch {
		case !status.Stopped() && thread == first:
			if status.ExitStatus() != 0 && !killed {
				m.T.Fatalf("golem %v: exit %d", args, status.ExitStatus())
			}
			return
		case !status.Stopped():
			continue
		case signal == unix.SIGTRAP|0x80:
			if call, entering := enteredCall(thread); entering {
				calls[thread] = call
			} else if !killed && after(calls[thread]) {
				killed = true
				m.Check(unix.Kill(thread, unix.SIGKILL))
			}
			signal = 0
		case signal == unix.SIGTRAP, signal == unix.SIGSTOP:
			signal = 0
		}
		if err := unix.PtraceSyscall(thread, int(signal)); !errors.Is(err, unix.ESRCH) { // it ended with its process
			m.Check(err)
		}
	}
}

// enteredCall returns the system call that a stopped thread enters; false if it leaves one.
func enteredCall(thread int) (call uint64, entering bool) {
	var info struct { // the start of struct ptrace_syscall_info
		op   uint8
		_    [23]byte
		call uint64
	}
	_, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_GET_SYSCALL_INFO, uintptr(thread), unsafe.Sizeof(info), uintptr(unsafe.Pointer(&info)), 0, 0)
	return info.call, errno == 0 && info.op == unix.PTRACE_SYSCALL_INFO_ENTRY
}
