package apply

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

// This file journals and reads the checks of the applied scrolls.

// A checkJournal is what AppliedChecks reads of the journal.
type checkJournal interface {
	history
	metaReader
}

type notedChecks struct {
	Revision int         `json:"revision"` // a later one outdates them
	Leaves   []notedLeaf `json:"leaves"`
}

type notedLeaf struct {
	Path   string            `json:"path"`
	Policy scrolls.Policy    `json:"policy"`
	Checks []json.RawMessage `json:"checks"`
}

// checksToNote returns the journal's new text for the checks of a plan's run, as the revision of that number. A leaf that did
// not settle keeps its earlier checks. isNew is false if the journal has that text.
func checksToNote(j checkJournal, p *plan.Plan, revision int, unsettled map[string]bool) (text string, isNew bool, err error) {
	was, err := state.ChecksRow.Of(p.Name).Text(j)
	hasNone := was == "" && len(p.AllChecks) == 0
	isPart := p.LeftOut != nil || len(p.Unplanned) > 0
	if err != nil || hasNone || revision == 0 {
		return "", false, err
	}
	if isPart && revision == p.Revision {
		return "", false, nil
	}
	keepsEarlier := func(leaf string) bool { return unsettled[leaf] || (isPart && !p.Whole(leaf)) }
	var earlier []*scrolls.Leaf
	if p.Revision > 0 && (isPart || len(unsettled) > 0) {
		earlier, err = checkedLeaves(j, p.Name, p.Revision)
	}
	noted := notedChecks{Revision: revision}
	for _, leaf := range earlier {
		if keepsEarlier(leaf.Path) {
			err = errors.Join(err, noted.add(leaf.Path, leaf.Policy, leaf.Checks...))
		}
	}
	for _, c := range p.AllChecks {
		if !keepsEarlier(c.Leaf) {
			err = errors.Join(err, noted.add(c.Leaf, p.PolicyAt(c.Leaf), c.Glyph))
		}
	}
	if err != nil {
		return "", false, err
	}
	body, err := json.Marshal(noted)
	return string(body), err == nil && string(body) != was, err
}

// add appends checks of a leaf.
func (n *notedChecks) add(path string, policy scrolls.Policy, checks ...*scrolls.Glyph) error {
	for _, g := range checks {
		stored, err := g.MarshalStored()
		if err != nil {
			return err
		}
		if len(n.Leaves) == 0 || n.Leaves[len(n.Leaves)-1].Path != path {
			n.Leaves = append(n.Leaves, notedLeaf{Path: path, Policy: policy})
		}
		leaf := &n.Leaves[len(n.Leaves)-1]
		leaf.Checks = append(leaf.Checks, stored)
	}
	return nil
}

// commitUndone is commitUnder for a recovery or an automatic rollback. The noted checks of the earlier revision hold again.
func commitUndone(tx *state.Tx, j *state.Journal, rev *state.Revision, earlier int) error {
	if err := commitUnder(tx, j, rev, earlier); err != nil || earlier == 0 {
		return err
	}
	var noted notedChecks
	if err := state.ChecksRow.Of(rev.Lineage).Load(j, &noted); err != nil || noted.Revision != earlier {
		return err
	}
	noted.Revision = rev.Number
	return state.ChecksRow.Of(rev.Lineage).Store(tx, noted)
}

// AppliedChecks returns each applied scroll with only its checks, by name. name selects one; "" is all.
func AppliedChecks(j checkJournal, snap *state.Snapshot, name string) (all []*scrolls.Scroll, err error) {
	for _, lineage := range slices.Sorted(maps.Keys(snap.Lineages)) {
		isWanted := name == "" || name == lineage
		if !isWanted || snap.Revision(lineage) == 0 {
			continue
		}
		leaves, err := checkedLeaves(j, lineage, snap.Revision(lineage))
		if err != nil {
			return nil, fmt.Errorf("read the checks of %s: %w", lineage, err)
		}
		all = append(all, &scrolls.Scroll{Name: lineage, Leaves: leaves})
	}
	return all, nil
}

func checkedLeaves(j checkJournal, lineage string, revision int) (leaves []*scrolls.Leaf, err error) {
	var noted notedChecks
	if err := state.ChecksRow.Of(lineage).Load(j, &noted); err != nil {
		return nil, err
	}
	if noted.Revision != revision {
		rev, err := j.Revision(lineage, revision)
		if err != nil {
			return nil, err
		}
		for _, d := range rev.Declared {
			leaves = append(leaves, &scrolls.Leaf{Path: d.Leaf, Checks: d.Checks, Policy: *cmp.Or(d.Policy, &scrolls.BuiltinPolicy)})
		}
		return leaves, nil
	}
	for _, l := range noted.Leaves {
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
