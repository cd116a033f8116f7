package machine

import (
	"errors"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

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

// TraceProcess follows the one process of the machine that has a name, and a single thread, to its end. It calls attached once, and
// holds the process after each system call while it calls after.
func (m *Machine) TraceProcess(name string, attached func(), after func(call uint64)) {
	m.T.Helper()
	runtime.LockOSThread() // a tracer is a thread
	defer runtime.UnlockOSThread()
	found, err := exec.Command("pgrep", "--exact", "--ns", strconv.Itoa(m.Leader), "--nslist", "pid", name).Output()
	m.Check(err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(found)))
	m.Check(err)
	m.Check(unix.PtraceAttach(pid))
	for last := uint64(0); ; {
		var status unix.WaitStatus
		_, err := unix.Wait4(pid, &status, unix.WALL, nil)
		m.Check(err)
		signal := status.StopSignal()
		switch {
		case !status.Stopped():
			return
		case signal == unix.SIGSTOP:
			m.Check(unix.PtraceSetOptions(pid, unix.PTRACE_O_TRACESYSGOOD|unix.PTRACE_O_EXITKILL))
			attached()
			signal = 0
		case signal == unix.SIGTRAP|0x80:
			if call, entering := enteredCall(pid); entering {
				last = call
			} else {
				after(last)
			}
			signal = 0
		}
		m.Check(unix.PtraceSyscall(pid, int(signal)))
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
