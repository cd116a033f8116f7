package fleet

import (
	"context"
	_ "embed" // exec_stop.sh and exec_stop.awk
	"strconv"
	"time"

	"golem/internal/pattern"
	"golem/internal/phrases"
)

var (
	//go:embed exec_stop.sh
	execStopScript string
	//go:embed exec_stop.awk
	processFinder string
)

// stopTimeout limits the login that stops a command, and endTimeout the wait for the command's end after that.
const stopTimeout, endTimeout = 20 * time.Second, 5 * time.Second

// A stoppedError reports that golem ended a command early, or tried to.
type stoppedError struct {
	timeout  time.Duration // 0 if the user interrupted golem
	hasEnded bool          // golem saw all its processes end
	left     []string      // the pids of some processes that may belong to it, and still run
}

func (e *stoppedError) Error() string {
	text := "interrupted"
	if e.timeout > 0 {
		text = "timed out after " + e.timeout.String()
	}
	switch {
	case e.hasEnded:
		return text + "; golem stopped the command"
	case len(e.left) > 0:
		return text + "; a part of the command may still run, with pid " + phrases.AndList(e.left)
	}
	return text + "; golem could not stop the command, so it may still run"
}

// stop ends the command, and returns a *stoppedError once ended is closed.
func (r *remoteCommand) stop(ctx context.Context, c *conn, ended <-chan struct{}, timeout time.Duration) error {
	left, err := r.signal(ctx)
	if err == nil && len(left) == 0 {
		select {
		case <-ended:
			return &stoppedError{timeout: timeout, hasEnded: true}
		case <-time.After(endTimeout): // an unknown process holds the command's output open
		}
	} else {
		select {
		case <-ended:
		case <-time.After(exitGracePeriod): // the command's last output may be on its way
		}
	}
	c.abort(context.Canceled)
	<-ended
	return &stoppedError{timeout: timeout, left: left}
}

var pidForm = pattern.Of(`\b[0-9]{1,10}\b`)

// signal runs exec_stop.sh over a second login, because sshd signals no process when a connection without a terminal closes.
// It returns the first pids that are left, or an error if the host could not tell them.
func (r *remoteCommand) signal(ctx context.Context) (left []string, err error) {
	const mostPids = 5
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	script := scriptCommand(execStopScript, r.host.Sudo, strconv.Itoa(r.pid), r.id, asOneLine(processFinder))
	c := newShell(append(r.host.shellCommand(false), script))
	lines := &markedLineReader{bytesLeft: maxLoginOutput}
	err = r.dialer.open(ctx, r.host, c, func() error {
		lines.reader = c.reader
		_, err := c.awaitScript(lines, "stop")
		return err
	})
	if err != nil {
		return nil, err
	}
	defer c.close()
	defer context.AfterFunc(ctx, func() { c.abort(ctx.Err()) })()
	r.dialer.progress.setActivity(r.host, "stopping the command")
	pids, err := lines.next("left")
	return pidForm().FindAllString(pids, mostPids), err
}
