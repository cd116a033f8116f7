package apply

import (
	"fmt"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/state"
)

// The states of a reboot, in order. It can also end as RolledBack or Failed.
const (
	RebootDue      state.Outcome = "pending"         // the run is done, and the reboot has not been requested yet
	Rebooting      state.Outcome = "rebooting"       // the reboot or the checks after it are under way
	RebootUndoing  state.Outcome = "rolling_back"    // a check failed, and the run is being rolled back
	RebootingAgain state.Outcome = "rebooting_again" // the run was rolled back, and a second reboot follows
	RebootPassed   state.Outcome = "passed"
	RebootDropped  state.Outcome = "not_checked" // another run started before the checks finished
)

// A Reboot describes one use of --reboot, and its result so far.
type Reboot struct {
	At       string        `json:"at"`
	Why      []string      `json:"why"`
	Lineage  string        `json:"lineage"`
	Revision int           `json:"revision,omitempty"` // made by the run before the reboot; 0 if that changed nothing
	Outcome  state.Outcome `json:"outcome"`
	Checks   int           `json:"checks"`   // how many checks of scrolls passed
	Services int           `json:"services"` // how many services were checked
	// Failures are the checks that passed before the reboot and failed after it.
	Failures []string `json:"failures,omitempty"`
	// NotUndone is the reason why the run was not rolled back despite Failures.
	NotUndone string `json:"not_undone,omitempty"`
	// RolledBackAs is the revision that undid the run. StillFailing lists the failures after the second reboot.
	RolledBackAs int      `json:"rolled_back_as,omitempty"`
	StillFailing []string `json:"still_failing,omitempty"`
	// Kernel is the kernel that GRUB should boot, if known. IsTrial is true if GRUB should try it only once.
	Kernel  string `json:"kernel,omitempty"`
	IsTrial bool   `json:"trial,omitempty"`
	// DefaultKernel is the old kernel that GRUB keeps booting while a failed new kernel is still installed, or "".
	DefaultKernel string `json:"default_kernel,omitempty"`
}

// A rebootEntry is a Reboot as the journal stores it, with the state that the Rebooter's next step needs.
type rebootEntry struct {
	Reboot
	Run         int64        `json:"run,omitempty"` // the id of the run that made Revision
	Boot        string       `json:"boot"`          // the boot id before the reboot
	Before      passedChecks `json:"before,omitzero"`
	Ignore      []string     `json:"ignore,omitempty"` // the run's ignore_checks
	WasReported bool         `json:"told,omitempty"`   // a later run has printed the result
	// FailedChecks and StillFailingChecks name the check of each line in Failures and StillFailing.
	FailedChecks       []string `json:"failed_checks,omitempty"`
	StillFailingChecks []string `json:"still_failing_checks,omitempty"`
}

const maxLoggedReboots = 20

// A rebootLog has the newest reboots, oldest first. Only the last one may lack its result.
type rebootLog []*rebootEntry

func readRebootLog(j metaReader) (log rebootLog, err error) {
	err = state.RebootsRow.Load(j, &log)
	return log, err
}

func (log rebootLog) write(tx *state.Tx) error {
	for _, r := range log {
		if r.IsOver() {
			r.Before = passedChecks{}
		}
	}
	return state.RebootsRow.Store(tx, lastN(log, maxLoggedReboots))
}

// unfinished returns the reboot that has no result yet, or nil.
func (log rebootLog) unfinished() *rebootEntry {
	if n := len(log); n > 0 && !log[n-1].IsOver() {
		return log[n-1]
	}
	return nil
}

// isArmed reports whether a systemd unit has been installed to continue the unfinished reboot.
func (log rebootLog) isArmed() bool {
	return log.unfinished() != nil && log.unfinished().Outcome != RebootDue
}

// mayUndo reports whether the unfinished reboot may still roll back its run. boot is the current boot id.
func (log rebootLog) mayUndo(boot string) bool {
	r := log.unfinished()
	return r != nil && r.Run != 0 && (log.isArmed() || r.Boot == boot)
}

// AwaitsReboot reports whether post-reboot checks may still roll back a run. Pruning must wait until they finish.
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

// RebootNews returns the last reboot if it ended with failed checks, and marks it so that it is returned only once.
func RebootNews(j *state.Journal) (*Reboot, error) {
	log, err := readRebootLog(j)
	if err != nil || len(log) == 0 {
		return nil, err
	}
	last := log[len(log)-1]
	if last.WasReported || !last.IsOver() || len(last.Failures) == 0 {
		return nil, nil
	}
	last.WasReported = true
	return &last.Reboot, j.Do(log.write)
}

// A RebootProgress is a host's answer when golem --on polls it during a reboot.
type RebootProgress struct {
	Last *Reboot `json:"Last"` // nil: the host was never rebooted by golem
	// Booted is true if the boot id has changed since the reboot was requested.
	Booted bool `json:"Booted"`
}

// ReadRebootProgress returns the state of the last reboot.
func ReadRebootProgress(j metaReader) (*RebootProgress, error) {
	log, err := readRebootLog(j)
	if err != nil || len(log) == 0 {
		return &RebootProgress{}, err
	}
	last := log[len(log)-1]
	return &RebootProgress{Last: &last.Reboot, Booted: last.Boot != host.BootID()}, nil
}

// IsOver reports whether the reboot has reached a final outcome.
func (r *Reboot) IsOver() bool {
	return slices.Contains([]state.Outcome{RebootPassed, RebootDropped, RolledBack, Failed}, r.Outcome)
}

// Result describes the reboot's outcome or progress for users. Causes lists the failures.
func (r *Reboot) Result() string {
	if r.DefaultKernel != "" {
		return fmt.Sprintf("%s GRUB boots kernel %s %s.", r.outcomeText(), r.DefaultKernel, defaultKernelHint)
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

// Causes lists the failures after the first reboot, and then those after the second.
func (r *Reboot) Causes() []string {
	all := append([]string{}, r.Failures...)
	for _, failure := range r.StillFailing {
		all = append(all, "after the second reboot: "+failure)
	}
	return all
}

// HostFailures returns Result and Causes for HostTable, with each log reduced to the line that explains the failure.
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

// RenameLineage renames a scroll in the journal, and in the log of reboots.
func RenameLineage(j *state.Journal, old, name string) error {
	reboots, err := readRebootLog(j)
	if err != nil {
		return err
	}
	for _, r := range reboots {
		if r.Lineage == old {
			r.Lineage = name
		}
	}
	return j.Do(func(tx *state.Tx) error {
		if err := tx.RenameLineage(old, name); err != nil || len(reboots) == 0 {
			return err
		}
		return reboots.write(tx)
	})
}
