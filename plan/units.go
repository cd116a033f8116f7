package plan

import (
	"cmp"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
)

// Effects returns the strongest effect on each systemd unit, with the reasons of all its effects combined. The result
// is sorted by port.UnitVerbs, and then in execution order. If a unit gets several restarts or reloads, the reason says so.
func (p *Plan) Effects() []port.UnitEffect {
	effects := p.EffectsOf(func(string, port.UnitEffect, bool) bool { return true })
	counts := p.actionCounts()
	for i, e := range effects {
		if c := counts[e.Unit]; c.Restarts+c.Reloads > 1 {
			effects[i].Reason = c.Text(e.Do) + ": " + e.Reason
		}
	}
	return effects
}

// actionCounts returns how often the triggers, services and processes restart and reload each unit.
func (p *Plan) actionCounts() map[string]due.Count {
	counts := map[string]due.Count{}
	add := func(e port.UnitEffect) {
		for _, unit := range append([]string{e.Unit}, e.Along...) {
			c := counts[unit]
			c.Add(e.Do)
			counts[unit] = c
		}
	}
	for _, leaf := range p.leavesAndCleanup() {
		for _, t := range leaf.Turns {
			for _, e := range t.Units {
				if port.UnitOf(t.Sort, t.Resource) != "" && e.Todo == "" {
					add(e)
				}
			}
		}
	}
	for _, d := range p.Due {
		if d.Effect != nil && d.Effect.Unit != "" {
			add(*d.Effect)
		}
	}
	return counts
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
		for _, d := range p.Due {
			affectsUnit := d.Effect != nil && d.Effect.Unit != ""
			firesHere := d.lastLeaf() == leaf.Path && !leaf.GoesOn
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

// addDependentUnits adds to each stop, and to the restart of a process, the units that systemd takes along.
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
				isRestart := u.Do == "restart" && u.Todo == "" && u.Unit == port.UnitOf(t.Sort, t.Resource)
				if u.Do != "stop" && !isRestart {
					continue
				}
				along, err := port.TypeOf(port.UnitSort).Dependents.StopsWith(pl.Context, pl.World, u.Unit)
				pl.problems.addUncounted(err)
				if isRestart {
					along = slices.DeleteFunc(along, func(unit string) bool { return !strings.HasSuffix(unit, ".service") })
				} else {
					along = slices.DeleteFunc(along, isListed)
				}
				t.Units[i].Along = lists.AppendMissing(u.Along, along)
			}
		}
	}
}

// correctStopReasons finds the units that golem would just forget, but that another change stops, like the removal of
// their package. It gives each such unit the verb "stops", and the reason for the stop.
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
						c.Verb, c.Reason, c.VerboseReason = string(verbStops), stop.Reason, "golem no longer manages it"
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
	// Restarts and Reloads count the actions of triggers, services and processes on the unit.
	Restarts int `json:"restarts,omitempty"`
	Reloads  int `json:"reloads,omitempty"`
}

// unitsJSON groups effects by verb. No list is nil, so JSON shows [] instead of null.
func unitsJSON(effects []port.UnitEffect, counts map[string]due.Count) Units {
	byVerb := map[string][]UnitJSON{}
	for _, verb := range port.UnitVerbs {
		byVerb[verb] = []UnitJSON{}
	}
	for _, e := range effects {
		c := counts[e.Unit]
		byVerb[e.Do] = append(byVerb[e.Do], UnitJSON{validUTF8(e.Unit), string(e.Key), validUTF8(e.Reason), c.Restarts, c.Reloads})
	}
	return Units{byVerb["stop"], byVerb["restore"], byVerb["forget"], byVerb["start"], byVerb["reload"], byVerb["restart"]}
}
