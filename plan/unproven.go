package plan

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/state"
)

// An Unproven is a leaf's change in an earlier run, which has set off a trigger that is still pending. If that trigger
// fails, the run undoes the change.
type Unproven struct {
	Leaf     string        // the leaf that has the change's glyphs now
	Scroll   string        // the other scroll of the host that has made the change, or ""
	Revision int           // 0 if the run awaits its recovery
	Steps    []*state.Step // all of the leaf's steps in that run, oldest first

	run      int64
	original []int64 // the ids of Steps in that run; set only with Scroll
}

// JournalUndone tells the revision of another scroll whether its change is undone.
func (u *Unproven) JournalUndone(tx *state.Tx, isUndone bool) error {
	if u.Scroll == "" {
		return nil
	}
	return tx.SetUndone(u.run, u.original, isUndone)
}

// ChangesMoreThanPaths reports whether a step has changed a resource that is no path.
func ChangesMoreThanPaths(s *state.Step) bool {
	return s.Sort != port.PathSort && (len(s.Glyphs) == 0 || slices.ContainsFunc(s.Glyphs, func(part state.StepGlyph) bool { return part.Changed }))
}

// WasLive reports whether a pending trigger was set off on a live host, on which the trigger's unit was running. The
// journal has then kept all that the undo of its causes needs.
func WasLive(d state.Due) bool {
	var body dueBody
	return json.Unmarshal(d.Body, &body) == nil && body.WasLive
}

// listUnproven fills Plan.Unproven from the steps since the pending triggers were set off.
func (pl *planner) listUnproven() {
	type leafOfRun struct {
		run  int64
		leaf string
	}
	p, byLeaf, isListed := pl.plan, map[leafOfRun][]*state.Step{}, map[leafOfRun]*Unproven{}
	for _, s := range pl.snap.SincePending {
		if own := *s; !pl.recoveryUndoes(s) { // the run changes its copy
			p.StepsSinceUnproven = append(p.StepsSinceUnproven, &own)
			byLeaf[leafOfRun{s.Run, s.Leaf}] = append(byLeaf[leafOfRun{s.Run, s.Leaf}], &own)
		}
	}
	for _, s := range p.StepsSinceUnproven {
		at := leafOfRun{s.Run, s.Leaf}
		for _, d := range p.LeftDue {
			t := p.resolvePendingTrigger(d)
			isSince := d.Step > 0 && s.ID >= d.Step && s.Leaf != WaveLeaf
			isSince = isSince && (s.Lineage == pl.Lineage || p.other(s.Lineage) != nil)
			if t == nil || !isSince || !pl.setsOff(s, *t) || (!WasLive(d) && slices.ContainsFunc(byLeaf[at], ChangesMoreThanPaths)) {
				continue
			}
			if isListed[at] == nil {
				isListed[at] = pl.newUnproven(s, byLeaf[at])
				p.Unproven = append(p.Unproven, isListed[at])
			}
			putLazy(&p.unprovenCauses, t.dueID(), append(p.unprovenCauses[t.dueID()], due.Cause{Step: s.ID}))
		}
	}
	for _, change := range p.Unproven {
		for _, s := range change.Steps {
			s.Leaf = change.Leaf
		}
	}
	LearnSecrets(p.secrets, nil, nil, p.StepsSinceUnproven)
}

// newUnproven returns the change that a step belongs to. The leaf of another scroll gets that scroll's name ahead of its path.
func (pl *planner) newUnproven(s *state.Step, steps []*state.Step) *Unproven {
	change := &Unproven{Leaf: pl.presentLeafOf(s), Revision: pl.snap.RevisionOfRun[s.Run], Steps: steps}
	if s.Lineage != pl.Lineage {
		change.Scroll, change.Leaf = s.Lineage, s.Lineage+strings.TrimSuffix("/"+s.Leaf, "/"+s.Lineage)
		for _, step := range steps {
			change.run, change.original = step.Run, append(change.original, step.ID)
		}
	}
	return change
}

func (pl *planner) recoveryUndoes(s *state.Step) bool {
	isIt := func(other *state.Step) bool { return other.ID == s.ID }
	return slices.ContainsFunc(pl.snap.Owed, isIt) || (pl.snap.Dead != nil && slices.ContainsFunc(pl.snap.Dead.Steps, isIt))
}

// setsOff reports whether a step sets off a trigger, directly or through a chain of triggered commands.
func (pl *planner) setsOff(s *state.Step, t Trigger) bool {
	above := pl.plan.Triggers[:slices.IndexFunc(pl.plan.Triggers, func(other Trigger) bool { return other.dueID() == t.dueID() })]
	return t.IsCalledBy(s) || slices.ContainsFunc(above, func(leader Trigger) bool { return t.isTriggeredBy(leader) && pl.setsOff(s, leader) })
}

// presentLeafOf returns the leaf that declares a step's glyph now, or else the step's own leaf.
func (pl *planner) presentLeafOf(s *state.Step) string {
	for _, part := range s.Glyphs {
		if g := pl.findDeclared(part.Key); g != nil && !pl.plan.IsShared(part.Key) {
			return g.Leaf
		}
	}
	return s.Leaf
}

// HasUnprovenCause reports whether an earlier run's change has set off one of a leaf's triggers.
func (p *Plan) HasUnprovenCause(leaf string) bool {
	for id := range p.unprovenCauses {
		if id.Leaf == leaf {
			return true
		}
	}
	return false
}

// noteUnproven says which changes of earlier runs this run may undo.
func (pl *planner) noteUnproven() {
	p := pl.plan
	onWorse := p.PolicyAt("").OnWorse
	fires := slices.ContainsFunc(p.Triggers, func(t Trigger) bool { return !t.Left && len(p.unprovenCauses[t.dueID()]) > 0 })
	if !fires || (onWorse != "" && onWorse != "rollback") {
		return
	}
	var names []string
	for _, change := range p.Unproven {
		switch {
		case p.PolicyAt(change.Leaf).OnExhaust == "keep":
		case change.Scroll != "":
			names = append(names, change.Leaf)
		case change.Revision == 0:
			names = append(names, change.Leaf+" in the interrupted run")
		default:
			names = append(names, fmt.Sprintf("%s in revision %d", change.Leaf, change.Revision))
		}
	}
	if len(names) > 0 {
		p.Notes = append(slices.Clip(p.Notes), "If a pending trigger fails, golem undoes the change that set it off: "+port.SomeNames(names)+".")
	}
}
