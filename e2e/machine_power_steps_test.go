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
	for _, s := range kindSamples(t) {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			m := bootOnDisks(t, tree)
			m.startFor(s)
			m.declare(sampleScroll(1, s))
			m.apply(s.commandLine()...) // a past, with a journal and the caches of programs
			m.destroy(s.commandLine()...)
			found := m.lastingPrint()
			m.syncDisks()
			cuts := m.cutsDuring(s.commandLine(applySite...))
			applied := map[string]string{}
			for _, name := range slices.Concat(s.files, s.edits) {
				applied[name] = m.read(name)
			}
			cuts = append(cuts, m.cutsDuring(s.commandLine(destroySite...))...)
			m.cut()
			for i, c := range cuts {
				t.Run(c.name, func(t *testing.T) {
					m := bootOnDisks(t, tree, c.images...)
					m.startFor(s)
					m.golem(0, s.commandLine("recover")...)
					m.golem(0, s.commandLine("state", "check")...)
					if i%2 == 0 {
						m.apply(s.commandLine()...)
						for name, want := range applied {
							if got := m.read(name); got != want {
								t.Errorf("after apply, %s has %q, want %q", name, got, want)
							}
						}
					}
					m.destroy(s.commandLine()...)
					if diff := difference(found, m.lastingPrint()); diff != "" {
						t.Errorf("after destroy, the host is not as it was:\n%s", diff)
					}
				})
			}
		})
	}
}

// lastingPrint is the part of the fingerprint that outlives a boot.
func (m diskMachine) lastingPrint() []string {
	m.t.Helper()
	lines := slices.Concat(m.pods(), m.catalogs(), m.packages(), m.paths())
	for i, line := range lines {
		if strings.HasPrefix(line, `"/var/lib/dpkg/info/sample.list"`) { // dpkg rewrites it at each removal
			lines[i] = timed.ReplaceAllString(line, "")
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
	m.t.Helper()
	seen := sectorsWritten(m.disks)
	m.traceGolem(args, func(call uint64) {
		switch call {
		case unix.SYS_RENAMEAT2, unix.SYS_UNLINKAT, unix.SYS_MKDIRAT, unix.SYS_SYMLINKAT, unix.SYS_WAITID:
			m.check(m.disks[0].root.Sync()) // as on a busy host: names reach the disk without their bytes
		case unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_SYNCFS:
		default:
			return
		}
		if now := sectorsWritten(m.disks); now != seen {
			seen, cuts = now, append(cuts, powerCut{fmt.Sprint(args[0], " ", len(cuts)+1), cutImages(m.t, m.disks)})
		}
	})
	if len(cuts) < 3 { // the intent, the change, the end
		m.t.Fatalf("golem %s has only %d cuts", args[0], len(cuts))
	}
	return cuts
}

// traceGolem runs golem to a successful end. It holds each thread after each system call while it calls after. The programs that
// golem starts run freely.
func (m *machine) traceGolem(args []string, after func(call uint64)) {
	m.t.Helper()
	m.traceUntil(args, func(call uint64) bool { after(call); return false })
}

// traceUntil is traceGolem, but kills golem as soon as after returns true.
func (m *machine) traceUntil(args []string, after func(call uint64) (kill bool)) {
	m.t.Helper()
	runtime.LockOSThread() // a tracer is a thread
	defer runtime.UnlockOSThread()
	cmd := m.command(append([]string{"golem"}, args...)...)
	cmd.Env, cmd.Stderr = append(cmd.Env, "GODEBUG=asyncpreemptoff=1"), os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Ptrace: true, Setpgid: true}
	m.check(cmd.Start())
	first := cmd.Process.Pid
	m.check(cmd.Process.Release())
	calls, killed := map[int]uint64{}, false
	for started := false; ; started = true {
		var status unix.WaitStatus
		thread, err := unix.Wait4(-first, &status, unix.WALL, nil)
		m.check(err)
		if !started { // nsenter forks; golem starts programs by vfork, which is not followed
			m.check(unix.PtraceSetOptions(first, unix.PTRACE_O_TRACESYSGOOD|unix.PTRACE_O_TRACECLONE|unix.PTRACE_O_TRACEFORK|unix.PTRACE_O_EXITKILL))
		}
		signal := status.StopSignal()
		switch {
		case !status.Stopped() && thread == first:
			if status.ExitStatus() != 0 && !killed {
				m.t.Fatalf("golem %v: exit %d", args, status.ExitStatus())
			}
			return
		case !status.Stopped():
			continue
		case signal == unix.SIGTRAP|0x80:
			if call, entering := enteredCall(thread); entering {
				calls[thread] = call
			} else if !killed && after(calls[thread]) {
				killed = true
				m.check(unix.Kill(thread, unix.SIGKILL))
			}
			signal = 0
		case signal == unix.SIGTRAP, signal == unix.SIGSTOP:
			signal = 0
		}
		if err := unix.PtraceSyscall(thread, int(signal)); !errors.Is(err, unix.ESRCH) { // it ended with its process
			m.check(err)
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
