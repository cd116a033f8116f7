package plan

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/port/triggers"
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
	// IsInferred is true if the scroll does not have the trigger; see infer.go.
	IsInferred bool
	// Scroll names the other scroll of the host that declares the trigger, or is ""; see list_triggers.go.
	Scroll string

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
	// Serves lists the triggers that this one action serves, in whichever leaf. If one of them is a restart, so is Action.
	Serves []due.ID
	// SharedBy lists the consecutive leaves that share the action, which follows the last of them. It is nil for one leaf.
	SharedBy []string

	firstCause string               // the description of the command Because[0], or ""
	whyPending string               // set if another scroll has left the trigger pending
	isCause    map[scrolls.Key]bool // the keys in Because
}

// lastLeaf returns the leaf at whose end the trigger fires.
func (d *Due) lastLeaf() string {
	switch {
	case d.Late:
		return WaveLeaf
	case len(d.SharedBy) > 0:
		return d.SharedBy[len(d.SharedBy)-1]
	}
	return d.Leaf
}

// listTriggers collects the triggers of declared glyphs, and of applied glyphs that are excluded from the run. It then
// calls listRemovedTriggers.
func (pl *planner) listTriggers() {
	for _, g := range pl.allGlyphs {
		if port.KindOf(g.Kind).Triggers == nil {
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
	return Trigger{Trigger: t, Leaf: leaf, Glyph: g, Sort: port.FormOf(g).Sort, Resource: resource, Left: !pl.selection.Has(g.Key)}
}

func (pl *planner) addTriggers(g *scrolls.Glyph, leaf, resource string) {
	for _, t := range port.TriggersOf(g) {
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
			pl.restoreInferred(d)
			if t := pl.plan.resolvePendingTrigger(d); t != nil {
				pl.carryOverPending(d, t.Leaf, t.Name())
			} else if pl.selection != nil {
				pl.carryOverPending(d, d.Leaf, d.Name) // only a run of the whole scroll may drop an undeclared trigger
			} else if t := triggerOfRemovedGlyph(d); t != nil {
				pl.plan.Triggers = append(pl.plan.Triggers, *t)
				pl.carryOverPending(d, t.Leaf, d.Name)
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

// A dueBody is the state.Due.Body of a trigger.
type dueBody struct {
	// Glyph and Resource are set if a rollback removes the trigger's glyph. An inferred trigger has Resource, too.
	Glyph    *scrolls.Glyph `json:"glyph,omitempty"`
	Resource string         `json:"resource,omitempty"`
	WasLive  bool           `json:"was_live,omitempty"`
	Inferred *inferredBody  `json:"inferred,omitempty"`
}

// An inferredBody has the parts of an inferred trigger that a written one has in its scroll.
type inferredBody struct {
	Action string   `json:"action"`
	On     []string `json:"on"`
}

// DueBody returns the data that a later run needs for t if this run ends early; nil if t's name is enough. See WasLive.
func (t Trigger) DueBody(isLive bool) json.RawMessage {
	body := dueBody{WasLive: isLive}
	if t.Removed && !t.firesOnUndeclare() {
		body.Glyph, body.Resource = t.Glyph, t.Resource
	}
	if t.IsInferred {
		body.Resource, body.Inferred = t.Resource, &inferredBody{t.Action, t.On}
	}
	if body == (dueBody{}) {
		return nil
	}
	return host.Encode(body)
}

// triggerOfRemovedGlyph rebuilds a pending trigger, after an earlier run removed the glyph but ended before firing the
// trigger. It returns nil unless the trigger still fires after that removal.
func triggerOfRemovedGlyph(d state.Due) *Trigger {
	i := strings.LastIndexByte(d.Name, ' ')
	key, trigger := scrolls.Key(d.Name[:max(i, 0)]), port.Trigger{Action: d.Name[i+1:]}
	kind := port.KindOf(key.Kind())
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
		if isBetter := match == nil || (t.Leaf == d.Leaf && t.Scroll == ""); hasName && isBetter {
			match = &p.Triggers[i]
		}
	}
	return match
}

// runsCommand reports whether the trigger reruns a command glyph, rather than acting on a unit or a directory.
func (t Trigger) runsCommand() bool { return t.Action == "run" }

// startsProgram reports whether the trigger runs an external program, whose effects a plan cannot predict. That is true
// of every action except "check", which rechecks a recursive directory.
func (t Trigger) startsProgram() bool { return t.Action != "check" }

func (d *Due) reason() string {
	switch n := len(d.Because); n {
	case 0:
		return cmp.Or(d.whyPending, "pending since an earlier run")
	case 1:
		if d.firstCause != "" {
			return `after "` + d.firstCause + `"`
		}
		return string(d.Because[0]) + " changes"
	default:
		return string(d.Because[0]) + " and " + Count(n-1, "other change", "others change")
	}
}
