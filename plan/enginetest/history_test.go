package enginetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golem/plan"
	"golem/state"
)

// revision is a revision that declares a scroll.
func (h tree) revision(number int, text string) *state.Revision {
	r := &state.Revision{Lineage: "web", Number: number, Outcome: state.Settled}
	for _, leaf := range h.load(text).Leaves {
		r.Declared = append(r.Declared, state.Declared{Leaf: leaf.Path, Glyphs: leaf.Glyphs})
	}
	return r
}

func TestARevisionsRowSaysHowItEndedAndWhoRanIt(t *testing.T) {
	leaves := func(outcomes ...state.Outcome) (all []state.LeafOutcome) {
		for _, outcome := range outcomes {
			all = append(all, state.LeafOutcome{Outcome: outcome})
		}
		return all
	}
	origin := state.Origin{By: "ada@laptop", Commit: "0123456789abcdef-dirty"}
	for _, c := range []struct {
		rule string
		r    state.Revision
		want string
	}{
		{
			"changes are counted in the order of a plan",
			state.Revision{Outcome: state.Settled, Counts: map[state.Op]int{state.Remove: 1, state.Install: 2, state.Noop: 9}},
			"done +2 -1 root",
		},
		{
			"only unchanged leaves settled",
			state.Revision{Outcome: "partial", Leaves: leaves(state.Settled, "rolled_back")},
			"rolled back none",
		},
		{
			"another leaf changed something",
			state.Revision{Outcome: "partial", Leaves: leaves(state.Settled, "rolled_back"), Counts: map[state.Op]int{state.Repair: 1}},
			"partly done !1",
		},
		{"a leaf was kept", state.Revision{Outcome: "partial", Leaves: leaves("kept", "rolled_back")}, "partly done none"},
		{"a rollback has its target", state.Revision{Run: state.Run{Command: "rollback", Target: 3}}, "rollback to 3"},
		{"a run waits", state.Revision{Outcome: state.Settled, Run: state.Run{ID: 7}}, "done, unconfirmed"},
		{"sudo names the person", state.Revision{Run: state.Run{SudoUser: "bob", Source: "/web.hcl"}}, "none bob /web.hcl"},
		{
			"a run from another machine has its commit",
			state.Revision{Run: state.Run{SudoUser: "bob", Source: "web.hcl", Origin: origin}},
			"none ada@laptop web.hcl at 012345678-dirty",
		},
	} {
		t.Run(c.rule, func(t *testing.T) {
			c.r.Lineage, c.r.Number, c.r.At = "web", 4, time.Date(2020, 1, 2, 4, 0, 0, 0, time.FixedZone("", 3600))
			rows := plan.Revisions([]*state.Revision{&c.r}, &state.Pending{Run: 7})
			text := printed(t, plan.Style{}, func(out *plan.Printer) error { return plan.RevisionTable(out, rows) })
			says(t, text, "web@4 2020-01-02T03:00:00Z", c.want)
		})
	}
}

func TestARevisionIsComparedWithAnotherByItsDeclarations(t *testing.T) {
	h := newTree(t)
	for _, c := range []struct{ rule, was, is, ops, text string }{
		{"nothing changed", leaf("a", "/x"), leaf("a", "/x"), "", "Managed after it a file:/x"},
		{"a key comes and one goes", leaf("a", "/x"), leaf("a", "/y"), "added removed", "since web@1 + file:/y leaf a - file:/x leaf a"},
		{"a key changes its leaf", leaf("a", "/x"), leaf("b", "/x"), "moved", "~ file:/x leaf a → b"},
		{"a value changes", leaf("a", "/x"), leaf("a", "/x=2"), "changed", `content "1" → "2"`},
		{"an argument comes", file("/x", "1"), file("/x", "1", `owner = "ada"`), "changed", `owner (none) → "ada"`},
		{"a text has a diff", file("/x", "a\nb\n"), file("/x", "a\nc\n"), "changed", "content a -b +c"},
		{"a value becomes secret", file("/x", "1"), block("file", "/x", `content = sensitive("2")`), "changed", "content changed (secret)"},
		{"all goes", leaf("a", "/x"), "", "removed", "- file:/x leaf a"},
	} {
		t.Run(c.rule, func(t *testing.T) {
			doc := plan.ShowRevision(h.revision(2, c.is), nil, h.revision(1, c.was))
			var ops []string
			for _, change := range doc.Diff {
				ops = append(ops, change.Op)
			}
			equal(t, "the ops", strings.Join(ops, " "), c.ops)
			says(t, printed(t, plan.Style{}, doc.Text), c.text)
		})
	}
}

func TestARevisionShowsFailuresAndUndoneSteps(t *testing.T) {
	r := &state.Revision{Outcome: "partial", Leaves: []state.LeafOutcome{
		{Leaf: "a", Outcome: state.Settled},
		{Leaf: "b", Outcome: "kept", Failures: []string{"write /z: no space"}},
	}}
	steps := []*state.Step{
		{Status: state.Done, Glyphs: []state.StepGlyph{{Op: state.Install, Key: "file:/x", Reason: "new"}}},
		{Status: state.Reversed, Glyphs: []state.StepGlyph{{Op: state.Replace, Key: "file:/y"}}},
		{Status: state.Failed, Glyphs: []state.StepGlyph{{Op: state.Remove, Key: "file:/z"}}},
	}
	text := printed(t, plan.Style{}, plan.ShowRevision(r, steps, nil).Text)
	says(t, text, "golem b: half done write /z: no space Changes + file:/x new ~ file:/y (undone) - file:/z (failed)")
	if strings.Contains(text, "Managed after it") {
		t.Errorf("the managed keys follow a failure:\n%s", text)
	}
	says(t, printed(t, plan.Style{Verbose: true}, plan.ShowRevision(r, steps, nil).Text), "after it nothing")
}

func TestTheListOfKeysHasTheRevisionThatLastChangedEach(t *testing.T) {
	h := newTree(t)
	h.apply(leaf("a", "/x") + leaf("b", "/y"))
	h.apply(leaf("a", "/x=2") + leaf("b", "/y"))
	for lineage, want := range map[string]string{
		"":      "KEY SINCE LEAF file:/y web@1 b file:/x web@2 a",
		"web":   "KEY SINCE LEAF file:/y web@1 b file:/x web@2 a",
		"other": "golem manages nothing here.",
	} {
		text := printed(t, plan.Style{}, func(out *plan.Printer) error { return plan.KeyTable(out, plan.Keys(h.snapshot(), lineage)) })
		equal(t, "the keys of "+lineage, oneLine(text), want)
	}
}

func TestAKeyIsShownWithItsOriginalAndItsNeighbours(t *testing.T) {
	h := newTree(t)
	h.write("/x", "found")
	h.apply(in("a", file("/x", "1\n"), block("line", "l", `path = "/x"`, `line = "more"`)))
	doc, err := plan.ShowKey(h.snapshot(), "file:/x")
	h.must(err)
	says(t, printed(t, plan.Style{}, doc.Text),
		"file:/x web@1, leaf a", `content = "1\n"`, "original: ", "5 bytes", "oldest first: file:/x, line:/x:more")
	_, err = plan.ShowKey(h.snapshot(), "file:/y")
	refuses(t, err, "show file:/y: golem does not manage it")
}

func TestAnExportComparesEachRevisionWithTheOneBefore(t *testing.T) {
	h := newTree(t)
	h.apply(leaf("a", "/d/x"))
	h.write("/d/x", "by hand")
	h.apply(leaf("a", "/d/x=2", "/y"))
	export, err := plan.MakeExport(h.read())
	h.must(err)
	var revisions []string
	for _, r := range export.Revisions {
		revisions = append(revisions, fmt.Sprintf("%s against %q: %d", r.ID, r.Against, len(r.Diff)))
	}
	equal(t, "revisions", revisions, `[web@1 against "": 1 web@2 against "web@1": 2]`)
	equal(t, "scrolls", export.Lineages, "[{web  2}]")
	equal(t, "by-products", export.ByProducts, "[path:/d]")
	equal(t, "keys", len(export.Keys), "2")
	says(t, printed(t, plan.Style{}, func(out *plan.Printer) error { return plan.KeptTable(out, export.Kept) }), " 7 /d/x ")
}

func TestABackupsPathKeepsBytesThatJSONCannotHold(t *testing.T) {
	rows := plan.KeptRows([]*state.Kept{{Path: "/plain"}, {Path: "/a\xff"}})
	if rows[0].PathB64 != nil || rows[1].Path != "/a\uFFFD" || string(rows[1].PathB64) != "/a\xff" {
		t.Errorf("the rows are %+v", rows)
	}
}

func TestAJournalIsReportedIntactOnlyWithoutFindings(t *testing.T) {
	table := func(all ...state.Finding) string {
		return printed(t, plan.Style{}, func(out *plan.Printer) error { return plan.FindingTable(out, "j.db", plan.Findings(all)) })
	}
	equal(t, "without findings", table(), "j.db is whole.\n")
	damage := state.Finding{Level: state.Damage, What: "blob 1", Detail: "it is missing"}
	equal(t, "with one", table(damage), "damage  blob 1: it is missing\n")
}
