package command

import (
	"context"
	"errors"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// Some package scripts delete data on removal, even without a purge. So golem watches apt while it removes a command's
// packages, and restores that data.

// removePackages removes an undo's packages with apt, and restores any data that their scripts deleted. It returns a
// sentence about that data, or "".
func removePackages(ctx context.Context, w *port.World, store port.Store, m change) (string, error) {
	failure := m.To.packages.remove(ctx, w, func(c host.Command) error { return runRemoval(ctx, w, m.Step, c) })
	undone := changeset.Index(m.To.back.Paths)
	files, err := restoreDeleted(ctx, w, store, m.Step, func(at string) bool { return undone[at] == nil })
	if err = errors.Join(failure, err); err != nil || len(files) == 0 {
		return "", err
	}
	return "a removal script deleted " + port.SomeNames(files) + ", which golem restored", nil
}

// runRemoval runs apt to remove packages. If the host allows tracing system calls, it logs the changes to directories that
// may hold application data, so that deleted data can be restored.
func runRemoval(ctx context.Context, w *port.World, step *state.Step, c host.Command) error {
	if watch.Probe(w.Host) != nil {
		_, err := w.Host.Do(ctx, c)
		return err
	}
	file, err := w.Logs().Begin(state.StepLog(step.ID))
	if err != nil {
		return err
	}
	const noData = pathclass.ToolOwned | pathclass.ToolNotes | pathclass.Cache | pathclass.Log | pathclass.Temp
	skip := append(noData.Paths(), "/etc", "/boot", "/bin", "/sbin", "/lib", "/usr/bin", "/usr/sbin", "/usr/lib", "/usr/share", "/usr/include")
	_, err = watch.Run(ctx, w.Host, c, file, watch.Options{Skip: skip, Author: "DPKG_MAINTSCRIPT_PACKAGE", Strict: true})
	return err
}

// restoreDeleted restores paths that were deleted while apt removed packages. The callback selects the paths to restore.
// Files that the packages shipped are never restored. It returns the regular files that it restored.
func restoreDeleted(ctx context.Context, w *port.World, store port.Store, step *state.Step, stays func(string) bool) (files []string, err error) {
	log, err := watch.Recover(w.Host, w.Logs(), state.StepLog(step.ID))
	if err != nil || len(log.Changes) == 0 {
		return nil, err
	}
	var set []changeset.Path
	for _, c := range log.Changes {
		isDeleted := c.After.Type == host.Absent && !slices.Contains([]host.Type{host.Absent, host.Special}, c.Before.Type)
		isDpkgs := c.Author == "" && (c.Before.Type == host.File || changeset.IsSystem(c.Path))
		if !isDeleted || isDpkgs || !stays(c.Path) {
			continue
		}
		set = append(set, changeset.Path{
			Path: host.Bytes(c.Path), Before: c.Before, After: c.After, Packed: c.Before.Src != nil, Temp: replace.TempNameOf(c.Path),
		})
		if c.Before.Type == host.File {
			files = append(files, c.Path)
		}
	}
	changeset.Sort(set)
	w.Forget()
	return files, changeset.Undo(ctx, w, port.KeeperFor(store, step), set, changeset.Rules{Mode: changeset.Plain})
}
