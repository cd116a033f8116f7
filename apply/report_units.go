package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// A UnitReport describes the run's effect on one systemd unit. Units of rolled-back leaves are included, because they
// may have been stopped and started.
type UnitReport struct {
	Unit      string `json:"unit"`
	Key       string `json:"key"`
	Do        string `json:"do"`         // one of port.UnitVerbs
	TakenBack bool   `json:"taken_back"` // its leaf was rolled back, or its step failed
	Text      string `json:"text"`
	// Restarts and Reloads count the actions on the unit in the whole run, with retries and undos. Only its last entry has them.
	Restarts int `json:"restarts,omitempty"`
	Reloads  int `json:"reloads,omitempty"`
}

const unchangedSuffix = "; it is as it was before this run"

// verifiedUnitReports corrects unitReports by asking systemd, since a unit may stay down after its files are restored.
func (e *engine) verifiedUnitReports(ctx context.Context) []UnitReport {
	list := e.report.unitReports()
	unrepaired := map[string]bool{}
	for u := range dependents().FailedRepairs(e.world.Host) {
		unrepaired[u.Unit] = true
	}
	for i := range list {
		u := &list[i]
		if unrepaired[u.Unit] {
			u.TakenBack, u.Text = true, "start failed; it was down before this run"
			continue
		}
		if ranBefore := u.Do == "stop" || u.Do == "restart" || u.Do == "reload"; !u.TakenBack || !ranBefore {
			continue
		}
		switch isDown, isGone, err := systemd.IsDownOrGone(context.WithoutCancel(ctx), e.world, u.Unit); {
		case err != nil:
			u.Text = strings.TrimSuffix(u.Text, unchangedSuffix) + "; its state is not known: " + firstLineOf(err)
		case isDown:
			u.Text = strings.TrimSuffix(u.Text, unchangedSuffix) + "; it is not running now"
		case isGone: // the undo has removed the unit's package or file
			u.Text = strings.Replace(u.Text, undoneActionTexts["stop"], "stopped, then removed", 1)
		}
	}
	return e.report.unitActions.addTo(list, e.report.isClean(), &e.Host.Secrets)
}

// isClean reports whether each leaf has succeeded at its first attempt, without a recovery or a rollback.
func (r *Report) isClean() bool {
	hasFailed := func(l *LeafReport) bool {
		return l.Attempts > 1 || l.isRepeated || l.undoneSteps > 0 || len(l.Failures) > 0
	}
	return r.Recovered == nil && len(r.RolledBackFor) == 0 && !slices.ContainsFunc(r.Leaves, hasFailed)
}

// unitReports lists the units whose change was applied, and then those whose change was undone.
func (r *Report) unitReports() []UnitReport {
	list := []UnitReport{}
	for _, u := range r.Plan.EffectsWith(r.substitutes, r.isEffectApplied) {
		list = append(list, UnitReport{Unit: u.Unit, Key: string(u.Key), Do: u.Do, Text: doneText(u)})
	}
	texts := map[scrolls.Key]string{}
	undone := r.Plan.EffectsWith(r.substitutes, func(leaf string, u port.UnitEffect, fired bool) bool {
		text := r.describeUndoneUnit(leaf, u, fired)
		if text != "" {
			texts[u.Key] = text
		}
		return text != ""
	})
	for _, u := range undone {
		list = append(list, UnitReport{Unit: u.Unit, Key: string(u.Key), Do: u.Do, TakenBack: true, Text: texts[u.Key]})
	}
	return list
}

func doneText(u port.UnitEffect) string {
	return cmp.Or(u.Done, pastTense[u.Do]+": "+strings.ReplaceAll(u.Reason, "; "+port.IfRunning, ""))
}

// UnplannedUnits returns the entries of UnitsDone that differ from the plan or ask for the user's action. Unless a leaf has
// failed, it adds each planned restart or reload that did not take place.
func (r *Report) UnplannedUnits() []UnitReport {
	list := slices.DeleteFunc(slices.Clone(r.UnitsDone), func(done UnitReport) bool {
		return slices.ContainsFunc(r.plannedUnits, func(u port.UnitEffect) bool {
			return u.Unit == done.Unit && u.Todo == "" && doneText(u) == done.Text
		})
	})
	for _, u := range r.plannedUnits {
		isReported := slices.ContainsFunc(r.UnitsDone, func(done UnitReport) bool { return done.Unit == u.Unit })
		if loadsFiles := u.Do == "restart" || u.Do == "reload"; loadsFiles && !isReported && !r.hasTroubledLeaf() {
			list = append(list, UnitReport{Unit: u.Unit, Key: string(u.Key), Do: u.Do, Text: "the planned " + u.Do + " did not take place"})
		}
	}
	return list
}

// dropEffectsExceptOf takes the planned effects on units out of the report, for each turn of the cleanup that does not run.
// A leaf that failed may still need the package that the plan would have removed.
func (r *Report) dropEffectsExceptOf(running []*port.Turn) {
	for _, planned := range r.Plan.Wave {
		isSame := func(t *port.Turn) bool { return t.Sort == planned.Sort && t.Resource == planned.Resource }
		if len(planned.Units) == 0 || slices.ContainsFunc(running, isSame) {
			continue
		}
		if r.substitutes == nil {
			r.substitutes = map[*port.Turn]*port.Turn{}
		}
		r.substitutes[planned] = &port.Turn{}
	}
}

// isEffectApplied reports whether a planned effect on a unit happened, and was not undone.
func (r *Report) isEffectApplied(leaf string, u port.UnitEffect, fired bool) bool {
	l := r.leafByPath[leaf]
	switch {
	case u.Todo != "":
		return true // the effect is only advice to the user
	case l == nil:
		return false
	case fired:
		return l.Outcome != RolledBack && l.fireCounts[u.Key] > 0
	case leaf == plan.WaveLeaf:
		return l.Outcome == Settled
	}
	g := l.byKey[u.Key]
	return g != nil && g.Outcome == Applied
}

// describeUndoneUnit describes a unit whose change failed or was undone. It returns "" for any other unit.
func (r *Report) describeUndoneUnit(leaf string, u port.UnitEffect, fired bool) string {
	l := r.leafByPath[leaf]
	if l == nil || u.Do == "forget" {
		return ""
	}
	if fired {
		return l.describeUndoneTrigger(u)
	}
	g := l.byKey[u.Key]
	switch {
	case g == nil:
		return ""
	case g.undoFailed:
		return u.Do + " could not be undone; the next run tries again"
	case g.Outcome == Failed:
		return u.Do + " failed" + unchangedSuffix
	case g.Outcome == RolledBack:
		return undoneActionTexts[u.Do] + ": " + leaf + " was rolled back"
	}
	return ""
}

// undoneActionTexts describes each action on a unit when it was performed and then undone.
var undoneActionTexts = map[string]string{
	"stop": "stopped, then started again", "start": "started, then stopped again",
	"restart": "restarted, then undone", "reload": "reloaded, then undone", "restore": "restored, then undone",
}

// describeUndoneTrigger describes whether a rolled-back leaf's trigger fired before the undo, after it, or both.
func (l *LeafReport) describeUndoneTrigger(u port.UnitEffect) string {
	first, again := l.fireCounts[u.Key]-l.refireCounts[u.Key], l.refireCounts[u.Key]
	switch {
	case l.Outcome != RolledBack || first+again == 0:
		return ""
	case first == 0:
		return fmt.Sprintf("%s after %s was rolled back, to read the old files", pastTense[u.Do], l.Leaf)
	case again == 0:
		return fmt.Sprintf("%s; then %s was rolled back", pastTense[u.Do], l.Leaf)
	}
	return fmt.Sprintf("%s, and again after %s was rolled back", pastTense[u.Do], l.Leaf)
}

var pastTense = map[string]string{
	"stop": "stopped", "restart": "restarted", "start": "started", "reload": "reloaded", "restore": "restored", "forget": "forgotten",
}
