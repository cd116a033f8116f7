package changeset

import (
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/uses"
)

// Packages describes which of a change set's packages are removed and which stay. The undo of an apt glyph, a captured
// command or an upgrade fills it in, and this file derives the rules for their files.
type Packages struct {
	// Purged lists the packages that are removed with their configuration, and Staying those that stay as they are.
	Purged, Staying map[string]bool
	// KeepsNew makes the undo keep new debconf answers, because they may belong to a newly installed package that stays.
	// KeepsAccounts makes it keep new users and groups, for the same reason.
	KeepsNew, KeepsAccounts bool
	// Dirs lists the directories that packages created. Protected lists data that no purge may remove.
	Dirs      map[string]bool
	Protected []string
	// Successors maps a path that the program created to the packages that were installed later and also ship it.
	Successors map[string][]string
}

// nameOf returns a package's name without its architecture.
func nameOf(resource string) string {
	name, _, _ := strings.Cut(resource, ":")
	return name
}

// GoesWhole reports whether a new file is a purged package's configuration: the package ships it or has a similar name,
// or the file is in a directory that packages created. Such a file is removed whole, because the next installation
// would treat any leftover lines as the complete configuration.
func (k *Packages) GoesWhole(p *Path) bool {
	at := string(p.Path)
	isNewFile := p.Made() && p.After.Type == host.File
	if !isNewFile || !IsSystem(at) || Within(at, k.Protected...) {
		return false
	}
	stem, _, _ := strings.Cut(path.Base(at), ".")
	for resource := range k.Purged {
		if name := nameOf(resource); name == nameOf(p.Package) || strings.HasPrefix(name+"-", stem+"-") {
			return true
		}
	}
	return len(k.Purged) > 0 && slices.ContainsFunc(host.Ancestors(at), func(dir string) bool { return k.Dirs[dir] })
}

// isSuccessors reports whether a package that was installed later also ships p's path. Only directories and files from
// packages count; followPackages handles the files that a command wrote itself.
func (k *Packages) isSuccessors(p *Path) bool {
	return len(k.Successors[string(p.Path)]) > 0 && (p.Package != "" || p.After.Type == host.Dir)
}

// userOf guesses which package, installed later, uses a generated file; "" for none. The package must ship the file's
// directory and have a similar name, as the package agent5 does for /etc/agent. That rules out shared directories,
// like /etc/cron.d.
func (k *Packages) userOf(p *Path) string {
	dir := path.Dir(string(p.Path))
	isGenerated := p.Made() && p.Package == "" && p.After.Type == host.File
	if !isGenerated || len(k.Successors[string(p.Path)]) > 0 || !Within(dir, "/etc", "/var/lib") {
		return ""
	}
	return calledLike(k.Successors[dir], path.Base(dir))
}

// userOfAccount guesses which package, installed later, needs an account: one whose name starts with the account's
// name. It returns "" for none.
func (k *Packages) userOfAccount(name string) string {
	return calledLike(slices.Concat(slices.Collect(maps.Values(k.Successors))...), strings.TrimPrefix(name, "_"))
}

// calledLike returns the alphabetically first package whose name starts with word, or "".
func calledLike(packages []string, word string) string {
	for _, name := range slices.Sorted(slices.Values(packages)) {
		if strings.HasPrefix(name, word) {
			return name
		}
	}
	return ""
}

// keepsEntry reports whether the undo must keep the named user, group, dpkg diversion or debconf answer in a file,
// because a package that stays installed may need it.
func (pl *planner) keepsEntry(file, name string) bool {
	k := &pl.rules.Packages
	switch {
	case IsAccounts(file):
		return k.KeepsAccounts
	case tables[file].lines > 0:
		return pl.keepsPath(dpkg.RealPath(pl.h, name))
	}
	owner, _, _ := strings.Cut(name, "/") // a debconf question's name starts with its package
	mayBeKeptAnswer := k.KeepsNew && host.Beneath(file, "/var/cache/debconf") && !k.Purged[owner]
	return k.Staying[owner] || mayBeKeptAnswer
}

// keepsPath reports whether the undo keeps dpkg's and ucf's entries for a path, like a diversion. It always does if the
// program did not change the path itself, because any package may have added those entries.
func (pl *planner) keepsPath(at string) bool {
	p := pl.own[at]
	return p == nil || pl.rules.Leaves(p)
}

// GeneratedFor returns the paths of a set that no package ships, but that belong to a package which stays. Such a path
// is in the package's directory, links to one of its files, has a similar name, or appears in its installation script.
// shippers maps each shipped path to its package. staying maps each package that stays to its script; if that is "",
// only directories and links count.
func GeneratedFor(set []Path, shippers, staying map[string]string) map[string]bool {
	own, kept := Index(set), map[string]bool{}
	isKept := func(at string) bool {
		_, stays := staying[shippers[at]]
		return stays || kept[at]
	}
	for i := range set { // a directory comes before its contents
		at := string(set[i].Path)
		inKeptDir := slices.ContainsFunc(host.Ancestors(at), func(dir string) bool { return own[dir] != nil && own[dir].Made() && isKept(dir) })
		kept[at] = shippers[at] == "" && (inKeptDir || isNamedBy(&set[i], staying))
	}
	const longestChain = 4
	for range longestChain {
		for _, p := range set {
			if at := string(p.Path); p.After.Type == host.Link && shippers[at] == "" {
				target := LinkTarget(at, p.After)
				kept[at] = kept[at] || isKept(target) || isKept("/usr"+target) // /lib leads to /usr/lib
			}
		}
	}
	return kept
}

// isNamedBy reports whether a path is named after one of the packages in scripts, or appears in its installation script.
func isNamedBy(p *Path, scripts map[string]string) bool {
	at := string(p.Path)
	stem, _, _ := strings.Cut(path.Base(at), ".")
	for resource, script := range scripts {
		isAlike := script != "" && p.Made() && strings.HasPrefix(stem+"-", nameOf(resource)+"-")
		if (isAlike && mayStayForPackage(at)) || ScriptWrites(script, at) {
			return true
		}
	}
	return false
}

// ScriptWrites guesses from the text of a package's installation script whether the script writes a path.
func ScriptWrites(script, at string) bool {
	if script == "" || !mayStayForPackage(at) {
		return false
	}
	isPAMs := strings.Contains(script, "pam-auth-update") && Within(at, "/etc/pam.d", "/var/lib/pam") && pathclass.ToolWritten.Has(at)
	return isPAMs || strings.Contains(script, strings.TrimSuffix(at, ".db")) // a script that mentions /etc/aliases also counts as writing /etc/aliases.db
}

// mayStayForPackage reports whether a path may be kept for one package: it is configuration or state, grants no access,
// and is not shared by all packages.
func mayStayForPackage(at string) bool {
	isShared := IsTable(at) || host.Protected[at] || Within(at, dpkg.Dir)
	return !isShared && !givesRights(at) && Within(at, "/etc", "/var", "/run")
}

// UsesOfPackages finds the dependents, like cron jobs, of the packages being removed and of their generated files. It
// ignores dependents that disappear when the given changes are undone. The time argument is that of the installation.
func UsesOfPackages(
	w *port.World, set []Path, shippers map[string]string, installed dpkg.Inventory, going []string, since int64,
) (map[string][]uses.Use, error) {
	if len(going) == 0 {
		return nil, nil
	}
	files, own := map[string][]string{}, Index(set)
	var generated []*Path
	for _, name := range going {
		files[name] = []string{}
	}
	for at, p := range own {
		if name := shippers[at]; p.Made() && files[name] != nil {
			files[name] = append(files[name], at)
		} else if p.Made() && name == "" && host.Beneath(at, "/etc") {
			generated = append(generated, p)
		}
	}
	for _, name := range going {
		script, err := installed[name].Info().Script(w.Host, "postinst")
		if err != nil {
			return nil, err
		}
		for _, p := range generated {
			if isNamedBy(p, map[string]string{name: script}) {
				files[name] = append(files[name], string(p.Path))
			}
		}
	}
	r := &reverter{h: w.Host, blobs: w.Blobs}
	return uses.OfPackages(w, files, uses.Going{Since: since, After: func(at string) (host.Node, bool) {
		p := own[at]
		if p == nil || p.After.Type == host.Dir {
			return host.Node{}, false
		}
		now, err := Look(w.Host, w.Dirs, at)
		if err != nil || shippers[at] != "" {
			return p.Before, true
		}
		return r.revert(p, now).to, true
	}}), nil
}
