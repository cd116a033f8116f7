// Package status defines and prints the result of golem status, and manages the status files beside the journal. The
// status command itself inspects the host.
//
// status.go defines the document, and problems.go derives its problems. text.go prints one host, fleet.go several hosts, and
// metrics.go Prometheus metrics. stamp.go stores each scroll's last run and the number of available upgrades, and pause.go stores
// the pause (docs/design/journal.md). drain.go has the journal's record of a drained host. match.go finds the commit that a host
// matches, and compare.go compares it with other hosts or with --expect. rollback.go finds the hosts that made or missed a rollback.
package status

import (
	"time"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/effect"
	"golem/state"
)

// A Host is the status of one host; docs/status.schema.json describes it. Its strings are redacted, but must pass
// through plan.Printable before they are printed.
type Host struct {
	FormatVersion string            `json:"format_version"`
	Name          string            `json:"host"`
	Time          time.Time         `json:"time"` // by the host's clock, like all other times
	OK            bool              `json:"ok"`
	Problems      []Problem         `json:"problems"` // worst first
	Scrolls       []Scroll          `json:"scrolls"`
	FailedUnits   []Finding         `json:"failed_units"` // only units that belong to no scroll
	Upgrades      *UpgradeCounts    `json:"upgrades"`     // nil if apt could not count the available upgrades
	LastUpgrade   *Run              `json:"last_upgrade"`
	Reboot        []string          `json:"reboot"` // the reasons why the host needs a reboot
	Paused        *plan.Pause       `json:"paused"`
	Drained       bool              `json:"drained"`
	PendingUndo   bool              `json:"pending_undo"`
	Pending       *plan.PendingJSON `json:"pending"` // the run that waits to be confirmed
	Busy          *state.Holder     `json:"busy"`
	// NotInEffect lists the services that have not loaded a changed file.
	NotInEffect []effect.Finding `json:"not_in_effect"`
	// FailedFirstRun is a failed apply that matches no applied scroll (see NoScroll). JSON shows it only as a problem.
	FailedFirstRun *Run `json:"-"`
	// LacksApt is true if golem upgrade cannot run on the host.
	LacksApt bool `json:"-"`
}

// A Scroll is the status of one applied scroll.
type Scroll struct {
	Name     string `json:"name"`
	Revision int    `json:"revision"`
	// Commit, AppliedBy and AppliedAt describe the newest run whose changes are still in effect.
	Commit        string    `json:"commit"`
	AppliedBy     string    `json:"applied_by"`
	AppliedAt     time.Time `json:"applied_at,omitzero"`
	LastRun       Run       `json:"last_run"`
	Drift         []Finding `json:"drift"` // nil if drift could not be checked
	Checks        int       `json:"checks"`
	FailingChecks []Finding `json:"failing_checks"`
	FailedUnits   []Finding `json:"failed_units"`
	// MatchesCommit is the commit whose scroll is fully applied, even if applying it changed nothing. It may be empty.
	MatchesCommit string            `json:"matches_commit"`
	Checkouts     []ManagedCheckout `json:"checkouts"`
	Rollback      *Rollback         `json:"rollback,omitempty"`

	Origin     Origin `json:"-"`
	IsAssigned bool   `json:"-"` // the inventory names this scroll for the host

	isStray       bool       // see Host.NameStrays
	isNotCompared bool       // --expect has left the scroll out
	rolledBack    []Releases // of all hosts that have rolled this scroll back
}

// A ManagedCheckout is a working tree that a git glyph manages, with the commit that golem last checked out there.
type ManagedCheckout struct {
	Path   string `json:"path"`
	Commit string `json:"commit"`
}

// A Finding names a drifted glyph, a failing check or a failed systemd unit, with the cause.
type Finding struct {
	Name  string `json:"name"`
	Cause string `json:"cause"`
	// Description is the scroll's own text for a command or check.
	Description string `json:"description,omitempty"`
}

// A Run is the result of one run of golem.
type Run struct {
	At      time.Time     `json:"at,omitzero"`
	Command string        `json:"command"`
	Outcome state.Outcome `json:"outcome"` // the revision's outcome, or Unchanged or Refused
	Failed  bool          `json:"failed"`
	Cause   string        `json:"cause,omitempty"`
	Hint    string        `json:"hint,omitempty"`
}

// The outcomes of a run that made no revision.
const (
	Unchanged state.Outcome = "unchanged"
	Refused   state.Outcome = "failed"
)

// UpgradeCounts counts the packages that golem upgrade would upgrade.
type UpgradeCounts struct {
	Waiting  int `json:"waiting"`
	Security int `json:"security"`
	// KeptBack lists the blocked packages, and the security updates that an unattended upgrade does not install.
	// SecurityKeptBack counts those security updates.
	KeptBack         []port.KeptBack `json:"kept_back,omitempty"`
	SecurityKeptBack int             `json:"security_kept_back"`
}

// NormalizeTime converts t to UTC with whole seconds, as in all JSON output.
func NormalizeTime(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }
