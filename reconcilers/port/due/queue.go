// Package due keeps the triggers and checks that a run must still carry out, with one owner for each unit (docs/design/triggers.md).
// The plan and the run both ask a [Queue], so they agree on each reload and restart. The package does no I/O and reads
// no clock.
//
// A trigger passes through these states:
//
//  1. [Queue.Request] makes it wait.
//  2. [Queue.Load] records an action. The action serves every waiting trigger of its unit, in whichever leaf.
//  3. [Queue.Prove] records that the unit has stayed up. Only then is the trigger no longer due.
package due

import "slices"

// The actions on a unit. A restart also serves a reload.
const (
	Reload  = "reload"
	Restart = "restart"
)

// An ID identifies a trigger or check in a scroll. It includes the leaf, because two leaves may declare the same one.
type ID struct{ Leaf, Name string }

// A Cause is a change that has requested a trigger or check. A change of an earlier run has no Leaf and no Key.
type Cause struct {
	Leaf, Key string
	Step      int64 // 0 in a plan
}

// An entry is the state of one trigger or check.
type entry struct {
	id     ID
	unit   *Unit // nil unless the trigger reloads or restarts a unit
	action string
	isLeft bool // the run excludes the trigger's glyph

	causes []Cause
	loaded int // an action has run after causes[:loaded]
	proven int // an action has succeeded after causes[:proven]

	isDue   bool
	since   int64 // the step that made the entry due; 0 for none
	isStale bool  // the entry waits without a new cause, for example because a loaded change was undone
}

func (e *entry) waits() bool { return e.isDue && (e.isStale || e.loaded < len(e.causes)) }

// A Queue holds the triggers and checks of one run. The zero value is empty.
type Queue struct {
	// BeforeAction, if set, is called when Unit.BeginAction has updated a unit's note. An error prevents the action.
	BeforeAction func(*Unit) error

	entries map[ID]*entry
	order   []*entry
	units   map[string]*Unit
	undone  map[int64]bool  // by step
	failed  map[string]bool // by leaf
	changed []*entry        // see TakeChanges

	beforeBoot []Note // see TakeOver
}

func (q *Queue) entry(id ID) *entry {
	if q.entries[id] == nil {
		e := &entry{id: id}
		put(&q.entries, id, e)
		q.order = append(q.order, e)
	}
	return q.entries[id]
}

func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// AddToUnit declares a trigger that reloads or restarts a unit. Other triggers and checks need no declaration.
// isLeft is true if the run excludes the trigger: another trigger's action may then serve it, but it causes none.
func (q *Queue) AddToUnit(id ID, unit, action string, isLeft bool) {
	if e := q.entry(id); e.unit == nil {
		e.unit, e.action, e.isLeft = q.Unit(unit), action, isLeft
		e.unit.triggers = append(e.unit.triggers, e)
	}
}

// UnitOf returns the owner of a trigger's unit, or nil if the trigger acts on no unit.
func (q *Queue) UnitOf(id ID) *Unit {
	if e := q.entries[id]; e != nil {
		return e.unit
	}
	return nil
}

// IsDue reports whether a trigger or check has yet to succeed.
func (q *Queue) IsDue(id ID) bool { return q.entries[id] != nil && q.entries[id].isDue }

// HasDue reports whether any trigger or check is due.
func (q *Queue) HasDue() bool {
	return slices.ContainsFunc(q.order, func(e *entry) bool { return e.isDue })
}

// Waits reports whether a trigger is due, and no action has served it yet.
func (q *Queue) Waits(id ID) bool { return q.entries[id] != nil && q.entries[id].waits() }

// Request makes a trigger or check wait because of a change.
func (q *Queue) Request(id ID, cause Cause) {
	e := q.entry(id)
	e.causes = append(e.causes, cause)
	q.setDue(e, true, cause.Step)
}

// Renew makes a trigger or check wait on behalf of changes that requested another trigger. There may be none.
func (q *Queue) Renew(id ID, causes ...Cause) {
	e := q.entry(id)
	e.causes, e.isStale = append(e.causes, causes...), e.isStale || len(causes) == 0
	q.setDue(e, true, 0)
}

// Postpone leaves a due trigger to the next action that a request brings to its unit.
func (q *Queue) Postpone(id ID) {
	e := q.entry(id)
	e.loaded = len(e.causes)
}

// RenewUnproven makes the triggers of a unit wait again if an action has served them, but has not succeeded.
func (q *Queue) RenewUnproven(id ID) {
	for _, e := range q.servedBy(id, Restart) {
		e.isStale = e.isDue
	}
}

// Clear drops a check that has passed, or a trigger that is no longer needed.
func (q *Queue) Clear(id ID) {
	if e := q.entries[id]; e != nil {
		e.isStale = false
		q.setDue(e, false, 0)
	}
}

func (q *Queue) setDue(e *entry, isDue bool, since int64) {
	if e.isDue != isDue {
		e.isDue, e.since, q.changed = isDue, since, append(q.changed, e)
	}
}

// SetFailed records whether a leaf has failed. The triggers of a failed leaf turn no other leaf's reload into a restart.
func (q *Queue) SetFailed(leaf string, hasFailed bool) { put(&q.failed, leaf, hasFailed) }

// NeedsRestart reports whether the action for a trigger must be a restart, because a restart is due for its unit.
func (q *Queue) NeedsRestart(id ID) bool {
	unit := q.UnitOf(id)
	return unit != nil && slices.ContainsFunc(unit.triggers, func(e *entry) bool {
		mayFire := !e.isLeft && !q.failed[e.id.Leaf]
		return e.isDue && e.action == Restart && mayFire
	})
}

// servedBy returns the trigger itself, and the other due triggers of its unit that an action serves.
func (q *Queue) servedBy(id ID, action string) []*entry {
	own := q.entry(id)
	if own.unit == nil {
		return []*entry{own}
	}
	return slices.DeleteFunc(slices.Clone(own.unit.triggers), func(e *entry) bool {
		isCovered := action == Restart || e.action == action
		return e != own && (!e.isDue || !isCovered)
	})
}

// Load records that a trigger's action has run, with any result. It returns the waiting triggers that the action has served.
func (q *Queue) Load(id ID, action string) (served []ID) {
	for _, e := range q.servedBy(id, action) {
		if e.waits() {
			served = append(served, e.id)
		}
		e.loaded, e.isStale = len(e.causes), false
	}
	return served
}

// Prove records that a trigger's action has succeeded. The triggers that it served stay due only for later changes.
func (q *Queue) Prove(id ID, action string) {
	for _, e := range q.servedBy(id, action) {
		e.proven = e.loaded
		if !e.waits() {
			q.setDue(e, false, 0)
		}
	}
}

// Serve is Load and Prove in one call.
func (q *Queue) Serve(id ID, action string) (served []ID) {
	defer q.Prove(id, action)
	return q.Load(id, action)
}

// Causes returns all changes that have requested a trigger or check, oldest first.
func (q *Queue) Causes(id ID) []Cause { return slices.Clip(q.entry(id).causes) }

// Unproven returns those of a trigger's Causes that are not undone, and after which no action has succeeded.
func (q *Queue) Unproven(id ID) []Cause {
	e := q.entry(id)
	return slices.DeleteFunc(slices.Clone(e.causes[e.proven:]), q.IsUndone)
}

// AskingFor returns the Unproven causes of the triggers that an action would serve, and that ask for that very action.
func (q *Queue) AskingFor(id ID, action string) (causes []Cause) {
	for _, e := range q.servedBy(id, action) {
		if e.unit == nil || e.action == action {
			causes = append(causes, q.Unproven(e.id)...)
		}
	}
	return causes
}

// Bringing returns the unproven changes that an action would bring to a trigger's unit, newest first.
func (q *Queue) Bringing(id ID, action string) (causes []Cause) {
	for _, e := range q.servedBy(id, action) {
		causes = append(causes, q.Unproven(e.id)...)
	}
	slices.SortStableFunc(causes, func(a, b Cause) int { return int(b.Step - a.Step) })
	return causes
}

// FiredBy returns the leaves of this run among Bringing, newest first.
func (q *Queue) FiredBy(id ID, action string) (leaves []string) {
	for _, c := range q.Bringing(id, action) {
		if c.Leaf != "" && !slices.Contains(leaves, c.Leaf) {
			leaves = append(leaves, c.Leaf)
		}
	}
	return leaves
}

// IsUndone reports whether a cause's step was undone.
func (q *Queue) IsUndone(c Cause) bool { return q.undone[c.Step] }

// Undo records that steps were undone. A trigger that has loaded one of them waits again. Any other trigger or check is
// dropped if all its causes are undone. Undo skips the triggers and checks of the leaves in except.
func (q *Queue) Undo(steps []int64, except ...string) {
	isNew := map[int64]bool{}
	for _, step := range steps {
		put(&q.undone, step, true)
		isNew[step] = true
	}
	isNewlyUndone := func(c Cause) bool { return isNew[c.Step] }
	for _, e := range q.order {
		switch {
		case slices.Contains(except, e.id.Leaf) || !slices.ContainsFunc(e.causes, isNewlyUndone):
		case slices.ContainsFunc(e.causes[:e.loaded], isNewlyUndone):
			q.Renew(e.id)
		case !e.isStale && len(q.Unproven(e.id)) == 0:
			q.Clear(e.id)
		}
	}
}

// A Change is the state of a trigger or check that has become due, or is no longer due.
type Change struct {
	ID
	IsDue bool
	Since int64 // the step that made it due; 0 for none
}

// TakeChanges returns the changes since its last call, for the journal.
func (q *Queue) TakeChanges() (all []Change) {
	for _, e := range q.changed {
		all = append(all, Change{e.id, e.isDue, e.since})
	}
	q.changed = nil
	return all
}
