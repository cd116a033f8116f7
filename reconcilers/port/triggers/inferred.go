package triggers

import (
	"golem/reconcilers/port"
	"golem/scrolls"
)

// UnitGlyph returns a glyph that names a unit of the system, and declares nothing.
func UnitGlyph(unit string) *scrolls.Glyph {
	kind := port.KindOf("service")
	return &scrolls.Glyph{Kind: kind.Name, Key: scrolls.MakeKey(kind.Name, unit), Attrs: scrolls.Attrs{kind.LabelAttr: unit}}
}

// inferredAttr is no argument of a scroll.
const inferredAttr = "inferred"

// InferredGlyph returns the glyph for a trigger that golem has inferred for a unit. No scroll has that glyph, and yet it does not
// count as one that leaves: golem starts the unit again if the trigger takes it down.
func InferredGlyph(unit string) *scrolls.Glyph {
	g := UnitGlyph(unit)
	g.Attrs[inferredAttr] = true
	return g
}

// IsInferred reports whether a glyph comes from InferredGlyph.
func IsInferred(g *scrolls.Glyph) bool { return port.IsTrue(g, inferredAttr) }

// LoaderGlyph returns the glyph of a command that golem runs unasked for the files in a directory. Its name has a space, so that it
// differs from the usual names of a scroll's commands.
func LoaderGlyph(program string, argv []string, dir string) *scrolls.Glyph {
	kind, name := port.KindOf("command"), program+" (unasked)"
	run := make([]any, len(argv))
	for i, word := range argv {
		run[i] = word
	}
	attrs := scrolls.Attrs{kind.LabelAttr: name, "run": run, "triggered_by": []any{dir}, "description": program}
	return &scrolls.Glyph{Kind: kind.Name, Key: scrolls.MakeKey(kind.Name, name), Attrs: attrs}
}
