package enginetest

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// A readerHost has the running units a, b and c. Each reads /etc/NAME.d, and counts its own starts and reloads.
type readerHost struct {
	*clockHost
	counted map[string]int // the loads before the latest run
}

var readers = []string{"a", "b", "c"}

// newReaderHost takes the dependency of b on a, like "Requires", or "".
func newReaderHost(t applytest.Cleaner, dependency string) *readerHost {
	h := &readerHost{newClockHost(t), map[string]int{}}
	for _, name := range readers {
		text := fmt.Sprintf("[Service]\nType=notify\nExecStart=/fake/reads /etc/%s.d\nExecReload=/fake/reads\n", name)
		if name == "b" && dependency != "" {
			text = "[Unit]\n" + dependency + "=a.service\nAfter=a.service\n" + text
		}
		if err := h.Write(applytest.LibUnits+name+".service", text); err != nil {
			t.Fatalf("%v", err)
		}
		if err := os.MkdirAll(h.RootDir+"/etc/"+name+".d", 0o755); err != nil {
			t.Fatalf("%v", err)
		}
		h.Ctl("start", name+".service")
	}
	return h
}

// askServers makes the check "probe UNIT" fail while that unit answers with a wrong value.
func (h *readerHost) askServers() {
	h.probe = func(unit string) bool { return !strings.Contains(h.Serving(unit+".service"), "wrong") }
}

// beginCount makes loads count from now on.
func (h *readerHost) beginCount() {
	for _, name := range readers {
		h.counted[name] = len(h.Loads(name + ".service"))
	}
}

func (h *readerHost) apply(leaves ...*scrolls.Leaf) *apply.Report {
	h.beginCount()
	return h.run(leaves...)
}

// loads returns the starts and reloads since beginCount, like "a: 1 starts, 0 reloads".
func (h *readerHost) loads() string {
	return countsText(func(unit string) (starts, reloads int) {
		for _, load := range h.Loads(unit)[h.counted[strings.TrimSuffix(unit, ".service")]:] {
			if load.Verb == "start" {
				starts++
			} else {
				reloads++
			}
		}
		return starts, reloads
	})
}

func countsText(count func(unit string) (starts, reloads int)) string {
	var all []string
	for _, name := range readers {
		if starts, reloads := count(name + ".service"); starts+reloads > 0 {
			all = append(all, fmt.Sprintf("%s: %d starts, %d reloads", name, starts, reloads))
		}
	}
	return strings.Join(all, "; ")
}

func plannedLoads(r *apply.Report) string {
	all := slices.Concat(r.Units.Restart, r.Units.Reload)
	return countsText(func(unit string) (starts, reloads int) {
		if at := slices.IndexFunc(all, func(u plan.UnitJSON) bool { return u.Unit == unit }); at >= 0 {
			return all[at].Restarts, all[at].Reloads
		}
		return 0, 0
	})
}

func reportedLoads(r *apply.Report) string {
	return countsText(func(unit string) (starts, reloads int) {
		for _, u := range r.UnitsDone {
			if u.Unit == unit {
				starts, reloads = starts+u.Restarts, reloads+u.Reloads
			}
		}
		return starts, reloads
	})
}

// wantLoads fails unless the services, the plan and the report all have these counts.
func (h *readerHost) wantLoads(r *apply.Report, want string) {
	if h.loads() != want || plannedLoads(r) != want || reportedLoads(r) != want {
		h.T.Fatalf("the services count %q, the plan %q, the report %q; want %q", h.loads(), plannedLoads(r), reportedLoads(r), want)
	}
}

func (h *readerHost) wantRunning(when string) {
	h.Sleep(oneWatch)
	for _, name := range readers {
		if state := h.Active(name + ".service"); state != "active" {
			h.T.Fatalf("%s, %s is %s with:\n%s", when, name, state, h.Config("/etc/"+name+".d"))
		}
	}
}

// wantInEffect fails unless each service runs with the files on the disk.
func (h *readerHost) wantInEffect(when string) {
	h.wantRunning(when)
	for _, name := range readers {
		loads := h.Loads(name + ".service")
		if has, want := loads[len(loads)-1].Config, h.Config("/etc/"+name+".d"); has != want {
			h.T.Fatalf("%s, %s runs with:\n%sbut the disk has:\n%s", when, name, has, want)
		}
	}
}

// setting returns the content of a leaf's file for a unit.
func (h *readerHost) setting(unit, leaf string) string {
	text, _ := os.ReadFile(h.RootDir + "/etc/" + unit + ".d/" + leaf) // a missing file has no setting
	return string(text)
}

func settingFor(unit, leaf, content string) *scrolls.Glyph {
	return applytest.FileGlyph("/etc/"+unit+".d/"+leaf, content)
}

// triggerOf takes "reload_on" or "restart_on".
func triggerOf(unit, trigger string, more ...any) *scrolls.Glyph {
	return applytest.Service(unit, append([]any{trigger, []any{"/etc/" + unit + ".d"}}, more...)...)
}

// writer is a leaf with one file for a unit, and any further glyphs.
func writer(leaf, unit, content string, more ...*scrolls.Glyph) *scrolls.Leaf {
	return withoutJitter(applytest.LeafOf(leaf, append([]*scrolls.Glyph{settingFor(unit, leaf, content)}, more...)...))
}

// declarer is a leaf that only has a unit's trigger.
func declarer(leaf, unit, trigger string) *scrolls.Leaf {
	return withoutJitter(applytest.LeafOf(leaf, triggerOf(unit, trigger)))
}

// siteLeaves returns a leaf for each content. Each has a file for the unit a, and that unit's trigger.
func siteLeaves(trigger string, contents ...string) (all []*scrolls.Leaf) {
	for i, content := range contents {
		all = append(all, writer(fmt.Sprint("w", i), "a", content, triggerOf("a", trigger)))
	}
	return all
}

// onRunStep sets onStep, but skips the plan and the checks, which have goroutines.
func (h *readerHost) onRunStep(step func(op string)) {
	h.onStep = func(op string) {
		if len(h.events) > 0 && op != "probe" {
			step(op)
		}
	}
}

// killAtStep runs leaves, and kills the run at a step. It reports whether the run has that many.
func (h *readerHost) killAtStep(step int, leaves ...*scrolls.Leaf) bool {
	h.onRunStep(func(op string) {
		if step--; step == 0 {
			panic(applytest.Death{At: op})
		}
	})
	defer func() { h.onStep = nil }()
	return applytest.Dies(func() { h.run(leaves...) })
}

// killAfter runs leaves, and kills the run at its first step after a program whose command line has a text.
func (h *readerHost) killAfter(text string, leaves ...*scrolls.Leaf) {
	h.onStep = func(op string) {
		if len(h.timesOf(text)) > 0 {
			panic(applytest.Death{At: op})
		}
	}
	defer func() { h.onStep = nil }()
	if !applytest.Dies(func() { h.run(leaves...) }) {
		h.T.Fatalf("the run has no %q", text)
	}
}
