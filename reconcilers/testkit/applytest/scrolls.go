package applytest

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// ScrollOf returns a scroll named "run" with the given leaves.
func ScrollOf(leaves ...*scrolls.Leaf) *scrolls.Scroll {
	return &scrolls.Scroll{Name: "run", Dir: "/run", Policies: map[string]scrolls.Policy{}, Leaves: leaves}
}

// LeafOf returns a named group of glyphs with the default retry and rollback settings.
func LeafOf(name string, glyphs ...*scrolls.Glyph) *scrolls.Leaf {
	for _, g := range glyphs {
		g.Leaf = name
	}
	return &scrolls.Leaf{Path: name, Policy: scrolls.BuiltinPolicy, Glyphs: glyphs}
}

// Leaves returns a scroll without retries, with a leaf (a, b, …) for each non-empty list of glyphs.
func Leaves(glyphs ...[]*scrolls.Glyph) *scrolls.Scroll {
	s := ScrollOf()
	for i, own := range glyphs {
		if len(own) > 0 {
			var copies []*scrolls.Glyph // LeafOf sets Glyph.Leaf, so the caller's glyphs must not be shared
			for _, g := range own {
				copies = append(copies, new(*g))
			}
			leaf := LeafOf(string(rune('a'+i)), copies...)
			leaf.Policy.Retry.MaxAttempts = 1
			s.Leaves = append(s.Leaves, leaf)
		}
	}
	return s
}

// Glyph makes a glyph as the loader would.
func Glyph(kind string, attrs scrolls.Attrs) *scrolls.Glyph {
	k := port.KindOf(kind)
	if k == nil {
		panic("no kind " + kind)
	}
	if problems := k.Check(attrs); len(problems) > 0 {
		panic(fmt.Sprintf("%v: %v", attrs, problems))
	}
	return &scrolls.Glyph{Kind: kind, Version: k.Version, Attrs: attrs, Key: k.KeyOf(attrs)}
}

// glyphWith is Glyph with more attributes, in pairs of a name and a value.
func glyphWith(kind string, attrs scrolls.Attrs, pairs []any) *scrolls.Glyph {
	for pair := range slices.Chunk(pairs, 2) {
		attrs[pair[0].(string)] = pair[1]
	}
	return Glyph(kind, attrs)
}

// FileGlyph declares a file with its content.
func FileGlyph(path, content string) *scrolls.Glyph {
	return Glyph("file", scrolls.Attrs{"path": path, "content": content})
}

// LineGlyph declares a line in a file.
func LineGlyph(path, text string) *scrolls.Glyph {
	return Glyph("line", scrolls.Attrs{"path": path, "line": text})
}

// CommandCheck makes a check that runs a command.
func CommandCheck(words ...string) *scrolls.Glyph {
	return &scrolls.Glyph{Kind: "command", Key: scrolls.MakeKey("command", words...), Attrs: scrolls.Attrs{"run": port.AnyList(words)}}
}

// Describe prints a scroll for the log of a failed test.
func Describe(s *scrolls.Scroll) string {
	if s == nil {
		return "destroy"
	}
	var b strings.Builder
	for _, leaf := range s.Leaves {
		fmt.Fprintf(&b, "\n [%s]", leaf.Path)
		for _, g := range leaf.Glyphs {
			fmt.Fprintf(&b, "\n    %s %v", g.Key, g.Attrs)
		}
	}
	return b.String()
}

// WithLeaf adds a leaf called "fixed" to a drawn scroll, for glyphs that a law needs in each case. It returns the same scroll.
func WithLeaf(s *scrolls.Scroll, glyphs ...*scrolls.Glyph) *scrolls.Scroll {
	s.Leaves = append(s.Leaves, LeafOf("fixed", glyphs...))
	return s
}
