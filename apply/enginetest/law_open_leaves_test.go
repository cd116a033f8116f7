package enginetest

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// A lightLeaf describes the next release of one leaf. Its first release is the same, but works.
type lightLeaf struct {
	Form       string // process, trigger or files
	Program    string
	Check      string // "", passes or fails
	Needs      []int
	SharesFile bool
	Triggers   int // the leaf whose unit this leaf's file restarts, if that has the form "trigger"; -1 for none
}

// A lightRelease is a scroll of light leaves, and the host to which it is applied.
type lightRelease struct {
	Leaves  []lightLeaf
	IsFirst bool // no earlier release is applied
}

func drawLightRelease(t *rapid.T) (c lightRelease) {
	n := rapid.IntRange(2, 5).Draw(t, "leaves")
	oneIn := func(n int, label string) bool { return rapid.IntRange(1, n).Draw(t, label) == n }
	c.IsFirst = oneIn(3, "first")
	for i := range n {
		l := lightLeaf{
			Form:    rapid.SampledFrom([]string{"trigger", "process", "trigger", "process", "files"}).Draw(t, "form"),
			Check:   rapid.SampledFrom([]string{"", "passes", "", "passes", "fails"}).Draw(t, "check"),
			Program: "/fake/run", SharesFile: oneIn(4, "shares"), Triggers: -1,
		}
		if oneIn(3, "dies") {
			l.Program = fmt.Sprint("/fake/dies-after-", 3000-rapid.IntRange(0, 2999).Draw(t, "before the watch's end"))
		}
		if i > 0 && oneIn(4, "needs") {
			l.Needs = []int{rapid.IntRange(0, i-1).Draw(t, "needed")}
		}
		if oneIn(4, "triggers") {
			l.Triggers = rapid.IntRange(0, n-1).Draw(t, "triggered")
		}
		c.Leaves = append(c.Leaves, l)
	}
	return c
}

// leaves returns the leaves of the version "old" or "new". All write into one directory that none declares.
func (c lightRelease) leaves(version string) (all []*scrolls.Leaf) {
	for i, l := range c.Leaves {
		name := fmt.Sprint("w", i)
		if version == "old" {
			l.Program, l.Check = "/fake/run", ""
		}
		files := []*scrolls.Glyph{applytest.FileGlyph("/etc/pool/"+name, version)}
		if l.SharesFile {
			files = append(files, applytest.Glyph("region", scrolls.Attrs{"path": "/etc/shared", "name": name, "content": version + "\n"}))
		}
		if l.Triggers >= 0 {
			files = append(files, applytest.FileGlyph(fmt.Sprintf("/etc/w%d.d/%s", l.Triggers, name), version))
		}
		var leaf *scrolls.Leaf
		switch l.Form {
		case "process":
			leaf = worker(name, l.Program, version, files...)
		case "trigger":
			leaf = restarted(name, l.Program, version, files...)
		default:
			leaf = withoutJitter(applytest.LeafOf(name, files...))
		}
		if l.Check != "" {
			leaf = probing(leaf, l.Check)
		}
		for _, need := range l.Needs {
			leaf.Needs = append(leaf.Needs, fmt.Sprint("w", need))
		}
		all = append(all, leaf)
	}
	return all
}

func (c lightRelease) newHost(t applytest.Cleaner) *clockHost {
	h := newClockHost(t)
	if !c.IsFirst && h.run(c.leaves("old")...).Partial() {
		t.Fatalf("the first release fails")
	}
	return h
}

// A releaseEnd is the state of the leaves and the host after a run, without the spacers.
type releaseEnd struct {
	outcomes map[string]state.Outcome
	files    map[string]string
	units    string
}

func endOf(h *clockHost, r *apply.Report) releaseEnd {
	end := releaseEnd{applytest.Outcomes(r), h.Fingerprint(h.T, false), h.Print()}
	maps.DeleteFunc(end.outcomes, func(leaf string, _ state.Outcome) bool { return !strings.HasPrefix(leaf, "w") })
	maps.DeleteFunc(end.files, func(path, _ string) bool { return strings.Contains(path, "spacer") })
	return end
}

func (want releaseEnd) mustEqual(t applytest.Tester, when string, got releaseEnd) {
	if diff := applytest.Compare(want.files, got.files); diff != "" || !maps.Equal(want.outcomes, got.outcomes) || want.units != got.units {
		t.Fatalf("%s, the leaves are %v; one at a time, %v\n%s\nunits:\n%s\none at a time:\n%s", when, got.outcomes, want.outcomes, diff, got.units, want.units)
	}
}

// compareWithSerialRun returns the end of the serial run, the number of steps of the other run, and whether that run has
// started a unit during the watch of another.
func (c lightRelease) compareWithSerialRun(t applytest.Cleaner) (serial releaseEnd, steps int, overlaps bool) {
	h := c.newHost(t)
	serial = endOf(h, h.run(oneAtATime(c.leaves("new"))...))

	h = c.newHost(t)
	h.onStep = func(string) { steps++ }
	r := h.run(c.leaves("new")...)
	serial.mustEqual(t, "with shared watches", endOf(h, r))
	for _, event := range []string{"leaf_started", "leaf_ended"} {
		if order := slices.DeleteFunc(h.order(event), func(leaf string) bool { return serial.outcomes[leaf] == "" }); !slices.IsSorted(order) {
			t.Fatalf("%s comes in the order %v", event, order)
		}
	}
	var watchEnds time.Duration
	for i, l := range c.Leaves {
		name := fmt.Sprint("w", i)
		if l.Form == "files" || serial.outcomes[name] != apply.Settled {
			continue
		}
		started := h.timesOf("start -- " + name)[0]
		overlaps, watchEnds = overlaps || started < watchEnds, started+oneWatch
		if h.when(name, "leaf_ended") < watchEnds {
			t.Fatalf("%s ends before its watch", name)
		}
	}
	return serial, steps, overlaps
}

// killAt kills the release at a step. Each leaf must then be whole or undone, and the next apply must end as a serial run.
func (c lightRelease) killAt(t applytest.Cleaner, step int, serial releaseEnd) {
	h, left := c.newHost(t), step
	h.onStep = func(op string) {
		if left--; left == 0 {
			panic(applytest.Death{At: op})
		}
	}
	if !applytest.Dies(func() { h.run(c.leaves("new")...) }) {
		t.Fatalf("the run has no step %d", step)
	}
	h.onStep = nil
	reported := h.order("leaf_ended")
	h.recover()
	isNew := func(path string) bool {
		text, _ := os.ReadFile(h.RootDir + path) // an undone first release has no file
		return strings.Contains(string(text), "new")
	}
	for i, l := range c.Leaves {
		name := fmt.Sprint("w", i)
		isApplied, succeeds := isNew("/etc/pool/"+name), serial.outcomes[name] == apply.Settled
		if (isApplied && !succeeds) || (!isApplied && succeeds && slices.Contains(reported, name)) {
			t.Fatalf("after a kill at step %d, %s is applied: %t", step, name, isApplied)
		}
		if l.Form == "files" {
			continue
		}
		runs := h.Active(name+".service") == "active"
		if isNew("/etc/systemd/system/"+name+".service") != isApplied || runs != (isApplied || !c.IsFirst) {
			t.Fatalf("after a kill at step %d, %s is neither whole nor undone:\n%s", step, name, h.Print())
		}
	}
	serial.mustEqual(t, fmt.Sprint("after a kill at step ", step), endOf(h, h.run(c.leaves("new")...)))
}

func TestLeavesThatShareTheirWatchEndAsTheyDoOneAtATime(t *testing.T) {
	applytest.TryLawIn(t, 30, func(t *rapid.T, met *struct{ sharesAWatch bool }) {
		c := drawLightRelease(t)
		t.Logf("%+v", c)
		serial, steps, overlaps := c.compareWithSerialRun(t)
		met.sharesAWatch = overlaps
		for range 2 {
			c.killAt(t, 1+int(rapid.Uint32().Draw(t, "kill")*2654435761>>8)%steps, serial) // hashed, because rapid prefers small numbers
		}
	})
}

func TestOpenLeavesSurviveAKillAtEachStep(t *testing.T) {
	t.Parallel()
	c := lightRelease{Leaves: []lightLeaf{
		{Form: "process", Program: "/fake/run", Check: "passes", Triggers: -1},
		{Form: "trigger", Program: "/fake/dies-after-2000", Triggers: -1},
		{Form: "process", Program: "/fake/dies-after-200", Triggers: -1},
		{Form: "trigger", Program: "/fake/run", Check: "passes", Triggers: -1},
	}}
	serial, steps, _ := c.compareWithSerialRun(t)
	for _, step := range applytest.SomeOf(t, steps, 16) {
		c.killAt(t, step, serial)
	}
}
