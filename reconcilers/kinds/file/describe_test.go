package file

import (
	"strings"
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// describeOne returns the only entry that the describer makes for a change of the file.
func (r *partsRig) describeOne(set, drop []*scrolls.Glyph) port.Change {
	r.Helper()
	seen := r.observe(set, drop)
	want := r.build(seen)
	entries := describe(seen, want, newRedactor(seen, want), true)
	if len(entries.changes) != 1 || len(entries.step.Glyphs) != 1 {
		r.Fatalf("the plan gets %+v, and the journal %+v", entries.changes, entries.step.Glyphs)
	}
	return entries.changes[0]
}

func TestTheDescriberTellsTheFourOpsApart(t *testing.T) {
	file := func(content string) []*scrolls.Glyph {
		return []*scrolls.Glyph{glyphOnFile(&FileKind, scrolls.Attrs{"content": content})}
	}
	r := newPartsRig(t, "found\n")
	expect := func(c port.Change, op state.Op, diff string) {
		t.Helper()
		if c.Op != op || !strings.Contains(c.Diff, diff) {
			t.Errorf("got %s with %q, want %s with %q", c.Op, c.Diff, op, diff)
		}
	}
	expect(r.describeOne(file("one\n"), nil), state.Install, "-found\n+one\n")
	r.apply(file("one\n")...)
	expect(r.describeOne(file("two\n"), nil), state.Replace, "-one\n+two\n")
	r.write("by hand\n")
	expect(r.describeOne(file("one\n"), nil), state.Repair, "-by hand\n+one\n")

	r = newPartsRig(t, "found\n")
	line := glyphOnFile(&LineKind, scrolls.Attrs{"line": "added"})
	r.apply(line)
	expect(r.describeOne(nil, []*scrolls.Glyph{line}), state.Remove, "-added\n")
}

func TestTheRedactorHidesTheDiffAndHashOfASensitiveFile(t *testing.T) {
	r := newPartsRig(t, "found\n")
	file := glyphOnFile(&FileKind, scrolls.Attrs{"content": "hunter2\n"})
	file.Secret = []string{"content"}
	c := r.describeOne([]*scrolls.Glyph{file}, nil)
	if after := c.After.(*nodeView); !c.Secret || c.Diff != "" || after.SHA256 != "" || after.Size != nil {
		t.Errorf("the plan shows %+v and %+v", c, after)
	}
}
