package command

import (
	"context"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/apparmor"
	"golem/reconcilers/undo/changeset"
)

// newProfiles returns the files of AppArmor's profiles that a command wrote. It could not load them from its copy of the host.
func newProfiles(h *host.Host, set []changeset.Path) (files []string) {
	for _, p := range set {
		isWritten := p.After.Type == host.File && !p.Before.SameContent(p.After)
		if isWritten && apparmor.IsProfileFile(string(p.Path)) && apparmor.IsEnabled(h) {
			files = append(files, string(p.Path))
		}
	}
	return files
}

// loadProfiles loads a command's new profiles, as a boot would.
func loadProfiles(ctx context.Context, w *port.World, set []changeset.Path) {
	for _, file := range newProfiles(w.Host, set) {
		apparmor.Load(ctx, w.Host, w.Timeout, file)
	}
}

// reloadProfiles replaces the loaded profiles whose files the undo of a command has restored.
func reloadProfiles(ctx context.Context, w *port.World, set []changeset.Path) {
	for _, p := range set {
		if apparmor.IsLoaded(w.Host, string(p.Path)) {
			apparmor.Load(ctx, w.Host, w.Timeout, string(p.Path))
		}
	}
}
