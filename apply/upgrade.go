package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/state"
)

// This file holds the special cases of an upgrade, which is otherwise a single-step run of port.UpgradeLineage.

// upgradeOf returns the UpgradeRecord of a plan that upgrades packages or rolls an upgrade back, or else nil.
func upgradeOf(p *plan.Plan) *upgrade.Record {
	if len(p.Leaves) != 1 || len(p.Leaves[0].Turns) != 1 {
		return nil
	}
	return upgrade.RecordIn(p.Leaves[0].Turns[0].Step)
}

// An irreversibleError is a failure after which golem must not undo the leaf automatically.
type irreversibleError struct{ failure, why error }

func (e *irreversibleError) Error() string { return errorMessage(e.failure) + "\n" + e.why.Error() }

// Hint lists the user's options.
func (e *irreversibleError) Hint() string { return phrases.HintOf(e.why) }

// upgradeGaps returns a failure for each apt source and each group of packages that an upgrade left out. u may be nil.
func upgradeGaps(u *port.Upgrade) (all []HostFailure) {
	if u == nil {
		return nil
	}
	for _, failed := range u.FailedSources {
		all = append(all, HostFailure{Cause: failed.String(), Hint: "mend it, or remove it from apt's sources"})
	}
	for _, reason := range u.LeftOut {
		all = append(all, HostFailure{Cause: reason})
	}
	return all
}

// LacksOnlySources reports whether an upgrade is partial only because apt sources failed or packages were left out.
func (r *Report) LacksOnlySources() bool { return r.lacksOnlySources }

// reportUpgrade completes the report of an upgrade with its failed apt sources, its purged packages, and the warnings
// after a rollback.
func reportUpgrade(ctx context.Context, w *port.World, r *Report) {
	record := upgradeOf(r.Plan)
	if record == nil || !r.isCommitted {
		return
	}
	for _, failed := range r.Plan.Upgrade.FailedSources {
		r.Notes = append(r.Notes, fmt.Sprintf("Updates may be missing, because %s.", failed))
	}
	r.Notes = append(r.Notes, r.Plan.Upgrade.LeftOut...)
	if r.Outcome == Settled && len(upgradeGaps(r.Plan.Upgrade)) > 0 {
		r.Outcome, r.lacksOnlySources = outcomePartial, true
	}
	for _, part := range record.Parts() {
		if slices.Contains(r.Plan.Upgrade.Purged, strings.Join(part.Key.Parts(), ":")) {
			r.setGlyphOutcome(part.Leaf, part, Applied)
		}
	}
	if r.failsWithOldVersions() && !record.Back {
		r.Notes = append(r.Notes, "The host fails alike with the old versions, so the next upgrade tries the new ones again.")
	}
	if record.Back && r.Outcome == RolledBack {
		r.Remains = r.Remains[:0] // they describe the old versions
	}
	if record.Back == (r.Outcome == RolledBack) {
		return
	}
	text, err := upgrade.Warn(context.WithoutCancel(ctx), w, *record)
	if err != nil {
		text = fmt.Sprintf("unattended-upgrades may install these versions again; golem cannot tell: %v", err)
	}
	if text != "" {
		r.Notes = append(r.Notes, text)
	}
}

// upgradeCounts counts the packages that an upgrade has changed, by operation. It returns nil for other runs, whose
// counts the journal computes itself.
func (r *Report) upgradeCounts() map[state.Op]int {
	if r.Name != port.UpgradeLineage {
		return nil
	}
	counts := map[state.Op]int{}
	for _, leaf := range r.Leaves {
		for _, g := range leaf.Glyphs {
			if g.Outcome == Applied {
				counts[g.Op]++
			}
		}
	}
	return counts
}
