package plan

import (
	"cmp"
	"errors"
	"slices"

	"golem/reconcilers"
	"golem/reconcilers/port"
)

// Effects lists what becomes of each unit, the strongest thing that happens to it, in the order of
// port.UnitVerbs and then of the run. Its reason tells all of it.
func (p *Plan) Effects() []port.UnitEffect {
	return p.EffectsOf(func(string, port.UnitEffect, bool) bool { return true })
}

// EffectsOf is Effects of those that came about. It asks for each with its leaf, or WaveLeaf, and whether a
// trigger has the effect.
func (p *Plan) EffectsOf(came func(leaf string, u port.UnitEffect, fired bool) bool) []port.UnitEffect {
	return p.EffectsWith(nil, came)
}

// EffectsWith is EffectsOf for a run that took other turns in place of some planned ones.
func (p *Plan) EffectsWith(instead map[*port.Turn]*port.Turn, came func(leaf string, u port.UnitEffect, fired bool) bool) []port.UnitEffect {
	var all []unitEffect
	for _, leaf := range p.stages() {
		for _, t := range leaf.Turns {
			for _, u := range cmp.Or(instead[t], t).Units {
				if came(leaf.Path, u, false) {
					all = append(all, effectOf(u))
				}
			}
		}
		late := leaf.Path == WaveLeaf
		for _, d := range p.Due {
			if d.Effect != nil && d.Effect.Unit != "" && d.Late == late && (late || d.Leaf == leaf.Path && !leaf.GoesOn) && came(d.Leaf, *d.Effect, true) {
				all = append(all, effectOf(*d.Effect, d.reason()))
			}
		}
	}
	for _, e := range all {
		for _, unit := range e.Along {
			along := e.UnitEffect
			along.Unit, along.Done, along.Reason = unit, "", "it follows "+e.Unit+": "+e.Reason
			all = append(all, effectOf(along, e.covers...))
		}
	}
	return strongest(all)
}

// A unitEffect is an effect with the parts of its reason, so that merged effects name each part once.
type unitEffect struct {
	port.UnitEffect
	reasons []string // of the effects that were merged into it
	covers  []string // those reasons, and the shorter ones that they include
}

// effectOf returns an effect whose reason includes some shorter reasons.
func effectOf(e port.UnitEffect, includes ...string) unitEffect {
	return unitEffect{e, []string{e.Reason}, append([]string{e.Reason}, includes...)}
}

// addReasons adds those reasons of another effect that the effect does not cover yet.
func (e *unitEffect) addReasons(other unitEffect) {
	for _, reason := range other.reasons {
		if !slices.Contains(e.covers, reason) {
			e.reasons = append(e.reasons, reason)
		}
	}
	e.covers = append(e.covers, other.covers...)
}

// strongest leaves one effect for each unit.
func strongest(all []unitEffect) []port.UnitEffect {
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
		leftAlone := e.Do == "forget" && was.Do != "forget"                 // by one glyph, and not by the other
		moot := e.Do == "reload" && (was.Do == "stop" || was.Do == "start") // it reads its files anyway, or never
		if !leftAlone && !moot {
			was.addReasons(e)
		}
		was.Todo = cmp.Or(was.Todo, e.Todo)
		merged[i] = was
	}
	var units []port.UnitEffect
	for _, e := range merged {
		if e.Do != "stop" { // of one that stops, there is nothing left to do
			e.reasons = append(e.reasons, e.Todo)
		}
		e.Reason = port.JoinReasons(e.reasons...)
		units = append(units, e.UnitEffect)
	}
	slices.SortStableFunc(units, func(a, b port.UnitEffect) int { return rank(a.Do) - rank(b.Do) })
	return units
}

// tellDependents adds to each unit that the run stops, for whatever kind, the units that systemd stops with it.
func (m *maker) tellDependents() {
	effects := m.plan.Effects()
	told := func(unit string) bool {
		return slices.ContainsFunc(effects, func(e port.UnitEffect) bool {
			return e.Unit == unit && slices.Contains([]string{"stop", "restart", "start"}, e.Do)
		})
	}
	for _, leaf := range m.plan.stages() {
		for _, t := range leaf.Turns {
			for i, u := range t.Units {
				if u.Do != "stop" {
					continue
				}
				along, err := reconcilers.StopsWith(m.Context, m.World, u.Unit)
				m.failed = errors.Join(m.failed, err)
				t.Units[i].Along = append(u.Along, slices.DeleteFunc(along, told)...)
			}
		}
	}
}

// retell corrects what is said of units that a glyph lets go of, and that stop all the same with their package.
func (m *maker) retell() {
	stops := map[string]port.UnitEffect{}
	for _, e := range m.plan.Effects() {
		if e.Do == "stop" {
			stops[e.Unit] = e
		}
	}
	for _, leaf := range m.plan.Leaves {
		for _, t := range leaf.Turns {
			for _, u := range t.Units {
				stop, ok := stops[u.Unit]
				if !ok || u.Do != "forget" || stop.Key == u.Key {
					continue
				}
				for i := range t.Changes {
					if c := &t.Changes[i]; c.Key == u.Key && c.Effect == port.EffectForget {
						c.Reason = "golem no longer manages it; " + stop.Reason
					}
				}
			}
		}
	}
}

// Units are the systemd units of a run, by what becomes of them.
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

// unitsJSON sorts effects into their lists; every list is there.
func unitsJSON(effects []port.UnitEffect) Units {
	lists := map[string][]UnitJSON{}
	for _, verb := range port.UnitVerbs {
		lists[verb] = []UnitJSON{}
	}
	for _, e := range effects {
		lists[e.Do] = append(lists[e.Do], UnitJSON{valid(e.Unit), string(e.Key), valid(e.Reason)})
	}
	return Units{lists["stop"], lists["restore"], lists["forget"], lists["start"], lists["reload"], lists["restart"]}
}
