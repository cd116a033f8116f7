package fleet

import (
	"bufio"
	"bytes"
	"context"
	_ "embed" // start.sh
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/shell"
)

const (
	// lineMarker prefixes golem's own lines, to separate them from banners and other login output.
	lineMarker = "golem-far-end: "
	// sudoPrompt is passed to sudo -p, so that golem can recognize the password prompt.
	sudoPrompt = "[golem: sudo wants the password]"
	// maxLoginOutput limits the bytes skipped while looking for lineMarker. maxStderrBytes limits how much of ssh's
	// standard error is kept.
	maxLoginOutput = 1 << 20
	maxStderrBytes = 8 << 10
)

// baseSSHOptions disable prompts, because many hosts connect at once. They also turn off any port forwarding and
// RemoteCommand that the user configured for interactive logins.
var baseSSHOptions = []string{"-o", "BatchMode=yes", "-o", "ClearAllForwardings=yes", "-o", "ServerAliveInterval=15", "-o", "RemoteCommand=none"}

// noMultiplexOptions stop ssh from reusing an open connection.
var noMultiplexOptions = []string{"-o", "ControlMaster=no", "-o", "ControlPath=none"}

//go:embed start.sh
var startScript string

// startCommand returns the command that ssh runs on a host.
func startCommand(sudo bool, state, root string) string {
	return scriptCommand(startScript, sudo, state, root)
}

// scriptCommand returns a command for a login shell that runs the text of a script like start.sh with arguments.
func scriptCommand(text string, sudo bool, arguments ...string) string {
	script, args := shell.Quote(asOneLine(text)), strings.Join(convertEach(arguments, shell.Quote), " ")
	if !sudo {
		return "exec sh -c " + script + " golem " + args
	}
	asRoot := `[ "$(id -u)" = 0 ] && exec sh -c "$0" golem "$@"; command -v sudo >/dev/null || { echo "` + noSudoMessage + `" >&2; exit 1; }; ` +
		`exec sudo -H -S -p "` + sudoPrompt + `" sh -c "$0" golem "$@"`
	return "exec sh -c " + shell.Quote(asRoot) + " " + script + " " + args
}

// asOneLine joins the lines of a script, without its comments.
func asOneLine(script string) string {
	var lines []string
	for line := range strings.Lines(script) {
		if line = strings.TrimSpace(line); !strings.HasPrefix(line, "#") {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, " ")
}

// An unreachableError reports that ssh could not connect or log in to a host.
type unreachableError struct{ error }

func (e unreachableError) Unwrap() error { return e.error }

// login connects to a host and starts golem there. If fresh is true, ssh does not reuse a multiplexed connection.
func (d *dialer) login(ctx context.Context, h *Host, fresh bool) (*conn, error) {
	c := newShell(append(h.shellCommand(fresh), startCommand(h.Sudo, d.statePath, d.root)))
	if err := d.open(ctx, h, c, func() error { return d.handshake(h, c) }); err != nil {
		return nil, err
	}
	c.listen()
	return c, nil
}

// open starts the shell c, answers sudo, and calls handshake, which must call c.awaitScript first. After an error, c is closed.
func (d *dialer) open(ctx context.Context, h *Host, c *conn, handshake func() error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if h.InventoryEntry != nil && h.InventoryEntry.Unsupported != "" {
		return phrases.WithHint(h.InventoryEntry.Unsupported, "run golem on that host itself, or name it by an address that is not the inventory's")
	}
	d.progress.setActivity(h, "logging in")
	if err := c.start(); err != nil {
		return unreachableError{err}
	}
	defer context.AfterFunc(ctx, func() { c.abort(ctx.Err()) })()
	limit := loginTimeout // copied, because the callback may outlive the login and tests change the variable
	if hasOwnLimit := c.idleLimit != limit; h.Exec == nil && !hasOwnLimit {
		c.extraConnectTime.Store(new(func() time.Duration { return connectTimeout(ctx, h, limit) }))
	}
	if h.Sudo {
		go d.answerSudo(ctx, h, c)
	}
	if err := handshake(); err != nil {
		return c.loginError(h, err)
	}
	return nil
}

// shellCommand returns the command line that passes one more argument to a shell on the host.
func (h *Host) shellCommand(fresh bool) []string {
	if h.Exec != nil {
		return slices.Concat(h.Exec, []string{"sh", "-c"})
	}
	options := baseSSHOptions
	if fresh {
		options = slices.Concat(options, noMultiplexOptions)
	}
	return slices.Concat([]string{"ssh"}, options, h.sshArgs("-T"))
}

// newShell prepares a shellCommand in its own session, so that it gets no Ctrl-C and has no terminal to prompt on.
func newShell(argv []string) *conn {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "GOLEM_") }) // SendEnv might forward these variables
	c := newConn(cmd)
	cmd.Stderr, cmd.WaitDelay = c.stderr, exitGracePeriod
	return c
}

func (c *conn) start() error {
	cmd := c.ssh
	in, err1 := cmd.StdinPipe()
	out, sshOut, err2 := os.Pipe() // not StdoutPipe, which Wait would close before all output is read
	err := errors.Join(err1, err2)
	if err == nil {
		cmd.Stdout = sshOut
		err = cmd.Start()
	}
	sshOut.Close()
	if err != nil {
		out.Close()
		return phrases.WrapWithHint(fmt.Errorf("start ssh: %w", err), "--on needs OpenSSH's client")
	}
	c.attach(in, out)
	return nil
}

// awaitScript waits for the script's first line, which begins with word, and returns the rest of that line.
func (c *conn) awaitScript(lines *markedLineReader, word string) (string, error) {
	rest, err := lines.next(word)
	if err != nil {
		c.lastLoginLine = lines.lastUnmarked
		return "", err
	}
	c.isLoggedIn.Store(true)
	close(c.scriptStarted)
	return rest, nil
}

// handshake talks to start.sh, uploads the binary if the host lacks it, and waits until the remote golem is ready.
func (d *dialer) handshake(h *Host, c *conn) error {
	lines := &markedLineReader{reader: c.reader, bytesLeft: maxLoginOutput}
	system, err := c.awaitScript(lines, "system")
	if err != nil {
		return err
	}
	p, err := d.programs.forSystem(system)
	if err != nil {
		return err
	}
	if err := c.write(fmt.Appendf(nil, "%s %d\n", p.name, p.size)); err != nil {
		return err
	}
	line, err := lines.next("")
	if err == nil && line == "send" {
		d.progress.setActivity(h, "sending golem")
		if err = c.upload(p); err == nil {
			line, err = lines.next("")
		}
	}
	version, ready := strings.CutPrefix(line, "ready ")
	switch {
	case err != nil:
		return err
	case !ready:
		return errProtocol
	case version != d.version:
		return phrases.WithHint(fmt.Sprintf("the binary for %s is golem %.60s, and this is golem %s", system, version, d.version), "install both from one build")
	}
	return nil
}

// upload sends the compressed binary, preceded by a line with its size.
func (c *conn) upload(p *golemBinary) error {
	packed, err := p.gzipped()
	if err == nil {
		err = c.write(fmt.Appendf(nil, "%d\n", len(packed)))
	}
	for chunk := range slices.Chunk(packed, chunkSize) {
		if err == nil {
			c.idleTimer.Reset(loginTimeout)
			err = c.write(chunk)
		}
	}
	c.idleTimer.Stop()
	return err
}

// A markedLineReader finds the lines with lineMarker in a login's output.
type markedLineReader struct {
	reader       *bufio.Reader
	bytesLeft    int
	lastUnmarked string // the last non-blank line without the marker
}

// next skips to the next line with the prefix lineMarker+word, and returns the text after that prefix.
func (m *markedLineReader) next(word string) (string, error) {
	for m.bytesLeft > 0 {
		line, err := m.reader.ReadSlice('\n')
		if rest, ok := bytes.CutPrefix(line, []byte(lineMarker+word)); ok && err == nil {
			return strings.TrimSpace(string(rest)), nil
		}
		if text := bytes.TrimSpace(line); len(text) > 0 {
			m.lastUnmarked = string(text[:min(len(text), host.MaxDiagnosticWidth)])
		}
		if m.bytesLeft -= len(line); err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return "", err
		}
	}
	return "", errors.New("its login prints without end")
}

// connectTimeout returns the ConnectTimeout of the user's ssh configuration for a host; 0 if there is none.
func connectTimeout(ctx context.Context, h *Host, limit time.Duration) time.Duration {
	out, err := runLocal(ctx, host.Command{Argv: append([]string{"ssh", "-G"}, h.sshArgs()...), Timeout: limit})
	_, value, _ := strings.Cut(string(out.Stdout), "\nconnecttimeout ")
	value, _, _ = strings.Cut(value, "\n")
	seconds, none := strconv.Atoi(value)
	if err != nil || none != nil {
		return 0
	}
	return time.Duration(seconds) * time.Second
}

// A stderrBuffer keeps the tail of ssh's standard error, and signals each password prompt of sudo.
type stderrBuffer struct {
	mu      sync.Mutex
	text    []byte
	prompts chan struct{}
}

func (s *stderrBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.text = append(s.text, p...)
	for bytes.Contains(s.text, []byte(sudoPrompt)) {
		s.text = bytes.Replace(s.text, []byte(sudoPrompt), nil, 1)
		select {
		case s.prompts <- struct{}{}:
		default:
		}
	}
	s.text = s.text[max(len(s.text)-maxStderrBytes, 0):]
	return len(p), nil
}
