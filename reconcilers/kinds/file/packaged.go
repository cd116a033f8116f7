package file

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/original"
	"golem/state"
)

// A path's "original" is the state that an undo restores. Upgrading or removing the path's package outdates the copy in
// the journal (docs/design/packages.md), so golem asks original.Today for the current version before it changes the path.

// followPackage updates the state that an undo restores, if the path's package has been upgraded or removed since.
func (o *observer) followPackage() (err error) {
	if err := o.recorded.readLeft(o.Resource); err != nil {
		return err
	}
	if o.recorded.record == nil {
		o.recorded.shipped, err = original.Find(o.w, o.Resource, o.original)
		return err
	}
	if !o.needsOriginal() {
		return nil
	}
	q := original.Question{Path: o.Resource, Was: o.original, Note: o.recorded.shipped, Left: o.recorded.lastApplied, Now: o.current}
	today, err := original.Today(o.w, q)
	if err != nil {
		return fmt.Errorf("find the package of %s: %w", host.Quoted(o.Resource), err)
	}
	if today.Fate == original.Updated && !o.takesUpdate() {
		return nil
	}
	planUsesDist := o.Steady && o.Planned != nil && distOf(o.Planned) != nil
	if today.Fate != original.Updated && planUsesDist {
		return fmt.Errorf("restore %s from %s: %w", host.Quoted(o.Resource), host.Quoted(distOf(o.Planned).Path), replace.ErrMoved)
	}
	if today.Fate == original.Gone && o.recorded.base == nil && o.current.Type != host.Absent {
		// Edits are undone in the existing file, even if its package no longer ships it.
		today = original.Answer{Note: q.Note, Cause: today.Cause, Remarks: append([]string{today.Why}, today.Remarks...)}
	}
	o.today, o.recorded.shipped = today, today.Note
	if today.Follows() {
		o.takeOriginal()
	}
	if today.Package != "" && o.broughtBy == "" && o.restoresContent() {
		o.packaged.dependsOn = today.Package
	}
	return nil
}

// needsOriginal reports whether the path's package must be checked for a newer version to restore, now or in a later undo.
func (o *observer) needsOriginal() bool {
	if o.orphanedOriginal.Type != "" {
		o.recorded.shipped = nil // the state to restore is from before golem installed the package
		return false
	}
	if o.leavesNoLayers() {
		return slices.ContainsFunc(o.recorded.record.Layers, func(l state.Layer) bool { return l.Changed })
	}
	return !o.hidesParent
}

// takesUpdate reports whether this undo installs the newer configuration file that dpkg held back during an upgrade.
func (o *observer) takesUpdate() bool {
	if !o.restoresContent() {
		return false // the newer file remains beside the path until the undo
	}
	if o.original.Type == host.Absent && place.Provenances(o.w)[o.Resource] != nil {
		return false // golem created the file before it installed the package; undoing the package keeps the file
	}
	if o.Planned == nil || o.Planned.Deferred != nil {
		return true
	}
	planned, ok := o.Planned.Work.(*work)
	return ok && planned.updates
}

// takeOriginal makes an undo restore the package's current version of the path (o.today), instead of the journal's copy.
func (o *observer) takeOriginal() {
	n := o.today.Node
	n.Provenance = o.provenanceToday()
	if o.backsUpOriginal() {
		o.packaged.backup = new(port.KeptNote(o.Resource, o.original, "the original; "+o.today.Why))
	}
	if o.today.Fate == original.Replaced { // none of golem's edits is in that file, even if it has equal lines
		_, o.peels = o.peeler.peelAll(nil, o.recorded.peelOne)
		o.withoutEdits, o.losesPrivileges = o.current, false
		if o.recorded.base == nil {
			o.withoutEdits = n
		}
	}
	o.recorded.beforeGolem, o.recorded.beforeBase, o.original, o.made = n, n, n, false
	if o.today.Fate == original.Updated {
		o.packaged.updates = true
	}
	dist := o.today.Dist
	if dist.Path != "" && !o.w.HasPathRecord(dist.Path) && len(o.w.Claims(dist.Path)) == 0 {
		o.packaged.dist = &replace.Replacement{Path: dist.Path, From: dist.Node, To: host.Nothing(), Temp: replace.TempName()}
	}
}

// backsUpOriginal reports whether the file that golem once replaced needs a backup: an undo will no longer restore it,
// and only the journal has a copy.
func (o *observed) backsUpOriginal() bool {
	return o.today.BackUp && o.recorded.base != nil && o.recorded.base.Changed
}

// provenanceToday returns the package or user account that brought the file which an undo would restore, or nil. If golem
// installed a package over the path, the result also holds the path's earlier state. Once that package is gone, an undo
// restores the earlier state instead.
func (o *observer) provenanceToday() *host.Provenance {
	was := o.recorded.beforeGolem
	if o.recorded.base != nil {
		was = o.recorded.beforeBase
	}
	if was.Provenance != nil || o.today.Fate != original.Replaced {
		return was.Provenance
	}
	if p := place.Provenances(o.w)[o.Resource]; p != nil && p.Package != "" && p.Before.Type == host.Absent {
		return &host.Provenance{Package: p.Package, Before: was}
	}
	return nil
}

// awaitPackage marks the version to restore as "known during the run" if its package changes earlier in the same run.
func awaitPackage(w *port.World, t *port.Turn) error {
	own, ok := t.Work.(*work)
	if !ok || own.dependsOn == "" {
		return nil
	}
	changesIt := func(earlier *port.Turn) bool {
		name, _, _ := strings.Cut(earlier.Resource, ":")
		return port.TraitsOfSort(earlier.Sort).IsPackage && name == own.dependsOn
	}
	if err := w.Defer(t, port.Unknown{Subject: "original", From: changesIt}); err != nil || t.Deferred == nil {
		return err
	}
	for i := range t.Changes {
		t.Changes[i].AddNote(t.Deferred.Text())
	}
	return nil
}

// A packageWork is the part of a change that follows from an upgrade or removal of the path's package.
type packageWork struct {
	dist      *replace.Replacement // deletes the source of the restored content, like a .dpkg-dist; nil for none
	updates   bool                 // the undo installs a configuration file that dpkg has held back
	dependsOn string               // the package that ships the version to restore
	backup    *state.Kept          // the former original, which no undo restores any more; nil if it needs no backup
}

// A work holds extra planning data for a file that a package changed, that has moved, or whose values are updated in
// place. It is stored in Turn.Work.
type work struct {
	packageWork
	movedFrom *state.Record // the record of the path that the file moved from; nil for none
	vacates   bool          // this is the old path of a moved file, so only the journal changes
	revalued  *revaluation  // the result of changing YAML values in place; nil if the edits were undone and reapplied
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
func distOf(t *port.Turn) *replace.Replacement {
	if own, ok := t.Work.(*work); ok {
		return own.dist
	}
	return nil
}
