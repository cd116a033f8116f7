package backup

import (
	"errors"
	"os"

	"golem/reconcilers/backup/dumplog"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/system/stopped"
)

// A Note is a fact about a host's backup that is no failure, with the command to run next, if there is one.
type Note struct{ Text, Next string }

// Notes has the warnings of a booted host's last backup, and describes the last verification. Only root can read those.
func Notes(h *host.Host) (all []Note, err error) {
	if _, err := os.Stat(pending.Program); err != nil || h.UID != 0 {
		return nil, nil // the log outlasts the module
	}
	warnings, warningsErr := LastWarnings()
	for _, warning := range warnings {
		all = append(all, Note{Text: "the last backup warned: " + warning})
	}
	notes, err := dumplog.Store(stopped.BackupStateDir).Notes()
	for _, note := range notes {
		all = append(all, Note(note))
	}
	return all, errors.Join(warningsErr, err)
}
