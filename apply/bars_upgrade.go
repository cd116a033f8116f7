package apply

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/state"
)

// undoneScope is how many revisions of upgrades are searched for one that was rolled back.
const undoneScope = 20

// upgradeBars bars the versions of the upgrades that were rolled back, except those of some blameless revisions.
func upgradeBars(j checkJournal, all []*state.Revision, blameless []int) (bars []Bar, err error) {
	reboots, err := readRebootLog(j)
	if err != nil {
		return nil, err
	}
	for _, r := range reboots {
		if r.Lineage == port.UpgradeLineage && r.barsNothing() {
			blameless = append(blameless, r.RolledBackAs-1)
		}
	}
	upgradedSince, wentBack := map[string]bool{}, map[int64][]string{}
	for _, rev := range slices.Backward(lastOf(all, undoneScope)) {
		steps, err := j.StepsOf(rev.Run.ID)
		if err != nil {
			return nil, err
		}
		for _, s := range steps {
			was, err := reconcilers.ReadUpgrade(s)
			switch cause := decodeCause(s.Detail); {
			case err != nil:
				return nil, err
			case was == nil, cause == runDied, cause == signalled:
			case was.Back && s.Status == state.Done:
				wentBack[was.Number] = was.Names()
			case was.Back, slices.Contains(blameless, rev.Number):
			default:
				for _, name := range was.Names() {
					stands := s.Status == state.Done && !slices.Contains(wentBack[s.ID], name)
					upgradedSince[name] = upgradedSince[name] || stands
				}
				if was.Repeats(*was, upgradedSince) {
					bars = append(bars, upgradeBar(rev, was, maps.Clone(upgradedSince)))
				}
			}
		}
	}
	return bars, nil
}

func upgradeBar(rev *state.Revision, was *reconcilers.UpgradeRecord, upgradedSince map[string]bool) Bar {
	names := slices.DeleteFunc(was.Names(), func(name string) bool { return upgradedSince[name] })
	bar := Bar{
		Lineage: rev.Lineage, Revision: rev.Number,
		Reason: fmt.Sprintf("%s@%d had these versions of %s and was rolled back, so an unattended run does not repeat it",
			rev.Lineage, rev.Number, port.SomeNames(names)),
		hint: "wait for newer versions, leave the bad package out with --exclude or apt-mark hold, or run golem upgrade --again",
		repeatedBy: func(pl *planner) ([]string, error) {
			if now := upgradeOf(pl.plan); now == nil || now.Back || !now.Repeats(*was, upgradedSince) {
				return nil, nil
			}
			return actingLeaves(pl.plan), nil
		},
	}
	bar.refusal = port.WithHint("upgrade: "+bar.Reason, bar.hint)
	return bar
}

// failsAlike reports whether an upgrade was rolled back for a failure that the host has with the old versions, too.
func (r *Report) failsAlike() bool {
	if len(r.Worse) == 0 {
		return false
	}
	leaf, stillFailing := r.Leaves[0], checkNames(r.Worse)
	if leaf.Outcome != RolledBack || !leaf.UndoComplete || len(leaf.Failures) == 0 {
		return false
	}
	if failed, is := errors.AsType[*worseError](leaf.Failures[0].err); is {
		return isSubset(checkNames(failed.worse), stillFailing)
	}
	return slices.ContainsFunc(stillFailing, func(name string) bool { // a package's script could not restart the unit
		unit, isUnit := strings.CutPrefix(name, "unit:")
		return isUnit && strings.Contains(leaf.Failures[0].Message, unit)
	})
}

// barsNothing reports whether each check that failed after a reboot also failed after the rollback and the second reboot.
func (r *loggedReboot) barsNothing() bool {
	failed, stillFailing := r.FailedChecks, r.StillFailingChecks
	if failed == nil {
		failed, stillFailing = legacyCheckNames(r.Failures), legacyCheckNames(r.StillFailing)
	}
	return len(stillFailing) > 0 && isSubset(failed, stillFailing)
}

func isSubset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(name string) bool { return !slices.Contains(all, name) })
}
