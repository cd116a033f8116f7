package paths

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/undo/original"
	"golem/reconcilers/place"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/state"
)

// A path's "original" is the state that an undo restores. Upgrading or removing the path's package outdates the copy in
// the journal (ADR 0077), so golem asks original.Today for the current version before it changes the path.

// followPackage updates the state that an undo restores, if the path's package has been upgraded or removed since.
func (t *turn) followPackage() (err error) {
	if t.surface.record == nil {
		t.surface.shipped, err = original.Find(t.w, t.Resource, t.beneath)
		return err
	}
	if !t.needsOriginal() {
		return nil
	}
	q := original.Question{Path: t.Resource, Was: t.beneath, Note: t.surface.shipped, Left: t.left(), Now: t.now}
	today, err := original.Today(t.w, q)
	if err != nil {
		return fmt.Errorf("find the package of %s: %w", host.Quoted(t.Resource), err)
	}
	if today.Fate == original.Updated && !t.takesUpdate() {
		return nil
	}
	planUsesDist := t.Steady && t.Planned != nil && distOf(t.Planned) != nil
	if today.Fate != original.Updated && planUsesDist {
		return fmt.Errorf("restore %s from %s: %w", host.Quoted(t.Resource), host.Quoted(distOf(t.Planned).Path), swap.ErrMoved)
	}
	if today.Fate == original.Gone && t.surface.base == nil && t.now.Type != host.Absent {
		// Edits are undone in the existing file, even if its package no longer ships it.
		today = original.Answer{Note: q.Note, Cause: today.Cause, Remarks: append([]string{today.Why}, today.Remarks...)}
	}
	t.today, t.surface.shipped = today, today.Note
	if today.Follows() {
		t.takeOriginal()
	}
	if today.Package != "" && t.BroughtBy == "" && t.restoresContent() {
		workOf(t.Turn).dependsOn = today.Package
	}
	return nil
}

// needsOriginal reports whether the path's package must be checked for a newer version to restore, now or in a later undo.
func (t *turn) needsOriginal() bool {
	if t.orphan.Type != "" {
		t.surface.shipped = nil // the state to restore is from before golem installed the package
		return false
	}
	if t.leavesNoLayers() {
		return slices.ContainsFunc(t.surface.record.Layers, func(l state.Layer) bool { return l.Changed })
	}
	return !t.hidesParent
}

// takesUpdate reports whether this undo installs the newer configuration file that dpkg held back during an upgrade.
func (t *turn) takesUpdate() bool {
	if !t.restoresContent() {
		return false // the newer file remains beside the path until the undo
	}
	if t.beneath.Type == host.Absent && place.Provenances(t.w)[t.Resource] != nil {
		return false // golem created the file before it installed the package; undoing the package keeps the file (ADR 0011)
	}
	if t.Planned == nil || t.Planned.Deferred != nil {
		return true
	}
	planned, ok := t.Planned.Work.(*work)
	return ok && planned.updates
}

// restoresContent reports whether the last glyph that affects the file's content is being undone.
func (t *turn) restoresContent() bool {
	if t.base != nil || t.hasInitial() {
		return false
	}
	return t.surface.base != nil || (len(t.surface.edits) > 0 && len(t.edits) == 0)
}

// takeOriginal makes an undo restore the package's current version of the path (t.today), instead of the journal's copy.
func (t *turn) takeOriginal() {
	n := t.today.Node
	n.Provenance = t.provenanceToday()
	if t.backsUpOriginal() {
		t.Displaces = append(t.Displaces, port.KeptNote(t.Resource, t.beneath, "the original; "+t.today.Why))
	}
	if t.today.Fate == original.Replaced { // none of golem's edits is in that file, even if it has equal lines
		_, t.peels = t.peelAll(nil, t.surface.peelOne)
		t.bare = t.now
		if t.surface.base == nil {
			t.bare = n
		}
	}
	t.surface.found, t.surface.under, t.beneath, t.made = n, n, n, false
	if t.today.Fate == original.Updated {
		workOf(t.Turn).updates = true
		t.Lost = append(t.Lost, n) // save it in the journal, for a later undo and for a rollback
	}
	dist := t.today.Dist
	if dist.Path != "" && !t.w.HasPathRecord(dist.Path) && len(t.w.Claims(dist.Path)) == 0 {
		workOf(t.Turn).dist = &swap.Replacement{Path: dist.Path, From: dist.Node, To: host.Nothing(), Temp: swap.TempName()}
		t.Touches = append(t.Touches, dist.Path)
	}
}

// backsUpOriginal reports whether the file that golem once replaced needs a backup: an undo will no longer restore it,
// and only the journal has a copy.
func (t *turn) backsUpOriginal() bool {
	return t.today.BackUp && t.surface.base != nil && t.surface.base.Changed
}

// provenanceToday returns the package or user account that brought the file which an undo would restore, or nil. If golem
// installed a package over the path, the result also holds the path's earlier state. Once that package is gone, an undo
// restores the earlier state instead.
func (t *turn) provenanceToday() *host.Provenance {
	was := t.surface.found
	if t.surface.base != nil {
		was = t.surface.under
	}
	if was.Provenance != nil || t.today.Fate != original.Replaced {
		return was.Provenance
	}
	if p := place.Provenances(t.w)[t.Resource]; p != nil && p.Package != "" && p.Before.Type == host.Absent {
		return &host.Provenance{Package: p.Package, Before: was}
	}
	return nil
}

// describePackage adds to the plan's entries how a package changed the path.
func (t *turn) describePackage() {
	describedUndo := false
	for i := range t.Changes {
		c := &t.Changes[i]
		switch {
		case c.Op == state.Repair && t.today.Cause != "":
			c.SetCause(t.today.Cause)
			t.describeRepair(c)
		case c.Op == state.Replace && t.today.Cause != "":
			c.AddNote(t.today.Cause)
			t.describeRepair(c)
		case t.undoes(c) && !describedUndo:
			t.describeUndo(c)
			describedUndo = true
		default:
			continue
		}
		if at := slices.IndexFunc(t.Step.Glyphs, func(g state.StepGlyph) bool { return g.Key == c.Key }); at >= 0 {
			t.Step.Glyphs[at].Reason = c.Reason
		}
	}
}

// undoes reports whether c undoes a glyph, and needs a remark about how the path's package affects the undo.
func (t *turn) undoes(c *port.Change) bool {
	if !t.today.Follows() && len(t.today.Remarks) == 0 {
		return false
	}
	if !t.restoresContent() && !t.leavesNoLayers() {
		return false
	}
	at := slices.IndexFunc(t.surface.record.Layers, func(l state.Layer) bool { return l.Key == c.Key })
	isNowPart := t.part != nil && t.part.Key == c.Key
	hadChanged := at >= 0 && t.surface.record.Layers[at].Changed
	return hadChanged && (c.Op == state.Remove || isNowPart)
}

func (t *turn) describeRepair(c *port.Change) {
	switch {
	case t.today.Fate == original.Replaced:
		c.AddNote("that " + string(t.now.Type) + " is the original from now on")
	case t.today.Fate == original.Gone && t.want.Type == host.File && len(t.Warnings) == 0:
		message := fmt.Sprintf("golem creates %s again, but %s. Check that a program still reads it, "+
			"or remove the glyph from the scroll.", host.Quoted(t.Resource), t.today.Why)
		t.Warnings = append(t.Warnings, port.Warning{Key: c.Key, Argument: "path", Message: message})
	}
	for _, remark := range t.today.Remarks {
		c.AddNote(remark)
	}
}

func (t *turn) describeUndo(c *port.Change) {
	switch why := t.today.Why; {
	case t.today.Fate == original.Updated:
		t.describeUpdated(c)
	case why != "" && c.Effect == port.EffectForget && t.now.Type == host.Absent:
		c.SetCause("nothing comes back: " + why)
	case why != "" && c.Effect == port.EffectForget:
		c.SetCause("left as it is: " + why)
	}
	if t.backsUpOriginal() {
		c.AddNote("the original is kept as a backup")
	}
	for _, remark := range t.today.Remarks {
		c.AddNote(remark)
	}
}

// describeUpdated explains in c that the undo installs the package's current configuration file, not the journal's copy.
func (t *turn) describeUpdated(c *port.Change) {
	why := t.today.Why
	if dist := workOf(t.Turn).dist; dist != nil {
		why += ", moved from " + host.Quoted(dist.Path)
	}
	switch {
	case c.Op != state.Remove: // the glyph stays declared, but now manages only the file's mode or owner
		c.AddNote(why)
	case t.surface.base != nil:
		c.SetCause(why + t.lostDrift())
	default:
		c.SetCause(why)
		c.Effect, c.Verb = port.EffectRestore, ""
		if !c.Secret && !t.NoDiff {
			c.Diff = t.visible(t.editDiff(t.now.Data, t.want.Data))
		}
	}
}

// noPlaceReason returns the reason shown for a backup of lines that an edit had replaced.
func (t *turn) noPlaceReason() string {
	if t.today.Cause == "" {
		return noPlace
	}
	return "lines that golem had replaced, and that have no place any more: " + t.today.Cause
}

// awaitPackage marks the version to restore as "known during the run" if its package changes earlier in the same run.
func awaitPackage(w *port.World, t *port.Turn) error {
	own, ok := t.Work.(*work)
	if !ok || own.dependsOn == "" {
		return nil
	}
	changesIt := func(earlier *port.Turn) bool {
		name, _, _ := strings.Cut(earlier.Resource, ":")
		return earlier.Sort == port.PackageSort && name == own.dependsOn
	}
	if err := w.Defer(t, port.Unknown{Subject: "original", From: changesIt}); err != nil || t.Deferred == nil {
		return err
	}
	for i := range t.Changes {
		t.Changes[i].AddNote(t.Deferred.Text())
	}
	return nil
}

// A work holds extra planning data for a file that a package changed, that has moved, or whose values are updated in
// place. It is stored in Turn.Work.
type work struct {
	dist      *swap.Replacement // deletes the source of the restored content, like a .dpkg-dist; nil for none
	updates   bool              // the undo installs a configuration file that dpkg has held back
	dependsOn string            // the package that ships the version to restore
	movedFrom *state.Record     // the record of the path that the file moved from; nil for none
	vacates   bool              // this is the old path of a moved file, so only the journal changes
	revalued  *revaluation      // the result of changing YAML values in place; nil if the edits were undone and reapplied
}

// workOf returns t.Work as a *work, creating it if necessary.
func workOf(t *port.Turn) *work {
	own, ok := t.Work.(*work)
	if !ok {
		own = &work{}
		t.Work = own
	}
	return own
}

// distOf returns the planned deletion of a file like app.conf.dpkg-dist, whose content an undo moves into place, or nil.
func distOf(t *port.Turn) *swap.Replacement {
	if own, ok := t.Work.(*work); ok {
		return own.dist
	}
	return nil
}
