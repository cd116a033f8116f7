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

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

const (
	// marker begins golem's own lines, among whatever a login prints.
	marker = "golem-far-end: "
	// sudoPrompt is how sudo asks for the password.
	sudoPrompt = "[golem: sudo wants the password]"
	// maxGreeting bounds what a login may print, and maxSaid what golem keeps of a host's standard error.
	maxGreeting = 1 << 20
	maxSaid     = 8 << 10
)

// sshOptions let ssh ask nothing, since many hosts are reached at once, and undo what a configuration for people may set.
var sshOptions = []string{"-o", "BatchMode=yes", "-o", "ClearAllForwardings=yes", "-o", "ServerAliveInterval=15", "-o", "RemoteCommand=none"}

// ownLogin keeps ssh from using a connection that is open already.
var ownLogin = []string{"-o", "ControlMaster=no", "-o", "ControlPath=none"}

//go:embed start.sh
var startScript string

// startLine returns the command that ssh runs on a host.
func startLine(sudo bool, state, root string) string {
	var lines []string
	for line := range strings.Lines(startScript) {
		if line = strings.TrimSpace(line); !strings.HasPrefix(line, "#") {
			lines = append(lines, line)
		}
	}
	script, args := quoted(strings.Join(lines, " ")), quoted(state)+" "+quoted(root)
	if !sudo {
		return "exec sh -c " + script + " golem " + args
	}
	asRoot := `[ "$(id -u)" = 0 ] && exec sh -c "$0" golem "$@"; command -v sudo >/dev/null || { echo "` + noSudo + `" >&2; exit 1; }; ` +
		`exec sudo -H -S -p "` + sudoPrompt + `" sh -c "$0" golem "$@"`
	return "exec sh -c " + quoted(asRoot) + " " + script + " " + args
}

// quoted returns a word that a shell takes as it is.
func quoted(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// An unreachedError says that ssh did not get to a host.
type unreachedError struct{ error }

func (e unreachedError) Unwrap() error { return e.error }

// login connects to a host and starts golem there. fresh asks for a login of its own, whatever ssh is set up to share.
func (f *Fleet) login(ctx context.Context, h *Host, fresh bool) (*conn, error) {
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if h.Member != nil && h.Member.Unsupported != "" {
		return nil, port.WithHint(h.Member.Unsupported, "run golem on that host itself, or name it by an address that is not the inventory's")
	}
	f.board.set(h, "logging in")
	args := sshOptions
	if fresh {
		args = slices.Concat(args, ownLogin)
	}
	c, err := startSSH(slices.Concat(args, h.sshArgs("-T"), []string{startLine(h.Sudo, f.State, f.Root)}))
	if err != nil {
		return nil, unreachedError{err}
	}
	defer context.AfterFunc(ctx, func() { c.abort(ctx.Err()) })()
	limit := loginTime // the timer's goroutine may outlive the login
	c.patience.Store(new(func() time.Duration { return connectTimeout(ctx, h, limit) }))
	if h.Sudo {
		go f.answerSudo(ctx, h, c)
	}
	if err := f.start(h, c); err != nil {
		return nil, c.whyEnded(h, err)
	}
	c.listen()
	return c, nil
}

// startSSH starts ssh in a session of its own: Ctrl-C does not reach it, and it has no terminal to ask at.
func startSSH(args []string) (*conn, error) {
	cmd := exec.Command("ssh", args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "GOLEM_") }) // SendEnv might pass them on
	c := newConn(cmd)
	cmd.Stderr, cmd.WaitDelay = c.said, lingerTime
	in, err1 := cmd.StdinPipe()
	out, sshOut, err2 := os.Pipe() // Wait would close that of StdoutPipe, before all is read
	err := errors.Join(err1, err2)
	if err == nil {
		cmd.Stdout = sshOut
		err = cmd.Start()
	}
	sshOut.Close()
	if err != nil {
		out.Close()
		return nil, port.WrapWithHint(fmt.Errorf("start ssh: %w", err), "--on needs OpenSSH's client")
	}
	c.attach(in, out)
	return c, nil
}

// start follows start.sh until golem runs.
func (f *Fleet) start(h *Host, c *conn) error {
	lines := &markedLines{from: c.from, left: maxGreeting}
	system, err := lines.next("system")
	if err != nil {
		c.greeting = lines.other
		return err
	}
	c.reached.Store(true)
	close(c.greeted)
	p, err := f.programs.forSystem(system)
	if err != nil {
		return err
	}
	if err := c.write(fmt.Appendf(nil, "%s %d\n", p.name, p.size)); err != nil {
		return err
	}
	line, err := lines.next("")
	if err == nil && line == "send" {
		f.board.set(h, "sending golem")
		if err = c.upload(p); err == nil {
			line, err = lines.next("")
		}
	}
	version, ready := strings.CutPrefix(line, "ready ")
	switch {
	case err != nil:
		return err
	case !ready:
		return errNonsense
	case version != f.Version:
		return port.WithHint(fmt.Sprintf("the binary for %s is golem %.60s, and this is golem %s", system, version, f.Version), "install both from one build")
	}
	return nil
}

// upload sends the program, after a line with its packed size.
func (c *conn) upload(p *program) error {
	packed, err := p.packed()
	if err == nil {
		err = c.write(fmt.Appendf(nil, "%d\n", len(packed)))
	}
	for chunk := range slices.Chunk(packed, chunkSize) {
		if err == nil {
			c.silence.Reset(loginTime)
			err = c.write(chunk)
		}
	}
	c.silence.Stop()
	return err
}

// markedLines finds golem's lines in what a login prints.
type markedLines struct {
	from  *bufio.Reader
	left  int
	other string // the last line that is not golem's, and not blank
}

// next returns the rest of the next line that has the marker, and after it the word, if one is given.
func (m *markedLines) next(word string) (string, error) {
	for m.left > 0 {
		line, err := m.from.ReadSlice('\n')
		if rest, ok := bytes.CutPrefix(line, []byte(marker+word)); ok && err == nil {
			return strings.TrimSpace(string(rest)), nil
		}
		if text := bytes.TrimSpace(line); len(text) > 0 {
			m.other = string(text[:min(len(text), host.MaxDiagnosticWidth)])
		}
		if m.left -= len(line); err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return "", err
		}
	}
	return "", errors.New("its login prints without end")
}

// connectTimeout returns the ConnectTimeout of the user's ssh configuration for a host; 0 if there is none.
func connectTimeout(ctx context.Context, h *Host, limit time.Duration) time.Duration {
	out, err := runHere(ctx, host.Command{Argv: append([]string{"ssh", "-G"}, h.sshArgs()...), Timeout: limit})
	_, value, _ := strings.Cut(string(out.Stdout), "\nconnecttimeout ")
	value, _, _ = strings.Cut(value, "\n")
	seconds, none := strconv.Atoi(value)
	if err != nil || none != nil {
		return 0
	}
	return time.Duration(seconds) * time.Second
}

// A saidBuffer keeps the end of what ssh and the host print to standard error, and reports sudo's prompts.
type saidBuffer struct {
	mu      sync.Mutex
	text    []byte
	prompts chan struct{}
}

func (s *saidBuffer) Write(p []byte) (int, error) {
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
	s.text = s.text[max(len(s.text)-maxSaid, 0):]
	return len(p), nil
}
