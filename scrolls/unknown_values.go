package scrolls

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/funcs"
)

// unknownValues records which values a load cannot know, and why: data could not be read, there is no connection, or
// their expressions have errors.
type unknownValues struct {
	// readErrors maps each unread data block to the reason.
	readErrors map[string]string
	// reasons gets an entry whenever an unknown value is used.
	reasons []string
	// scrolls has the paths of the scroll blocks whose for_each or when is unknown.
	scrolls map[string]bool
	// forEachCount counts the for_each arguments with unknown keys.
	forEachCount int
	// followsError is true once the load goes on after an error, only to find more of them.
	followsError bool
	// excusedExprs has the expressions that are unknown under Options.Offline, or after an error.
	excusedExprs map[hcl.Range]bool
	// wasKnown tells whether the last large results were wholly known.
	wasKnown funcs.RecentCalls[bool]
}

func (u *unknownValues) isWhollyKnown(value cty.Value) bool {
	return u.wasKnown.About(value, value.IsWhollyKnown)
}

func newUnknownValues(isOffline bool) *unknownValues {
	u := &unknownValues{readErrors: map[string]string{}, scrolls: map[string]bool{}, excusedExprs: map[hcl.Range]bool{}}
	if isOffline {
		u.readErrors["host"] = offlineReason
	}
	return u
}

// usesUnknown reports whether expr refers to a value that is unknown because data could not be read.
func (u *unknownValues) usesUnknown(expr hcl.Expression, ctx *hcl.EvalContext) bool {
	if len(u.readErrors) == 0 || ctx == nil {
		return false
	}
	return slices.ContainsFunc(expr.Variables(), func(traversal hcl.Traversal) bool {
		value, diags := traversal.TraverseAbs(ctx)
		return !diags.HasErrors() && !value.IsWhollyKnown()
	})
}

// recordIfUnknown reports whether value is unknown because data could not be read. If so, it records the reasons, which
// keeps the current leaf out of the plan.
func (e *evaluator) recordIfUnknown(value cty.Value, expr hcl.Expression) bool {
	if len(e.unknown.readErrors) == 0 || value.IsWhollyKnown() {
		return false
	}
	e.unknown.reasons = append(e.unknown.reasons, e.readErrorsFor(expr)...)
	return true
}

// readErrorsFor returns the read errors of the data blocks that expr refers to. If it refers to none directly, it
// returns all read errors.
func (e *evaluator) readErrorsFor(expr hcl.Expression) []string {
	var why []string
	add := func(name string) {
		if reason, unknown := e.unknown.readErrors[name]; unknown {
			why = append(why, name+": "+reason)
		}
	}
	for _, traversal := range expr.Variables() {
		if steps := referenceSteps(traversal); traversal.RootName() == "data" && len(steps) > 1 {
			add(strings.TrimPrefix(e.module.path+"/data."+strings.Join(steps[:2], "."), "/"))
		}
	}
	if len(why) == 0 {
		for _, name := range slices.Sorted(maps.Keys(e.unknown.readErrors)) {
			add(name)
		}
	}
	return why
}

// markIncomplete marks a leaf as impossible to plan if it used unread data, that is, if t.unknown.reasons[since:] is not
// empty. Its known keys go into Leaf.Held, so that the plan does not remove them. unsure means that it may have more.
func (t *treeReader) markIncomplete(leaf *Leaf, since int, unsure bool) {
	why := slices.Compact(slices.Sorted(slices.Values(t.unknown.reasons[since:])))
	if len(why) == 0 {
		return
	}
	for _, g := range leaf.Glyphs {
		switch {
		case g.Key != "":
			leaf.Held = append(append(leaf.Held, g.Key), g.FormerKeys...)
			if g.MovedFrom != "" {
				leaf.Held = append(leaf.Held, g.MovedFrom)
			}
		default:
			unsure = true
		}
	}
	if t.opts.Read == nil || t.unknown.followsError { // no plan follows, so only drop the unknown glyphs
		t.openCount += len(leaf.Glyphs)
		for _, g := range leaf.Glyphs {
			if len(g.unknownAttrs) > 0 && len(g.Exposures) > 0 {
				t.openExposing = append(t.openExposing, g)
			}
		}
		leaf.Glyphs = slices.DeleteFunc(leaf.Glyphs, func(g *Glyph) bool { return len(g.unknownAttrs) > 0 })
		leaf.Checks = slices.DeleteFunc(leaf.Checks, func(g *Glyph) bool { return len(g.unknownAttrs) > 0 })
		t.openCount -= len(leaf.Glyphs)
		leaf.Held = nil
		return
	}
	leaf.Lacks, leaf.Unsure, leaf.Glyphs, leaf.Checks = strings.Join(why, "; "), unsure, nil, nil
}

// keyIfKnown returns the key of a glyph that has unknown arguments, or "" if the key depends on them.
func keyIfKnown(g *Glyph, kind *kindInfo) Key {
	key := func(text string) Key {
		attrs := maps.Clone(g.Attrs)
		for _, name := range g.unknownAttrs {
			if attrs[name] = any(text); kind.attrs[name].Type != cty.String {
				attrs[name] = []any{text}
			}
		}
		return kind.KeyOf(attrs)
	}
	if a := key("a"); a == key("b") {
		return a
	}
	return ""
}
