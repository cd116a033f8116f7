package scripts

import (
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// An attribution assigns the file changes of a transaction to packages.
type attribution struct {
	effects []txn.Effect
	// before and after are the packages' file lists before and after the transaction.
	before, after *shipment
	// histories holds the packages that golem installed earlier. Changes made by their dpkg triggers are assigned to them.
	histories map[string]*history
}

// byPackage has the changes of each package.
type byPackage map[string][]watch.Change

// of returns the changes of the packages in group, in log order and without duplicates.
func (by byPackage) of(group map[string]bool) []watch.Change {
	var all []watch.Change
	for resource := range group {
		all = append(all, by[resource]...)
	}
	return inOrderOnce(all)
}

// inOrderOnce sorts changes in log order, and removes duplicates.
func inOrderOnce(all []watch.Change) []watch.Change {
	slices.SortFunc(all, func(a, b watch.Change) int { return a.Number - b.Number })
	return slices.CompactFunc(all, func(a, b watch.Change) bool { return a.Number == b.Number })
}

// sort groups changes by package. It drops changes without an owner: they come from the trigger of an unmanaged package,
// which will regenerate those files.
func (a attribution) sort(changes []watch.Change) byPackage {
	by := byPackage{}
	makers := map[string][]string{} // the packages that created each directory
	for _, c := range changes {
		owners := a.owners(c)
		for _, dir := range host.Ancestors(c.Path) {
			if len(owners) == 0 && !a.isDpkgs(c) {
				owners = makers[dir]
			}
		}
		if c.Before.Type != host.Dir && c.After.Type == host.Dir {
			makers[c.Path] = owners
		}
		for _, resource := range owners {
			by[resource] = append(by[resource], c)
		}
	}
	return by
}

func isAboutDir(c watch.Change) bool { return c.Before.Type == host.Dir || c.After.Type == host.Dir }

// isDpkgs reports whether a change is about a file that dpkg itself restores or removes.
func (a attribution) isDpkgs(c watch.Change) bool {
	return !isAboutDir(c) && (a.before.Has(c.Path) || a.after.Has(c.Path))
}

func (a attribution) owners(c watch.Change) []string {
	shippers := slices.Concat(a.before.Shippers[c.Path], a.after.Shippers[c.Path])
	if c.Author == "" {
		return a.ownersOfDpkgsWork(c, shippers)
	}
	switch author := a.resourceOf(c.Author); {
	case a.isDpkgs(c) && (slices.Contains(shippers, author) || c.After.Type != host.File):
		return nil
	case author != "":
		return []string{author}
	case changeset.IsAccounts(c.Path): // a trigger creates accounts on behalf of a new package
		if i := slices.IndexFunc(a.effects, func(e txn.Effect) bool { return !e.From.Installed() && e.To.Installed() }); i >= 0 {
			return []string{a.effects[i].Resource}
		}
	}
	return nil
}

// ownersOfDpkgsWork returns the packages that own a change made by dpkg itself, not by a script.
func (a attribution) ownersOfDpkgsWork(c watch.Change, shippers []string) []string {
	if len(shippers) == 0 && path.Dir(c.Path) == "/run" {
		if hooked := a.resourceOf(path.Base(c.Path)); hooked != "" { // written by the package's dpkg hook
			return []string{hooked}
		}
	}
	isNewlyShipped := len(shippers) > 0 && !a.before.Has(c.Path)
	switch {
	case isAboutDir(c):
		return slices.Compact(slices.Sorted(slices.Values(shippers)))
	case isNewlyShipped && c.Before.Type != host.Absent && !host.Beneath(c.Path, "/etc"):
		return shippers[:1] // dpkg overwrote a file that was not the package's
	case path.Ext(c.Path) == ".dpkg-old": // the file holds the user's edits
		return a.before.Shippers[strings.TrimSuffix(c.Path, ".dpkg-old")]
	}
	return nil
}

// resourceOf maps a package name from the log of file changes, like "libc6", to its full name, like "libc6:i386".
// It returns "" if golem does not record that package's script changes.
func (a attribution) resourceOf(author string) string {
	isAuthor := func(resource string) bool {
		name, _, _ := strings.Cut(resource, ":")
		return name == author
	}
	if author == byGolem {
		return byGolem
	}
	for _, e := range a.effects {
		if !e.Stays() && isAuthor(e.Resource) {
			return e.Resource
		}
	}
	for _, resource := range slices.Sorted(maps.Keys(a.histories)) {
		if a.histories[resource].Origin && isAuthor(resource) {
			return resource
		}
	}
	return ""
}
