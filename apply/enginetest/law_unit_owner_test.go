package enginetest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// A sharingLeaf describes the next release of a leaf that shares units with others.
type sharingLeaf struct {
	Writes   string // the unit that reads the leaf's file; "" for no file
	Content  string // "old" if the file stays, "new", or one of sickContents
	Declares string // the unit whose trigger the leaf declares; "" for none
	Trigger  string
	Also     string // a second unit whose restart the leaf declares, or ""
	Needs    int    // an earlier leaf; -1 for none
	HasCheck bool   // the leaf asks the unit that it declares
}

var (
	fatalContents = []string{"fails", "dies", "ends"}
	// A unit runs with the content "wrong", and only a check notices that.
	sickContents = slices.Insert(slices.Clone(fatalContents), 1, "wrong")
)

func (l sharingLeaf) isSick() bool { return l.Writes != "" && slices.Contains(sickContents, l.Content) }

// A sharingRelease is a scroll whose leaves share units.
type sharingRelease struct {
	Leaves     []sharingLeaf
	Dependency string
	HasState   bool // the services say state = "running"
	AddsFiles  bool // the first release lacks the files that change
}

func drawSharingRelease(t *rapid.T) (c sharingRelease) {
	oneIn := func(n int, label string) bool { return rapid.IntRange(1, n).Draw(t, label) == n }
	from := func(label string, all ...string) string { return rapid.SampledFrom(all).Draw(t, label) }
	c.Dependency, c.HasState, c.AddsFiles = from("dependency", "Requires", "", "PartOf", "BindsTo"), oneIn(2, "state"), oneIn(4, "adds")
	for i := range rapid.IntRange(2, 6).Draw(t, "leaves") {
		l := sharingLeaf{
			Writes: from("writes", "a", "a", "b", "a", "c", ""), Content: from("content", "new", "new", "old"),
			Trigger: from("trigger", "restart_on", "reload_on"), Needs: -1, HasCheck: oneIn(3, "check"),
		}
		l.Declares, l.Also = from("declares", l.Writes, "", l.Writes, "a", "b"), from("also", "", "", "", "a", "c")
		if i > 0 && oneIn(6, "needs") {
			l.Needs = rapid.IntRange(0, i-1).Draw(t, "needed")
		}
		c.Leaves = append(c.Leaves, l)
	}
	for _, unit := range readers {
		if !slices.ContainsFunc(c.Leaves, func(l sharingLeaf) bool { return l.Declares == unit }) {
			c.Leaves = append(c.Leaves, sharingLeaf{Declares: unit, Trigger: from("trigger", "restart_on", "reload_on"), Needs: -1})
		}
	}
	for range rapid.SampledFrom([]int{1, 0, 1, 2}).Draw(t, "sick leaves") {
		sick := &c.Leaves[rapid.IntRange(0, len(c.Leaves)-1).Draw(t, "sick")]
		sick.Content = from("sickness", sickContents...)
		for i, l := range c.Leaves {
			c.Leaves[i].HasCheck = l.HasCheck || (sick.Content == "wrong" && l.Declares == sick.Writes)
		}
	}
	return c
}

// leaves returns the release "old", "new" or "mended", which is the new one without a sick leaf.
func (c sharingRelease) leaves(release string) (all []*scrolls.Leaf) {
	for i, l := range c.Leaves {
		name, content := fmt.Sprint("w", i), l.Content
		if release == "old" {
			content = "old"
		} else if release == "mended" && l.isSick() {
			content = "new"
		}
		glyphs := []*scrolls.Glyph{applytest.FileGlyph("/etc/"+name, "")}
		if isAdded := c.AddsFiles && l.Content != "old"; l.Writes != "" && (release != "old" || !isAdded) {
			glyphs = append(glyphs, settingFor(l.Writes, name, content))
		}
		if l.Declares != "" && c.HasState {
			glyphs = append(glyphs, triggerOf(l.Declares, l.Trigger, "state", "running"))
		} else if l.Declares != "" {
			glyphs = append(glyphs, triggerOf(l.Declares, l.Trigger))
		}
		if l.Also != "" && l.Also != l.Declares {
			glyphs = append(glyphs, triggerOf(l.Also, "restart_on"))
		}
		leaf := withoutJitter(applytest.LeafOf(name, glyphs...))
		if l.HasCheck {
			leaf = probing(leaf, cmp.Or(l.Declares, "passes"))
		}
		if l.Needs >= 0 {
			leaf.Needs = []string{fmt.Sprint("w", l.Needs)}
		}
		all = append(all, leaf)
	}
	return all
}

func (c sharingRelease) newHost(t applytest.Cleaner) *readerHost {
	h := newReaderHost(t, c.Dependency)
	h.askServers()
	r := h.apply(c.leaves("old")...)
	if r.Partial() {
		t.Fatalf("the first release fails: %+v", applytest.Failures(r))
	}
	h.wantLoads(r, h.loads())
	return h
}

func (c sharingRelease) sickLeaves() (n int) {
	for _, l := range c.Leaves {
		if l.isSick() {
			n++
		}
	}
	return n
}

// mayBlameAnother reports whether the rules can spare a sick leaf, or fail a healthy one. A leaf that is needed stays. And a
// sick follower fails the restart of its leader, which the sick leaf has not fired.
func (c sharingRelease) mayBlameAnother() bool {
	isFollower := c.Dependency == "PartOf" || c.Dependency == "BindsTo"
	return c.sickLeaves() > 0 && slices.ContainsFunc(c.Leaves, func(l sharingLeaf) bool {
		return l.Needs >= 0 || (isFollower && l.isSick() && l.Writes == "b") || c.mayFailAnothersCheck(l)
	})
}

// mayFailAnothersCheck reports whether a wrong value can reach its unit without the one leaf that checks the unit: through
// another leaf's trigger, or with another unit's restart.
func (c sharingRelease) mayFailAnothersCheck(l sharingLeaf) bool {
	if !l.isSick() || l.Content != "wrong" {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(c.Leaves), func(o sharingLeaf) bool { return o.Declares != l.Writes && o.Also != l.Writes })
	return len(others) > 1 || c.sickLeaves() > 1 || (l.Writes == "b" && c.Dependency != "")
}

// wantNoFalseSuccess fails if a run counts as done, although a unit is down or answers with a wrong value.
func (h *readerHost) wantNoFalseSuccess(r *apply.Report, when string) {
	h.Sleep(oneWatch)
	for _, name := range readers {
		if isBroken := h.Active(name+".service") != "active" || !h.probe(name); isBroken && !r.Partial() && len(r.Broken) == 0 {
			h.T.Fatalf("%s, the run is done, but %s is %s with:\n%s", when, name, h.Active(name+".service"), h.Serving(name+".service"))
		}
	}
}

// wantOnlySickLeavesUndone compares the files with the drawn leaves. A sick file may stay only if no action has loaded it,
// because the leaf with its trigger has failed.
func (c sharingRelease) wantOnlySickLeavesUndone(h *readerHost, r *apply.Report) {
	outcomes := applytest.Outcomes(r)
	for i, l := range c.Leaves {
		name := fmt.Sprint("w", i)
		isApplied := outcomes[name] == apply.Settled && (l.Writes == "" || h.setting(l.Writes, name) == l.Content)
		if isApplied == l.isSick() && (!l.isSick() || c.sickLeaves() == 1) {
			h.T.Fatalf("%s is %s, and its file has %q: %+v", name, outcomes[name], h.setting(l.Writes, name), applytest.Failures(r))
		}
	}
}

// wantNoRepeatedLoad fails if the run has restarted or reloaded a twice in a row on the same files. The plan is no witness of
// that, because it shares its queue with the run. Unlike b, a never goes down with another unit.
func (h *readerHost) wantNoRepeatedLoad() {
	loads := h.Loads("a.service")[h.counted["a"]:]
	for i := 1; i < len(loads); i++ {
		if loads[i].Verb == loads[i-1].Verb && loads[i].Config == loads[i-1].Config {
			h.T.Fatalf("a had a second %s with:\n%s", loads[i].Verb, loads[i].Config)
		}
	}
}

// applyAndJudge applies the new release, and returns the number of its steps.
func (c sharingRelease) applyAndJudge(t applytest.Cleaner) (steps int) {
	h := c.newHost(t)
	h.onRunStep(func(string) { steps++ })
	r := h.apply(c.leaves("new")...)
	h.onStep = nil
	h.wantNoFalseSuccess(r, "after one run")
	if c.sickLeaves() == 0 {
		h.wantNoRepeatedLoad()
		h.wantLoads(r, h.loads())
		h.wantInEffect("after exit 0")
		c.wantOnlySickLeavesUndone(h, r)
		h.beginCount()
		back, err := h.runAs(context.Background(), apply.Options{Back: &revisions.Back{}})
		if !r.Plan.Empty() && (err != nil || back.Partial()) {
			t.Fatalf("the rollback fails: %v %+v", err, back)
		} else if !r.Plan.Empty() {
			h.wantLoads(back, h.loads())
			h.wantInEffect("after the rollback")
		}
		return steps
	}
	if !c.mayBlameAnother() {
		if h.loads() != reportedLoads(r) {
			t.Fatalf("the services count %q, the report %q", h.loads(), reportedLoads(r))
		}
		h.wantRunning("after the undo")
		c.wantOnlySickLeavesUndone(h, r)
	}
	if c.sickLeaves() == 1 {
		alone := c.newHost(t)
		endOf(alone.clockHost, alone.apply(oneAtATime(c.leaves("new"))...)).mustEqual(t, "with shared actions", endOf(h.clockHost, r))
	}
	c.mend(h, "after the failure")
	return steps
}

// mend applies the release without its sickness, which must succeed and bring each service to the files on the disk.
// If a wrong value has stayed, the changes above its correction fail their own checks once more.
func (c sharingRelease) mend(h *readerHost, when string) {
	if slices.ContainsFunc(readers, func(unit string) bool { return strings.Contains(h.Config("/etc/"+unit+".d"), "wrong") }) {
		h.wantNoFalseSuccess(h.apply(c.leaves("mended")...), when)
	}
	if r := h.apply(c.leaves("mended")...); r.Partial() {
		h.T.Fatalf("%s, the mended scroll fails: %+v", when, applytest.Failures(r))
	}
	h.wantInEffect(when + " and the mended scroll")
	if again := h.apply(c.leaves("mended")...); !again.Plan.Empty() {
		h.T.Fatalf("%s, a second apply has work:\n%s", when, applytest.PlanText(h.T, again.Plan))
	}
}

func (c sharingRelease) killAt(t applytest.Cleaner, step int) {
	h, when := c.newHost(t), fmt.Sprint("after a kill at step ", step)
	if !h.killAtStep(step, c.leaves("new")...) {
		t.Fatalf("the run has no step %d", step)
	}
	h.recover()
	if !c.mayBlameAnother() {
		h.wantRunning(when)
	}
	c.mend(h, when)
}

// A cut ends a run early, or leaves a part of the scroll out.
type cut struct {
	How string // "signal", "kill" or "target"
	At  int    // the step; for "target", a bit for each leaf whose file the run selects
}

// applyAfter cuts a run of the new release short, and then applies the whole release. The host must end as without the cut.
func (c sharingRelease) applyAfter(t applytest.Cleaner, first cut, met *cutSituations) {
	h, when := c.newHost(t), fmt.Sprintf("after %+v", first)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	o := apply.Options{Scroll: applytest.ScrollOf(c.leaves("new")...)}
	switch left := first.At; first.How {
	case "kill":
		h.killAtStep(first.At, c.leaves("new")...)
	case "signal":
		h.onRunStep(func(string) {
			if left--; left == 0 {
				cancel()
			}
		})
	case "target":
		keys := []string{"file:/etc/w0"}
		for i, l := range c.Leaves {
			if l.Writes != "" && first.At>>i&1 == 1 {
				keys = append(keys, string(settingFor(l.Writes, fmt.Sprint("w", i), "").Key))
			}
		}
		o.Choice = plan.MakeChoice(keys, nil)
	}
	if first.How != "kill" {
		if _, err := h.runAs(ctx, o); err != nil && !apply.Interrupted(err) {
			t.Fatalf("%s: %v", when, err)
		}
	}
	h.onStep = nil
	hasPending := len(h.Snapshot(t).Due) > 0
	r := h.apply(c.leaves("new")...)
	h.wantNoFalseSuccess(r, when)
	h.CheckJournal(t)
	if c.sickLeaves() == 0 {
		h.wantInEffect(when)
	}
	// A kill between a trigger that has passed and its check leaves a proven change, whose break is remembered.
	isProvenButWrong := first.How == "kill" && len(r.Broken) > 0 && r.Partial()
	if c.sickLeaves() <= 1 && !c.mayBlameAnother() && !isProvenButWrong {
		h.wantRunning(when)
		for i, l := range c.Leaves {
			if has := h.setting(l.Writes, fmt.Sprint("w", i)); l.Writes != "" && (has == l.Content) == l.isSick() {
				t.Fatalf("%s, the file of w%d has %q:\n%s", when, i, has, applytest.ReportText(t, r))
			}
			met.PendingTypo = met.PendingTypo || (hasPending && l.isSick() && l.Content != "wrong")
			met.PendingWrongValue = met.PendingWrongValue || (hasPending && l.isSick() && l.Content == "wrong")
		}
	}
	c.mend(h, when)
}

type cutSituations struct{ PendingTypo, PendingWrongValue bool }

func TestLawAServiceHasOneOwnerInARun(t *testing.T) {
	applytest.TryLawIn(t, 45, func(t *rapid.T, met *cutSituations) {
		c := drawSharingRelease(t)
		t.Logf("%+v", c)
		steps := c.applyAndJudge(t)
		if steps == 0 {
			return
		}
		drawn := func(label string) int { return int(rapid.Uint32().Draw(t, label) * 2654435761 >> 8) } // hashed, because rapid prefers small numbers
		c.killAt(t, 1+drawn("kill")%steps)
		c.applyAfter(t, cut{rapid.SampledFrom([]string{"signal", "kill"}).Draw(t, "cut"), 1 + drawn("step")%steps}, met)
		c.applyAfter(t, cut{"target", ^drawn("left out")}, met)
	})
}

func TestSharedUnitsSurviveAKillAtEachStep(t *testing.T) {
	site := func(content string) sharingLeaf {
		return sharingLeaf{Writes: "a", Content: content, Declares: "a", Trigger: "restart_on", Needs: -1}
	}
	file := func(content string) sharingLeaf { return sharingLeaf{Writes: "a", Content: content, Needs: -1} }
	unit := sharingLeaf{Declares: "a", Trigger: "restart_on", Needs: -1}
	for name, leaves := range map[string][]sharingLeaf{
		"in a group":         {site("new"), site("ends"), site("new")},
		"before the trigger": {file("dies"), file("new"), unit},
		"after the trigger":  {unit, file("fails"), file("new")},
		"before another group": {
			site("new"), file("dies"),
			{Writes: "b", Content: "new", Declares: "b", Trigger: "restart_on", Needs: -1},
			{Writes: "b", Content: "new", Declares: "a", Trigger: "restart_on", Needs: -1},
		},
		"with a declaring one": {file("ends"), site("new")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := sharingRelease{Leaves: leaves, Dependency: "Requires"}
			for _, step := range applytest.SomeOf(t, c.applyAndJudge(t), 8) {
				c.killAt(t, step)
			}
		})
	}
}
