package revisions

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Back selects the revision that a rollback restores.
type Back struct {
	To int // 0 selects the revision before the newest release: see ChooseRollback
	// WithData restores checkpoints, and the code from before them, in place of To. DataFrom is the revision that took the
	// checkpoints, or 0 for the newest release.
	WithData bool
	DataFrom int
	// DataID names a checkpoint by its id, in place of DataFrom.
	DataID string
	// Choice limits WithData to the leaves of its Targets. Run takes it from Options.Choice.
	Choice *plan.Choice

	Move *checkpoint.Move // if set, it is chosen already
}

func (b Back) NamesCheckpoint() bool { return b.DataFrom != 0 || b.DataID != "" }

// A Target is the revision that a rollback restores.
type Target struct {
	Revision int
	Scroll   *scrolls.Scroll // the state that the revision declares
	Since    []*state.Step   // the later steps that the rollback needs, oldest first

	FailureNote string // set if the rollback undoes nothing, as after a run that failed without a change
	Move        *checkpoint.Move
}

// Back converts the target for package plan. It returns nil if t is nil.
func (t *Target) Back() *plan.Back {
	if t == nil {
		return nil
	}
	if t.Scroll.Name == port.UpgradeLineage { // a plan names no revision of upgrades
		return &plan.Back{Move: t.Move}
	}
	return &plan.Back{Revision: t.Revision, Since: t.Since, Move: t.Move}
}

type HistoryReader interface {
	Revisions(lineage string) ([]*state.Revision, error)
	Revision(lineage string, number int) (*state.Revision, error)
	StepsOf(run int64) ([]*state.Step, error)
}

// A NoTargetError means that there is no revision to roll back to. Its Why field is the reason, and Way is a hint.
type NoTargetError struct{ Lineage, Why, Way string }

func (e *NoTargetError) Error() string { return fmt.Sprintf("roll back %s: %s", e.Lineage, e.Why) }

// Hint returns advice for the user, like another golem command to try.
func (e *NoTargetError) Hint() string { return e.Way }

// NoEarlierRevisionError returns the error for a rollback of a scroll's oldest release.
func NoEarlierRevisionError(lineage string) error {
	return &NoTargetError{
		lineage, "there is no revision to roll back to",
		"golem rollback --to REV takes any revision of golem history; golem destroy undoes everything",
	}
}

// FindTarget finds the revision that a rollback restores, and rebuilds its scroll. Set interrupted if the lineage's
// last run still awaits recovery, which will add a revision before the rollback.
func FindTarget(h HistoryReader, lineage string, back Back, interrupted bool) (*Target, error) {
	all, err := h.Revisions(lineage)
	if err != nil {
		return nil, err
	}
	none := func(why string) error {
		return &NoTargetError{lineage, why, "golem history lists the revisions there are"}
	}
	revs := List{h, all}
	to, failureNote := back.To, ""
	if to == 0 {
		if to, failureNote, err = revs.defaultTarget(interrupted); err != nil {
			return nil, err
		}
		if to == 0 {
			return nil, NoEarlierRevisionError(lineage)
		}
	}
	if to < 0 || to > revs.Newest() {
		return nil, none(fmt.Sprintf("there is no revision %d", to))
	}
	rev, err := h.Revision(lineage, to)
	if errors.Is(err, state.ErrMissing) {
		return nil, none(fmt.Sprintf("revision %d was pruned", to))
	}
	if err != nil {
		return nil, err
	}
	t := &Target{Revision: to, FailureNote: failureNote}
	if t.Scroll, err = scrollFromRevision(rev); err != nil {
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
		t.Since = append(t.Since, slices.DeleteFunc(steps, func(s *state.Step) bool { return !isNeededForRollback(s) })...)
	}
	t.reverseRenames()
	return t, nil
}

// isNeededForRollback reports whether a step records facts that revisions lack: that a unit was running, that a glyph
// was renamed, which files a command or package changed, an account's earlier state, a private file's mode, or the commit or version that a
// glyph resolved to.
func isNeededForRollback(s *state.Step) bool {
	guides := func(l state.Layer) bool {
		kind, needsSteps := port.KindOf(l.Glyph.Kind), port.TypeOf(s.Sort).Undoing.NeedsSteps
		if needsSteps != nil && needsSteps(l.Glyph) {
			return true
		}
		return kind != nil && (kind.Renames || kind.Floats)
	}
	alwaysGuides := slices.Contains([]string{port.UnitSort, port.UserUnitSort, port.LingerSort, port.PackageSort, port.UserSort, port.GroupSort}, s.Sort)
	stoppedUnits := slices.ContainsFunc(s.Ledger, func(c state.LedgerChange) bool { return c.Sort == port.UnitSort })
	return alwaysGuides || stoppedUnits || slices.ContainsFunc([]*state.Record{s.Before, s.After}, func(r *state.Record) bool {
		return r != nil && slices.ContainsFunc(r.Layers, guides)
	})
}

// A List holds the revisions of one lineage in ascending order. Pruning may have left gaps.
type List struct {
	HistoryReader
	All []*state.Revision
}

// Get returns the revision with the given number, or nil.
func (r List) Get(number int) *state.Revision {
	i, ok := slices.BinarySearchFunc(r.All, number, func(rev *state.Revision, n int) int { return cmp.Compare(rev.Number, n) })
	if !ok {
		return nil
	}
	return r.All[i]
}

func (r List) Newest() int {
	if len(r.All) == 0 {
		return 0
	}
	return r.All[len(r.All)-1].Number
}

// defaultTarget returns the revision before the newest change, or 0. If the newest run failed without a change, it
// returns the revision before that run instead, and failureNote explains this to the user.
func (r List) defaultTarget(interrupted bool) (to int, failureNote string, err error) {
	if interrupted {
		to, err = r.revisionBefore(r.Newest() + 1)
		return to, "", err
	}
	runs, err := r.UndoableRuns(1, Selection{})
	if err != nil || len(runs) == 0 {
		return 0, "", err
	}
	choice := ChooseRollback([]*PastRuns{{Undoable: runs}}, nil)
	release := cmp.Or(choice.Release...)
	switch {
	case release == nil: // no earlier release exists, or it was pruned
		return runs[0].Before, "The newest run failed and changed nothing that is declared, so it left nothing to roll back.", nil
	case choice.Failed == nil:
		return release.Before, "", nil
	}
	return choice.Failed[0].Before, choice.FailureNote(UndoCommand(release.Lineage, release.Before)), nil
}

// UndoCommand returns the golem command line that brings a scroll back to a revision. Revision 0 is the empty scroll.
func UndoCommand(name string, revision int) string {
	return "golem " + Selection{}.UndoArgs(&PastRun{Lineage: name, Before: revision})
}

// revisionBefore returns the revision whose state the host had before the given one, or 0.
func (r List) revisionBefore(number int) (at int, err error) {
	for at = number - 1; at > 0; at-- {
		back := r.Get(at) // fall back to the rollback's own revision if its target was pruned
		if at, err = r.followRollbacks(at); err != nil || at == 0 {
			return 0, err
		}
		rev := cmp.Or(r.Get(at), back)
		isOldestAfterPrune := at > 1 && rev == r.All[0]
		if rev != nil && !r.hasFailedLater(rev) && (!failedEntirely(rev) || isOldestAfterPrune) {
			return rev.Number, nil
		}
	}
	return 0, nil
}

// failedEntirely reports whether a revision failed, and has left the host as the revision before it.
func failedEntirely(rev *state.Revision) bool {
	hasChanges := rev.ChangesScroll() || rev.Counts[state.Repair] > 0 || undoesUnproven(rev)
	return rev.Outcome != state.Settled && !hasChanges
}

func undoesUnproven(rev *state.Revision) bool {
	return slices.ContainsFunc(rev.Leaves, func(l state.LeafOutcome) bool { return l.UnprovenUndone })
}

// keepsUnproven reports whether a revision's run has fired a pending trigger in vain, and left that trigger's cause in place.
func keepsUnproven(rev *state.Revision) bool {
	return slices.ContainsFunc(rev.Leaves, func(l state.LeafOutcome) bool { return l.UnprovenSince > 0 && !l.UnprovenUndone })
}

// hasFailedLater reports whether a revision has an unproven change on which a later run's trigger has failed.
func (r List) hasFailedLater(rev *state.Revision) bool {
	return slices.ContainsFunc(r.All, func(later *state.Revision) bool {
		return later.Number > rev.Number && slices.ContainsFunc(later.Leaves, func(l state.LeafOutcome) bool {
			return l.UnprovenSince > 0 && l.UnprovenSince <= rev.Number
		})
	})
}

// UndoneRevisions returns the changes that a rollback to the given revision undoes, newest first.
func UndoneRevisions(h HistoryReader, lineage string, to int) (undone []*state.Revision, err error) {
	all, err := h.Revisions(lineage)
	revs, restored := List{h, all}, restoredKeys{}
	for at := revs.Newest(); at > to && err == nil; at-- {
		at, err = revs.followRollbacks(at)
		switch rev := revs.Get(at); {
		case err != nil, rev == nil, at <= to:
		case IsLimitedRollback(rev):
			err = restored.add(revs, rev)
		case rev.ChangesScroll() && !rev.Run.GoesBack():
			var changes []glyphChange
			_, changes, err = revs.readChanges(rev)
			if !restored.hasUndoneAll(changes, at) {
				undone = append(undone, rev)
			}
		}
	}
	return undone, err
}

// followRollbacks returns the given revision number or, if that revision is a full rollback, its target, recursively.
func (r List) followRollbacks(at int) (int, error) {
	for {
		rev := r.Get(at)
		if rev == nil || !rev.Run.GoesBack() {
			return at, nil
		}
		if whole, err := r.isFullRollback(rev); err != nil || !whole {
			return at, err
		}
		at = rev.Run.Target
	}
}

// isFullRollback reports whether a rollback's revision declares the same glyphs as its target. They differ if the
// rollback failed, or was limited by --target or --exclude.
func (r List) isFullRollback(rev *state.Revision) (bool, error) {
	if rev.Run.Command == state.CommandRollback && failedEntirely(rev) {
		return false, nil // do not compare glyphs: identical git glyphs may be at different commits
	}
	is, err := r.Revision(rev.Lineage, rev.Number)
	if err != nil {
		return false, err
	}
	was, err := r.Revision(rev.Lineage, rev.Run.Target)
	if errors.Is(err, state.ErrMissing) {
		return true, nil // the target was pruned, so there is nothing to compare
	}
	if err != nil {
		return false, err
	}
	if isEqual := maps.Equal(ContentIDs(is), ContentIDs(was)); !isEqual || !IsLimitedRollback(rev) {
		return isEqual, nil
	}
	keepsSource, err := r.keepsNewerSource(rev)
	return !keepsSource, err
}

// UseAppliedMarks gives the target's glyphs the secrets that a later run has marked without a change, and so without a revision.
func (t *Target) UseAppliedMarks(applied []state.Applied) {
	byKey := make(map[scrolls.Key]*scrolls.Glyph, len(applied))
	for i := range applied {
		byKey[applied[i].Key] = applied[i].Glyph
	}
	for _, g := range t.Scroll.Glyphs() {
		if now := byKey[g.Key]; now != nil && now.Shares == nil && port.FormOf(g).SameContent(g, now) {
			g.Attrs, g.Secret, g.Withheld = now.Attrs, now.Secret, now.Withheld
			g.SecretParts, g.SecretPieces, g.SecretEntries, g.Masked = now.SecretParts, now.SecretPieces, now.SecretEntries, now.Masked
		}
	}
}

// reverseRenames sets moved_from on the glyphs that were renamed after the target revision, so that the rollback
// renames a command glyph back instead of undoing and rerunning it.
func (t *Target) reverseRenames() {
	was := map[scrolls.Key]scrolls.Key{} // maps a glyph's current key to its key in the target
	for _, step := range t.Since {
		for _, part := range step.Glyphs {
			switch {
			case step.Status != state.Done || part.New == nil:
			case part.Old == nil: // a new glyph has taken the key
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
			if g.Key == then && !declared[today] && port.KindOf(g.Kind).Renames {
				g.MovedFrom = today
			}
		}
	}
}

// ContentIDs returns the content id of each glyph that a revision declares.
func ContentIDs(rev *state.Revision) map[scrolls.Key]scrolls.ContentID {
	all := map[scrolls.Key]scrolls.ContentID{}
	for _, d := range rev.Declared {
		for _, g := range d.Glyphs {
			all[g.Key] += port.CID(g) // a shared key has one id for each leaf
		}
	}
	return all
}

// scrollFromRevision rebuilds the scroll that a revision declares.
func scrollFromRevision(rev *state.Revision) (*scrolls.Scroll, error) {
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
		leaf.Needs, leaf.Claims, leaf.InModule = d.Needs, d.Claims, d.InModule
		for _, g := range d.Glyphs {
			if port.KindOf(g.Kind) == nil {
				unknown = append(unknown, string(g.Key))
				continue
			}
			leaf.Glyphs = append(leaf.Glyphs, copyWithLeaf(g, d.Leaf))
		}
		for _, c := range d.Checks {
			leaf.Checks = append(leaf.Checks, copyWithLeaf(c, d.Leaf))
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

func copyWithLeaf(g *scrolls.Glyph, leaf string) *scrolls.Glyph {
	own := *g
	own.Leaf = leaf
	return &own
}
