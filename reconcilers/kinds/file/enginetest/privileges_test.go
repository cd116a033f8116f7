package enginetest

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

const (
	helper   = "/srv/tree/helper"
	withheld = "no setuid or setgid bit and no capabilities return, because the content has changed"
)

// A helperHost has a program of root.
type helperHost struct {
	*applytest.TempHost
	t *testing.T
}

func newHelperHost(t *testing.T, mode uint32) helperHost {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files away")
	}
	h := helperHost{applytest.HostWith(t, map[string]string{helper: "root's\n"}), t}
	h.overwrite("root's\n", mode)
	return h
}

// overwrite does to the program what its owner can do.
func (h helperHost) overwrite(content string, mode uint32) {
	h.t.Helper()
	if err := os.WriteFile(h.RootDir+helper, []byte(content), 0); err != nil {
		h.t.Fatal(err)
	}
	if err := unix.Chmod(h.RootDir+helper, mode); err != nil {
		h.t.Fatal(err)
	}
}

func helperScroll(attrs scrolls.Attrs, more ...*scrolls.Glyph) *scrolls.Scroll {
	attrs["path"] = helper
	return applytest.ScrollOf(applytest.LeafOf("a", append(more, applytest.Glyph("file", attrs))...))
}

// run applies a scroll, and returns its plan on one line.
func (h helperHost) run(s *scrolls.Scroll) string {
	return strings.Join(strings.Fields(applytest.PlanText(h.t, h.MustApply(h.t, s).Plan)), " ")
}

func (h helperHost) isRootsWith(mode uint32) {
	h.t.Helper()
	var st unix.Stat_t
	if err := unix.Lstat(h.RootDir+helper, &st); err != nil || st.Uid != 0 || st.Gid != 0 || st.Mode&0o7777 != mode {
		h.t.Errorf("the program has the mode %04o and the owner %d:%d, want %04o and root (%v)", st.Mode&0o7777, st.Uid, st.Gid, mode, err)
	}
}

func TestSetuidReturnsOnlyToTheContentThatHadIt(t *testing.T) {
	ofWeb := func() scrolls.Attrs { return scrolls.Attrs{"owner": "33", "group": "33", "mode": "0755"} }
	for _, c := range []struct {
		name       string
		found      uint32
		declared   *scrolls.Scroll
		content    string
		mode, want uint32 // that the user sets, and after the undo
		between    *scrolls.Scroll
	}{
		{"the same content", 0o6755, helperScroll(ofWeb()), "root's\n", 0o755, 0o6755, nil},
		{"the same content, with only an owner", 0o4755, helperScroll(scrolls.Attrs{"owner": "33"}), "root's\n", 0o4755, 0o4755, nil},
		{"the same content with a line", 0o4755, helperScroll(ofWeb(), applytest.LineGlyph(helper, "x")), "root's\nx\n", 0o755, 0o4755, nil},
		{"other content", 0o6755, helperScroll(ofWeb()), "web's\n", 0o755, 0o755, nil},
		{"other content with a line", 0o4755, helperScroll(ofWeb(), applytest.LineGlyph(helper, "x")), "web's\nx\n", 0o755, 0o755, nil},
		{"the user's own bit", 0o755, helperScroll(scrolls.Attrs{"owner": "33"}), "web's\n", 0o4755, 0o755, nil},
		{"the user's own bit on root's content", 0o755, helperScroll(scrolls.Attrs{"owner": "33"}), "root's\n", 0o4755, 0o755, nil},
		{"after a repair", 0o4755, helperScroll(ofWeb()), "web's\n", 0o700, 0o755, helperScroll(ofWeb())},
		{"after a declared content", 0o4755, helperScroll(ofWeb()), "web's\n", 0o755, 0o755, helperScroll(scrolls.Attrs{"content": "golem's\n"})},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHelperHost(t, c.found)
			h.run(c.declared)
			h.overwrite(c.content, c.mode)
			said := ""
			if c.between != nil {
				said = h.run(c.between)
			}
			said += h.run(nil)
			h.isRootsWith(c.want)
			if losesBit := (c.found|c.mode)&^c.want != 0; c.between == nil && strings.Contains(said, withheld) != losesBit {
				t.Errorf("the plan says: %s", said)
			}
		})
	}
}

func TestAUsersSetuidBitDoesNotPassToANewOwner(t *testing.T) {
	for _, more := range []scrolls.Attrs{{}, {"content": "golem's\n"}} {
		h := newHelperHost(t, 0o755)
		more["owner"] = "33"
		h.run(helperScroll(more))
		h.overwrite("web's\n", 0o4755)
		next := scrolls.Attrs{"owner": "0"}
		if content, ok := more["content"]; ok {
			next["content"] = content
		}
		h.run(helperScroll(next))
		h.isRootsWith(0o755)
	}
}

func TestAFailedLeafGivesSetuidOnlyToTheContentThatHadIt(t *testing.T) {
	for script, want := range map[string]uint32{"true": 0o4755, "echo other >$0": 0o755} {
		h := newHelperHost(t, 0o4755)
		s := helperScroll(scrolls.Attrs{"owner": "33", "mode": "0755"})
		leaf := s.Leaves[0]
		leaf.Policy.Retry.MaxAttempts, leaf.Checks = 1, []*scrolls.Glyph{applytest.CommandCheck("sh", "-c", script+"; false", h.RootDir+helper)}
		if report, err := h.Apply(s, "run"); len(applytest.Failures(report)) == 0 {
			t.Fatalf("the leaf does not fail: %v", err)
		}
		h.isRootsWith(want)
	}
}

func TestSetuidIsNotGivenToContentThatChangesDuringTheUndo(t *testing.T) {
	h := newHelperHost(t, 0o4755)
	h.run(helperScroll(scrolls.Attrs{"owner": "33", "mode": "0755"}))
	hasWritten := false
	_, err := h.ApplyWith(nil, "run", func(op, _ string) error {
		if op == "chown" && !hasWritten {
			hasWritten = true
			h.overwrite("web's\n", 0o755)
		}
		return nil
	})
	var st unix.Stat_t
	if statErr := unix.Lstat(h.RootDir+helper, &st); statErr != nil || !hasWritten || st.Mode&unix.S_ISUID != 0 {
		t.Errorf("the user's content has the mode %04o and the owner %d (%v, %v)", st.Mode&0o7777, st.Uid, err, statErr)
	}
}
