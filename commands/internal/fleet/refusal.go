package fleet

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls/pattern"
)

// sshFailed is the exit code with which ssh tells its own errors.
const sshFailed = 255

// noSudo is what the start line says on a host without sudo.
const noSudo = "sudo is not installed"

// whyEnded ends a login that went wrong, and returns the best reason: golem's own, or else the last words of the host.
func (c *conn) whyEnded(h *Host, err error) error {
	if !errors.Is(err, io.EOF) && !errors.As(err, new(*writeError)) {
		c.abort(err)
	}
	c.close()
	// nologin, and a cloud image that lets no root in, say so on standard output.
	code, said := c.ssh.ProcessState.ExitCode(), cmp.Or(c.said.lastWords(), strings.TrimSuffix(c.greeting, "."))
	switch {
	case c.aborted() != nil:
		err = c.aborted()
	case said != "":
		err = port.WithHint(said, h.hintFor(said))
	default:
		err = fmt.Errorf("ssh ended with exit code %d before golem ran, and said nothing", code)
	}
	if !c.reached.Load() && (code == sshFailed || errors.Is(err, errSilent)) {
		return unreachedError{err}
	}
	return err
}

// hintFor returns the next step after a login that ended with some words; "" if golem knows none.
func (h *Host) hintFor(said string) string {
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(said, part) })
	}
	switch {
	case has("Host key verification failed"):
		args := slices.DeleteFunc(h.sshArgs(), func(arg string) bool { return arg == "--" })
		return "check its host key, and accept it: " + host.CommandText(append([]string{"ssh"}, args...))
	case has("Could not resolve hostname") && h.Meant != "":
		return "did you mean " + h.Meant + "?"
	case has("Permission denied ("):
		return "ssh cannot ask for a password here: check the user, give the host your key with ssh-copy-id, or unlock it with ssh-add"
	case has(noSudo):
		return "install it there, or log in as root"
	case has("must have a tty"):
		return "golem uses no terminal; add to its sudoers: Defaults:USER !requiretty"
	case has("not in the sudoers", "is not allowed to execute", "may not run sudo", "I'm afraid I can't do that"): // the last is sudo-rs's
		return "the user must be allowed to run sh as root; in sudoers: USER ALL=(root) ALL"
	case has("No space left on device", "Disk quota exceeded"):
		return "make room on that disk"
	case has("(noexec)"):
		return "mount one of these directories without noexec"
	}
	return ""
}

var (
	// refusedScript is how sudo quotes all of start.sh when it refuses.
	refusedScript = pattern.Of(`execute '(\S+) -c .*' as `)
	// harmlessWarning is a line that logins print, and that is never why one fails.
	harmlessWarning = pattern.Of(`(?m)^(sudo: unable to resolve host |Warning: Permanently added |debug\d: |.*: warning: setlocale: ).*$`)
)

func (s *saidBuffer) lastWords() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return lastWords(refusedScript().ReplaceAllString(harmlessWarning().ReplaceAllString(string(s.text), ""), "execute $1 as "))
}

// lastWords returns the last lines that a program printed, as one.
func lastWords(text string) string {
	const most = 3
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
	lines = lines[max(len(lines)-most, 0):]
	for i := range lines {
		lines[i] = strings.TrimSuffix(strings.TrimSpace(lines[i]), ".")
	}
	return strings.Join(lines, "; ")
}
