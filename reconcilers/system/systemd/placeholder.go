package systemd

import (
	"context"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// systemd keeps an inactive unit for each name that is referenced but has no file. If that name becomes an alias of a
// running unit, the next reload may mark the running unit as inactive (https://github.com/systemd/systemd/issues/38817).
// So golem first makes the name an alias of a placeholder unit, which absorbs the inactive state.

const placeholderName = "golem-stand-in."

// AddPlaceholders links names to a placeholder unit, so that they can safely become aliases of a running unit. An alias in Dir
// overrides such a link. Call RemovePlaceholders before the step ends, and when it is undone.
func AddPlaceholders(ctx context.Context, w *port.World, aliases []string) error {
	found, err := FindAll(ctx, w, aliases...)
	if err != nil {
		return err
	}
	unknown := slices.DeleteFunc(slices.Clone(aliases), func(alias string) bool { return found[alias].Known() })
	if len(unknown) == 0 {
		return nil
	}
	for _, alias := range unknown {
		file, text := path.Join(runDir, placeholderName+Suffix(alias)), "[Unit]\nDescription=golem's stand-in for an alias\nRefuseManualStart=yes\n"
		if Suffix(alias) == "service" {
			text += "[Service]\nExecStart=/bin/true\n"
		}
		if err := WriteFile(w.Host, file, text); err != nil {
			return err
		}
		link := host.Node{Type: host.Link, Target: host.Bytes(file), UID: host.Any, GID: host.Any}
		if err := RestoreLink(w.Host, Link{path.Join(runDir, alias), link}, nil); err != nil {
			return err
		}
	}
	return RereadFiles(ctx, w)
}

// RemovePlaceholders removes the files and links of AddPlaceholders, even if that was interrupted.
func RemovePlaceholders(w *port.World) error {
	if !w.Host.Systemd() {
		return nil
	}
	names, err := w.Host.ReadDir(runDir)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(strings.TrimPrefix(name, "."), placeholderName) })
	if len(names) == 0 {
		return nil
	}
	defer Invalidate(w)
	links, err := new(cache).readLinks(w.Host)
	if err != nil {
		return err
	}
	for _, l := range links.Select(func(l Link) bool { return strings.HasPrefix(string(l.Node.Target), path.Join(runDir, placeholderName)) }) {
		if err := RemoveLink(w.Host, l); err != nil {
			return err
		}
	}
	for _, name := range names {
		if err := RemoveFile(w.Host, path.Join(runDir, name)); err != nil {
			return err
		}
	}
	return nil
}
