package uses

import (
	"cmp"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/unitfiles"
	"golem/state"
)

// catalogs are configuration files that list paths, but keep working if one is missing. A mention there is not a use.
var catalogs = []string{
	"/etc/shells", "/etc/mailcap", "/etc/passwd", "/etc/sudoers", "/etc/sudoers.d", "/etc/apparmor.d", "/etc/selinux", "/etc/audit", "/etc/ssl/certs",
	"/etc/.etckeeper", "/etc/golem", host.Fstab,
}

// OfPackages returns the uses of each package that golem plans to remove. files lists the resolved paths that each
// package ships or generated. The caller handles dependencies between packages.
func OfPackages(w *port.World, files map[string][]string, going Going) map[string][]Use {
	owners := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		for _, at := range files[name] {
			owners[at] = name
		}
	}
	addAlternatives(w.Host, owners)
	f := newFinder(w, going, func(at string) bool { return owners[at] != "" })
	all := map[string][]Use{}
	for name := range files {
		if used := declared(w, port.PackageSort, name); used != nil {
			all[name] = used
		}
	}
	f.find(func(at string, u Use) {
		if host.Beneath(at, "/var") || pathclass.IsPassing(at) || f.lstat(at).Type == host.Dir {
			return
		}
		all[owners[at]] = addUse(all[owners[at]], u)
		if name := strings.TrimPrefix(at, "/usr/bin/"); files[name] != nil { // python3-minimal ships /usr/bin/python3, but the use also counts for python3
			all[name] = addUse(all[name], u)
		}
	})
	for name, own := range files {
		for _, at := range f.addedDropIns(name, own) {
			all[name] = addUse(all[name], Use{Way: Configured, Who: host.Quoted(at), Why: host.Quoted(at) + " configures it"})
		}
	}
	return all
}

// addAlternatives extends owners, which maps each path being removed to its package. It adds an update-alternatives
// link, like /usr/bin/php, if all of the link's possible targets are being removed. The link gets the last target's
// package.
func addAlternatives(h *host.Host, owners map[string]string) {
	all, _ := dpkg.ReadAlternatives(h) // alternatives that cannot be read count as unused, like any unreadable file
	ownerOf := func(choice string) string { return owners[dpkg.RealPath(h, choice)] }
	for _, a := range all {
		if len(a.Choices) > 0 && !slices.ContainsFunc(a.Choices, func(choice string) bool { return ownerOf(choice) == "" }) {
			owners[a.Links[0]] = ownerOf(a.Choices[len(a.Choices)-1])
		}
	}
}

// OfPaths returns the uses of the given resolved paths and their contents. It ignores temporary files.
func OfPaths(w *port.World, paths []string, going Going) (all []Use) {
	newFinder(w, going, func(at string) bool { return within(at, paths) && !pathclass.Temp.Has(at) }).find(func(_ string, u Use) { all = addUse(all, u) })
	return all
}

func within(at string, tops []string) bool {
	return slices.ContainsFunc(tops, func(top string) bool { return at == top || host.Beneath(at, top) })
}

// addUse appends u, unless all already lists the same dependent.
func addUse(all []Use, u Use) []Use {
	if slices.ContainsFunc(all, func(other Use) bool { return other.Who == u.Who }) {
		return all
	}
	return append(all, u)
}

// A finder searches the host for references to the paths that isWanted selects.
type finder struct {
	*view
	isWanted func(at string) bool
	found    func(at string, u Use)
	// hits caches, for each path that a file mentions, the paths being removed that it leads to or through. seen has the
	// configuration files already read.
	hits map[string][]string
	seen map[string]bool
	// scripts lists the shell scripts already searched for each unit or crontab. The field script names the current one,
	// for messages.
	scripts map[string][]string
	script  string
	// isOldJob is true if the unit or cron job being read, and the scripts that led here, all predate the resource to
	// remove. isMuted suppresses all results.
	isOldJob, isMuted bool
}

func newFinder(w *port.World, going Going, isWanted func(string) bool) *finder {
	has := going.Has
	going.Has = func(at string) bool { return isWanted(at) || isRemovedLater(w, at) || (has != nil && has(at)) }
	return &finder{view: newView(w, going), isWanted: isWanted, hits: map[string][]string{}, seen: map[string]bool{}, scripts: map[string][]string{}}
}

// isRemovedLater reports whether a path holds the content of a glyph, or the unit of a process, that this run will remove later.
func isRemovedLater(w *port.World, at string) bool {
	record := w.Record(port.PathSort, at)
	if record == nil && path.Dir(at) == ownUnitDir {
		record = w.Record("process", strings.TrimSuffix(path.Base(at), ".service"))
	}
	return record != nil && slices.ContainsFunc(record.Layers, func(l state.Layer) bool {
		isWhole := claims.OfGlyph(l.Glyph).Content || record.Sort == "process"
		return isWhole && l.Changed && !w.Needed(port.ResourceName(record.Sort, record.Resource))
	})
}

// find searches jobs, configuration, login shells and processes, and calls found for each use of a wanted path.
func (f *finder) find(found func(at string, u Use)) {
	f.found = found
	for _, at := range f.filesSince(0, "/etc", crontabsDir, "/usr/local/etc", "/usr/local/lib/systemd/system") {
		isIgnored := within(at, catalogs) || within(at, f.w.Host.OwnFiles)
		if !isIgnored && !f.inJob(at) && f.isWrittenSince(at) {
			f.inConfiguration(at)
		}
	}
	f.inUserUnits()
	f.inFstab()
	f.inShells()
	f.inProcesses()
}

// checkPath reports the use u if name resolves to, or through, one of the paths being searched for.
func (f *finder) checkPath(u Use, verb, name string) {
	if !path.IsAbs(name) || f.isMuted {
		return
	}
	if _, known := f.hits[name]; !known {
		links, end := f.resolve(name)
		links = slices.DeleteFunc(links, func(link string) bool { return path.Dir(link) == "/" }) // ignore links like /bin, which many packages list among their files
		f.hits[name] = slices.DeleteFunc(append(links, end), func(at string) bool { return !f.isWanted(at) })
	}
	u.Why = u.Who + " " + verb + " " + host.Quoted(name)
	if f.script != "" && f.script != u.Who {
		u.Why += " in " + f.script
	}
	for _, at := range f.hits[name] {
		f.found(at, u)
	}
}

func (f *finder) inUnit(at string) {
	unit := f.unitOf(at)
	if unit == "" {
		return
	}
	f.inUnitText(Use{Way: Named, Who: host.Quoted(unit), Unit: unit}, f.read(at))
}

func (f *finder) inUnitText(u Use, text string) {
	for line := range settings(text) {
		switch key, value, _ := strings.Cut(line, "="); {
		case strings.HasPrefix(key, "Exec"):
			f.inCommand(u, strings.TrimLeft(value, " "+unitfiles.ExecPrefixes))
		case key != "Description" && key != "Documentation":
			for _, word := range words(value) {
				f.checkPath(u, "names", word)
			}
		}
	}
}

// inConfiguration searches a configuration file, and the files that it includes, for mentions of the paths being
// removed.
func (f *finder) inConfiguration(at string) {
	if f.seen[at] {
		return
	}
	f.seen[at] = true
	u := Use{Way: Named, Who: host.Quoted(at), File: at}
	for line := range settings(strings.TrimPrefix(f.read(at), "#!")) {
		line, _, _ = strings.Cut(line, " #")
		all := words(line)
		for i, word := range all {
			f.checkPath(u, "names", word)
			if i == 0 || !strings.EqualFold(strings.TrimLeft(all[i-1], "@."), "include") {
				continue
			}
			for _, dir := range append(host.Ancestors(at), "/") { // try each parent directory, because programs resolve relative names differently
				if included := path.Join(dir, word); host.Beneath(included, "/etc") {
					f.checkPath(u, "includes", included)
					f.inConfiguration(included)
				}
			}
		}
	}
}

func (f *finder) inFstab() {
	for _, entry := range f.fstab() {
		source, target := entry.Source, entry.Target
		if f.w.Record(port.MountSort, target) != nil && f.w.Declares(port.MountSort, target) == nil {
			continue // the line is removed with its glyph
		}
		u := Use{Way: Named, Who: "the line for " + host.Quoted(target) + " in " + host.Fstab, File: host.Fstab}
		for _, name := range []string{source, path.Dir(target), "/sbin/mount." + entry.Type} {
			f.checkPath(u, "needs", name)
		}
	}
}

func (f *finder) inShells() {
	for line := range settings(f.read(passwd.PasswdFile)) {
		user := passwd.Field(line, 0)
		shell := f.shellOf(user, passwd.Field(line, passwd.PasswdShell))
		f.checkPath(Use{Way: Named, Who: "user " + host.Quoted(user), File: shell}, "has the shell", shell)
	}
}

// shellOf returns a user's login shell after the run. It returns "" if the run removes the user, or undoes the glyph
// that set the shell.
func (f *finder) shellOf(user, shell string) string {
	if g := f.w.Declares(port.UserSort, user); g != nil {
		shell = cmp.Or(port.Str(g.Attrs, "shell"), shell)
	} else if record := f.w.Record(port.UserSort, user); record != nil {
		if slices.ContainsFunc(record.Layers, func(l state.Layer) bool { return l.Changed && l.Glyph.Attrs["shell"] == shell }) {
			return ""
		}
	}
	for _, t := range f.w.Earlier {
		if t.Sort == port.UserSort && t.Resource == user && len(t.Changes) > 0 {
			shell, _ = port.Fields(t.Changes[0].After)["shell"].(string)
		}
	}
	return shell
}

// inProcesses finds running processes whose executable or libraries are being removed. It skips packaged services,
// because apt already knows their dependencies. It needs systemd to recognize them, and does nothing without it.
func (f *finder) inProcesses() {
	if !f.w.Host.Systemd() {
		return
	}
	for _, p := range f.processes() {
		u, file := Use{Way: Running, Who: processName(p)}, ""
		if !slices.Contains([]string{"", "cron.service", "crond.service", "ssh.service", "sshd.service"}, p.Unit) {
			u.Who, u.Unit, file = host.Quoted(p.Unit), p.Unit, f.unitFile(p.Unit)
		}
		program, err := os.Readlink(f.procFile(p, "exe"))
		if err != nil || p.PID == os.Getpid() || isPackaged(file) {
			continue
		}
		program = strings.TrimSuffix(program, " (deleted)")
		f.checkPath(u, "runs", program)
		if file == "" && isPackaged(program) {
			continue
		}
		mapped, _ := os.ReadFile(f.procFile(p, "maps")) // a process that has ended uses nothing
		for line := range strings.Lines(string(mapped)) {
			_, library, _ := strings.Cut(strings.TrimSuffix(strings.TrimSpace(line), " (deleted)"), "/")
			isPlugin := strings.Contains(library, "/libnss_") || strings.Contains(library, "/security/")
			if strings.Contains(library, ".so") && !isPlugin {
				f.checkPath(u, "has loaded", "/"+library)
			}
		}
	}
}

// isPackaged reports whether a path is in a directory where only packages install programs and units.
func isPackaged(at string) bool {
	return within(at, []string{"/usr", "/lib", "/bin", "/sbin", "/etc/init.d"}) && !host.Beneath(at, "/usr/local")
}
