package fleet

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"golem/commands/fleet/rollout"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// An overview sums up the hosts' plans, between those plans and the approval prompt.
type overview struct {
	screen   Screen
	hosts    []*hostRun
	targets  []*target
	order    *rollout.Order[*hostRun]
	isHidden bool // the output is quiet, or no text

	willReturn func(*hostRun) bool
}

func newOverview(f *Fleet) overview {
	return overview{screen: f.Screen, hosts: f.hosts, targets: f.targets, order: f.order, willReturn: f.willReturn, isHidden: f.Command.Format != Text || f.Command.Quiet}
}

// showOverview prints a table of the hosts in rollout order, and their hooks.
func (o overview) showOverview(batches [][]*hostRun) error {
	if o.isHidden {
		return nil
	}
	out := o.screen.Printer()
	var err error
	if len(o.targets) > 1 || o.mayReboot() {
		header, rows := o.overviewTable(batches)
		err = errors.Join(out.Table(header, rows, ""), out.Printf("\n"))
	}
	runsHooks := func(h *hostRun) bool { return h.hasPendingPlan() || o.willReturn(h) }
	return errors.Join(err, showHooks(out, filter(o.hosts, runsHooks)))
}

// overviewTable returns one row for each group of hosts with the same batch and plan summary, and one row for the
// unchanged hosts.
func (o overview) overviewTable(batches [][]*hostRun) (header []string, rows [][]string) {
	hasSeveral := slices.ContainsFunc(o.hosts, (*hostRun).hasSeveralScrolls)
	scrollOf := func(t *target) string {
		if !hasSeveral {
			return ""
		}
		return plan.Printable(cmp.Or(t.name(), "-"))
	}
	for i, batch := range batches {
		listed := filter(targetsOf(batch), func(t *target) bool {
			return t.hasFailed() || (t.hostRun.hasPendingPlan() && t.hasPendingPlan())
		})
		for _, g := range groupBy(listed, func(t *target) string {
			return scrollOf(t) + " " + t.rebootLabel() + t.planSummary() + strings.Join(t.upgradedPackages(), " ")
		}) {
			rows = append(rows, []string{fmt.Sprint(i + 1), abbreviateNames(g.targets), scrollOf(g.targets[0]), g.targets[0].rebootLabel(), g.targets[0].planSummary()})
		}
	}
	if idle := filter(o.hosts, func(h *hostRun) bool { return !h.hasPendingPlan() && !h.hasFailed() }); len(idle) > 0 {
		rows = append(rows, []string{"-", abbreviateNames(idle), "-", "no", "no changes"})
	}
	rows = slices.Insert(rows, 0, []string{"BATCH", "HOSTS", "SCROLL", "REBOOT", "PLAN"})
	mayReboot := o.mayReboot()
	for i := range rows {
		if !mayReboot {
			rows[i] = slices.Delete(rows[i], 3, 4)
		}
		if !hasSeveral {
			rows[i] = slices.Delete(rows[i], 2, 3)
		}
		if len(batches) <= 1 {
			rows[i] = rows[i][1:]
		}
	}
	return rows[0], rows[1:]
}

func (o overview) mayReboot() bool {
	return slices.ContainsFunc(o.targets, func(t *target) bool { return t.rebootLabel() != "no" })
}

// rebootLabel returns whether the host's plan includes a reboot: "no", "maybe", "likely" or "yes".
func (t *target) rebootLabel() string {
	switch {
	case !t.hasPendingPlan() || t.firstOutcome.Reboots == nil:
		return "no"
	case t.firstOutcome.Reboots.Certain:
		return "yes"
	case t.firstOutcome.RebootLikely:
		return "likely"
	}
	return "maybe"
}

func (t *target) planSummary() string {
	if t.isPaused() {
		return "paused"
	}
	if !t.hasPendingPlan() {
		return "left out"
	}
	if t.isWaiting() {
		return "waiting for " + plan.Printable(phrases.AndList(t.earlier))
	}
	sum := "changes"
	text := ansi.Strip(string(t.firstOutcome.Stdout))
	if at := strings.LastIndex(text, "\nPlan: "); at >= 0 {
		sentence, _, _ := strings.Cut(text[at+len("\nPlan: "):], ".")
		sum = plan.Printable(strings.Join(strings.Fields(sentence), " "))
	} else if strings.Contains(text, "\nNo changes.") {
		sum = "no changes"
	}
	if packages := t.upgradedPackages(); len(packages) > 0 {
		sum += ": " + plan.Printable(port.SomeNames(slices.Clone(packages)))
	}
	if slices.ContainsFunc(splitSections(text), isIrreversible) {
		sum += "; not all can be undone"
	}
	return sum
}

func (t *target) upgradedPackages() []string {
	if !t.hasPendingPlan() {
		return nil
	}
	return t.firstOutcome.Packages
}

// abbreviateNames lists the first few host names, followed by "and N more".
func abbreviateNames[T onHost](all []T) string {
	const most = 3
	hosts := hostsOf(all)
	if len(hosts) <= most+1 {
		return joinNames(hosts)
	}
	return fmt.Sprintf("%s and %d more", joinNames(hosts[:most]), len(hosts)-most)
}

// showOrder prints, for golem plan, the order and the hooks that an apply would use.
func (o overview) showOrder() error {
	if o.isHidden {
		return nil
	}
	out := o.screen.Printer()
	var err error
	if stages := o.order.Stages(); len(stages) > 1 {
		order := convertEach(stages, abbreviateNames)
		err = errors.Join(out.Say("Order: %s.", strings.Join(order, "; then ")), out.Printf("\n"))
	}
	return errors.Join(err, showHooks(out, filter(o.hosts, func(h *hostRun) bool { return !h.hasFailed() })))
}

// showPauses lists the paused hosts right before the approval prompt. Approving overrides a pause, and the warning in a
// host's plan may have scrolled off the screen.
func (o overview) showPauses() (err error) {
	if len(o.targets) == 1 {
		return nil
	}
	paused := filter(o.targets, func(t *target) bool { return t.hasPendingPlan() && t.firstOutcome.Paused != nil })
	for _, g := range groupBy(paused, func(t *target) string { return t.firstOutcome.Paused.Sentence() }) {
		err = errors.Join(err, o.screen.Printer().Say("On %s, %s", joinNames(g.targets), plan.Printable(g.key)))
	}
	return err
}

func showHooks(out *plan.Printer, hosts []*hostRun) (err error) {
	for _, g := range groupBy(hosts, func(h *hostRun) string {
		var lines strings.Builder
		for _, words := range h.rolloutConfig().Before {
			fmt.Fprintf(&lines, "  before  %s\n", plan.Printable(host.CommandText(words)))
		}
		for _, words := range h.rolloutConfig().After {
			fmt.Fprintf(&lines, "  after   %s\n", plan.Printable(host.CommandText(words)))
		}
		return lines.String()
	}) {
		err = errors.Join(err, out.Say("This machine runs, around the changes of %s:", abbreviateNames(g.targets)), out.Printf("%s\n", g.key))
	}
	return err
}

// splitSections splits a plan's text into its leaves and other parts. Each begins with a line that is not indented.
func splitSections(text string) []string {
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

// maxRepeatedLines is the most lines that a plan section may have and still be repeated in full for each host.
const maxRepeatedLines = 4

// collapseRepeatedSections replaces each long plan section that was already printed for another host with a reference
// to that host. The shown map records each section's first host. Irreversible changes are never collapsed.
func collapseRepeatedSections(text, host string, shown map[string]string) string {
	var folded strings.Builder
	for _, section := range splitSections(text) {
		body := strings.TrimLeft(section, "\n")
		first, isShown := shown[body]
		isLong := strings.Count(strings.TrimRight(body, "\n"), "\n") >= maxRepeatedLines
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
