package service

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/systemd"
)

// Flush is a part of the port.ResourceType. It runs daemon-reload for each user whose unit files golem has changed, and fails if
// a unit in use can no longer be loaded.
func (userReconciler) Flush(ctx context.Context, w *port.World) error {
	if len(w.Host.UserUnitFiles) == 0 || !w.Host.Systemd() || !w.DirExists(systemd.UserRuntimeDirs) {
		return nil
	}
	defer w.Forget()
	systemd.Invalidate(w)
	names, err := w.Host.ReadDir(systemd.UserRuntimeDirs)
	if err != nil {
		return err
	}
	for _, name := range names {
		uid, noNumber := strconv.Atoi(name)
		if noNumber != nil || (w.Host.UID != 0 && w.Host.UID != uid) {
			continue
		}
		if err := flushUser(ctx, w, uid); err != nil {
			return err
		}
	}
	w.Host.UserUnitFiles = nil
	return nil
}

func flushUser(ctx context.Context, w *port.World, uid int) error {
	if u, err := systemd.Find(ctx, w, systemd.UserUnitOf(uid)); err != nil || !u.Running() {
		return err
	}
	m, err := passwd.ManagerOf(ctx, w, strconv.Itoa(uid))
	if errors.As(err, new(*port.AttrError)) { // its account is gone
		return nil
	}
	if m == nil || err != nil {
		return err
	}
	m.User = w.Host.UserName(uid)
	files := changedFilesOf(w, m)
	if len(files) == 0 {
		return nil
	}
	if err := m.Reread(ctx, w, files...); err != nil || !w.Applying { // a recovery restores the files as they were
		return err
	}
	return checkLoads(ctx, w, m, files, func(id string) bool { return w.Declares(userSort, m.User+"/"+id) != nil })
}

// changedFilesOf returns the unit files that golem has changed since the last Flush, and that a user's systemd reads.
func changedFilesOf(w *port.World, m *systemd.Manager) []string {
	return slices.DeleteFunc(slices.Clone(w.Host.UserUnitFiles), func(p string) bool {
		home, _ := host.UserUnitsHome(p)
		return home != "" && home != m.Home
	})
}
