package plan

import (
	"errors"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
	"golem/state"
)

// Forecast returns the prediction of which changed files will take effect. Package apply verifies it during the run.
func (p *Plan) Forecast() *effect.Forecast { return p.forecast }

// addOverdueTriggers creates the plan's forecast, and marks overdue triggers as pending. A trigger is overdue if an
// earlier run changed a watched file before the trigger was declared, and the service has not loaded the file since.
func (pl *planner) addOverdueTriggers() {
	isEditable := pl.Back == nil && len(pl.Scroll.Leaves) > 0 && pl.Scroll.Source != "golem try"
	forecast := effect.NewForecast(pl.World, pl.snap.NotInEffect, effect.Run{
		Lineage: pl.Lineage, HasScroll: isEditable, IsRollback: pl.Back != nil, Ignored: pl.ignoredFor,
	})
	pl.plan.forecast = forecast
	for _, t := range pl.plan.Triggers {
		if !t.Removed || pl.Back != nil { // a trigger that leaves fires only at the end of the run, and undoes no leaf
			forecast.AddWritten(effect.WrittenTrigger{Watch: triggers.Of(t.Trigger, t.Glyph), Resource: t.Resource})
		}
		if !t.Left && !t.Removed && forecast.IsOverdue(pl.Context, pl.World, t.Trigger, t.Glyph, t.Resource) {
			pl.carryOverPending(state.Due{Lineage: pl.Lineage}, t.Leaf, t.Name())
		}
	}
}

// ignoredFor returns the patterns of ignore_checks that hold in the leaf of a declared or leaving glyph.
func (pl *planner) ignoredFor(key scrolls.Key) []string {
	leaf := ""
	if at, isDeclared := pl.sourcePositions[key]; isDeclared {
		leaf = pl.allGlyphs[at].Leaf
	} else if was := pl.applied[key]; was != nil {
		leaf = was.Leaf
	}
	return append(pl.plan.PolicyAt(leaf).IgnoredChecks(), pl.Ignored...)
}

// forecastOmittedTriggers tells the forecast of the omitted commands, and of the omitted restarts of running system units.
func (pl *planner) forecastOmittedTriggers() {
	for _, t := range pl.omittedTriggers {
		omitted := effect.Omitted{Trigger: t.Trigger, Key: t.Glyph.Key}
		switch {
		case t.runsCommand():
			omitted.Command, omitted.Argv = port.TypeOfGlyph(t.Glyph).Scripts.Line(t.Glyph), port.Strings(t.Glyph.Attrs, "run")
			pl.plan.forecast.AddOmitted(omitted)
		case t.Sort == port.UnitSort:
			effect, err := port.TypeOf(t.Sort).Triggers.Foretell(pl.Context, pl.World, t.Glyph, t.Resource, t.Action)
			pl.problems.addUncounted(err)
			if effect != nil {
				omitted.Unit = effect.Unit
				pl.plan.forecast.AddOmitted(omitted)
			}
		}
	}
}

// forecastEffects lists the changed files that no service will load, or that their reader ignores. It returns a Refusal for each of
// them that is certain, joined, or nil.
func (pl *planner) forecastEffects() error {
	p := pl.plan
	for _, leaf := range p.leavesAndCleanup() {
		for _, t := range leaf.Turns {
			p.forecast.AddTurn(t)
		}
		for _, d := range p.Due {
			if d.lastLeaf() == leaf.Path && !leaf.GoesOn {
				p.forecast.AddTrigger(d.Glyph, d.Effect)
			}
		}
	}
	var harms []port.Harm
	var refused []error
	p.NotInEffect, harms = p.forecast.Findings(pl.Context, pl.World)
	p.NotInEffect = p.WithoutWaiting(p.NotInEffect)
	for _, h := range harms {
		refused = append(refused, newRefusal(pl.Scroll, p.secrets, pl.allGlyphs[pl.sourcePositions[h.Key]], h))
	}
	return errors.Join(refused...)
}

// NotInEffect formats the "Not in effect" section of a plan or report, or returns "" if there are no findings. A
// suggested fix that is too long for one line wraps only between list items, so that it stays valid HCL.
func (out *Printer) NotInEffect(all []effect.Finding) string {
	if len(all) == 0 {
		return ""
	}
	lines := []string{out.Warn("Not in effect")}
	for _, f := range all {
		reason := strings.TrimSuffix(f.Reason, " "+f.Fix)
		lines = append(lines, out.row(f.Key, reason))
		for fix := range strings.Lines(f.Fix) {
			if fix = Printable(strings.TrimSuffix(fix, "\n")); !out.width.Fits(6, fix) {
				fix = strings.NewReplacer(`["`, "[\n        \"", `", "`, "\",\n        \"", `"]`, "\",\n      ]").Replace(fix)
			}
			lines = append(lines, "      "+fix)
		}
	}
	return strings.Join(lines, "\n") + "\n"
}
