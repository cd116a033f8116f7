package apply

import (
	"maps"
	"slices"

	"golem/reconcilers/port/due"
	"golem/scrolls"
)

// unitActions holds, by unit, the restarts and reloads that really happened: in a recovery, a run and its rollback.
type unitActions map[string]*unitAction

type unitAction struct {
	due.Count
	reason     string // replaces the plan's reason, or is ""
	startError error  // see due.Unit
}

func (all unitActions) of(unit string) *unitAction {
	if all[unit] == nil {
		all[unit] = &unitAction{}
	}
	return all[unit]
}

// add adds the actions of a queue that is no longer used.
func (all unitActions) add(q *due.Queue) {
	for _, u := range q.Units() {
		a := all.of(u.Name)
		a.Restarts, a.Reloads, a.startError = a.Restarts+u.Restarts, a.Reloads+u.Reloads, u.StartError
	}
}

// addStarts counts the starts of units that ran before.
func (all unitActions) addStarts(units []string) {
	for _, unit := range units {
		all.of(unit).Add(due.Restart)
	}
}

func (all unitActions) explain(unit, reason string) { all.of(unit).reason = reason }

// addTo adds the counts to the entries that the plan has led to, and an entry for each other unit that golem has acted on.
// isClean is true if nothing in the run has failed or was undone.
func (all unitActions) addTo(list []UnitReport, isClean bool, secrets *scrolls.Secrets) []UnitReport {
	unplanned := " in an attempt that failed, or in an undo"
	if isClean { // as when a package of the same run brings the unit
		unplanned = "; the plan could not know this unit"
	}
	for _, unit := range slices.Sorted(maps.Keys(all)) {
		a := all[unit]
		if a.Count == (due.Count{}) && a.startError == nil {
			continue
		}
		if !slices.ContainsFunc(list, func(u UnitReport) bool { return u.Unit == unit }) {
			do := due.Restart
			if a.Restarts == 0 {
				do = due.Reload
			}
			list = append(list, UnitReport{Unit: unit, Do: do, Text: pastTense[do] + unplanned})
		}
		last := len(list) - 1
		for list[last].Unit != unit {
			last--
		}
		a.describe(&list[last], secrets)
	}
	return list
}

func (a *unitAction) describe(u *UnitReport, secrets *scrolls.Secrets) {
	u.Restarts, u.Reloads = a.Restarts, a.Reloads
	times := ""
	if a.Restarts+a.Reloads > 1 {
		times = " (" + a.Text(u.Do) + ")"
	}
	switch {
	case a.startError != nil:
		u.Text = "it went down with a unit that it needs, and did not start again: " + secrets.RedactMessage(firstLineOf(a.startError))
	case a.reason != "":
		u.Text = pastTense[u.Do] + times + ": " + a.reason
	default:
		u.Text += times
	}
}
