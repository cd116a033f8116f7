package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// applyOnly applies what of a scroll some patterns name.
func applyOnly(h *applytest.TempHost, s *scrolls.Scroll, lineage string, targets ...string) (*apply.Report, error) {
	return h.ApplyAs(context.Background(), apply.Options{Scroll: s, Lineage: lineage, Choice: plan.MakeChoice(targets, nil)}, nil)
}

// mustApplyOnly is applyOnly where nothing is in the way.
func mustApplyOnly(h *applytest.TempHost, t applytest.Tester, s *scrolls.Scroll, targets ...string) *apply.Report {
	report, err := applyOnly(h, s, "run", targets...)
	if err != nil || report.Partial() {
		t.Fatalf("apply --target %q: %v %+v", targets, err, applytest.Failures(report))
	}
	return report
}

// declaredKeys lists what the newest revision of a lineage declares: leaves and keys in order.
func declaredKeys(h *applytest.TempHost, t applytest.Tester, lineage string) []string {
	r := h.Reader(t)
	defer r.Close()
	all, err := r.Revisions(lineage)
	if err != nil {
		t.Fatal(err)
	}
	rev, err := r.Revision(lineage, len(all))
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, leaf := range rev.Declared {
		for _, g := range leaf.Glyphs {
			lines = append(lines, fmt.Sprintf("%s %s %v", leaf.Leaf, g.Key, g.Attrs))
		}
		lines = append(lines, fmt.Sprintf("%s has %d checks", leaf.Leaf, len(leaf.Checks)))
	}
	return lines
}

func TestATargetLeavesAllElseAsItIs(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/a": "found a", "/etc/b": "found b", "/etc/gone": "found"})
	found := h.Fingerprint(t, true)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/etc/a", "a1")), applytest.LeafOf("two", applytest.FileGlyph("/etc/b", "b1"), applytest.FileGlyph("/etc/gone", "g1"))))
	h.WriteFile(t, "/etc/b", "edited by hand")
	next := func() *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/etc/a", "a2")), applytest.LeafOf("two", applytest.FileGlyph("/etc/b", "b2"), applytest.FileGlyph("/etc/new", "n2")))
	}
	report := mustApplyOnly(h, t, next(), "one")
	if h.ReadFile(t, "/etc/a") != "a2" || h.ReadFile(t, "/etc/b") != "edited by hand" || h.ReadFile(t, "/etc/gone") != "g1" {
		t.Errorf("a %q, b %q, gone %q", h.ReadFile(t, "/etc/a"), h.ReadFile(t, "/etc/b"), h.ReadFile(t, "/etc/gone"))
	}
	if len(report.Leaves) != 1 || report.Leaves[0].Leaf != "one" {
		t.Errorf("it reports %s", applytest.OutcomesOf(report))
	}
	want := []plan.LeftKey{
		{Leaf: "two", Key: "file:/etc/b", InForce: true}, {Leaf: "two", Key: "file:/etc/new"}, {Leaf: "two", Key: "file:/etc/gone", InForce: true},
	}
	if !slices.Equal(report.LeftOut.Glyphs, want) {
		t.Errorf("left out: %+v", report.LeftOut.Glyphs)
	}
	applytest.Says(t, applytest.ReportText(t, report), "Left out: 3 glyphs stay as they are: two.\n")
	applytest.Says(t, applytest.PlanText(t, report.Plan), "Left out: 3 glyphs stay as they are: two.\n")
	wantDeclared := []string{
		"one file:/etc/a map[content:a2 path:/etc/a]", "one has 0 checks",
		"two file:/etc/b map[content:b1 path:/etc/b]", "two file:/etc/gone map[content:g1 path:/etc/gone]", "two has 0 checks",
	}
	if got := declaredKeys(h, t, "run"); !slices.Equal(got, wantDeclared) {
		t.Errorf("the revision declares %q", got)
	}
	mustApplyOnly(h, t, next(), "file:/etc/gone", "file:/etc/n*")
	if h.ReadFile(t, "/etc/gone") != "found" || h.ReadFile(t, "/etc/new") != "n2" || h.ReadFile(t, "/etc/b") != "edited by hand" {
		t.Errorf("gone %q, new %q, b %q", h.ReadFile(t, "/etc/gone"), h.ReadFile(t, "/etc/new"), h.ReadFile(t, "/etc/b"))
	}
	h.MustApply(t, nil)
	h.WriteFile(t, "/etc/b", "found b")
	if diff := applytest.Compare(timeless(found), timeless(h.Fingerprint(t, true))); diff != "" {
		t.Errorf("it was not given back:\n%s", diff)
	}
	h.CheckJournal(t)
}

// timeless leaves the one file out whose time the test itself changed.
func timeless(prints map[string]string) map[string]string {
	delete(prints, "/etc/b")
	return prints
}

func TestExcludeAppliesAllOtherGlyphs(t *testing.T) {
	h := applytest.HostWith(t, nil)
	s := func() *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("net/dns", applytest.FileGlyph("/etc/a", "a")), applytest.LeafOf("net/ntp", applytest.FileGlyph("/etc/b", "b")), applytest.LeafOf("web", applytest.FileGlyph("/etc/c", "c")))
	}
	report, err := h.ApplyAs(context.Background(), apply.Options{Scroll: s(), Lineage: "run", Choice: plan.MakeChoice([]string{"net", "web"}, []string{"net/n*"})}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := applytest.OutcomesOf(report); got != "net/dns settled, web settled" {
		t.Errorf("it reports %s", got)
	}
	_, err = h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Choice: plan.MakeChoice(nil, []string{"net/dns"})}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if h.ReadFile(t, "/etc/a") != "a" || len(h.Snapshot(t).Applied) != 1 {
		t.Errorf("a destroy that excludes net/dns left %+v", h.Snapshot(t).Applied)
	}
}

// What a choice names in vain is a mistake, and touches nothing.
func TestATargetOrExcludeThatMatchesNothingIsRefused(t *testing.T) {
	h := applytest.HostWith(t, nil)
	s := func() *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/etc/a", "a")))
	}
	for _, way := range []struct {
		targets, excludes []string
	}{
		{[]string{"two"}, nil},
		{[]string{"one", "file:/etc/b"}, nil},
		{nil, []string{"file:/etc/*.conf"}},
		{[]string{"on"}, nil},
		{[]string{"one/a"}, nil},
		{[]string{"[a"}, nil},
		{[]string{""}, nil},
		{[]string{"one"}, []string{"one"}},
	} {
		_, err := h.ApplyAs(context.Background(), apply.Options{Scroll: s(), Lineage: "run", Choice: plan.MakeChoice(way.targets, way.excludes)}, nil)
		if err == nil || errors.As(err, new(*apply.TouchedError)) {
			t.Errorf("%+v: %v", way, err)
		}
	}
	if _, err := os.Stat(h.RootDir + "/etc/a"); err == nil || h.Revision(t, "run") != 0 {
		t.Error("something was done")
	}
}

// Two layers on one path of which one is chosen: the other stays at what was applied, and
// keeps its place.
func TestAnExcludedEditKeepsItsAppliedVersion(t *testing.T) {
	line := func(match, text string) *scrolls.Glyph {
		return applytest.Glyph("line", scrolls.Attrs{"path": "/etc/hosts", "match": match, "line": text})
	}
	h := applytest.HostWith(t, map[string]string{"/etc/hosts": "localhost\n"})
	found := h.Fingerprint(t, true)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", line("^A", "A1")), applytest.LeafOf("b", line("^B", "B1"))))
	next := func() *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("a", line("^A", "A2")), applytest.LeafOf("b", line("^B", "B2")))
	}
	mustApplyOnly(h, t, next(), "a")
	if got := h.ReadFile(t, "/etc/hosts"); got != "localhost\nA2\nB1\n" {
		t.Errorf("after a: %q", got)
	}
	mustApplyOnly(h, t, next(), "b")
	if got := h.ReadFile(t, "/etc/hosts"); got != "localhost\nA2\nB2\n" {
		t.Errorf("after b: %q", got)
	}
	if report := h.MustApply(t, next()); !report.Plan.Empty() {
		t.Errorf("after both there is still something to do: %s", applytest.Changes(report))
	}
	// A new first layer goes beneath the one that is left out, as the scroll has it.
	more := func() *scrolls.Scroll {
		s := next()
		s.Leaves = slices.Insert(s.Leaves, 0, applytest.LeafOf("first", line("^F", "F")))
		return s
	}
	mustApplyOnly(h, t, more(), "first")
	if report := h.MustApply(t, more()); !report.Plan.Empty() {
		t.Errorf("after the first there is still something to do: %s", applytest.Changes(report))
	}
	mustApplyOnly(h, t, nil, "a", "first")
	if got := h.ReadFile(t, "/etc/hosts"); got != "localhost\nB2\n" {
		t.Errorf("without a: %q", got)
	}
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("it was not given back:\n%s", diff)
	}
}

// A base that would push out one that is left out is refused: that one was not to go.
func TestATargetedPathThatWouldReplaceAnExcludedGlyphIsRefused(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/target": "t"})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Glyph("link", scrolls.Attrs{"path": "/etc/x", "target": "/etc/target"}))))
	next := func() *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/x", "x")))
	}
	_, err := applyOnly(h, next(), "run", "file:/etc/x")
	if d := new(scrolls.Diagnostics); !errors.As(err, &d) {
		t.Fatalf("it is not refused: %v", err)
	}
	if got, err := os.Readlink(h.RootDir + "/etc/x"); err != nil || got != "/etc/target" {
		t.Errorf("the link is %q, %v", got, err)
	}
	mustApplyOnly(h, t, next(), "a")
	if h.ReadFile(t, "/etc/x") != "x" {
		t.Error("both together are not applied")
	}
}

// A trigger and a check of what is left out become due, and stay so for the run that takes
// them in.
func TestTriggersAndChecksOfExcludedGlyphsStayPending(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.WriteFile(t, "/etc/web.conf", "found")
	ok := applytest.CommandCheck("test", "-e", "/")
	scroll := func(text string) *scrolls.Scroll {
		conf, units := applytest.LeafOf("conf", applytest.FileGlyph("/etc/web.conf", text)), applytest.LeafOf("units", applytest.Service("web.service", "state", "running", "reload_on", []any{"file:/etc/web.conf"}))
		units.Checks = []*scrolls.Glyph{ok}
		conf.Checks = []*scrolls.Glyph{ok}
		return applytest.ScrollOf(conf, units)
	}
	h.MustApply(t, scroll("one"))
	report := mustApplyOnly(h.TempHost, t, scroll("two"), "conf")
	if n := len(h.Snapshot(t).Due); n != 1 || len(report.Plan.Due) != 0 || len(report.Plan.Checks) != 1 {
		t.Fatalf("%d due in the journal, planned %v, checks %v", n, report.Plan.Due, report.Plan.Checks)
	}
	if want := []string{"service:web.service reload"}; !slices.Equal(report.LeftOut.Due, want) {
		t.Errorf("told as due: %q", report.LeftOut.Due)
	}
	applytest.Says(t, applytest.ReportText(t, report), "Still pending, for a run that includes it: service:web.service reload.\n")
	// Another run that leaves it out leaves it due.
	mustApplyOnly(h.TempHost, t, scroll("three"), "file:/etc/web.conf")
	if n := len(h.Snapshot(t).Due); n != 1 {
		t.Fatalf("%d due in the journal", n)
	}
	report = mustApplyOnly(h.TempHost, t, scroll("three"), "units")
	if len(report.Plan.Due) != 1 || len(report.Plan.Checks) != 1 || len(h.Snapshot(t).Due) != 0 {
		t.Errorf("fires %v, makes %v, due afterwards %+v", report.Plan.Due, report.Plan.Checks, h.Snapshot(t).Due)
	}
}

// A leaf of which something is left out is not checked yet, and keeps the checks that it
// had; with the last of it applied it is.
func TestALeafsChecksRunOnlyOnceAllItsGlyphsAreApplied(t *testing.T) {
	h := applytest.HostWith(t, nil)
	scroll := func() *scrolls.Scroll {
		leaf := applytest.LeafOf("a", applytest.FileGlyph("/etc/a", "a"), applytest.FileGlyph("/etc/b", "b"))
		leaf.Checks = []*scrolls.Glyph{applytest.CommandCheck("test", "-e", h.RootDir+"/etc/b")}
		return applytest.ScrollOf(leaf)
	}
	report := mustApplyOnly(h, t, scroll(), "file:/etc/a")
	if len(report.Plan.Checks) != 0 || len(report.LeftOut.Due) != 1 || len(h.Snapshot(t).Due) != 1 {
		t.Fatalf("checks %v, left due %q, in the journal %+v", report.Plan.Checks, report.LeftOut.Due, h.Snapshot(t).Due)
	}
	report = mustApplyOnly(h, t, scroll(), "file:/etc/b")
	if len(report.Plan.Checks) != 1 || len(h.Snapshot(t).Due) != 0 {
		t.Errorf("checks %v, due %+v", report.Plan.Checks, h.Snapshot(t).Due)
	}
	if got := declaredKeys(h, t, "run"); got[len(got)-1] != "a has 1 checks" {
		t.Errorf("the revision declares %q", got)
	}
}

// A glyph and the key whose record it takes over go together: who names one names both.
func TestATargetSelectsBothKeysOfAMovedGlyph(t *testing.T) {
	for _, way := range []struct {
		targets, excludes []string
		moves             bool
	}{
		{[]string{"command:new"}, nil, true},
		{[]string{"command:old"}, nil, true},
		{[]string{"a"}, nil, true},
		{[]string{"b"}, nil, false},
		{nil, []string{"command:old"}, false},
		{nil, []string{"command:new"}, false},
		{nil, []string{"b"}, true},
	} {
		h := applytest.NewProgramHost(t)
		run := func(label string) *scrolls.Glyph {
			return applytest.Command(label, "run", "put /x one", "undo", "take /x")
		}
		h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", run("old")), applytest.LeafOf("b", applytest.FileGlyph("/etc/b", "b"))))
		next := run("new")
		next.MovedFrom = run("old").Key
		s := applytest.ScrollOf(applytest.LeafOf("a", next), applytest.LeafOf("b", applytest.FileGlyph("/etc/b", "b2")))
		report, err := h.ApplyAs(context.Background(), apply.Options{Scroll: s, Lineage: "run", Choice: plan.MakeChoice(way.targets, way.excludes)}, nil)
		if err != nil || report.Partial() {
			t.Fatalf("%+v: %v %v", way, err, applytest.Failures(report))
		}
		var keys []string
		for _, a := range h.Snapshot(t).Applied {
			keys = append(keys, string(a.Key))
		}
		if slices.Contains(keys, "command:new") != way.moves || slices.Contains(keys, "command:old") == way.moves {
			t.Errorf("%+v: in force are %q", way, keys)
		}
	}
}

// appliedOf is what is in force and what is on record, without the steps that did it.
func appliedOf(h *applytest.TempHost, t applytest.Tester) (map[scrolls.Key]string, map[string]string) {
	snap := h.Snapshot(t)
	keys, records := map[scrolls.Key]string{}, map[string]string{}
	for _, a := range snap.Applied {
		keys[a.Key] = fmt.Sprintf("%s %s %v %s", a.Lineage, a.Leaf, a.Glyph.Attrs, a.Resource)
	}
	for name, r := range snap.Records {
		var layers []scrolls.Key
		for _, l := range r.Layers {
			layers = append(layers, l.Key)
		}
		records[name] = fmt.Sprint(layers)
	}
	return keys, records
}

// TestLawTargetedRunsAddUpToAFullRun: choosing everything is choosing nothing; runs that between them
// choose everything end where one run ends, but for what is in each other's way; nothing
// that is not chosen changes in the journal; and destroy gives the host back.
func TestLawTargetedRunsAddUpToAFullRun(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ linesComeOutOfOrder bool }) {
		one, many := applytest.TwinsOf(t, applytest.DrawTree(t))
		defer one.Remove()
		defer many.Remove()
		found := many.Fingerprint(t, true)
		first := applytest.DrawScroll(t, "law", applytest.Everything)
		if one.RunChecked(t, first, "law") || many.RunChecked(t, first, "law") {
			return
		}
		upper, lower := applytest.LineGlyph("/etc/list", "upper"), applytest.LineGlyph("/etc/list", "lower")
		next := applytest.WithLeaf(applytest.DrawScroll(t, "law", applytest.Everything), upper, lower)
		parts := drawParts(many, t, next, "law")
		isComplete, isRefused := runInParts(many, t, next, parts), one.RunChecked(t, next, "law")
		if isComplete && !isRefused { // a full run would mend whatever the parts have missed
			if diff := applytest.Compare(one.Fingerprint(t, false), many.Fingerprint(t, false)); diff != "" {
				t.Fatalf("the parts alone end elsewhere:\n%s", diff)
			}
			partOf := func(g *scrolls.Glyph) int {
				return slices.IndexFunc(parts, func(part []string) bool { return slices.Contains(part, string(g.Key)) })
			}
			met.linesComeOutOfOrder = partOf(lower) < partOf(upper)
		}
		if isRefused || many.RunChecked(t, next, "law") {
			// What is in the way of the one may be out of the other's.
			one.RunChecked(t, nil, "law")
			many.RunChecked(t, nil, "law")
		}
		if diff := applytest.Compare(one.Fingerprint(t, false), many.Fingerprint(t, false)); diff != "" {
			t.Fatalf("in parts it ends elsewhere:\n%s", diff)
		}
		keys, records := appliedOf(one, t)
		manyKeys, manyRecords := appliedOf(many, t)
		if !reflect.DeepEqual(keys, manyKeys) || !reflect.DeepEqual(records, manyRecords) {
			t.Fatalf("the journals differ:\n%v\n%v\n%v\n%v", keys, manyKeys, records, manyRecords)
		}
		many.RunChecked(t, nil, "law")
		if diff := applytest.Compare(found, many.Fingerprint(t, true)); diff != "" {
			t.Fatalf("destroy did not give the host back:\n%s", diff)
		}
		many.CheckJournal(t)
	})
}

// runInParts applies a scroll in parts, and reports whether none was refused. What is refused must change nothing.
func runInParts(h *applytest.TempHost, t *rapid.T, s *scrolls.Scroll, parts [][]string) (isComplete bool) {
	isComplete = true
	for _, part := range parts {
		before := h.Fingerprint(t, true)
		report := applyPart(h, t, s, "law", part)
		if report != nil && report.Partial() {
			t.Fatalf("apply %q: %+v", part, applytest.Failures(report))
		}
		if report == nil {
			if diff := applytest.Compare(before, h.Fingerprint(t, true)); diff != "" {
				t.Fatalf("a refused part changed the host:\n%s", diff)
			}
			isComplete = false
		}
	}
	return isComplete
}

// escaped are keys as patterns: what has a meaning in one stands for itself.
func escaped(keys []string) []string {
	var all []string
	for _, key := range keys {
		text := ""
		for _, c := range []byte(key) {
			if c == '*' || c == '?' || c == '\\' || c == '[' {
				text += `\`
			}
			text += string([]byte{c})
		}
		all = append(all, text)
	}
	return all
}

// leftAlone fails if the journal has something else of a key than before, or it goes or
// comes, though it was not chosen.
func leftAlone(h *applytest.TempHost, t *rapid.T, was *state.Snapshot, part []string) {
	is := map[scrolls.Key]state.Applied{}
	for _, a := range h.Snapshot(t).Applied {
		is[a.Key] = a
	}
	for _, a := range was.Applied {
		if slices.Contains(part, string(a.Key)) {
			continue
		}
		now, ok := is[a.Key]
		if !ok || now.Leaf != a.Leaf || !reflect.DeepEqual(now.Glyph, a.Glyph) {
			t.Fatalf("%s was left out, and is %+v, not %+v", a.Key, now, a)
		}
		delete(is, a.Key)
	}
	for key := range is {
		if !slices.Contains(part, string(key)) {
			t.Fatalf("%s was left out, and came", key)
		}
	}
}
