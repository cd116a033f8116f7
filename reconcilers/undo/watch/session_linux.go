//go:build amd64 || arm64

package watch

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"golem/internal/phrases"
	"golem/reconcilers/host/linux"
)

// markVariable is in the environment of a watched command. It identifies the processes that the command leaves running.
const markVariable = "GOLEM_WATCHED"

// probe checks that golem may use seccomp notifications, by installing an allow-all filter on a throwaway thread.
func probe() error {
	if !linux.HasProc() {
		return errors.New("/proc is not mounted")
	}
	var caps [2]unix.CapUserData
	if err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &caps[0]); err != nil {
		return fmt.Errorf("read golem's capabilities: %w", err)
	}
	if need := uint32(1<<unix.CAP_SYS_ADMIN | 1<<unix.CAP_SYS_PTRACE); caps[0].Effective&need != need {
		return errors.New("golem lacks CAP_SYS_ADMIN or CAP_SYS_PTRACE")
	}
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so that no other goroutine gets the thread
		fd, err := install([]unix.SockFilter{{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW}})
		if err == nil {
			err = unix.Close(fd)
		}
		done <- err
	}()
	switch err := <-done; {
	case errors.Is(err, unix.EBUSY):
		return errors.New("a container or another golem already watches golem's system calls")
	case errors.Is(err, unix.EINVAL):
		return errors.New("the kernel is older than Linux 5.19")
	case err != nil:
		return fmt.Errorf("the kernel refuses a seccomp listener: %w", err)
	}
	var buf [1]byte
	if _, err := process(os.Getpid()).read(0, buf[:]); !errors.Is(err, unix.EFAULT) {
		return fmt.Errorf("the kernel refuses to read a process's memory: %w", err)
	}
	return nil
}

// Enter implements host.Cage. It makes cmd start golem's binary, which installs the filter and then executes the real command.
func (s *session) Enter(cmd *exec.Cmd) (leave func(), err error) {
	if err := s.endEarlier(); err != nil && s.order.Strict {
		return nil, err
	}
	if err := s.recordAhead(); err != nil {
		return nil, err
	}
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("make a socket: %w", err)
	}
	ours, theirs := os.NewFile(uintptr(pair[0]), "socket"), os.NewFile(uintptr(pair[1]), "socket")
	leaveInner := func() {}
	if s.inner != nil {
		if leaveInner, err = s.inner.Enter(cmd); err != nil {
			return nil, errors.Join(err, ours.Close(), theirs.Close())
		}
	}
	as, _ := json.Marshal(cmd.SysProcAttr.Credential) // it holds only numbers
	mark := rand.Text()
	cmd.Args = append([]string{starterName, strconv.Itoa(3 + len(cmd.ExtraFiles)), string(as), cmd.Path}, cmd.Args...)
	cmd.Path, cmd.SysProcAttr.Credential = "/proc/self/exe", nil
	cmd.ExtraFiles, cmd.Env = append(cmd.ExtraFiles, theirs), append(cmd.Env, markVariable+"="+mark)
	var notify *os.File
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer ours.Close()
		if notify, s.err = s.receive(ours); notify != nil {
			s.err = s.supervise(ours, notify)
		}
		if s.err != nil {
			s.err = errors.Join(fmt.Errorf("watch the command: %w", s.err), closeIfOpen(notify))
			notify = nil
		}
	}()
	return func() {
		theirs.Close()
		<-done
		if notify != nil {
			fds := []unix.PollFd{{Fd: int32(notify.Fd())}}
			if _, err := unix.Poll(fds, 0); err != nil || fds[0].Revents&unix.POLLHUP == 0 {
				s.left = withVariable(markVariable, mark)
			}
			notify.Close()
		}
		leaveInner()
	}, nil
}

func closeIfOpen(f *os.File) error {
	if f == nil {
		return nil
	}
	return f.Close()
}

// receive reads the seccomp descriptor and the command's PID from runStarter. It returns nil if that process never started.
func (s *session) receive(socket *os.File) (*os.File, error) {
	var pid [4]byte
	rights := make([]byte, unix.CmsgSpace(4))
	n, size, _, _, err := unix.Recvmsg(int(socket.Fd()), pid[:], rights, unix.MSG_CMSG_CLOEXEC)
	if errors.Is(err, unix.EINTR) {
		return s.receive(socket)
	}
	if err != nil || n == 0 {
		return nil, err
	}
	messages, err := unix.ParseSocketControlMessage(rights[:size])
	if err != nil || len(messages) != 1 {
		return nil, errors.Join(errors.New("the filter's descriptor did not arrive"), err)
	}
	fds, err := unix.ParseUnixRights(&messages[0])
	if err != nil {
		return nil, err
	}
	s.order.PID = int(binary.NativeEndian.Uint32(pid[:]))
	return os.NewFile(uintptr(fds[0]), "filter"), nil
}

// supervise starts a listener, lets the command start, and replaces each listener that dies before the log is complete.
func (s *session) supervise(socket, notify *os.File) error {
	pidfd, err := unix.PidfdOpen(s.order.PID, 0)
	if err != nil {
		return fmt.Errorf("open its process: %w", err)
	}
	command := os.NewFile(uintptr(pidfd), "command")
	defer command.Close()
	memfd, err := unix.MemfdCreate("golem-watch", unix.MFD_CLOEXEC)
	if err != nil {
		return fmt.Errorf("make a file in memory: %w", err)
	}
	shared := os.NewFile(uintptr(memfd), "shared")
	defer shared.Close()
	if err := s.order.write(io.NewOffsetWriter(shared, sharedSize)); err != nil {
		return fmt.Errorf("write the listener's order: %w", err)
	}
	const maxListeners = 1000
	for n := range maxListeners {
		report, err := startListener(notify, command, shared)
		if err != nil {
			return fmt.Errorf("start the listener: %w", err)
		}
		if n == 0 {
			_, _ = socket.Write([]byte{0}) // fails only if the command's process was killed, which the listener notices
		}
		var said [4096]byte // a pipe write of this size is atomic
		size, err := report.Read(said[:])
		report.Close()
		if err != nil {
			continue
		}
		s.unlogged = said[0] != reportLogged
		if size > 1 {
			return phrases.WithHint(string(said[1:size]), "check that disk for errors (dmesg) and free space (df), then run golem again")
		}
		return nil
	}
	return errors.New("the listener keeps dying")
}

// startListener starts a listener in a session of its own, and returns the pipe that it reports to.
func startListener(notify, command, shared *os.File) (*os.File, error) {
	report, reports, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer reports.Close()
	cmd := &exec.Cmd{
		Path: "/proc/self/exe", Args: []string{listenerName}, Dir: "/", Env: []string{"GOMAXPROCS=2"},
		ExtraFiles: []*os.File{notify, command, shared, reports}, SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, report.Close())
	}
	go func() { _ = cmd.Wait() }() // the listener's result arrives through the pipe
	return report, nil
}

// runStarter installs the filter, sends its descriptor to golem, and executes the command. Its arguments are the
// descriptor of golem's socket, the credentials as JSON, the program, and the program's arguments.
func runStarter(args []string) int {
	err := errors.New("it is not a command")
	if len(args) > 3 {
		err = become(args[0], args[1], args[2], args[3:])
	}
	fmt.Fprintf(os.Stderr, "%s: %v\n", starterName, err)
	return 127 // a shell's exit code for a command that cannot run
}

func become(socketNumber, credentials, program string, argv []string) error {
	runtime.LockOSThread()
	var as *syscall.Credential
	socket, err := strconv.Atoi(socketNumber)
	if err := errors.Join(err, json.Unmarshal([]byte(credentials), &as)); err != nil {
		return err
	}
	unix.CloseOnExec(socket)
	notify, err := install(filter())
	if err != nil {
		return fmt.Errorf("install the filter: %w", err)
	}
	if err := unix.Sendmsg(socket, binary.NativeEndian.AppendUint32(nil, uint32(os.Getpid())), unix.UnixRights(notify), nil, 0); err != nil {
		return fmt.Errorf("reach golem: %w", err)
	}
	if _, err := io.ReadFull(os.NewFile(uintptr(socket), "socket"), make([]byte, 1)); err != nil {
		return fmt.Errorf("wait for the listener: %w", err)
	}
	if as != nil {
		groups := make([]int, len(as.Groups))
		for i, group := range as.Groups {
			groups[i] = int(group)
		}
		if err := errors.Join(syscall.Setgroups(groups), syscall.Setgid(int(as.Gid)), syscall.Setuid(int(as.Uid))); err != nil {
			return fmt.Errorf("become user %d: %w", as.Uid, err)
		}
	}
	return fmt.Errorf("run %s: %w", program, syscall.Exec(program, argv, os.Environ()))
}
