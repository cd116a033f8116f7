package status

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"golem/plan"
)

// WriteMetrics prints hosts in Prometheus's text format. With labelHosts, each sample has the label "host".
func WriteMetrics(w io.Writer, hosts []*Host, labelHosts bool) error {
	all := &metricFamilies{lines: map[string][]string{}}
	for _, h := range hosts {
		g := gaugeWriter{metricFamilies: all}
		if labelHosts {
			g = g.withLabel("host", h.Name)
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

func (g gaugeWriter) addHost(h *Host) {
	hasAnswered := !h.Time.IsZero()
	g.add("up", "Whether golem could read the host's status.", boolToInt(hasAnswered))
	g.add("ok", "Whether golem status would exit 0.", boolToInt(h.OK))
	if !hasAnswered {
		return
	}
	g.add("status_timestamp_seconds", "When these metrics were made.", h.Time.Unix())
	g.add("paused", "Whether unattended runs are paused.", boolToInt(h.Paused != nil))
	if p := h.Paused; p != nil {
		g.withLabel("by", p.By).withLabel("reason", p.Reason).add("pause_timestamp_seconds", "When the pause began.", p.At.Unix())
	}
	g.add("not_applied", "Whether the host lacks a scroll that it should have.", boolToInt(slices.Contains(h.problemKinds(""), NotApplied)))
	g.add("drained", "Whether a rollout has left the host out of its load balancer.", boolToInt(h.Drained))
	g.add("undo_pending", "Whether a run still has to be undone.", boolToInt(h.PendingUndo))
	g.add("confirmation_pending", "Whether a run waits for golem confirm.", boolToInt(h.Pending != nil))
	g.add("reboot_wanted", "Whether the host wants a reboot.", boolToInt(len(h.Reboot) > 0))
	g.add("host_failed_units", "Failed units that belong to no scroll.", int64(len(h.FailedUnits)))
	if u := h.Upgrades; u != nil {
		g.add("upgrades_waiting", "Packages that golem upgrade would upgrade.", int64(u.Waiting))
		g.add("security_upgrades_waiting", "Waiting upgrades with a security update.", int64(u.Security))
		g.add("security_upgrades_kept_back", "Security updates that an unattended upgrade does not install.", int64(u.SecurityKeptBack))
	}
	if r := h.LastUpgrade; r != nil {
		g.add("last_upgrade_timestamp_seconds", "When golem upgrade last ended.", r.At.Unix())
		g.add("last_upgrade_failed", "Whether the last upgrade failed.", boolToInt(r.Failed))
	}
	for _, s := range h.Scrolls {
		g.withLabel("scroll", s.Name).addScroll(s, h.problemKinds(s.Name))
	}
}

func (g gaugeWriter) addScroll(s Scroll, problems []ProblemKind) {
	g.add("revision", "The number of the newest revision.", int64(s.Revision))
	if !s.AppliedAt.IsZero() {
		g.withLabel("commit", s.Commit).withLabel("by", s.AppliedBy).add("applied_timestamp_seconds", "When the scroll last changed the host.", s.AppliedAt.Unix())
	}
	g.withLabel("commit", s.MatchesCommit).add("matches_commit", "Whether the host has the whole scroll of a commit.", boolToInt(s.MatchesCommit != ""))
	g.add("behind", "Whether another host, or --expect, has a newer commit.", boolToInt(slices.Contains(problems, Behind)))
	g.add("last_run_timestamp_seconds", "When the last run ended, also one with nothing to do.", s.LastRun.At.Unix())
	g.add("last_run_failed", "Whether the last run failed.", boolToInt(s.LastRun.Failed))
	if s.Drift != nil {
		g.add("drifted_glyphs", "Glyphs that changed on the host.", int64(len(s.Drift)))
	}
	g.add("failing_checks", "Checks of the scroll that fail.", int64(len(s.FailingChecks)))
	g.add("failed_units", "Failed units of the scroll.", int64(len(s.FailedUnits)))
}

// metricFamilies groups the output lines by metric, because the format requires a metric's samples to be adjacent.
type metricFamilies struct {
	names []string
	lines map[string][]string
}

// A gaugeWriter adds samples that share a set of labels.
type gaugeWriter struct {
	*metricFamilies
	labels []string
}

// withLabel returns a copy of g with one more label. plan.Printable already escapes newlines and invalid UTF-8, so only
// backslashes and quotes remain to be escaped.
func (g gaugeWriter) withLabel(label, value string) gaugeWriter {
	value = strings.ReplaceAll(strings.ReplaceAll(plan.Printable(value), `\`, `\\`), `"`, `\"`)
	return gaugeWriter{g.metricFamilies, append(slices.Clip(g.labels), label+`="`+value+`"`)}
}

func (g gaugeWriter) add(name, help string, value int64) {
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

func boolToInt(is bool) int64 {
	if is {
		return 1
	}
	return 0
}
