package scrolls

import (
	"fmt"
	"maps"

	"github.com/hashicorp/hcl/v2"
)

// A declaration is a glyph with its scroll.
type declaration struct {
	*Glyph
	scroll *Scroll
}

// A conflictFinder compares the scrolls of one host, in the order of their list.
type conflictFinder struct {
	kinds       kindIndex
	sharingRule string
	matters     func(*Scroll) bool
	byKey       map[Key][]declaration
	// wholes and edits have the first glyph that declares all of a path, and the first that edits the file there.
	wholes, edits map[string]declaration
	isReported    map[[2]Place]bool
	found         *Diagnostics
}

// Conflicts returns the declarations of a host's scrolls that cannot all hold, or nil. The scrolls are in the order of their list.
// A conflict counts only if matters accepts one of its two scrolls.
func Conflicts(kinds []Kind, all []*Scroll, matters func(*Scroll) bool) *Diagnostics {
	f := &conflictFinder{
		kinds: indexKinds(kinds), sharingRule: SharingRule(kinds), matters: matters, byKey: map[Key][]declaration{}, wholes: map[string]declaration{}, edits: map[string]declaration{},
		isReported: map[[2]Place]bool{},
	}
	for _, s := range all {
		for _, g := range s.Glyphs() {
			f.checkKey(declaration{g, s})
			f.checkPath(declaration{g, s})
		}
	}
	return f.found
}

func (f *conflictFinder) checkKey(d declaration) {
	earlier := f.byKey[d.Key]
	f.byKey[d.Key] = append(earlier, d)
	for _, other := range earlier {
		if other.scroll == d.scroll {
			continue
		}
		both := fmt.Sprintf("The scrolls %q and %q both declare %s.", other.scroll.Name, d.scroll.Name, d.Key)
		if !f.kinds[d.Kind].SharedByScrolls {
			f.report(d, other, "Scrolls declare the same key", both+" "+f.sharingRule+" Remove one of the two.")
		} else if _, how, isFound := f.kinds[d.Kind].findContradiction(d.Glyph, other.Glyph); isFound {
			f.report(d, other, "Scrolls contradict each other", both+" "+how)
		}
	}
}

func (f *conflictFinder) checkPath(d declaration) {
	surface := f.kinds[d.Kind].Surface
	if surface == nil {
		return
	}
	path, isWhole := surface(d.Attrs)
	whole, edit := f.wholes[path], f.edits[path]
	switch {
	case !isWhole:
		if edit.Glyph == nil {
			f.edits[path] = d
		}
	case whole.Glyph != nil:
		if whole.scroll != d.scroll && whole.Key != d.Key {
			f.report(d, whole, "Two glyphs for one path", fmt.Sprintf("A %s of the scroll %q and a %s of the scroll %q both say what %q is. Remove one of the two.",
				whole.Kind, whole.scroll.Name, d.Kind, d.scroll.Name, path))
		}
	default:
		if f.wholes[path] = d; edit.Glyph != nil && edit.scroll != d.scroll && edit.Kind != d.Kind { // a directory's recursive form is no edit
			f.report(d, edit, "File is edited before it is declared", fmt.Sprintf("The scroll %q edits %q, and the later scroll %q declares all of it. Move the %s to that scroll, or to a later one.",
				edit.scroll.Name, path, d.scroll.Name, edit.Kind))
		}
	}
}

// report adds a conflict, once for each pair of blocks.
func (f *conflictFinder) report(d, other declaration, summary, detail string) {
	pair := [2]Place{d.At, other.At}
	if f.isReported[pair] || !(f.matters(d.scroll) || f.matters(other.scroll)) {
		return
	}
	if f.isReported[pair] = true; f.found == nil {
		f.found = &Diagnostics{Files: map[string]*hcl.File{}}
	}
	for _, one := range []declaration{d, other} {
		if f.found.Files[one.At.Filename] == nil {
			maps.Copy(f.found.Files, one.scroll.parsedFiles())
		}
	}
	problem := PlacedProblem{Problem: Problem{Summary: summary, Detail: detail}, At: d.At}
	if d.At != other.At { // two scrolls may include one module
		problem.Also = &other.At
	}
	f.found.All = append(f.found.All, problem.diagnostics()...)
}
