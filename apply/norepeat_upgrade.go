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

// upgradeSearchDepth is the number of recent upgrades that are searched for one that was rolled back.
const upgradeSearchDepth = 20

// blockFailedUpgrades blocks the package versions of upgrades that were rolled back. It skips interrupted upgrades, and
// the revisions in blameless, whose failure was not caused by the new versions.
func blockFailedUpgrades(j journalReader, all []*state.Revision, blameless []int) (blocks []Bar, err error) {
	reboots, err := readRebootLog(j)
	if err != nil {
		return nil, err
	}
	for _, r := range reboots {
		if r.Lineage == port.UpgradeLineage && r.failsAfterRollbackToo() {
			blameless = append(blameless, r.RolledBackAs-1)
		}
	}
	upgradedSince, rolledBack := map[string]bool{}, map[int64][]string{}
	for _, rev := range slices.Backward(lastN(all, upgradeSearchDepth)) {
		steps, err := j.StepsOf(rev.Run.ID)
		if err != nil {
			return nil, err
		}
		for _, s := range steps {
			was, err := reconcilers.ReadUpgrade(s)
			switch cause := decodeCause(s.Detail); {
			case err != nil:
				return nil, err
			case was == nil, cause == causeCrash, cause == causeInterrupt:
			case was.Back && s.Status == state.Done:
				rolledBack[was.Number] = was.Names()
			case was.Back, slices.Contains(blameless, rev.Number):
			default:
				for _, name := range was.Names() {
					isApplied := s.Status == state.Done && !slices.Contains(rolledBack[s.ID], name)
					upgradedSince[name] = upgradedSince[name] || isApplied
				}
				if was.Repeats(*was, upgradedSince) {
					blocks = append(blocks, blockUpgrade(rev, was, maps.Clone(upgradedSince)))
				}
			}
		}
	}
	return blocks, nil
}

func blockUpgrade(rev *state.Revision, was *reconcilers.UpgradeRecord, upgradedSince map[string]bool) Bar {
	names := slices.DeleteFunc(was.Names(), func(name string) bool { return upgradedSince[name] })
	block := Bar{
		Lineage: rev.Lineage, Revision: rev.Number,
		Reason: fmt.Sprintf("%s@%d had these versions of %s and was rolled back, so an unattended run does not repeat it",
			rev.Lineage, rev.Number, port.SomeNames(names)),
		hint: "wait for newer versions, leave the bad package out with --exclude or apt-mark hold, or run golem upgrade --again",
		repeatingLeaves: func(pl *planner) ([]string, error) {
			if now := upgradeOf(pl.plan); now == nil || now.Back || !now.Repeats(*was, upgradedSince) {
				return nil, nil
			}
			return leavesWithWork(pl.plan), nil
		},
	}
	block.refusal = port.WithHint("upgrade: "+block.Reason, block.hint)
	return block
}

// failsWithOldVersions reports whether an upgrade was rolled back for a failure that persists with the old versions.
func (r *Report) failsWithOldVersions() bool {
	if len(r.Worse) == 0 {
		return false
	}
	leaf, stillFailing := r.Leaves[0], checkNames(r.Worse)
	if leaf.Outcome != RolledBack || !leaf.UndoComplete || len(leaf.Failures) == 0 {
		return false
	}
	if failed, is := errors.AsType[*brokenChecksError](leaf.Failures[0].err); is {
		return isSubset(checkNames(failed.broken), stillFailing)
	}
	// A package's script failed. Only its output names the unit that it could not restart.
	return slices.ContainsFunc(stillFailing, func(name string) bool {
		unit, isUnit := strings.CutPrefix(name, "unit:")
		return isUnit && strings.Contains(leaf.Failures[0].Message, unit)
	})
}

// failsAfterRollbackToo reports whether each check that failed after a reboot also failed after the rollback and the
// second reboot.
func (r *rebootEntry) failsAfterRollbackToo() bool {
	failed, stillFailing := r.FailedChecks, r.StillFailingChecks
	if failed == nil {
		failed, stillFailing = legacyCheckNames(r.Failures), legacyCheckNames(r.StillFailing)
	}
	return len(stillFailing) > 0 && isSubset(failed, stillFailing)
}

func isSubset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(name string) bool { return !slices.Contains(all, name) })
}
