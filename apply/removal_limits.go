package apply

import (
	"cmp"
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A run never removes, stops or unmounts anything that its approved plan keeps (docs/design/plans.md). Kinds built on package
// single ensure that themselves. checkApproved enforces it for all kinds.

// An unapprovedError means that a turn would remove or stop something that the approved plan keeps.
type unapprovedError struct {
	key  scrolls.Key
	verb string
}

func (e *unapprovedError) Error() string {
	return fmt.Sprintf("%s %s: the approved plan does not do that, and the host has changed since", e.verb, e.key)
}

// Hint advises the user to review a new plan.
func (*unapprovedError) Hint() string { return "run golem again, and read the new plan" }

// checkApproved refuses a turn that removes or stops something that its planned version keeps.
func checkApproved(t *port.Turn) error {
	planned := t.Planned
	wasReplanned := planned != nil && planned != t
	if !wasReplanned || planned.Deferred != nil || !t.Acts {
		return nil
	}
	for _, c := range t.Changes {
		verb := destructiveVerb(c)
		if verb == "" {
			continue
		}
		at := slices.IndexFunc(planned.Changes, func(was port.Change) bool { return was.Key == c.Key })
		if at < 0 || (destructiveVerb(planned.Changes[at]) == "" && keepsResource(planned, planned.Changes[at])) {
			return &stepError{c.Key, &unapprovedError{c.Key, verb}}
		}
	}
	return nil
}

// destructiveVerb returns the verb for a change that removes, stops or destructively replaces a resource, or "" for any
// other change. A glyph that declares a resource absent or stopped asks for that explicitly, and does not count.
func destructiveVerb(c port.Change) string {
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

// keepsResource reports whether the plan expects the resource to still exist or run after change c. It is false if an
// earlier leaf was planned to remove the resource, so the removal stays approved if that leaf fails.
func keepsResource(planned *port.Turn, c port.Change) bool {
	// A path counts as kept only if the plan merely forgets it: removing an edit may delete an otherwise empty file.
	if n, ok := host.NodeIn(planned.Leaves); ok {
		return n.Type != host.Absent && c.Effect == port.EffectForget
	}
	before := port.Fields(c.Before)
	switch {
	case planned.Sort == port.UnitSort:
		return before["active"] == "active"
	case port.TraitsOfSort(planned.Sort).IsPackage:
		return before["version"] != nil
	}
	return before != nil
}

// checkPrerequisites refuses a deferred turn (one planned only at apply time) unless the turns it needs were applied.
func (r *Report) checkPrerequisites(planned *port.Turn) error {
	if planned.Deferred == nil || !planned.Deferred.Requires {
		return nil
	}
	for _, earlier := range planned.Deferred.After {
		for _, c := range earlier.Changes {
			if g := r.glyph(earlier.Leaf, c.Key); g == nil || g.Outcome != Applied {
				return fmt.Errorf("%s is not set up, and the %s of %s depends on it", c.Key, planned.Deferred.Subject, keyOfTurn(planned))
			}
		}
	}
	return nil
}

// markNothingToDo marks a deferred turn as applied when it turns out to have nothing to do.
func (r *Report) markNothingToDo(leaf string, planned *port.Turn) {
	for _, c := range planned.Changes {
		r.setGlyphOutcome(leaf, state.StepGlyph{Key: c.Key}, Applied)
	}
}

// A ManyRemovesError means that an unattended run would remove too many glyphs.
type ManyRemovesError struct{ Removes, InForce int }

func (e *ManyRemovesError) Error() string {
	return fmt.Sprintf("apply: this would remove %d of %d glyphs, which needs a person or a policy to allow it", e.Removes, e.InForce)
}

// Hint explains how to allow the removals.
func (e *ManyRemovesError) Hint() string {
	return fmt.Sprintf("if you want that, set policy { max_removes = %d }, run it at a terminal, or use golem destroy", e.Removes)
}

// checkMaxRemoves refuses an unattended run that would remove more than max_removes glyphs, in all scrolls of the host. The default limit is half
// of the managed glyphs, but at least 20. A destroy, a rollback and an explicitly empty scroll are exempt. The limit
// does apply to a scroll whose for_each happens to yield nothing.
func (e *engine) checkMaxRemoves() error {
	isDeliberate := e.Destroy || e.Back != nil || e.Scroll == nil
	if !e.Unattended || isDeliberate {
		return nil
	}
	removes, managed, limit := e.removalsOfHost()
	if removes > *cmp.Or(limit, new(max(20, managed/2))) {
		return &ManyRemovesError{removes, managed}
	}
	return nil
}
