package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A Problem is an issue that needs the user's attention, with a suggested next step.
type Problem struct {
	Kind   ProblemKind `json:"kind"`
	Scroll string      `json:"scroll,omitempty"`
	Text   string      `json:"text"`
	Next   string      `json:"next,omitempty"`

	isOnlyInJSON bool // the text shows a Rollback instead
}

// A ProblemKind is a category of problems.
type ProblemKind string

// The kinds of problems, worst first. NoAnswer through Drift make golem status exit with code 3. With --expect, so do
// NotApplied, Behind and Differs.
const (
	NoAnswer ProblemKind = "no_answer"
	Undo     ProblemKind = "undo"
	Waiting  ProblemKind = "waiting"
	Check    ProblemKind = "check"
	Unit     ProblemKind = "unit"
	Failed   ProblemKind = "failed"
	Drained  ProblemKind = "drained"
	Harm     ProblemKind = "harm"
	Effect   ProblemKind = "effect"
	Drift    ProblemKind = "drift"

	NotApplied ProblemKind = "not_applied"
	Behind     ProblemKind = "behind"
	Differs    ProblemKind = "differs"

	// JSON has these two as Rollback.State, and not as problems.
	MissedRollback ProblemKind = "missed_a_rollback"
	RolledBack     ProblemKind = "rolled_back"

	Confirm   ProblemKind = "confirm"
	Paused    ProblemKind = "paused"
	Clock     ProblemKind = "clock"
	OtherUnit ProblemKind = "host_unit"
	Reboot    ProblemKind = "reboot"
	KeptBack  ProblemKind = "kept_back"
	Upgrade   ProblemKind = "upgrades"
	Note      ProblemKind = "note"
)

var kindsBySeverity = [...]ProblemKind{
	NoAnswer, Undo, Waiting, Check, Unit, Failed, Drained, Harm, Effect, Drift, MissedRollback, NotApplied, Behind, Differs,
	Confirm, Paused, RolledBack, Clock, OtherUnit, Reboot, KeptBack, Upgrade, Note,
}

func (k ProblemKind) rank() int { return slices.Index(kindsBySeverity[:], k) }

func (k ProblemKind) isFailure() bool { return k.rank() <= Drift.rank() }

func (k ProblemKind) isOutdated() bool { return !k.isFailure() && k.rank() <= Differs.rank() }

// label returns the kind's name in text output.
func (k ProblemKind) label() string {
	if k == Effect {
		return "not in effect"
	}
	return plan.Printable(strings.ReplaceAll(string(k), "_", " "))
}

// AddProblem records a problem. scroll is "" if the problem affects the whole host.
func (h *Host) AddProblem(kind ProblemKind, scroll, text, next string) {
	h.Problems = append(h.Problems, Problem{Kind: kind, Scroll: scroll, Text: text, Next: next})
}

// timerUnit is the service that golem's systemd timer starts. Its state is the only evidence of a run that failed
// before a journal existed.
const timerUnit = "golem.service"

// DeriveProblems derives the problems from the other fields, sorts them by severity, and sets OK.
func (h *Host) DeriveProblems() {
	for _, s := range h.Scrolls {
		h.addScrollProblems(s)
	}
	if h.LastUpgrade != nil {
		h.addFailedRun("", *h.LastUpgrade, "golem show --name "+port.UpgradeLineage)
	}
	if h.FailedFirstRun != nil {
		h.addFailedRun("", *h.FailedFirstRun, "")
	}
	for _, u := range h.FailedUnits {
		kind := OtherUnit
		if isOnlyTrace := len(h.Scrolls) == 0 && h.FailedFirstRun == nil; isOnlyTrace && u.Name == timerUnit {
			kind = Failed
		}
		h.addFailedUnits(kind, "", u)
	}
	if h.Paused != nil {
		h.AddProblem(Paused, "", h.Paused.Sentence(), "golem resume")
	}
	if len(h.Reboot) > 0 {
		next := "golem upgrade --reboot"
		if h.LacksApt {
			next = "systemctl reboot"
		}
		h.AddProblem(Reboot, "", strings.Join(h.Reboot, "; "), next)
	}
	if u := h.Upgrades; u != nil && u.Waiting > 0 {
		h.AddProblem(Upgrade, "", u.describe(), "golem upgrade")
	}
	if u := h.Upgrades; u != nil && len(u.KeptBack) > 0 {
		h.AddProblem(KeptBack, "", u.describeKeptBack(), "golem plan --upgrade")
	}
	if h.Busy != nil {
		h.AddProblem(Note, "", "another golem is running, so drift is not known", "")
	}
	isAhead := func(s Scroll) bool { return s.LastRun.At.After(h.Time.Add(time.Minute)) }
	if slices.ContainsFunc(h.Scrolls, isAhead) {
		h.AddProblem(Clock, "", "the last run lies in the future: the host's clock is wrong, or was wrong then", "timedatectl")
	}
	h.sortProblems()
	h.OK = len(h.Problems) == 0 || !h.Problems[0].Kind.isFailure()
}

func (h *Host) sortProblems() {
	slices.SortStableFunc(h.Problems, func(a, b Problem) int { return a.Kind.rank() - b.Kind.rank() })
}

func (h *Host) addScrollProblems(s Scroll) {
	name := " --name " + host.CommandText([]string{s.Name})
	for _, c := range s.FailingChecks {
		h.AddProblem(Check, s.Name, `"`+cmp.Or(c.Description, c.Name)+`" does not hold: `+c.Cause, "golem check"+name)
	}
	h.addFailedUnits(Unit, s.Name, s.FailedUnits...)
	h.addFailedRun(s.Name, s.LastRun, "golem show"+name)
	var keys []string
	for _, d := range s.Drift {
		if d.Description != "" {
			d.Name += " (" + d.Description + ")"
		}
		keys = append(keys, d.Name)
	}
	if len(keys) > 0 {
		h.AddProblem(Drift, s.Name, port.SomeNames(keys)+" changed on the host", "golem plan --drift"+name)
	}
}

// addFailedRun adds a problem if r failed. The suggested next step is r.Hint, or else the given golem show command.
func (h *Host) addFailedRun(scroll string, r Run, show string) {
	if r.Failed {
		h.AddProblem(Failed, scroll, fmt.Sprintf("the last %s failed: %s", r.Command, r.Cause), cmp.Or(r.Hint, show))
	}
}

func (h *Host) addFailedUnits(kind ProblemKind, scroll string, units ...Finding) {
	for _, u := range units {
		cause, _, _ := strings.Cut(u.Cause, "; see journalctl")
		h.AddProblem(kind, scroll, u.Name+": "+cause, host.CommandText([]string{"journalctl", "-e", "-u", u.Name}))
	}
}

func (u UpgradeCounts) describe() string {
	return fmt.Sprintf("%s, %d for security", plan.Count(u.Waiting, "upgrade waits", "upgrades wait"), u.Security)
}

func (u UpgradeCounts) describeKeptBack() string {
	const maxNamed = 3
	text := fmt.Sprintf("%s kept back, %d for security", plan.Count(len(u.KeptBack), "upgrade is", "upgrades are"), u.SecurityKeptBack)
	for _, p := range u.KeptBack[:min(maxNamed, len(u.KeptBack))] {
		text += fmt.Sprintf("; %s stays %s: %s", p.Name, p.Version, p.Reason)
	}
	return text
}

// problemKinds returns the kinds of the problems that affect the scroll or the whole host, worst first.
func (h *Host) problemKinds(scroll string) (kinds []ProblemKind) {
	for _, p := range h.Problems {
		if p.Scroll == scroll || p.Scroll == "" {
			kinds = append(kinds, p.Kind)
		}
	}
	return slices.Compact(kinds)
}
