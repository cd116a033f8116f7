package testcmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/commands/internal/command"
	"golem/commands/internal/ui"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls/pattern"
)

// A report is the result of one test. Without --json, it prints each part at once.
type report struct {
	Name      string       `json:"name"`
	Host      string       `json:"host,omitempty"`
	Passed    bool         `json:"passed"`
	Steps     []stepReport `json:"steps"`
	Skipped   []skipped    `json:"skipped"`
	Container string       `json:"container,omitempty"` // set with --keep

	ui         *ui.UI
	hasNetwork bool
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
}

// networkErrors matches the messages of libc, Go, apt, git, curl, wget, pip, npm, nginx and Java on a host without a network.
var networkErrors = pattern.Of(`(?i)network is unreachable|temporary failure (in name resolution|resolving)|(could not|couldn't) resolve|resolve host address|` +
	`lookup \S+( on \S+)?: |name or service not known|EAI_AGAIN|ENETUNREACH|host not found in|UnknownHostException|from versions: none|unable to locate package`)

// failedConnection matches curl's and git's message for an address, which names no cause.
var failedConnection = pattern.Of(`Failed to connect to (\S+) port`)

// lacksNetwork reports whether the output of a failed step shows an attempt to reach another machine.
func lacksNetwork(output string) bool {
	output = strings.Join(strings.Fields(output), " ") // a report wraps its lines
	isRemote := func(match []string) bool {
		return !slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, match[1])
	}
	return networkErrors().MatchString(output) || slices.ContainsFunc(failedConnection().FindAllStringSubmatch(output, -1), isRemote)
}

func newReport(u *ui.UI, v *version) *report {
	r := &report{Name: v.name, Skipped: []skipped{}, ui: u, hasNetwork: v.hasNetwork}
	if v.member != nil {
		r.Host = v.member.Name
	}
	return r
}

func (r *report) title() string {
	return plan.Printable(strings.TrimSuffix(r.Name+" as "+r.Host, " as "))
}

func (r *report) begin() error {
	if r.ui.JSON {
		return nil
	}
	out := r.ui.Printer()
	return out.Printf("%s · %s\n\n", out.Bold("golem test"), r.title())
}

// add records a step, and prints its line. A failed step is followed by its command's report.
func (r *report) add(name string, o outcome, took time.Duration) error {
	s := stepReport{Name: name, Passed: o.Succeeded, Summary: o.summary, Elapsed: took.Round(time.Millisecond).Seconds()}
	if o.Err != nil {
		s.Error, s.Hint = r.ui.Redactor().RedactMessage(o.Err.Error()), r.ui.Redactor().RedactMessage(port.HintOf(o.Err))
	}
	if !s.Passed {
		s.Result, s.NeedsNetwork = o.JSON, !r.hasNetwork && lacksNetwork(o.Text+string(o.JSON)+s.Error)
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
	if s.NeedsNetwork {
		err = errors.Join(err, out.Printf("\n"), out.Say("This step needs a network, and the test has none. Add --network, or leave that part out with: when = !host.test"))
	}
	return err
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
	if err == nil && !allPassed {
		return command.ExitPartial
	}
	return err
}

func (r *report) printVerdict() error {
	out := r.ui.Printer()
	switch last := r.Steps[len(r.Steps)-1]; {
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
