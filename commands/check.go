package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/facts"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func (a *app) checkCommand() *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "run the checks of the applied scrolls now", ArgsUsage: "[PATH]",
		Description: "Tries each check once, and exits 3 if one fails. With PATH, it takes the checks\nof that scroll as it is written now.",
		Flags:       []cli.Flag{jsonFlag(), &cli.BoolFlag{Name: "host", Usage: "add the built-in checks of the host"}},
		Action:      a.act((*session).checkHealth),
	}
}

// The outcomes of a check.
const (
	checkPassed  = "passed"
	checkFailed  = "failed"
	checkSkipped = "skipped" // it needs a live host, or golem could not make it
)

// A checkResult is one check, as golem check prints it. A built-in check has no Name and no Leaf.
type checkResult struct {
	Name    string `json:"name"`
	Leaf    string `json:"leaf"`
	Check   string `json:"check"`
	Outcome string `json:"outcome"`
	Cause   string `json:"cause,omitempty"`
}

func (s *session) checkHealth(ctx context.Context) error {
	applied, err := s.checkedScrolls(ctx)
	if err != nil {
		return err
	}
	w := port.NewWorld(s.host, nil)
	defer w.Close()
	results := []checkResult{}
	for _, scroll := range applied {
		results = append(results, s.runChecks(ctx, w, scroll)...)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if s.Bool("host") {
		builtIn, err := s.checkHost(ctx, w, applied)
		if err != nil {
			return err
		}
		results = append(results, builtIn...)
	}
	err = s.tell(s.Bool("json"), "checks", results, func(out *plan.Printer) error { return showChecks(out, results) })
	if err == nil && slices.ContainsFunc(results, func(r checkResult) bool { return r.Outcome == checkFailed }) {
		return exitCode(exitPartial)
	}
	return err
}

// checkHost makes the built-in checks, except those that the host's policy or a scroll's ignores.
func (s *session) checkHost(ctx context.Context, w *port.World, applied []*scrolls.Scroll) (results []checkResult, err error) {
	if !s.host.Booted {
		return nil, port.WithHint("check --host: a file tree has no built-in checks", "leave out --root or --host")
	}
	ignored, err := s.ignoredChecks(applied)
	if err != nil {
		return nil, err
	}
	passed, failed, unseen := checks.CheckHost(ctx, w, ignored)
	for _, name := range passed {
		results = append(results, checkResult{Check: name, Outcome: checkPassed})
	}
	for _, f := range failed {
		results = append(results, checkResult{Check: f.Check, Outcome: checkFailed, Cause: f.Cause})
	}
	for _, sentence := range unseen {
		results = append(results, checkResult{Check: "built-in", Outcome: checkSkipped, Cause: sentence})
	}
	return results, ctx.Err()
}

// ignoredChecks returns the ignore_checks of the host and of some scrolls.
func (s *session) ignoredChecks(applied []*scrolls.Scroll) ([]string, error) {
	policies, err := scrolls.HostPolicy(s.hostPolicy(), facts.Of(s.host))
	if err != nil {
		return nil, err
	}
	ignored := policies[""].IgnoredChecks()
	for _, scroll := range applied {
		if len(scroll.Leaves) > 0 { // all leaves have the patterns of the outermost scroll
			ignored = append(ignored, scroll.Leaves[0].Policy.IgnoredChecks()...)
		}
	}
	return ignored, nil
}

// runChecks tries each check of a scroll once, until ctx ends.
func (s *session) runChecks(ctx context.Context, w *port.World, scroll *scrolls.Scroll) (results []checkResult) {
	for _, leaf := range scroll.Leaves {
		w.Timeout = cmp.Or(leaf.Policy.Timeout, scrolls.BuiltinPolicy.Timeout)
		for _, g := range leaf.Checks {
			if ctx.Err() != nil {
				return results
			}
			r := s.runCheck(ctx, w, g)
			r.Name, r.Leaf = scroll.Name, leaf.Path
			results = append(results, r)
		}
	}
	return results
}

func (s *session) runCheck(ctx context.Context, w *port.World, g *scrolls.Glyph) checkResult {
	r := checkResult{Check: s.host.Secrets.Redact(checks.Text(g)), Outcome: checkPassed}
	if !checks.CanRun(s.host, g) {
		r.Outcome = checkSkipped
	} else if err := checks.Run(ctx, w, g); err != nil {
		r.Outcome, r.Cause = checkFailed, s.host.Secrets.RedactMessage(err.Error())
	}
	return r
}

// checkedScrolls returns the scroll of the command line, or else the checks that the journal has for each scroll.
func (s *session) checkedScrolls(ctx context.Context) (all []*scrolls.Scroll, err error) {
	var named *scrolls.Scroll
	name := s.String("name")
	if s.Args().Present() {
		if named, err = s.loadToPlan(ctx); err != nil {
			return nil, err
		}
		name = named.Name
	}
	err = s.reading(func(r *state.Reader) error {
		snap, err := r.Snapshot()
		if err != nil {
			return err
		}
		plan.LearnSecrets(&s.host.Secrets, named, snap, nil)
		switch {
		case name != "" && snap.Revision(name) == 0:
			return neverApplied("check", name, snap)
		case len(snap.Lineages) == 0 && !s.Bool("host"):
			return port.WithHint("check: nothing was applied here yet", "golem validate looks for mistakes in a scroll, and golem state check in the journal")
		case named != nil:
			all = append(all, named)
			return nil
		}
		all, err = apply.AppliedChecks(r, snap, name)
		for _, scroll := range all {
			plan.LearnSecrets(&s.host.Secrets, scroll, nil, nil)
		}
		return err
	})
	return all, err
}

func showChecks(out *plan.Printer, results []checkResult) error {
	if len(results) == 0 {
		return out.Say("No applied scroll has a check.")
	}
	var rows [][]string
	count, folded := map[string]int{}, map[string]int{}
	for _, r := range results {
		isBuiltIn := r.Name == ""
		if isBuiltIn && r.Outcome == checkSkipped { // its sentence follows the table
			continue
		}
		count[r.Outcome]++
		family, _, _ := strings.Cut(r.Check, ":")
		isOfUnit := isBuiltIn && (family == "unit" || family == "start")
		if isOfUnit && r.Outcome == checkPassed {
			folded[family]++
			continue
		}
		rows = append(rows, []string{r.Outcome, cmp.Or(plan.Printable(r.Name), "-"), cmp.Or(plan.Printable(r.Leaf), "-"), plan.Printable(r.Check)})
	}
	for _, family := range slices.Sorted(maps.Keys(folded)) {
		rows = append(rows, []string{checkPassed, "-", "-", family + ":NAME, for " + plan.Count(folded[family], "unit", "units")})
	}
	err := out.Table([]string{"OUTCOME", "SCROLL", "LEAF", "CHECK"}, rows, "")
	for _, r := range results {
		if r.Cause != "" {
			err = errors.Join(err, out.Printf("\n"))
			for line := range strings.SplitSeq(cmp.Or(r.Leaf, r.Check)+": "+r.Cause, "\n") { // a unit's log follows its failure
				err = errors.Join(err, out.Say("%s", plan.Printable(line)))
			}
		}
	}
	verdict := out.Good("Passed") + ": " + plan.Count(count[checkPassed], "check", "checks") + "."
	if count[checkFailed] > 0 {
		all := count[checkPassed] + count[checkFailed] + count[checkSkipped]
		verdict = out.Bad("Failed") + fmt.Sprintf(": %d of %s.", count[checkFailed], plan.Count(all, "check", "checks"))
	}
	if count[checkSkipped] > 0 {
		verdict += fmt.Sprintf(" Skipped on this file tree: %d.", count[checkSkipped])
	}
	return errors.Join(err, out.Printf("\n%s\n", verdict))
}
