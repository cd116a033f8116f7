package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func (a *app) checkCommand() *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "run the checks of the applied scrolls now", ArgsUsage: "[PATH]",
		Description: "Tries each check once, and exits 3 if one fails. With PATH, it takes the checks\nof that scroll as it is written now.",
		Flags:       []cli.Flag{jsonFlag()},
		Action:      a.act((*session).checkHealth),
	}
}

// The outcomes of a check.
const (
	checkPassed  = "passed"
	checkFailed  = "failed"
	checkSkipped = "skipped" // it needs a live host
)

// A checkResult is one check of a scroll, as golem check prints it.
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
		for _, leaf := range scroll.Leaves {
			w.Timeout = cmp.Or(leaf.Policy.Timeout, scrolls.BuiltinPolicy.Timeout)
			for _, g := range leaf.Checks {
				r := s.runCheck(ctx, w, g)
				if ctx.Err() != nil {
					return ctx.Err()
				}
				r.Name, r.Leaf = scroll.Name, leaf.Path
				results = append(results, r)
			}
		}
	}
	err = s.tell(s.Bool("json"), "checks", results, func(out *plan.Printer) error { return showChecks(out, results) })
	if err == nil && slices.ContainsFunc(results, func(r checkResult) bool { return r.Outcome == checkFailed }) {
		return exitCode(exitPartial)
	}
	return err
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
		case len(snap.Lineages) == 0:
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
	count := map[string]int{}
	for _, r := range results {
		count[r.Outcome]++
		rows = append(rows, []string{r.Outcome, plan.Printable(r.Name), plan.Printable(r.Leaf), plan.Printable(r.Check)})
	}
	err := out.Table([]string{"OUTCOME", "SCROLL", "LEAF", "CHECK"}, rows, "")
	for _, r := range results {
		if r.Outcome == checkFailed {
			err = errors.Join(err, out.Printf("\n"))
			for line := range strings.SplitSeq(r.Leaf+": "+r.Cause, "\n") { // a unit's log follows its failure
				err = errors.Join(err, out.Say("%s", plan.Printable(line)))
			}
		}
	}
	verdict := out.Good("Passed") + ": " + plan.Count(count[checkPassed], "check", "checks") + "."
	if count[checkFailed] > 0 {
		verdict = out.Bad("Failed") + fmt.Sprintf(": %d of %s.", count[checkFailed], plan.Count(len(results), "check", "checks"))
	}
	if count[checkSkipped] > 0 {
		verdict += fmt.Sprintf(" Skipped on this file tree: %d.", count[checkSkipped])
	}
	return errors.Join(err, out.Printf("\n%s\n", verdict))
}
