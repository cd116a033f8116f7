package testcmd

import (
	"errors"
	"slices"
	"strings"

	"golem/plan"
	"golem/scrolls"
)

var errNothingSelected = errors.New("--target and --exclude: together they leave out everything that a container can hold")

// A selection holds --target and --exclude for the tests of all scrolls. Each pattern must match in at least one of them.
type selection struct {
	targets, excludes []string

	matched  map[string]bool
	unloaded int // the number of scrolls that no container has loaded yet
}

// matches reports whether a pattern names a key or a leaf of the scroll.
func matches(pattern string, scroll *scrolls.Scroll) bool {
	// Pick also fails if no glyph is left. That cannot happen both as a target and as an exclusion.
	_, asTarget := plan.MakeChoice([]string{pattern}, nil).Pick(scroll, "", nil)
	_, asExclusion := plan.MakeChoice(nil, []string{pattern}).Pick(scroll, "", nil)
	return asTarget == nil || asExclusion == nil
}

// note records the patterns that match in a scroll.
func (s *selection) note(scroll *scrolls.Scroll) {
	if s.matched == nil {
		s.matched = map[string]bool{}
	}
	for _, pattern := range slices.Concat(s.targets, s.excludes) {
		s.matched[pattern] = s.matched[pattern] || matches(pattern, scroll)
	}
}

// checkLeaves refuses a leaf's name that has matched in no scroll. Keys must wait for checkAll, since they may depend on
// the container's facts. The error suggests a name from the given scroll.
func (s *selection) checkLeaves(scroll *scrolls.Scroll) error {
	return s.check(scroll, func(pattern string) bool { return s.matched[pattern] || strings.Contains(pattern, ":") })
}

// checkAll is called once for each scroll that a container has loaded. After the last one, it refuses every pattern
// that has not matched.
func (s *selection) checkAll(scroll *scrolls.Scroll) error {
	s.unloaded--
	return s.check(scroll, func(pattern string) bool { return s.matched[pattern] || s.unloaded > 0 })
}

func (s *selection) check(scroll *scrolls.Scroll, isAccepted func(pattern string) bool) error {
	targets, excludes := slices.DeleteFunc(slices.Clone(s.targets), isAccepted), slices.DeleteFunc(slices.Clone(s.excludes), isAccepted)
	_, err := plan.MakeChoice(targets, excludes).Pick(scroll, "", nil)
	return err
}

// A part is the share of one scroll that a selection includes.
type part struct {
	flags   []string // for plan and apply
	picks   plan.Picks
	isEmpty bool
	skipped []skipped
}

// partOf applies the selection to a scroll, without the patterns that are meant for other scrolls or for skipped glyphs.
func (s *selection) partOf(scroll *scrolls.Scroll) (p part) {
	isForeign := func(pattern string) bool { return !matches(pattern, scroll) }
	targets, excludes := slices.DeleteFunc(slices.Clone(s.targets), isForeign), slices.DeleteFunc(slices.Clone(s.excludes), isForeign)
	picks, err := plan.MakeChoice(targets, excludes).Pick(scroll, "", nil) // all patterns match, so an error means that no glyph is left
	if err != nil || (len(s.targets) > 0 && len(targets) == 0) {
		return part{isEmpty: true}
	}
	p.picks = picks
	for _, pattern := range targets {
		p.flags = append(p.flags, "--target="+pattern)
	}
	for _, pattern := range excludes {
		p.flags = append(p.flags, "--exclude="+pattern)
	}
	const reason = "--target or --exclude leaves it out, with the checks of its leaf"
	for _, leaf := range scroll.Leaves {
		picked := picks.Of(leaf.Glyphs)
		if len(picked) == 0 && len(leaf.Glyphs) > 0 {
			p.skipped = append(p.skipped, skipped{"leaf " + leaf.Path, reason})
			continue
		}
		for _, g := range leaf.Glyphs {
			if len(picked) < len(leaf.Glyphs) && !slices.Contains(picked, g) {
				p.skipped = append(p.skipped, skipped{g.Key.Typed(), reason})
			}
		}
	}
	return p
}
