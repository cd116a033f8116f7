package plan

import (
	"errors"
	"slices"
	"strings"

	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Trigger is one trigger of a declared glyph, and where it stands.
type Trigger struct {
	port.Trigger
	Leaf           string
	Glyph          *scrolls.Glyph
	Sort, Resource string
	// Left says that its glyph is left out of the run: the trigger becomes due, but does not fire.
	Left bool
	// Shared says that other leaves may have a trigger of the same name.
	Shared bool

	// checkedIn has the leaves of the run that check the same recursive directory. Each of them sees to its own changes.
	checkedIn map[string]bool
}

// ID tells a trigger from all others of its plan.
func (t Trigger) ID() string {
	if t.Shared {
		return string(state.Slot(scrolls.Key(t.Name()), t.Leaf))
	}
	return t.Name()
}

// Name is how the journal and JSON call a trigger in its leaf.
func (t Trigger) Name() string { return string(t.Glyph.Key) + " " + t.Action }

// Calls says whether a step's part makes the trigger due.
func (t Trigger) Calls(part state.StepGlyph) bool {
	noticed := part.Changed && !part.Unnoticed
	isCheckedElsewhere := part.Leaf != t.Leaf && t.checkedIn[part.Leaf]
	return noticed && !isCheckedElsewhere && part.Key != t.Glyph.Key && t.Matches(part.Key)
}

// A Due is a trigger that the run has to fire.
type Due struct {
	Trigger
	// Because lists the keys that change; none for a trigger that is due since an earlier run.
	Because []scrolls.Key
	// Late says that it fires at the end of the run, not of its leaf's turn.
	Late bool
	// Effect is what it will do; nil for nothing.
	Effect *port.UnitEffect
}

// triggers lists the scroll's triggers, and those of what is in force and left out. Those of a glyph that
// goes belong to the last wave.
func (m *maker) triggers() {
	resources := map[string]bool{} // of sorts that fire last
	for _, g := range m.all {
		if reconcilers.KindOf(g.Kind).Triggers == nil {
			continue
		}
		leaf, resource := g.Leaf, m.spots[g].Resource
		if was, inForce := m.own[g.Key]; inForce && !m.picks.Has(g.Key) {
			leaf, resource = was.Leaf, was.Resource
		}
		if k := m.plan.shared[g.Key]; k == nil {
			m.trigger(g, leaf, resource)
		} else {
			m.declaredTriggers(k, g)
		}
		if reconcilers.FiresLast(g) {
			resources[host.RecordKey(reconcilers.FormOf(g).Sort, resource)] = true
		}
	}
	for i := range m.snap.Applied {
		was := &m.snap.Applied[i]
		switch k := m.plan.shared[was.Key]; {
		case was.Lineage != m.Lineage:
		case k != nil && !k.goes():
			m.undeclaredTriggers(k)
		case m.successors[i] != nil:
		case !m.picks.Has(was.Key):
			m.trigger(was.Glyph, was.Leaf, was.Resource)
		case reconcilers.FiresLast(was.Glyph) && !resources[host.RecordKey(was.Sort, was.Resource)]:
			m.trigger(was.Glyph, WaveLeaf, was.Resource)
		}
	}
}

func (m *maker) trigger(g *scrolls.Glyph, leaf, resource string) {
	for _, t := range reconcilers.Triggers(g) {
		m.plan.Triggers = append(m.plan.Triggers, Trigger{t, leaf, g, reconcilers.FormOf(g).Sort, resource, !m.picks.Has(g.Key), false, nil})
	}
}

// recallDue takes up what earlier runs left due, as the scroll now has it: a trigger is its glyph's,
// wherever that stands, and a check its leaf's.
func (m *maker) recallDue() {
	for _, d := range m.snap.Due {
		if d.Lineage != m.Lineage {
			continue
		}
		if !strings.HasPrefix(d.Name, checkPrefix) {
			if t := m.plan.heirOf(d); t != nil {
				m.leaveDue(d, t.Leaf, t.Name())
				m.due[t.ID()] = &Due{Trigger: *t}
			} else if m.picks != nil {
				m.leaveDue(d, d.Leaf, d.Name) // a run that is about everything clears it
			} else if t := orphan(d.Name); t != nil {
				m.plan.Triggers = append(m.plan.Triggers, *t)
				m.leaveDue(d, t.Leaf, d.Name)
				m.due[d.Name] = &Due{Trigger: *t}
			}
			continue
		}
		heirs := m.heirs(d)
		if m.picks != nil && (len(heirs) == 0 || slices.ContainsFunc(heirs, func(c Check) bool { return c.Left })) {
			m.leaveDue(d, d.Leaf, d.Name)
			continue
		}
		for _, c := range heirs {
			m.leaveDue(d, c.Leaf, c.Name())
		}
	}
}

// orphan is the last trigger of a glyph that went in an earlier run, which came to its end before the trigger
// fired; nil where nothing is left to fire.
func orphan(name string) *Trigger {
	i := strings.LastIndexByte(name, ' ')
	key := scrolls.Key(name[:max(i, 0)])
	kind := reconcilers.KindOf(key.Kind())
	if kind == nil || len(key.Parts()) != 1 {
		return nil
	}
	g := &scrolls.Glyph{Kind: kind.Name, Key: key, Attrs: scrolls.Attrs{kind.LabelAttr: key.Parts()[0]}}
	if !reconcilers.FiresLast(g) {
		return nil
	}
	return &Trigger{port.Trigger{Action: name[i+1:]}, WaveLeaf, g, kind.Sort, key.Parts()[0], false, false, nil}
}

func (m *maker) leaveDue(d state.Due, leaf, name string) {
	if !m.plan.isLeft(leaf, name) {
		d.Leaf, d.Name = leaf, name
		m.plan.LeftDue = append(m.plan.LeftDue, d)
	}
}

// isLeft says whether an earlier run left a trigger or a check due.
func (p *Plan) isLeft(leaf, name string) bool {
	return slices.ContainsFunc(p.LeftDue, func(d state.Due) bool { return d.Leaf == leaf && d.Name == name })
}

// Trigger finds a declared trigger by its ID; nil if there is none.
func (p *Plan) Trigger(id string) *Trigger {
	if i := slices.IndexFunc(p.Triggers, func(t Trigger) bool { return (!t.Shared || strings.Contains(id, t.Leaf)) && t.ID() == id }); i >= 0 {
		return &p.Triggers[i]
	}
	return nil
}

// heirOf finds the declared trigger for one that an earlier run left due: that of the same leaf, or else of any; nil for none.
func (p *Plan) heirOf(d state.Due) (heir *Trigger) {
	for i, t := range p.Triggers {
		hasName := t.Name() == d.Name || string(t.Glyph.MovedFrom)+" "+t.Action == d.Name
		if hasName && (heir == nil || t.Leaf == d.Leaf) {
			heir = &p.Triggers[i]
		}
	}
	return heir
}

// call notes which triggers a turn makes due, and which it makes needless.
func (m *maker) call(t *port.Turn) {
	if t.Step == nil {
		return
	}
	for _, part := range t.Step.Glyphs {
		for name, d := range m.due {
			if t.ReadsChanges && d.Glyph.Key == part.Key {
				delete(m.due, name)
			}
		}
		for _, trigger := range m.plan.Triggers {
			if trigger.Calls(part) {
				m.makeDue(trigger, part.Key)
			}
		}
	}
}

// Firing lists which of the due triggers fire, in the scroll's order: at the end of a leaf's turn its own,
// late those of all leaves. due is asked by ID. Those in met do not fire: the same unit restarts anyway.
// fire also has the followers of those in it, which become due only if these run.
func (p *Plan) Firing(due func(name string) bool, leaf string, late bool) (fire, met []Trigger) {
	here := func(t Trigger) bool { return !t.Left && (late || t.Leaf == leaf) }
	fires := func(t Trigger) bool { return here(t) && due(t.ID()) }
	for _, t := range p.Triggers {
		if isFollower := here(t) && slices.ContainsFunc(fire, t.follows); !fires(t) && !isFollower {
			continue
		}
		restarts := func(o Trigger) bool {
			return o.Resource == t.Resource && o.Action == "restart" && o.Leaf != WaveLeaf && fires(o)
		}
		if t.Action != "restart" && slices.ContainsFunc(p.Triggers, restarts) {
			met = append(met, t)
		} else {
			fire = append(fire, t)
		}
	}
	return fire, met
}

// FiringBefore lists the due commands of a leaf that run before these turns, and not at the leaf's end: a turn starts a unit
// that stands below the command, and names it in a trigger. So the unit starts with what the command makes. The due commands that
// such a command names run before it.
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
		if !command.runs() || !due(command.ID()) { // a mere follower waits for the leaf's end
			continue
		}
		at := slices.IndexFunc(p.Triggers, func(t Trigger) bool { return t.Glyph == command.Glyph })
		unitNeedsIt := slices.ContainsFunc(p.Triggers[at+1:], func(t Trigger) bool {
			unitStarts := t.Leaf == leaf && !t.runs() && slices.Contains(starting, t.Glyph.Key)
			return unitStarts && t.Matches(command.Glyph.Key)
		})
		if unitNeedsIt || slices.ContainsFunc(before, func(t Trigger) bool { return t.follows(command) }) {
			before = slices.Insert(before, 0, command)
		}
	}
	return before
}

// runs reports whether the trigger runs a command. The others reload or restart a unit.
func (t Trigger) runs() bool { return t.Action == "run" }

// startsProgram reports whether the trigger may change what no plan foresees. golem checks a recursive directory by itself.
func (t Trigger) startsProgram() bool { return t.Action != "check" }

func (m *maker) isDue(name string) bool { return m.due[name] != nil }

// fire notes what fires at the end of a leaf's turn, or of the run.
func (m *maker) fire(leaf string, late bool) {
	fire, met := m.plan.Firing(m.isDue, leaf, late)
	m.foretell(fire, late)
	for _, t := range met {
		delete(m.due, t.ID())
	}
}

// foretell adds triggers that fire to the plan, with what they will do.
func (m *maker) foretell(fire []Trigger, late bool) {
	m.World.AfterPrograms = m.World.AfterPrograms || slices.ContainsFunc(fire, Trigger.startsProgram)
	for _, t := range fire {
		d := m.due[t.ID()]
		delete(m.due, t.ID())
		for _, follower := range m.plan.Followers(t) {
			if due := m.due[follower.ID()]; due == nil || !slices.Contains(due.Because, t.Glyph.Key) { // a shared command runs in each leaf
				m.makeDue(follower, t.Glyph.Key)
			}
		}
		effect, err := reconcilers.Reconcilers[t.Sort].(port.Firer).Foretell(m.World, t.Glyph, t.Resource, t.Action)
		if err != nil {
			m.failed = errors.Join(m.failed, err)
			return
		}
		if effect == nil && t.Leaf == WaveLeaf {
			continue
		}
		if d.Late, d.Effect = late, effect; effect != nil {
			effect.Key, effect.Reason = t.Glyph.Key, port.JoinReasons(d.reason(), effect.Reason)
		}
		m.plan.Due = append(m.plan.Due, *d)
	}
}

// reason says why the trigger is due.
func (d *Due) reason() string {
	switch n := len(d.Because); n {
	case 0:
		return "pending since an earlier run"
	case 1:
		return string(d.Because[0]) + " changes"
	default:
		return string(d.Because[0]) + " and " + Count(n-1, "other changes", "others change")
	}
}
