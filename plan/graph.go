package plan

import (
	"fmt"
	"io"
	"slices"

	"golem/plan/markup"
	"golem/state"
)

// A GraphFormat is an output format of Plan.Graph.
type GraphFormat string

const (
	Mermaid GraphFormat = "mermaid"
	Dot     GraphFormat = "dot"
)

// graphNodes lists the plan's scrolls, leaves and glyphs, each after its parent.
func (p *Plan) graphNodes() []markup.Node {
	nodes := []markup.Node{{ID: "n0", Label: p.Name}}
	ids := map[string]string{"": "n0"}
	add := func(under, label string, op state.Op) string {
		id := fmt.Sprintf("n%d", len(nodes))
		if op != "" && op != state.Noop {
			label = Mark(op) + " " + label
		}
		nodes = append(nodes, markup.Node{ID: id, Label: label, ParentID: under, Op: op})
		return id
	}
	for _, leaf := range p.Leaves {
		under := "n0"
		for end, step := range splitLeafPath(leaf.Path) {
			if leaf.Path == p.Name && !leaf.Gone {
				break // a flat scroll's only leaf needs no node: its glyphs attach to the root
			}
			if ids[end] == "" {
				if end == leaf.Path && leaf.Gone {
					step += " (no longer declared)"
				}
				ids[end] = add(under, step, "")
			}
			under = ids[end]
		}
		for _, t := range leaf.Turns {
			for _, c := range t.Changes {
				add(under, string(c.Key), c.Op)
			}
			for _, key := range t.Noops {
				add(under, string(key), state.Noop)
			}
		}
		for _, s := range p.sharesByLeaf[leaf.Path] {
			isDeclaredHere := s.Declares() && slices.Contains(leaf.Turns, s.Turn)
			if isDeclaredHere && !s.hasChange() && !slices.Contains(s.Turn.Noops, s.Key) {
				add(under, string(s.Key), state.Noop)
			}
		}
	}
	return nodes
}

// splitLeafPath yields each prefix of a leaf's path with its last segment: "a/b" gives ("a", "a") and ("a/b", "b"). A
// slash within a quoted for_each key is not a separator.
func splitLeafPath(path string) func(yield func(end, step string) bool) {
	return func(yield func(end, step string) bool) {
		start, quoted := 0, false
		for i := 0; i <= len(path); i++ {
			switch {
			case i < len(path) && path[i] == '"' && path[i-min(i, 1)] != '\\':
				quoted = !quoted
				continue
			case i < len(path) && (path[i] != '/' || quoted):
				continue
			}
			if !yield(path[:i], path[start:i]) {
				return
			}
			start = i + 1
		}
	}
}

// Graph writes the scroll's tree for Mermaid or Graphviz, with each glyph coloured by its operation.
func (p *Plan) Graph(w io.Writer, format GraphFormat) error {
	var text string
	if format == Dot {
		text = markup.Dot(p.Name, p.graphNodes())
	} else {
		text = markup.Mermaid(p.graphNodes())
	}
	_, err := io.WriteString(w, text)
	return err
}
