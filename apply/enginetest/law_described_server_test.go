package enginetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/system/servers"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// The depot has one setting of each class: a reload loads "greeting", only a start loads "port", "engine" breaks a reload, and
// golem does not know "exotic". A reload is harmless only with "drain". The logger's unasked action is a restart.
var (
	_ = servers.Add(&servers.Server{Name: "depot", Units: "depot", Settings: "/etc/depot/main.conf", Load: servers.Load{
		Unasked: servers.Reload, Syntax: namesAndValues, Reloads: "greeting", Costs: lacksDrain,
		Starts: []servers.Start{{Names: "port"}, {Names: "engine", BreaksReload: true}},
	}})
	_ = servers.Add(&servers.Server{Name: "logger", Units: "logger", Settings: "/etc/logger/main.conf", Load: servers.Load{
		Unasked: servers.Restart, Reach: servers.NoSettings, Syntax: namesAndValues, Costs: lacksDrain,
	}})
	lacksDrain = []servers.Cost{{Loss: "drops its clients", While: "it lacks drain", Applies: func(c *servers.Change) (bool, error) {
		return len(c.Before.Named("drain")) == 0, nil
	}}}
)

func namesAndValues(_, text string) (all servers.Settings) {
	for i, line := range strings.Split(text, "\n") {
		if name, value, isSetting := strings.Cut(line, " "); isSetting && name != "#" {
			all = append(all, servers.Setting{Name: name, Value: value, Line: i + 1})
		}
	}
	return all
}

// A describedLeaf writes one file of the server.
type describedLeaf struct {
	Setting string // "#" for a comment
	Trigger string // "", "reload_on" or "restart_on"; it names only this leaf's file
	MayWait bool
	IsNew   bool // the host lacks the file
}

type describedCase struct {
	Server   string
	HasDrain bool
	Leaves   []describedLeaf
}

func drawDescribedCase(t *rapid.T) describedCase {
	from := func(label string, all ...string) string { return rapid.SampledFrom(all).Draw(t, label) }
	c := describedCase{Server: from("server", "depot", "depot", "depot", "logger"), HasDrain: from("drain", "yes", "yes", "") != ""}
	for range rapid.IntRange(1, 3).Draw(t, "leaves") {
		l := describedLeaf{Setting: from("setting", "greeting", "greeting", "port", "engine", "exotic", "#")}
		l.Trigger = from("trigger", "", "", "reload_on", "restart_on")
		l.MayWait = l.Trigger == "" && from("waits", "", "", "", "yes") != ""
		l.IsNew = from("is new", "", "yes") != ""
		c.Leaves = append(c.Leaves, l)
	}
	return c
}

func (c describedCase) file(i int) string { return fmt.Sprintf("/etc/%s.d/w%d", c.Server, i) }

func (c describedCase) text(i int, version string) string {
	return fmt.Sprint(c.Leaves[i].Setting, " ", version, i)
}

func (c describedCase) boot(t *rapid.T) inferringHost {
	h := inferringHost{&readerHost{clockHost: newClockHost(t), counted: map[string]int{}}}
	h.BootTime = time.Now().Add(-time.Hour)
	h.WriteFile(t, applytest.LibUnits+c.Server+".service", "[Service]\nType=notify\nExecStart=/fake/reads /etc/"+c.Server+".d\nExecReload=/fake/reads\n")
	h.WriteFile(t, "/etc/"+c.Server+"/main.conf", "include /etc/"+c.Server+".d/*\n"+map[bool]string{true: "drain on\n"}[c.HasDrain])
	h.WriteFile(t, "/etc/"+c.Server+".d/other", "")
	for i, l := range c.Leaves {
		if !l.IsNew {
			h.WriteFile(t, c.file(i), c.text(i, "old"))
		}
	}
	h.Ctl("start", c.Server+".service")
	return h
}

func (c describedCase) scroll() *scrolls.Scroll {
	s := applytest.ScrollOf()
	for i, l := range c.Leaves {
		glyphs := []*scrolls.Glyph{applytest.FileGlyph(c.file(i), c.text(i, "new"))}
		if l.Trigger != "" {
			glyphs = append(glyphs, applytest.Service(c.Server, l.Trigger, []any{c.file(i)}))
		}
		leaf := withoutJitter(applytest.LeafOf(fmt.Sprint("w", i), glyphs...))
		if l.MayWait {
			leaf.Policy.IgnoreChecks = "effect:" + c.file(i)
		}
		s.Leaves, s.Policies[leaf.Path] = append(s.Leaves, leaf), leaf.Policy
	}
	return s
}

// needsStart reports whether only a start certainly loads a leaf's change.
func (c describedCase) needsStart(l describedLeaf) bool {
	isDoubtful := l.Setting == "exotic" && l.Trigger != "reload_on"
	return c.Server == "logger" || l.Setting == "port" || l.Setting == "engine" || isDoubtful
}

// isCorrect reports whether each leaf has the trigger that its own change needs. golem must not refuse such a scroll.
func (c describedCase) isCorrect() bool {
	hasWaitingEngine := c.Server == "depot" && slices.ContainsFunc(c.Leaves, func(l describedLeaf) bool { return l.MayWait && l.Setting == "engine" })
	return !slices.ContainsFunc(c.Leaves, func(l describedLeaf) bool {
		needsStart := c.needsStart(l) || hasWaitingEngine
		isUnasked := c.HasDrain && (c.Server == "logger" || !needsStart)
		isReloaded := l.Trigger == "reload_on" && !needsStart
		needsNothing := l.MayWait || l.Setting == "#"
		isLoaded := isUnasked || isReloaded || l.Trigger == "restart_on"
		return !isLoaded && !needsNothing
	})
}

func (c describedCase) has(trigger string) bool {
	return slices.ContainsFunc(c.Leaves, func(l describedLeaf) bool { return l.Trigger == trigger })
}

// wantHarmless checks the loads of one run, which follow some earlier ones. Without a written trigger, no load may cost a client
// something, and no reload may meet another engine than the server was started with.
func (c describedCase) wantHarmless(t *rapid.T, when string, loads []fake.Load, earlier int) {
	engines := func(config string) []string {
		return slices.DeleteFunc(strings.Split(config, "\n"), func(line string) bool { return !strings.Contains(line, "=engine ") })
	}
	started := ""
	for i, load := range loads {
		if load.Verb == "start" {
			started = load.Config
		}
		isUnasked := c.HasDrain && (load.Verb == "start") == (c.Server == "logger")
		isWritten := c.has("restart_on")
		if load.Verb == "reload" {
			isUnasked, isWritten = isUnasked && slices.Equal(engines(started), engines(load.Config)), c.has("reload_on")
		}
		if i >= earlier && !isUnasked && !isWritten {
			t.Fatalf("in %s, the server has had a %s that nobody asked for: %+v", when, load.Verb, loads)
		}
	}
}

// wantInEffect wants the server to run with one version of each file that may not wait.
func (c describedCase) wantInEffect(t *rapid.T, when, version string, loads []fake.Load) {
	for i, l := range c.Leaves {
		config := ""
		for _, load := range loads {
			if load.Verb == "start" || !c.needsStart(l) {
				config = load.Config
			}
		}
		hasVersion := strings.Contains(config, c.text(i, version))
		if l.IsNew && version == "old" {
			hasVersion = !strings.Contains(config, c.text(i, "new"))
		}
		if l.Setting != "#" && !l.MayWait && !hasVersion {
			t.Fatalf("after %s, the server lacks %q: %+v", when, c.text(i, version), loads)
		}
	}
}

func TestLawAChangeOfADescribedServerIsInEffectOrRefusedAndNoClientPays(t *testing.T) {
	type situations struct{ refusesACost, refusesADoubt, restartsUnasked, rollsBack, destroysAnEngine, reloadsBesideAPort bool }
	applytest.TryLawIn(t, 60, func(t *rapid.T, met *situations) {
		c := drawDescribedCase(t)
		t.Logf("%+v", c)
		h, unit := c.boot(t), c.Server+".service"
		h.run(applytest.LeafOf("first", applytest.FileGlyph("/etc/release", "1")))
		if _, _, err := h.Planned(c.scroll(), "run"); err != nil {
			if c.isCorrect() || !plan.IsRefusal(err) {
				t.Fatalf("a correct scroll is refused: %v", err)
			}
			met.refusesACost = strings.Contains(err.Error(), "drops its clients, since it lacks drain")
			met.refusesADoubt = strings.Contains(err.Error(), `whether a reload applies the setting "exotic"`)
			return
		}
		r := h.mustRun(apply.Options{Scroll: c.scroll()})()
		if r.Partial() || len(r.NotInEffect) > 0 {
			t.Fatalf("%s", applytest.ReportText(t, r))
		}
		applied := h.Loads(unit)
		c.wantHarmless(t, "the apply", applied, 1)
		c.wantInEffect(t, "the apply", "new", applied)
		met.restartsUnasked = c.Server == "logger" && len(applied) > 1 && !c.has("restart_on")

		if met.rollsBack = rapid.Bool().Draw(t, "rolls back"); met.rollsBack {
			r = h.mustRun(apply.Options{Back: &revisions.Back{}})()
			t.Logf("%s", applytest.ReportText(t, r))
			c.wantInEffect(t, "the rollback", "old", h.Loads(unit))
			c.wantHarmless(t, "the rollback", h.Loads(unit), len(applied))
			return
		}
		r = h.mustRun(apply.Options{Destroy: true})()
		loads := h.Loads(unit)
		c.wantHarmless(t, "the destroy", loads, len(applied))
		if r.Partial() || slices.ContainsFunc(loads[len(applied):], func(l fake.Load) bool { return l.Verb == "start" }) {
			t.Fatalf("the destroy fails or restarts: %+v\n%s", loads, applytest.ReportText(t, r))
		}
		for _, l := range c.Leaves {
			staysLoaded := c.Server == "depot" && !l.MayWait && (l.Setting == "engine" || l.Setting == "port")
			if staysLoaded && len(r.NotInEffect) == 0 {
				t.Fatalf("the destroy does not name the old %s:\n%s", l.Setting, applytest.ReportText(t, r))
			}
			met.destroysAnEngine = met.destroysAnEngine || (staysLoaded && l.Setting == "engine" && len(c.Leaves) > 1)
			met.reloadsBesideAPort = met.reloadsBesideAPort || (staysLoaded && len(loads) > len(applied))
		}

		// The server still runs with the settings that only a start loads, so they hold nothing up when they come back.
		if _, _, err := h.Planned(c.scroll(), "run"); err != nil && c.isCorrect() {
			t.Fatalf("after the destroy, a correct scroll is refused: %v", err)
		}
	})
}
