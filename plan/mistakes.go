package plan

import (
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// refuseMistake returns the Refusal of a key for a mistake in the scroll's text. It shows no source line, which may have a secret.
func refuseMistake(s *scrolls.Scroll, key scrolls.Key, m scrolls.Mistake) *Refusal {
	where := fmt.Sprintf("in line %d of %s", m.At.Start.Line, m.At.Filename)
	if m.Where != "" {
		where = m.Where
	}
	h := port.Harm{Key: key, What: validUTF8(m.What), Cures: []string{validUTF8(m.Cure)}, Where: validUTF8(where)}
	return &Refusal{Harm: h, at: m.At, scroll: s, mistake: m.Summary}
}

// refuseMistakes returns a Refusal for each mistake and leaf in which the run would create, change or remove a glyph that
// depends on the mistake.
func (pl *planner) refuseMistakes() (refused []error) {
	for _, m := range pl.Scroll.Mistakes {
		isRefused := map[string]bool{}
		for _, leaf := range pl.plan.Leaves {
			if isRefused[leaf.Path] || !m.ReachesLeaf(leaf.Path) {
				continue
			}
			if key := pl.firstSpoiledKey(leaf, m); key != "" {
				isRefused[leaf.Path] = true
				r := refuseMistake(pl.Scroll, key, m)
				r.What, r.Cures[0] = pl.plan.secrets.Redact(r.What, key), pl.plan.secrets.Redact(r.Cures[0], key)
				refused = append(refused, r)
			}
		}
	}
	return refused
}

// firstSpoiledKey returns the first key that a leaf removes, or that it creates or changes although the glyph depends on m.
func (pl *planner) firstSpoiledKey(leaf *Leaf, m scrolls.Mistake) scrolls.Key {
	for _, t := range leaf.Turns {
		for _, g := range t.Set {
			if m.ReachesGlyph(leaf.Path, g) && t.CreatesOrChanges(g.Key) {
				return g.Key
			}
		}
		for _, key := range slices.Sorted(maps.Keys(t.Drop)) {
			if !t.Retires && !t.Moves[key] {
				return key
			}
		}
	}
	return ""
}
