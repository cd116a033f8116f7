package fleet

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// This file has what stands between the hosts' plans and the question.

// showOverview prints a table of the hosts in the order of the rollout, and the commands that run around them.
func (f *Fleet) showOverview(batches [][]*part) error {
	if f.Command.Format != Text || f.Command.Quiet {
		return nil
	}
	out := f.Screen.Printer()
	var err error
	if len(f.parts) > 1 || f.mayReboot() {
		header, rows := f.overview(batches)
		err = errors.Join(out.Table(header, rows, ""), out.Printf("\n"))
	}
	return errors.Join(err, showAround(out, f.those((*part).held)))
}

// overview has a row for the hosts of one batch that have equal plans, and one for those that do not change.
func (f *Fleet) overview(batches [][]*part) (header []string, rows [][]string) {
	for i, batch := range batches {
		for _, g := range groupBy(batch, func(p *part) string { return p.rebootSum() + p.planSum() + strings.Join(p.packages(), " ") }) {
			rows = append(rows, []string{fmt.Sprint(i + 1), someNames(g.parts), g.parts[0].rebootSum(), g.parts[0].planSum()})
		}
	}
	if idle := f.those(func(p *part) bool { return !p.held() && !p.failed() }); len(idle) > 0 {
		rows = append(rows, []string{"-", someNames(idle), "no", "no changes"})
	}
	rows = slices.Insert(rows, 0, []string{"BATCH", "HOSTS", "REBOOT", "PLAN"})
	mayReboot := f.mayReboot()
	for i := range rows {
		if !mayReboot {
			rows[i] = slices.Delete(rows[i], 2, 3)
		}
		if len(batches) <= 1 {
			rows[i] = rows[i][1:]
		}
	}
	return rows[0], rows[1:]
}

func (f *Fleet) mayReboot() bool {
	return slices.ContainsFunc(f.parts, func(p *part) bool { return p.rebootSum() != "no" })
}

// rebootSum says in a word whether a host's plan has a reboot.
func (p *part) rebootSum() string {
	switch {
	case !p.held() || p.first.Reboots == nil:
		return "no"
	case p.first.Reboots.Certain:
		return "yes"
	case p.first.RebootLikely:
		return "likely"
	}
	return "maybe"
}

// planSum says in a few words what a host's plan has.
func (p *part) planSum() string {
	if p.paused() {
		return "paused"
	}
	if !p.held() {
		return "left out"
	}
	sum := "changes"
	text := ansi.Strip(string(p.first.Stdout))
	if at := strings.LastIndex(text, "\nPlan: "); at >= 0 {
		sentence, _, _ := strings.Cut(text[at+len("\nPlan: "):], ".")
		sum = plan.Printable(strings.Join(strings.Fields(sentence), " "))
	} else if strings.Contains(text, "\nNo changes.") {
		sum = "no changes"
	}
	if packages := p.packages(); len(packages) > 0 {
		sum += ": " + plan.Printable(port.SomeNames(slices.Clone(packages)))
	}
	if slices.ContainsFunc(sections(text), isIrreversible) {
		sum += "; not all can be undone"
	}
	return sum
}

// packages lists those that the host's upgrade changes.
func (p *part) packages() []string {
	if !p.held() {
		return nil
	}
	return p.first.Packages
}

// someNames names the first hosts, and counts the others.
func someNames(parts []*part) string {
	const most = 3
	if len(parts) <= most+1 {
		return names(parts)
	}
	return fmt.Sprintf("%s and %d more", names(parts[:most]), len(parts)-most)
}

// showOrder says, below the plans of golem plan, how an apply would go over the hosts.
func (f *Fleet) showOrder() error {
	if f.Command.Format != Text || f.Command.Quiet {
		return nil
	}
	out := f.Screen.Printer()
	var err error
	if stages := f.stages(); len(stages) > 1 {
		order := make([]string, len(stages))
		for i, stage := range stages {
			order[i] = someNames(stage)
		}
		err = errors.Join(out.Say("Order: %s.", strings.Join(order, "; then ")), out.Printf("\n"))
	}
	return errors.Join(err, showAround(out, f.those(func(p *part) bool { return !p.failed() })))
}

// showPauses repeats above the question the pauses that a "yes" would pass. The plans that have them may be far above.
func (f *Fleet) showPauses() (err error) {
	if len(f.parts) == 1 {
		return nil
	}
	paused := f.those(func(p *part) bool { return p.held() && p.first.Paused != nil })
	for _, g := range groupBy(paused, func(p *part) string { return p.first.Paused.Sentence() }) {
		err = errors.Join(err, f.Screen.Printer().Say("On %s, %s", names(g.parts), plan.Printable(g.key)))
	}
	return err
}

// showAround prints the inventory's commands of some hosts.
func showAround(out *plan.Printer, parts []*part) (err error) {
	for _, g := range groupBy(parts, func(p *part) string {
		var lines strings.Builder
		for _, words := range p.rollout().Before {
			fmt.Fprintf(&lines, "  before  %s\n", plan.Printable(host.CommandText(words)))
		}
		for _, words := range p.rollout().After {
			fmt.Fprintf(&lines, "  after   %s\n", plan.Printable(host.CommandText(words)))
		}
		return lines.String()
	}) {
		err = errors.Join(err, out.Say("This machine runs, around the changes of %s:", someNames(g.parts)), out.Printf("%s\n", g.key))
	}
	return err
}

// sections splits a plan's text into its leaves and other parts. Each begins with a line that is not indented.
func sections(text string) []string {
	var all []string
	for paragraph := range strings.SplitAfterSeq(text, "\n\n") {
		if len(all) > 0 && strings.HasPrefix(paragraph, " ") {
			all[len(all)-1] += paragraph
		} else {
			all = append(all, paragraph)
		}
	}
	return all
}

func isIrreversible(section string) bool {
	title, _, _ := strings.Cut(strings.TrimLeft(section, "\n"), "\n")
	return strings.Contains(title, "Cannot be undone")
}

// shortSection is the most lines of a section that is repeated for each host.
const shortSection = 4

// foldShown replaces the long sections of a plan that an earlier plan has by their titles. shown has the first host of each.
// What cannot be undone is never folded.
func foldShown(text, host string, shown map[string]string) string {
	var folded strings.Builder
	for _, section := range sections(text) {
		body := strings.TrimLeft(section, "\n")
		first, isShown := shown[body]
		isLong := strings.Count(strings.TrimRight(body, "\n"), "\n") >= shortSection
		switch {
		case !isShown:
			shown[body] = host
		case first != host && isLong && !isIrreversible(body):
			title, _, _ := strings.Cut(body, "\n")
			section = strings.TrimSuffix(section, body) + title + "\n  the same as on " + first + "\n\n"
		}
		folded.WriteString(section)
	}
	return folded.String()
}
