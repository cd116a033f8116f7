package fleet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	"golang.org/x/term"

	"golem/internal/phrases"
	"golem/plan"
)

// passwordEnvVar supplies the sudo password for non-interactive runs.
const passwordEnvVar = "GOLEM_SUDO_PASSWORD"

// A sudoPassword caches the password, which is read when sudo first asks for it on any host.
type sudoPassword struct {
	once sync.Once
	text string
	err  error
}

func (d *dialer) password(ctx context.Context, h *Host) (string, error) {
	s := &d.sudo
	s.once.Do(func() {
		if s.text = strings.TrimRight(os.Getenv(passwordEnvVar), "\r\n"); s.text == "" {
			d.progress.pause(func() { s.text, s.err = d.askPassword(ctx, h) })
		}
		if strings.ContainsAny(s.text, "\r\n") { // sudo would take the first line, and the shell the next
			s.err = errors.New("the password for sudo has several lines")
		}
	})
	return s.text, s.err
}

// openTTY returns the user's terminal, even if standard input is a pipe. Without a terminal, it returns standard input.
func (s Screen) openTTY() (tty *os.File, release func()) {
	if !isTerminal(s.Stdin) && isTerminal(s.Err) {
		if own, err := os.Open("/dev/tty"); err == nil {
			return own, func() { own.Close() }
		}
	}
	return s.Stdin, func() {}
}

func (d *dialer) askPassword(ctx context.Context, h *Host) (string, error) {
	tty, release := d.screen.openTTY()
	defer release()
	fd := int(tty.Fd())
	modes, err := term.GetState(fd)
	if err != nil {
		hint := "set " + passwordEnvVar + ", or allow the user to run sh by sudo without one"
		if h.InventoryEntry != nil && h.InventoryEntry.HasBecomePassword {
			hint = "set " + passwordEnvVar + ": golem does not read ansible_become_password"
		}
		return "", phrases.WithHint("sudo wants a password, and there is no terminal to ask at", hint)
	}
	type typed struct {
		text []byte
		err  error
	}
	read := make(chan typed, 1)
	go func() {
		text, err := term.ReadPassword(fd)
		read <- typed{text, err}
	}()
	others := ""
	if len(d.hosts) > 1 {
		others = " and the other hosts"
	}
	fmt.Fprintf(d.screen.Err, "Password for sudo on %s%s: ", plan.Printable(h.Name), others)
	defer fmt.Fprintln(d.screen.Err)
	select {
	case got := <-read:
		if got.err != nil {
			return "", fmt.Errorf("read the password for sudo: %w", got.err)
		}
		return string(got.text), nil
	case <-ctx.Done():
		return "", errors.Join(ctx.Err(), term.Restore(fd, modes))
	}
}

func isTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }
