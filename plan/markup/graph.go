package markup

import (
	"fmt"
	"strings"

	"golem/plan/layout"
	"golem/state"
)

// opColors are the fill colours of glyphs by operation. They are pale, so that black text is legible.
var opColors = map[state.Op]string{
	state.Install: "#c8e6c9", state.Replace: "#fff3c4", state.Repair: "#ffe0b2", state.Remove: "#ffcdd2", state.Noop: "#eceff1",
}

// A Node is a scroll or a glyph of the tree.
type Node struct {
	ID, Label string
	ParentID  string   // "" for the root
	Op        state.Op // the glyph's operation; "" for a scroll
}

// Dot returns a tree as a graph for Graphviz.
func Dot(name string, nodes []Node) string {
	b := &strings.Builder{}
	fmt.Fprintf(b, "digraph %s {\n  rankdir = LR\n  node [shape = box, style = \"filled,rounded\", fillcolor = white, fontname = \"sans-serif\"]\n", quoteDot(name))
	for _, n := range nodes {
		if n.Op == "" {
			fmt.Fprintf(b, "  %s [label = %s]\n", n.ID, quoteDot(n.Label))
		} else {
			fmt.Fprintf(b, "  %s [label = %s, fillcolor = \"%s\", tooltip = \"%s\"]\n", n.ID, quoteDot(n.Label), opColors[n.Op], n.Op)
		}
	}
	for _, n := range nodes {
		if n.ParentID != "" {
			fmt.Fprintf(b, "  %s -> %s\n", n.ParentID, n.ID)
		}
	}
	return b.String() + "}\n"
}

// quoteDot quotes s for DOT (graphviz.org/doc/info/lang.html). It escapes & because Graphviz decodes HTML entities.
func quoteDot(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "&", "&amp;").Replace(layout.Printable(s)) + `"`
}

// Mermaid returns a tree as a flowchart for Mermaid.
func Mermaid(nodes []Node) string {
	b := &strings.Builder{}
	b.WriteString("flowchart LR\n")
	for _, n := range nodes {
		fmt.Fprintf(b, "  %s[\"%s\"]\n", n.ID, escapeMermaid(n.Label))
	}
	for _, n := range nodes {
		if n.ParentID != "" {
			fmt.Fprintf(b, "  %s --> %s\n", n.ParentID, n.ID)
		}
	}
	for _, op := range []state.Op{state.Install, state.Replace, state.Repair, state.Remove, state.Noop} {
		var ids []string
		for _, n := range nodes {
			if n.Op == op {
				ids = append(ids, n.ID)
			}
		}
		if len(ids) > 0 {
			fmt.Fprintf(b, "  classDef %s fill:%s,color:#000\n  class %s %s\n", op, opColors[op], strings.Join(ids, ","), op)
		}
	}
	return b.String()
}

// escapeMermaid replaces Mermaid's markup characters with numeric entities.
func escapeMermaid(s string) string {
	var b strings.Builder
	for _, r := range layout.Printable(s) {
		if strings.ContainsRune("\"#;<>&`\\*_", r) {
			fmt.Fprintf(&b, "#%d;", r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
