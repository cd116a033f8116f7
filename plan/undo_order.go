package plan

import (
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
)

// An Undo identifies one undo for SortUndos, by its resource and glyphs.
type Undo struct {
	Sort, Resource string
	Glyphs         []*scrolls.Glyph
}

// SortUndos reorders undos, which are passed newest first. A command that files trigger is undone after those files are
// restored, so that it regenerates its output from the originals. The packages, archives and accounts that it may need
// are undone after it. If its undo command names one of the files, it keeps its position, so that the file still exists.
// SortUndos also applies Kind.UndoneAfter.
func SortUndos[T any](all []T, what func(T) Undo) []T {
	undos := make([]Undo, len(all))
	order := make([]int, len(all))
	for i, item := range all {
		undos[i], order[i] = what(item), i
	}
	for i, u := range slices.Backward(undos) {
		order = u.placeAfterOthers(i, order, undos)
	}
	for i := len(all) - 1; i >= 0; i-- { // the last one first, so that commands stay in order
		if !undos[i].Waits(undos...) {
			continue
		}
		at := slices.Index(order, i)
		last := at
		for j := at + 1; j < len(order); j++ {
			if undos[i].waitsFor(undos[order[j]]) {
				last = j
			}
		}
		var before, behind []int
		for _, other := range order[at+1 : last+1] {
			if undos[other].serves() {
				behind = append(behind, other)
			} else {
				before = append(before, other)
			}
		}
		order = slices.Concat(order[:at], before, []int{i}, behind, order[last+1:])
	}
	sorted := make([]T, len(all))
	for i, at := range order {
		sorted[i] = all[at]
	}
	return sorted
}

// placeAfterOthers moves u behind all undos that it must wait for (Kind.UndoneAfter). u is undos[i], and the returned
// order is a list of indexes into undos.
func (u Undo) placeAfterOthers(i int, order []int, undos []Undo) []int {
	for _, g := range u.Glyphs {
		kind := port.KindOf(g.Kind)
		if kind == nil || kind.UndoneAfter == nil {
			continue
		}
		follows := func(other *scrolls.Glyph) bool { return kind.UndoneAfter(g, other) }
		at := slices.Index(order, i)
		for last := len(order) - 1; last > at; last-- {
			if slices.ContainsFunc(undos[order[last]].Glyphs, follows) {
				order = slices.Insert(slices.Delete(order, at, at+1), last, i)
				break
			}
		}
	}
	return order
}

// Waits reports whether u must run after any of the other undos.
func (u Undo) Waits(others ...Undo) bool {
	return u.Derives() && slices.ContainsFunc(others, u.waitsFor) && !slices.ContainsFunc(others, u.names)
}

// Derives reports whether u has a glyph with both triggers and an undo command. golem assumes that such a command
// generates output from the triggering files, and restores those files first.
func (u Undo) Derives() bool {
	return slices.ContainsFunc(u.Glyphs, func(g *scrolls.Glyph) bool { return len(port.UndoWordsOf(g)) > 0 && len(port.TriggersOf(g)) > 0 })
}

// waitsFor reports whether the given undo restores a file whose changes trigger u's command.
func (u Undo) waitsFor(file Undo) bool {
	return file.Sort == port.PathSort && slices.ContainsFunc(u.Glyphs, func(g *scrolls.Glyph) bool {
		return len(port.UndoWordsOf(g)) > 0 && slices.ContainsFunc(port.TriggersOf(g), func(t port.Trigger) bool {
			return slices.ContainsFunc(file.Glyphs, func(f *scrolls.Glyph) bool { return triggers.Of(t, g).CoversFile(f.Key, file.Resource) })
		})
	})
}

// names reports whether the given undo restores a file that both triggers u's command and appears in u's undo command line.
func (u Undo) names(file Undo) bool {
	return u.waitsFor(file) && slices.ContainsFunc(u.Glyphs, file.IsNamedByUndoOf)
}

// IsNamedByUndoOf reports whether g's undo command mentions the file that u restores: by its real path, or as the
// scroll writes it. The two differ below a link.
func (u Undo) IsNamedByUndoOf(g *scrolls.Glyph) bool {
	isNamedAsWritten := func(file *scrolls.Glyph) bool { return UndoNames(g, port.Str(file.Attrs, "path")) }
	return UndoNames(g, u.Resource) || slices.ContainsFunc(u.Glyphs, isNamedAsWritten)
}

// UndoNames reports whether g's undo command mentions path.
func UndoNames(g *scrolls.Glyph, path string) bool {
	return slices.ContainsFunc(port.UndoWordsOf(g), func(word string) bool { return scrolls.Word(word, path) >= 0 })
}

// serves reports whether u removes a resource that commands may need (Kind.Serves).
func (u Undo) serves() bool {
	return slices.ContainsFunc(u.Glyphs, func(g *scrolls.Glyph) bool { kind := port.KindOf(g.Kind); return kind != nil && kind.Serves })
}
