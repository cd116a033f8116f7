package plan

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"

	"golem/internal/phrases"
	"golem/plan/firstboot"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Choice selects part of a scroll by keys, key patterns and leaf paths. A path includes the leaves beneath it. A nil
// Choice selects everything.
type Choice struct {
	Targets  []string `json:"Targets"`  // --target; empty selects everything
	Excludes []string `json:"Excludes"` // --exclude
}

// MakeChoice returns the Choice for --target and --exclude, or nil if neither is given.
func MakeChoice(targets, excludes []string) *Choice {
	if len(targets)+len(excludes) == 0 {
		return nil
	}
	return &Choice{Targets: targets, Excludes: excludes}
}

// LeavesOut reports whether the choice excludes g. Use Pick instead if g has a moved_from or implicitly declares other
// glyphs: LeavesOut ignores those related keys.
func (c *Choice) LeavesOut(g *scrolls.Glyph) bool {
	return c != nil && !selector{Choice: c}.isSelected(candidate{g.Key, g.Key, g.Leaf, g})
}

// Picks is the set of keys selected for a run; nil selects all keys. If several leaves declare a key, the map also
// records under state.Slot(key, leaf) whether the key is selected in each leaf.
type Picks map[scrolls.Key]bool

// Has reports whether key is selected.
func (p Picks) Has(key scrolls.Key) bool { return p == nil || p[key] }

// hasIn reports whether key is selected in the given leaf.
func (p Picks) hasIn(key scrolls.Key, leaf string) bool {
	if p == nil || !p[key] {
		return p == nil
	}
	picked, shared := p[state.Slot(key, leaf)]
	return picked || !shared
}

// Of returns the glyphs that are selected.
func (p Picks) Of(glyphs []*scrolls.Glyph) []*scrolls.Glyph {
	return slices.DeleteFunc(slices.Clone(glyphs), func(g *scrolls.Glyph) bool { return !p.hasIn(g.Key, g.Leaf) })
}

// Pick resolves the choice against the scroll's glyphs and the lineage's applied glyphs. A nil scroll is empty.
func (c *Choice) Pick(scroll *scrolls.Scroll, lineage string, applied []state.Applied) (Picks, error) {
	if c == nil {
		return nil, nil
	}
	scroll = cmp.Or(scroll, &scrolls.Scroll{})
	all := listCandidates(scroll, lineage, applied)
	if err := cmp.Or(validatePatterns("--target", c.Targets, scroll, all), validatePatterns("--exclude", c.Excludes, scroll, all)); err != nil {
		return nil, err
	}
	picks := newSelector(c, all, nil).pick(scroll, all)
	if !slices.ContainsFunc(all, func(n candidate) bool { return picks[n.id] }) {
		return nil, errors.New("--target and --exclude: together they leave out everything")
	}
	return picks, nil
}

func (c selector) pick(scroll *scrolls.Scroll, all []candidate) Picks {
	picks := Picks{}
	for _, n := range all {
		if c.isSelected(n) {
			picks[n.id] = true
		}
	}
	c.groupRenamed(picks, scroll, all)
	c.groupImplied(picks, all)
	for _, n := range all {
		if picked := picks[n.id]; n.id != n.key { // record whether a shared key is selected in this leaf
			picks[n.key], picks[n.id] = picks[n.key] || picked, picked
		}
	}
	return picks
}

// validatePatterns returns an error for the first pattern that is malformed or matches nothing.
func validatePatterns(flag string, patterns []string, scroll *scrolls.Scroll, all []candidate) error {
	for _, pattern := range patterns {
		if pattern != "" && matchesAny(pattern, scroll, all) {
			continue
		}
		if _, err := path.Match(pattern, ""); err != nil || pattern == "" {
			return fmt.Errorf("%s %q: it is not a pattern", flag, pattern)
		}
		var known []string
		for _, leaf := range scroll.Leaves {
			known = append(known, leaf.Path)
		}
		for _, n := range all {
			known = append(known, string(n.key), n.leaf)
		}
		hint := "name a key (\"file:/etc/motd\"), a pattern of keys (\"file:/etc/nginx/*\"; \"/**\" includes everything beneath) or a " +
			"leaf (\"base\"); golem state list shows the keys that golem manages"
		if like := scrolls.Likeliest(pattern, known); like != "" {
			hint = "did you mean " + like + "? golem state list shows the keys that golem manages"
		}
		return phrases.WithHint(fmt.Sprintf("%s %q: there is no such key or leaf", flag, pattern), hint)
	}
	return nil
}

func matchesAny(pattern string, scroll *scrolls.Scroll, all []candidate) bool {
	return slices.ContainsFunc(all, func(n candidate) bool { return n.matches(pattern) }) ||
		slices.ContainsFunc(scroll.Leaves, func(leaf *scrolls.Leaf) bool { return matchesLeaf(leaf.Path, pattern) })
}

// A selector applies a Choice to the glyphs of one scroll.
type selector struct {
	*Choice
	exactKeys map[string]scrolls.Key // --target and --exclude values that equal a key, and so match literally
	waiting   *firstboot.List        // glyphs that wait for the boot are never selected
}

func newSelector(c *Choice, all []candidate, waiting *firstboot.List) selector {
	return selector{c, findExactKeys(slices.Concat(c.Targets, c.Excludes), all), waiting}
}

// findExactKeys maps each text that spells a candidate's key, in raw or escaped form, to that key.
func findExactKeys(texts []string, all []candidate) map[string]scrolls.Key {
	keys := map[string]scrolls.Key{}
	for _, n := range all {
		typed := n.key.Typed()
		for _, text := range texts {
			if text == string(n.key) || (text == typed && keys[text] == "") {
				keys[text] = n.key
			}
		}
	}
	return keys
}

func (c selector) matchesArg(text string, n candidate) bool {
	if key, isKey := c.exactKeys[text]; isKey {
		return key == n.key
	}
	return n.matches(text)
}

// isSelected reports whether at least one of the candidates is targeted, and none is excluded or waits for the boot.
func (c selector) isSelected(of ...candidate) bool {
	names := func(texts []string) bool {
		return slices.ContainsFunc(of, func(n candidate) bool {
			return slices.ContainsFunc(texts, func(text string) bool { return c.matchesArg(text, n) })
		})
	}
	isTargeted := len(c.Targets) == 0 || names(c.Targets)
	return isTargeted && !names(c.Excludes) && !slices.ContainsFunc(of, func(n candidate) bool { return c.waiting.Holds(n.glyph) })
}

// groupRenamed selects or excludes each glyph together with the old key in its moved_from.
func (c selector) groupRenamed(picks Picks, scroll *scrolls.Scroll, all []candidate) {
	at := map[scrolls.Key][]candidate{}
	for _, n := range all {
		at[n.key] = append(at[n.key], n)
	}
	for _, g := range scroll.Glyphs() {
		if old := at[g.MovedFrom]; len(old) > 0 {
			c.selectAllOrNone(picks, slices.Concat(at[g.Key], old))
		}
	}
}

func (c selector) selectAllOrNone(picks Picks, together []candidate) {
	picked := c.isSelected(together...)
	for _, one := range together {
		if delete(picks, one.id); picked {
			picks[one.id] = true
		}
	}
}

// groupImplied selects or excludes each glyph together with the glyphs that it implicitly declares.
func (c selector) groupImplied(picks Picks, all []candidate) {
	at := map[scrolls.Key]candidate{}
	for _, n := range all {
		at[n.id] = n
	}
	for _, n := range all {
		together := []candidate{n}
		for _, key := range port.BroughtKeys(n.glyph) {
			if with := cmp.Or(at[key], at[state.Slot(key, n.leaf)]); with.glyph != nil {
				together = append(together, with)
			}
		}
		if len(together) > 1 {
			c.selectAllOrNone(picks, together)
		}
	}
}

// A candidate is a declared or applied glyph that a Choice can select.
type candidate struct {
	key   scrolls.Key
	id    scrolls.Key // the key, or its state.Slot if several leaves share it
	leaf  string
	glyph *scrolls.Glyph
}

// listCandidates returns the scroll's glyphs in source order, followed by the applied glyphs that are no longer
// declared, in the order of application. A shared key appears once per leaf.
func listCandidates(scroll *scrolls.Scroll, lineage string, applied []state.Applied) []candidate {
	var all []candidate
	declared, shared := map[scrolls.Key]bool{}, map[scrolls.Key]bool{}
	for _, leaf := range scroll.Leaves {
		for _, g := range leaf.Glyphs {
			shared[g.Key], declared[g.Key] = declared[g.Key], true
			all = append(all, candidate{g.Key, g.Key, leaf.Path, g})
		}
	}
	for _, a := range applied {
		if a.Lineage == lineage && a.Glyph != nil && a.Glyph.Shares != nil {
			shared[a.Key] = true
		}
	}
	for i, n := range all {
		if shared[n.key] {
			all[i].id = state.Slot(n.key, n.leaf)
			declared[all[i].id] = true
		}
	}
	for _, a := range applied {
		switch {
		case a.Lineage != lineage:
		case shared[a.Key]:
			for _, one := range splitByLeaf(&a) {
				if !declared[one.Key] {
					all = append(all, candidate{a.Key, one.Key, one.Leaf, one.Glyph})
				}
			}
		case !declared[a.Key]:
			all = append(all, candidate{a.Key, a.Key, a.Leaf, a.Glyph})
		}
	}
	return all
}
