package firstboot

import (
	"encoding/json"
	"fmt"
	"slices"

	"golem/scrolls"
	"golem/state"
)

// A Waiting is a glyph whose change or start waits for the first apply after the boot. The journal stores it for golem status
// alone, beside the scroll's checks. No plan reads it.
type Waiting struct {
	Leaf string      `json:"leaf"`
	Key  scrolls.Key `json:"key"`
	// Glyph is the stored declaration. It is empty if the glyph's removal waits.
	Glyph json.RawMessage `json:"glyph,omitempty"`
}

// WaitingOf returns the glyphs among a plan's items, without the triggers and checks.
func WaitingOf(items []Item) (all []Waiting, err error) {
	for _, item := range items {
		one := Waiting{Leaf: item.Leaf, Key: scrolls.Key(item.Key)}
		if item.Glyph != nil {
			if one.Glyph, err = item.Glyph.MarshalStored(); err != nil {
				return nil, err
			}
		}
		if item.Glyph != nil || item.Action == "remove" {
			all = append(all, one)
		}
	}
	return all, nil
}

// ReadWaiting returns the glyphs that wait after a scroll's newest revision.
func ReadWaiting(journal interface{ Meta(string) (string, error) }, lineage string, revision int) ([]Waiting, error) {
	var row struct {
		Revision int       `json:"revision"`
		Waiting  []Waiting `json:"waiting"`
	}
	if err := state.ChecksRow.Of(lineage).Load(journal, &row); err != nil || row.Revision != revision {
		return nil, err
	}
	return row.Waiting, nil
}

// Complete changes a scroll that was rebuilt from a revision into the one that the first apply is to reach.
func Complete(s *scrolls.Scroll, waiting []Waiting) error {
	for _, one := range waiting {
		at := slices.IndexFunc(s.Leaves, func(leaf *scrolls.Leaf) bool { return leaf.Path == one.Leaf })
		if at < 0 {
			at, s.Leaves = len(s.Leaves), append(s.Leaves, &scrolls.Leaf{Path: one.Leaf, Policy: scrolls.BuiltinPolicy})
		}
		leaf := s.Leaves[at]
		leaf.Glyphs = slices.DeleteFunc(leaf.Glyphs, func(g *scrolls.Glyph) bool { return g.Key == one.Key })
		if one.Glyph == nil {
			continue
		}
		g, err := scrolls.UnmarshalStored(one.Glyph)
		if err != nil {
			return fmt.Errorf("read %s, which waits for the first apply: %w", one.Key, err)
		}
		g.Leaf, leaf.Glyphs = one.Leaf, append(leaf.Glyphs, g)
	}
	return nil
}
