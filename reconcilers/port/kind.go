package port

import (
	"reflect"

	"golem/reconcilers/host"
	"golem/scrolls"
)

// A Kind defines one kind of glyph: its syntax (scrolls.Kind), and its behaviour in plans and undos.
// Sort names the type of resource, and selects the reconciler.
type Kind struct {
	scrolls.Kind
	Sort string
	// Traits has the decisions that every kind must make.
	Traits Traits
	// IsInternal is set for a kind whose glyphs only golem itself declares.
	IsInternal bool
	// Base is set for kinds that declare a whole path, like file. Edit is set for kinds that edit a file, like line.
	Base *Base
	Edit *Edit
	// Form, if set, returns a variant of the kind for these attributes, as for ensure = "absent", or nil for the kind
	// itself. A variant may have another Sort, and so another reconciler.
	Form func(a scrolls.Attrs) *Kind
	// HarmsInText returns the harms that a glyph would do on any host.
	HarmsInText func(*scrolls.Glyph) []Harm
	// HarmsOfRename returns the harms of removing a glyph, and creating one with the same content under another key.
	HarmsOfRename func(old, next *scrolls.Glyph) []Harm
	// Triggers lists the actions that a glyph requests when other glyphs change.
	Triggers func(*scrolls.Glyph) []Trigger
	// Keeps lists the paths that a non-path glyph uses, so that golem does not remove their parent directories.
	Keeps func(*scrolls.Glyph) []string
	// UndoWords returns the command that undoes a glyph, if any. If the glyph has triggers, golem assumes that the
	// command regenerates its output from the triggering files.
	UndoWords func(*scrolls.Glyph) []string
	// UndoneAfter reports whether the undo of a glyph waits for that of another, in whatever order they were declared.
	UndoneAfter func(g, other *scrolls.Glyph) bool
	// UndoesFirst reports whether the old version of a glyph must be undone before the next one is applied.
	UndoesFirst func(old, next *scrolls.Glyph) bool
	// UndoesApart reports whether the undo of a changed glyph's old version must be journaled on its own, before work on
	// the new version begins. A command with `capture` needs that.
	UndoesApart func(old, next *scrolls.Glyph) bool
	// Restores reports whether a rollback can return to the glyph's target version from the changes saved in the journal.
	// If so, golem does not first undo the applied version, even if UndoesFirst asks for it.
	Restores func(w *World, resource string, old, next *scrolls.Glyph) bool
	// Serves is true if a command glyph may need such a resource in order to run, like the package with its program. golem
	// then undoes the command before the resource.
	Serves bool
	// UsesServices means that a glyph may connect to earlier services of its leaf, so golem first checks that they stay up.
	UsesServices bool
	// Writes lists the files that a non-path glyph writes itself. No other glyph may declare them.
	Writes func(*scrolls.Glyph) []string
	// Renders returns the files that golem validate --out writes for a glyph of a scrolls.Preview, by path.
	Renders func(*scrolls.Glyph) map[string]host.Node
	// Hidden lists the additional attributes that sensitive = true hides.
	Hidden []string
	// Shields, if set, reports whether g keeps a sensitive value of the given argument private on the host, although the
	// argument is marked scrolls.Attr.Exposed. For example, a repository URL's password is written to a root-only file.
	Shields func(g *scrolls.Glyph, attr string) bool
	// Floats means that a glyph may resolve differently in each run, like a git branch. A rollback then finds the
	// earlier value through World.StepsSince.
	Floats bool
	// Traced promises that planning this kind reads only through the Host, whose Trace records the reads. A later run
	// can then skip planning if nothing has changed. Other kinds are planned on every run.
	Traced bool
	// Shape documents the format of the kind's keys, like "archive:PATH:NAME". It must be set if `golem adopt` accepts
	// such keys.
	Shape string
	// Succeeds reports whether g takes over the job of a removed glyph of another kind, which a module of an earlier golem
	// release declared. golem then drops the removed glyph from the journal without undoing it.
	Succeeds func(g, old *scrolls.Glyph) bool
}

// CID returns a glyph's content id. It returns "" if k is nil, which means an unknown kind.
func (k *Kind) CID(g *scrolls.Glyph) scrolls.ContentID {
	if k == nil {
		return ""
	}
	return scrolls.CID(k.Kind, g)
}

// Of returns the variant of the kind that applies to g (see Form), or k itself.
func (k *Kind) Of(g *scrolls.Glyph) *Kind {
	if k == nil || k.Form == nil {
		return k
	}
	if form := k.Form(g.Attrs); form != nil {
		return form
	}
	return k
}

// SameContent reports whether two glyphs have the same content id. It avoids hashing if their attributes are identical.
func (k *Kind) SameContent(a, b *scrolls.Glyph) bool {
	canCompare := k != nil && a != nil && b != nil
	return a == b || (canCompare && WrittenAlike(a.Attrs, b.Attrs)) || k.CID(a) == k.CID(b)
}

// WrittenAlike is a fast, conservative test for equal attributes: a and b are the same map, or contain only equal
// strings and booleans.
func WrittenAlike(a, b scrolls.Attrs) bool {
	if reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer() {
		return true
	}
	if len(a) != len(b) {
		return false
	}
	for name, value := range a {
		switch value.(type) {
		case string, bool:
			if b[name] != value {
				return false
			}
		default:
			return false
		}
	}
	return true
}

// IsBase reports whether the kind declares a whole file, directory or link, as opposed to an edit.
func (k *Kind) IsBase() bool { return k != nil && k.Base != nil }

// IsEdit reports whether the kind edits a part of a file.
func (k *Kind) IsEdit() bool { return k != nil && k.Edit != nil }
