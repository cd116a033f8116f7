package apply

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Back says which earlier revision a rollback goes to.
type Back struct {
	To int // 0: the settled one before the current one
}

// A Target is what a rollback restores.
type Target struct {
	Revision int
	Scroll   *scrolls.Scroll // what the revision declares
	Since    []*state.Step   // the lineage's steps after it that guide the rollback, oldest first
}

// Back is the target as the plan needs it; nil for none.
func (t *Target) Back() *plan.Back {
	if t == nil {
		return nil
	}
	return &plan.Back{Revision: t.Revision, Since: t.Since}
}

// A history is what a rollback reads of the journal.
type history interface {
	Revisions(lineage string) ([]*state.Revision, error)
	Revision(lineage string, number int) (*state.Revision, error)
	StepsOf(run int64) ([]*state.Step, error)
}

// A NoTargetError says that there is no revision to go back to, why, and which other way there is.
type NoTargetError struct{ Lineage, Why, Way string }

func (e *NoTargetError) Error() string { return fmt.Sprintf("roll back %s: %s", e.Lineage, e.Why) }

// Hint says what else there is to do.
func (e *NoTargetError) Hint() string { return e.Way }

// FindTarget finds the revision that a rollback goes to, and what it declares. interrupted says that the
// lineage's last run is still to be settled: that will make another revision before the rollback.
func FindTarget(h history, lineage string, back Back, interrupted bool) (*Target, error) {
	all, err := h.Revisions(lineage)
	if err != nil {
		return nil, err
	}
	none := func(why string) error {
		return &NoTargetError{lineage, why, "golem history lists the revisions there are"}
	}
	revs := revisions{h, all}
	to := back.To
	if to == 0 {
		if to, err = revs.before(interrupted); err != nil {
			return nil, err
		}
		if to == 0 {
			return nil, &NoTargetError{
				lineage, "there is no revision to roll back to",
				"golem rollback --to REV takes any revision of golem history; golem destroy undoes everything",
			}
		}
	}
	if to < 0 || to > revs.newest() {
		return nil, none(fmt.Sprintf("there is no revision %d", to))
	}
	rev, err := h.Revision(lineage, to)
	if errors.Is(err, state.ErrMissing) {
		return nil, none(fmt.Sprintf("revision %d was pruned", to))
	}
	if err != nil {
		return nil, err
	}
	t := &Target{Revision: to}
	if t.Scroll, err = declaredScroll(rev); err != nil {
		return nil, err
	}
	for _, later := range all {
		if later.Number <= to {
			continue
		}
		steps, err := h.StepsOf(later.Run.ID)
		if err != nil {
			return nil, err
		}
		t.Since = append(t.Since, slices.DeleteFunc(steps, func(s *state.Step) bool { return !guidesRollback(s) })...)
	}
	t.renameBack()
	return t, nil
}

// guidesRollback reports whether a step tells what no revision declares: that a unit ran, that a glyph got another label,
// which files a command changed or a package took along, how an account was, or which commit or version a glyph meant.
func guidesRollback(s *state.Step) bool {
	guides := func(l state.Layer) bool {
		kind := reconcilers.KindOf(l.Glyph.Kind)
		return kind != nil && (kind.Renames || kind.Floats)
	}
	alwaysGuides := slices.Contains([]string{port.UnitSort, port.UserUnitSort, port.LingerSort, port.PackageSort, port.UserSort, port.GroupSort}, s.Sort)
	stoppedUnits := slices.ContainsFunc(s.Ledger, func(c state.LedgerChange) bool { return c.Sort == port.UnitSort })
	return alwaysGuides || stoppedUnits || slices.ContainsFunc([]*state.Record{s.Before, s.After}, func(r *state.Record) bool {
		return r != nil && slices.ContainsFunc(r.Layers, guides)
	})
}

// revisions are those of one lineage that are left of pruning, in order. Any number may be missing.
type revisions struct {
	history
	all []*state.Revision
}

// get returns the revision of a number; nil for none.
func (r revisions) get(number int) *state.Revision {
	i, ok := slices.BinarySearchFunc(r.all, number, func(rev *state.Revision, n int) int { return cmp.Compare(rev.Number, n) })
	if !ok {
		return nil
	}
	return r.all[i]
}

// newest is the number of the newest revision; 0 for none.
func (r revisions) newest() int {
	if len(r.all) == 0 {
		return 0
	}
	return r.all[len(r.all)-1].Number
}

// before is the settled revision before the current one; 0 for none. A revision that goes back brings the
// state of its target. So it is passed over, with all that it undid. If only a part of the lineage went back,
// the next rollback goes where all would have.
func (r revisions) before(interrupted bool) (int, error) {
	at := r.newest()
	var err error
	if interrupted {
		at++ // the revision that the interrupted run will be
	} else if at > 0 {
		last := r.get(at)
		if last.Run.Command == state.CommandRollback && last.Outcome != Settled && r.get(last.Run.Target) != nil {
			return last.Run.Target, nil // it is not there yet
		}
		if at, err = r.current(); err != nil {
			return 0, err
		}
	}
	for at--; at > 0; at-- {
		back := r.get(at) // which stands for its source, if that was pruned
		if at, err = r.source(at); err != nil {
			return 0, err
		}
		if rev := cmp.Or(r.get(at), back); rev != nil && rev.Outcome == Settled {
			return rev.Number, nil
		}
	}
	return 0, nil
}

// current returns the number of the revision that the present state comes from; 0 for none.
func (r revisions) current() (int, error) {
	at, err := r.source(r.newest())
	for rev := r.get(at); err == nil && rev != nil && rev.Run.GoesBack(); rev = r.get(at) {
		at, err = r.source(at - 1)
	}
	return at, err
}

// source follows revisions that go back to the one whose state they restored. It stops at one that restored
// only a part.
func (r revisions) source(at int) (int, error) {
	for {
		rev := r.get(at)
		if rev == nil || !rev.Run.GoesBack() {
			return at, nil
		}
		if whole, err := r.whole(rev); err != nil || !whole {
			return at, err
		}
		at = rev.Run.Target
	}
}

// whole says of a revision that goes back whether it declares what its target does. If not, --target or
// --exclude chose a part of the lineage.
func (r revisions) whole(rev *state.Revision) (bool, error) {
	is, err := r.Revision(rev.Lineage, rev.Number)
	if err != nil {
		return false, err
	}
	was, err := r.Revision(rev.Lineage, rev.Run.Target)
	if errors.Is(err, state.ErrMissing) {
		return true, nil // it was pruned: there is nothing before it to go back to
	}
	if err != nil {
		return false, err
	}
	return maps.Equal(declaredIn(is), declaredIn(was)), nil
}

// renameBack lets the target's glyphs take over from those that took over from them since, by moved_from. So a
// command that only got another label is not undone and run again.
func (t *Target) renameBack() {
	was := map[scrolls.Key]scrolls.Key{} // by today's key, the one that the glyph had in the target
	for _, step := range t.Since {
		for _, part := range step.Glyphs {
			switch {
			case step.Status != state.Done || part.New == nil:
			case part.Old == nil: // the key is that of another glyph now
				maps.DeleteFunc(was, func(_, then scrolls.Key) bool { return then == part.Key })
			case part.Old.Key != part.Key:
				was[part.Key] = cmp.Or(was[part.Old.Key], part.Old.Key)
				delete(was, part.Old.Key)
			}
		}
	}
	declared := map[scrolls.Key]bool{}
	for _, g := range t.Scroll.Glyphs() {
		declared[g.Key] = true
	}
	for today, then := range was {
		for _, g := range t.Scroll.Glyphs() {
			if g.Key == then && !declared[today] && reconcilers.KindOf(g.Kind).Renames {
				g.MovedFrom = today
			}
		}
	}
}

// declaredIn are the glyphs that a revision declares, by key.
func declaredIn(rev *state.Revision) map[scrolls.Key]scrolls.ContentID {
	all := map[scrolls.Key]scrolls.ContentID{}
	for _, d := range rev.Declared {
		for _, g := range d.Glyphs {
			all[g.Key] += reconcilers.CID(g) // of each leaf that shares it
		}
	}
	return all
}

// declaredScroll is what a revision declares, as a scroll.
func declaredScroll(rev *state.Revision) (*scrolls.Scroll, error) {
	s := &scrolls.Scroll{
		Name: rev.Lineage, Source: fmt.Sprintf("%s@%d", rev.Lineage, rev.Number),
		Policies: map[string]scrolls.Policy{"": scrolls.BuiltinPolicy},
	}
	var unknown []string
	at := map[string]*scrolls.Leaf{}
	for _, d := range rev.Declared {
		leaf := at[d.Leaf]
		if leaf == nil {
			leaf = &scrolls.Leaf{Path: d.Leaf, Policy: scrolls.BuiltinPolicy}
			at[d.Leaf], s.Leaves = leaf, append(s.Leaves, leaf)
		}
		if d.Policy != nil {
			leaf.Policy = *d.Policy
		}
		leaf.Needs = d.Needs
		for _, g := range d.Glyphs {
			if reconcilers.KindOf(g.Kind) == nil {
				unknown = append(unknown, string(g.Key))
				continue
			}
			leaf.Glyphs = append(leaf.Glyphs, inLeaf(g, d.Leaf))
		}
		for _, c := range d.Checks {
			leaf.Checks = append(leaf.Checks, inLeaf(c, d.Leaf))
		}
		s.Policies[d.Leaf] = leaf.Policy
	}
	if len(unknown) > 0 {
		return nil, &NoTargetError{
			rev.Lineage,
			fmt.Sprintf("revision %d declares %s, of a kind that this golem does not know", rev.Number, strings.Join(unknown, ", ")),
			fmt.Sprintf("golem %s made that revision", rev.Run.Version),
		}
	}
	return s, nil
}

func inLeaf(g *scrolls.Glyph, leaf string) *scrolls.Glyph {
	own := *g
	own.Leaf = leaf
	return &own
}

// OnlyLineage is the journal's only lineage, for a rollback that was told none.
func OnlyLineage(snap *state.Snapshot) (string, error) {
	var names []string
	for name, l := range snap.Lineages {
		hasRun := l.Revision > 0 || (snap.Dead != nil && snap.Dead.Run.Lineage == name)
		if hasRun && name != port.UpgradeLineage {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	switch {
	case len(names) == 0 && snap.Lineages[port.UpgradeLineage] != nil:
		return "", port.WithHint("roll back: no scroll was applied here yet", "golem rollback --upgrade rolls the newest upgrade back")
	case len(names) == 0:
		return "", errors.New("roll back: nothing was applied here yet")
	case len(names) == 1:
		return names[0], nil
	}
	return "", port.WithHint(
		"roll back: there are several scrolls here: "+strings.Join(names, ", "),
		fmt.Sprintf("name one with --name %s, or give the path of its scroll", names[0]),
	)
}
