package apply

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golem/apply/revisions"
	"golem/plan"
	"golem/plan/firstboot"
	"golem/scrolls"
	"golem/state"
)

type journalReader interface {
	revisions.HistoryReader
	metaReader
}

// storedChecks holds a scroll's checks as of its last apply. Revisions are not enough, because an apply that only edits
// a check creates no revision.
type storedChecks struct {
	Revision int                `json:"revision"` // the checks are valid only while this is the newest revision
	Leaves   []storedLeafChecks `json:"leaves"`
	// Waiting lists the glyphs that wait for the first apply after the boot. firstboot.ReadWaiting reads it.
	Waiting []firstboot.Waiting `json:"waiting,omitempty"`
}

type storedLeafChecks struct {
	Path   string            `json:"path"`
	Policy scrolls.Policy    `json:"policy"`
	Checks []json.RawMessage `json:"checks"`
}

// encodeChecks returns the storedChecks JSON to save after running p. Leaves that failed or were partly left out keep
// their earlier checks, unless that part only waits for the boot. isNew is false if the journal needs no update.
func encodeChecks(j journalReader, p *plan.Plan, revision int, failed map[string]bool) (text string, isNew bool, err error) {
	was, err := state.ChecksRow.Of(p.Name).Text(j)
	ownPatterns := leavesWithOwnPatterns(p)
	hasNone := was == "" && len(p.AllChecks)+len(p.WaitsForBoot)+len(ownPatterns) == 0 && p.PolicyAt("").IgnoreChecks == ""
	isChosenPart := p.LeftOut != nil && (len(p.WaitsForBoot) == 0 || len(p.LeftOut.Targets)+len(p.LeftOut.Excludes) > 0)
	isPart := isChosenPart || len(p.Unplanned) > 0
	if err != nil || hasNone || revision == 0 {
		return "", false, err
	}
	if isPart && revision == p.Revision {
		return "", false, nil
	}
	keepsEarlier := func(leaf string) bool { return failed[leaf] || (isPart && !p.Whole(leaf)) }
	var earlier []*scrolls.Leaf
	if p.Revision > 0 && (isPart || len(failed) > 0) {
		earlier, err = readLeafChecks(j, p.Name, p.Revision)
	}
	recorded := storedChecks{Revision: revision}
	if err == nil {
		recorded.Waiting, err = waitingAfter(j, p, keepsEarlier)
	}
	for _, leaf := range earlier {
		if keepsEarlier(leaf.Path) {
			err = errors.Join(err, recorded.add(leaf.Path, leaf.Policy, leaf.Checks...))
		}
	}
	for _, c := range p.AllChecks {
		if !keepsEarlier(c.Leaf) {
			err = errors.Join(err, recorded.add(c.Leaf, p.PolicyAt(c.Leaf), c.Glyph))
		}
	}
	if err != nil {
		return "", false, err
	}
	// Store the policy even without checks, because golem status needs its ignore_checks patterns.
	if policy := p.PolicyAt(""); len(ownPatterns) > 0 || (len(recorded.Leaves) == 0 && policy.IgnoreChecks != "") {
		recorded.Leaves = slices.Concat([]storedLeafChecks{{Path: p.Name, Policy: policy}}, recorded.Leaves, ownPatterns)
	}
	body, err := json.Marshal(recorded)
	return string(body), err == nil && string(body) != was, err
}

// leavesWithOwnPatterns returns the declared leaves whose policy adds to the scroll's ignore_checks, without their checks.
func leavesWithOwnPatterns(p *plan.Plan) (all []storedLeafChecks) {
	for _, leaf := range p.Leaves {
		if !leaf.Gone && !leaf.GoesOn && leaf.Policy.IgnoreChecks != p.PolicyAt("").IgnoreChecks {
			all = append(all, storedLeafChecks{Path: leaf.Path, Policy: leaf.Policy})
		}
	}
	return all
}

// waitingAfter returns the glyphs that wait for the first apply after running p. Some leaves keep their earlier ones.
func waitingAfter(j metaReader, p *plan.Plan, keepsEarlier func(leaf string) bool) ([]firstboot.Waiting, error) {
	earlier, err1 := firstboot.ReadWaiting(j, p.Name, p.Revision)
	own, err2 := firstboot.WaitingOf(p.WaitsForBoot)
	earlier = slices.DeleteFunc(earlier, func(old firstboot.Waiting) bool {
		return !keepsEarlier(old.Leaf) || slices.ContainsFunc(own, func(one firstboot.Waiting) bool { return one.Key == old.Key })
	})
	return append(earlier, own...), cmp.Or(err1, err2)
}

func (n *storedChecks) add(path string, policy scrolls.Policy, checks ...*scrolls.Glyph) error {
	for _, g := range checks {
		stored, err := g.MarshalStored()
		if err != nil {
			return err
		}
		if len(n.Leaves) == 0 || n.Leaves[len(n.Leaves)-1].Path != path {
			n.Leaves = append(n.Leaves, storedLeafChecks{Path: path, Policy: policy})
		}
		leaf := &n.Leaves[len(n.Leaves)-1]
		leaf.Checks = append(leaf.Checks, stored)
	}
	return nil
}

// commitAfterUndo commits rev, the revision of a recovery or automatic rollback. rev inherits the leaf settings and the
// stored checks of the revision numbered earlier.
func commitAfterUndo(tx *state.Tx, j *state.Journal, rev *state.Revision, earlier int) error {
	if err := CommitWithOldSettings(tx, j, rev, earlier); err != nil || earlier == 0 {
		return err
	}
	var recorded storedChecks
	if err := state.ChecksRow.Of(rev.Lineage).Load(j, &recorded); err != nil || recorded.Revision != earlier {
		return err
	}
	recorded.Revision = rev.Number
	return state.ChecksRow.Of(rev.Lineage).Store(tx, recorded)
}

// AppliedChecks returns the applied scrolls, sorted by name and reduced to their checks. A non-empty name selects one
// scroll.
func AppliedChecks(j journalReader, snap *state.Snapshot, name string) (all []*scrolls.Scroll, err error) {
	for _, lineage := range slices.Sorted(maps.Keys(snap.Lineages)) {
		isWanted := name == "" || name == lineage
		if !isWanted || snap.Revision(lineage) == 0 {
			continue
		}
		leaves, err := readLeafChecks(j, lineage, snap.Revision(lineage))
		if err != nil {
			return nil, fmt.Errorf("read the checks of %s: %w", lineage, err)
		}
		all = append(all, &scrolls.Scroll{Name: lineage, Leaves: leaves})
	}
	return all, nil
}

func readLeafChecks(j journalReader, lineage string, revision int) (leaves []*scrolls.Leaf, err error) {
	var recorded storedChecks
	if err := state.ChecksRow.Of(lineage).Load(j, &recorded); err != nil {
		return nil, err
	}
	if recorded.Revision != revision {
		rev, err := j.Revision(lineage, revision)
		if err != nil {
			return nil, err
		}
		for _, d := range rev.Declared {
			leaves = append(leaves, &scrolls.Leaf{Path: d.Leaf, Checks: d.Checks, Policy: *cmp.Or(d.Policy, &scrolls.BuiltinPolicy)})
		}
		return leaves, nil
	}
	for _, l := range recorded.Leaves {
		leaf := &scrolls.Leaf{Path: l.Path, Policy: l.Policy}
		for _, stored := range l.Checks {
			g, err := scrolls.UnmarshalStored(stored)
			if err != nil {
				return nil, err
			}
			leaf.Checks = append(leaf.Checks, g)
		}
		leaves = append(leaves, leaf)
	}
	return leaves, nil
}
