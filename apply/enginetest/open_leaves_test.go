package enginetest

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestEightLeavesCostOneWatchInAnApplyAndInItsRollback(t *testing.T) {
	h := newClockHost(t)
	names := []string{"w0", "w1", "w2", "w3", "w4", "w5", "w6", "w7"}
	for _, version := range []string{"1", "2"} {
		if r := h.run(workers(8, "/fake/run", version)...); r.Partial() {
			t.Fatal(applytest.Failures(r))
		}
		h.took("version "+version, oneWatch)
		if !slices.Equal(h.order("leaf_started"), names) || !slices.Equal(h.order("leaf_ended"), names) || h.when("w0", "leaf_ended") != oneWatch {
			t.Errorf("the leaves begin as %v, and end as %v, from %s", h.order("leaf_started"), h.order("leaf_ended"), h.when("w0", "leaf_ended"))
		}
	}
	rollBack := func(what string) {
		if r, err := h.runAs(t.Context(), apply.Options{Back: &revisions.Back{}}); err != nil || r.Partial() {
			t.Fatal(err, applytest.Failures(r))
		}
		h.took(what, oneWatch)
	}
	rollBack("the rollback")

	var added []*scrolls.Leaf
	for _, name := range names {
		added = append(added, restarted("x"+name, "/fake/run", "1"))
	}
	h.run(added...)
	for i, name := range names {
		added[i] = restarted("x"+name, "/fake/run", "1", applytest.FileGlyph("/etc/x"+name+".d/new", ""))
	}
	h.run(added...)
	rollBack("a rollback that removes files")
}

func TestAnOpenLeafEndsBeforeALeafThatDependsOnIt(t *testing.T) {
	file := func(path string) *scrolls.Glyph { return applytest.FileGlyph(path, "new") }
	with := func(leaf *scrolls.Leaf, change func(*scrolls.Leaf)) *scrolls.Leaf { change(leaf); return leaf }
	first := func(more ...*scrolls.Glyph) *scrolls.Leaf { return restarted("a", "/fake/run", "2", more...) }
	second := func(more ...*scrolls.Glyph) *scrolls.Leaf { return restarted("b", "/fake/run", "2", more...) }
	needs := func(path string) func(*scrolls.Leaf) { return func(l *scrolls.Leaf) { l.Needs = []string{path} } }
	requiring := applytest.LeafOf("b",
		applytest.FileGlyph("/etc/systemd/system/b.service", "[Unit]\nRequires=a.service\n[Service]\nExecStart=/fake/run\n"),
		applytest.Service("b", "state", "running", "restart_on", []any{"file:/etc/b.conf"}))
	for name, c := range map[string]struct{ before, leaves []*scrolls.Leaf }{
		"needs":            {leaves: []*scrolls.Leaf{first(), with(second(), needs("a"))}},
		"needs indirectly": {leaves: []*scrolls.Leaf{first(), with(applytest.LeafOf("idle"), needs("a")), with(second(), needs("idle"))}},
		"one file":         {leaves: []*scrolls.Leaf{first(applytest.LineGlyph("/etc/both", "a")), second(applytest.LineGlyph("/etc/both", "b"))}},
		"its directory":    {leaves: []*scrolls.Leaf{first(applytest.Glyph("directory", scrolls.Attrs{"path": "/etc/dir"})), second(file("/etc/dir/f"))}},
		"is triggered":     {leaves: []*scrolls.Leaf{first(file("/etc/b.d/f")), second()}},
		"triggers":         {leaves: []*scrolls.Leaf{first(), second(file("/etc/a.d/f"))}},
		"keep":             {leaves: []*scrolls.Leaf{first(), with(second(), func(l *scrolls.Leaf) { l.Policy.OnExhaust = "keep" })}},
		"one attempt":      {leaves: []*scrolls.Leaf{first(), with(second(), func(l *scrolls.Leaf) { l.Policy.Retry.MaxAttempts = 1 })}},
		"no watch":         {leaves: []*scrolls.Leaf{first(), with(second(), func(l *scrolls.Leaf) { l.Policy.StaysUp = -1 })}},
		"a command":        {leaves: []*scrolls.Leaf{first(), second(applytest.Glyph("command", scrolls.Attrs{"name": "c", "run": []any{"test"}, "irreversible": true}))}},
		"its unit": {
			before: []*scrolls.Leaf{restarted("a", "/fake/run", "1"), requiring},
			leaves: []*scrolls.Leaf{first(), applytest.LeafOf("b", append(slices.Clone(requiring.Glyphs), file("/etc/b.conf"))...)},
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newClockHost(t)
			if c.before != nil {
				h.run(c.before...)
			}
			if r := h.run(c.leaves...); r.Partial() || h.when("b", "leaf_started") != oneWatch {
				t.Errorf("b begins after %s: %+v", h.when("b", "leaf_started"), applytest.Failures(r))
			}
		})
	}
}

func TestWithoutAWatchNothingOverlaps(t *testing.T) {
	h, leaves := newClockHost(t), workers(3, "/fake/run", "1")
	for _, leaf := range leaves {
		leaf.Policy.StaysUp = -1
	}
	h.run(leaves...)
	h.took("the run", 0)
	for i := 1; i < len(h.events); i++ {
		if before, ev := h.events[i-1], h.events[i]; ev.Leaf != before.Leaf && before.Type != "leaf_ended" {
			t.Errorf("%s of %s follows %s of %s", ev.Type, ev.Leaf, before.Type, before.Leaf)
		}
	}
}

func TestAUnitThatDiesFailsOnlyItsLeafAndTheLeavesAfterAFailureGoOneAtATime(t *testing.T) {
	h := newClockHost(t)
	h.run(workers(5, "/fake/run", "1")...)
	leaves := workers(5, "/fake/run", "2")
	leaves[1] = restarted("w1", "/fake/dies-after-2000", "2")
	leaves[3].Needs = []string{"w0"}
	r := h.run(leaves...)
	wantOutcomes(t, r, "settled", "rolled_back", "settled", "settled", "settled")
	if r.Leaves[1].Attempts != 2 || len(h.timesOf("restart -- w2.service")) != 1 {
		t.Errorf("w1 has %d attempts, and w2 is restarted at %v", r.Leaves[1].Attempts, h.timesOf("restart -- w2.service"))
	}
	if h.when("w3", "leaf_started") < h.when("w2", "leaf_ended") || h.when("w4", "leaf_started") != h.when("w3", "leaf_started")+oneWatch {
		t.Errorf("w3 and w4 begin after %s and %s", h.when("w3", "leaf_started"), h.when("w4", "leaf_started"))
	}
	h.Is("w1.service", "active")
}

func TestOneMistakeInThreeLeavesKeepsNoneBrokenForMoreThanOneWatchLonger(t *testing.T) {
	for _, lives := range [][3]int{{2000, 2000, 2000}, {100, 100, 100}, {900, 900, 900}, {2900, 500, 100}, {100, 900, 2900}, {2000, 2000, 0}} {
		brokenFor := func(arrange func([]*scrolls.Leaf) []*scrolls.Leaf) (all []time.Duration) {
			h := newClockHost(t)
			h.run(workers(3, "/fake/run", "1")...)
			var leaves []*scrolls.Leaf
			for i, life := range lives {
				program := fmt.Sprint("/fake/dies-after-", life)
				if life == 0 {
					program = "/fake/fail"
				}
				leaves = append(leaves, workers(3, program, "2")[i])
			}
			r := h.run(arrange(leaves)...)
			for _, leaf := range leaves {
				restarts := h.timesOf("start -- " + leaf.Path + ".service")
				all = append(all, restarts[len(restarts)-1]-restarts[0])
				h.Is(leaf.Path+".service", "active")
				if applytest.Outcomes(r)[leaf.Path] != apply.RolledBack {
					t.Fatal(applytest.OutcomesOf(r))
				}
			}
			return all
		}
		serial, shared := brokenFor(oneAtATime), brokenFor(slices.Clone)
		for i := range lives {
			if shared[i] > serial[i]+oneWatch {
				t.Errorf("with lives of %v ms, the units are broken for %v; one at a time, for %v", lives, shared, serial)
			}
		}
	}
}

func TestALeafThatReliesOnAnEarlierOneWithoutNeeds(t *testing.T) {
	run := func(t *testing.T, database string, probe func(h *clockHost, isOld bool) bool) (*clockHost, *apply.Report) {
		h := newClockHost(t)
		h.run(restarted("db", "/fake/run", "old"))
		h.probe = func(string) bool {
			return probe(h, strings.Contains(h.ReadFile(t, "/etc/systemd/system/db.service"), "old"))
		}
		return h, h.run(restarted("db", database, "new"), probing(withoutJitter(applytest.LeafOf("app", applytest.FileGlyph("/etc/app", ""))), "db"))
	}
	t.Run("retries after its watch", func(t *testing.T) {
		_, r := run(t, "/fake/run", func(h *clockHost, _ bool) bool { return h.clock >= oneWatch })
		if wantOutcomes(t, r, "settled", "settled"); r.Leaves[1].Attempts != 2 {
			t.Errorf("app has %d attempts", r.Leaves[1].Attempts)
		}
	})
	t.Run("does not stay broken behind its retries", func(t *testing.T) {
		var lastProbe time.Duration
		h, r := run(t, "/fake/dies-after-2000", func(h *clockHost, _ bool) bool { lastProbe = h.clock; return false })
		wantOutcomes(t, r, "rolled_back", "rolled_back")
		if starts := h.timesOf("start -- db.service"); lastProbe >= starts[len(starts)-1] {
			t.Errorf("app's check gives up at %s, after the starts of db at %v", lastProbe, starts)
		}
	})
	t.Run("is checked again after its undo", func(t *testing.T) {
		_, r := run(t, "/fake/dies", func(_ *clockHost, isOld bool) bool { return !isOld })
		wantOutcomes(t, r, "rolled_back", "rolled_back")
	})
}

func TestAThousandLightLeavesStayLinear(t *testing.T) {
	liveHeap := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // the pools of earlier tests outlast one collection
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc + stats.StackInuse)
	}
	measure := func(n int) (programs, memory int) {
		h := newClockHost(t)
		var leaves []*scrolls.Leaf
		for i := range n {
			name := fmt.Sprintf("w%d.service", i)
			if err := h.Write(applytest.LibUnits+name, "[Service]\nExecStart=/fake/run\n"); err != nil {
				t.Fatal(err)
			}
			leaves = append(leaves, applytest.LeafOf(name, applytest.Service(name, "state", "running")))
		}
		before := liveHeap()
		h.onStep = func(op string) {
			if op == "sleep" && memory == 0 {
				memory = liveHeap() - before
			}
		}
		if r := h.run(leaves...); r.Partial() {
			t.Fatal(applytest.Failures(r))
		}
		h.took("the run", oneWatch)
		const unitsPerQuestion = 300 // more would not fit on every command line
		questions := slices.DeleteFunc(h.timesOf(" show "), func(at time.Duration) bool { return at != time.Second })
		if want := (n + unitsPerQuestion - 1) / unitsPerQuestion; len(questions) != want {
			t.Errorf("one look at %d units asks %d questions, want %d", n, len(questions), want)
		}
		return len(h.programs), memory
	}
	fewPrograms, littleMemory := measure(100)
	programs, memory := measure(1000)
	if programs > 10*fewPrograms || memory > 15*littleMemory {
		t.Errorf("100 leaves take %d programs and %d bytes, but 1000 take %d and %d", fewPrograms, littleMemory, programs, memory)
	}
}
