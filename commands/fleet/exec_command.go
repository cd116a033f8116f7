package fleet

import (
	"bytes"
	"context"
	"crypto/rand"
	_ "embed" // exec.sh and exec_stop.sh
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host/shell"
)

var (
	//go:embed exec.sh
	execScript string
	//go:embed exec_stop.sh
	execStopScript string
)

// The lines that exec.sh writes to standard error, before the command and after its exit code 255.
const (
	stderrMarker  = lineMarker + "stderr\n"
	exit255Marker = lineMarker + "exit 255\n"
)

const (
	// minLoginLimit is the time that a login gets even with a shorter --timeout.
	minLoginLimit = 10 * time.Second
	// stopTimeout limits the login that stops a command, and endTimeout the wait for the command's end after that.
	stopTimeout, endTimeout = 20 * time.Second, 5 * time.Second
)

// A remoteCommand is the command of golem exec on one host.
type remoteCommand struct {
	ExecOptions
	dialer         *dialer
	host           *Host
	stdin          io.Reader // nil without --raw
	stdout, stderr io.Writer

	id         string // identifies the processes of this login on the host
	pid        int    // of the shell that runs exec.sh
	hasStarted bool   // golem has told the host to run the command
}

// A stoppedError reports that golem ended a command early, or tried to.
type stoppedError struct {
	timeout  time.Duration // 0 if the user interrupted golem
	hasEnded bool
}

func (e *stoppedError) Error() string {
	text := "interrupted"
	if e.timeout > 0 {
		text = "timed out after " + e.timeout.String()
	}
	if e.hasEnded {
		return text + "; golem stopped the command"
	}
	return text + "; golem could not stop the command, so it may still run"
}

// run returns ssh's exit code, which is the command's unless the connection was lost.
func (r *remoteCommand) run(ctx context.Context) (int, error) {
	c, err := r.login(ctx)
	if err != nil {
		return 0, err
	}
	defer c.close()
	if err := c.write([]byte("\n")); err != nil {
		return 0, c.closeAfterFailure()
	}
	r.hasStarted, c.idleLimit = true, math.MaxInt64 // a command may be silent; ssh itself notices a dead host
	r.dialer.progress.setActivity(r.host, "running")
	go r.sendInput(c)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if _, err := io.Copy(r.stdout, c.reader); err != nil {
			c.abort(fmt.Errorf("pass the command's output on: %w", err))
		}
		<-c.exited
	}()
	var timeUp <-chan time.Time
	if r.Timeout > 0 {
		timeUp = time.After(r.Timeout)
	}
	select {
	case <-ended:
	case <-timeUp:
		return 0, &stoppedError{timeout: r.Timeout, hasEnded: r.stop(ctx, c, ended)}
	case <-ctx.Done():
		return 0, &stoppedError{hasEnded: r.stop(ctx, c, ended)}
	}
	code := c.ssh.ProcessState.ExitCode()
	if c.abortCause() != nil || code < 0 {
		return 0, c.closeAfterFailure()
	}
	return code, nil
}

// login starts exec.sh, which then waits for a line of input.
func (r *remoteCommand) login(ctx context.Context) (*conn, error) {
	r.id = rand.Text()
	marks255 := "mark"
	if r.stdin != nil {
		marks255 = ""
	}
	c := newShell(append(r.host.shellCommand(false), scriptCommand(execScript, r.host.Sudo, escapeForPrintf(r.line()), r.id, marks255)))
	c.ssh.Stderr = &stderrSplitter{login: c.stderr, command: r.stderr}
	if r.stdin != nil {
		c.ssh.WaitDelay = 0 // the reader of golem's standard error may be slow
	} else {
		c.bufferSize = 8 << 10 // hundreds of hosts may run at once
	}
	if r.Timeout > 0 {
		c.idleLimit = min(c.idleLimit, max(r.Timeout, minLoginLimit))
	}
	return c, r.dialer.open(ctx, r.host, c, func() error {
		pid, err := c.awaitScript(&markedLineReader{reader: c.reader, bytesLeft: maxLoginOutput}, "exec")
		if err != nil {
			return err
		}
		if r.pid, err = strconv.Atoi(pid); err != nil || r.pid < 1 {
			return errProtocol
		}
		return nil
	})
}

// line returns the command as a line for sh.
func (o ExecOptions) line() string {
	if len(o.Args) == 1 {
		return "exec sh -c " + shell.Quote(o.Args[0])
	}
	return "exec " + strings.Join(convertEach(o.Args, shell.Quote), " ")
}

// escapeForPrintf escapes, for printf's %b, the characters that sh, fish or csh would not take literally in single quotes.
func escapeForPrintf(text string) string {
	return strings.NewReplacer(`'`, `\0047`, `\`, `\0134`, "!", `\0041`, "\n", `\0012`).Replace(text)
}

// sendInput passes r.stdin to the command, if there is one. A read cannot be cancelled, so it may outlive the command.
func (r *remoteCommand) sendInput(c *conn) {
	defer c.stdin.Close()
	if r.stdin == nil {
		return
	}
	chunk := make([]byte, chunkSize)
	for began := false; ; began = true {
		n, err := r.stdin.Read(chunk)
		if began && err != nil && !errors.Is(err, io.EOF) { // a failed first read counts as EOF: nohup makes stdin unreadable
			c.abort(fmt.Errorf("read standard input: %w", err))
		}
		if c.write(chunk[:n]) != nil || err != nil { // a command need not read its input
			return
		}
	}
}

// stop ends the command over a second login, because sshd signals no process when a connection without a terminal
// closes. It reports whether the command has ended, and returns once ended is closed.
func (r *remoteCommand) stop(ctx context.Context, c *conn, ended <-chan struct{}) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	stopper := newShell(append(r.host.shellCommand(false), scriptCommand(execStopScript, r.host.Sudo, strconv.Itoa(r.pid), r.id)))
	err := r.dialer.open(ctx, r.host, stopper, func() error {
		_, err := stopper.awaitScript(&markedLineReader{reader: stopper.reader, bytesLeft: maxLoginOutput}, "stop")
		return err
	})
	if err == nil {
		r.dialer.progress.setActivity(r.host, "stopping the command")
		select {
		case <-stopper.exited:
		case <-ctx.Done():
		}
		stopper.close()
		select {
		case <-ended:
			return true
		case <-time.After(endTimeout):
		}
	}
	c.abort(context.Canceled)
	<-ended
	return false
}

// A stderrSplitter sends ssh's standard error to login up to stderrMarker, and to command from there on. So a command
// cannot ask for the sudo password, and a banner is no part of its output.
type stderrSplitter struct {
	login, command io.Writer
	recent         []byte // the end of the login's text, in which a marker may have begun
	hasBegun       bool
}

func (s *stderrSplitter) Write(p []byte) (int, error) {
	if s.hasBegun {
		return s.command.Write(p)
	}
	text := append(s.recent, p...)
	_, output, found := bytes.Cut(text, []byte(stderrMarker))
	s.hasBegun = found
	if !found {
		s.recent = bytes.Clone(text[max(len(text)-len(stderrMarker), 0):])
		return s.login.Write(p)
	}
	_, err := s.command.Write(output)
	return len(p), err
}

func isBrokenPipe(err error) bool { return errors.Is(err, syscall.EPIPE) }

// lostCommandError reports that the connection ended before the command did. stderr ends with ssh's last words, if any.
func lostCommandError(stderr string) error {
	reason := strings.TrimSpace(stderr)
	reason = reason[strings.LastIndexByte(reason, '\n')+1:]
	return phrases.WrapWithHint(&connLostError{lastLines(reason[max(len(reason)-maxReasonBytes, 0):])}, "the command may still run there")
}

const maxReasonBytes = 200
