package enginetest

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/reconcilers/suite/applytest"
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
	HasCheck bool
}

var sickContents = []string{"fails", "dies", "ends"}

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
		c.Leaves[rapid.IntRange(0, len(c.Leaves)-1).Draw(t, "sick")].Content = from("sickness", sickContents...)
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
			leaf = probing(leaf, "passes")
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
		return l.Needs >= 0 || (isFollower && l.isSick() && l.Writes == "b")
	})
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
	if c.sickLeaves() == 0 {
		h.wantNoRepeatedLoad()
		h.wantLoads(r, h.loads())
		h.wantInEffect("after exit 0")
		c.wantOnlySickLeavesUndone(h, r)
		h.beginCount()
		back, err := h.runAs(context.Background(), apply.Options{Back: &apply.Back{}})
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
func (c sharingRelease) mend(h *readerHost, when string) {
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

func TestLawAServiceHasOneOwnerInARun(t *testing.T) {
	applytest.TryLaw(t, 45, func(t *rapid.T) {
		c := drawSharingRelease(t)
		t.Logf("%+v", c)
		steps := c.applyAndJudge(t)
		for range min(steps, 2) {
			c.killAt(t, 1+int(rapid.Uint32().Draw(t, "kill")*2654435761>>8)%steps) // hashed, because rapid prefers small numbers
		}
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
