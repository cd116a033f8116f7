package port

import (
	"path"
	"slices"

	"golem/scrolls"
)

// CID returns the content id of a glyph; "" for one whose kind this golem does not know.
func CID(g *scrolls.Glyph) scrolls.ContentID { return KindOf(g.Kind).CID(g) }

// NeedsPlace reports whether a glyph needs its path and parent directories to exist.
// A glyph that only removes a resource, or content from a file, does not.
func NeedsPlace(g *scrolls.Glyph) bool {
	kind := FormOf(g)
	mayOnlyRemove := kind != nil && kind.Edit != nil && kind.Edit.OnlyRemoves != nil
	return !Absent(g.Attrs) && (!mayOnlyRemove || !kind.Edit.OnlyRemoves(g))
}

// HiddenAttrs names the attributes of a glyph that are not to be shown.
func HiddenAttrs(g *scrolls.Glyph) []string {
	kind := KindOf(g.Kind)
	all := g.Secret
	if kind != nil && kind.Secret != nil { // glyphs that an older golem stored do not list these attributes in g.Secret
		all = slices.Concat(all, kind.Secret(g.Attrs))
	}
	if kind != nil && g.Attrs["sensitive"] == true {
		all = slices.Concat(all, kind.Hidden)
	}
	return all
}

// KeptPaths lists the paths that a glyph uses besides its own resource. golem must not clean up their parent directories
// while it manages the glyph.
func KeptPaths(w *World, resource string, g *scrolls.Glyph) []string {
	kind := FormOf(g)
	if kind == nil {
		return nil
	}
	if keeps := TypeOf(kind.Sort).Keeps; keeps != nil {
		return keeps(w, resource, g)
	}
	if kind.Keeps == nil {
		return nil
	}
	var kept []string
	for _, p := range kind.Keeps(g) {
		real := w.MovedPath(p)
		if path.IsAbs(resource) && path.Base(real) == path.Base(resource) { // the resource's own path, perhaps below a link
			real = resource
		}
		kept = append(kept, real)
	}
	return kept
}

// WrittenFiles lists the files that a glyph writes although its resource is not a file, like a sysctl's file in
// /etc/sysctl.d.
func WrittenFiles(g *scrolls.Glyph) []string {
	if kind := KindOf(g.Kind); kind != nil && kind.Writes != nil {
		return kind.Writes(g)
	}
	return nil
}

// BroughtKeys returns the keys of the glyphs that g implies, like the fstab line of a mount.
func BroughtKeys(g *scrolls.Glyph) []scrolls.Key {
	kind := KindOf(g.Kind)
	if kind == nil || kind.Brings == nil {
		return nil
	}
	var keys []scrolls.Key
	for _, b := range kind.Brings(g.Attrs) {
		keys = append(keys, KindOf(b.Kind).KeyOf(b.Attrs))
	}
	return keys
}

// TriggersOf lists the actions that g requests when other glyphs change, like a service's restart_on.
func TriggersOf(g *scrolls.Glyph) []Trigger {
	kind := KindOf(g.Kind)
	if kind == nil || kind.Triggers == nil {
		return nil
	}
	return kind.Triggers(g)
}

// UndoNeeds reports whether a glyph's undo runs a command, which may depend on earlier glyphs of the scroll.
func UndoNeeds(g *scrolls.Glyph) bool { return len(UndoWordsOf(g)) > 0 }

// Occupies reports whether a glyph declares its whole resource. A glyph that only edits part of a file, or unpacks an
// archive into a directory, does not.
func Occupies(g *scrolls.Glyph) bool {
	kind := FormOf(g)
	return kind != nil && (kind.IsBase() || !TypeOf(kind.Sort).IsShared)
}

// DescriptionOf returns the scroll's own text for g, or "". g may be nil.
func DescriptionOf(g *scrolls.Glyph) string {
	if g == nil || KindOf(g.Kind) == nil {
		return ""
	}
	return KindOf(g.Kind).Description(g)
}

// UndoWordsOf returns the arguments of g's undo command, or nil.
func UndoWordsOf(g *scrolls.Glyph) []string {
	if kind := KindOf(g.Kind); kind != nil && kind.UndoWords != nil {
		return kind.UndoWords(g)
	}
	return nil
}
