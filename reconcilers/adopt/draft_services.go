package adopt

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/servers"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// A watch lists the paths and packages whose changes must reload or restart a service.
type watch struct {
	dirs     []string // the program's own directories in /etc
	paths    map[string]bool
	packages []*item // packages that extend the service's program
	// canReload is true if the service supports a reload. A changed unit, environment or executable still needs a restart.
	canReload bool
	// needsStart has the paths with a setting that the server's reload does not load.
	needsStart map[string]bool
}

// addServices declares each program's services, with the changes that must reload or restart them. It adds a remark for
// each failed unit.
func (c *drafter) addServices() error {
	units, err := c.candidateUnits()
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(units)) {
		u := units[name]
		it := c.find("service", name)
		if it == nil {
			it = c.addService(u)
		}
		if it == nil || argumentsOf(it.attrs).hasMasked || !isDaemon(u) {
			continue
		}
		it.watch = c.watchOf(name, it.leaf)
		it.watch.canReload = u.CanReload && servers.OfUnit(name).Load.HasUsefulReload()
		it.watch.needsStart = c.needingStart(name, it.watch.paths)
		if u.File == "disabled" && slices.ContainsFunc(u.TriggeredBy, c.isListening) { // socket-activated: a reload can kill sshd
			delete(it.attrs, "state")
			it.watch.canReload = false
			it.why = fmt.Sprintf("%s starts it and has its port: a new port needs a restart of that, too", phrases.AndList(u.TriggeredBy))
		}
	}
	return c.remarkOnFailed()
}

// needingStart returns those of a unit's paths whose present settings need a start, or may, by the server's description.
func (c *drafter) needingStart(unit string, paths map[string]bool) map[string]bool {
	server, needsStart := servers.OfUnit(unit), map[string]bool{}
	for p := range paths {
		if server.Load.Reach == servers.SomeSettings || slices.Contains(server.Load.FilesReadAtStart(), p) {
			v := server.VerdictOnFile(c.ctx, c.w.Host, unit, p, "", rootfs.Root(c.w.Host.Root).Read(p))
			needsStart[p] = v.Need >= servers.NeedsStart || v.Err != nil
		}
	}
	return needsStart
}

// isDaemon reports whether a unit is a service that stays active, and so needs a reload or restart after a change.
func isDaemon(u *systemd.Unit) bool {
	return u.Suffix() == "service" && (u.Type != "oneshot" || u.RemainAfterExit)
}

// systemReaders pairs units of the base system with the path prefix of their configuration.
var systemReaders = [][2]string{{"systemd-journald.service", "/etc/systemd/journald.conf"}, {"systemd-sysctl.service", "/etc/sysctl."}}

// candidateUnits returns the units that the draft may declare: those already declared, those without a package, and the
// services of programs that somebody installed or configured.
func (c *drafter) candidateUnits() (map[string]*systemd.Unit, error) {
	names := slices.Clone(c.ownUnits)
	programs := map[string]bool{}
	for _, it := range c.items {
		switch {
		case it.is("apt"):
			programs[c.programOf(it.name())] = programs[c.programOf(it.name())] || c.asked[it.name()]
		case it.leaf.ships != "":
			programs[c.programOf(it.leaf.ships)] = true
		}
		if it.is("service") {
			names = append(names, it.name())
		}
		for _, reader := range systemReaders {
			if strings.HasPrefix(it.path(), reader[1]) {
				names = append(names, reader[0])
			}
		}
	}
	for p, pkg := range c.owners {
		dir, name := path.Dir(merged(p)), path.Base(p)
		isService := dir == "/etc/init.d" || (dir == "/usr/lib/systemd/system" && path.Ext(name) == ".service")
		if isService && programs[c.programOf(pkg)] && c.leafOfPackage(pkg).ships != "" {
			names = append(names, systemd.FullName(name))
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return strings.Contains(name, "@.") || c.isGolemUnit(name) || len(systemd.CheckName("unit", name)) > 0
	})
	return systemd.FindAll(c.ctx, c.w, slices.Compact(slices.Sorted(slices.Values(names)))...)
}

// addService declares a unit that is running, enabled or socket-activated. It returns nil for any other unit.
func (c *drafter) addService(u *systemd.Unit) *item {
	l := c.leafOfUnit(u.Name)
	isWoken := u.File == "disabled" && slices.ContainsFunc(u.TriggeredBy, c.isListening)
	startsByItself := isWoken || (u.File == "enabled" && !u.Unmet)
	isMeant := u.Running() || (isDaemon(u) && startsByItself)
	isHelper := u.File == "static" && l.ships != "" // another unit of its package starts it
	if u.ID != u.Name || !isMeant || isHelper {
		return nil
	}
	if c.managed.has("service", u.Name) {
		if len(c.watchOf(u.Name, l).paths) > 0 {
			c.remark("%s: golem manages it already, so add the paths of the leaf %s to its reload_on there", u.Name, l.name)
		}
		return nil
	}
	attrs := scrolls.Attrs{"unit": u.Name}
	if u.Running() && l.rank != systemRank {
		attrs["state"] = "running"
	}
	if u.File == "enabled" && l.rank != systemRank {
		attrs["enabled"] = true
	}
	it := c.declare("service", attrs, "")
	it.leaf = l
	return it
}

// isListening reports whether a unit is an active socket.
func (c *drafter) isListening(unit string) bool {
	u, err := systemd.Find(c.ctx, c.w, unit)
	return err == nil && u.Suffix() == "socket" && u.Running()
}

// watchOf returns the paths whose changes must reload or restart a unit: its unit files, and the configuration in its section
// of the scroll. For a unit that no package ships, it returns every path that the section declares or mentions.
func (c *drafter) watchOf(unit string, l *leaf) *watch {
	w := &watch{paths: map[string]bool{}}
	var named []string
	for _, it := range c.items {
		if it.leaf != l || it.path() == "" {
			continue
		}
		p := it.path()
		if m := unitPath().FindStringSubmatch(p); m != nil {
			w.paths[p] = m[1] == unit || m[1] == systemd.TemplateOf(unit)
		} else {
			w.paths[p] = reads(unit, l, p)
		}
		if w.paths[p] {
			all, _ := c.references(it)
			named = append(named, all...)
		}
	}
	for _, it := range c.items {
		p := it.path()
		isNamedElsewhere := slices.Contains(named, p) && it.leaf != l
		if isNamedElsewhere && reads(unit, l, p) && compareLeaves(it.leaf, l) < 0 {
			w.paths[p] = true
		}
	}
	maps.DeleteFunc(w.paths, func(_ string, isRead bool) bool { return !isRead })
	for _, dir := range slices.Sorted(maps.Keys(c.shippers)) {
		if path.Dir(dir) != "/etc" || l.ships == "" || !reads(unit, l, dir+"/") {
			continue
		}
		isUsed := slices.ContainsFunc(slices.Collect(maps.Keys(w.paths)), func(p string) bool { return host.Beneath(p, dir) })
		isOwn := (isUsed || path.Base(dir) == l.name) && c.programOf(c.packageOfDir(dir)) == c.programOf(l.ships)
		if n, err := c.w.Look(dir); isOwn && err == nil && n.Type == host.Dir {
			w.dirs = append(w.dirs, dir)
		}
	}
	return w
}

// unwatched matches a service's files that only other tools read, like its cron job. Changing them needs no reload.
var unwatched = pattern.Of(`^/etc/(apt/|cron[.t]|logrotate\.d/|pam\.d/|ufw/applications\.d/|ssh/ssh_config)`)

// reads guesses whether a systemd unit reads the file at path p. l is the unit's section of the scroll.
func reads(unit string, l *leaf, p string) bool {
	switch l.rank {
	case ownRank:
		return true
	case programRank:
		return host.Beneath(p, "/etc") && !unwatched().MatchString(p)
	case cronRank:
		return p == "/etc/default/cron"
	}
	return slices.ContainsFunc(systemReaders, func(reader [2]string) bool { return reader[0] == unit && strings.HasPrefix(p, reader[1]) })
}

// remarkOnFailed adds a remark for each failed unit, and removes its state argument so that the scroll does not start it.
func (c *drafter) remarkOnFailed() error {
	out, err := systemd.Query(c.ctx, c.w.Host, "list-units", "--state=failed,auto-restart", "--no-legend", "--no-pager", "--plain")
	for line := range strings.Lines(string(out.Stdout)) {
		name, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		if name == "" {
			continue
		}
		c.remark("that %s runs: it has failed, and journalctl -u %s says why", name, name)
		if it := c.find("service", name); it != nil {
			it.why = "it has failed here, so it has no state"
			delete(it.attrs, "state")
		}
	}
	return err
}

// triggers returns the paths and keys of a service's reload_on and restart_on.
func (w *watch) triggers(items []*item) (reload, restart []string) {
	add := func(needsRestart bool, entry string) {
		list := &reload
		if needsRestart || !w.canReload {
			list = &restart
		}
		if !slices.Contains(*list, entry) {
			*list = append(*list, entry)
		}
	}
	for _, dir := range w.dirs {
		if slices.ContainsFunc(items, func(it *item) bool { return host.Beneath(it.path(), dir) }) {
			add(false, dir)
		}
	}
	for _, it := range items {
		p := it.path()
		if (!w.paths[p] && !slices.Contains(w.packages, it)) || it.is("directory") {
			continue
		}
		isInDir := slices.ContainsFunc(w.dirs, func(dir string) bool { return host.Beneath(p, dir) })
		needsStart := w.needsStart[p] || readAtStart().MatchString(p)
		if !isInDir || (w.canReload && needsStart) {
			add(needsStart || isReadAtStart(it), triggers.EntryFor(it.key()))
		}
	}
	return reload, restart
}

// readAtStart matches files whose changes need a restart of any service.
var readAtStart = pattern.Of(`^/etc/default/|[./]env(ironment)?$|\.(service|socket|timer)$|^/(opt|srv|home|usr/local/(s?bin|lib))/.*\.(py|js|rb|php|pl|jar)$`)

// isReadAtStart reports whether a change of the item needs a restart, as for a unit, an environment file or a program.
func isReadAtStart(it *item) bool {
	mode := argumentsOf(it.attrs).mode
	isProgram := len(mode) == 4 && strings.ContainsAny(mode[1:2], "1357")
	return it.is("git") || isProgram || unitPath().MatchString(it.path()) || readAtStart().MatchString(it.path())
}
