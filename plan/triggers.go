package plan

import (
	"encoding/json"
	"slices"
	"strings"

	"golem/internal/triggers"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Trigger is a port.Trigger together with the glyph, leaf and resource that it belongs to.
type Trigger struct {
	port.Trigger
	Leaf           string
	Glyph          *scrolls.Glyph
	Sort, Resource string
	// Left is true if the glyph is excluded from the run. The trigger can become pending, but does not fire.
	Left bool
	// Shared is true if several leaves share the glyph's key, so Name alone may not be unique.
	Shared bool
	// Removed is true if the trigger fires although its glyph is removed.
	Removed bool

	// checkingLeaves is used if several leaves declare the same recursive directory. It lists the selected leaves that
	// have their own "check" trigger for the directory. A change in such a leaf sets off only that leaf's trigger.
	checkingLeaves map[string]bool
}

// ID identifies the trigger within its plan.
func (t Trigger) ID() string {
	if t.Shared {
		return string(state.Slot(scrolls.Key(t.Name()), t.Leaf))
	}
	return t.Name()
}

// Name identifies the trigger within its leaf, in the journal and in JSON.
func (t Trigger) Name() string { return string(t.Glyph.Key) + " " + t.Action }

// Calls reports whether a step's change to one glyph sets off the trigger. It knows only the glyph's own path; IsCalledBy
// also knows where links led the step, and which files of an archive changed.
func (t Trigger) Calls(part state.StepGlyph) bool { return t.isCalledByPart(&state.Step{}, part) }

// IsCalledBy reports whether a step sets off the trigger.
func (t Trigger) IsCalledBy(s *state.Step) bool {
	return slices.ContainsFunc(s.Glyphs, func(part state.StepGlyph) bool { return t.isCalledByPart(s, part) })
}

func (t Trigger) isCalledByPart(s *state.Step, part state.StepGlyph) bool {
	isCheckedElsewhere := part.Leaf != t.Leaf && t.checkingLeaves[part.Leaf]
	return !isCheckedElsewhere && part.Key != t.Glyph.Key && triggers.Of(t.Trigger, t.Glyph).IsFiredBy(s, part)
}

// A Due is a trigger that the run has to fire.
type Due struct {
	Trigger
	// Because lists the keys whose change in this run sets off the trigger. Causes from earlier runs are not listed.
	Because []scrolls.Key
	// Late is true if the trigger fires at the end of the run instead of the end of its leaf.
	Late bool
	// Effect is the predicted effect of firing, or nil if there is none.
	Effect *port.UnitEffect

	firstCause string // the description of the command Because[0], or ""
}

// listTriggers collects the triggers of declared glyphs, and of applied glyphs that are excluded from the run. It then
// calls listRemovedTriggers.
func (pl *planner) listTriggers() {
	for _, g := range pl.allGlyphs {
		if reconcilers.KindOf(g.Kind).Triggers == nil {
			continue
		}
		leaf, resource := g.Leaf, pl.locations[g].Resource
		if was, inForce := pl.applied[g.Key]; inForce && !pl.selection.Has(g.Key) {
			leaf, resource = was.Leaf, was.Resource
		}
		if k := pl.plan.sharedKeys[g.Key]; k == nil {
			pl.addTriggers(g, leaf, resource)
		} else {
			pl.addDeclaredTriggers(k, g)
		}
	}
	for i := range pl.snap.Applied {
		was := &pl.snap.Applied[i]
		switch k := pl.plan.sharedKeys[was.Key]; {
		case was.Lineage != pl.Lineage:
		case k != nil && !k.isRemoved():
			pl.addUndeclaredTriggers(k)
		case pl.newVersions[i] != nil:
		case !pl.selection.Has(was.Key):
			pl.addTriggers(was.Glyph, was.Leaf, was.Resource)
		}
	}
	pl.listRemovedTriggers()
}

func (pl *planner) newTrigger(t port.Trigger, leaf string, g *scrolls.Glyph, resource string) Trigger {
	return Trigger{Trigger: t, Leaf: leaf, Glyph: g, Sort: reconcilers.FormOf(g).Sort, Resource: resource, Left: !pl.selection.Has(g.Key)}
}

func (pl *planner) addTriggers(g *scrolls.Glyph, leaf, resource string) {
	for _, t := range reconcilers.Triggers(g) {
		pl.plan.Triggers = append(pl.plan.Triggers, pl.newTrigger(t, leaf, g, resource))
	}
}

// loadPending maps the triggers and checks that earlier runs left pending to the current scroll. A trigger is matched
// even if its glyph moved to another leaf, and a check even if its leaf was renamed.
func (pl *planner) loadPending() {
	for _, d := range pl.snap.Due {
		if d.Lineage != pl.Lineage {
			continue
		}
		if !strings.HasPrefix(d.Name, checkPrefix) {
			if t := pl.plan.resolvePendingTrigger(d); t != nil {
				pl.carryOverPending(d, t.Leaf, t.Name())
				pl.pendingTriggers[t.ID()] = &Due{Trigger: *t}
			} else if pl.selection != nil {
				pl.carryOverPending(d, d.Leaf, d.Name) // only a run of the whole scroll may drop an undeclared trigger
			} else if t := triggerOfRemovedGlyph(d); t != nil {
				pl.plan.Triggers = append(pl.plan.Triggers, *t)
				pl.carryOverPending(d, t.Leaf, d.Name)
				pl.pendingTriggers[d.Name] = &Due{Trigger: *t}
			}
			continue
		}
		matches := pl.resolvePendingCheck(d)
		if pl.selection != nil && (len(matches) == 0 || slices.ContainsFunc(matches, func(c Check) bool { return c.Left })) {
			pl.carryOverPending(d, d.Leaf, d.Name)
			continue
		}
		for _, c := range matches {
			pl.carryOverPending(d, c.Leaf, c.Name())
		}
	}
}

// A dueBody is the state.Due.Body of a trigger whose glyph a rollback removes.
type dueBody struct {
	Glyph    *scrolls.Glyph `json:"glyph"`
	Resource string         `json:"resource"`
}

// DueBody returns the data with which a later run can fire t if this run ends early; nil if t's name is enough.
func (t Trigger) DueBody() json.RawMessage {
	if !t.Removed || t.firesOnUndeclare() {
		return nil
	}
	return host.Encode(dueBody{t.Glyph, t.Resource})
}

// triggerOfRemovedGlyph rebuilds a pending trigger, after an earlier run removed the glyph but ended before firing the
// trigger. It returns nil unless the trigger still fires after that removal.
func triggerOfRemovedGlyph(d state.Due) *Trigger {
	i := strings.LastIndexByte(d.Name, ' ')
	key, trigger := scrolls.Key(d.Name[:max(i, 0)]), port.Trigger{Action: d.Name[i+1:]}
	kind := reconcilers.KindOf(key.Kind())
	var body dueBody
	switch {
	case kind == nil:
	case json.Unmarshal(d.Body, &body) == nil && body.Glyph != nil:
		return new(removedTrigger(trigger, WaveLeaf, body.Glyph, body.Resource))
	case len(key.Parts()) == 1:
		g := &scrolls.Glyph{Kind: kind.Name, Key: key, Attrs: scrolls.Attrs{kind.LabelAttr: key.Parts()[0]}}
		if t := removedTrigger(trigger, WaveLeaf, g, key.Parts()[0]); t.firesOnUndeclare() {
			return &t
		}
	}
	return nil
}

func (pl *planner) carryOverPending(d state.Due, leaf, name string) {
	if !pl.plan.isCarriedOver(leaf, name) {
		d.Leaf, d.Name = leaf, name
		pl.plan.LeftDue = append(pl.plan.LeftDue, d)
	}
}

// isCarriedOver reports whether an earlier run left the trigger or check pending.
func (p *Plan) isCarriedOver(leaf, name string) bool {
	return slices.ContainsFunc(p.LeftDue, func(d state.Due) bool { return d.Leaf == leaf && d.Name == name })
}

// Trigger returns the trigger in p.Triggers that has the given ID, or nil.
func (p *Plan) Trigger(id string) *Trigger {
	if i := slices.IndexFunc(p.Triggers, func(t Trigger) bool { return (!t.Shared || strings.Contains(id, t.Leaf)) && t.ID() == id }); i >= 0 {
		return &p.Triggers[i]
	}
	return nil
}

// resolvePendingTrigger returns the declared trigger that matches a pending one in the journal, or nil. It prefers a
// trigger in the same leaf.
func (p *Plan) resolvePendingTrigger(d state.Due) (match *Trigger) {
	for i, t := range p.Triggers {
		hasName := t.Name() == d.Name || string(t.Glyph.MovedFrom)+" "+t.Action == d.Name
		if hasName && (match == nil || t.Leaf == d.Leaf) {
			match = &p.Triggers[i]
		}
	}
	return match
}

// updatePendingTriggers marks the triggers that t sets off as pending, and clears those that t makes unnecessary.
func (pl *planner) updatePendingTriggers(t *port.Turn) {
	if t.Step == nil {
		return
	}
	for _, part := range t.Step.Glyphs {
		for name, d := range pl.pendingTriggers {
			if t.ReadsChanges && d.Glyph.Key == part.Key {
				delete(pl.pendingTriggers, name)
			}
		}
		for _, trigger := range pl.plan.Triggers {
			if trigger.isCalledByPart(t.Step, part) {
				pl.markPending(trigger, part.Key)
			}
		}
	}
}

// Firing selects the triggers for the end of leaf, or for the end of the run if late is set. The due callback reports
// whether a trigger ID is pending.
//
// The first result lists the triggers to fire, in source order, including those that an earlier one will set off (see
// Followers). The second lists the triggers that can be skipped because their unit restarts anyway.
func Firing(triggers []Trigger, due func(name string) bool, leaf string, late bool) (fire, met []Trigger) {
	here := func(t Trigger) bool { return !t.Left && (late || t.Leaf == leaf) }
	fires := func(t Trigger) bool { return here(t) && due(t.ID()) }
	for _, t := range triggers {
		if isFollower := here(t) && slices.ContainsFunc(fire, t.isTriggeredBy); !fires(t) && !isFollower {
			continue
		}
		restarts := func(o Trigger) bool {
			isSameUnit := o.Sort == t.Sort && o.Resource == t.Resource
			return isSameUnit && o.Action == "restart" && fires(o)
		}
		if t.Action != "restart" && slices.ContainsFunc(triggers, restarts) {
			met = append(met, t)
		} else {
			fire = append(fire, t)
		}
	}
	return fire, met
}

// Firing calls [Firing] with the plan's triggers.
func (p *Plan) Firing(due func(name string) bool, leaf string, late bool) (fire, met []Trigger) {
	return Firing(p.Triggers, due, leaf, late)
}

// FiringBefore returns the pending triggers of command glyphs that must fire before the given turns, instead of at the
// leaf's end. A command runs early if a turn starts a unit that watches it and is declared below it, so that the unit
// starts with the command's result. If an early command watches another pending command, the watched one runs first.
func (p *Plan) FiringBefore(due func(name string) bool, leaf string, turns ...*port.Turn) []Trigger {
	var starting []scrolls.Key
	for _, t := range turns {
		if t.ReadsChanges && t.Step != nil {
			for _, part := range t.Step.Glyphs {
				starting = append(starting, part.Key)
			}
		}
	}
	if len(starting) == 0 {
		return nil
	}
	fire, _ := p.Firing(due, leaf, false)
	var before []Trigger
	for _, command := range slices.Backward(fire) {
		if !command.runsCommand() || !due(command.ID()) { // a chained trigger that is not pending yet waits for the leaf's end
			continue
		}
		at := slices.IndexFunc(p.Triggers, func(t Trigger) bool { return t.Glyph == command.Glyph })
		unitNeedsIt := slices.ContainsFunc(p.Triggers[at+1:], func(t Trigger) bool {
			unitStarts := t.Leaf == leaf && !t.runsCommand() && slices.Contains(starting, t.Glyph.Key)
			return unitStarts && t.Matches(command.Glyph.Key)
		})
		if unitNeedsIt || slices.ContainsFunc(before, func(t Trigger) bool { return t.isTriggeredBy(command) }) {
			before = slices.Insert(before, 0, command)
		}
	}
	return before
}

// runsCommand reports whether the trigger reruns a command glyph, rather than acting on a unit or a directory.
func (t Trigger) runsCommand() bool { return t.Action == "run" }

// startsProgram reports whether the trigger runs an external program, whose effects a plan cannot predict. That is true
// of every action except "check", which rechecks a recursive directory.
func (t Trigger) startsProgram() bool { return t.Action != "check" }

func (pl *planner) isPending(name string) bool { return pl.pendingTriggers[name] != nil }

// schedulePendingTriggers schedules the triggers that fire at the end of leaf, or of the run if late is set.
func (pl *planner) schedulePendingTriggers(leaf string, late bool) {
	fire, met := pl.plan.Firing(pl.isPending, leaf, late)
	pl.scheduleTriggers(fire, late)
	for _, t := range met {
		delete(pl.pendingTriggers, t.ID())
	}
}

// scheduleTriggers appends the triggers to Plan.Due, with their predicted effects.
func (pl *planner) scheduleTriggers(fire []Trigger, late bool) {
	pl.World.AfterPrograms = pl.World.AfterPrograms || slices.ContainsFunc(fire, Trigger.startsProgram)
	for _, t := range fire {
		d := pl.pendingTriggers[t.ID()]
		delete(pl.pendingTriggers, t.ID())
		for _, follower := range pl.plan.Followers(t) {
			// A command glyph that several leaves share may run in each leaf; list it as a cause only once.
			if due := pl.pendingTriggers[follower.ID()]; due == nil || !slices.Contains(due.Because, t.Glyph.Key) {
				pl.markPending(follower, t.Glyph.Key)
			}
		}
		effect, err := reconcilers.Reconcilers[t.Sort].(port.Firer).Foretell(pl.World, t.Glyph, t.Resource, t.Action)
		if err != nil {
			pl.problems.addUncounted(err)
			return
		}
		if effect == nil && t.Removed {
			continue
		}
		if d.Late, d.Effect = late, effect; effect != nil {
			effect.Key, effect.Reason = t.Glyph.Key, port.JoinReasons(d.reason(), effect.Reason)
		}
		pl.plan.Due = append(pl.plan.Due, *d)
	}
}

func (d *Due) reason() string {
	switch n := len(d.Because); n {
	case 0:
		return "pending since an earlier run"
	case 1:
		if d.firstCause != "" {
			return `after "` + d.firstCause + `"`
		}
		return string(d.Because[0]) + " changes"
	default:
		return string(d.Because[0]) + " and " + Count(n-1, "other changes", "others change")
	}
}
