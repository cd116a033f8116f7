package apply

import (
	"fmt"
	"strings"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/state"
)

// This file has the journal's list of reboots.

// The outcomes of a reboot, in the order in which it can have them. RolledBack and Failed are two more last ones.
const (
	RebootDue      state.Outcome = "pending"         // the run is done, and the host has not been told yet
	Rebooting      state.Outcome = "rebooting"       // the checks have not ended
	RebootUndoing  state.Outcome = "rolling_back"    // a check failed
	RebootingAgain state.Outcome = "rebooting_again" // the run is undone
	RebootPassed   state.Outcome = "passed"
	RebootDropped  state.Outcome = "not_checked" // another run came first
)

// A Reboot is one --reboot, with its result as far as that is known.
type Reboot struct {
	At       string        `json:"at"`
	Why      []string      `json:"why"`
	Lineage  string        `json:"lineage"`
	Revision int           `json:"revision,omitempty"` // of the run before it; 0: that changed nothing
	Outcome  state.Outcome `json:"outcome"`
	Checks   int           `json:"checks"`   // of the scrolls, that passed
	Services int           `json:"services"` // that were checked
	// Failures are the checks that passed before the reboot and failed after it.
	Failures []string `json:"failures,omitempty"`
	// NotUndone says why the run stays in spite of them.
	NotUndone string `json:"not_undone,omitempty"`
	// RolledBackAs is the revision that undid the run, and StillFailing what failed after the second reboot.
	RolledBackAs int      `json:"rolled_back_as,omitempty"`
	StillFailing []string `json:"still_failing,omitempty"`
	// Kernel is the kernel that GRUB was to boot, if golem can tell. IsTrial reports that GRUB was to try it only once.
	Kernel  string `json:"kernel,omitempty"`
	IsTrial bool   `json:"trial,omitempty"`
	// DefaultKernel is the old kernel, if that stays GRUB's default because the new one has failed and is still installed.
	DefaultKernel string `json:"default_kernel,omitempty"`
}

// A loggedReboot is a Reboot with what the next step needs.
type loggedReboot struct {
	Reboot
	Run    int64    `json:"run,omitempty"` // of Revision
	Boot   string   `json:"boot"`          // the id of the boot that golem is to end
	Before health   `json:"before,omitzero"`
	Ignore []string `json:"ignore,omitempty"` // the run's ignore_checks
	Told   bool     `json:"told,omitempty"`   // a later run has printed the result
	// FailedChecks and StillFailingChecks name the check of each line in Failures and StillFailing.
	FailedChecks       []string `json:"failed_checks,omitempty"`
	StillFailingChecks []string `json:"still_failing_checks,omitempty"`
}

const keptReboots = 20

// A rebootLog has the newest reboots, oldest first. Only the last one may lack its result.
type rebootLog []*loggedReboot

func readRebootLog(j metaReader) (log rebootLog, err error) {
	err = state.RebootsRow.Load(j, &log)
	return log, err
}

func (log rebootLog) write(tx *state.Tx) error {
	for _, r := range log {
		if r.IsOver() {
			r.Before = health{}
		}
	}
	return state.RebootsRow.Store(tx, lastOf(log, keptReboots))
}

// open returns the reboot that has no result yet; nil for none.
func (log rebootLog) open() *loggedReboot {
	if n := len(log); n > 0 && !log[n-1].IsOver() {
		return log[n-1]
	}
	return nil
}

// isArmed reports whether a unit is to go on with the open reboot.
func (log rebootLog) isArmed() bool { return log.open() != nil && log.open().Outcome != RebootDue }

// mayUndo reports whether the open reboot may still undo its run. boot is the id of this boot.
func (log rebootLog) mayUndo(boot string) bool {
	r := log.open()
	return r != nil && r.Run != 0 && (log.isArmed() || r.Boot == boot)
}

// AwaitsReboot reports whether the checks after a reboot may still undo a run. Until then the journal must keep all of that run.
func AwaitsReboot(j metaReader) (bool, error) {
	log, err := readRebootLog(j)
	return log.mayUndo(host.BootID()), err
}

// Reboots returns the newest reboots, oldest first.
func Reboots(j metaReader) ([]Reboot, error) {
	log, err := readRebootLog(j)
	var all []Reboot
	for _, r := range log {
		all = append(all, r.Reboot)
	}
	return all, err
}

// RebootNews returns the last reboot if a check failed after it, but only at the first call.
func RebootNews(j *state.Journal) (*Reboot, error) {
	log, err := readRebootLog(j)
	if err != nil || len(log) == 0 {
		return nil, err
	}
	last := log[len(log)-1]
	if last.Told || !last.IsOver() || len(last.Failures) == 0 {
		return nil, nil
	}
	last.Told = true
	return &last.Reboot, j.Do(log.write)
}

// A RebootProgress is what golem --on asks a host while it waits for a reboot.
type RebootProgress struct {
	Last *Reboot // nil: the host was never rebooted by golem
	// Booted reports that the host has another boot id than when it was last told to reboot.
	Booted bool
}

// ReadRebootProgress reads how far the last reboot is.
func ReadRebootProgress(j metaReader) (*RebootProgress, error) {
	log, err := readRebootLog(j)
	if err != nil || len(log) == 0 {
		return &RebootProgress{}, err
	}
	last := log[len(log)-1]
	return &RebootProgress{Last: &last.Reboot, Booted: last.Boot != host.BootID()}, nil
}

// IsOver reports whether the reboot has its result.
func (r *Reboot) IsOver() bool {
	return r.Outcome == RebootPassed || r.Outcome == RebootDropped || r.Outcome == RolledBack || r.Outcome == Failed
}

// Result says in whole sentences how the reboot has ended, or how far it is. The failures stand apart.
func (r *Reboot) Result() string {
	if r.DefaultKernel != "" {
		return fmt.Sprintf("%s GRUB boots kernel %s %s.", r.outcomeText(), r.DefaultKernel, howToEndDefault)
	}
	return r.outcomeText()
}

func (r *Reboot) outcomeText() string {
	const failed = "A check failed after the reboot"
	run := fmt.Sprintf("%s@%d", r.Lineage, r.Revision)
	switch r.Outcome {
	case RebootDue:
		return "The reboot has not begun."
	case Rebooting:
		return "The checks after the reboot have not ended."
	case RebootPassed:
		return fmt.Sprintf("After the reboot, %s passed and %s ran.", plan.Count(r.Checks, "check", "checks"), plan.Count(r.Services, "service", "services"))
	case RebootDropped:
		return "Another run came before the checks of the reboot had ended."
	case RebootUndoing:
		if r.NotUndone != "" {
			return fmt.Sprintf("%s, and golem keeps trying to roll back %s: %s.", failed, run, r.NotUndone)
		}
		return fmt.Sprintf("%s, so golem is rolling back %s.", failed, run)
	case Failed:
		return fmt.Sprintf("%s. golem rolled nothing back: %s.", failed, r.NotUndone)
	case RebootingAgain:
		return fmt.Sprintf("%s, so golem rolled back %s and reboots once more.", failed, run)
	}
	text := fmt.Sprintf("%s, so golem rolled back %s and rebooted once more.", failed, run)
	if len(r.StillFailing) > 0 {
		text += " Checks still fail."
	}
	return text
}

// Causes lists what failed after the first reboot, and after the second.
func (r *Reboot) Causes() []string {
	all := append([]string{}, r.Failures...)
	for _, failure := range r.StillFailing {
		all = append(all, "after the second reboot: "+failure)
	}
	return all
}

// HostFailures is Result and Causes for a table of hosts. Of a service's log, it has the line that says why.
func (r *Reboot) HostFailures() []HostFailure {
	all := []HostFailure{{Cause: r.Result()}}
	for _, failure := range r.Causes() {
		cause, log, _ := strings.Cut(failure, "\n  ")
		all = append(all, HostFailure{Cause: strings.TrimSuffix(cause, "; its last lines:"), Point: host.CauseLine(strings.Split(log, "\n  "))})
	}
	return all
}

// Text is Result with the causes below it.
func (r *Reboot) Text() string {
	return strings.Join(append([]string{r.Result()}, r.Causes()...), "\n")
}
