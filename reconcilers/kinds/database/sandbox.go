package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
)

// A sandbox isolates a temporary server and its clients from the host. Each command runs in its own namespaces: it has no
// network, sees dir as /tmp, cannot gain privileges, and is killed with its children when golem exits.
type sandbox struct {
	h   *host.Host
	dir string
	as  *host.Credentials
	// hidden lists the directories that appear empty in the sandbox, such as the live server's data and sockets.
	hidden  []string
	timeout time.Duration // of one command
	// env is added to the environment of each command.
	env []string
	// passwd is the file that replaces /etc/passwd.
	passwd string
}

// The paths at which sandboxed commands see the scratch directory and the temporary server's data directory. The AppArmor
// profile of mariadbd also confines a temporary server, and lets it create and lock its own files in /tmp.
const (
	sandboxRoot = "/tmp"
	sandboxData = sandboxRoot + "/data"
)

const (
	pingEvery = 50 * time.Millisecond
	// serverLife is the timeout of a temporary server. It is long, because golem stops the server itself, and each client
	// command has its own timeout.
	serverLife = 30 * 24 * time.Hour
)

// unownedID is the user and the group of a sandbox that owns nothing. Debian reserves this number, and gives it to no account.
// Services that run as nobody could read the files of a sandbox that runs as nobody.
const unownedID = 65529

// newSandbox creates the directory dir, and returns a sandbox in it whose commands run under an account that exists
// only there. It writes that account to a file beside dir.
func newSandbox(h *host.Host, dir string, timeout time.Duration) (*sandbox, error) {
	if h.UID != 0 {
		return nil, isolationError{errors.New("golem does not run as root")}
	}
	box := &sandbox{h: h, dir: dir, hidden: []string{"/run", "/var/tmp", "/dev/shm"}, timeout: timeout, passwd: dir + ".passwd"}
	box.as = &host.Credentials{UID: unownedID, GID: unownedID}
	err := writeWhole(box.passwd, func(f *os.File) error {
		_, err := fmt.Fprintf(f, "golem-verify:x:%d:%[1]d::%s:/usr/sbin/nologin\n", unownedID, sandboxRoot)
		return errors.Join(err, f.Chmod(0o644))
	})
	return box, errors.Join(err, ensureDir(dir, 0o700, box.as))
}

// An isolationError means that the system gives golem no sandbox.
type isolationError struct{ cause error }

func (e isolationError) Error() string { return "golem cannot isolate a server: " + e.cause.Error() }

// run runs a command in the sandbox. It changes nothing on the host, so an interrupt ends it and no recovery waits for it.
func (b *sandbox) run(ctx context.Context, cmd host.Command) (out host.Output, err error) {
	cmd.As, cmd.Dir, cmd.Changes, cmd.Awaited = b.as, sandboxRoot, false, false
	cmd.Env = slices.Concat(cmd.Env, b.env, []string{"HOME=" + sandboxRoot, "TMPDIR=" + sandboxRoot})
	for _, line := range os.Environ() { // golem's environment may hold a login for the live server
		if name, _, _ := strings.Cut(line, "="); name != "PATH" {
			cmd.Unset = append(cmd.Unset, name)
		}
	}
	cmd.Timeout = cmp.Or(cmd.Timeout, b.timeout)
	return b.isolated(ctx, cmd)
}

// serve starts a temporary server, waits until the ping command succeeds, runs the callback, and kills the server. socket
// is the file name of the server's socket.
func (b *sandbox) serve(ctx context.Context, server host.Command, socket string, ping host.Command, use func() error) error {
	server.Timeout, server.ClipOutput = serverLife, true
	alive, kill := context.WithCancel(ctx)
	var exit error
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, exit = b.run(alive, server)
	}()
	defer func() {
		kill()
		<-ended
	}()
	late := time.After(b.timeout)
	for why := errors.New("it has no socket"); why != nil; {
		select {
		case <-ended:
			return failed(errors.Join(exit, ctx.Err(), why), "start a temporary server")
		case <-late:
			return failed(why, "start a temporary server")
		case <-time.After(pingEvery):
		}
		if _, err := os.Lstat(filepath.Join(b.dir, socket)); err == nil {
			_, why = b.run(ctx, ping)
		}
	}
	return use()
}

var errTemporaryStopped = errors.New("the temporary server has stopped")

// loadError returns the error for a dump that the temporary server rejects. It takes the client program's error twice: as
// it occurred, and as golem parsed it.
func loadError(raw, explained error) error {
	if raw == nil || errors.Is(raw, context.Canceled) {
		return raw
	}
	if troubleOf(raw) != nil { // a serverError's text would describe the live server
		explained = errTemporaryStopped
	} else if troubleOf(explained) != nil {
		explained = raw
	}
	return notProved("it stays, because its dump does not load: " + explained.Error())
}
