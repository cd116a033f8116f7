package apply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/state"
)

// The journal remembers each check that a run has broken, until the check passes, leaves its scroll, or is ignored. Otherwise
// the next run would take the failure for the host's own, and exit 0.

// A Break is a check that one of golem's runs has broken, and that still fails.
type Break struct {
	checks.Failure
	// Name and Revision identify the run that broke the check.
	Name     string `json:"name"`
	Revision int    `json:"revision"`
	Hint     string `json:"hint"` // the ways on
	// IsNewest is true if that run is the newest revision of the scroll that the present run applies.
	IsNewest bool `json:"newest,omitempty"`
}

// Text describes the break in one line.
func (b Break) Text() string {
	return fmt.Sprintf("revision %d of %s broke %s: %s", b.Revision, b.Name, b.Check, b.Cause)
}

// A breakingRun is the journal's memory of one run. state.BreaksRow holds a list of them.
type breakingRun struct {
	Revision int `json:"revision"`
	Before   int `json:"before"` // the newest revision with which the checks have passed
	// Checks has the contentHash of each broken check of a scroll, and BuiltIn the names of the others.
	Checks  []string `json:"checks,omitempty"`
	BuiltIn []string `json:"built_in,omitempty"`
	// The built-in checks compare the host with Health, which the boot Boot had before the run. Restarted is as in checks.Expected.
	Health    *checks.Health `json:"health,omitempty"`
	Boot      string         `json:"boot,omitempty"`
	Restarted []string       `json:"restarted,omitempty"`
}

// rememberBreaks journals the checks that a committed revision has left broken. b has the host's health before that run.
func rememberBreaks(tx *state.Tx, j metaReader, rev *state.Revision, b *baseline, worse []checks.Failure) error {
	if len(worse) == 0 || b == nil {
		return nil
	}
	run := breakingRun{Revision: rev.Number, Before: rev.Number - 1}
	if rev.Run.Command == state.CommandReturn {
		run.Revision, run.Before = rev.Run.Target+1, rev.Run.Target
	}
	for _, leaf := range rev.Leaves {
		run.Before = min(run.Before, cmp.Or(leaf.UnprovenSince, rev.Number)-1)
	}
	for _, f := range worse {
		if f.Hash != "" {
			run.Checks = append(run.Checks, f.Hash)
		} else {
			run.BuiltIn, run.Health, run.Boot, run.Restarted = append(run.BuiltIn, f.Check), b.Before.BuiltIn, b.Boot, b.Expected.Restarted
		}
	}
	var all []breakingRun
	if err := state.BreaksRow.Of(rev.Lineage).Load(j, &all); err != nil {
		return err
	}
	return storeBreaks(tx, rev.Lineage, append(withoutChecks(all, slices.Concat(run.Checks, run.BuiltIn)), run))
}

func storeBreaks(tx *state.Tx, lineage string, all []breakingRun) error {
	if len(all) == 0 {
		return state.BreaksRow.Of(lineage).SetText(tx, "")
	}
	return state.BreaksRow.Of(lineage).Store(tx, all)
}

// withoutChecks drops some checks, by their hashes and names, and the runs that have no other.
func withoutChecks(all []breakingRun, dropped []string) (rest []breakingRun) {
	isDropped := func(check string) bool { return slices.Contains(dropped, check) }
	for _, run := range all {
		run.Checks, run.BuiltIn = slices.DeleteFunc(slices.Clone(run.Checks), isDropped), slices.DeleteFunc(slices.Clone(run.BuiltIn), isDropped)
		if len(run.Checks)+len(run.BuiltIn) > 0 {
			rest = append(rest, run)
		}
	}
	return rest
}

// A breakReview asks the remembered checks again.
type breakReview struct {
	healthChecker
	applied []appliedCheck
	ignored []string

	broken []Break
	// rest has the new value of each lineage's row that the review changes.
	rest map[string][]breakingRun
}

// StillBroken returns the remembered checks that still fail. ignored has the patterns of ignore_checks.
func StillBroken(ctx context.Context, j *state.Reader, h *host.Host, snap *state.Snapshot, ignored []string) ([]Break, error) {
	if !snap.HasBreaks || !h.IsUp() {
		return nil, nil
	}
	review, err := reviewBreaks(ctx, j, h, snap, ignored, func(string, int) bool { return false })
	return review.broken, err
}

// reviewBreaks asks the checks of all remembered runs, except those that isFresh selects by lineage and revision.
func reviewBreaks(
	ctx context.Context, j outlineReader, h *host.Host, snap *state.Snapshot, ignored []string, isFresh func(string, int) bool,
) (r breakReview, err error) {
	r = breakReview{healthChecker: healthChecker{host: h}, ignored: ignored, rest: map[string][]breakingRun{}}
	if r.applied, err = listChecks(j, h, ""); err != nil {
		return r, err
	}
	for _, lineage := range slices.Sorted(maps.Keys(snap.Lineages)) {
		var all []breakingRun
		if err := state.BreaksRow.Of(lineage).Load(j, &all); err != nil {
			return r, err
		}
		var ended []string
		for _, run := range all {
			if !isFresh(lineage, run.Revision) {
				ended = slices.Concat(ended, r.askChecks(ctx, lineage, run), r.askBuiltIn(ctx, lineage, run))
			}
		}
		if len(ended) > 0 {
			r.rest[lineage] = withoutChecks(all, ended)
		}
	}
	return r, ctx.Err()
}

// askChecks asks a run's checks of scrolls, and returns the hashes of those whose memory ends.
func (r *breakReview) askChecks(ctx context.Context, lineage string, run breakingRun) (ended []string) {
	for _, hash := range run.Checks {
		at := slices.IndexFunc(r.applied, func(c appliedCheck) bool { return c.contentHash() == hash && !checks.IsIgnored(r.ignored, c.pattern()) })
		if at < 0 {
			ended = append(ended, hash)
		} else if f, fails := r.failureOf(r.applied[at], r.runOnce(ctx, r.applied[at])); fails {
			r.add(lineage, run, f)
		} else {
			ended = append(ended, hash)
		}
	}
	return ended
}

// askBuiltIn is askChecks for the built-in checks. A check that gives no answer stays in the memory.
func (r *breakReview) askBuiltIn(ctx context.Context, lineage string, run breakingRun) (ended []string) {
	asked := slices.DeleteFunc(slices.Clone(run.BuiltIn), func(name string) bool { return checks.IsIgnored(r.ignored, name) })
	w := r.newWorld()
	defer w.Close()
	failures, isAnswered := run.Health.Recheck(ctx, w, asked, checks.Expected{Rebooted: run.Boot != r.host.BootID(), Restarted: run.Restarted})
	for _, f := range failures {
		r.add(lineage, run, f)
	}
	return slices.DeleteFunc(slices.Clone(run.BuiltIn), func(name string) bool {
		return slices.Contains(checkNames(failures), name) || (!isAnswered && slices.Contains(asked, name))
	})
}

func (r *breakReview) add(lineage string, run breakingRun, f checks.Failure) {
	if slices.ContainsFunc(r.broken, func(b Break) bool { return b.Check == f.Check && b.Hash == f.Hash }) {
		return
	}
	correction, rollback := "correct the scroll", revisions.UndoCommand(lineage, run.Before)
	if lineage == port.UpgradeLineage {
		correction, rollback = "mend the host", "golem rollback --upgrade"
	}
	hint := fmt.Sprintf("%s; or roll back: %s; or, if this is meant, add %q to ignore_checks in the policy", correction, rollback, f.Pattern())
	r.broken = append(r.broken, Break{Failure: f, Name: lineage, Revision: run.Revision, Hint: hint})
}

// reportBreaks adds the remembered checks that still fail to the report, and forgets the others. Those checks fail an
// apply with nothing to do, and a run whose own recovery has left them broken.
func (e *engine) reportBreaks(ctx context.Context) error {
	r := e.report
	if !e.plan.HasBreaks() || !e.Host.IsUp() || ctx.Err() != nil {
		return nil
	}
	policy, err1 := runPolicy(e.Options, e.plan)
	snap, err2 := e.Journal.Outline()
	if err := cmp.Or(err1, err2); err != nil || policy.OnWorse == ignoreWorse {
		return err
	}
	ignored, err := ignoredByOthers(e.Journal, snap, e.Lineage)
	if err != nil {
		return err
	}
	defer e.events.beginActivity(Activity{What: "asking the checks that an earlier run broke"})()
	isOwn := func(lineage string, revision int) bool { return lineage == e.Lineage && revision > e.plan.Revision }
	review, err := reviewBreaks(ctx, e.Journal, e.Host, snap, append(ignored, policy.IgnoredChecks()...), isOwn)
	if err != nil {
		return err
	}
	for lineage, rest := range review.rest {
		e.writer.enqueue(func(tx *state.Tx) error { return storeBreaks(tx, lineage, rest) })
	}
	if len(review.rest) > 0 {
		err = e.writer.commitWithoutSync(noExtraWrite)
	}
	isIdleApply := e.plan.Empty() && e.appliesScroll() && !e.Reboots
	switch {
	case slices.ContainsFunc(review.broken, e.isLeftByRecovery):
		r.Outcome = outcomePartial
	case isIdleApply && e.HasLaterScroll: // a later scroll may be the correction, and otherwise reports the break
		return err
	case isIdleApply && len(review.broken) > 0 && !e.FollowsChanges:
		r.isOnlyStillBroken, r.Outcome = r.Outcome == Settled, outcomePartial
	}
	r.Broken = review.broken
	for i, b := range r.Broken {
		r.Broken[i].IsNewest = b.Name == e.Lineage && b.Revision == e.plan.Revision
	}
	return err
}

func (e *engine) appliesScroll() bool {
	return e.Back == nil && !e.Destroy && e.Lineage != port.UpgradeLineage
}

// isLeftByRecovery reports whether this invocation has recovered or rolled back the run that a break names.
func (e *engine) isLeftByRecovery(b Break) bool {
	recovered, returned := e.report.Recovered, e.overdueRollback
	isRecovered := recovered != nil && b.Name == recovered.Lineage && b.Revision == recovered.Revision
	return isRecovered || (returned != nil && b.Name == returned.Lineage && b.Revision == returned.Revision)
}

// ignoredByOthers returns the patterns of ignore_checks in the applied scrolls, except one.
func ignoredByOthers(j journalReader, snap *state.Snapshot, except string) (patterns []string, err error) {
	applied, err := AppliedChecks(j, snap, "")
	for _, scroll := range applied {
		if scroll.Name != except && len(scroll.Leaves) > 0 { // every leaf inherits the outermost scroll's patterns
			patterns = append(patterns, scroll.Leaves[0].Policy.IgnoredChecks()...)
		}
	}
	return patterns, err
}

// IsOnlyStillBroken reports whether an apply with nothing to do fails only for checks that earlier runs have broken.
func (r *Report) IsOnlyStillBroken() bool { return r.isOnlyStillBroken }

// BrokenText describes Broken for people, or is empty.
func (r *Report) BrokenText(out *plan.Printer) string {
	if len(r.Broken) == 0 {
		return ""
	}
	b := &strings.Builder{}
	b.WriteString(out.Bad("Still broken by an earlier run:") + "\n")
	for _, one := range r.Broken {
		for _, text := range []string{one.Text(), "hint: " + one.Hint} {
			fmt.Fprintf(b, "  %s\n", strings.Join(plan.Lines(text, out.Columns(4)), "\n    "))
		}
	}
	return b.String()
}

// RepeatsNewestBreak reports whether such an apply fails for the newest revision, so that a rollback may follow it.
func (r *Report) RepeatsNewestBreak() bool { return r.isOnlyStillBroken && hasNewestBreak(r.Broken) }

func hasNewestBreak(all []Break) bool {
	return slices.ContainsFunc(all, func(b Break) bool { return b.IsNewest })
}
