package scrolls

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
)

// An attrRange is the source range of one attribute, within its glyph's file. It is smaller than hcl.Range, because a
// scroll has very many.
type attrRange struct {
	attr       string
	start, end compactPos
}

type compactPos struct{ line, column, byte int32 } // int32 suffices for MaxSourceFile bytes

func toCompactPos(p hcl.Pos) compactPos {
	return compactPos{int32(p.Line), int32(p.Column), int32(p.Byte)}
}

func (s compactPos) pos() hcl.Pos {
	return hcl.Pos{Line: int(s.line), Column: int(s.column), Byte: int(s.byte)}
}

// Where returns the source range of an attribute, and whether the block sets it.
func (g *Glyph) Where(attr string) (Place, bool) {
	i := slices.IndexFunc(g.attrRanges, func(w attrRange) bool { return w.attr == attr })
	if i < 0 {
		return Place{}, false
	}
	return g.sourceRange(g.attrRanges[i]), true
}

func (g *Glyph) sourceRange(w attrRange) Place {
	return Place{Filename: g.At.Filename, Start: w.start.pos(), End: w.end.pos()}
}

func (g *Glyph) setAttrRange(attr string, at Place) {
	g.attrRanges = append(g.attrRanges, attrRange{attr, toCompactPos(at.Start), toCompactPos(at.End)})
}

func (g *Glyph) deleteAttrRange(attr string) {
	g.attrRanges = slices.DeleteFunc(g.attrRanges, func(w attrRange) bool { return w.attr == attr })
}
