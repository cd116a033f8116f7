package fleet

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golem/commands/display"
)

// A conn is a connection to a remote golem through one ssh process.
type conn struct {
	ssh           *exec.Cmd
	stderr        *stderrBuffer
	exited        chan struct{} // closed when ssh has ended
	isLoggedIn    atomic.Bool
	scriptStarted chan struct{} // closed when start.sh runs, so the login and any sudo succeeded
	// extraConnectTime returns how much longer than loginTimeout ssh may take to connect. It is called at most once,
	// when loginTimeout expires.
	extraConnectTime atomic.Pointer[func() time.Duration]
	// lastLoginLine is the last line that the host printed, if the login failed before start.sh ran.
	lastLoginLine string

	writeMu sync.Mutex
	stdin   io.WriteCloser

	stdout     *os.File
	reader     *bufio.Reader
	bufferSize int // of reader
	idleLimit  time.Duration
	idleTimer  *time.Timer
	frames     chan frame // closed when the connection has ended

	mu        sync.Mutex
	abortErr  error // why golem ended the connection
	closing   chan struct{}
	closeOnce sync.Once

	scrollOf, planOf *target // whose scroll and whose saved plan were last sent over this connection
}

func newConn(ssh *exec.Cmd) *conn {
	c := &conn{
		ssh: ssh, stderr: &stderrBuffer{prompts: make(chan struct{}, 2)}, idleLimit: loginTimeout, bufferSize: chunkSize,
		exited: make(chan struct{}), scriptStarted: make(chan struct{}), frames: make(chan frame), closing: make(chan struct{}),
	}
	c.idleTimer = time.AfterFunc(loginTimeout, c.handleIdleTimeout)
	c.idleTimer.Stop()
	return c
}

// handleIdleTimeout aborts the connection, unless the user's ssh configuration allows more time to connect.
func (c *conn) handleIdleTimeout() {
	if ask := c.extraConnectTime.Swap(nil); ask != nil && !c.isLoggedIn.Load() {
		more := (*ask)()
		if c.isLoggedIn.Load() {
			return
		}
		if more > 0 {
			c.idleTimer.Reset(more)
			return
		}
	}
	c.abort(errIdleTimeout)
}

// attach connects c to the pipes of the started ssh process.
func (c *conn) attach(to io.WriteCloser, out *os.File) {
	c.stdin, c.stdout, c.reader = to, out, bufio.NewReaderSize(c, c.bufferSize)
	go func() {
		_ = c.ssh.Wait() // loginError inspects the exit code
		close(c.exited)
	}()
}

// Read reads from the host. The idle timer runs only during a read, so that a blocked pager causes no timeout.
func (c *conn) Read(p []byte) (int, error) {
	c.idleTimer.Reset(c.idleLimit)
	defer c.idleTimer.Stop()
	return c.stdout.Read(p)
}

// A writeError is a failed write to ssh. The real cause is usually in ssh's standard error.
type writeError struct{ error }

func (c *conn) write(data []byte) error {
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	if _, err := c.stdin.Write(data); err != nil {
		return &writeError{err}
	}
	return nil
}

func (c *conn) send(kind byte, body []byte) error { return c.write(frame{kind, body}.encode()) }

// listen starts the goroutines that read frames and send keepalive pings.
func (c *conn) listen() {
	c.idleLimit = idleTimeout
	go func() {
		defer close(c.frames)
		for {
			f, err := readFrame(c.reader)
			if errors.Is(err, errProtocol) || errors.Is(err, errResponseTooLong) {
				c.abort(err)
			}
			if err != nil {
				return
			}
			if f.kind == framePing {
				continue
			}
			select {
			case c.frames <- f:
			case <-c.closing:
				return
			}
		}
	}()
	go display.Repeat(pingInterval, c.exited, func() {
		_ = c.send(framePing, nil) // the reading goroutine detects a lost connection
	})
}

func (c *conn) isAlive() bool {
	select {
	case <-c.exited:
		return false
	default:
		return c.abortCause() == nil
	}
}

// abort kills the connection. If it is called several times, the first cause is kept.
func (c *conn) abort(cause error) {
	c.mu.Lock()
	c.abortErr = cmp.Or(c.abortErr, cause)
	c.mu.Unlock()
	c.kill()
}

func (c *conn) abortCause() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.abortErr
}

// kill terminates ssh and its ProxyCommand, and closes the pipes to unblock readers and writers.
func (c *conn) kill() {
	select {
	case <-c.exited:
	default:
		_ = syscall.Kill(-c.ssh.Process.Pid, syscall.SIGTERM) // ssh may have exited just now
		time.AfterFunc(exitGracePeriod, func() { _ = c.ssh.Process.Kill() })
	}
	_, _ = c.stdin.Close(), c.stdout.Close()
}

// close ends the connection, and waits until ssh has ended.
func (c *conn) close() {
	c.closeOnce.Do(func() {
		close(c.closing)
		killTimer := time.AfterFunc(exitGracePeriod, c.kill)
		_ = c.stdin.Close()
		<-c.exited
		killTimer.Stop()
		c.idleTimer.Stop()
		c.stdout.Close()
	})
}

// A connLostError reports that a connection ended before the response arrived.
type connLostError struct{ reason string }

func (e *connLostError) Error() string {
	return strings.TrimSuffix("the connection was lost: "+e.reason, ": ")
}

// closeAfterFailure closes a failed connection, and returns the cause of the failure.
func (c *conn) closeAfterFailure() error {
	c.close()
	switch cause := c.abortCause(); {
	case errors.Is(cause, errIdleTimeout):
		return &connLostError{fmt.Sprintf("it went silent for %s", idleTimeout)}
	case cause != nil:
		return cause
	}
	return &connLostError{c.stderr.lastLines()}
}

// call sends a request and waits for the response. Frames that precede the response go to onFrame, which returns false
// to reject one as a protocol error. Cancelling ctx interrupts the remote golem, which still responds.
func (c *conn) call(ctx context.Context, r request, onFrame func(frame) bool) (*response, error) {
	body, err := json.Marshal(r)
	switch {
	case err != nil:
		return nil, fmt.Errorf("encode a request: %w", err)
	case len(body) > maxFrameSize:
		return nil, fmt.Errorf("send the scroll: its glyphs take more than %d MiB; name large files by a source", maxFrameSize>>20)
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case c.send(frameRequest, body) != nil:
		return nil, c.closeAfterFailure()
	}
	defer context.AfterFunc(ctx, func() { _ = c.send(frameInterrupt, nil) })() // on a lost connection, c.frames closes
	left := maxFrameSize
	for f := range c.frames {
		if f.kind != frameOutput && f.kind != framePlanFile { // streamed frames do not count towards the memory limit
			left -= len(f.body) + 16
		}
		var a response
		dec := json.NewDecoder(bytes.NewReader(f.body))
		dec.UseNumber()
		switch {
		case f.kind == frameResponse && dec.Decode(&a) == nil:
			return &a, nil
		case left < 0:
			c.abort(errResponseTooLong)
		case onFrame != nil && onFrame(f):
			continue
		default:
			c.abort(errProtocol)
		}
		break
	}
	return nil, c.closeAfterFailure()
}
