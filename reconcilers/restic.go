package reconcilers

import (
	"context"
	"errors"
	"os"

	"golem/reconcilers/backup"
	"golem/reconcilers/backup/dumplog"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/system/stopped"
)

// Restic runs a command of `golem restic`, like "run". The caller has checked the number of its arguments.
func Restic(ctx context.Context, h *host.Host, version string, args []string, stdin, stdout, stderr *os.File) error {
	return backup.Run(ctx, h, version, args, stdin, stdout, stderr)
}

// A BackupNote is a fact about a host's backup that is no failure, with the command to run next, if there is one.
type BackupNote struct{ Text, Next string }

// BackupNotes has the warnings of a booted host's last backup, and describes the last verification. Only root can read those.
func BackupNotes(h *host.Host) (all []BackupNote, err error) {
	if _, err := os.Stat(pending.Program); err != nil || h.UID != 0 {
		return nil, nil // the log outlasts the module
	}
	warnings, warningsErr := backup.LastWarnings()
	for _, warning := range warnings {
		all = append(all, BackupNote{Text: "the last backup warned: " + warning})
	}
	notes, err := dumplog.Store(stopped.BackupStateDir).Notes()
	for _, note := range notes {
		all = append(all, BackupNote(note))
	}
	return all, errors.Join(warningsErr, err)
}

// PendingSnapshot describes the snapshot whose data waits for its restore on a host, or returns "".
func PendingSnapshot(h *host.Host) string {
	names := pending.Names(h)
	if len(names) == 0 {
		return ""
	}
	return pending.Snapshot(h, names[0])
}

// A HeldMigration is an application's migration that a restore by hand has made due, and that has not run since.
type HeldMigration = backup.HeldMigration

// HeldMigrations lists the held migrations of a host.
func HeldMigrations(h *host.Host) ([]HeldMigration, error) { return backup.HeldMigrations(h) }
