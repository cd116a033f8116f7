package enginetest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func TestTargetsAndExcludesPickKeys(t *testing.T) {
	h := newTree(t)
	scroll := h.load(in("base", leaf("a", "/x", "/d/y"), leaf("b", "/d/e/z")) +
		in("c", command("new", "1", `moved_from = "command:old"`)) +
		in("m", block("mount", "/data", `source = "tmpfs"`, `type = "tmpfs"`)))
	applied := []state.Applied{
		{Lineage: "web", Key: "file:/gone", Leaf: "old", Glyph: &scrolls.Glyph{Kind: "file"}},
		{Lineage: "web", Key: "command:old", Leaf: "c", Glyph: &scrolls.Glyph{Kind: "command"}},
		{Lineage: "other", Key: "file:/theirs", Leaf: "t", Glyph: &scrolls.Glyph{Kind: "file"}},
	}
	for _, c := range []struct{ rule, targets, excludes, want, refusal string }{
		{rule: "a key", targets: "file:/x", want: "[file:/x]"},
		{rule: "a star stays in its directory", targets: "file:/d/*", want: "[file:/d/y]"},
		{rule: "two stars go beneath it", targets: "file:/d/**", want: "[file:/d/e/z file:/d/y]"},
		{rule: "a scroll has its leaves", targets: "base", want: "[file:/d/e/z file:/d/y file:/x]"},
		{rule: "targets add up", targets: "base/b file:/x", want: "[file:/d/e/z file:/x]"},
		{rule: "an exclude beats a target", targets: "base", excludes: "file:/d/**", want: "[file:/x]"},
		{rule: "an exclude alone leaves the rest", excludes: "base c m", want: "[file:/gone]"},
		{rule: "a leaf that is only in the journal", targets: "old", want: "[file:/gone]"},
		{rule: "a moved glyph brings its old key", targets: "command:new", want: "[command:new command:old]"},
		{rule: "the old key brings the moved glyph", targets: "command:old", want: "[command:new command:old]"},
		{rule: "both are excluded together", targets: "c old", excludes: "command:old", want: "[file:/gone]"},
		{rule: "a mount brings its line", targets: "mount:/data", want: "[fstab:/data mount:/data]"},
		{rule: "the line takes its mount out", targets: "m old", excludes: "fstab:/data", want: "[file:/gone]"},
		{rule: "another scroll's key is unknown", targets: "file:/theirs", refusal: "there is no such key or leaf"},
		{rule: "a slip gets a suggestion", excludes: "file:/gonr", refusal: "did you mean file:/gone?"},
		{rule: "a broken pattern", targets: "file:/[", refusal: `--target "file:/[": it is not a pattern`},
		{rule: "nothing is left", targets: "old", excludes: "file:/gone", refusal: "together they leave out everything"},
	} {
		t.Run(c.rule, func(t *testing.T) {
			var in plan.Input
			choose(c.targets, c.excludes)(&in)
			picks, err := in.Choice.Pick(scroll, "web", applied)
			refuses(t, err, c.refusal)
			if c.refusal == "" {
				equal(t, "the keys", slices.Sorted(maps.Keys(picks)), c.want)
			}
		})
	}
}

func TestATargetedPlanNamesTheExcludedGlyphs(t *testing.T) {
	h := newTree(t)
	h.apply(leaf("a", "/x", "/y") + leaf("b", "/z"))
	p := h.plan(leaf("a", "/x=2", "/y")+leaf("b", "/z", "/n"), choose("file:/x", ""))
	says(t, printed(t, plan.Style{}, p.Text), "Left out: 3 glyphs stay as they are: b, file:/y.")
	equal(t, "managed glyphs that are left out", p.LeftOut.StaysInForce(), "2")

	var many []string
	for i := range 11 {
		many = append(many, fmt.Sprint("/f", i))
	}
	p = newTree(t).plan(leaf("a", many...), choose("file:/f0", ""))
	says(t, p.LeftOut.Sentences()[0], "10 glyphs", "file:/f8, and 2 more.")
}

func TestALeafIsCompleteIfItsExcludedGlyphsNeedNoChange(t *testing.T) {
	h := newTree(t)
	h.apply(leaf("a", "/x", "/y") + leaf("b", "/z"))
	for _, c := range []struct {
		rule, is string
		want     bool
	}{
		{"the rest is as declared", leaf("a", "/x=2", "/y"), true},
		{"the rest has changed", leaf("a", "/x=2", "/y=2"), false},
		{"the rest is new", leaf("a", "/x=2", "/y", "/n"), false},
		{"the rest has to go", leaf("a", "/x=2"), false},
		{"the rest comes from another leaf", leaf("a", "/x=2", "/y", "/z"), false},
	} {
		if got := h.plan(c.is, choose("file:/x", "")).Whole("a"); got != c.want {
			t.Errorf("%s: whole is %v", c.rule, got)
		}
	}
}

func TestATargetedPlanDoesNotReplaceAnExcludedGlyph(t *testing.T) {
	h := newTree(t)
	h.apply(leaf("a", "/x"))
	link := in("a", block("link", "/x", `target = "/y"`))
	_, err := h.make(link, choose("link:/x", ""))
	refuses(t, err, "link:/x replaces file:/x, which golem manages and this run leaves out")
	equal(t, "with both", steps(h.plan(link, choose("link:/x file:/x", ""))), "a ~link:/x")
}

func TestLeavesThatCannotBePlannedAreSkippedWithTheirDependents(t *testing.T) {
	away := errors.New("the server is away")
	scroll := newTree(t).load(leaf("a", "/x") + in("b", "needs = [\"a\"]\n", file("/y", "1")) + leaf("c", "/z"))
	for _, c := range []struct {
		rule          string
		missing       []scrolls.Key
		want, refusal string
	}{
		{"nothing is missing", nil, "[]", ""},
		{"a leaf alone", []scrolls.Key{"file:/z"}, "[c]", ""},
		{"a leaf that another needs", []scrolls.Key{"file:/x"}, "[a b]", ""},
		{"one after the other", []scrolls.Key{"file:/y", "file:/z"}, "[b c]", ""},
		{"no leaf is left", []scrolls.Key{"file:/z", "file:/x"}, "[c]", away.Error()},
	} {
		t.Run(c.rule, func(t *testing.T) {
			try := func(choice *plan.Choice) error {
				picks, err := choice.Pick(scroll, "web", nil)
				if i := slices.IndexFunc(c.missing, picks.Has); err == nil && i >= 0 {
					return &port.UnavailableError{Keys: c.missing[i : i+1], Err: away}
				}
				return err
			}
			lacking, err := plan.RetryWithoutUnavailable(t.Context(), plan.Part{Scroll: scroll, Lineage: "web"}, try)
			refuses(t, err, c.refusal)
			equal(t, "the leaves", slices.Sorted(maps.Keys(lacking)), c.want)
		})
	}
}

func TestDataThatCannotBeReadRemovesNothing(t *testing.T) {
	h := newTree(t)
	const data = "data \"file\" \"d\" { path = \"/d\" }\n"
	usesData := in("a", block("file", "/x", "content = data.file.d.content"))
	needsIt := in("b", "needs = [\"a\"]\n", file("/y", "1"))
	h.write("/d", "one\ntwo")
	says(t, printed(t, plan.Style{}, h.plan(data+usesData).Text), "Data data.file.d.content one … (1 line more)")

	h = newTree(t)
	h.apply(leaf("a", "/x") + needsIt + leaf("c", "/z"))
	var p *plan.Plan
	planPart := func(text string) (map[string]error, error) {
		part := plan.Part{Scroll: h.load(text), Lineage: "web", Applied: h.snapshot().Applied}
		return plan.RetryWithoutUnavailable(t.Context(), part, func(choice *plan.Choice) (err error) {
			p, err = h.make(text, func(in *plan.Input) { in.Choice = choice })
			return err
		})
	}
	lacking, err := planPart(data + usesData + needsIt + leaf("c", "/z=2"))
	h.must(err)
	p.Lack(lacking)
	equal(t, "the plan", steps(p), "c ~/z")
	says(t, printed(t, plan.Style{}, p.Text), "is not available now: a, b.")
	equal(t, "the second leaf", p.Unplanned[1].Reason, "it needs a, which cannot be planned now")
	equal(t, "the error", p.Lacks(), p.Unplanned[0].Reason)

	_, err = planPart(data + usesData + needsIt + in("c", "needs = [\"a\"]\n", file("/z", "1")))
	refuses(t, err, "plan a: ")
}
