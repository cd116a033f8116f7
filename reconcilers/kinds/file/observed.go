package file

import (
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/access"
	"golem/reconcilers/kit/listing"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/original"
	"golem/scrolls"
)

// observed is the observer's result: the path as it is, and as it would be without golem.
type observed struct {
	request
	stack

	onHost       host.Node // the path exactly as the host has it
	current      host.Node // onHost without the ACL entries that golem added
	withoutEdits host.Node // current without golem's edits, and without a separately declared mode and owner
	original     host.Node // the state that undoing all glyphs would leave
	// orphanedOriginal is the saved state that an undo no longer restores, because the package or user that created it is gone.
	orphanedOriginal host.Node

	grants access.Grants     // the ACL entries that glyphs of the kind "access" added
	peels  []port.PeelResult // the result of undoing each recorded edit
	made   bool              // the file was missing, and golem created it to add a line or another edit
	// losesPrivileges is true if the original lacks a setuid or setgid bit, because somebody has changed the content.
	losesPrivileges bool
	// wentEarlier is true if an earlier step of the run has removed the directory whose glyph is being undone.
	wentEarlier bool
	// hidesParent is true if the path is a directory, but is treated as missing: a file or link glyph with ensure =
	// "absent" does not apply to directories.
	hidesParent bool
	// glanced points to the path's cached metadata, if planning used that cache. It is nil if the path was read from the host.
	glanced *host.Node
	// revalued is the file's content with changed YAML values overwritten directly. It is nil if that shortcut is not safe.
	revalued *revaluation

	broughtBy    string // the record key of the package or user that provided the original; "" for none
	bringerThere bool   // that package or user still exists
	// today is the state that an undo should restore, given any upgrade or removal of the path's package.
	today original.Answer
	// packaged has the work that such an upgrade or removal adds to the change.
	packaged packageWork

	// The remaining fields are caches, which fill as later parts ask.
	memo   *memo // nil unless the path has edits
	peeler peeler
	was    index // finds a recorded edit by key
}

// peelOf returns the result of undoing the recorded edit with the given key.
func (o *observed) peelOf(key scrolls.Key) port.PeelResult {
	if i := o.was.of(key, o.recorded.edits); i >= 0 && i < len(o.peels) {
		return o.peels[i]
	}
	return port.PeelResult{}
}

// wasAt returns the index of g among the recorded edits, by its key or its previous key, or -1 if g is new.
func (o *observed) wasAt(g *scrolls.Glyph) int {
	if i := o.was.of(g.Key, o.recorded.edits); i >= 0 || o.Drop[g.MovedFrom] == nil {
		return i
	}
	return o.was.of(g.MovedFrom, o.recorded.edits)
}

// partAlone reports whether golem manages only the file's mode and owner, both before and after this change.
func (o *observed) partAlone() bool {
	return !o.hasBase() && !o.hasEdits() && o.current.Type == host.File
}

// sight returns the observed state that is used to detect changes between plan and apply. It omits the content if golem
// manages only the mode and owner, since others may write to such a file at any time.
func (o *observed) sight() any {
	if o.partAlone() {
		return partSight(o.current.With(host.Node{}))
	}
	return o.current
}

// planned returns the results that were cached while planning, or nil if there is no plan or the file has changed since.
func (o *observed) planned() *memo {
	if o.Planned == nil || !o.isAsPlanned() {
		return nil
	}
	return memoOf(o.Planned)
}

// isAsPlanned reports whether the file's content is unchanged since the plan.
func (o *observed) isAsPlanned() bool {
	was, ok := host.NodeIn(o.Planned.Seen)
	sameType := ok && was.Type == o.current.Type
	return sameType && isFileOrAbsent(was.Type) && was.Hash == o.current.Hash
}

// editedByOthers reports whether somebody else has changed the file: without golem's edits, it differs from the original.
func (o *observed) editedByOthers() bool {
	if o.withoutEdits.Type != host.File {
		return false
	}
	if o.recorded.beforeGolem.Type == host.File {
		return o.withoutEdits.Hash != o.recorded.beforeGolem.Hash
	}
	return o.withoutEdits.Size > 0
}

// isAsDeclaredWhole reports whether golem wrote the whole file from the scroll, and nobody has changed it since.
func (o *observed) isAsDeclaredWhole() bool {
	return o.recorded.base != nil && o.current.SameContent(o.recorded.lastApplied) && !copiesPrivateFile(o.recorded.base.Glyph)
}

// diffContext returns the number of context lines in an edit's diff. It returns 0 for a protected file that may contain
// text that golem did not write, because those lines would be hidden anyway.
func (o *observed) diffContext() int {
	if o.current.Type == host.File && !o.isAsDeclaredWhole() && listing.IsProtected(o.w, o.Resource, o.current) {
		return 0
	}
	return port.DiffContext
}

// editDiff returns the diff that an edit makes.
func (o *observed) editDiff(old, next []byte) string {
	return port.UnifiedWith(o.diffContext(), old, next)
}

// foundNow returns the state that an undo must restore, for a path that golem starts to manage. That is its current state,
// or "absent" for a directory that golem itself created as a parent.
func (o *observed) foundNow() host.Node {
	if o.inherits() {
		return host.Nothing()
	}
	return o.withProvenance(o.current)
}

// hasContentOf reports whether the file, without the edits of other glyphs, equals the `content` of an applied file glyph.
func (o *observed) hasContentOf(old *scrolls.Glyph) bool {
	return o.withoutEdits.Hash == host.FileNode([]byte(argumentsOf(old.Attrs).content)).Hash
}
