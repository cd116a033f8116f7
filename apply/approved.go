package apply

import (
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A run never removes, stops or unmounts a thing that its approved plan leaves (ADR 0058). Kinds on package single follow the
// plan by themselves. This file refuses the turn of any kind that does not.

// An unapprovedError says that a turn would take away more than the approved plan does.
type unapprovedError struct {
	key  scrolls.Key
	verb string
}

func (e *unapprovedError) Error() string {
	return fmt.Sprintf("%s %s: the approved plan does not do that, and the host has changed since", e.verb, e.key)
}

// Hint returns the next step.
func (*unapprovedError) Hint() string { return "run golem again, and read the new plan" }

// checkApproved refuses a turn that takes away a thing which the planned turn leaves.
func checkApproved(t *port.Turn) error {
	planned := t.Planned
	if planned == nil || planned == t || planned.Deferred != nil || !t.Acts {
		return nil
	}
	for _, c := range t.Changes {
		verb := takesAway(c)
		if verb == "" {
			continue
		}
		at := slices.IndexFunc(planned.Changes, func(was port.Change) bool { return was.Key == c.Key })
		if at < 0 || takesAway(planned.Changes[at]) == "" && leavesSomething(planned, planned.Changes[at]) {
			return &stepError{c.Key, &unapprovedError{c.Key, verb}}
		}
	}
	return nil
}

// takesAway returns the verb of a change that removes or stops a thing, or makes it anew with a loss; "" for any other. A glyph
// that declares a thing absent or stopped has asked for that, whatever the plan saw.
func takesAway(c port.Change) string {
	switch {
	case c.Destroys:
		return "replace"
	case c.Op != state.Remove:
		return ""
	case c.Effect == port.EffectDelete, c.Effect == "remove", c.Effect == "purge":
		return "remove"
	case c.Effect == "stop", c.Effect == "undo":
		return string(c.Effect)
	}
	return ""
}

// leavesSomething reports whether a planned change leaves a thing there or running. If the plan has it gone by then, and an
// earlier leaf failed to remove it, the removal only makes the plan true.
func leavesSomething(planned *port.Turn, c port.Change) bool {
	if n, ok := host.NodeIn(planned.Leaves); ok { // an edit that goes takes its file along if programs have removed all else
		return n.Type != host.Absent && c.Effect == port.EffectForget
	}
	before := port.Fields(c.Before)
	switch planned.Sort {
	case port.UnitSort:
		return before["active"] == "active"
	case port.PackageSort:
		return before["version"] != nil
	}
	return before != nil
}

// checkRequired refuses a deferred turn if a turn that it requires is not done.
func (r *Report) checkRequired(planned *port.Turn) error {
	if planned.Deferred == nil || !planned.Deferred.Requires {
		return nil
	}
	for _, earlier := range planned.Deferred.After {
		for _, c := range earlier.Changes {
			if g := r.glyph(earlier.Leaf, c.Key); g == nil || g.Outcome != Applied {
				return fmt.Errorf("%s is not set up, and the %s of %s depends on it", c.Key, planned.Deferred.Subject, keyOf(planned))
			}
		}
	}
	return nil
}

// reportNeedless reports a deferred turn that turned out to have nothing to do.
func (r *Report) reportNeedless(leaf string, planned *port.Turn) {
	for _, c := range planned.Changes {
		r.mark(leaf, state.StepGlyph{Key: c.Key}, Applied)
	}
}
