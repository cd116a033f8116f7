package enginetest

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mattn/go-runewidth"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// viewOf is the view of one leaf's changes.
func viewOf(changes ...port.Change) *plan.View {
	return &plan.View{Leaves: []plan.LeafView{{Path: "a", Changes: changes}}}
}

var creates = port.Change{Key: "file:/x", Op: state.Install, Effect: port.EffectWrite}

func TestAChangeHasTheVerbThatAPersonWouldUse(t *testing.T) {
	for want, c := range map[string]port.Change{
		"+ create created":    {Op: state.Install, Effect: port.EffectWrite},
		"~ change changed":    {Op: state.Install, Effect: port.EffectWrite, There: true},
		"! repair repaired":   {Op: state.Repair, Effect: "start"},
		"- remove removed":    {Op: state.Remove, Effect: "purge"},
		"- stop stopped":      {Op: state.Install, Effect: "stop"},
		"· record recorded":   {Op: state.Repair, Effect: port.EffectRecord},
		"~ upgrade upgraded":  {Op: state.Install, Effect: port.EffectWrite, Verb: "upgrade"},
		"· forget forgotten":  {Op: state.Remove, Effect: port.EffectForget},
		"- restore restored":  {Op: state.Remove, Effect: port.EffectRestore},
		"~ remount remount":   {Op: state.Replace, Effect: "remount"},
		"+ install installed": {Op: state.Install, Effect: "install"},
	} {
		words := strings.Fields(want)
		c.Key = "k:x"
		says(t, printed(t, plan.Style{}, viewOf(c).Text), words[0]+" k:x "+words[1])
		equal(t, "the past of "+words[1], plan.VerbOf(c).Done(), words[2])
	}
}

func TestAPlansFirstAndLastLinesSumItUp(t *testing.T) {
	records := port.Change{Op: state.Install, Effect: port.EffectRecord}
	stops := port.Change{Op: state.Remove, Effect: "stop"}
	for _, c := range []struct {
		rule                      string
		revision, back, unchanged int
		changes                   []port.Change
		first, last               string
	}{
		{"nothing, ever", 0, 0, 0, nil, "no revision yet", "No changes. 0 glyphs match the scroll."},
		{"nothing to do", 3, 0, 1, nil, "revision 3", "No changes. 1 glyph matches the scroll."},
		{"nothing to roll back", 3, 2, 2, nil, "revision 3 · rolls back to revision 2", "No changes. 2 glyphs match revision 2."},
		{"the first run", 0, 0, 0, []port.Change{stops, creates, creates}, "first revision", "Plan: 2 to create, 1 to stop."},
		{
			"the host and the journal", 3, 0, 2,
			[]port.Change{creates, records},
			"revision 3 → 4", "Plan: 1 to create. 1 is already correct, 2 are unchanged.",
		},
		{
			"only the journal", 3, 0, 0,
			[]port.Change{records, records},
			"revision 3 → 4", "Plan: nothing changes on the host. 2 glyphs are already correct.",
		},
	} {
		t.Run(c.rule, func(t *testing.T) {
			v := viewOf(c.changes...)
			v.Head = plan.Head{Name: "web", Host: "one", Revision: c.revision, Back: c.back}
			v.Empty, v.Summary.Unchanged = c.changes == nil, c.unchanged
			lines := strings.Split(strings.TrimSpace(printed(t, plan.Style{}, v.Text)), "\n")
			equal(t, "the first line", lines[0], "golem plan · web on one · "+c.first)
			equal(t, "the last line", lines[len(lines)-1], c.last)
		})
	}
}

func TestAPlanSaysHowFarItCanBeTrusted(t *testing.T) {
	pending := func(year int) *plan.Pending {
		return &plan.Pending{Lineage: "web", Command: "apply", Revision: 4, Until: time.Date(year, 1, 2, 3, 4, 5, 0, time.UTC)}
	}
	for want, head := range map[string]plan.Head{
		"Another golem is running (process 7,":                          {Busy: &state.Holder{PID: 7}},
		"The journal lacks golem's last 2 runs":                         {Lost: 2},
		"was last applied from /old, but this is /new.":                 {Source: "/new", LastSource: "/old"},
		"(revision 4) waits to be confirmed until 2200-01-02 03:04:05.": {Pending: pending(2200)},
		"(revision 4) was not confirmed by 2020-01-02 03:04:05,":        {Pending: pending(2020)},
		"zfs:tank: golem does not know this kind; left as it is":        {Unknown: []scrolls.Key{"zfs:tank"}},
		"The lists are old.":                                            {Notes: []string{"The lists are old."}},
	} {
		says(t, printed(t, plan.Style{}, (&plan.View{Head: head}).Text), want)
	}
}

func TestIrreversibleChangesAreListedOnceAtTheEnd(t *testing.T) {
	c := creates
	c.Irreversible = []string{"it has no undo"}
	says(t, printed(t, plan.Style{}, viewOf(c, creates).Text),
		"create + file:/x create Cannot be undone file:/x it has no undo")
}

func TestLongListsAreCutUnlessThePlanIsVerbose(t *testing.T) {
	c := creates
	c.Diff, c.Detail = "@@ -0,0 +1,2000 @@\n"+strings.Repeat("+more\n", 1999)+"+last\n", "12 kB"
	c.VerboseReason = "it might"
	v := viewOf(c)
	v.ByProducts = []plan.ByProductView{{Resource: "/minor", ByProduct: port.ByProduct{IsMinor: true}}}
	for i := range 45 {
		v.Backups = append(v.Backups, plan.Backup{Path: fmt.Sprint("/backup", i)})
	}
	short, verbose := printed(t, plan.Style{}, v.Text), printed(t, plan.Style{Verbose: true}, v.Text)
	says(t, short, fmt.Sprintf("… %d more lines; --verbose shows them all", 2000-strings.Count(short, "+more")), "/backup39 and 5 more")
	for _, text := range []string{"+last", "/backup44", "12 kB", "it might", "/minor"} {
		if strings.Contains(short, text) || !strings.Contains(verbose, text) {
			t.Errorf("%q is not for --verbose alone", text)
		}
	}
	if brief := printed(t, plan.Style{Brief: true}, v.Text); strings.Contains(brief, "+more") {
		t.Errorf("a brief plan has a diff:\n%s", brief)
	}
}

func TestOnlyALongPlanOfSeveralLeavesEndsWithTotalsPerLeaf(t *testing.T) {
	for _, c := range []struct {
		first, second int
		want          bool
	}{{20, 1, true}, {19, 1, false}, {30, 0, false}} {
		v := viewOf(slices.Repeat([]port.Change{creates}, c.first)...)
		v.Leaves = append(v.Leaves, plan.LeafView{Path: "b", Changes: slices.Repeat([]port.Change{creates}, c.second)})
		text := oneLine(printed(t, plan.Style{}, v.Text))
		if got := strings.Contains(text, fmt.Sprintf("Leaves a %d to create", c.first)); got != c.want {
			t.Errorf("with %d and %d changes, the plan is: %s", c.first, c.second, text)
		}
	}
}

func TestANarrowPlanKeepsEveryWordOfItsReasons(t *testing.T) {
	const reason = "somebody changed it by hand after the last run"
	for width := 40; width <= 90; width += 10 {
		v := viewOf(port.Change{Key: "file:/etc/nginx/nginx.conf", Op: state.Repair, Reason: reason})
		v.Effects = []port.UnitEffect{{Do: "restart", Unit: "nginx.service", Reason: reason}}
		text := printed(t, plan.Style{Width: width}, v.Text)
		says(t, text, "repair "+reason, "restart nginx.service "+reason)
		for _, line := range strings.Split(text, "\n") {
			if runewidth.StringWidth(line) > width {
				t.Errorf("a line is wider than %d: %q", width, line)
			}
		}
	}
}

func TestALongKeyLeavesTheVerbsInOneColumn(t *testing.T) {
	var changes []port.Change
	for _, length := range []int{5, 38, 46, 64, 100} {
		c := creates
		c.Key, c.Reason = scrolls.Key("file:/"+strings.Repeat("x", length-1)), "mode 0600"
		changes = append(changes, c)
	}
	for _, width := range []int{80, 120} {
		text := printed(t, plan.Style{Width: width}, viewOf(changes...).Text)
		wantWidth(t, text, width)
		rowsByColumn := map[int]int{}
		for line := range strings.Lines(text) {
			if at := strings.Index(line, "  create"); at >= 0 {
				rowsByColumn[at]++
			}
		}
		if len(rowsByColumn) != 1 || strings.Count(text, "  create") != len(changes) {
			t.Errorf("at %d columns:\n%s", width, text)
		}
	}
}

func TestNamesFromTheHostCannotForgeALine(t *testing.T) {
	const forged = "x\x1b[2K\nPlan: forged"
	v := viewOf(port.Change{Key: forged, Op: state.Install, Effect: port.EffectWrite, Reason: forged, Irreversible: []string{forged}})
	v.KeptData = []port.Remain{{Name: forged, Why: forged}}
	v.ByProducts = []plan.ByProductView{{Resource: forged, ByProduct: port.ByProduct{Why: forged}}}
	v.Host, v.Notes, v.Leaves[0].Path = forged, []string{forged}, forged
	v.Backups, v.Warnings = []plan.Backup{{Path: forged, Reason: forged}}, []plan.Warning{{Key: forged, Message: forged}}
	v.Effects, v.Checks = []port.UnitEffect{{Do: "stop", Unit: forged, Reason: forged}}, []plan.CheckView{{Leaf: forged, Text: forged}}
	if text := printed(t, plan.Style{}, v.Text); strings.Contains(text, "\x1b") || strings.Contains(text, "\nPlan: forged") {
		t.Errorf("the plan is %q", text)
	}
}

func TestTextAndJSONNameBackupsAndParents(t *testing.T) {
	h := newTree(t)
	h.apply(leaf("a", "/empty/x", "/used/x", "/edited"))
	h.write("/used/theirs", "1")
	h.write("/edited", "by hand")
	p := h.plan(leaf("b", "/n") + in("c", "needs = [\"b\"]\n", file("/edited", "2")))
	says(t, printed(t, plan.Style{}, p.Text),
		"a (no longer in the scroll)", "c (needs b)", "Saved to golem backups first /edited",
		"Parent directories golem created", "- 1 to remove: /empty", "· /used")
	doc := p.Document()
	equal(t, "by-products", doc.ByProducts, "[/empty]")
	equal(t, "needs", doc.Needs, "[{c [b]}]")
	equal(t, "the summary", fmt.Sprintf("%+v", doc.Summary), "{Install:1 Replace:1 Repair:0 Remove:2 Unchanged:0}")
	if len(doc.Remains) != 1 || doc.Remains[0].Name != "/used" || len(doc.Backups) != 1 || doc.Backups[0].Path != "/edited" {
		t.Errorf("it leaves %+v, and saves %+v", doc.Remains, doc.Backups)
	}
	for _, c := range doc.Changes {
		if c.Reason == "" {
			t.Errorf("%s has no reason in JSON", c.Key)
		}
	}
}

func TestAnEmptyPlanHasEmptyListsInJSON(t *testing.T) {
	var text strings.Builder
	refuses(t, newTree(t).plan("").JSON(&text), "")
	for _, list := range []string{"changes", "due", "unknown", "by_products", "remains", "stop", "restart"} {
		says(t, text.String(), `"`+list+`": []`)
	}
	says(t, text.String(), `"format_version": "1"`, `"rollback_to": null`, `"left_out": null`)
}

func TestAGraphHasEachScrollOnceAboveItsGlyphs(t *testing.T) {
	h := newTree(t)
	h.apply(in("s", leaf("a", "/x"), leaf("old", "/z")))
	each := "scroll \"b\" {\nfor_each = toset([\"k/l\"])\n" + file("/y", "1") + "}\n"
	p := h.plan(in("s", leaf("a", "/x"), each))
	var dot, mermaid strings.Builder
	refuses(t, p.Graph(&dot, plan.Dot), "")
	refuses(t, p.Graph(&mermaid, plan.Mermaid), "")
	says(t, dot.String(), `n1 [label = "s"] n2 [label = "old (no longer declared)"] n3 [label = "- file:/z",`, `n5 [label = "file:/x",`,
		`n6 [label = "b[\"k/l\"]"] n7 [label = "+ file:/y",`, "n0 -> n1 n1 -> n2 n2 -> n3 n1 -> n4 n4 -> n5 n1 -> n6 n6 -> n7 }")
	says(t, mermaid.String(), `n6["b[#34;k/l#34;]"]`, "n6 --> n7", "class n7 install")
}

func TestATimeToConfirmIsWrittenAsAPersonWould(t *testing.T) {
	for _, text := range []string{"10s", "5m", "1m30s", "1h", "1h10m", "1h0m10s"} {
		d, err := time.ParseDuration(text)
		refuses(t, err, "")
		equal(t, "the time", plan.Lasting(d), text)
	}
}

func TestTheSummaryNeverWrapsBetweenANumberAndItsLabel(t *testing.T) {
	v := viewOf(creates, port.Change{Op: state.Remove, Effect: "stop"}, port.Change{Op: state.Install, Effect: port.EffectRecord})
	v.Summary.Unchanged = 12
	for width := 40; width <= 80; width++ {
		text := printed(t, plan.Style{Width: width}, v.Text)
		for _, part := range []string{"1 to create,", "1 to stop.", "1 is already correct,", "12 are unchanged."} {
			if !strings.Contains(text, part) {
				t.Errorf("at %d columns, %q is torn apart:\n%s", width, part, text)
			}
		}
	}
}

func wantWidth(t *testing.T, text string, width int) {
	t.Helper()
	for line := range strings.SplitSeq(text, "\n") {
		if runewidth.StringWidth(line) > width {
			t.Errorf("a line is wider than %d: %q", width, line)
		}
	}
}

func TestFiveHundredDependenciesAreOneWrappedList(t *testing.T) {
	v := viewOf(creates)
	var names []string
	for i := range 500 {
		names = append(names, fmt.Sprintf("lib-%03d-perl", i))
		v.ByProducts = append(v.ByProducts, plan.ByProductView{Resource: names[i], ByProduct: port.ByProduct{Title: "Dependencies", Op: state.Remove}})
	}
	for terminal, width := range map[int]int{40: 40, 80: 80, 0: 80} {
		text := printed(t, plan.Style{Width: terminal}, v.Text)
		says(t, text, "Dependencies - 500 to remove: "+strings.Join(names, ", ")+" Plan:")
		wantWidth(t, text, width)
	}
}

func TestTheParentsOfADeepPathShowOnlyTheirEnds(t *testing.T) {
	v := viewOf(creates)
	deepest := "/srv" + strings.Repeat("/deep", 12)
	for dir := deepest; dir != "/"; dir = path.Dir(dir) {
		v.ByProducts = append(v.ByProducts, plan.ByProductView{Resource: dir, ByProduct: port.ByProduct{Op: state.Remove}})
	}
	says(t, printed(t, plan.Style{}, v.Text), "13 to remove: /srv, …, "+deepest+" Plan:")
	says(t, printed(t, plan.Style{Verbose: true}, v.Text), "13 to remove: /srv, /srv/deep, /srv/deep/deep, ")
}

func TestNoSectionCutsALongNameOrOverflowsTheTerminal(t *testing.T) {
	long := strings.Repeat("/directory", 20) + "/" + strings.Repeat("n", 99)
	key := scrolls.Key("file:" + long)
	brief := creates
	brief.Key, brief.Brief = key, true
	for section, v := range map[string]*plan.View{
		"heading":    {Head: plan.Head{Name: long}},
		"leaf":       {Leaves: []plan.LeafView{{Path: long, Gone: true, Changes: []port.Change{creates}}}},
		"glyph":      viewOf(port.Change{Key: key, Op: state.Repair, Irreversible: []string{"it is lost"}}),
		"brief file": viewOf(brief),
		"listing":    viewOf(port.Change{Op: state.Repair, IsListing: true, Diff: "- " + long + "\n"}),
		"by-product": {ByProducts: []plan.ByProductView{{Resource: long, ByProduct: port.ByProduct{Op: state.Remove}}}},
		"data":       {KeptData: []port.Remain{{Name: long}}},
		"backup":     {Backups: []plan.Backup{{Path: long, Reason: "edited"}}},
		"unit":       {Effects: []port.UnitEffect{{Do: "stop", Unit: long, Reason: "it goes"}}},
	} {
		for _, style := range []plan.Style{{Width: 40}, {Width: 80}, {Width: 80, Brief: section != "listing"}} {
			text := printed(t, style, v.Text)
			wantWidth(t, text, style.Width)
			if !strings.Contains(strings.Join(strings.Fields(text), ""), long) {
				t.Errorf("the %s is cut with %+v:\n%s", section, style, text)
			}
		}
	}
}

func TestAHandlerIsNotCalledIrreversible(t *testing.T) {
	h := newBootedTree(t)
	handler := block("command", "update", `run = ["put", "/updated", "1"]`, `triggered_by = ["file:/x"]`)
	h.apply(file("/x", "1") + handler)
	says(t, printed(t, plan.Style{}, h.plan(file("/x", "2")+handler).Text), "it has no undo: a rollback can only run it again")
}

func TestOnlyMoreThanTwentyNewDependenciesAreCounted(t *testing.T) {
	text := func(n int, op state.Op, style plan.Style) string {
		one := plan.ByProductView{Resource: "lib", ByProduct: port.ByProduct{Title: "Dependencies", Op: op}}
		return printed(t, style, (&plan.View{ByProducts: slices.Repeat([]plan.ByProductView{one}, n)}).Text)
	}
	says(t, text(20, state.Install, plan.Style{}), "20 to install: lib")
	says(t, text(21, state.Install, plan.Style{}), "21 to install (--verbose lists them)")
	says(t, text(21, state.Install, plan.Style{Verbose: true}), "21 to install: lib")
	says(t, text(21, state.Remove, plan.Style{}), "21 to remove: lib")
}
