package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/checks"
	"golem/reconcilers/port"
	"golem/state"
)

// An upgrade is a run of the lineage port.UpgradeLineage, with one step. This file has what it needs beyond another run: the host
// must be as well afterwards as before, and an upgrade that was taken back is not repeated unasked.

// upgradeIn returns the step and the record of the upgrade, or the way back, that some turns have; nil for none.
func upgradeIn(turns []*port.Turn) (*state.Step, *reconcilers.UpgradeRecord) {
	if len(turns) != 1 {
		return nil, nil
	}
	return turns[0].Step, reconcilers.UpgradeOf(turns[0].Step)
}

// A healthGuard compares the host's health before and after a leaf. A nil one guards nothing.
type healthGuard struct {
	Options
	before health
	turn   *port.Turn
}

// guardHealth notes the host's health before a leaf that upgrades it, or rolls that back. It returns nil for any other leaf.
func guardHealth(ctx context.Context, o Options, leaf *plan.Leaf) (*healthGuard, error) {
	if _, upgrade := upgradeIn(leaf.Turns); upgrade == nil {
		return nil, nil
	}
	before, err := readHealth(ctx, o.Journal, o.Host)
	if err != nil {
		return nil, fmt.Errorf("run the checks before the upgrade: %w", err)
	}
	return &healthGuard{o, before, leaf.Turns[0]}, nil
}

// compare returns an error if the host is worse than before. done are the leaf's steps.
func (g *healthGuard) compare(ctx context.Context, report *Report, leaf string, done []*state.Step) error {
	if g == nil || len(done) == 0 {
		return nil
	}
	warmUp := time.Duration(0)
	if len(g.turn.Units) > 0 {
		warmUp = warmUpTime
	}
	failures, passed, err := g.expected().worse(ctx, g.Journal, g.Host, warmUp)
	if err != nil {
		return err
	}
	report.leaf(leaf).held += passed
	if n := len(g.before.Failing); n > 0 {
		report.Notes = append(report.Notes, plan.Count(n, "check", "checks")+" failed before this run, and did not count: golem check shows why.")
	}
	if len(failures) == 0 {
		return nil
	}
	worse := errors.New(strings.Join(failures, "\n"))
	if g.turn.Upgrade.Back {
		return &staysError{worse, port.WithHint("the old versions stay", "mend the host as it is, or run golem upgrade at a terminal")}
	}
	return port.WithHint(worse.Error(), "to find the package, upgrade some at a time: golem upgrade PACKAGE…, or --exclude PACKAGE")
}

// expected returns the health from before, with the successors of services. A way back may stop the services that the upgrade
// brought.
func (g *healthGuard) expected() health {
	want := health{Failing: g.before.Failing}
	for _, s := range g.before.Services {
		isStopped := slices.ContainsFunc(g.turn.Units, func(e port.UnitEffect) bool { return e.Do == "stop" && e.Unit == s.Unit })
		if next := g.turn.Upgrade.Successors[s.Unit]; next != "" {
			s = checks.Service{Unit: next}
		}
		if !isStopped || !g.turn.Upgrade.Back {
			want.Services = append(want.Services, s)
		}
	}
	return want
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
