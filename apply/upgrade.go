package apply

import (
	"context"
	"fmt"
	"slices"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/state"
)

// An upgrade is a run of the lineage port.UpgradeLineage, with one step. This file has what it needs beyond another run:
// an upgrade that was taken back is not repeated unasked.

// upgradeIn returns the step and the record of the upgrade, or the way back, that some turns have; nil for none.
func upgradeIn(turns []*port.Turn) (*state.Step, *reconcilers.UpgradeRecord) {
	if len(turns) != 1 {
		return nil, nil
	}
	return turns[0].Step, reconcilers.UpgradeOf(turns[0].Step)
}

// A staysError is a failure after which golem must not undo the leaf unasked.
type staysError struct{ failure, why error }

func (e *staysError) Error() string { return message(e.failure) + "\n" + e.why.Error() }

// Hint names the choice.
func (e *staysError) Hint() string { return port.HintOf(e.why) }

// undoneScope is how many revisions of upgrades are searched for one that was taken back.
const undoneScope = 20

// checkUpgradeUndone stops an unattended upgrade to the versions of one that was taken back.
func checkUpgradeUndone(o Options, p *plan.Plan) error {
	if !o.Unattended || len(p.Leaves) != 1 {
		return nil
	}
	_, now := upgradeIn(p.Leaves[0].Turns)
	if now == nil || now.Back {
		return nil
	}
	all, err := o.Journal.Revisions(port.UpgradeLineage)
	if err != nil {
		return err
	}
	upgradedSince, isBack := map[string]bool{}, map[int64]bool{}
	for _, rev := range slices.Backward(all[max(0, len(all)-undoneScope):]) {
		steps, err := o.Journal.StepsOf(rev.Run.ID)
		if err != nil {
			return err
		}
		for _, s := range steps {
			was, err := reconcilers.ReadUpgrade(s)
			switch cause := decodeCause(s.Detail); {
			case err != nil:
				return err
			case was == nil, cause == runDied, cause == signalled:
			case was.Back:
				isBack[was.Number] = isBack[was.Number] || s.Status == state.Done
			case s.Status == state.Done && !isBack[s.ID]:
				for _, one := range was.Packages {
					upgradedSince[one.Name] = true
				}
			case now.Repeats(*was, upgradedSince):
				return port.WithHint(
					fmt.Sprintf("upgrade: %s@%d had these versions of %s and was rolled back, so an unattended run does not repeat it",
						rev.Lineage, rev.Number, port.SomeNames(was.Names())),
					"wait for newer versions, leave the bad package out with --exclude or apt-mark hold, or run golem upgrade at a terminal and answer yes")
			}
		}
	}
	return nil
}

// warnOfUpgrade adds to the report of a run that took an upgrade back what may install its versions again.
func warnOfUpgrade(ctx context.Context, w *port.World, r *Report) {
	if len(r.Plan.Leaves) != 1 || !r.recorded {
		return
	}
	_, upgrade := upgradeIn(r.Plan.Leaves[0].Turns)
	if upgrade == nil || upgrade.Back == (r.Outcome == RolledBack) {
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
