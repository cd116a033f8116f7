package command

import (
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
)

// A package that somebody installs later may ship files that a command created. For example, a program's Debian package
// replaces the copy from an install script. Undoing the command keeps the files that such a successor ships and uses.

// findSuccessors maps each path that a command created to the packages that now ship it, except the command's own
// packages. It only reads dpkg's lists if dpkg has run since the command's first run.
func findSuccessors(w *port.World, held *Held) (map[string][]string, error) {
	own, shippers := changeset.Index(held.paths()), map[string][]string{}
	status, err := changeset.Look(w.Host, w.Dirs, dpkg.StatusFile)
	if err != nil || status.Type != host.File || status.Mtime < held.Since {
		return shippers, err
	}
	if p := own[dpkg.StatusFile]; p != nil && !held.DpkgWorked && status.SameContent(p.After) {
		return shippers, nil
	}
	installed, err := dpkg.ReadInventory(w.Host)
	if err != nil {
		return nil, err
	}
	for _, c := range held.Packages {
		if c.From == "" {
			delete(installed, c.Name)
		}
	}
	shipped, err := installed.ReadShipment(w.Host)
	for at, p := range own {
		if p.Made() && shipped.Has(at) {
			shippers[at] = shipped.Shippers[at]
		}
	}
	return shippers, err
}

// replacerOf returns an installed package whose Replaces field matches the given, removed package. It returns "" if none does.
func replacerOf(installed dpkg.Inventory, gone dpkg.Change) string {
	old := &dpkg.Package{Name: gone.Name, State: dpkg.InstalledState(gone.To)}
	for _, name := range slices.Sorted(maps.Keys(installed)) {
		if slices.ContainsFunc(installed[name].Replaces, old.Satisfies) {
			return name
		}
	}
	return ""
}
