package enginetest

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// harmlessServers are units whose reload golem infers, and the main files that include their directories.
var harmlessServers = map[string]string{"nginx": "/etc/nginx/nginx.conf", "monit": "/etc/monit/monitrc"}

// An inferringHost runs harmlessServers. Each reads /etc/NAME.d.
type inferringHost struct{ *readerHost }

func newInferringHost(t applytest.Cleaner) inferringHost {
	h := inferringHost{&readerHost{clockHost: newClockHost(t), counted: map[string]int{}}}
	h.BootTime = time.Now().Add(-time.Hour)
	for name, main := range harmlessServers {
		h.WriteFile(t, applytest.LibUnits+name+".service", fmt.Sprintf("[Service]\nType=notify\nExecStart=/fake/reads /etc/%s.d\nExecReload=/fake/reads\n", name))
		h.WriteFile(t, main, "include /etc/"+name+".d/*\n")
		if err := os.MkdirAll(h.RootDir+"/etc/"+name+".d", 0o755); err != nil {
			t.Fatalf("%v", err)
		}
		h.Ctl("start", name+".service")
	}
	return h
}

// count returns how often the servers have started and reloaded.
func (h inferringHost) count(verb string) map[string]int {
	counts := map[string]int{}
	for name := range harmlessServers {
		for _, load := range h.Loads(name + ".service") {
			if load.Verb == verb {
				counts[name]++
			}
		}
	}
	return counts
}

func (h inferringHost) wantInEffect(when string) {
	h.Sleep(oneWatch)
	for name := range harmlessServers {
		has, want := h.Serving(name+".service"), h.Config("/etc/"+name+".d")
		if state := h.Active(name + ".service"); has != want || state != "active" {
			h.T.Fatalf("%s, %s is %s with:\n%sbut the disk has:\n%s", when, name, state, has, want)
		}
	}
}

// wantPlannedReloads runs a function, which must succeed with just the reloads of its plan, and without a restart.
func (h inferringHost) wantPlannedReloads(when string, run func() *apply.Report) {
	starts, reloads := h.count("start"), h.count("reload")
	r := run()
	if r.Partial() {
		h.T.Fatalf("%s fails:\n%s", when, applytest.ReportText(h.T, r))
	}
	for name := range harmlessServers {
		planned := 0
		if at := slices.IndexFunc(r.Units.Reload, func(u plan.UnitJSON) bool { return u.Unit == name+".service" }); at >= 0 {
			planned = r.Units.Reload[at].Reloads
		}
		if h.count("reload")[name]-reloads[name] != planned || h.count("start")[name] != starts[name] {
			h.T.Fatalf("in %s, %s has had %v, but the plan is:\n%s", when, name, h.Loads(name+".service"), applytest.PlanText(h.T, r.Plan))
		}
	}
	h.wantInEffect("after " + when)
}

func (h inferringHost) mustRun(o apply.Options) func() *apply.Report {
	return func() *apply.Report {
		r, err := h.runAs(context.Background(), o)
		if err != nil {
			h.T.Fatalf("%v", err)
		}
		return r
	}
}

// An inferringLeaf has a file of one server, and perhaps a service.
type inferringLeaf struct {
	Server   string
	Contents [2]string // in both releases; "" for no file, "gone" for no leaf
	Declares string    // "", "state" or "reload_on", which then names only this leaf's file
}

func drawInferringLeaves(t *rapid.T) (all []inferringLeaf) {
	from := func(label string, all ...string) string { return rapid.SampledFrom(all).Draw(t, label) }
	for range rapid.IntRange(1, 5).Draw(t, "leaves") {
		all = append(all, inferringLeaf{
			from("server", "nginx", "nginx", "monit"),
			[2]string{from("old", "old", "", "gone"), from("new", "new", "old", "", "gone")},
			from("declares", "", "", "state", "reload_on"),
		})
	}
	return all
}

func inferringRelease(leaves []inferringLeaf, release int) (all []*scrolls.Leaf) {
	for i, l := range leaves {
		name := fmt.Sprint("w", i)
		glyphs := []*scrolls.Glyph{applytest.FileGlyph("/etc/"+name, "")}
		if content := l.Contents[release]; content == "gone" {
			continue
		} else if content != "" {
			glyphs = append(glyphs, settingFor(l.Server, name, content))
		}
		switch l.Declares {
		case "state":
			glyphs = append(glyphs, applytest.Service(l.Server, "state", "running"))
		case "reload_on":
			glyphs = append(glyphs, applytest.Service(l.Server, "reload_on", []any{"/etc/" + l.Server + ".d/" + name}))
		}
		all = append(all, withoutJitter(applytest.LeafOf(name, glyphs...)))
	}
	return append(all, applytest.LeafOf("last", applytest.FileGlyph("/etc/release", fmt.Sprint(release))))
}

func TestLawAServerRunsWithItsFilesWithoutATrigger(t *testing.T) {
	applytest.TryLawIn(t, 30, func(t *rapid.T, met *struct{ removes, sharesAReload, undoesASickLeaf bool }) {
		leaves := drawInferringLeaves(t)
		t.Logf("%+v", leaves)
		older, newer := inferringRelease(leaves, 0), inferringRelease(leaves, 1)
		h, steps := newInferringHost(t), 0
		h.wantPlannedReloads("the first apply", func() *apply.Report { return h.run(older...) })
		h.onRunStep(func(string) { steps++ })
		h.wantPlannedReloads("the second apply", func() *apply.Report {
			r := h.run(newer...)
			met.sharesAReload = slices.ContainsFunc(r.Plan.Due, func(d plan.Due) bool { return d.IsInferred && len(d.SharedBy) > 1 })
			met.removes = slices.ContainsFunc(r.Plan.Due, func(d plan.Due) bool { return d.IsInferred && d.Removed })
			return r
		})
		h.onStep = nil
		h.wantPlannedReloads("the rollback", h.mustRun(apply.Options{Back: &revisions.Back{}}))

		if kill := 1 + int(rapid.Uint32().Draw(t, "kill")*2654435761>>8)%steps; h.killAtStep(kill, newer...) {
			h.recover()
			h.run(newer...)
			h.wantInEffect(fmt.Sprint("after a kill at step ", kill))
		}

		sick := rapid.IntRange(0, len(leaves)-1).Draw(t, "sick")
		leaves[sick].Contents[1] = rapid.SampledFrom(fatalContents).Draw(t, "sickness")
		r := h.run(inferringRelease(leaves, 1)...)
		for leaf, outcome := range applytest.Outcomes(r) {
			if (outcome == apply.RolledBack) != (leaf == fmt.Sprint("w", sick)) {
				t.Fatalf("with a sick w%d, %s is %s:\n%s", sick, leaf, outcome, applytest.ReportText(t, r))
			}
		}
		met.undoesASickLeaf = leaves[sick].Declares == ""
		h.wantInEffect("after the undo of a sick leaf")

		h.wantPlannedReloads("the destroy", h.mustRun(apply.Options{Destroy: true}))
		h.CheckJournal(t)
	})
}

func TestAnInferredReloadOfAKeptLeafIsTriedAgain(t *testing.T) {
	t.Parallel()
	h := newInferringHost(t)
	leaf := func(content string) *scrolls.Leaf {
		l := withoutJitter(applytest.LeafOf("site", settingFor("nginx", "site", content)))
		l.Policy.OnExhaust = "keep"
		return l
	}
	for attempt := range 2 {
		if r := h.run(leaf("fails")); !r.Partial() || len(r.Plan.Due) != 1 {
			t.Fatalf("attempt %d:\n%s%s", attempt, applytest.PlanText(t, r.Plan), applytest.ReportText(t, r))
		}
	}
	if r := h.run(leaf("mended")); r.Partial() {
		t.Fatal(applytest.ReportText(t, r))
	}
	h.wantInEffect("after the correction")
}

func TestAnInferredReloadWaitsForALaterWrittenOneUnlessACheckNeedsIt(t *testing.T) {
	t.Parallel()
	for hasCheck, want := range map[bool]int{false: 1, true: 2} {
		h := newInferringHost(t)
		first := withoutJitter(applytest.LeafOf("first", settingFor("nginx", "first", "new")))
		if hasCheck {
			h.probe = func(string) bool { return strings.Contains(h.Serving("nginx.service"), "first=new") }
			first = probing(first, "nginx")
		}
		between := applytest.LeafOf("between", applytest.Service("plain", "state", "running"))
		last := applytest.LeafOf("last", settingFor("nginx", "last", "new"), applytest.Service("nginx", "reload_on", []any{"/etc/nginx.d/last"}))
		h.wantPlannedReloads("the apply", func() *apply.Report { return h.run(first, between, last) })
		if got := h.count("reload")["nginx"]; got != want {
			t.Errorf("with a check %t: %d reloads, want %d", hasCheck, got, want)
		}
	}
}
