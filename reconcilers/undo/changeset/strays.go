package changeset

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/watch"
)

// golem records the writes of an installation, but not those of the services that it starts. This file finds "strays":
// paths like /var/log/app that those services created outside the program's directories. A stray is newer than the
// installation. In addition, the program's files mention it, the program's user owns it, or it is a log, cache or
// runtime file named after a service.

// A Program describes an installed package or command, for finding the paths that its services created.
type Program struct {
	// Name is the package's name, or "" for a command.
	Name string
	// Files lists the paths that the program installed, and Units the unit files that are removed with it.
	Files, Units []string
	// Users has the IDs of the users that the program created.
	Users map[int]bool
	// Since is the installation time, in nanoseconds.
	Since int64
	// Explains reports whether a path's origin is already known, as for a package's file, so that Strays skips it.
	Explains func(at string) bool
	// IsForeign reports whether a name belongs to another program. It may be nil.
	IsForeign func(name string) bool
}

var (
	// passingDirs hold logs, caches and runtime files, which services usually name after themselves.
	passingDirs = []string{"/run", "/run/lock", "/var/log", "/var/cache"}
	// stateDirs may hold user data, so a path there is not attributed to a service just because their names are similar.
	stateDirs = []string{"/var/lib", "/var/spool"}
)

// mountsDir is created by the first run of mount(8) after a boot. Normally that is part of booting, but in a container
// it may be caused by an installed program's mount unit.
const mountsDir = "/run/mount"

// runtimeFile matches the pid files and sockets in a unit's settings, including other programs' sockets.
var runtimeFile = pattern.Of(`(?:^|[\s="])(?:/var)?(/run/[\w.+-]+\.(?:pid|sock|socket))\b`)

// Strays finds the paths that the program's services created, like /var/log/app, and returns them as changes to undo.
// The optional arguments are additional paths to consider.
func (p *Program) Strays(w *port.World, more ...string) ([]Path, error) {
	named, err := p.namedPaths(w.Host)
	if err != nil {
		return nil, err
	}
	alike, err := p.alikePaths(w)
	if err != nil {
		return nil, err
	}
	dirs := w.Host.NewDirs()
	defer dirs.Close()
	var strays []Path
	for _, at := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(named, alike, more)))) {
		isReserved := host.Protected[at] || w.HasPathRecord(at) || Within(at, w.Host.OwnFiles...)
		if isReserved || watch.Born(w.Host, at) < p.Since || p.Explains(at) {
			continue
		}
		n, err := Look(w.Host, dirs, at)
		if err != nil {
			return nil, err
		}
		if n.Type == host.File && pathclass.IsLog(at) {
			n = host.WithContent(n, nil) // record the log as empty, so that the undo backs up its lines
		}
		if n.Type != host.Absent && !n.Mount {
			strays = append(strays, Path{Path: host.Bytes(at), Before: host.Nothing(), After: n, Temp: replace.TempName()})
		}
	}
	return strays, nil
}

// UnitFiles returns the unit files among some paths.
func UnitFiles(paths []string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(at string) bool {
		return !slices.Contains(host.UnitDirs, path.Dir(at)) || systemd.Suffix(path.Base(at)) == ""
	})
}

// namedPaths returns the existing paths that the program's units and logrotate rules mention, and /run/NAME.
func (p *Program) namedPaths(h *host.Host) ([]string, error) {
	var patterns, all []string
	if p.Name != "" { // a package may use /run/NAME without any unit, for example from a hook
		patterns = append(patterns, "/run/"+p.Name)
	}
	for _, file := range slices.Concat(p.Files, p.Units) {
		if host.Beneath(file, "/etc/logrotate.d") {
			patterns = append(patterns, rotatedLogs(port.ReadOrEmpty(h, file))...)
		} else if own := slices.Contains(p.Units, file); own || (host.HoldsUnits(file) && path.Ext(file) != "") {
			patterns = append(patterns, namedByUnit(path.Base(file), port.ReadOrEmpty(h, file), own)...)
		}
	}
	if slices.ContainsFunc(p.Units, func(file string) bool { return path.Ext(file) == ".mount" }) {
		if names, err := h.ReadDir(mountsDir); err != nil {
			return nil, err
		} else if len(names) == 0 {
			patterns = append(patterns, mountsDir)
		}
	}
	for _, glob := range slices.Compact(slices.Sorted(slices.Values(patterns))) {
		names, err := h.ReadDir(path.Dir(glob))
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if matches, _ := filepath.Match(path.Base(glob), name); matches { // a bad pattern matches nothing
				all = append(all, path.Join(path.Dir(glob), name))
			}
		}
	}
	return all, nil
}

// namedByUnit returns the directories that systemd creates for a unit file or drop-in. If withFiles is true, it also
// returns the unit's pid files, sockets and mount point in /run.
func namedByUnit(name, text string, withFiles bool) []string {
	var all []string
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(line, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		all = append(all, systemd.CreatedDirs(key, value)...)
		if !withFiles {
			continue
		}
		if key == "Where" && path.Dir(value) == "/run" {
			all = append(all, value)
		}
		for _, m := range runtimeFile().FindAllStringSubmatch(value, -1) {
			isNamedAfterUnit := strings.HasPrefix(path.Base(m[1]), strings.TrimSuffix(name, path.Ext(name))) // rules out other programs' sockets, which a unit may also mention
			if key == "PIDFile" || strings.HasPrefix(key, "Listen") || isNamedAfterUnit {
				all = append(all, m[1])
			}
		}
	}
	return all
}

// rotatedLogs returns glob patterns for the logs directly in /var/log that a logrotate file mentions.
func rotatedLogs(text string) []string {
	var all []string
	for line := range strings.Lines(text) {
		for word := range strings.FieldsSeq(line) {
			if word = strings.Trim(word, `"{`); strings.HasPrefix(line, "/") && path.Dir(word) == "/var/log" {
				all = append(all, word, word+".[0-9]*")
			}
		}
	}
	return all
}

// serviceNames returns the names that the program's services may use for their files: those of its package, units and daemons.
func (p *Program) serviceNames() []string {
	if len(p.Units) == 0 {
		return nil
	}
	names := []string{p.Name}
	for _, file := range p.Units {
		names = append(names, strings.TrimSuffix(strings.TrimSuffix(path.Base(file), path.Ext(file)), "@"))
	}
	for _, file := range p.Files {
		if path.Base(path.Dir(file)) == "sbin" {
			names = append(names, path.Base(file))
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" || (p.IsForeign != nil && p.IsForeign(name)) })
}

// alikePaths returns the paths in /run and /var that are named after one of the program's services, or owned by one of
// its users.
func (p *Program) alikePaths(w *port.World) ([]string, error) {
	names := p.serviceNames()
	if len(names)+len(p.Users) == 0 {
		return nil, nil
	}
	var all []string
	for _, dir := range slices.Concat(passingDirs, stateDirs) {
		entries, err := w.Host.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			n, err := w.Lstat(path.Join(dir, entry))
			if err != nil {
				return nil, err
			}
			isAlike := func(name string) bool {
				return strings.HasPrefix(entry+".", name+".") || strings.HasPrefix(entry+".", name+"d.")
			}
			if p.Users[n.UID] || (slices.Contains(passingDirs, dir) && slices.ContainsFunc(names, isAlike)) {
				all = append(all, path.Join(dir, entry))
			}
		}
	}
	return all, nil
}
