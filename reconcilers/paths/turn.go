package paths

import (
	"context"
	"fmt"
	"slices"

	"golem/reconcilers/access"
	"golem/reconcilers/host"
	"golem/reconcilers/internal/kinds/trees"
	"golem/reconcilers/internal/system/listing"
	"golem/reconcilers/internal/undo/original"
	"golem/reconcilers/paths/internal/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Reconciler manages files, directories, links and edits of files. Its zero value is ready for use.
type Reconciler struct{}

// Sort implements port.Reconciler.
func (Reconciler) Sort() string { return port.PathSort }

// Kinds implements port.Reconciler.
func (Reconciler) Kinds() []*port.Kind { return kinds }

// Shares implements port.Sharer. It marks that several glyphs may manage one path, like a file and lines in it.
func (Reconciler) Shares() {}

// A turn holds the working state for planning one change to one path.
type turn struct {
	*port.Turn
	ctx     context.Context // cancels slow work, like many edits of a large file
	w       *port.World
	surface surface // the path's record in the journal
	// previous is the run's previous change to the same path; nil for none.
	previous *port.Turn

	onHost  host.Node         // the current state of the path
	grants  access.Grants     // the ACL entries that glyphs of the kind "access" added
	now     host.Node         // the current state, without the ACL entries that golem added
	bare    host.Node         // the current state, without golem's ACL entries and edits
	peels   []port.PeelResult // the result of undoing each recorded edit
	beneath host.Node         // the state that undoing all glyphs would leave
	made    bool              // the file was missing, and golem created it to add a line or another edit

	base  *state.Layer  // the whole file, directory or link after the change; nil for none
	part  *state.Layer  // the glyph that manages only the mode and owner after the change; nil for none
	edits []state.Layer // the edits after the change
	same  bool          // the glyphs equal those in the journal

	unedited host.Node // the desired state without the edits
	want     host.Node // the desired state

	diffs  map[scrolls.Key]string // the diffs of edits, for the plan
	was    index                  // finds an edit by key, among those applied before this change
	is     index                  // finds an edit by key, among those applied after this change
	lines  edit.LineIndex         // finds lines in the file's current content
	filter *listing.Filter        // caches the result of lineFilter
	// secrets caches whether any edit of the file is sensitive. It is nil until holdsSecret is called.
	secrets *bool
	// steady is the set of edits that are neither removed nor reordered. It is computed on first use.
	steady map[scrolls.Key]bool
	// drift undoes the edits of a file that others have changed. It is created on first use.
	drift *edit.Drift
	// originalErr is the error of reading the file's original from the journal.
	originalErr error
	// redeclared is the set of the requested glyphs' keys and previous keys. It is computed on first use.
	redeclared map[scrolls.Key]bool
	// strays has the lines that somebody added, and that an edit with on_many = "all" now replaces.
	strays map[scrolls.Key][]byte
	// parted is true if a glyph moves to another path.
	parted bool
	// hidesParent is true if the path is a directory, but is treated as missing: a file or link glyph with ensure =
	// "absent" does not apply to directories.
	hidesParent bool
	// glanced points to the path's cached metadata, if planning used that cache. It is nil if the path was read from the host.
	glanced *host.Node
	// revalued is the file's content with changed YAML values overwritten directly. It is nil if golem takes the normal
	// way, and undoes and reapplies its edits.
	revalued *revaluation
	// orphan is the saved state that an undo no longer restores, because the package or user that created it is gone.
	orphan host.Node
	// initial records the content that golem writes or wrote for overwrite = false; nil for none.
	initial *initialContent
	// writesInitial is true if this change creates a missing file with overwrite = false.
	writesInitial bool
	// today is the state that an undo should restore, given any upgrade or removal of the path's package.
	today original.Answer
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
	t := &turn{Turn: &port.Turn{Request: r}, ctx: ctx, w: w, surface: s, previous: r.Previous, diffs: map[scrolls.Key]string{}}
	t.Previous = nil // otherwise this chain would keep all earlier changes in memory
	if last := t.last(); last != nil {
		memoOf(t.Turn).inherit(last)
	}
	t.base, t.part, t.edits = s.stack(r)
	t.same = len(r.Drop) == 0 && from == nil && s.sameStack(t.base, t.part, t.edits)
	if from != nil {
		workOf(t.Turn).movedFrom = from
	}
	if r.NoObserve && t.same {
		t.noops()
		return t.Turn, nil
	}
	hasOnlyBase := t.base != nil && t.part == nil && len(t.edits) == 0
	glance = glance && t.same && hasOnlyBase
	if glance {
		err = t.glance()
	} else {
		err = t.observe()
	}
	if err != nil {
		return nil, err
	}
	if err := t.stripGrants(); err != nil {
		return nil, fmt.Errorf("read the grants on %s: %w", host.Quoted(r.Resource), err)
	}
	if err := t.withoutBringer(); err != nil {
		return nil, err
	}
	t.hideParent()
	if t.waitsForParent() {
		t.postpone()
		return t.Turn, nil
	}
	if t.mustLeaveAlone() {
		return t.Turn, t.leave()
	}
	t.findBeneath()
	if t.originalErr != nil {
		return nil, t.originalErr
	}
	if t.base != nil && t.surface.base == nil {
		if t.beneath, err = trees.Original(w, r.Resource, t.beneath); err != nil {
			return nil, err
		}
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := t.refuse(); err != nil {
		return nil, err
	}
	if t.same && t.holds() {
		t.noops()
		t.recordUnchanged()
		return t.Turn, nil
	}
	if glance {
		return nil, nil
	}
	if err := t.surface.readLeft(r.Resource); err != nil {
		return nil, err
	}
	if err := t.followPackage(); err != nil {
		return nil, err
	}
	if err := t.build(); err != nil {
		return nil, err
	}
	return t.Turn, t.finish()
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
		t.Seen, t.Leaves = t.sight(), t.onHost
		return
	}
	seen := t.glanced
	if seen == nil {
		seen = new(t.onHost)
		seen.Data = nil
	}
	t.Seen, t.Leaves = seen, seen
}

// simple reports whether the run handles the path just once, as a whole, and without edits or "access" glyphs.
func (t *turn) simple() bool {
	return !t.Shares && len(t.edits)+len(t.grants.Access)+len(t.grants.Default) == 0 && !t.partAlone()
}

// glance reads the current state of the path into t.now, without keeping a file's content.
func (t *turn) glance() (err error) {
	if n := t.w.Glanced[t.Resource]; n != nil && n.Hash != "" {
		t.glanced, t.now = n, *n
		return nil
	}
	if t.now, err = t.w.Host.Glance(t.w.Dirs, t.Resource); err != nil {
		return err
	}
	return t.moveAside()
}

// leavesNoLayers reports whether no glyph manages the path after this change.
func (t *turn) leavesNoLayers() bool { return t.base == nil && t.part == nil && len(t.edits) == 0 }

// hasBase reports whether a glyph declares the whole file, directory or link, before or after this change.
func (t *turn) hasBase() bool { return t.base != nil || t.surface.base != nil }

// hasEdits reports whether the path has edits before or after this change.
func (t *turn) hasEdits() bool { return len(t.edits)+len(t.surface.edits) > 0 }

// holdsSecret reports whether any edit is sensitive, before or after this change.
func (t *turn) holdsSecret() bool {
	if t.secrets == nil {
		is := func(l state.Layer) bool { return port.Secret(l.Glyph) }
		some := slices.ContainsFunc(t.surface.edits, is) || slices.ContainsFunc(t.edits, is)
		t.secrets = &some
	}
	return *t.secrets
}

// peelOf returns the result of undoing the recorded edit with the given key.
func (t *turn) peelOf(key scrolls.Key) port.PeelResult {
	if i := t.was.of(key, t.surface.edits); i >= 0 && i < len(t.peels) {
		return t.peels[i]
	}
	return port.PeelResult{}
}
