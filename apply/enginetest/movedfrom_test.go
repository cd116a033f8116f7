package enginetest

import (
	"fmt"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// TestMovedFromIsOneChange: a region that is called otherwise is replaced, in its file or in another one. It is not
// removed and installed.
func TestMovedFromIsOneChange(t *testing.T) {
	region := func(path, name, from string) *scrolls.Glyph {
		g := applytest.Glyph("region", scrolls.Attrs{"path": path, "name": name, "content": "x"})
		g.MovedFrom = scrolls.Key(from)
		return g
	}
	for _, c := range []struct {
		path, hosts, other, reason string
	}{
		{"/etc/hosts", "a\n# BEGIN golem new\nx\n# END golem new\n", "b\n", "replaces region:/etc/hosts:old"},
		{"/etc/other", "a\n", "b\n# BEGIN golem new\nx\n# END golem new\n", "moves from /etc/hosts"},
	} {
		for _, leaf := range []string{"one", "two"} {
			h := applytest.HostWith(t, map[string]string{"/etc/hosts": "a\n", "/etc/other": "b\n"})
			found := h.Fingerprint(t, true)
			h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", region("/etc/hosts", "old", ""), applytest.FileGlyph("/etc/x", ""))))
			next := func() *scrolls.Scroll {
				moved := region(c.path, "new", "region:/etc/hosts:old")
				if leaf == "one" {
					return applytest.ScrollOf(applytest.LeafOf("one", moved, applytest.FileGlyph("/etc/x", "")))
				}
				return applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/etc/x", "")), applytest.LeafOf("two", moved))
			}
			p := h.MustApply(t, next()).Plan
			var told []string
			for _, change := range p.Changes() {
				told = append(told, fmt.Sprintf("%s %s: %s", change.Op, change.Key, change.Reason))
			}
			if want := fmt.Sprintf("[replace region:%s:new: %s]", c.path, c.reason); fmt.Sprint(told) != want {
				t.Errorf("%s, leaf %s: told as %v, want %s", c.path, leaf, told, want)
			}
			if now := h.ReadFile(t, "/etc/hosts"); now != c.hosts {
				t.Errorf("%s, leaf %s: hosts says\n%s", c.path, leaf, now)
			}
			if now := h.ReadFile(t, "/etc/other"); now != c.other {
				t.Errorf("%s, leaf %s: the other file says\n%s", c.path, leaf, now)
			}
			if r := h.MustApply(t, next()); !r.Plan.Empty() {
				t.Errorf("%s, leaf %s: the next run finds something to do", c.path, leaf)
			}
			h.CheckJournal(t)
			h.MustApply(t, nil)
			if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
				t.Errorf("%s, leaf %s: destroy does not give the host back:\n%s", c.path, leaf, diff)
			}
		}
	}
}

// TestARollbackUndoesARenameAsOneChange: a command that only got another name is not undone and run again, and a
// region keeps its place among other people's lines.
func TestARollbackUndoesARenameAsOneChange(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.WriteFile(t, "/etc/hosts", "a\n")
	named := func(name, from string) *scrolls.Scroll {
		run := applytest.Command(name, "run", "put /x one", "undo", "take /x")
		block := applytest.Glyph("region", scrolls.Attrs{"path": "/etc/hosts", "name": name, "content": "x"})
		if from != "" {
			run.MovedFrom, block.MovedFrom = scrolls.Key("command:"+from), scrolls.Key("region:/etc/hosts:"+from)
		}
		return applytest.Once(run, block)
	}
	h.MustApply(t, named("first", ""))
	h.Did(t, "installed", "put /x one")
	h.WriteFile(t, "/etc/hosts", h.ReadFile(t, "/etc/hosts")+"b\n")
	h.MustApply(t, named("second", "first"))
	h.MustApply(t, named("third", "second"))
	mustGoBack(h.TempHost, t, 1)
	h.Did(t, "renamed twice, and back")
	if now := h.ReadFile(t, "/etc/hosts"); now != "a\n# BEGIN golem first\nx\n# END golem first\nb\n" {
		t.Errorf("the region is not where it was:\n%s", now)
	}
	if r := h.MustApply(t, named("first", "")); !r.Plan.Empty() {
		t.Errorf("the next run finds something to do:\n%s", applytest.PlanText(t, r.Plan))
	}

	// An old name that another glyph has by now stays with that one.
	h.MustApply(t, named("second", "first"))
	h.MustApply(t, applytest.Once(append(named("second", "").Leaves[0].Glyphs, applytest.Command("first", "run", "put /y one", "undo", "take /y"))...))
	h.Did(t, "another by the old name", "put /y one")
	mustGoBack(h.TempHost, t, 1)
	h.MustApply(t, nil)
	h.CheckJournal(t)
	h.Content(t, "x", "")
	h.Content(t, "y", "")
	h.Content(t, "etc/hosts", "a\nb\n")
}
