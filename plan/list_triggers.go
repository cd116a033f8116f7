package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
	"golem/state"
)

// The scrolls of a host's list have one queue of triggers, which is the journal's. A plan has the triggers of the other scrolls,
// too, and fires them at the end of its run. It leaves a trigger pending for a later scroll of the run that sets it off again,
// or declares it and has changes. That scroll then answers for the earlier changes, too (docs/design/lists.md).

// listOthersTriggers adds the triggers of the host's other scrolls: the declared ones of a scroll in the run, and otherwise the applied ones.
func (pl *planner) listOthersTriggers() {
	for _, s := range pl.plan.others {
		for _, g := range pl.glyphsWithTriggers(s) {
			for _, t := range g.Triggers {
				pl.addOthersTrigger(s, g.Key, port.Trigger(t))
			}
		}
	}
}

func (pl *planner) glyphsWithTriggers(s *standing) (all []scrolls.OutlinedGlyph) {
	if s.IsInRun && !s.IsUnread {
		return s.Glyphs
	}
	for _, a := range pl.Snapshot.Applied {
		if a.Lineage != s.Name || port.KindOf(a.Glyph.Kind).Triggers == nil {
			continue
		}
		for _, own := range splitByLeaf(&a) {
			all = append(all, OutlineGlyph(own.Glyph, own.Leaf))
		}
	}
	return all
}

func (pl *planner) addOthersTrigger(s *standing, key scrolls.Key, watch port.Trigger) {
	t := Trigger{Trigger: watch, Leaf: WaveLeaf, Scroll: s.Name, Shared: true}
	if a := s.held[key]; a != nil {
		t.Glyph, t.Sort, t.Resource = a.Glyph, a.Sort, a.Resource
	} else { // the scroll has yet to apply the glyph
		kind := port.KindOf(key.Kind())
		t.Glyph = &scrolls.Glyph{Kind: kind.Name, Key: key, Attrs: scrolls.Attrs{kind.LabelAttr: key.Parts()[0]}}
		t.Sort, t.Resource, t.Left = kind.Sort, key.Parts()[0], true
	}
	all := pl.plan.Triggers
	if at := slices.IndexFunc(all, func(other Trigger) bool { return other.dueID() == t.dueID() }); at >= 0 {
		all[at].On = slices.Concat(all[at].On, t.On)
	} else {
		pl.plan.Triggers = append(all, t)
	}
}

// keyThatSetsOff returns a key whose edit in another scroll will set off a trigger, or "". This scroll changes its own keys itself.
func (pl *planner) keyThatSetsOff(s *standing, t Trigger) scrolls.Key {
	watch := triggers.Of(t.Trigger, t.Glyph)
	for _, key := range s.editedKeys() {
		if _, isOwn := pl.sourcePositions[key]; !isOwn && watch.Covers(key) {
			return key
		}
	}
	return ""
}

// laterScrollFor returns the first later scroll of the run that a trigger has to wait for, or "".
func (pl *planner) laterScrollFor(t Trigger) string {
	_, later := pl.List.Around(pl.Lineage)
	for _, o := range later {
		s := pl.plan.other(o.Name)
		if (s.Name == t.Scroll && len(s.editedKeys()) > 0) || pl.keyThatSetsOff(s, t) != "" {
			return s.Name
		}
	}
	return ""
}

// startsLater reports whether a resource is a failed unit whose trigger a later scroll sets off. That scroll may have the
// correction, and its trigger starts the unit.
func (pl *planner) startsLater(res *resource) bool {
	if len(pl.plan.others) == 0 || res.sort != port.UnitSort {
		return false
	}
	u := systemd.Cached(pl.World, res.name)
	return u != nil && u.FailedOrRetries() && slices.ContainsFunc(pl.plan.Triggers, func(t Trigger) bool {
		return t.Scroll == "" && t.Resource == res.name && pl.laterScrollFor(t) != ""
	})
}

// shareQueue takes over the triggers that other scrolls have left pending, and leaves triggers to later scrolls.
func (pl *planner) shareQueue() {
	p := pl.plan
	if len(p.others) == 0 {
		return
	}
	pl.takeOverPending()
	pl.foreseePending()
	for i, t := range p.Triggers {
		isPending := p.isCarriedOver(t.Leaf, t.Name())
		if !isPending && (t.Scroll == "" || !pl.isRequested(t)) {
			continue
		}
		later := pl.laterScrollFor(t)
		if later != "" {
			p.Triggers[i].Left = true
		} else if isOthersUnit := t.Scroll != "" && t.Sort == port.UnitSort; isOthersUnit && pl.World.Host.Systemd() {
			_, err := systemd.Find(pl.Context, pl.World, t.Resource) // so that the plan knows whether the unit runs
			pl.problems.addUncounted(err)
		}
		if at := cmp.Or(later, t.Scroll); at != "" && p.Triggers[i].Left {
			p.waitingUnits = append(p.waitingUnits, port.UnitOf(t.Sort, t.Resource))
			pl.World.Notes = append(pl.World.Notes, fmt.Sprintf("The %s of %s waits for the scroll %s, in this run.", t.Action, t.Glyph.Key, at))
		}
	}
}

// takeOverPending carries over the pending triggers of other scrolls that this scroll declares or sets off. The last scroll of a
// run also takes those that the earlier ones have left.
func (pl *planner) takeOverPending() {
	p := pl.plan
	earlier, later := pl.List.Around(pl.Lineage)
	for _, d := range pl.snap.Due {
		t := p.resolvePendingTrigger(d)
		if t == nil || p.other(d.Lineage) == nil || strings.HasPrefix(d.Name, checkPrefix) {
			continue
		}
		isLeftOver := len(later) == 0 && !pl.FollowsPlans && slices.ContainsFunc(earlier, func(o *scrolls.Outline) bool { return o.Name == d.Lineage })
		if t.Scroll == "" || isLeftOver || pl.isRequested(*t) {
			isYounger := func(own state.Due) bool { // the oldest step leads to all unproven changes, and an overdue trigger has none
				isSame := own.Leaf == t.Leaf && own.Name == t.Name()
				return isSame && d.Step > 0 && (own.Step == 0 || own.Step > d.Step)
			}
			p.LeftDue = slices.DeleteFunc(p.LeftDue, isYounger)
			pl.carryOverPending(d, t.Leaf, t.Name())
			p.TakenOver = append(p.TakenOver, d)
			putLazy(&p.pendingFrom, t.dueID(), d.Lineage)
		}
	}
}

// foreseePending carries over this scroll's triggers that an earlier scroll will leave pending, once that scroll has run.
func (pl *planner) foreseePending() {
	if !pl.FollowsPlans || len(newStanding(pl.List.Find(pl.Lineage), pl.Snapshot).editedKeys()) == 0 {
		return
	}
	earlier, _ := pl.List.Around(pl.Lineage)
	for _, o := range earlier {
		for _, t := range pl.plan.Triggers {
			if t.Scroll == "" && !t.Removed && pl.keyThatSetsOff(pl.plan.other(o.Name), t) != "" {
				pl.carryOverPending(state.Due{Lineage: o.Name}, t.Leaf, t.Name())
				putLazy(&pl.plan.pendingFrom, t.dueID(), o.Name)
			}
		}
	}
}

// AwaitsCorrection reports whether a later scroll of the run changes something that a trigger of a leaf watches.
func (p *Plan) AwaitsCorrection(leaf string) bool { return p.awaitsCorrection[leaf] }

func (pl *planner) findAwaitedCorrections() {
	if pl.plan.Empty() {
		return
	}
	for _, t := range pl.plan.Triggers {
		if t.Scroll == "" && pl.laterScrollFor(t) != "" {
			putLazy(&pl.plan.awaitsCorrection, t.Leaf, true)
		}
	}
}

// WithoutWaiting drops the findings about the units whose triggers wait for a later scroll of the run.
func (p *Plan) WithoutWaiting(findings []effect.Finding) []effect.Finding {
	return slices.DeleteFunc(findings, func(f effect.Finding) bool { return f.Unit != "" && slices.Contains(p.waitingUnits, f.Unit) })
}

// pendingReason explains a trigger that no change of this scroll sets off.
func (p *Plan) pendingReason(id due.ID) string {
	if name := p.pendingFrom[id]; name != "" {
		return "a change of the scroll " + name
	}
	return ""
}
