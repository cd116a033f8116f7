package enginetest

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// shopUnit is a service that golem's table lacks, and whose command line names its settings.
const shopUnit = "[Service]\nType=notify\nExecStart=/fake/reads /etc/shop.conf\n"

func (h inferringHost) plan(leaves ...*scrolls.Leaf) (*plan.Plan, error) {
	p, _, err := h.Planned(applytest.ScrollOf(leaves...), "run")
	return p, err
}

// inferredIn returns "leaf action unit entries" for each inferred trigger of the plan for some leaves.
func (h inferringHost) inferredIn(leaves ...*scrolls.Leaf) (all []string) {
	p, err := h.plan(leaves...)
	if err != nil {
		h.T.Fatalf("%v", err)
	}
	for _, t := range p.Triggers {
		if t.IsInferred {
			all = append(all, strings.Join(append([]string{t.Leaf, t.Action, t.Resource}, t.On...), " "))
		}
	}
	return all
}

func TestWhichTriggersAreInferred(t *testing.T) {
	t.Parallel()
	leaf, service := applytest.LeafOf, applytest.Service
	setting := func(server, name string) *scrolls.Glyph { return settingFor(server, name, "new") }
	for name, c := range map[string]struct {
		leaves []*scrolls.Leaf
		want   []string
	}{
		"one trigger has both files of a leaf": {
			[]*scrolls.Leaf{leaf("a", setting("nginx", "x"), setting("nginx", "y"))},
			[]string{"a reload nginx.service /etc/nginx.d/x /etc/nginx.d/y"},
		},
		"a later trigger of another unit delays no reload": {
			[]*scrolls.Leaf{leaf("a", setting("nginx", "x")), leaf("b", setting("monit", "y"), service("monit", "reload_on", []any{"/etc/monit.d/y"}))},
			[]string{"a reload nginx.service /etc/nginx.d/x"},
		},
		"a written trigger leaves nothing to infer": {
			[]*scrolls.Leaf{leaf("a", setting("nginx", "x")), leaf("b", service("nginx", "reload_on", []any{"/etc/nginx.d"}))}, nil,
		},
		"a service that the run has started is restarted": {
			[]*scrolls.Leaf{leaf("a", service("shop", "state", "running")), leaf("b", applytest.FileGlyph("/etc/shop.conf", "new"))},
			[]string{"b restart shop.service /etc/shop.conf"},
		},
	} {
		h := newInferringHost(t)
		h.WriteFile(t, applytest.LibUnits+"shop.service", shopUnit)
		if got := h.inferredIn(c.leaves...); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestAServiceThatItsLeafStopsIsNotReloaded(t *testing.T) {
	t.Parallel()
	h := newInferringHost(t)
	r := h.run(applytest.LeafOf("a", settingFor("nginx", "x", "new"), applytest.Service("nginx", "state", "stopped")))
	if r.Partial() || len(r.Units.Reload) > 0 || h.count("reload")["nginx"] > 0 {
		t.Errorf("nginx has had %v:\n%s", h.Loads("nginx.service"), applytest.PlanText(t, r.Plan))
	}
}

func TestAChangeThatNeedsARestartIsRefusedWithALineThatWorks(t *testing.T) {
	t.Parallel()
	h := newInferringHost(t)
	h.WriteFile(t, applytest.LibUnits+"shop.service", shopUnit)
	h.WriteFile(t, "/etc/shop.conf", "old")
	h.Ctl("start", "shop.service")
	settings, running := applytest.FileGlyph("/etc/shop.conf", "new"), applytest.Service("shop", "state", "running")
	for want, leaves := range map[string][]*scrolls.Leaf{
		`service "shop.service" { restart_on = ["/etc/shop.conf"] }`: {applytest.LeafOf("a", settings), applytest.LeafOf("b", applytest.Service("shop", "state", "running"))},
		`restart_on = ["/etc/shop.conf"]`:                            {applytest.LeafOf("a", applytest.FileGlyph("/etc/shop.conf", "new"), running)},
	} {
		_, err := h.plan(leaves...)
		if refusal, isRefused := errors.AsType[*plan.Refusal](err); !isRefused || !slices.Equal(refusal.Cures, []string{want}) {
			t.Errorf("the plan ends with %v, want the cure %s", err, want)
		}
	}
	cured := applytest.LeafOf("a", applytest.FileGlyph("/etc/shop.conf", "new"), applytest.Service("shop", "restart_on", []any{"/etc/shop.conf"}))
	if r := h.run(withoutJitter(cured)); r.Outcome != apply.Settled || len(h.Loads("shop.service")) != 2 {
		t.Errorf("shop has had %v:\n%s", h.Loads("shop.service"), applytest.ReportText(t, r))
	}
}

func TestAnUnknownServerIsNotReloadedUnasked(t *testing.T) {
	t.Parallel()
	h := newInferringHost(t)
	h.WriteFile(t, applytest.LibUnits+"shop.service", shopUnit+"ExecReload=/fake/reads\n")
	h.WriteFile(t, "/etc/shop.conf", "old")
	h.Ctl("start", "shop.service")
	_, err := h.plan(applytest.LeafOf("a", applytest.FileGlyph("/etc/shop.conf", "new")))
	want := []string{`service "shop.service" { reload_on = ["/etc/shop.conf"] }`}
	if refusal, isRefused := errors.AsType[*plan.Refusal](err); !isRefused || !slices.Equal(refusal.Cures, want) {
		t.Errorf("the plan ends with %v, want the cure %s", err, want)
	}
	byHand := applytest.Glyph("command", scrolls.Attrs{"name": "load", "run": []any{"systemctl", "reload", "shop"}})
	if _, err := h.plan(applytest.LeafOf("a", applytest.FileGlyph("/etc/shop.conf", "new"), byHand)); err != nil {
		t.Errorf("with a command that reloads the server: %v", err)
	}
}
