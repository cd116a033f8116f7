package revisions

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
	"golem/state"
)

// This file prints the way back: the command that restores the data from before a row of attempts.

// CommandFor returns the command that restores the data from before the first attempts of some checkpoints. It names their
// leaves if a rollback of the whole scroll would take other releases along.
func (h CheckpointHistory) CommandFor(of []*checkpoint.Checkpoint) string {
	h = h.LimitedTo()
	first := h.firstRevision(of)
	if !h.canGoBackAlone(of, first) {
		return h.commandFrom(first)
	}
	leavesByFirst := map[int][]string{}
	for _, leaf := range LeavesOf(of) {
		own := h.firstRevision(h.LimitedTo(leaf).selected(of))
		leavesByFirst[own] = append(leavesByFirst[own], leaf)
	}
	var commands []string
	for _, revision := range slices.Backward(slices.Sorted(maps.Keys(leavesByFirst))) {
		commands = append(commands, h.LimitedTo(leavesByFirst[revision]...).commandFrom(revision))
	}
	return strings.Join(commands, " && ")
}

// commandFrom returns the shortest command that restores the selected checkpoints of a revision.
func (h CheckpointHistory) commandFrom(revision int) string {
	if sources, _, err := h.Choose(Back{}); err == nil && sources[0].Revision == revision {
		return h.command("--data")
	}
	return h.command("--data-from", fmt.Sprint(revision))
}

// canGoBackAlone reports whether --target with the leaves of some checkpoints works, and differs from a whole rollback to the
// state before a revision: by the data of other leaves, or by their later releases. In doubt it reports false, since a whole
// rollback always works.
func (h CheckpointHistory) canGoBackAlone(of []*checkpoint.Checkpoint, first int) bool {
	alone := h.LimitedTo(LeavesOf(of)...)
	isOther := func(leaf string) bool { return !alone.selects(leaf) }
	changesOther := func(rev *state.Revision) bool {
		isWholeRollback := rev.Run.GoesBack() && !IsLimitedRollback(rev)
		if rev.Number <= first || isWholeRollback {
			return false
		}
		leaves, err := h.releasedLeaves(rev)
		return err == nil && slices.ContainsFunc(leaves, isOther)
	}
	beginsLater := func(c *checkpoint.Checkpoint) bool { return h.firstRevision(h.LimitedTo(c.Leaf).selected(of)) > first }
	isTied := func(c *checkpoint.Checkpoint) bool {
		return h.hasCodeElsewhere(c) || h.LimitedTo(c.Leaf).refuseSharedData([]*checkpoint.Checkpoint{c}) != nil
	}
	hasOtherData := slices.ContainsFunc(LeavesOf(h.Data.TakenBy(first)), isOther) || slices.ContainsFunc(of, beginsLater)
	return (hasOtherData || slices.ContainsFunc(h.All, changesOther)) && !slices.ContainsFunc(of, isTied)
}

// hasCodeElsewhere reports whether a glyph of another leaf triggers a checkpoint's migration. It also does so in doubt.
func (h CheckpointHistory) hasCodeElsewhere(c *checkpoint.Checkpoint) bool {
	rev, err := h.Revision(h.Lineage, h.Data.CodeOf(c))
	if err != nil {
		return true
	}
	var watch triggers.Watch
	var others []*scrolls.Glyph
	for _, d := range rev.Declared {
		if d.Leaf != c.Leaf {
			others = append(others, d.Glyphs...)
		} else if at := slices.IndexFunc(d.Glyphs, func(g *scrolls.Glyph) bool { return g.Key == c.Key }); at >= 0 {
			watch = triggers.OfCommand(d.Glyphs[at])
		}
	}
	return slices.ContainsFunc(others, watch.CoversGlyph)
}

// DescribeWayBack returns a sentence with the result of commandFor, or "" for no checkpoints.
func (h CheckpointHistory) DescribeWayBack(of []*checkpoint.Checkpoint) string {
	if len(of) == 0 {
		return ""
	}
	return fmt.Sprintf("The data of %s stays as it is, and may be migrated. A restore sets aside everything that was written since the checkpoint. "+
		"To restore the earlier code with its data, run: %s", listKeysOf(of), h.CommandFor(of))
}

func listKeysOf(all []*checkpoint.Checkpoint) string {
	var keys []string
	for _, c := range all {
		keys = append(keys, string(c.Key))
	}
	slices.Sort(keys)
	return phrases.AndList(slices.Compact(keys))
}

// OpenAttempts returns the newest checkpoint of each open row of attempts, unless its leaf has had a successful release since.
func (h CheckpointHistory) OpenAttempts() (open []*checkpoint.Checkpoint, _ error) {
	for _, row := range h.Data.OpenRows() {
		last := row[len(row)-1]
		revision, err := h.LimitedTo(last.Leaf).newestRelease()
		if err != nil {
			return nil, err
		}
		if hasMovedOn := revision > last.Revision && !hasFailed(h.Get(revision)); !hasMovedOn {
			open = append(open, last)
		}
	}
	return open, nil
}

// FindWayBack returns the command that restores a scroll's data from before its failed or undone updates, and the glyphs that
// name the data. Both are "" if the data belongs to the present code.
func FindWayBack(on *host.Host, journal CheckpointReader, lineage string) (keys, command string, err error) {
	h, err := ReadCheckpointHistory(journal, on, lineage)
	if err != nil {
		return "", "", err
	}
	open, err := h.OpenAttempts()
	if err != nil || len(open) == 0 {
		return "", "", err
	}
	return listKeysOf(open), h.CommandFor(open), nil
}

// OtherUpdates returns the oldest checkpoint of each glyph whose later update a move undoes without the data.
func (h CheckpointHistory) OtherUpdates(m *checkpoint.Move) []*checkpoint.Checkpoint {
	seen := slices.Clone(m.Sources)
	for _, c := range h.TakenAfter(m.Code, h.Newest()) {
		if !slices.ContainsFunc(seen, func(other *checkpoint.Checkpoint) bool { return other.Key == c.Key }) {
			seen = append(seen, c)
		}
	}
	return seen[len(m.Sources):]
}

// DescribeOtherUpdates returns a sentence for each of otherUpdates, newest first.
func (h CheckpointHistory) DescribeOtherUpdates(m *checkpoint.Move) (sentences []string) {
	for _, c := range slices.Backward(h.OtherUpdates(m)) {
		selection := h
		if len(h.Targets) > 0 {
			selection = h.LimitedTo(c.Leaf)
		}
		sentences = append(sentences, fmt.Sprintf("This rollback also undoes the update of %s, but leaves its data, which may be migrated. To restore that data, too, first run: %s",
			c.Key, selection.command("--data-from", fmt.Sprint(c.Revision))))
	}
	return sentences
}

// SuggestTarget returns a sentence about --target for a move of the whole scroll that takes several leaves along, or nothing.
func (h CheckpointHistory) SuggestTarget(m *checkpoint.Move) []string {
	first := m.Sources[0]
	if len(h.Targets) > 0 || !h.Data.IsKnown(first) || !h.canGoBackAlone(m.Sources[:1], first.Revision) {
		return nil
	}
	return []string{fmt.Sprintf("This rolls the whole scroll back. To roll back only one leaf with its data, name it: %s",
		h.LimitedTo(first.Leaf).commandFrom(first.Revision))}
}
