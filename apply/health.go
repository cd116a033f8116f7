package apply

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// passedChecks lists the checks that passed at one moment, both from scrolls and built in. The journal stores it.
type passedChecks struct {
	Checks  []appliedCheck `json:"checks,omitempty"`
	BuiltIn *checks.Health `json:"built_in,omitempty"`
}

// withoutReplaced returns h without the checks that a run changed or removed, given the outcomes of the run's leaves.
func (h passedChecks) withoutReplaced(leaves []state.LeafOutcome) passedChecks {
	isAsBefore := func(leaf string) bool {
		return !slices.ContainsFunc(leaves, func(l state.LeafOutcome) bool { return l.Leaf == leaf && (l.Outcome == Settled || l.Outcome == Kept) })
	}
	h.Checks = slices.DeleteFunc(slices.Clone(h.Checks), func(c appliedCheck) bool {
		return len(c.ReplacedBy) > 0 && !slices.ContainsFunc(c.ReplacedBy, isAsBefore)
	})
	return h
}

// An appliedCheck is a check from one of the scrolls that are applied on the host.
type appliedCheck struct {
	Lineage string         `json:"lineage"`
	Leaf    string         `json:"leaf"`
	Policy  scrolls.Policy `json:"policy"`
	Glyph   storedGlyph    `json:"glyph"`
	// ReplacedBy lists the leaves that change or remove the check in this run. The check must still pass only if one of
	// them is skipped or rolled back.
	ReplacedBy []string `json:"replaced_by,omitempty"`
}

// A storedGlyph is a glyph that marshals to the journal's JSON format.
type storedGlyph struct{ *scrolls.Glyph }

// MarshalJSON implements json.Marshaler.
func (g storedGlyph) MarshalJSON() ([]byte, error) { return g.MarshalStored() }

// UnmarshalJSON implements json.Unmarshaler.
func (g *storedGlyph) UnmarshalJSON(text []byte) (err error) {
	g.Glyph, err = scrolls.UnmarshalStored(slices.Clone(text))
	return err
}

func (c appliedCheck) name() string {
	if c.Leaf == c.Lineage {
		return fmt.Sprintf("scroll %s: check %s", c.Lineage, c.Glyph.Kind)
	}
	return fmt.Sprintf("scroll %s, leaf %s: check %s", c.Lineage, c.Leaf, c.Glyph.Kind)
}

// pattern returns the entry of ignore_checks for the checks of c's leaf.
func (c appliedCheck) pattern() string { return checks.LeafPattern(c.Leaf) }

// equals reports whether g declares the same check. The key is not enough, because it omits the expected result.
func (c appliedCheck) equals(g *scrolls.Glyph) bool {
	content := func(a scrolls.Attrs) []byte { return host.Encode(port.Without(a, "description")) }
	return c.Glyph.Key == g.Key && bytes.Equal(content(c.Glyph.Attrs), content(g.Attrs))
}

// An outlineReader is a state.Journal or a state.Reader.
type outlineReader interface {
	journalReader
	Outline() (*state.Snapshot, error)
}

// listChecks returns the checks of the applied scrolls. A non-empty except argument names a scroll to omit.
func listChecks(j outlineReader, h *host.Host, except string) (all []appliedCheck, err error) {
	snap, err := j.Outline()
	if err != nil {
		return nil, err
	}
	delete(snap.Lineages, except)
	applied, err := AppliedChecks(j, snap, "")
	for _, scroll := range applied {
		plan.LearnSecrets(&h.Secrets, scroll, nil, nil)
		for _, leaf := range scroll.Leaves {
			for _, g := range leaf.Checks {
				all = append(all, appliedCheck{Lineage: scroll.Name, Leaf: leaf.Path, Policy: leaf.Policy, Glyph: storedGlyph{g}})
			}
		}
	}
	return all, err
}

// A healthChecker runs health checks on a host.
type healthChecker struct {
	host   *host.Host
	plan   *plan.Plan    // decides which units' logs may be quoted; nil outside a run
	upTime time.Duration // how long a restarted unit must stay up
	// warmUp is the minimum time for which a scroll's check is retried. If it is 0, check "unit" does not wait.
	warmUp time.Duration
	starts *slowStarts // the units for which a failing check may wait
}

// warmUpTime is the warm-up after a boot or an upgrade: caches are cold, and many services start at once.
const warmUpTime = 15 * time.Second

const maxParallelChecks = 8

// newWorld returns a new view of the host. The caller closes it.
func (c healthChecker) newWorld() *port.World {
	w := port.NewWorld(c.host, nil)
	w.UpTime = c.upTime
	if c.plan != nil {
		w.InForce = c.plan.InForce
	}
	return w
}

// passingChecks tries each check once, and returns those that pass.
func (c healthChecker) passingChecks(ctx context.Context, all []appliedCheck, scope checks.Scope) (now passedChecks) {
	w := c.newWorld()
	defer w.Close()
	now.BuiltIn = checks.Look(ctx, w, scope)
	for i, err := range runInParallel(all, func(check appliedCheck) error { return c.runOnce(ctx, check) }) {
		if err == nil {
			now.Checks = append(now.Checks, all[i])
		}
	}
	return now
}

// brokenChecks returns the checks that passed before and now fail repeatedly, and remarks for the user.
func (c healthChecker) brokenChecks(ctx context.Context, before passedChecks, expected checks.Expected) (worse []checks.Failure, notes []string) {
	w, until := c.newWorld(), checks.Uptime(c.host)+c.warmUp
	defer w.Close()
	worse, notes = before.BuiltIn.Worse(ctx, w, expected)
	for i, err := range runInParallel(before.Checks, func(check appliedCheck) error { return c.runWithRetries(ctx, check, until) }) {
		slow, isSlow := errors.AsType[*slowStartError](err)
		if err != nil { // retry it alone, in case parallel checks interfered with each other
			err = c.runOnce(ctx, before.Checks[i])
		}
		if f, fails := c.failureOf(before.Checks[i], err); fails {
			if isSlow {
				f.Cause += "; " + slow.why()
			}
			worse = append(worse, f)
		}
	}
	return worse, notes
}

// failureOf describes the result of a check, unless the check has passed or was interrupted.
func (c healthChecker) failureOf(check appliedCheck, result error) (f checks.Failure, fails bool) {
	failed, fails := errors.AsType[*checks.Error](result)
	if !fails {
		return f, false
	}
	cause := failed.Err.Error()
	if failed.Description != "" {
		cause = fmt.Sprintf(`"%s" does not hold: %s`, failed.Description, cause)
	}
	return checks.Failure{Check: check.name(), Cause: c.host.Secrets.RedactMessage(cause), Leaf: check.Leaf, Hash: check.contentHash()}, true
}

// restartFailedUnits tries once to start each unit that ran before and has failed. It returns the units that it started.
func (c healthChecker) restartFailedUnits(ctx context.Context, before passedChecks, expected checks.Expected) (started []string) {
	w := c.newWorld()
	defer w.Close()
	return before.BuiltIn.StartFailed(ctx, w, expected)
}

// describeStarts returns a message that names the units of restartFailedUnits, except those that have failed again.
func describeStarts(started []string, worse []checks.Failure) (notes []string) {
	started = slices.DeleteFunc(slices.Clone(started), func(unit string) bool { return slices.Contains(checkNames(worse), unitCheckPrefix+unit) })
	if len(started) == 0 {
		return nil
	}
	return []string{"Started again after the rollback: " + phrases.AndList(started) + "."}
}

// runInParallel calls run for each check, and returns the errors by index.
func runInParallel(all []appliedCheck, run func(appliedCheck) error) []error {
	errs, slots := make([]error, len(all)), make(chan struct{}, maxParallelChecks)
	var group sync.WaitGroup
	for i, check := range all {
		slots <- struct{}{}
		group.Go(func() {
			errs[i] = run(check)
			<-slots
		})
	}
	group.Wait()
	return errs
}

func (c healthChecker) runOnce(ctx context.Context, check appliedCheck) error {
	w, g := c.newWorld(), check.Glyph.Glyph
	defer w.Close()
	w.Timeout = cmp.Or(check.Policy.Timeout, w.Timeout)
	if c.warmUp == 0 {
		g = checks.WithoutWait(g)
	}
	return checks.Run(ctx, w, g)
}

// runWithRetries retries a check as its leaf's policy allows, and at least until the host reaches the given uptime.
func (c healthChecker) runWithRetries(ctx context.Context, check appliedCheck, until time.Duration) error {
	h, policy := c.host, cmp.Or(check.Policy.Retry, scrolls.BuiltinPolicy.Retry)
	began, delay := checks.Uptime(h), min(policy.BaseDelay, policy.MaxDelay)
	w := c.newWorld()
	defer w.Close()
	for attempt := 1; ; attempt++ {
		err := c.starts.attempt(ctx, w, policy, h.Wait, func() error { return c.runOnce(ctx, check) })
		if errors.As(err, new(*slowStartError)) {
			return err
		}
		now, pause := checks.Uptime(h), delay
		if attempt >= policy.MaxAttempts || now+delay-began > policy.MaxElapsed {
			if now >= until {
				return err
			}
			pause = time.Second
		}
		if err == nil || h.Wait(ctx, pause) != nil {
			return err
		}
		delay = time.Duration(min(float64(delay)*policy.BackoffMultiplier, float64(policy.MaxDelay)))
	}
}

func failureLines(failures []checks.Failure) (lines []string) {
	for _, f := range failures {
		lines = append(lines, f.Check+": "+f.Cause)
	}
	return lines
}

func checkNames(failures []checks.Failure) (names []string) {
	for _, f := range failures {
		names = append(names, f.Check)
	}
	return names
}

// A baseline is the host's health before a run. The journal stores it, so that a recovery, an automatic rollback or a
// reboot can still compare against it.
type baseline struct {
	Run      int64           `json:"run"`
	Boot     string          `json:"boot"`
	OnWorse  string          `json:"on_worse,omitempty"`
	Before   passedChecks    `json:"before"`
	Expected checks.Expected `json:"expected"` // the stops, removals and restarts that the plan announced
}

// readBaseline returns the baseline of a run, or nil if the run recorded none.
func readBaseline(j metaReader, run int64) (*baseline, error) {
	var b *baseline
	if err := state.BaselineRow.Load(j, &b); err != nil || b == nil || b.Run != run {
		return nil, err
	}
	return b, nil
}

// store journals the baseline for a run. It does nothing if b is nil.
func (b *baseline) store(tx *state.Tx, run int64) error {
	if b == nil {
		return nil
	}
	b.Run = run
	return state.BaselineRow.Store(tx, b)
}

// healthAfterUndo is the result of the health checks after all or part of an earlier run was undone.
type healthAfterUndo struct {
	broken           []checks.Failure
	messages         []string
	requiresRollback bool // the policy demands a rollback of the whole run
	before           *baseline
	isInterim        bool // a run follows, which may mend the checks
}

// checkAfterUndo restarts the units that have failed since a run began, and compares the host's health with the run's
// baseline. It takes the outcomes of the run's leaves after the undo. If any leaf stays applied, the plan's stops and
// removals do not count as damage.
func (rc *recoverer) checkAfterUndo(ctx context.Context, run int64, leaves []state.LeafOutcome) (after healthAfterUndo, err error) {
	b, err := readBaseline(rc.journal, run)
	after.before, after.isInterim = b, rc.isFollowed
	if b == nil || b.OnWorse == ignoreWorse || !rc.host.Booted {
		return after, err
	}
	expected := checks.Expected{Rebooted: b.Boot != rc.host.BootID()}
	if slices.ContainsFunc(leaves, func(l state.LeafOutcome) bool { return l.Outcome != RolledBack }) {
		expected.Stopped, expected.Removed = b.Expected.Stopped, b.Expected.Removed
	}
	if expected.Rebooted && rc.host.Starting(ctx) { // golem may be one of the boot's jobs, so it cannot wait for them
		after.messages = []string{"The host is still booting, so golem did not compare it with before the run: golem check --host."}
		return after, nil
	}
	defer rc.events.beginActivity(Activity{What: "checking that the host still works"})()
	c := healthChecker{host: rc.host, upTime: scrolls.BuiltinPolicy.UpTime(), starts: unrecordedServers(rc.began, b.Before.BuiltIn.Running())}
	started := c.restartFailedUnits(ctx, b.Before, expected)
	worse, notes := c.brokenChecks(ctx, b.Before.withoutReplaced(leaves), expected)
	rc.unitActions.addStarts(started)
	after.broken, after.messages = worse, append(describeStarts(started, worse), notes...)
	after.requiresRollback = b.OnWorse == rollBackOnWorse && len(worse) > 0
	return after, ctx.Err()
}

// text formats the result for users. Each sentence starts with a space.
func (a healthAfterUndo) text() (text string) {
	if len(a.broken) > 0 {
		lead := map[bool]string{false: " The host is worse than before that run: ", true: " That run has broken: "}[a.isInterim]
		text = lead + strings.Join(failureLines(a.broken), "; ") + "."
	}
	for _, note := range a.messages {
		text += " " + note
	}
	return text
}

// recordFailedChecks adds the names of the failing checks to the leaves of a revision.
func (a healthAfterUndo) recordFailedChecks(leaves []state.LeafOutcome) {
	for i := range leaves {
		leaves[i].Worse = checkNames(a.broken)
	}
}

// scheduleRollback journals that a revision must be rolled back because it broke checks. If golem crashes before the
// rollback, the next run performs it.
func scheduleRollback(tx *state.Tx, rev *state.Revision, worse []checks.Failure) error {
	return setPending(tx, rev.Run.ID, &plan.Pending{
		Lineage: rev.Lineage, Command: rev.Run.Command, Revision: rev.Number, Until: rev.At,
		Worse: true, Failed: strings.Join(failureLines(worse), "\n"),
	})
}
