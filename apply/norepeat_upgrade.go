package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/reconcilers/verify/checks"
	"golem/state"
)

// upgradeSearchDepth is the number of recent upgrades that are searched for one that was rolled back.
const upgradeSearchDepth = 20

// A pastUpgrade is an earlier upgrade, with the details of its rollback, if any.
type pastUpgrade struct {
	*upgrade.Record
	revision *state.Revision
	// undone lists the rolled-back packages. rebootFailures lists the checks that failed after the reboot.
	undone, rebootFailures []string
}

// recentUpgrades returns the newest upgrades, newest first. It skips interrupted upgrades, and the revisions in
// blameless, whose failure was not caused by the new versions.
func recentUpgrades(j journalReader, all []*state.Revision, blameless []int) (upgrades []pastUpgrade, err error) {
	reboots, err := readRebootLog(j)
	if err != nil {
		return nil, err
	}
	rebootFailures, undone := map[int][]string{}, map[int64][]string{}
	for _, r := range reboots {
		if r.Lineage == port.UpgradeLineage && r.failsAfterRollbackToo() {
			blameless = append(blameless, r.RolledBackAs-1)
		} else if r.Lineage == port.UpgradeLineage {
			rebootFailures[r.RolledBackAs-1] = r.Failures
		}
	}
	for _, rev := range slices.Backward(lastN(all, upgradeSearchDepth)) {
		steps, err := j.StepsOf(rev.Run.ID)
		if err != nil {
			return nil, err
		}
		for _, s := range steps {
			was, err := upgrade.ReadStep(s)
			switch cause := decodeCause(s.Detail); {
			case err != nil:
				return nil, err
			case was == nil, cause == causeCrash, cause == causeInterrupt:
			case was.Back && s.Status == state.Done:
				undone[was.Number] = was.Names()
			case was.Back, slices.Contains(blameless, rev.Number):
			case s.Status == state.Done:
				upgrades = append(upgrades, pastUpgrade{was, rev, undone[s.ID], nil})
			default:
				upgrades = append(upgrades, pastUpgrade{was, rev, was.Names(), rebootFailures[rev.Number]})
			}
		}
	}
	return upgrades, nil
}

// UpgradeBlocks returns the package versions that unattended upgrades skip. A block caused by a timeout counts only if
// the policy's timeout is still the same.
func UpgradeBlocks(j journalReader, timeout time.Duration) ([]upgrade.Block, error) {
	log, err := readFailureLog(j, port.UpgradeLineage)
	if err == nil {
		err = log.refreshBlocks(j)
	}
	return slices.DeleteFunc(log.Blocks, func(b upgrade.Block) bool { return !b.IsActive(timeout) }), err
}

// refreshBlocks adds a block for each recent rolled-back upgrade that lacks one. It unblocks a package version once a
// later upgrade has installed that version or a newer one.
func (log *failureLog) refreshBlocks(j journalReader) error {
	all, err := j.Revisions(port.UpgradeLineage)
	if err != nil {
		return err
	}
	upgrades, err := recentUpgrades(j, all, log.Blameless)
	isRecent := map[int]bool{}
	for _, u := range slices.Backward(upgrades) {
		number := u.revision.Number
		isRecent[number] = true
		for i, b := range log.Blocks {
			if b.Revision < number {
				log.Blocks[i].Lift(u.Record, u.undone)
			}
		}
		hasBlock := slices.ContainsFunc(log.Blocks, func(b upgrade.Block) bool { return b.Revision == number })
		if len(u.undone) > 0 && u.Suspects != nil && !hasBlock {
			log.Blocks = append(log.Blocks, u.Block(number, u.rebootFailures, nil, nil))
		}
	}
	// An empty block stays while its upgrade is recent, or the loop above would add it again.
	log.Blocks = slices.DeleteFunc(log.Blocks, func(b upgrade.Block) bool { return len(b.Versions) == 0 && !isRecent[b.Revision] })
	return err
}

// addUpgradeBlocks adds the blocked package versions to an upgrade's scroll. Only an unattended run skips them.
func (e *engine) addUpgradeBlocks() error {
	isUpgrade := e.Lineage == port.UpgradeLineage && e.Scroll != nil
	if !isUpgrade || e.Again || e.Back != nil {
		return nil
	}
	blocks, err := UpgradeBlocks(e.Journal, e.Scroll.Policies[""].Timeout)
	if err == nil {
		e.Scroll, err = upgrade.WithBlocks(e.Scroll, blocks, e.Unattended)
	}
	return err
}

// logUpgrade adds the failure of this run's upgrade to the log, and names the blocked packages in the report.
func (e *engine) logUpgrade(log *failureLog) error {
	upgrade, number := upgradeOf(e.plan), e.plan.Revision+1
	if err := log.refreshBlocks(e.Journal); err != nil || upgrade == nil || upgrade.Back {
		return err
	}
	leaf := e.report.Leaves[0]
	if len(leaf.Failures) == 0 || errors.Is(leaf.Failures[0].err, context.Canceled) {
		return nil
	}
	if e.report.failsWithOldVersions() {
		log.Blameless = append(lastN(log.Blameless, upgradeSearchDepth), number)
		return nil
	}
	failure, failed := &leaf.Failures[0], &brokenChecksError{}
	brokeChecks := errors.As(failure.err, &failed)
	upgrade.Suspects = e.plan.Upgrade.Suspects
	block := upgrade.Block(number, failureLines(failed.broken), failure.err, log.Blocks)
	log.Blocks = append(log.Blocks, block)
	if leaf.Outcome == RolledBack && !block.IsWholeSet && block.IsActive(block.Timeout) {
		if brokeChecks {
			failure.Hint = "" // drop the advice on finding the bad package; the new hint names it
		}
		failure.Hint = port.JoinReasons("the next unattended upgrade leaves out "+port.SomeNames(block.Names()), failure.Hint)
	}
	return nil
}

// blockLegacyUpgrades returns a Bar for each rolled-back upgrade that a golem older than 1.2.0 made. Each Bar refuses
// an upgrade that repeats the whole set of package versions.
func blockLegacyUpgrades(j journalReader, all []*state.Revision, blameless []int) (blocks []Bar, err error) {
	upgrades, err := recentUpgrades(j, all, blameless)
	upgradedSince := map[string]bool{}
	for _, u := range upgrades {
		for _, name := range u.Names() {
			upgradedSince[name] = upgradedSince[name] || !slices.Contains(u.undone, name)
		}
		if u.Suspects == nil && u.Repeats(*u.Record, upgradedSince) {
			blocks = append(blocks, blockUpgrade(u.revision, u.Record, maps.Clone(upgradedSince)))
		}
	}
	return blocks, err
}

func blockUpgrade(rev *state.Revision, was *upgrade.Record, upgradedSince map[string]bool) Bar {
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
	block.refusal = phrases.WithHint("upgrade: "+block.Reason, block.hint)
	return block
}

// failsWithOldVersions reports whether an upgrade was rolled back for a failure that persists with the old versions.
func (r *Report) failsWithOldVersions() bool {
	if upgrade := upgradeOf(r.Plan); len(r.Worse) == 0 || len(upgrade.Converts) > 0 {
		return false
	}
	leaf, stillFailing := r.Leaves[0], checkNames(r.Worse)
	if leaf.Outcome != RolledBack || !leaf.UndoComplete || len(leaf.Failures) == 0 {
		return false
	}
	if failed, is := errors.AsType[*brokenChecksError](leaf.Failures[0].err); is {
		failsAnew := func(f checks.Failure) bool { return stopsOtherwise(f, failed.broken) }
		return isSubset(checkNames(failed.broken), stillFailing) && !slices.ContainsFunc(r.Worse, failsAnew)
	}
	// A package's script failed. Only its output names the unit that it could not restart.
	return slices.ContainsFunc(stillFailing, func(name string) bool {
		unit, isUnit := strings.CutPrefix(name, unitCheckPrefix)
		return isUnit && strings.Contains(leaf.Failures[0].Message, unit)
	})
}

// stopsOtherwise reports whether f is the failure of a unit that ran with the new versions, or logged another error with them.
// The old version may then refuse data that the new one has migrated.
func stopsOtherwise(f checks.Failure, withNew []checks.Failure) bool {
	loggedError := func(f checks.Failure) string {
		_, line, _ := strings.Cut(f.Cause, "): ")
		return strings.Join(strings.FieldsFunc(line, unicode.IsDigit), "") // without times and process ids
	}
	isAlike := func(other checks.Failure) bool {
		now, before := loggedError(f), loggedError(other)
		mayBeSameError := now == before || now == "" || before == ""
		return other.Check == f.Check && mayBeSameError
	}
	return strings.HasPrefix(f.Check, unitCheckPrefix) && !slices.ContainsFunc(withNew, isAlike)
}

// failsAfterRollbackToo reports whether all checks that failed after the reboot still failed after the rollback.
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
