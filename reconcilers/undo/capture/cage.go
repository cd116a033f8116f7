package capture

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// insideName is the argv[0] that makes golem's binary act as the sandbox's init process.
const insideName = "golem-cage"

// An order holds the instructions that golem passes to the sandbox's init process.
type order struct {
	Root    string              `json:"Root"`    // the host's root directory
	Scratch string              `json:"Scratch"` // the directory for the overlays' upper layers
	Hidden  string              `json:"Hidden"`  // a directory of golem's to hide from the command: Scratch or one of its parents
	Reach   []string            `json:"Reach"`
	Argv    []string            `json:"Argv"`
	Env     []string            `json:"Env"`
	Dir     string              `json:"Dir"`
	As      *syscall.Credential `json:"As"`
	// Terminal is true if the command gets its own pseudo-terminal.
	Terminal bool `json:"Terminal"`
	// Piped is true if the command reads golem's standard input instead of its pseudo-terminal.
	Piped bool `json:"Piped"`
	// Systemd is a snapshot of the host's units, from which the sandbox's fake systemctl answers queries.
	Systemd shimState `json:"Systemd"`
}

// A report is a message from the sandbox's init process. It sends one when the sandbox is ready, and one when the
// command has exited.
type report struct {
	// Err is the reason why the sandbox could not be set up.
	Err string `json:"err,omitempty"`
	// Layers lists the mount points that have an overlay, "/" first.
	Layers []string `json:"layers,omitempty"`
	// InMemory is true if the upper layers are on a tmpfs instead of in the scratch directory.
	InMemory bool `json:"in_memory,omitempty"`
	// Closed lists the mount points that are read-only in the sandbox because they have no overlay.
	Closed []string `json:"closed,omitempty"`
	// Bound lists the bind mounts whose source is inside one of the overlays.
	Bound []string `json:"bound,omitempty"`
	// Ended names the processes that the command left running, and that the sandbox killed.
	Ended []string `json:"ended,omitempty"`
	// Units lists the command's systemctl calls.
	Units []string `json:"units,omitempty"`
	// HookPeriods are the times in which apt's hooks ran.
	HookPeriods []period `json:"hook_periods,omitempty"`
	// TooLong is true if the real report did not fit into one message. No list is set then.
	TooLong bool `json:"too_long,omitempty"`
}

// A cage is the sandbox in which one command runs, with its own mount and PID namespaces. It implements host.Cage.
type cage struct {
	h       *host.Host
	scratch string
	reach   []string
	systemd shimState
	// first is a callback that runs after the overlays are mounted and before the command starts. Its argument gives access
	// to the files as the command will see them.
	first func(view *host.Host) error

	said  tail      // the end of the command's output, if that is streamed to the user
	own   *terminal // connected to the user's terminal; may be nil
	ours  int       // our end of the socket to the init process
	done  chan struct{}
	last  report
	err   error // the result of listen
	began time.Time
	// views has each overlay's mounted file system. uppers has each overlay's upper directory, which holds only the changes.
	// Both are in the order of last.Layers.
	views, uppers []*host.Host
	// namespace keeps the sandbox's mounts alive after its last process has exited. Without it, the view of "/" would
	// show an empty directory for every other file system.
	namespace *os.File
}

// Enter rewrites cmd so that it starts the sandbox's init process, which then runs the original command.
func (c *cage) Enter(cmd *exec.Cmd) (leave func(), err error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|linux.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("make a socket: %w", err)
	}
	o := order{
		Root: c.h.Root, Scratch: c.scratch, Hidden: cmp.Or(c.h.Scratch, c.scratch), Reach: c.reach,
		Argv: cmd.Args, Env: cmd.Env, Dir: cmd.Dir, Terminal: c.h.Terminal != nil,
	}
	o.Argv[0], o.Piped, o.Systemd = cmd.Path, SessionOf(c.h).Input != nil, c.systemd
	SessionOf(c.h).connect(cmd, &c.said)
	o.As = cmd.SysProcAttr.Credential
	orderFile, err := linux.MemoryFile("order", host.Encode(o)) // the environment may be too large for a socket message
	if err != nil {
		return nil, errors.Join(err, unix.Close(pair[0]), unix.Close(pair[1]))
	}
	theirs := os.NewFile(uintptr(pair[1]), "cage")
	cmd.Path, cmd.Args, cmd.Dir, cmd.Env = "/proc/self/exe", []string{insideName}, "/", []string{"GOMAXPROCS=2"}
	cmd.ExtraFiles = []*os.File{theirs, orderFile}
	cmd.SysProcAttr = linux.Namespaces(linux.CLONE_NEWNS | linux.CLONE_NEWPID | linux.CLONE_NEWIPC | linux.CLONE_NEWUTS)
	c.ours, c.done, c.began = pair[0], make(chan struct{}), time.Now()
	go func() {
		defer close(c.done)
		if c.err = c.listen(); c.err != nil {
			_ = unix.Shutdown(c.ours, unix.SHUT_RDWR) // makes the init process exit, if it is still running
		}
	}()
	return func() {
		_ = errors.Join(theirs.Close(), orderFile.Close()) // the init process has exited, so these are the last copies
		<-c.done
		if c.own != nil {
			c.own.close()
		}
		_ = unix.Close(c.ours)
	}, nil
}

// listen receives the overlays from the init process, lets the command start, and waits for the final report.
func (c *cage) listen() error {
	r, fds, err := receive(c.ours)
	defer func() { closeAll(fds) }()
	if err != nil || r.Err != "" {
		c.last = r
		return err
	}
	if len(fds) <= 2*len(r.Layers) {
		return fmt.Errorf("%d descriptors came for %d overlays", len(fds), len(r.Layers))
	}
	c.namespace, fds = os.NewFile(uintptr(fds[0]), "mount namespace"), fds[1:]
	c.last.Layers, c.last.Closed, c.last.Bound, c.last.InMemory = r.Layers, r.Closed, r.Bound, r.InMemory
	if n := len(fds) - 1; c.h.Terminal != nil && n == 2*len(r.Layers) {
		if c.own, err = attach(c.h.Terminal, fds[n], &c.said); err != nil {
			return err
		}
	}
	if err := c.open(fds); err != nil {
		return err
	}
	if c.first != nil {
		if err := c.first(c.views[0]); err != nil {
			return err
		}
	}
	if _, err := unix.Write(c.ours, []byte("go")); err != nil {
		return fmt.Errorf("start the command: %w", err)
	}
	if r, _, err = receive(c.ours); err != nil {
		return err
	}
	c.last.Err, c.last.Ended, c.last.Units, c.last.HookPeriods = r.Err, r.Ended, r.Units, r.HookPeriods
	return nil
}

// open opens the merged view and the upper layer of each overlay that the init process reported.
func (c *cage) open(fds []int) error {
	for i := range c.last.Layers {
		view, err := host.OpenHost(fmt.Sprintf("/proc/self/fd/%d", fds[2*i]))
		if err != nil {
			return err
		}
		view.Root = fmt.Sprintf("/proc/self/fd/%d", view.Rootfd) // use the view's own descriptor; the received one is closed soon
		c.views = append(c.views, view)
		// Files are later renamed from the overlay's upper directory onto the host. A rename cannot cross mounts, so open that
		// directory in golem's mount namespace, not in the sandbox's.
		from := upperDir(c.scratch, i)
		if c.last.InMemory {
			from = fmt.Sprintf("/proc/self/fd/%d", fds[2*i+1])
		}
		upper, err := host.OpenHost(from)
		if err != nil {
			return err
		}
		if c.last.InMemory {
			upper.Root = fmt.Sprintf("/proc/self/fd/%d", upper.Rootfd)
		}
		c.uppers = append(c.uppers, upper)
	}
	return nil
}

// close releases the overlays and their mount namespace.
func (c *cage) close() error {
	var errs []error
	for _, h := range append(c.views, c.uppers...) {
		errs = append(errs, h.Close())
	}
	if c.namespace != nil {
		errs = append(errs, c.namespace.Close())
	}
	c.views, c.uppers, c.namespace = nil, nil, nil
	return errors.Join(errs...)
}

// upperDir returns the directory of the i-th overlay's upper layer.
func upperDir(scratch string, i int) string { return filepath.Join(scratch, fmt.Sprint(i), "up") }

// maxMessage is the size limit of a message between golem and the init process.
const maxMessage = 128 << 10

// maxErrorText is the size limit of the error in such a message.
const maxErrorText = 1000

// errEnded reports that the sandbox's init process has exited.
var errEnded = errors.New("the process inside has ended")

// receive reads one message, with the descriptors that came with it.
func receive(sock int) (r report, fds []int, err error) {
	buf, more := make([]byte, maxMessage), make([]byte, unix.CmsgSpace(4*(2*maxLayers+2)))
	var n, extra int
	for {
		if n, extra, _, _, err = unix.Recvmsg(sock, buf, more, linux.MSG_CMSG_CLOEXEC); !errors.Is(err, unix.EINTR) {
			break
		}
	}
	if err != nil {
		return r, nil, fmt.Errorf("hear from the cage: %w", err)
	}
	if n == 0 {
		return r, nil, errEnded
	}
	parts, err := unix.ParseSocketControlMessage(more[:extra])
	for i := range parts {
		if got, rerr := unix.ParseUnixRights(&parts[i]); rerr == nil {
			fds = append(fds, got...)
		}
	}
	if err == nil {
		err = json.Unmarshal(buf[:n], &r)
	}
	if r.TooLong {
		err = longReportError{}
	}
	return r, fds, err
}

// send writes one report to the socket, with the given file descriptors.
func send(sock int, r report, fds ...int) error {
	r.Err = r.Err[:min(len(r.Err), maxErrorText)]
	if len(host.Encode(r)) > maxMessage {
		r = report{TooLong: true} // with only a part of the lists, golem would apply only a part of what the command did
	}
	var rights []byte
	if len(fds) > 0 {
		rights = unix.UnixRights(fds...)
	}
	return unix.Sendmsg(sock, host.Encode(r), rights, nil, 0)
}

// A longReportError reports that the init process had more to say than fits into a message.
type longReportError struct{}

func (longReportError) Error() string {
	return fmt.Sprintf("record the command: its systemctl calls, processes and mounts take more than %d KiB; nothing was changed", maxMessage>>10)
}

// Retryable returns false: the command would make the same calls again.
func (longReportError) Retryable() bool { return false }

// Hint names the two ways around the limit.
func (longReportError) Hint() string { return "divide it into several commands, or " + liveHint }

// An UnavailableError reports that the sandbox for a captured command cannot be set up on this host.
type UnavailableError struct{ Why string }

func (e *UnavailableError) Error() string { return "make a copy of the host: " + e.Why }

// Retryable returns false: the kernel and golem's privileges will not change.
func (*UnavailableError) Retryable() bool { return false }

// Hint names the privilege or kernel feature that is missing.
func (e *UnavailableError) Hint() string {
	if linux.InUserNamespace() {
		return "in a user namespace, the kernel may refuse an overlay of the host; " + liveHint
	}
	if strings.Contains(e.Why, unix.EPERM.Error()) {
		return "a capture needs root, and in a container the right to mount (CAP_SYS_ADMIN)"
	}
	return "a capture needs a kernel with overlayfs; without `capture`, the command runs on the host itself"
}
