package plan

import (
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/verify/effect"
	"golem/state"
)

// Forecast returns the prediction of which changed files will take effect. Package apply verifies it during the run.
func (p *Plan) Forecast() *effect.Forecast { return p.forecast }

// addOverdueTriggers creates the plan's forecast, and marks overdue triggers as pending. A trigger is overdue if an
// earlier run changed a watched file before the trigger was declared, and the service has not loaded the file since.
func (pl *planner) addOverdueTriggers() {
	isEditable := pl.Back == nil && len(pl.Scroll.Leaves) > 0 && pl.Scroll.Source != "golem try"
	forecast := effect.NewForecast(pl.World, pl.snap.NotInEffect, pl.plan.PolicyAt("").IgnoredChecks(), isEditable)
	pl.plan.forecast = forecast
	for _, t := range pl.plan.Triggers {
		if !t.Left && !t.Removed && forecast.IsOverdue(pl.Context, pl.World, t.Trigger, t.Glyph, t.Resource) {
			pl.carryOverPending(state.Due{Lineage: pl.Lineage}, t.Leaf, t.Name())
		}
	}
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

// warnNotInEffect lists the changed files that no service will load, or that the program they configure ignores.
func (pl *planner) warnNotInEffect() {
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
	p.NotInEffect = p.forecast.Findings(pl.Context, pl.World)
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
