// Package checkcmd implements golem check. golem status and the on_failure hook use its results too.
package checkcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/command"
	"golem/commands/load"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

type options struct{ host bool }

// Command defines golem check.
func Command() *command.Spec {
	var opts options
	return &command.Spec{
		Name: "check", Usage: "run the checks of the applied scrolls now", ArgsUsage: "[PATH]",
		Description: "Runs the checks side by side, and exits 3 if one fails. With PATH, it takes the\nchecks of that scroll as it is written now.",
		Flags:       []cli.Flag{command.JSONFlag(), command.BoolFlag(&opts.host, "host", "add the built-in checks of the host")},
		Prepare: func(env *command.Env) error {
			env.Spec.TakesScroll = env.Args.Present() // without a path, the checks come from the journal
			return nil
		},
		Run: opts.run,
	}
}

// The outcomes of a check.
const (
	Passed  = "passed"
	Failed  = "failed"
	Skipped = "skipped" // the check needs a running host, or could not be run
)

// A Result is the outcome of one check. Name is the scroll's name. Built-in checks have no Name and no Leaf.
type Result struct {
	Name    string `json:"name"`
	Leaf    string `json:"leaf"`
	Check   string `json:"check"`
	Outcome string `json:"outcome"`
	Cause   string `json:"cause,omitempty"`
	// Description, if set, is shown in place of Check.
	Description string `json:"description,omitempty"`

	isInBackup bool // the check is skipped, because it failed while a backup had stopped services
}

func (opts *options) run(ctx context.Context, env *command.Env) error {
	applied, snap, err := opts.scrollsToCheck(ctx, env)
	if err != nil {
		return err
	}
	w := port.NewWorld(env.Host, nil)
	defer w.Close()
	w.SetRecords(snap.Records)
	results := []Result{}
	for _, scroll := range applied {
		results = append(results, RunChecks(ctx, env, w, snap, scroll)...)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if opts.host {
		builtIn, err := runBuiltInChecks(ctx, env, w, applied)
		if err != nil {
			return err
		}
		results = append(results, builtIn...)
	}
	err = env.UI.PrintResult("checks", results, func(out *plan.Printer) error { return printResults(out, results) })
	if err == nil && slices.ContainsFunc(results, func(r Result) bool { return r.Outcome == Failed }) {
		return command.ExitPartial
	}
	return err
}

// runBuiltInChecks runs the host's built-in checks, except those that a policy ignores.
func runBuiltInChecks(ctx context.Context, env *command.Env, w *port.World, applied []*scrolls.Scroll) (results []Result, err error) {
	if !env.Host.Booted {
		return nil, phrases.WithHint("check --host: a file tree has no built-in checks", "leave out --root or --host")
	}
	ignored, err := IgnoredChecks(env, applied)
	if err != nil {
		return nil, err
	}
	passed, failed, unseen := checks.CheckHost(ctx, w, ignored)
	for _, name := range passed {
		results = append(results, Result{Check: name, Outcome: Passed})
	}
	for _, f := range failed {
		results = append(results, Result{Check: f.Check, Outcome: Failed, Cause: f.Cause})
	}
	for _, sentence := range unseen {
		results = append(results, Result{Check: "built-in", Outcome: Skipped, Cause: sentence})
	}
	return results, ctx.Err()
}

// IgnoredChecks returns the ignore_checks patterns of the host and of the given scrolls.
func IgnoredChecks(env *command.Env, applied []*scrolls.Scroll) ([]string, error) {
	policies, err := env.HostPolicies()
	if err != nil {
		return nil, err
	}
	ignored := policies[""].IgnoredChecks()
	for _, scroll := range applied {
		if len(scroll.Leaves) > 0 { // every leaf inherits the outermost scroll's patterns, so one leaf is enough
			ignored = append(ignored, scroll.Leaves[0].Policy.IgnoredChecks()...)
		}
	}
	return ignored, nil
}

// A FailedUnit is a failed systemd unit. Scroll names the scroll that manages it, if any.
type FailedUnit struct{ Name, Cause, Scroll string }

// FailedUnits returns the failed units that no policy ignores. It may return units together with an error.
func FailedUnits(ctx context.Context, env *command.Env, w *port.World, snap *state.Snapshot, applied []*scrolls.Scroll) (units []FailedUnit, err error) {
	ignored, policyErr := IgnoredChecks(env, applied)
	failed, err := checks.FailedUnits(ctx, w, ignored)
	if len(failed) == 0 {
		return units, cmp.Or(err, policyErr)
	}
	owners, ownersErr := unitOwners(ctx, env.Host, snap.Applied)
	inBackup, _ := stopped.ByBackup(env.Host) // a unit that fails as it stops will start again, too
	for _, f := range failed {
		if name := strings.TrimPrefix(f.Check, "unit:"); !slices.Contains(inBackup, name) {
			units = append(units, FailedUnit{Name: name, Cause: f.Cause, Scroll: owners[name]})
		}
	}
	return units, cmp.Or(err, policyErr, ownersErr)
}

// checkGlyphs checks the health of a scroll's applied containers, compose projects and leavers. Each check is named by its key.
func checkGlyphs(ctx context.Context, env *command.Env, w *port.World, snap *state.Snapshot, scroll *scrolls.Scroll) (results []Result) {
	readIgnored := sync.OnceValues(func() ([]string, error) { return IgnoredChecks(env, []*scrolls.Scroll{scroll}) })
	for _, a := range snap.Applied {
		checker := port.TypeOf(a.Sort).Health
		if checker.CheckHealth == nil || a.Lineage != scroll.Name || ctx.Err() != nil {
			continue
		}
		description, hasCheck := "", true
		if checker.DescribeCheck != nil {
			description, hasCheck = checker.DescribeCheck(w, a.Glyph, a.Resource)
		}
		if !hasCheck {
			continue
		}
		r := Result{Name: scroll.Name, Leaf: a.Leaf, Check: string(a.Key), Description: description, Outcome: Passed}
		ignored, err := readIgnored()
		switch {
		case err != nil:
		case checks.IsIgnored(ignored, r.Check):
			continue
		case !env.Host.IsUp():
			r.Outcome = Skipped
		default:
			err = checker.CheckHealth(ctx, w, a.Glyph, a.Resource)
		}
		if err != nil {
			r.Outcome, r.Cause = Failed, env.Host.Secrets.RedactMessage(err.Error(), a.Key)
		}
		results = append(results, r)
	}
	return results
}

// scrollsToCheck returns the scroll named on the command line, or else the applied scrolls with their recorded checks.
func (opts *options) scrollsToCheck(ctx context.Context, env *command.Env) (all []*scrolls.Scroll, snap *state.Snapshot, err error) {
	var named *scrolls.Scroll
	name := env.Global.Name
	if env.Args.Present() {
		if named, err = load.New(env).Load(ctx); err != nil {
			return nil, nil, err
		}
		name = named.Name
	}
	err = env.WithReader(func(r *state.Reader) (err error) {
		if snap, err = r.Snapshot(); err != nil {
			return err
		}
		plan.LearnSecrets(&env.Host.Secrets, named, snap, nil)
		switch {
		case name != "" && snap.Revision(name) == 0:
			return command.NeverAppliedError("check", name, snap)
		case len(snap.Lineages) == 0 && !opts.host:
			return phrases.WithHint("check: nothing was applied here yet", "golem validate looks for mistakes in a scroll, and golem state check in the journal")
		case named != nil:
			all = append(all, named)
			return nil
		}
		all, err = apply.AppliedChecks(r, snap, name)
		for _, scroll := range all {
			plan.LearnSecrets(&env.Host.Secrets, scroll, nil, nil)
		}
		return err
	})
	return all, snap, err
}

func printResults(out *plan.Printer, results []Result) error {
	if len(results) == 0 {
		return out.Say("No applied scroll has a check.")
	}
	var rows [][]string
	count, folded := map[string]int{}, map[string]int{}
	for _, r := range results {
		isBuiltIn := r.Name == ""
		if isBuiltIn && r.Outcome == Skipped { // its cause is printed below the table instead
			continue
		}
		count[r.Outcome]++
		family, _, _ := strings.Cut(r.Check, ":")
		isOfUnit := isBuiltIn && (family == "unit" || family == "start")
		if isOfUnit && r.Outcome == Passed {
			folded[family]++
			continue
		}
		rows = append(rows, []string{r.Outcome, cmp.Or(plan.Printable(r.Name), "-"), cmp.Or(plan.Printable(r.Leaf), "-"), plan.Printable(cmp.Or(r.Description, r.Check))})
	}
	for _, family := range slices.Sorted(maps.Keys(folded)) {
		rows = append(rows, []string{Passed, "-", "-", family + ":NAME, for " + plan.Count(folded[family], "unit", "units")})
	}
	err := out.Table([]string{"OUTCOME", "SCROLL", "LEAF", "CHECK"}, rows, "")
	for _, r := range results {
		if r.Cause != "" {
			err = errors.Join(err, out.Printf("\n"))
			for line := range strings.SplitSeq(cmp.Or(r.Leaf, r.Check)+": "+r.Cause, "\n") { // a cause may include a unit's log
				err = errors.Join(err, out.Say("%s", plan.Printable(line)))
			}
		}
	}
	verdict := out.Good("Passed") + ": " + plan.Count(count[Passed], "check", "checks") + "."
	if count[Failed] > 0 {
		all := count[Passed] + count[Failed] + count[Skipped]
		verdict = out.Bad("Failed") + fmt.Sprintf(": %d of %s.", count[Failed], plan.Count(all, "check", "checks"))
	}
	if slices.ContainsFunc(results, func(r Result) bool { return r.isInBackup }) {
		verdict += fmt.Sprintf(" Skipped during a backup: %d.", count[Skipped])
	} else if count[Skipped] > 0 {
		verdict += fmt.Sprintf(" Skipped on this file tree: %d.", count[Skipped])
	}
	return errors.Join(err, out.Printf("\n%s\n", verdict))
}
