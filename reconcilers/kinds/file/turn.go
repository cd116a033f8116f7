package file

import (
	"context"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Reconciler manages files, directories, links and edits of files. Its zero value is ready for use.
type Reconciler struct{}

// A turn plans one change to one path. It runs the observer, the builder and the describer, and makes a step of their results.
type turn struct {
	*port.Turn
	stack // the builder's layers, once it has run
	w     *port.World
	seen  *observed
	want  desired
}

// Turn implements port.Reconciler. It plans the change to one path. Most files are unchanged, so it first tries without
// loading their content.
func (Reconciler) Turn(ctx context.Context, w *port.World, r port.Request) (*port.Turn, error) {
	if planStillValid(w, &r) {
		return r.Planned, nil
	}
	// If the run changes the path several times, the later changes need the file's content.
	t, err := workOut(ctx, w, r, r.Planned == nil && r.Foreseen == nil && !r.Shares)
	if t == nil && err == nil {
		return workOut(ctx, w, r, false)
	}
	return t, err
}

// workOut plans the change to one path. If glance is true, it may skip loading the file's content. It returns nil if
// the content turns out to be needed; the caller then retries with glance = false.
func workOut(ctx context.Context, w *port.World, r port.Request, glance bool) (*port.Turn, error) {
	if vacates(w, &r) {
		return vacate(w, r)
	}
	record, from := withMovedLayers(w, &r)
	s, err := surfaceOf(w, r.Resource, record, r.Planned != nil)
	if err != nil {
		return nil, err
	}
	t := &turn{Turn: &port.Turn{Request: r}, w: w}
	o := newObserver(t.request(ctx, from), s)
	t.stack, t.seen = o.stack, &o.observed
	if t.hasEdits() {
		o.memo = memoOf(t.Turn)
	}
	isSame := len(r.Drop) == 0 && from == nil && s.sameStack(t.base, t.part, t.edits)
	if r.NoObserve && isSame {
		t.noops()
		return t.Turn, nil
	}
	hasOnlyBase := t.base != nil && t.part == nil && len(t.edits) == 0
	glance = glance && isSame && hasOnlyBase
	if err := o.read(glance); err != nil {
		return nil, err
	}
	t.BroughtBy, t.BringerThere = t.seen.broughtBy, t.seen.bringerThere
	if t.seen.waitsForParent() {
		t.postpone()
		return t.Turn, nil
	}
	if t.seen.mustLeaveAlone() {
		t.leave()
		return t.Turn, nil
	}
	if err := o.findOriginal(); err != nil {
		return nil, err
	}
	if err := t.seen.refuse(); err != nil {
		return nil, err
	}
	if isSame && holds(t.seen) {
		t.noops()
		t.recordUnchanged()
		t.Harms = exposures(w, t.Turn, &t.seen.current, &t.seen.current, t.glyphs())
		t.Harms = append(t.Harms, entryHarms(t.Turn, t.edits, &t.seen.current)...)
		return t.Turn, nil
	}
	if glance {
		return nil, nil
	}
	if err := o.followPackage(); err != nil {
		return nil, err
	}
	if t.want, err = build(t.seen); err != nil {
		return nil, err
	}
	t.stack = t.want.stack
	return t.Turn, t.finish()
}

// request returns the inputs of the turn's parts, and links the turn's cache to that of the path's previous change.
func (t *turn) request(ctx context.Context, movedFrom *state.Record) request {
	r := request{Request: &t.Request, ctx: ctx, w: t.w, movedFrom: movedFrom}
	if t.Previous != nil {
		r.lastMemo = memoOf(t.Previous)
		memoOf(t.Turn).inherit(r.lastMemo)
	}
	t.Previous = nil // otherwise this chain would keep all earlier changes in memory
	if movedFrom != nil {
		workOf(t.Turn).movedFrom = movedFrom
	}
	return r
}

// planStillValid reports whether r.Planned can be applied without planning it again, because neither the path nor any
// other input has changed. If so, it clears the planned parent directories, which Prepare finds again.
func planStillValid(w *port.World, r *port.Request) bool {
	p := r.Planned
	hasPlannedStep := p != nil && p.Step != nil && p.Replacement != nil
	if !r.Steady || !hasPlannedStep {
		return false
	}
	sameRequest := p.Record == r.Record && p.Leaf == r.Leaf
	dependsOnOtherTurns := r.Shares || p.Foreseen != nil || p.LastWave || p.KeptAsParent || p.Awaits || p.BroughtBy != ""
	contentIsUnknown := p.OnlyMeta || slices.ContainsFunc(r.Set, isRemote)
	if !sameRequest || dependsOnOtherTurns || contentIsUnknown {
		return false
	}
	if distOf(p) != nil {
		return false // the change also depends on a second file, like a .dpkg-dist
	}
	from, to := &p.Replacement.From, &p.Replacement.To
	if !isFileOrAbsent(to.Type) || !w.Host.Unchanged(w.Dirs, r.Resource, from) {
		return false
	}
	createsFile := from.Type == host.Absent && to.Type == host.File
	if createsFile && to.GID != newGroup(w, r) && !slices.ContainsFunc(r.Set, hasGroup) {
		return false // the parent directory's group has changed since the plan
	}
	p.Replacement.Parents, p.Step.Ledger = nil, nil
	return true
}

func hasGroup(g *scrolls.Glyph) bool { return argumentsOf(g.Attrs).group != "" }

// noops marks all requested glyphs as unchanged.
func (t *turn) noops() {
	for _, g := range t.Set {
		t.Noops = append(t.Noops, g.Key)
	}
}

// recordUnchanged records the observed state of a path that needs no change. There may be very many such paths, so it
// drops the content unless the run needs it later.
func (t *turn) recordUnchanged() {
	if !t.simple() {
		t.Seen, t.Leaves = t.seen.sight(), t.seen.onHost
		return
	}
	seen := t.seen.glanced
	if seen == nil {
		seen = new(t.seen.onHost)
		seen.Data = nil
	}
	t.Seen, t.Leaves = seen, seen
}

// simple reports whether the run handles the path just once, as a whole, and without edits or "access" glyphs.
func (t *turn) simple() bool {
	return !t.Shares && len(t.edits)+len(t.seen.grants.Access)+len(t.seen.grants.Default) == 0 && !t.seen.partAlone()
}
