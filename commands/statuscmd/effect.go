package statuscmd

import (
	"context"
	"slices"
	"strings"

	"golem/commands/checkcmd"
	"golem/commands/status"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
)

// addNotInEffect lists the services that have yet to reload a file changed by a scroll.
func (c *collector) addNotInEffect(ctx context.Context, applied []*scrolls.Scroll) error {
	ignored, err := checkcmd.IgnoredChecks(c.env, applied)
	byScroll := effect.Status(ctx, c.world, c.snap, func(key scrolls.Key) []string { return slices.Concat(ignored, c.ignoredInLeaf(applied, key)) })
	for _, scroll := range applied { // a destroyed scroll may have left a unit with its settings
		for _, f := range byScroll[scroll.Name] {
			kind := status.Effect
			if !f.Fails {
				kind = status.Note
			}
			c.NotInEffect = append(c.NotInEffect, f)
			c.AddProblem(kind, scroll.Name, strings.TrimSuffix(f.Reason, ". Run: "+f.Fix), f.Fix)
		}
	}
	return err
}

// ignoredInLeaf returns the patterns of ignore_checks in the policy of an applied glyph's leaf.
func (c *collector) ignoredInLeaf(applied []*scrolls.Scroll, key scrolls.Key) (patterns []string) {
	a, isManaged := c.snap.InForce(key)
	for _, scroll := range applied {
		for _, leaf := range scroll.Leaves {
			if isManaged && scroll.Name == a.Lineage && leaf.Path == a.Leaf {
				patterns = append(patterns, leaf.Policy.IgnoredChecks()...)
			}
		}
	}
	return patterns
}
