package fleet

import (
	"bytes"
	"context"
	"crypto/rand"
	_ "embed" // exec.sh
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

//go:embed exec.sh
var execScript string

// The lines that exec.sh writes to standard error, before the command and after its exit code 255.
const (
	stderrMarker  = lineMarker + "stderr\n"
	exit255Marker = lineMarker + "exit 255\n"
)

// minLoginLimit is the time that a login gets even with a shorter --timeout.
const minLoginLimit = 10 * time.Second

// A remoteCommand is the command of golem exec on one host.
type remoteCommand struct {
	ExecOptions
	dialer         *dialer
	host           *Host
	stdin          io.Reader
	stdout, stderr io.Writer
	isRaw          bool

	id         string // identifies the processes of this login on the host
	pid        int    // of the shell that runs exec.sh
	hasStarted bool   // golem has told the host to run the command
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
		return 0, r.stop(ctx, c, ended, r.Timeout)
	case <-ctx.Done():
		return 0, r.stop(ctx, c, ended, 0)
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
	if r.isRaw {
		marks255 = ""
	}
	c := newShell(append(r.host.shellCommand(false), scriptCommand(execScript, r.host.Sudo, escapeForPrintf(r.line()), r.id, marks255)))
	c.ssh.Stderr = &stderrSplitter{login: c.stderr, command: r.stderr}
	if r.isRaw {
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
func (r *remoteCommand) line() string {
	words := r.Args
	if len(words) == 1 {
		words = []string{"sh", "-c", words[0]}
	}
	return "export GOLEM_HOST=" + shell.Quote(r.host.Name) + "; exec " + strings.Join(convertEach(words, shell.Quote), " ")
}

// escapeForPrintf escapes, for printf's %b, the characters that sh, fish or csh would not take literally in single quotes.
func escapeForPrintf(text string) string {
	return strings.NewReplacer(`'`, `\0047`, `\`, `\0134`, "!", `\0041`, "\n", `\0012`).Replace(text)
}

// sendInput passes r.stdin to the command. A read cannot be cancelled, so it may outlive the command.
func (r *remoteCommand) sendInput(c *conn) {
	defer c.stdin.Close()
	chunk := make([]byte, c.bufferSize)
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
