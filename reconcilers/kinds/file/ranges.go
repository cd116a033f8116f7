package file

import (
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// haveOwnRanges reports whether two glyphs are lines whose arguments "after" and "before" confine them to differently named
// ranges, like two sections. Whether the ranges overlap depends on the file, so checkRanges decides that later.
func haveOwnRanges(a, b *scrolls.Glyph) bool {
	if a.Kind != LineKind.Name || b.Kind != LineKind.Name {
		return false
	}
	startOfA, isAConfined := edit.RangeStart(a.Attrs)
	startOfB, isBConfined := edit.RangeStart(b.Attrs)
	return isAConfined && isBConfined && startOfA != startOfB
}

// checkRanges fails if one glyph of the scroll adds a line to its range, another removes that line from its own range, and the
// edited content cannot satisfy both. A turn that only removes glyphs is never refused.
func (b *builder) checkRanges(content []byte) error {
	if len(b.Set) == 0 {
		return nil
	}
	for i := range b.edits {
		remover := b.edits[i].Glyph
		if !port.Absent(remover.Attrs) || b.edits[i].Lineage != b.Lineage {
			continue
		}
		for j := range b.edits {
			adder := b.edits[j].Glyph
			isPair := b.edits[j].Lineage == b.Lineage && haveOwnRanges(remover, adder) && removesLineOf(remover, adder)
			if !isPair || !b.isDeclared(remover) || !b.isDeclared(adder) {
				continue
			}
			if !LineKind.Edit.Holds(remover, content) || !LineKind.Edit.Holds(adder, content) {
				return &port.AttrError{
					Glyph: adder, Other: remover, Attr: "after", Summary: conflictOverLine.Summary,
					Err: fmt.Errorf("one puts a line into %s that the other takes out, because their ranges overlap there. "+
						"If no line matches after, the range is the whole file. Correct after and before, or remove one of the two",
						host.Quoted(b.Resource)),
				}
			}
		}
	}
	return nil
}

// isDeclared reports whether the scroll has the glyph in this form. Otherwise the run has yet to change or remove it.
func (r *request) isDeclared(g *scrolls.Glyph) bool {
	declared := r.w.InForce(g.Key)
	return declared != nil && LineKind.SameContent(declared, g)
}

// removesLineOf reports whether one line glyph removes lines with the text that another adds.
func removesLineOf(remover, adder *scrolls.Glyph) bool {
	text, re := removedLines(remover)
	return slices.ContainsFunc(addedLines(adder), func(line string) bool { return line == text || (re != nil && re.MatchString(line)) })
}
