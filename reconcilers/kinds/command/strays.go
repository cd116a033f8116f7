package command

import (
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/capture"
	"golem/reconcilers/undo/changeset"
)

// withStrays returns the paths that a command changed, plus the files that systemd and the command's new services
// created later. golem did not record those files, because the command did not create them itself.
func withStrays(w *port.World, held *Held) ([]changeset.Path, error) {
	set := held.paths()
	if held.Since == 0 {
		return set, nil
	}
	own, isShipped := changeset.Index(set), shippedFiles(w)
	files := map[string][]string{} // the created files, grouped by package: if the undo keeps a package, it keeps its services' files, too
	for i := range set {
		if p := &set[i]; p.Made() && p.After.Type == host.File {
			files[p.Package] = append(files[p.Package], string(p.Path))
		}
	}
	// If a unit file only overrides another one, the unit survives the undo and keeps its runtime files.
	overrides := func(file string) bool {
		return slices.ContainsFunc(host.UnitDirs, func(dir string) bool {
			other := path.Join(dir, path.Base(file))
			n, err := w.Look(other)
			isNew := own[other] != nil && own[other].Made()
			return err == nil && n.Type == host.File && !isNew
		})
	}
	var more []changeset.Path
	for _, pkg := range slices.Sorted(maps.Keys(files)) {
		isUpgraded := func(c capture.PackageChange) bool { return c.From != "" && c.Name == strings.Split(pkg, ":")[0] }
		if slices.ContainsFunc(held.Packages, isUpgraded) {
			continue // the package stays, and so do its services
		}
		p := changeset.Program{
			Files: files[pkg], Units: slices.DeleteFunc(changeset.UnitFiles(files[pkg]), overrides), Since: held.Since,
			Explains: func(at string) bool { return own[at] != nil || isShipped(at) },
		}
		p.Name, _, _ = strings.Cut(pkg, ":")
		strays, err := p.Strays(w)
		if err != nil {
			return nil, err
		}
		for _, stray := range strays {
			stray.Package = pkg
			more, own[string(stray.Path)] = append(more, stray), &stray
		}
	}
	if len(more) > 0 {
		set = slices.Concat(set, more)
		changeset.Sort(set)
	}
	return set, nil
}
