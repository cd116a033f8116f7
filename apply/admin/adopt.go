package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// adoptedLeaf names the leaf that holds adopted glyphs until a scroll declares them.
const adoptedLeaf = "adopted"

// Adopt adds the glyphs of the given scroll to those that golem already manages under the scroll's name. It fails
// unless the host already matches the new glyphs. Of the Options, it needs only Journal, Host, HostName and Run.
func Adopt(ctx context.Context, o apply.Options, adopted *scrolls.Scroll) error {
	snap, err := o.Journal.Snapshot()
	if err != nil {
		return err
	}
	name := adopted.Name
	whole := &scrolls.Scroll{Name: name, Policies: map[string]scrolls.Policy{"": scrolls.BuiltinPolicy}}
	if newest := snap.Revision(name); newest > 0 {
		t, err := revisions.FindTarget(o.Journal, name, revisions.Back{To: newest}, false)
		if err != nil {
			return err
		}
		whole = t.Scroll
	}
	at := slices.IndexFunc(whole.Leaves, func(l *scrolls.Leaf) bool { return l.Path == adoptedLeaf })
	if at < 0 {
		at = len(whole.Leaves)
		whole.Leaves = append(whole.Leaves, &scrolls.Leaf{Path: adoptedLeaf, Policy: scrolls.BuiltinPolicy})
	}
	var keys []string
	for _, g := range adopted.Glyphs() {
		if err := checkAdoptable(g, snap); err != nil {
			return err
		}
		g.Leaf = adoptedLeaf
		whole.Leaves[at].Glyphs = append(whole.Leaves[at].Glyphs, g)
		keys = append(keys, string(g.Key))
	}
	o.Scroll, o.Lineage, o.Unattended, o.Choice = whole, name, true, plan.MakeChoice(keys, nil)
	o.Approve = func(p *plan.Plan) (bool, error) { return true, checkOnlyRecords(p) }
	report, err := apply.Run(ctx, o)
	if err == nil && report.Partial() {
		err = errors.New("adopt: golem could not record it; golem history says why")
	}
	return err
}

// checkAdoptable refuses a key that is already managed. It also refuses a whole file in which golem manages edits,
// because part of that file's content came from golem.
func checkAdoptable(g *scrolls.Glyph, snap *state.Snapshot) error {
	kind := port.KindOf(g.Kind)
	for _, was := range snap.Applied {
		if was.Key == g.Key {
			return fmt.Errorf("adopt %s: golem already manages it, in the scroll %q", g.Key, was.Lineage)
		}
		if kind.IsBase() && was.Sort == kind.Sort && was.Resource == g.Attrs["path"] {
			return fmt.Errorf("adopt %s: golem already manages %s there, in the scroll %q", g.Key, was.Key, was.Lineage)
		}
	}
	return nil
}

// checkOnlyRecords refuses a plan that would change the host. The plan may still mark a dependency as manually
// installed, which keeps apt from removing the package, and write golem's own files for a running project.
func checkOnlyRecords(p *plan.Plan) error {
	for _, c := range p.Changes() {
		if c.Effect != port.EffectRecord && c.Effect != "mark" && !c.SparesServices() {
			return fmt.Errorf("adopt %s: it changed a moment ago: %s", c.Key, c.Reason)
		}
	}
	return nil
}
