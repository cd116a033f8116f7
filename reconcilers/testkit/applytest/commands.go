package applytest

import (
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// A ProgramHost is a TempHost with the commands of fake.Programs.
type ProgramHost struct {
	*TempHost
	Ran []string // the commands that changed the host since the last call of Did
}

// ProgramsAt adds fake.Programs to a host.
func ProgramsAt(l *TempHost) *ProgramHost {
	h := &ProgramHost{TempHost: l}
	programs := fake.Programs{Root: l.RootDir}
	l.Arrange = func(opened *host.Host) {
		laws.Programs(opened, func(c host.Command) (fake.Answer, bool, error) {
			if c.Changes {
				h.Ran = append(h.Ran, strings.Join(c.Argv, " "))
			}
			a, ok := programs.Run(c.Argv...)
			return a, ok, nil
		})
	}
	return h
}

// NewProgramHost returns a test host with fake commands. Its only file is /etc/found.
func NewProgramHost(t *testing.T) *ProgramHost {
	return ProgramsAt(HostWith(t, map[string]string{"/etc/found": "found\n"}))
}

// Did fails the test unless exactly the given commands have changed the host since the last call of Did.
func (h *ProgramHost) Did(t *testing.T, when string, want ...string) {
	t.Helper()
	if !slices.Equal(h.Ran, want) {
		t.Errorf("%s: it ran %q, want %q", when, h.Ran, want)
	}
	h.Ran = nil
}

// Command returns a command glyph. attrs are name-value pairs; a command line is one string, which is split at spaces.
func Command(name string, attrs ...any) *scrolls.Glyph {
	a := scrolls.Attrs{"name": name}
	for i := 0; i+1 < len(attrs); i += 2 {
		attr := attrs[i].(string)
		a[attr] = attrs[i+1]
		if text, ok := attrs[i+1].(string); ok && slices.Contains([]string{"run", "undo", "found", "unless", "onlyif", "triggered_by"}, attr) {
			a[attr] = port.AnyList(strings.Fields(text))
		}
	}
	return Glyph("command", a)
}

// Once returns a scroll with one leaf and no retries.
func Once(glyphs ...*scrolls.Glyph) *scrolls.Scroll {
	s := ScrollOf(LeafOf("a", glyphs...))
	s.Leaves[0].Policy.Retry.MaxAttempts = 1
	return s
}
