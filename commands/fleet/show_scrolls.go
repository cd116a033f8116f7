package fleet

import (
	"cmp"
	"slices"
	"strings"

	"golem/apply"
	"golem/internal/phrases"
	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

// This file explains the runs of hosts with several scrolls, and the inventory's choices for each host.

// InventoryNotes returns the notes of scrolls.Inventory.Notes, each once, with the names of its hosts.
func InventoryNotes(inventory *scrolls.Inventory, hosts []*Host, usesTheirScrolls bool) []string {
	var notes []string
	hostsWith := map[string][]*hostRun{}
	for _, h := range hosts {
		for _, note := range inventory.Notes(h.InventoryEntry, usesTheirScrolls) {
			if hostsWith[note] == nil {
				notes = append(notes, note)
			}
			hostsWith[note] = append(hostsWith[note], &hostRun{Host: h})
		}
	}
	return convertEach(notes, func(note string) string { return "Note: on " + abbreviateNames(hostsWith[note]) + ", " + note })
}

// WaitingText continues a sentence like "On web1, " about a scroll that cannot be planned yet.
func WaitingText(scroll string, earlier []string, reason string) string {
	return "the scroll " + scroll + " is waiting for " + phrases.AndList(earlier) + ", because it cannot be planned yet: " + strings.TrimSuffix(reason, ".") + "."
}

// UnsavedText is like WaitingText, for a scroll that a plan file lists without a plan.
func UnsavedText(scroll string, earlier []string) string {
	return "the saved plan lacks the scroll " + scroll + ", which was waiting for " + phrases.AndList(earlier) + "."
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.Replace(text, ":\n", ": ", 1), "\n")
	return line
}

// KeepOnly limits the run to the hosts that have the scroll of --name, and names the others in a note.
func (f *Fleet) KeepOnly(kept []*Host) {
	asTargets := func(hosts []*Host) []*target {
		return convertEach(hosts, func(h *Host) *target { return &target{hostRun: &hostRun{Host: h}} })
	}
	if skipped := filter(f.Hosts, func(h *Host) bool { return !slices.Contains(kept, h) }); len(skipped) > 0 {
		f.Notes = append(f.Notes, "These hosts have no scroll "+f.Command.Name+" in the inventory, so golem skips them: "+abbreviateNames(asTargets(skipped))+".")
		f.Hosts, f.HostFlags = kept, f.hostFlagsFor(asTargets(kept))
	}
}

// scrollLabel returns the function that names a target's scroll in the output. That returns "" if no host has several scrolls.
func (f *Fleet) scrollLabel() func(*target) string {
	if !slices.ContainsFunc(f.hosts, (*hostRun).hasSeveralScrolls) {
		return func(*target) string { return "" }
	}
	return (*target).name
}

// noteScrolls adds to f.notes the caller's notes, and the scrolls that wait for others.
func (f *Fleet) noteScrolls() {
	if !f.Command.Quiet {
		f.notes = append(f.notes, f.Notes...)
		f.noteStrays()
	}
	for _, g := range groupBy(filter(f.targets, (*target).isWaiting), func(t *target) string {
		if t.saved != nil {
			return UnsavedText(t.name(), t.earlier)
		}
		return WaitingText(t.name(), t.earlier, t.firstOutcome.WaitsBecause)
	}) {
		f.notes = append(f.notes, "On "+abbreviateNames(g.targets)+", "+g.key)
	}
}

// skippedScrolls says which scrolls a host has skipped, although it took part in the run.
func skippedScrolls(hosts []*hostRun) []string {
	groups := groupBy(hosts, func(h *hostRun) string {
		names := phrases.AndList(convertEach(filter(h.targets(), (*target).wasSkipped), (*target).name))
		failed := filter(h.targets(), func(t *target) bool { return t.stopsRollout() && t.exitCode() != exitInterrupted })
		switch {
		case names == "" || h.cannotBePlanned():
			return ""
		case len(failed) > 0:
			return "golem skipped " + names + ", because " + cmp.Or(failed[0].name(), failed[0].scrollPath) + " failed."
		case h.sequence.IsSaved && h.hasTarget((*target).isWaiting) && !h.hasPendingPlan():
			return "golem skipped " + names + ", because the saved plan was made while a scroll was waiting. Make a new plan."
		}
		return ""
	})
	return convertEach(groups, func(g *group[*hostRun]) string { return "On " + joinNames(g.targets) + ", " + plan.Printable(g.key) })
}

// combineScrolls returns the entry of a host with several scrolls, given those of its targets.
func combineScrolls(h *hostRun, entries []hostJSON) hostJSON {
	all := hostJSON{HostRun: apply.HostRun{File: h.Name, Host: h.Name, Failures: []apply.HostFailure{}}, Scrolls: entries}
	worst := entries[0]
	for _, e := range entries {
		all.Changes, all.Elapsed = all.Changes+e.Changes, all.Elapsed+e.Elapsed
		all.Failures, all.Worse, all.Paused = append(all.Failures, e.Failures...), append(all.Worse, e.Worse...), cmp.Or(all.Paused, e.Paused)
		if e.severity() > worst.severity() {
			worst = e
		}
	}
	all.Outcome, all.ExitCode = worst.Outcome, worst.ExitCode
	changedNothing := []state.Outcome{apply.Skipped, apply.RolledBack, outcomeFailed, outcomeLocked, outcomeStale, outcomeNotReached}
	if h.keepsChanges() && slices.Contains(changedNothing, worst.Outcome) {
		all.Outcome, all.ExitCode = "partial", exitPartial
	}
	return all
}

// severity ranks the entries of one host's scrolls. The highest speaks for the host.
func (e hostJSON) severity() int {
	switch {
	case e.Outcome == apply.Settled, e.Outcome == outcomePlanned:
		return min(e.ExitCode, 1)
	case e.Outcome == apply.Skipped:
		return 2
	case e.Outcome == apply.RolledBack && e.ExitCode == exitOK: // for the sake of another scroll or host
		return 3
	}
	return 4
}
