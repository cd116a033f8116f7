package testcmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/commands/command"
	"golem/commands/ui"
	"golem/internal/phrases"
	"golem/plan"
)

// A report is the result of one test. Without --json, it prints each part at once.
type report struct {
	Name      string       `json:"name"`
	Scrolls   []string     `json:"scrolls,omitempty"` // the names in order, if there are several; Name is then the last one
	Host      string       `json:"host,omitempty"`
	Passed    bool         `json:"passed"`
	Steps     []stepReport `json:"steps"`
	Skipped   []skipped    `json:"skipped"`
	Container string       `json:"container,omitempty"` // set with --keep
	LeftOut   bool         `json:"left_out,omitempty"`  // --target and --exclude select nothing in the scroll
	Error     string       `json:"error,omitempty"`     // why the scroll could not be tested
	Hint      string       `json:"hint,omitempty"`

	ui *ui.UI
}

// A stepReport is the result of a step. Only a failed step has the fields from Result on.
type stepReport struct {
	Name         string          `json:"name"`
	Passed       bool            `json:"passed"`
	Summary      string          `json:"summary"`
	Elapsed      float64         `json:"elapsed"`
	Result       json.RawMessage `json:"result,omitempty"` // the JSON of the step's command
	Error        string          `json:"error,omitempty"`
	Hint         string          `json:"hint,omitempty"`
	NeedsNetwork bool            `json:"needs_network,omitempty"`
	Advice       string          `json:"advice,omitempty"` // about a limit of the test that may be the cause
}

func newReport(u *ui.UI, versions []*version) *report {
	v := versions[len(versions)-1]
	r := &report{Name: cmp.Or(v.name, v.path), Steps: []stepReport{}, Skipped: []skipped{}, ui: u}
	if len(versions) > 1 {
		for _, one := range versions {
			r.Scrolls = append(r.Scrolls, cmp.Or(one.name, one.path))
		}
	}
	if v.member != nil {
		r.Host = v.member.Name
	}
	return r
}

func (r *report) title() string {
	return plan.Printable(strings.TrimSuffix(cmp.Or(phrases.AndList(r.Scrolls), r.Name)+" as "+r.Host, " as "))
}

func (r *report) begin() error {
	if r.ui.JSON {
		return nil
	}
	out := r.ui.Printer()
	return out.Printf("%s · %s\n\n", out.Bold("golem test"), r.title())
}

// add records a step, and prints its line. A failed step is followed by its command's report.
func (r *report) add(name string, o outcome, took time.Duration, advice string) error {
	s := stepReport{Name: name, Passed: o.Succeeded, Summary: o.summary, Elapsed: took.Round(time.Millisecond).Seconds()}
	if o.Err != nil {
		s.Error, s.Hint = r.ui.Redactor().RedactMessage(o.Err.Error()), r.ui.Redactor().RedactMessage(phrases.HintOf(o.Err))
	}
	if !s.Passed {
		s.Result, s.Advice, s.NeedsNetwork = o.JSON, advice, advice == networkAdvice
	}
	r.Steps, r.Passed = append(r.Steps, s), s.Passed
	if r.ui.JSON {
		return nil
	}
	const summaryColumn = 26
	out := r.ui.Printer()
	summary := strings.Join(plan.Wrap(plan.Printable(s.Summary), out.Columns(summaryColumn)), "\n"+strings.Repeat(" ", summaryColumn))
	line := fmt.Sprintf("  %-8s  %s  %s\n", name, out.Faint(fmt.Sprintf("%5.1fs", s.Elapsed)), summary)
	if s.Passed {
		return out.Printf("%s%s", out.Good("passed"), line)
	}
	err := out.Printf("%s%s\n%s", out.Bad("failed"), line, strings.TrimLeft(o.Text, "\n"))
	if o.Err != nil {
		r.ui.PrintError(o.Err)
	}
	if strings.Contains(o.Text, "hint: ") || s.Hint != "" {
		err = errors.Join(err, out.Say("%s", out.Faint("A command in a hint is meant for the container, not for this machine.")))
	}
	if advice != "" {
		err = errors.Join(err, out.Printf("\n"), out.Say("%s", advice))
	}
	return err
}

// abandon records and prints why the scroll cannot be tested.
func (r *report) abandon(err error) {
	r.Passed, r.Error = false, r.ui.Redactor().RedactMessage(err.Error())
	r.Hint = r.ui.Redactor().RedactMessage(phrases.HintOf(err))
	if !r.ui.JSON {
		r.ui.PrintError(err)
	}
}

// leaveOut ends the report of a scroll in which --target and --exclude select nothing.
func (r *report) leaveOut() error {
	r.LeftOut = true
	if r.ui.JSON {
		return nil
	}
	return r.ui.Printer().Printf("\n")
}

// finish records and prints the skipped parts, and the commands for a kept container.
func (r *report) finish(all []skipped) error {
	var reasons []string
	names := map[string][]string{}
	for _, s := range all {
		s.Name = r.ui.Redactor().Redact(s.Name)
		if slices.Contains(r.Skipped, s) {
			continue
		}
		if names[s.Reason] == nil {
			reasons = append(reasons, s.Reason)
		}
		r.Skipped, names[s.Reason] = append(r.Skipped, s), append(names[s.Reason], s.Name)
	}
	if r.ui.JSON {
		return nil
	}
	out := r.ui.Printer()
	var b strings.Builder
	if len(reasons) > 0 {
		b.WriteString("\n" + out.Warn("Skipped") + "\n")
	}
	for _, reason := range reasons {
		b.WriteString("  " + out.Faint(reason+":") + "\n")
		for _, name := range names[reason] {
			b.WriteString("    " + strings.Join(plan.Wrap(plan.Printable(name), out.Columns(6)), "\n      ") + "\n")
		}
	}
	if r.Container != "" {
		fmt.Fprintf(&b, "\nThe container still runs. To enter it, and to remove it:\n  podman exec -it %[1]s bash\n  podman rm -f %[1]s\n", r.Container)
	}
	return out.Printf("%s\n", b.String())
}

// conclude prints the verdict on all tests, and returns the command's exit code.
func conclude(u *ui.UI, reports []*report) (err error) {
	allPassed := !slices.ContainsFunc(reports, func(r *report) bool { return !r.Passed })
	if u.JSON {
		err = plan.WriteJSON(u.Stdout, map[string]any{"format_version": plan.FormatVersion, "passed": allPassed, "tests": reports})
	} else {
		for _, r := range reports {
			err = errors.Join(err, r.printVerdict())
		}
	}
	switch {
	case err != nil || allPassed:
		return err
	case slices.ContainsFunc(reports, func(r *report) bool { return !r.Passed && r.Error == "" }):
		return command.ExitPartial
	}
	return command.ExitFailure
}

func (r *report) printVerdict() error {
	out := r.ui.Printer()
	if r.Error != "" {
		return out.Say("%s: %s, because of the error above.", out.Bad("Not tested"), r.title())
	}
	switch last := r.Steps[len(r.Steps)-1]; {
	case r.LeftOut:
		return out.Say("%s: %s, because --target and --exclude select nothing in it.", out.Warn("Skipped"), r.title())
	case r.Passed && len(r.Skipped) == 0:
		return out.Say("%s: %s.", out.Good("Passed"), r.title())
	case r.Passed:
		return out.Say("%s: %s, with %s skipped.", out.Good("Passed"), r.title(), plan.Count(len(r.Skipped), "part", "parts"))
	case r.Container == "":
		return out.Say("%s: %s, at the step %s. To look inside, add --keep.", out.Bad("Failed"), r.title(), last.Name)
	default:
		return out.Say("%s: %s, at the step %s.", out.Bad("Failed"), r.title(), last.Name)
	}
}
