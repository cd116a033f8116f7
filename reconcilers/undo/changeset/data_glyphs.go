package changeset

import (
	"slices"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
	"golem/state"
)

// A glyph may manage a path inside an installed program's directory. This file decides whether such a path is user
// data, which must survive the program's removal.

// IsLeft reports whether golem stops managing a path in this run but keeps the file, because its glyph was deleted
// from the scroll and had on_undeclare = "leave".
func IsLeft(w *port.World, at string) bool {
	leaves := func(l state.Layer) bool { return l.Glyph.OnUndeclare == "leave" && w.InForce(l.Key) == nil }
	for _, sort := range []string{port.PathSort, "git"} {
		if rec := w.Record(sort, at); rec != nil && slices.ContainsFunc(rec.Layers, leaves) {
			return true
		}
	}
	return slices.ContainsFunc(w.HoldersOf(at), func(h port.Holder) bool { return leaves(*h.Layer) })
}

func (pl *planner) isLeft(at string) bool { return pl.rules.Mode == Remove && IsLeft(pl.w, at) }

// isGolemsWork reports whether golem manages a path that holds no user data: golem wrote the content itself, or the
// content is older than the program being removed.
func (pl *planner) isGolemsWork(at string) bool {
	if rec := pl.w.Record(port.PathSort, at); rec != nil {
		return !pl.hasOthersContent(at, rec)
	}
	_, foreseen := pl.w.Planned(at)
	return foreseen || pl.w.Owners(at)&^port.AsFoundParent != 0
}

// hasOthersContent reports whether a file that golem manages has content that somebody else wrote after the program's
// installation. Either golem does not claim the file's content, or it saved such content and will restore it.
func (pl *planner) hasOthersContent(at string, rec *state.Record) bool {
	if pl.rules.Mode != Remove {
		return false
	}
	// Outside /var, a file with golem's lines is configuration.
	if claim := claims.At(pl.w, at); !claim.IsCode() && (!claim.Lines || IsState(at)) {
		now, err := pl.w.Lstat(at)
		return err == nil && now.Type == host.File && now.Mtime >= pl.rules.Since
	}
	if pl.own[at] != nil || pl.rules.Since == 0 {
		return false
	}
	if left, isReleased := pl.released(at); isReleased {
		return left.Size > 0
	}
	found, err := port.FoundAt(at, rec)
	return err == nil && found.Type == host.File && found.Mtime >= pl.rules.Since
}

// released returns the file that stays at a path whose last glyph the plan has already undone. The run will find no record of
// that path, so the plan must judge the file as anybody's.
func (pl *planner) released(at string) (left host.Node, isReleased bool) {
	left, isPlanned := pl.w.Planned(at)
	return left, isPlanned && left.Type == host.File && pl.w.HasPathRecord(at) && !pl.w.WillManage(at)
}

// isRestoredOriginal reports whether this run restores a file from before the given time. The restored file has a new ctime, so
// the run takes the answer from its plan.
func (pl *planner) isRestoredOriginal(at string, since int64) bool {
	times := host.Remember(&pl.h.Cache, "times of restored originals", func() *sync.Map { return new(sync.Map) })
	if left, isReleased := pl.released(at); isReleased && left.Mtime != 0 {
		times.Store(at, left.Mtime)
	}
	mtime, isRestored := times.Load(at)
	return isRestored && mtime.(int64) < since
}

// isLeavingDir reports whether golem created dir and no longer needs it. Such a directory is normally deleted at the
// end of the run, if empty. Inside a program's directory that is being removed, it must be deleted sooner.
func (pl *planner) isLeavingDir(dir string) bool {
	if pl.rules.Mode != Remove || pl.w.Needed(dir) {
		return false
	}
	if rec := pl.w.Record(port.PathSort, dir); rec != nil {
		found, err := port.FoundAt(dir, rec)
		return err == nil && found.Type == host.Absent
	}
	return pl.w.Owners(dir).Any(port.AsMadeParent)
}
