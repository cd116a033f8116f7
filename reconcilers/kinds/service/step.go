package service

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// An inverse holds the unit's state before a step, for the undo.
type inverse struct {
	State unitState `json:"state"`
}

// An expect records which parts of a unit's state a step changes, and so which parts its undo restores.
type expect struct {
	Runs  bool     `json:"runs,omitempty"`  // it starts or stops the unit
	Links bool     `json:"links,omitempty"` // it changes links
	Again []string `json:"again,omitempty"` // other units that golem had stopped, and that this change starts
	// Followers maps the unit's parts (PartOf=) that golem starts to their previous ActiveState.
	Followers map[string]string `json:"followers,omitempty"`
}

// touchesHost reports whether the step changes the host, and not only the journal.
func (e expect) touchesHost() bool { return e.Runs || e.Links }

// readStep decodes a step into the unit's previous state and the step's changes.
func readStep(s *state.Step) (before unitState, does expect, err error) {
	if len(s.Inverse) == 0 {
		return before, does, nil // it changed only the journal
	}
	var was inverse
	if err := json.Unmarshal(s.Inverse, &was); err != nil {
		return before, does, fmt.Errorf("read the inverse of %s: %w", host.Quoted(s.Resource), err)
	}
	if err := json.Unmarshal(s.Expect, &does); err != nil {
		return before, does, fmt.Errorf("read the step on %s: %w", host.Quoted(s.Resource), err)
	}
	return was.State, does, nil
}

// A sight is a fingerprint of the unit state that the planned actions depend on. If it differs at apply, the host has
// changed since the plan was approved.
type sight struct {
	activity, links string
	starts, stops   bool // the actions that this state needs
	isUnseen        bool // this run creates or rewrites the unit, so any state matches
}

var unseen = sight{isUnseen: true}

// Same reports whether the unit's state still matches other, the fingerprint taken while planning. Units start and stop by
// themselves, so another activity matches unless it needs an action that nobody has approved.
func (s sight) Same(other any) bool {
	was, ok := other.(sight)
	if !ok || was.isUnseen {
		return true
	}
	needsMore := s.stops || (s.starts && !was.starts)
	return !s.isUnseen && s.links == was.links && (s.activity == was.activity || !needsMore)
}

// Print implements port.Fingerprinter.
func (s sight) Print() string {
	if s.isUnseen {
		return string(host.Encode("unseen"))
	}
	parts := slices.DeleteFunc([]string{s.activity, s.links}, func(part string) bool { return part == "" })
	return string(host.Encode(strings.Join(parts, "; ")))
}

func (t *turn) sight() sight {
	lacksState := t.isOffline() && t.unit.File == "" // systemctl comes with a package
	if !t.unit.Known() || lacksState {
		return unseen
	}
	s := sight{starts: t.does("start"), stops: t.does("stop")}
	if t.want.state != "" || s.stops {
		s.activity = fmt.Sprintf("running %v; beside %s", t.up(), host.Encode(t.now.Beside))
	}
	declaresLinks := t.want.enabled != nil || t.want.masked != nil
	if declaresLinks || t.does("take") || t.does("put") {
		s.links = fmt.Sprintf("file %s; links %s", t.now.File, host.Encode(t.now.Links))
	}
	return s
}

// makeStep builds the plan's entries and the journal's undo data from the planned actions.
func (t *turn) makeStep() {
	t.Acts, t.Seen, t.ReadsChanges = len(t.acts) > 0, t.sight(), t.startsAfresh()
	t.Begin()
	if t.glyph == nil {
		t.describeRemoval()
	} else if !t.declare() {
		t.Step = nil
		return
	}
	for _, key := range slices.Sorted(maps.Keys(t.Drop)) {
		if t.glyph != nil || (t.layer != nil && key != t.layer.Key) {
			t.Supersede(&Kind, key, t.Drop[key], "another glyph replaces it")
		}
	}
	t.Step.Inverse = host.Encode(inverse{t.now})
	does := expect{Again: t.restarts, Followers: map[string]string{}}
	for _, f := range t.down {
		does.Followers[f.ID] = f.Active
	}
	for _, a := range t.acts {
		runs := a.do == "start" || a.do == "stop"
		does.Runs, does.Links = does.Runs || runs, does.Links || !runs
	}
	t.Step.Expect = host.Encode(does)
	t.listUnits()
}

// declare builds the plan's entry and the journal's record for a declared unit. It returns false if neither is needed.
func (t *turn) declare() bool {
	c := port.Change{Effect: t.effect(), Reason: t.actionsText(), After: t.want.view()}
	if t.unit.Known() {
		c.Before, c.There = t.now.view(), true
	}
	if !t.Judge(&Kind, t.layer, t.glyph, t.Acts, &c, t.driftText()) {
		return false
	}
	if t.layer == nil && t.want == (wish{}) {
		c.Reason, c.VerboseReason = "", "no state is declared; left as it is"
	}
	if t.isOffline() && !t.Acts {
		c.Reason = cmp.Or(t.stateAfterBoot(), c.Reason)
	}
	if name := declaredName(t.glyph); name != t.unit.ID && slices.Contains(t.unit.Names, name) {
		c.Cause, c.Reason = c.Reason, port.JoinReasons(fmt.Sprintf("%s is %s here", name, t.unit.ID), c.Reason)
	}
	t.Declare(&Kind, t.layer, t.glyph, c, t.Acts)
	did := t.effectsAfter()
	wasChanged := t.layer != nil && t.layer.Changed
	hasChangedState := did.leftStopped() || did.Started
	layer := t.NewLayer(t.glyph, t.Acts || wasChanged || hasChangedState)
	layer.Inverse = host.Encode(did)
	t.Step.After = t.NewRecord(t.found, t.now, layer)
	return true
}

// effectsAfter returns all of golem's changes to the unit, including the planned ones. New links are only known once
// systemctl has run, so the method apply adds them.
func (t *turn) effectsAfter() effects {
	did := t.did
	if t.does("stop") {
		if t.up() {
			did.stop(t.want.state == "stopped")
		}
		if t.want.state == "stopped" {
			did.With = allOf(did.With, t.stopsWith())
		}
	}
	if t.isOffline() {
		did.Started = t.startsByLinks()
	}
	if t.neededBy() != "" {
		did.Started = false // updateLedger records it as a started dependency instead
	}
	did.Fresh = t.does("start") && !t.unit.Running()
	if t.does("start") {
		did.start(t.unit.Running())
		did.With = slices.DeleteFunc(slices.Clone(did.With), func(id string) bool {
			return slices.Contains(t.restarts, id) || t.w.Ledger[host.RecordKey(Sort, id)] == nil
		})
	}
	return did
}

// pulls lists the units that may start because golem starts this one.
func (t *turn) pulls() []string {
	if !t.does("start") || t.unit.Running() {
		return nil
	}
	return t.now.Pulls
}

// rivals lists the units that stop because golem starts this one.
func (t *turn) rivals() []string {
	if !t.does("start") || t.unit.Running() {
		return nil
	}
	return t.now.Rivals
}

// stopsWith lists the units that stop because golem stops this one.
func (t *turn) stopsWith() []string {
	ids := t.triggers()
	if t.up() {
		ids = append(ids, t.dependents()...)
	}
	return ids
}

// key returns the key of the unit's glyph, or of the glyph for which golem once started or stopped the unit.
func (t *turn) key() scrolls.Key {
	switch {
	case t.glyph != nil:
		return t.glyph.Key
	case t.layer != nil:
		return t.layer.Key
	case len(t.Drop) == 0:
		return t.entry.By
	}
	return slices.Min(slices.Collect(maps.Keys(t.Drop)))
}
