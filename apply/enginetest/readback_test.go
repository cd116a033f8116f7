package enginetest

import (
	"context"
	"fmt"
	"os"
	"testing"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// deafHost is a running host named "old" whose hostname(1) succeeds, but sets only the names that heeds accepts.
func deafHost(t *testing.T, heeds func(name string) bool) *applytest.TempHost {
	h, running := applytest.HostWith(t, map[string]string{"/etc/hostname": "old\n"}), "old"
	h.Arrange = func(opened *host.Host) {
		opened.Booted = true
		opened.Exec = func(_ context.Context, c host.Command) (host.Output, error) {
			if c.Argv[0] == "false" {
				return host.Output{}, os.ErrInvalid
			}
			if len(c.Argv) > 1 && heeds(c.Argv[1]) {
				running = c.Argv[1]
			}
			return host.Output{Stdout: []byte(running + "\n")}, nil
		}
	}
	return h
}

func newName() *scrolls.Leaf {
	return applytest.LeafOf("a", applytest.Glyph("hostname", scrolls.Attrs{"name": "new"}))
}

func failuresOf(t *testing.T, h *applytest.TempHost, s *scrolls.Scroll) string {
	t.Helper()
	r, err := h.Apply(s, "run")
	if err != nil || r.Outcome == apply.Settled {
		t.Fatalf("the run is %s: %v", r.Outcome, err)
	}
	return fmt.Sprint(applytest.Failures(r))
}

func TestAStepThatTheHostIgnoresFails(t *testing.T) {
	t.Parallel()
	h := deafHost(t, func(string) bool { return false })
	applytest.Says(t, failuresOf(t, h, applytest.ScrollOf(newName())), "read hostname:host back", "runs as old → new")
	h.Content(t, "etc/hostname", "old\n")
}

func TestARemovalThatTheHostIgnoresFails(t *testing.T) {
	t.Parallel()
	h := deafHost(t, func(name string) bool { return name == "new" })
	h.MustApply(t, applytest.ScrollOf(newName()))
	applytest.Says(t, failuresOf(t, h, nil), `"running" did not change back`)
}

func TestAnUndoThatTheHostIgnoresStaysPending(t *testing.T) {
	t.Parallel()
	h := deafHost(t, func(name string) bool { return name == "new" })
	leaf := newName()
	leaf.Checks, leaf.Policy = []*scrolls.Glyph{applytest.CommandCheck("false")}, scrolls.BuiltinPolicy
	leaf.Policy.Retry.MaxAttempts = 1
	applytest.Says(t, failuresOf(t, h, applytest.ScrollOf(leaf)), "undo hostname:host", "did not change back")
	if owed := h.Snapshot(t).Owed; len(owed) != 1 {
		t.Errorf("%d undos are pending, want 1", len(owed))
	}
}

func TestAModeThatTheFileSystemIgnoresFails(t *testing.T) {
	t.Parallel()
	h := applytest.HostWith(t, map[string]string{"/etc/motd": "x"})
	leaf := applytest.LeafOf("a", applytest.Glyph("file", scrolls.Attrs{"path": "/etc/a", "content": "x", "mode": "0600"}), applytest.FileGlyph("/etc/b", "x"))
	r, err := h.ApplyWith(applytest.ScrollOf(leaf), "run", func(op, path string) error {
		if op == "rename" && path == "/etc/b" {
			_ = os.Chmod(h.RootDir+"/etc/a", 0o755) // as vfat shows it; the undo may have removed the file
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, fmt.Sprint(applytest.Failures(r)), "its mode is 0755, not 0600")
}
