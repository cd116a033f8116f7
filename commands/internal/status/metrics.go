package status

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"golem/plan"
)

// Metrics prints hosts in Prometheus's text format. With labelHosts, each sample has the label "host".
func Metrics(w io.Writer, hosts []*Host, labelHosts bool) error {
	all := &families{lines: map[string][]string{}}
	for _, h := range hosts {
		g := gauges{families: all}
		if labelHosts {
			g = g.with("host", h.Name)
		}
		g.addHost(h)
	}
	var b strings.Builder
	for _, name := range all.names {
		b.WriteString(strings.Join(all.lines[name], "\n") + "\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func (g gauges) addHost(h *Host) {
	hasAnswered := !h.Time.IsZero()
	g.add("up", "Whether golem could read the host's status.", oneIf(hasAnswered))
	g.add("ok", "Whether golem status would exit 0.", oneIf(h.OK))
	if !hasAnswered {
		return
	}
	g.add("status_timestamp_seconds", "When these metrics were made.", h.Time.Unix())
	g.add("paused", "Whether unattended runs are paused.", oneIf(h.Paused != nil))
	if p := h.Paused; p != nil {
		g.with("by", p.By).with("reason", p.Reason).add("pause_timestamp_seconds", "When the pause began.", p.At.Unix())
	}
	g.add("undo_pending", "Whether a run still has to be undone.", oneIf(h.PendingUndo))
	g.add("confirmation_pending", "Whether a run waits for golem confirm.", oneIf(h.Pending != nil))
	g.add("reboot_wanted", "Whether the host wants a reboot.", oneIf(len(h.Reboot) > 0))
	g.add("host_failed_units", "Failed units that belong to no scroll.", int64(len(h.FailedUnits)))
	if u := h.Upgrades; u != nil {
		g.add("upgrades_waiting", "Packages that golem upgrade would upgrade.", int64(u.Waiting))
		g.add("security_upgrades_waiting", "Waiting upgrades with a security update.", int64(u.Security))
	}
	if r := h.LastUpgrade; r != nil {
		g.add("last_upgrade_timestamp_seconds", "When golem upgrade last ended.", r.At.Unix())
		g.add("last_upgrade_failed", "Whether the last upgrade failed.", oneIf(r.Failed))
	}
	for _, s := range h.Scrolls {
		g.with("scroll", s.Name).addScroll(s)
	}
}

func (g gauges) addScroll(s Scroll) {
	g.add("revision", "The number of the newest revision.", int64(s.Revision))
	if !s.AppliedAt.IsZero() {
		g.with("commit", s.Commit).with("by", s.AppliedBy).add("applied_timestamp_seconds", "When the scroll last changed the host.", s.AppliedAt.Unix())
	}
	g.add("last_run_timestamp_seconds", "When the last run ended, also one with nothing to do.", s.LastRun.At.Unix())
	g.add("last_run_failed", "Whether the last run failed.", oneIf(s.LastRun.Failed))
	if s.Drift != nil {
		g.add("drifted_glyphs", "Glyphs that changed on the host.", int64(len(s.Drift)))
	}
	g.add("failing_checks", "Checks of the scroll that fail.", int64(len(s.FailingChecks)))
	g.add("failed_units", "Failed units of the scroll.", int64(len(s.FailedUnits)))
}

// families has the lines of each metric. The format wants all samples of a metric together.
type families struct {
	names []string
	lines map[string][]string
}

// gauges adds samples that have the same labels.
type gauges struct {
	*families
	labels []string
}

// with adds a label. A printable value is valid UTF-8 without a line break, so only two characters need an escape.
func (g gauges) with(label, value string) gauges {
	value = strings.ReplaceAll(strings.ReplaceAll(plan.Printable(value), `\`, `\\`), `"`, `\"`)
	return gauges{g.families, append(slices.Clip(g.labels), label+`="`+value+`"`)}
}

func (g gauges) add(name, help string, value int64) {
	name = "golem_" + name
	if g.lines[name] == nil {
		g.names = append(g.names, name)
		g.lines[name] = []string{"# HELP " + name + " " + help, "# TYPE " + name + " gauge"}
	}
	sample := name
	if len(g.labels) > 0 {
		sample += "{" + strings.Join(g.labels, ",") + "}"
	}
	g.lines[name] = append(g.lines[name], fmt.Sprint(sample, " ", value))
}

func oneIf(is bool) int64 {
	if is {
		return 1
	}
	return 0
}
