package upgrade

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
)

// This file decides which files a rollback keeps as data, and which it backs up.

// isRemade reports whether a path is maintained by a tool or is disposable, like a cache or a log.
func isRemade(at string) bool {
	const tools = pathclass.ToolNotes | pathclass.ToolOwned | pathclass.ToolWritten
	return tools.Has(at) || pathclass.IsPassing(at) || changeset.IsTable(at)
}

// isProgram reports whether a path is under /usr or /boot, where scripts write only files that they can regenerate.
func isProgram(at string) bool {
	return changeset.Within(at, "/usr", "/boot") && !host.Beneath(at, "/usr/local")
}

// dataDirOf returns the program's data directory that contains a path, like /var/lib/app or /srv/app, or "" if the path
// cannot be data. home is the resolved path of /home.
func dataDirOf(at, home string) string {
	names, depth := strings.Split(at, "/"), 2
	switch {
	case isRemade(at) || isProgram(at) || host.Beneath(at, "/etc"):
		return ""
	case host.Beneath(at, home):
		depth = strings.Count(home, "/") + 2
	case host.Beneath(at, "/usr/local"):
		depth = 4
	case changeset.Within(at, "/var/lib", "/var/spool", "/var/opt", "/var/local"):
		depth = 3
	}
	if len(names) <= depth+1 {
		return ""
	}
	return strings.Join(names[:depth+1], "/")
}

// home returns the real path of /home, which may be a link to another disk.
func (r *restorer) home() string {
	return port.Remember(r.w, "real path of /home", func() string { return dpkg.RealDir(r.w.Host, "/home") })
}

// dataDirs lists the data directories in which scripts changed files. If a program has written to one since, the
// rollback leaves all of it unchanged.
func (r *restorer) dataDirs(set []changeset.Path) (dirs []string) {
	for _, at := range changeset.Names(set) {
		if dir := dataDirOf(at, r.home()); dir != "" && !r.shipped[at] {
			dirs = append(dirs, dir)
		}
	}
	return slices.Compact(dirs)
}

// isData reports whether a file is left unchanged because its directory holds data.
func (r *restorer) isData(p *changeset.Path) bool {
	at := string(p.Path)
	isFile := p.Before.Type == host.File || p.After.Type == host.File
	isAlwaysUndone := r.shipped[at] || changeset.IsUnit(at) || changeset.IsKeys(at)
	return isFile && !isAlwaysUndone && slices.Contains(r.data, dataDirOf(at, r.home()))
}

// A backup is a file that an undo replaces, and that cannot be regenerated.
type backup struct {
	changeset.Path
	why string
}

// generated lists the script-written files that the undo replaces or removes. They need a backup, because one may be a
// key, or hold a user's edit from while the script ran.
func (r *restorer) generated() (all []backup) {
	asShipped, isSaved := map[string]string{}, changeset.Index(r.undo.Foreign)
	for name := range r.back {
		for _, c := range r.status.now.Package(name).Conffiles {
			asShipped[dpkg.RealPath(r.w.Host, c.Path)] = c.MD5
		}
	}
	for _, p := range r.undo.Paths {
		at := string(p.Path)
		losesBytes := p.Before.Type == host.File && p.Before.Size > 0 && !p.Before.SameContent(p.After)
		isDpkgs := slices.Contains([]string{distSuffix, ".ucf-dist", ".dpkg-new", ".dpkg-tmp"}, path.Ext(at))
		isReproducible := r.shipped[at] || isRemade(at) || isProgram(at)
		isKnown := isReproducible || isDpkgs || isSaved[at] != nil
		if !losesBytes || isKnown || r.Back {
			continue
		}
		if sum, err := dpkg.MD5(r.w.Host, at); err != nil || sum != asShipped[at] {
			all = append(all, backup{p, "a script of the upgrade wrote it"})
		}
	}
	return all
}

// newerConffiles lists the conffiles that keep the new version's content, because somebody replaced an edited file with
// it after the upgrade.
func (r *restorer) newerConffiles() (all []port.Remain) {
	changes := changeset.Index(r.undo.Paths)
	for _, p := range r.Packages {
		old := r.status.before.Package(p.Name).Conffiles
		for _, c := range r.status.now.Package(p.Name).Conffiles {
			at := dpkg.RealPath(r.w.Host, c.Path)
			isReplaced := slices.ContainsFunc(old, func(was dpkg.Conffile) bool { return was.Path == c.Path && was.MD5 != c.MD5 })
			if !r.back[p.Name] || !isReplaced || changes[at] != nil {
				continue
			}
			if sum, err := dpkg.MD5(r.w.Host, at); err == nil && sum == c.MD5 {
				all = append(all, port.Remain{Name: c.Path, Why: "it is the file of " + p.Name + " " + p.To + ", which came there after the upgrade"})
			}
		}
	}
	return all
}
