package revisions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/plan"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/history"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
	"golem/state"
)

// A CheckpointHistory chooses the data of a scroll's rollback. Package datahistory has the rule that it follows.
type CheckpointHistory struct {
	List
	Journal   CheckpointReader
	Data      *history.History
	upgrades  *history.History
	Lineage   string
	HasOthers bool     // the journal has other scrolls, so a command needs --name
	Targets   []string // the values of --target; none selects all leaves
}

type CheckpointReader interface {
	HistoryReader
	Outline() (*state.Snapshot, error)
}

// ReadCheckpointHistory reads no revisions for a scroll without checkpoints.
func ReadCheckpointHistory(journal CheckpointReader, on *host.Host, lineage string) (CheckpointHistory, error) {
	all, err := history.ReadAll(journal, checkpoint.StoreOn(on))
	data := history.Find(all, lineage)
	h := CheckpointHistory{List: List{journal, data.Revisions}, Journal: journal, Data: data, Lineage: lineage}
	h.upgrades = history.Find(all, port.UpgradeLineage)
	if err != nil || len(data.Checkpoints) == 0 {
		return h, err
	}
	snap, err := journal.Outline()
	if err != nil {
		return h, err
	}
	h.HasOthers = len(scrollNames(snap)) != 1
	return h, nil
}

// LimitedTo returns the history as a rollback with some values of --target sees it.
func (h CheckpointHistory) LimitedTo(targets ...string) CheckpointHistory {
	h.Targets = targets
	return h
}

// selects reports whether the rollback includes a leaf.
func (h CheckpointHistory) selects(leaf string) bool {
	return !plan.MakeChoice(h.Targets, nil).LeavesOut(&scrolls.Glyph{Leaf: leaf})
}

// selected returns those of some checkpoints whose leaves the rollback includes.
func (h CheckpointHistory) selected(all []*checkpoint.Checkpoint) []*checkpoint.Checkpoint {
	return slices.DeleteFunc(slices.Clone(all), func(c *checkpoint.Checkpoint) bool { return !h.selects(c.Leaf) })
}

func (h CheckpointHistory) TakenBy(revision int) []*checkpoint.Checkpoint {
	return h.selected(h.Data.TakenBy(revision))
}

func (h CheckpointHistory) HasSucceeded(c *checkpoint.Checkpoint) bool {
	return h.Data.HasSucceeded(c)
}

// TakenAfter returns the checkpoints of the releases that a rollback from one revision to an earlier one undoes, unless
// their data is restored already.
func (h CheckpointHistory) TakenAfter(earlier, from int) []*checkpoint.Checkpoint {
	return h.selected(h.Data.Matching(func(c *checkpoint.Checkpoint) bool {
		isOfUndoneRelease := !c.IsDisplaced && c.Revision > earlier && c.Revision <= from
		return isOfUndoneRelease && h.Data.IsKnown(c) && h.Data.LastRestore(c.Key, h.Newest()+1) < c.Revision
	}))
}

// firstRevision returns the revision of the earliest first attempt of some checkpoints.
func (h CheckpointHistory) firstRevision(of []*checkpoint.Checkpoint) int {
	first := of[0].Revision
	for _, c := range of {
		first = min(first, h.Data.FirstAttempt(c).Revision)
	}
	return first
}

// newestRelease returns the newest revision that changed the selected leaves, tried to, or took a checkpoint; 0 if there is none.
func (h CheckpointHistory) newestRelease() (int, error) {
	for _, rev := range slices.Backward(h.All) {
		if rev.Run.GoesBack() {
			continue
		}
		leaves, err := h.releasedLeaves(rev)
		if err != nil || slices.ContainsFunc(leaves, h.selects) {
			return rev.Number, err
		}
	}
	return 0, nil
}

// releasedLeaves returns the leaves that a revision changed, tried to change, or took a checkpoint of. Repairs do not count.
func (h CheckpointHistory) releasedLeaves(rev *state.Revision) (leaves []string, _ error) {
	for _, c := range h.Data.TakenBy(rev.Number) {
		leaves = append(leaves, c.Leaf)
	}
	steps, err := h.StepsOf(rev.Run.ID)
	if err != nil {
		return nil, err
	}
	for _, s := range steps {
		if upgrade := upgrade.RecordIn(s); upgrade != nil && !upgrade.Back {
			leaves = append(leaves, s.Leaf)
		}
		for _, g := range s.Glyphs {
			_, followsSource, err := newVersion(s, g)
			if err != nil {
				return nil, fmt.Errorf("read the version of %s: %w", g.Key, err)
			}
			if isEdit := g.Op != state.Repair && g.Op != state.Noop; isEdit || followsSource {
				leaves = append(leaves, cmp.Or(g.Leaf, s.Leaf))
			}
		}
	}
	return slices.Compact(leaves), nil
}

// isRestored reports whether a checkpoint was restored, and neither a release nor a rollback of its leaf has come since.
func (h CheckpointHistory) isRestored(c *checkpoint.Checkpoint) (bool, error) {
	by := h.Data.RestoredLastBy(c)
	for _, rev := range h.All {
		if by == 0 || rev.Number <= by {
			continue
		}
		leaves, err := h.releasedLeaves(rev)
		isRelease := !rev.Run.GoesBack() && slices.ContainsFunc(leaves, h.selects)
		if err != nil || isRelease || slices.Contains(leaves, c.Leaf) {
			return false, err
		}
	}
	return by > 0, nil
}

// Choose returns the checkpoints that a rollback restores. If all are in place already, it returns those, and isDone.
func (h CheckpointHistory) Choose(back Back) (sources []*checkpoint.Checkpoint, isDone bool, err error) {
	all, err := h.findSources(back)
	if err != nil {
		return nil, false, h.suggestUpgradeRollback(err)
	}
	var restored []*checkpoint.Checkpoint
	for _, c := range all {
		first := c
		if !back.NamesCheckpoint() {
			first = h.Data.FirstAttempt(c)
		}
		inPlace, err := h.findRestored(first, c)
		switch {
		case err != nil:
			return nil, false, err
		case inPlace != nil:
			restored = append(restored, inPlace)
		default:
			sources = append(sources, c)
		}
	}
	if len(sources) == 0 {
		return restored, true, nil
	}
	if first := h.firstRevision(sources); !back.NamesCheckpoint() && first < sources[0].Revision {
		return nil, false, h.listChoices(fmt.Sprintf("the newest release had several attempts, and the later ones may have copied damaged data; the first is revision %d", first))
	}
	if err := h.refuseSkippedUpgrade(sources); err != nil && !back.NamesCheckpoint() {
		return nil, false, err
	}
	return sources, false, h.refuseSharedData(sources)
}

// findRestored returns the checkpoint from first to last of one glyph whose data is in place, or nil.
func (h CheckpointHistory) findRestored(first, last *checkpoint.Checkpoint) (*checkpoint.Checkpoint, error) {
	all := h.Data.Checkpoints
	for _, c := range all[slices.Index(all, first) : slices.Index(all, last)+1] {
		if c != last && (c.Key != last.Key || c.IsDisplaced) {
			continue
		}
		if isRestored, err := h.isRestored(c); err != nil || isRestored {
			return c, err
		}
	}
	return nil, nil
}

// findSources returns the selected checkpoints that --data-from names, or else those of the newest release.
func (h CheckpointHistory) findSources(back Back) ([]*checkpoint.Checkpoint, error) {
	if len(h.Data.Checkpoints) == 0 {
		return nil, &NoTargetError{h.Lineage, "it has no checkpoint", h.LimitedTo().command() + " restores the code alone; the argument checkpoint makes a copy at each update"}
	}
	if target := h.targetWithout(h.Data.Checkpoints); target != "" {
		return nil, h.noCheckpointError(target)
	}
	sources := h.selected(h.Data.Named(back.DataID, back.DataFrom))
	subject := cmp.Or(back.DataID, fmt.Sprint("revision ", back.DataFrom))
	if !back.NamesCheckpoint() {
		revision, err := h.newestRelease()
		if err != nil {
			return nil, err
		}
		sources, subject = h.TakenBy(revision), fmt.Sprintf("the newest release, revision %d,", revision)
	}
	switch target := h.targetWithout(sources); {
	case target != "":
		return nil, h.listChoices(fmt.Sprintf("%s has no checkpoint of %s", subject, target))
	case len(sources) > 0:
		return sources, nil
	case back.DataID != "":
		return nil, h.listChoices("it has no checkpoint " + back.DataID)
	case back.DataFrom != 0:
		return nil, h.listChoices(subject + " has no checkpoint, or it was deleted")
	}
	return nil, h.listChoices(subject + " has no checkpoint")
}

// targetWithout returns the first value of --target that selects none of some checkpoints, or "".
func (h CheckpointHistory) targetWithout(all []*checkpoint.Checkpoint) string {
	for _, target := range h.Targets {
		if len(h.LimitedTo(target).selected(all)) == 0 {
			return host.CommandText([]string{"--target", target})
		}
	}
	return ""
}

func (h CheckpointHistory) noCheckpointError(target string) error {
	return &NoTargetError{
		h.Lineage, target + " names no leaf with a checkpoint",
		"with --data, --target takes a whole leaf: " + strings.Join(LeavesOf(h.Data.Checkpoints), " or ") + "; without --data, it restores the code alone",
	}
}

// LeavesOf returns the sorted leaves of some checkpoints.
func LeavesOf(all []*checkpoint.Checkpoint) (leaves []string) {
	for _, c := range all {
		leaves = append(leaves, c.Leaf)
	}
	return slices.Compact(slices.Sorted(slices.Values(leaves)))
}

// refuseSharedData fails if a leaf that --target leaves out uses data of some checkpoints. Its code would be too new for that data.
func (h CheckpointHistory) refuseSharedData(sources []*checkpoint.Checkpoint) error {
	if len(h.Targets) == 0 {
		return nil
	}
	snap, err := h.Journal.Outline()
	if err != nil || snap.Revision(h.Lineage) == 0 {
		return err
	}
	present, err := h.Revision(h.Lineage, snap.Revision(h.Lineage))
	if err != nil {
		return err
	}
	for _, other := range slices.DeleteFunc(present.Declared, func(d state.Declared) bool { return h.selects(d.Leaf) }) {
		for _, g := range other.Glyphs {
			for _, c := range sources {
				if name := h.Data.SharedData(c, g); name != "" {
					return &NoTargetError{
						h.Lineage, fmt.Sprintf("%s cannot be rolled back alone, because %s of the leaf %s uses %s too", c.Leaf, g.Key, other.Leaf, name),
						"roll both back together, without --target: " + h.LimitedTo().command("--data-from", h.Data.NameOf(c)),
					}
				}
			}
		}
	}
	return nil
}

// listChoices returns an error that lists the selected checkpoints, newest first.
func (h CheckpointHistory) listChoices(why string) error {
	lines := []string{why + ". The choices are:"}
	for _, c := range slices.Backward(h.selected(h.Data.Checkpoints)) {
		before := "a failed release"
		switch {
		case c.IsDisplaced:
			before = "a rollback"
		case !h.Data.IsKnown(c):
			before = "a run that the journal lacks"
		case h.HasSucceeded(c):
			before = "a release"
		}
		lines = append(lines, fmt.Sprintf("  %s  %s, before %s: %s, %s", h.flagsFor(c), plan.DescribeAge(c.TakenAt, time.Now()), before, c.Key, port.DescribeData(c.Data())))
	}
	choice := h.command("--data-from", "REV")
	if strings.Contains(strings.Join(lines[1:], ""), " --target ") {
		choice += " and its --target"
	}
	hint := "choose one with " + choice + ", or restore the code alone with " + h.LimitedTo().command()
	return &NoTargetError{h.Lineage, strings.Join(lines, "\n"), hint}
}

// flagsFor returns the flags that choose a checkpoint. They name its leaf if later releases have changed other leaves, which a
// whole rollback would undo, too.
func (h CheckpointHistory) flagsFor(c *checkpoint.Checkpoint) string {
	flags := []string{"--data-from", h.Data.NameOf(c)}
	isRelease := h.Lineage != port.UpgradeLineage && !c.IsDisplaced && h.Data.IsKnown(c)
	if isRelease && len(h.Targets) == 0 && h.canGoBackAlone([]*checkpoint.Checkpoint{c}, c.Revision) {
		flags = append(flags, "--target", c.Leaf)
	}
	return host.CommandText(flags)
}

// command returns a rollback of the selected leaves with some flags.
func (h CheckpointHistory) command(flags ...string) string {
	if h.Lineage == port.UpgradeLineage {
		return host.CommandText(append([]string{"golem", "rollback", "--upgrade"}, flags...))
	}
	argv := append([]string{"golem", "rollback"}, flags...)
	for _, target := range h.Targets {
		argv = append(argv, "--target", target)
	}
	if h.HasOthers {
		argv = append(argv, "--name", h.Lineage)
	}
	return host.CommandText(argv)
}
