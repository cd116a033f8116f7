// Package status has the result of golem status, and the files beside the journal that it rests on.
//
// status.go has the document, and problems.go judges it. text.go prints one host, fleet.go many, and metrics.go prints for
// Prometheus. stamp.go keeps each scroll's last run and apt's answer, and pause.go the pause. Package commands looks at the host.
package status

import (
	"time"

	"golem/plan"
	"golem/state"
)

// A Host is how one host is; docs/status.schema.json describes it. Its texts are redacted, but not yet printable.
type Host struct {
	FormatVersion string            `json:"format_version"`
	Name          string            `json:"host"`
	Time          time.Time         `json:"time"` // by the host's clock, like all other times
	OK            bool              `json:"ok"`
	Problems      []Problem         `json:"problems"` // the worst first
	Scrolls       []Scroll          `json:"scrolls"`
	FailedUnits   []Finding         `json:"failed_units"` // that belong to no scroll
	Upgrades      *Upgrades         `json:"upgrades"`     // nil: apt cannot tell
	LastUpgrade   *Run              `json:"last_upgrade"`
	Reboot        []string          `json:"reboot"` // why the host wants one
	Paused        *plan.Pause       `json:"paused"`
	PendingUndo   bool              `json:"pending_undo"`
	Pending       *plan.PendingJSON `json:"pending"` // the run that waits to be confirmed
	Busy          *state.Holder     `json:"busy"`
	// FailedFirstRun is the run of the stamp NoScroll. JSON has it among the problems.
	FailedFirstRun *Run `json:"-"`
}

// A Scroll is how one applied scroll is.
type Scroll struct {
	Name     string `json:"name"`
	Revision int    `json:"revision"`
	// Commit, AppliedBy and AppliedAt are of the newest run whose changes stand.
	Commit        string    `json:"commit"`
	AppliedBy     string    `json:"applied_by"`
	AppliedAt     time.Time `json:"applied_at,omitzero"`
	LastRun       Run       `json:"last_run"`
	Drift         []Finding `json:"drift"` // nil: golem could not look
	Checks        int       `json:"checks"`
	FailingChecks []Finding `json:"failing_checks"`
	FailedUnits   []Finding `json:"failed_units"`
}

// A Finding is a key, check or unit that is not as it should be.
type Finding struct {
	Name  string `json:"name"`
	Cause string `json:"cause"`
}

// A Run is how a run ended.
type Run struct {
	At      time.Time     `json:"at,omitzero"`
	Command string        `json:"command"`
	Outcome state.Outcome `json:"outcome"` // of its revision, or Unchanged, or Refused
	Failed  bool          `json:"failed"`
	Cause   string        `json:"cause,omitempty"`
	Hint    string        `json:"hint,omitempty"`
}

// The outcomes of a run that made no revision.
const (
	Unchanged state.Outcome = "unchanged"
	Refused   state.Outcome = "failed"
)

// Upgrades counts the packages that golem upgrade would upgrade.
type Upgrades struct {
	Waiting  int `json:"waiting"`
	Security int `json:"security"`
}

// Moment returns a time as documents have it.
func Moment(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }
