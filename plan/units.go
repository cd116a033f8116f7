package plan

import (
	"cmp"
	"slices"

	"golem/reconcilers"
	"golem/reconcilers/port"
)

// Effects returns the strongest effect on each systemd unit, with the reasons of all its effects combined. The result
// is sorted by port.UnitVerbs, and then in execution order.
func (p *Plan) Effects() []port.UnitEffect {
	return p.EffectsOf(func(string, port.UnitEffect, bool) bool { return true })
}

// EffectsOf is like Effects, but includes only the effects for which the happened callback returns true. The callback
// receives the effect's leaf (or WaveLeaf), and whether a trigger causes the effect.
func (p *Plan) EffectsOf(happened func(leaf string, u port.UnitEffect, fired bool) bool) []port.UnitEffect {
	return p.EffectsWith(nil, happened)
}

// EffectsWith is like EffectsOf, but takes a map from planned turns to the turns that the run executed in their place.
func (p *Plan) EffectsWith(instead map[*port.Turn]*port.Turn, happened func(leaf string, u port.UnitEffect, fired bool) bool) []port.UnitEffect {
	var all []unitEffect
	for _, leaf := range p.leavesAndCleanup() {
		for _, t := range leaf.Turns {
			for _, u := range cmp.Or(instead[t], t).Units {
				if happened(leaf.Path, u, false) {
					all = append(all, newUnitEffect(u))
				}
			}
		}
		late := leaf.Path == WaveLeaf
		for _, d := range p.Due {
			affectsUnit := d.Effect != nil && d.Effect.Unit != ""
			firesHere := d.Late == late && (late || (d.Leaf == leaf.Path && !leaf.GoesOn))
			if affectsUnit && firesHere && happened(d.Leaf, *d.Effect, true) {
				all = append(all, newUnitEffect(*d.Effect, d.reason()))
			}
		}
	}
	for _, e := range all {
		for _, unit := range e.Along {
			along := e.UnitEffect
			along.Unit, along.Done, along.Reason = unit, "", "it follows "+e.Unit+": "+e.Reason
			all = append(all, newUnitEffect(along, e.coveredReasons...))
		}
	}
	return mergeEffectsByUnit(all)
}

// A unitEffect is a port.UnitEffect that tracks its reasons separately, so that merging effects repeats none.
type unitEffect struct {
	port.UnitEffect
	reasons        []string // one for each merged effect
	coveredReasons []string // the entries of reasons, and the shorter reasons that they contain
}

// newUnitEffect wraps e. The further arguments are reasons that e.Reason already contains, so merging skips them.
func newUnitEffect(e port.UnitEffect, includes ...string) unitEffect {
	return unitEffect{e, []string{e.Reason}, append([]string{e.Reason}, includes...)}
}

// addReasons appends the reasons of other that e does not already mention.
func (e *unitEffect) addReasons(other unitEffect) {
	for _, reason := range other.reasons {
		if !slices.Contains(e.coveredReasons, reason) {
			e.reasons = append(e.reasons, reason)
		}
	}
	e.coveredReasons = append(e.coveredReasons, other.coveredReasons...)
}

// mergeEffectsByUnit keeps the strongest effect on each unit (the first in port.UnitVerbs), and adds to it the reasons
// of the weaker effects that still matter.
func mergeEffectsByUnit(all []unitEffect) []port.UnitEffect {
	rank := func(do string) int { return slices.Index(port.UnitVerbs, do) }
	var merged []unitEffect
	for _, e := range all {
		i := slices.IndexFunc(merged, func(u unitEffect) bool { return u.Unit == e.Unit })
		if i < 0 {
			merged = append(merged, e)
			continue
		}
		was := merged[i]
		if rank(e.Do) < rank(was.Do) {
			was, e = e, was
		}
		leftAlone := e.Do == "forget" && was.Do != "forget"                 // one glyph forgets the unit, but another acts on it
		moot := e.Do == "reload" && (was.Do == "stop" || was.Do == "start") // a reload is pointless if the unit starts or stops
		if !leftAlone && !moot {
			was.addReasons(e)
		}
		was.Todo = cmp.Or(was.Todo, e.Todo)
		merged[i] = was
	}
	var units []port.UnitEffect
	for _, e := range merged {
		if e.Do != "stop" { // a stopped unit needs no follow-up by the user
			e.reasons = append(e.reasons, e.Todo)
		}
		e.Reason = port.JoinReasons(e.reasons...)
		units = append(units, e.UnitEffect)
	}
	slices.SortStableFunc(units, func(a, b port.UnitEffect) int { return rank(a.Do) - rank(b.Do) })
	return units
}

// addDependentUnits adds to each stop effect the units that systemd stops along with it.
func (pl *planner) addDependentUnits() {
	effects := pl.plan.Effects()
	isListed := func(unit string) bool {
		return slices.ContainsFunc(effects, func(e port.UnitEffect) bool {
			return e.Unit == unit && slices.Contains([]string{"stop", "restart", "start"}, e.Do)
		})
	}
	for _, leaf := range pl.plan.leavesAndCleanup() {
		for _, t := range leaf.Turns {
			for i, u := range t.Units {
				if u.Do != "stop" {
					continue
				}
				along, err := reconcilers.StopsWith(pl.Context, pl.World, u.Unit)
				pl.problems.addUncounted(err)
				t.Units[i].Along = append(u.Along, slices.DeleteFunc(along, isListed)...)
			}
		}
	}
}

// correctStopReasons finds the units that golem would just forget, but that another change stops, like the removal of
// their package. It rewrites the reason shown for each such unit to mention the stop.
func (pl *planner) correctStopReasons() {
	stops := map[string]port.UnitEffect{}
	for _, e := range pl.plan.Effects() {
		if e.Do == "stop" {
			stops[e.Unit] = e
		}
	}
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			for _, u := range t.Units {
				stop, ok := stops[u.Unit]
				if !ok || u.Do != "forget" || stop.Key == u.Key {
					continue
				}
				for i := range t.Changes {
					if c := &t.Changes[i]; c.Key == u.Key && c.Effect == port.EffectForget {
						c.Reason, c.VerboseReason = "it stops in this run", "golem no longer manages it; "+stop.Reason
					}
				}
			}
		}
	}
}

// Units lists the systemd units that a run affects, grouped by effect.
type Units struct {
	Stop    []UnitJSON `json:"stop"`
	Restore []UnitJSON `json:"restore"`
	Forget  []UnitJSON `json:"forget"`
	Start   []UnitJSON `json:"start"`
	Reload  []UnitJSON `json:"reload"`
	Restart []UnitJSON `json:"restart"`
}

// UnitJSON is one unit in Units.
type UnitJSON struct {
	Unit   string `json:"unit"`
	Key    string `json:"key"`
	Reason string `json:"reason"`
}

// unitsJSON groups effects by verb. No list is nil, so JSON shows [] instead of null.
func unitsJSON(effects []port.UnitEffect) Units {
	lists := map[string][]UnitJSON{}
	for _, verb := range port.UnitVerbs {
		lists[verb] = []UnitJSON{}
	}
	for _, e := range effects {
		lists[e.Do] = append(lists[e.Do], UnitJSON{validUTF8(e.Unit), string(e.Key), validUTF8(e.Reason)})
	}
	return Units{lists["stop"], lists["restore"], lists["forget"], lists["start"], lists["reload"], lists["restart"]}
}
