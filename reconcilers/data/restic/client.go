// Package restic runs Debian's restic, from version 0.11 on, and parses its answers.
//
// client.go builds the command line, commands.go and backup.go have a method for each of restic's commands, backup_log.go
// judges the lines of a backup, watch.go ends a hopeless transfer, errors.go reduces restic's output to one cause, and
// patterns.go matches paths as restic does. version.go tells restic's releases apart, and unfinished.go deletes the
// half-written packs of a killed restic.
package restic

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/system/room"
)

// CacheDir is restic's cache on a host.
const CacheDir = "/var/cache/golem-restic"

const (
	listTimeout     = 2 * time.Minute
	transferTimeout = 7 * 24 * time.Hour
)

// A Client runs restic on one repository. No other program gets the repository's secrets.
type Client struct {
	Host         *host.Host
	Repository   string
	Directory    string // the repository, if it is on this host
	CacheDir     string // also has the packs that restic is about to upload, which would not fit into a small /tmp
	PasswordFile string
	Env          []string
	// KeyFile and KnownHostsFile are for sftp, and may be empty.
	KeyFile, KnownHostsFile string

	hasLeftLock bool // a restic was killed
}

// Close removes the lock that a killed restic has left. That waits until now, because the repository may not answer, and
// stopped services must start first.
func (c *Client) Close(ctx context.Context) error {
	if !c.hasLeftLock {
		return nil
	}
	_, err := c.runOnce(context.WithoutCancel(ctx), call{args: []string{"unlock"}, isQuick: true})
	return err
}

var sftpLogin = pattern.Of(`^sftp:(?:(//[^/]+)|([^:]+))`)

func (c *Client) argv(args []string) []string {
	login := sftpLogin().FindStringSubmatch(c.Repository)
	if login == nil {
		return slices.Concat([]string{"restic"}, args)
	}
	ssh := []string{"ssh -o BatchMode=yes -o ConnectTimeout=30 -o ServerAliveInterval=30 -o LogLevel=error"}
	if c.KeyFile != "" {
		ssh = append(ssh, "-i", c.KeyFile, "-o IdentitiesOnly=yes")
	}
	if c.KnownHostsFile != "" {
		ssh = append(ssh, "-o StrictHostKeyChecking=yes -o UpdateHostKeys=no -o UserKnownHostsFile="+c.KnownHostsFile)
	} else {
		ssh = append(ssh, "-o StrictHostKeyChecking=accept-new")
	}
	destination := login[2]
	if destination == "" {
		destination = "ssh:" + login[1]
	}
	return slices.Concat([]string{"restic", "-o", "sftp.command=" + strings.Join(append(ssh, destination, "-s sftp"), " ")}, args)
}

// environment also blanks the variables by which the caller's shell would choose another repository or password.
func (c *Client) environment() []string {
	own := []string{
		"RESTIC_PASSWORD=", "RESTIC_PASSWORD_COMMAND=", "RESTIC_REPOSITORY_FILE=",
		"RESTIC_PASSWORD_FILE=" + c.PasswordFile, "RESTIC_CACHE_DIR=" + c.CacheDir,
	}
	return slices.Concat(own, c.Env, []string{"RESTIC_REPOSITORY=" + c.Repository})
}

// Interactive returns a command for a person's own call of restic. It bypasses the Host, because restic may prompt.
func (c *Client) Interactive(args []string) *exec.Cmd {
	argv := c.argv(args)
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), c.environment()...)
	return cmd
}

// A call is one run of restic.
type call struct {
	args []string
	sink io.Writer // receives the standard output, if set
	// log, if set, receives both outputs as they come. The Host would clip a long standard error.
	log      *backupLog
	isQuick  bool // the call transfers no data
	addsData bool // the repository grows
}

// run returns an *Error if restic fails. If the repository is locked, it removes the stale locks, and tries again.
func (c *Client) run(ctx context.Context, one call) (host.Output, error) {
	out, err := c.runWatched(ctx, one)
	isKilled := ctx.Err() != nil || room.IsLacking(err)
	if isKilled {
		c.hasLeftLock = c.hasLeftLock || !slices.Contains(one.args, "--no-lock")
		return out, err
	}
	if !IsLocked(err) {
		return out, err
	}
	if _, err := c.runOnce(ctx, call{args: []string{"unlock"}}); err != nil {
		return out, err
	}
	return c.runWatched(ctx, one)
}

func (c *Client) runOnce(ctx context.Context, one call) (host.Output, error) {
	command := host.Command{
		Argv: c.argv(one.args), Env: append(c.environment(), "RESTIC_PROGRESS_FPS=1"), Dir: "/", Sink: one.sink,
		Timeout: transferTimeout, Awaited: !one.isQuick, ClipOutput: !one.isQuick,
	}
	if one.isQuick {
		command.Timeout = listTimeout
	}
	if temp := c.CacheDir + "/tmp"; os.MkdirAll(temp, 0o700) == nil { // a restore must work on a disk that takes no directory
		command.Env = append([]string{"TMPDIR=" + temp}, command.Env...)
	}
	if one.log != nil {
		one.log.reset()
		command.Argv, command.Sink = append([]string{"sh", "-c", `exec "$@" 2>&1`, "sh"}, command.Argv...), one.log
	}
	out, err := c.Host.Do(ctx, command)
	if one.log != nil {
		out.Stderr = one.log.kept()
	}
	if errors.Is(err, exec.ErrWaitDelay) {
		return out, nil // restic succeeded, but a shared ssh connection still has its output open
	}
	if failed, ok := errors.AsType[*host.CommandError](err); ok {
		if isTimeout := failed.Code < 0 && strings.HasPrefix(failed.Err.Error(), "still running"); isTimeout && one.isQuick {
			return out, &Error{Code: failed.Code, Lines: append(messagesIn(string(out.Stderr)), noAnswer)}
		}
		return out, &Error{Code: failed.Code, Lines: append(messagesIn(string(out.Stderr)), failed.Err.Error())}
	}
	return out, err
}
