package fleet

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host"
)

const sshErrorExitCode = 255

// noSudoMessage is the error that the shell code from startCommand prints on a host without sudo.
const noSudoMessage = "sudo is not installed"

// loginError closes the connection after a failed login, and returns the cause: golem's reason for aborting the
// connection or, if ssh exited by itself, the last lines that ssh printed.
func (c *conn) loginError(h *Host, err error) error {
	if !errors.Is(err, io.EOF) && !errors.As(err, new(*writeError)) {
		c.abort(err)
	}
	c.close()
	// nologin, and cloud images that forbid root logins, print their message to standard output.
	code, message := c.ssh.ProcessState.ExitCode(), cmp.Or(c.stderr.lastLines(), strings.TrimSuffix(c.lastLoginLine, "."))
	switch {
	case c.abortCause() != nil:
		err = c.abortCause()
	case message != "":
		err = phrases.WithHint(message, h.loginHint(message))
	default:
		err = fmt.Errorf("ssh ended with exit code %d before golem ran, and said nothing", code)
	}
	if !c.isLoggedIn.Load() && (code == sshErrorExitCode || errors.Is(err, errIdleTimeout)) {
		return unreachableError{err}
	}
	return err
}

// loginHint suggests a fix for the error message of a failed login. It returns "" for an unknown message.
func (h *Host) loginHint(message string) string {
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(message, part) })
	}
	switch {
	case has("Host key verification failed"):
		args := slices.DeleteFunc(h.sshArgs(), func(arg string) bool { return arg == "--" })
		return "check its host key, and accept it: " + host.CommandText(append([]string{"ssh"}, args...))
	case has("Could not resolve hostname") && h.SuggestedName != "":
		return "did you mean " + h.SuggestedName + "?"
	case has("Permission denied ("):
		return "ssh cannot ask for a password here: check the user, give the host your key with ssh-copy-id, or unlock it with ssh-add"
	case has(noSudoMessage):
		return "install it there, or log in as root"
	case has("must have a tty"):
		return "golem uses no terminal; add to its sudoers: Defaults:USER !requiretty"
	case has("not in the sudoers", "is not allowed to execute", "may not run sudo", "I'm afraid I can't do that"): // the last message is from sudo-rs
		return "the user must be allowed to run sh as root; in sudoers: USER ALL=(root) ALL"
	case has("No space left on device", "Disk quota exceeded"):
		return "make room on that disk"
	case has("(noexec)"):
		return "mount one of these directories without noexec"
	}
	return ""
}

var (
	// sudoRefusalPattern matches the part of sudo's refusal that quotes all of start.sh.
	sudoRefusalPattern = pattern.Of(`execute '(\S+) -c .*' as `)
	// harmlessWarningPattern matches warnings that are never the cause of a failed login.
	harmlessWarningPattern = pattern.Of(`(?m)^(sudo: unable to resolve host |Warning: Permanently added |debug\d: |.*: warning: setlocale: ).*$`)
)

func (s *stderrBuffer) lastLines() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return lastLines(sudoRefusalPattern().ReplaceAllString(harmlessWarningPattern().ReplaceAllString(string(s.text), ""), "execute $1 as "))
}

// lastLines joins the last three non-blank lines of text with semicolons.
func lastLines(text string) string {
	const most = 3
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
	lines = lines[max(len(lines)-most, 0):]
	lines = convertEach(lines, func(line string) string { return strings.TrimSuffix(strings.TrimSpace(line), ".") })
	return strings.Join(lines, "; ")
}
