// Package health tests the built-in checks on booted hosts, with the real systemd and the servers' own tests.
package health

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestMain(m *testing.M) { harness.Main(m) }

// golem runs a changing command without a question, wants an exit code, and returns all output.
func golem(m *machine.Machine, code int, args ...string) string {
	m.T.Helper()
	a := m.Golem(code, append(args, "--auto-approve")...)
	return a.Stdout + a.Stderr
}

// declare writes a scroll of one leaf that does not wait for its units.
func declare(m *machine.Machine, glyphs ...string) {
	m.Declare("policy {\n  stays_up = \"0s\"\n}\n" + strings.Join(glyphs, "\n"))
}

// declareIgnoring is like declare, with one pattern in the policy's ignore_checks.
func declareIgnoring(m *machine.Machine, check, glyph string) {
	m.Declare(fmt.Sprintf("policy {\n  stays_up = \"0s\"\n  ignore_checks = [%q]\n}\n%s", check, glyph))
}

func file(path, content string) string {
	return fmt.Sprintf("file %q { content = %q }\n", path, content)
}

// triggered returns a running service with reload_on or restart_on for a file.
func triggered(unit, verb, path string) string {
	return fmt.Sprintf("service %q {\n  state = \"running\"\n  %s_on = [\"file:%s\"]\n}\n", unit, verb, path)
}

const (
	sleeps  = "ExecStart=/bin/sleep infinity"
	install = "\n[Install]\nWantedBy=multi-user.target\n"
)

// service returns the file of a service that can be enabled.
func service(settings ...string) string {
	return "[Service]\n" + strings.Join(settings, "\n") + install
}

func serve(m *machine.Machine, unit string, settings ...string) {
	m.Unit(unit, service(settings...))
	m.Must("systemctl", "enable", "--now", unit)
}

func lacks(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			t.Errorf("%q is in:\n%s", part, text)
		}
	}
}
