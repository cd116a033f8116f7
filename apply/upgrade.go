package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/state"
)

// An upgrade is a run of the lineage port.UpgradeLineage, with one step. This file has what it needs beyond another run.

// upgradeOf returns the record of the upgrade, or the way back, that a plan has; nil for none.
func upgradeOf(p *plan.Plan) *reconcilers.UpgradeRecord {
	if len(p.Leaves) != 1 || len(p.Leaves[0].Turns) != 1 {
		return nil
	}
	return reconcilers.UpgradeOf(p.Leaves[0].Turns[0].Step)
}

// A staysError is a failure after which golem must not undo the leaf unasked.
type staysError struct{ failure, why error }

func (e *staysError) Error() string { return message(e.failure) + "\n" + e.why.Error() }

// Hint names the choice.
func (e *staysError) Hint() string { return port.HintOf(e.why) }

// failedSources returns the sources without which an upgrade has run.
func failedSources(u *port.Upgrade) []port.FailedSource {
	if u == nil {
		return nil
	}
	return u.FailedSources
}

// LacksOnlySources reports whether an upgrade is done, except for the packages of sources that failed.
func (r *Report) LacksOnlySources() bool { return r.lacksOnlySources }

// reportUpgrade adds to the report of an upgrade its failed sources, and what a rollback has left or may lose again.
func reportUpgrade(ctx context.Context, w *port.World, r *Report) {
	upgrade := upgradeOf(r.Plan)
	if upgrade == nil || !r.recorded {
		return
	}
	for _, failed := range r.Plan.Upgrade.FailedSources {
		r.Notes = append(r.Notes, fmt.Sprintf("Updates may be missing, because %s.", failed))
		if r.Outcome == Settled {
			r.Outcome, r.lacksOnlySources = partial, true
		}
	}
	for _, part := range upgrade.Parts() {
		if slices.Contains(r.Plan.Upgrade.Purged, strings.Join(part.Key.Parts(), ":")) {
			r.mark(part.Leaf, part, Applied)
		}
	}
	if r.failsAlike() && !upgrade.Back {
		r.Notes = append(r.Notes, "The host fails alike with the old versions, so the next upgrade tries the new ones again.")
	}
	if upgrade.Back == (r.Outcome == RolledBack) {
		return
	}
	text, err := reconcilers.WarnOfUpgrade(context.WithoutCancel(ctx), w, *upgrade)
	if err != nil {
		text = fmt.Sprintf("unattended-upgrades may install these versions again; golem cannot tell: %v", err)
	}
	if text != "" {
		r.Notes = append(r.Notes, text)
	}
}

// upgradeCounts counts the packages that an upgrade has changed, by op. It returns nil for any other run: the journal counts
// its glyphs.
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
