package file

import (
	"golem/reconcilers/host"
	"golem/reconcilers/kit/place"
)

// withProvenance returns the state that an undo should restore. That is normally n. If the path came with a package or
// user account that golem added, the result names that package or account.
func (r *request) withProvenance(n host.Node) host.Node {
	if h := r.releasedFile(); h != nil {
		return h.Entry.Beneath() // n came from an archive, so restore the state from before the extraction
	}
	if n.Type != host.Absent {
		n.Provenance = place.Provenances(r.w)[r.Resource]
	}
	return n
}

// bringer returns the journal key of the package or user account that the path came with, like "user:ada" for a
// .bashrc from /etc/skel. It returns "" unless golem added that package or account.
func (s *surface) bringer() string {
	switch {
	case s.record == nil:
		return ""
	case s.base != nil && s.beforeBase.Provenance != nil:
		return place.Bringer(s.beforeBase.Provenance)
	case s.beforeGolem.Provenance != nil:
		return place.Bringer(s.beforeGolem.Provenance)
	}
	return ""
}

// withoutBringer keeps an undo from restoring a file whose package or user has been removed. The undo restores the
// state from before that package or user was added instead.
func (o *observer) withoutBringer() error {
	o.broughtBy = o.recorded.bringer()
	if o.broughtBy == "" {
		return nil
	}
	there, err := place.BringerThere(o.w, o.broughtBy)
	if err != nil || there {
		o.bringerThere = there
		return err
	}
	for _, n := range []*host.Node{&o.recorded.beforeGolem, &o.recorded.beforeBase} {
		if n.Provenance != nil {
			o.orphanedOriginal = *n
			*n = n.Provenance.Before
		}
	}
	return nil
}

// wentEarlierInRun reports whether the path's directory glyph is being undone, and an earlier step of the run has removed that
// directory. The directory then came with a checkout, a user, a package or a command, and is no original.
func (o *observer) wentEarlierInRun() bool {
	base := o.recorded.base
	undoesDirectory := base != nil && kindOf(base.Glyph) == &DirectoryKind && o.leavesNoLayers()
	if !undoesDirectory || o.current.Type != host.Absent || o.recorded.beforeBase.Aside != "" {
		return false
	}
	if o.Planned == nil {
		return o.Foreseen != nil && o.w.DirExists(o.Resource)
	}
	seen, _ := host.NodeIn(o.Planned.Seen)
	left, _ := host.NodeIn(o.Planned.Leaves)
	plannedToRecreate := seen.Type == host.Absent && left.Type == host.Dir // somebody had deleted the directory
	return !plannedToRecreate
}
