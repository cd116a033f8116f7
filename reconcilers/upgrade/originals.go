package upgrade

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/port"
	"golem/state"
)

// The files that an upgrade replaced stay in its log, beside the journal. They are not copied into the journal, because
// they can take gigabytes and expire after a few upgrades. The log is kept as long as the upgrade can be rolled back.

// logName returns the name of the log that holds the files replaced by this upgrade or rollback.
func (r *Record) logName(step int64) state.LogName {
	if r.Back {
		return state.StepLog(step)
	}
	return state.UpgradeLog(step)
}

// logToUndo returns the log of the upgrade or rollback to undo. It also supports an earlier release of golem, which used
// another name for an unfinished upgrade's log, and renamed expired logs to "dropped-N"; those are renamed back.
func (r *Record) logToUndo(logs state.Logs, step int64) (state.LogName, error) {
	names, err := logs.Names()
	for _, name := range names {
		rest := strings.TrimPrefix(string(name), string(state.StepFile(step, "dropped-")))
		if number, other := strconv.ParseInt(rest, 10, 64); other == nil {
			err = errors.Join(err, os.Rename(logs.File(name), logs.File(state.UpgradeLog(number))))
		}
	}
	if err != nil {
		return "", fmt.Errorf("move the originals of an upgrade: %w", err)
	}
	if isBegun, err := logs.Verify(state.StepLog(step)); err != nil || isBegun {
		return state.StepLog(step), err
	}
	return r.logName(step), nil
}

// keepExpired keeps upgrades whose logs are deleted off the list of upgrades that can be rolled back. A finished upgrade
// pushes the oldest ones off that list, and undoing it normally puts them back. But their logs may be gone by then,
// as when a reboot fails long after the upgrade.
func keepExpired(logs state.Logs, s *state.Step) error {
	names, err := logs.Names()
	if err != nil || s.Status != state.Done {
		return err
	}
	for i, c := range s.Ledger {
		number, err := strconv.ParseInt(c.Resource, 10, 64)
		isDropped := err == nil && c.Sort == port.UpgradeSort && c.After == nil
		if isDropped && !slices.Contains(names, state.UpgradeLog(number)) {
			s.Ledger[i].Before = nil
		}
	}
	return nil
}

// lostLog returns the error for a finished upgrade whose saved files are lost, as shown by the lack of dpkg's status file.
// Older golem releases did not register these logs in the journal, so no earlier check detects the loss.
func lostLog(logs state.Logs, name state.LogName) error {
	return logs.Explain(name, &state.LogError{File: logs.File(name), Why: "is missing or cut short"})
}
