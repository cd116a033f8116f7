// Package servers makes good changes and ordinary mistakes on thirty of Debian's servers, with scrolls that have no check.
// Real clients say whether a change is in effect.
package servers

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestMain(m *testing.M) { harness.Main(m) }

// A serverHost is a booted host on which one server runs.
type serverHost struct {
	*machine.Machine
	server
}

// startServer installs a server if the host lacks it, and starts it with a text in its file.
func startServer(m *machine.Machine, s server, text string) serverHost {
	if !strings.HasPrefix(m.Installed(s.name), "install ok installed") {
		m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends " + s.name)
	}
	if s.versions != "" {
		fill := strings.NewReplacer("VERSION", strings.TrimSpace(m.Must("ls", s.versions))).Replace
		s.unit, s.file, s.test = fill(s.unit), fill(s.file), fill(s.test)
	}
	h := serverHost{m, s}
	m.Sh(s.setup)
	m.Must("systemctl", "enable", s.unit)
	h.restartWith(text)
	return h
}

func (s server) edited(e edit) string { return strings.Replace(s.text, e.from, e.to, 1) }

// restart restarts the server by hand, and reports whether systemctl succeeded.
func (h serverHost) restart() bool {
	h.Must("systemctl", "reset-failed") // also resets the start limit
	return h.Run("systemctl", "restart", h.unit).Code == 0
}

func (h serverHost) restartWith(text string) {
	h.T.Helper()
	h.Write(h.file, text)
	if !h.restart() {
		h.T.Fatalf("%s does not start:\n%s", h.unit, h.Must("journalctl", "--lines=30"))
	}
}

func (h serverHost) succeeds(script string) bool { return h.Run("sh", "-ec", script).Code == 0 }

// servesWithin reports whether the client sees the good change before some time is over.
func (h serverHost) servesWithin(limit time.Duration) bool {
	for deadline := time.Now().Add(limit); !h.succeeds(h.probe); time.Sleep(500 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

func (h serverHost) mustServe(when string) {
	h.T.Helper()
	if !h.servesWithin(time.Minute) {
		a := h.Run("sh", "-ec", h.probe)
		h.T.Fatalf("the client fails %s: %s%s\n%s", when, a.Stdout, a.Stderr, h.Must("journalctl", "--lines=20"))
	}
}

// declare writes a scroll with the server's file and its service. Without a trigger, the change may wait.
func (h serverHost) declare(text string, hasTrigger bool) {
	if hasTrigger {
		h.Declare(h.glyphs(text, true))
	} else {
		h.Declare(mayWait + h.glyphs(text, false))
	}
}

// mayWait keeps golem from reloading a server, and from refusing a change without a trigger.
const mayWait = "policy { ignore_checks = [\"effect:*\"] }\n"

func (s server) glyphs(text string, hasTrigger bool) string {
	trigger := ""
	if hasTrigger {
		trigger = fmt.Sprintf("  %s_on = [\"file:%s\"]\n", s.trigger, s.file)
	}
	return s.glyphsWith(text, trigger)
}

// glyphsWith returns the server's file, and its service with more lines.
func (s server) glyphsWith(text, lines string) string {
	return fmt.Sprintf("file %q { content = %q }\nservice %q {\n  state = \"running\"\n%s}\n", s.file, text, s.unit, lines)
}
