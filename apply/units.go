package apply

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A UnitReport is what became of one systemd unit. It is there even if the unit's leaf was rolled back: the
// unit may have been stopped and started.
type UnitReport struct {
	Unit      string `json:"unit"`
	Key       string `json:"key"`
	Do        string `json:"do"`         // one of port.UnitVerbs
	TakenBack bool   `json:"taken_back"` // its leaf was rolled back, or its step failed
	Text      string `json:"text"`
}

const asBefore = "; it is as it was before this run"

// checkedUnits is unitsDone, corrected by the host: a unit may stay down although its files were restored.
func (e *engine) checkedUnits(ctx context.Context) []UnitReport {
	list := e.report.unitsDone()
	unrepaired := map[string]bool{}
	for u := range reconcilers.FailedRepairs(e.w) {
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
		switch down, err := reconcilers.UnitIsDown(context.WithoutCancel(ctx), e.w, u.Unit); {
		case err != nil:
			u.Text = strings.TrimSuffix(u.Text, asBefore) + "; its state is not known: " + oneLine(err)
		case down:
			u.Text = strings.TrimSuffix(u.Text, asBefore) + "; it is not running now"
		}
	}
	return list
}

// unitsDone lists the units whose change holds, and then those whose change was undone.
func (r *Report) unitsDone() []UnitReport {
	list := []UnitReport{}
	for _, u := range r.Plan.EffectsWith(r.instead, r.unitStands) {
		text := cmp.Or(u.Done, unitDone[u.Do]+": "+u.Reason)
		list = append(list, UnitReport{Unit: u.Unit, Key: string(u.Key), Do: u.Do, Text: text})
	}
	texts := map[scrolls.Key]string{}
	undone := r.Plan.EffectsWith(r.instead, func(leaf string, u port.UnitEffect, fired bool) bool {
		text := r.unitUndone(leaf, u, fired)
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

// unitStands says whether an effect of the plan came about and holds.
func (r *Report) unitStands(leaf string, u port.UnitEffect, fired bool) bool {
	l := r.at[leaf]
	switch {
	case u.Todo != "":
		return true // nothing was done
	case l == nil:
		return false
	case fired:
		return l.Outcome != RolledBack && l.fired[u.Key] > 0
	case leaf == plan.WaveLeaf:
		return l.Outcome == Settled
	}
	g := l.byKey[u.Key]
	return g != nil && g.Outcome == Applied
}

// unitUndone tells of a unit whose change was undone; "" for any other.
func (r *Report) unitUndone(leaf string, u port.UnitEffect, fired bool) string {
	l := r.at[leaf]
	if l == nil || u.Do == "forget" {
		return ""
	}
	if fired {
		return l.triggerUndone(u)
	}
	g := l.byKey[u.Key]
	switch {
	case g == nil:
		return ""
	case g.notUndone:
		return u.Do + " could not be undone; the next run tries again"
	case g.Outcome == Failed:
		return u.Do + " failed" + asBefore
	case g.Outcome == RolledBack:
		return doneAndUndone[u.Do] + ": " + leaf + " was rolled back"
	}
	return ""
}

// doneAndUndone tells what was done to a unit and undone.
var doneAndUndone = map[string]string{
	"stop": "stopped, then started again", "start": "started, then stopped again",
	"restart": "restarted, then undone", "reload": "reloaded, then undone", "restore": "restored, then undone",
}

// triggerUndone tells of a trigger of a leaf that was rolled back. It had the unit read the new files, the
// old ones, or both.
func (l *LeafReport) triggerUndone(u port.UnitEffect) string {
	first, again := l.fired[u.Key]-l.again[u.Key], l.again[u.Key]
	switch {
	case l.Outcome != RolledBack || first+again == 0:
		return ""
	case first == 0:
		return fmt.Sprintf("%s after %s was rolled back, to read the old files", unitDone[u.Do], l.Leaf)
	case again == 0:
		return fmt.Sprintf("%s; then %s was rolled back", unitDone[u.Do], l.Leaf)
	}
	return fmt.Sprintf("%s, and again after %s was rolled back", unitDone[u.Do], l.Leaf)
}

// unitDone are the verbs of units, done.
var unitDone = map[string]string{
	"stop": "stopped", "restart": "restarted", "start": "started", "reload": "reloaded", "restore": "restored", "forget": "forgotten",
}
