package plan

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A DeclaredChange is how the declaration of one key differs from that in another revision.
type DeclaredChange struct {
	Key  string `json:"key"`
	Leaf string `json:"leaf"` // the leaf in the shown revision; for a removed key, its old leaf
	// Op is "added", "removed", "changed", or "moved" if only the leaf differs.
	Op    string       `json:"op"`
	Was   string       `json:"was_leaf,omitempty"` // the leaf in the other revision, if it differs
	Attrs []AttrChange `json:"attrs"`
}

// An AttrChange is an attribute that differs between two revisions. Sensitive values are hidden.
type AttrChange struct {
	Name      string `json:"name"`
	Before    any    `json:"before"`
	After     any    `json:"after"`
	Diff      string `json:"diff"`
	Sensitive bool   `json:"sensitive"`
}

// diffDeclarations compares the declarations of two revisions. previous may be nil.
func diffDeclarations(previous, is *state.Revision, secrets *scrolls.Secrets) []DeclaredChange {
	type place struct {
		leaf  string
		glyph *scrolls.Glyph
	}
	old := map[scrolls.Key]place{}
	if previous == nil {
		previous = &state.Revision{}
	}
	idOf := declarationIDFunc(previous, is)
	for _, leaf := range previous.Declared {
		for _, g := range leaf.Glyphs {
			old[idOf(g.Key, leaf.Leaf)] = place{leaf.Leaf, g}
		}
	}
	all := []DeclaredChange{}
	stays := map[scrolls.Key]bool{}
	for _, leaf := range is.Declared {
		for _, g := range leaf.Glyphs {
			stays[idOf(g.Key, leaf.Leaf)] = true
			c := DeclaredChange{Key: string(g.Key), Leaf: leaf.Leaf, Op: "added", Attrs: []AttrChange{}}
			if o, there := old[idOf(g.Key, leaf.Leaf)]; there {
				if c.Op, c.Attrs = "changed", attrChanges(o.glyph, g, secrets); len(c.Attrs) == 0 {
					c.Op = "moved"
				}
				if o.leaf != leaf.Leaf {
					c.Was = o.leaf
				}
			}
			if c.Op != "moved" || c.Was != "" {
				all = append(all, c)
			}
		}
	}
	for _, leaf := range previous.Declared {
		for _, g := range leaf.Glyphs {
			if !stays[idOf(g.Key, leaf.Leaf)] {
				all = append(all, DeclaredChange{Key: string(g.Key), Leaf: leaf.Leaf, Op: "removed", Attrs: []AttrChange{}})
			}
		}
	}
	return all
}

// declarationIDFunc returns a function that identifies a declaration across the revisions. The ID is the key, combined
// with the leaf if any revision declares that key in several leaves.
func declarationIDFunc(revisions ...*state.Revision) func(key scrolls.Key, leaf string) scrolls.Key {
	shared := map[scrolls.Key]bool{}
	for _, rev := range revisions {
		seen := map[scrolls.Key]bool{}
		for _, leaf := range rev.Declared {
			for _, g := range leaf.Glyphs {
				shared[g.Key], seen[g.Key] = shared[g.Key] || seen[g.Key], true
			}
		}
	}
	return func(key scrolls.Key, leaf string) scrolls.Key {
		if shared[key] {
			return state.Slot(key, leaf)
		}
		return key
	}
}

// attrChanges lists the attributes that differ between two versions of a glyph, without sensitive values.
func attrChanges(was, is *scrolls.Glyph, secrets *scrolls.Secrets) []AttrChange {
	names := scrolls.Attrs{}
	maps.Copy(names, was.Attrs)
	maps.Copy(names, is.Attrs)
	oldShown, newShown := redactedAttrs(was, secrets), redactedAttrs(is, secrets)
	all := []AttrChange{}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if reflect.DeepEqual(was.Attrs[name], is.Attrs[name]) {
			continue
		}
		c := AttrChange{Name: name, Before: oldShown[name], After: newShown[name]}
		c.Sensitive = c.Before == secretPlaceholder || c.After == secretPlaceholder
		if c.Sensitive {
			c.Before, c.After = secretPlaceholder, secretPlaceholder
		}
		before, isText := c.Before.(string)
		after, still := c.After.(string)
		isMultiline := isText && still && strings.Contains(before+after, "\n")
		if isMultiline && !c.Sensitive {
			c.Diff = port.Unified([]byte(before), []byte(after))
		}
		all = append(all, c)
	}
	return all
}

// writeDiff writes the changes to the declarations since the revision d.Against.
func (d *RevisionDoc) writeDiff(out *Printer, b *strings.Builder) {
	if len(d.Diff) == 0 {
		return
	}
	title := "New in the scroll"
	if d.Against != "" {
		title = "Scroll changes since " + d.Against
	}
	fmt.Fprintf(b, "\n%s\n", Printable(title))
	marks := map[string]state.Op{"added": state.Install, "removed": state.Remove, "changed": state.Replace, "moved": state.Replace}
	for _, c := range d.Diff {
		where := "leaf " + c.Leaf
		if c.Was != "" {
			where = "leaf " + c.Was + " → " + c.Leaf
		}
		fmt.Fprintf(b, "  %s %s\n", out.coloredSymbol(marks[c.Op]), out.width.LabeledText(Printable(c.Key), Printable(where), 4))
		for _, a := range c.Attrs {
			a.writeText(out, b)
		}
	}
}

func (a AttrChange) writeText(out *Printer, b *strings.Builder) {
	switch {
	case a.Sensitive:
		fmt.Fprintf(b, "      %s changed %s\n", a.Name, secretPlaceholder)
	case a.Diff != "":
		fmt.Fprintf(b, "      %s\n", a.Name)
		out.writeDiff(b, port.Change{Diff: a.Diff})
	default:
		fmt.Fprintf(b, "      %s\n", out.width.Clip(fmt.Sprintf("%s %s → %s", a.Name, formatValue(a.Before), formatValue(a.After)), 6))
	}
}

func formatValue(v any) string {
	if v == nil {
		return "(none)"
	}
	text, err := json.Marshal(v)
	if err != nil {
		return "?"
	}
	return Printable(string(text))
}
