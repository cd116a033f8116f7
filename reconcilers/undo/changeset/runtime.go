package changeset

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
)

// /run is recreated at each boot, so timestamps do not show which program created a path there. An undo therefore
// keeps each path in /run that systemd or a remaining unit may use. The next reboot clears any leftovers.

// tmpfilesDirs hold the rules by which systemd creates runtime directories.
var tmpfilesDirs = []string{"/etc/tmpfiles.d", "/usr/lib/tmpfiles.d"}

// isInUse reports whether a path is a runtime file of systemd, or of a unit that stays.
func (pl *planner) isInUse(at string) bool {
	if pl.rules.Mode == Plain || !host.Beneath(at, "/run") {
		return false
	}
	if pl.runtimeDirs == nil {
		pl.runtimeDirs = append(pathclass.SystemRuntime.Paths(), pl.claimedRuntimeFiles()...)
	}
	return Within(at, pl.runtimeDirs...)
}

// claimedRuntimeFiles returns the paths in /run that the remaining unit files and tmpfiles.d rules mention. A file that
// cannot be read may mention any path.
func (pl *planner) claimedRuntimeFiles() (claimed []string) {
	for _, dir := range slices.Concat(host.UnitDirs, tmpfilesDirs) {
		names, _ := pl.w.Names(dir) // a missing directory has no files
		for _, name := range names {
			at := path.Join(dir, name)
			n, err := pl.w.Look(at)
			goes := pl.own[at] != nil && pl.own[at].Made()
			if err != nil || n.Type != host.File || goes {
				continue
			}
			text, err := port.ReadFile(pl.h, at)
			if err != nil && !errors.Is(err, fs.ErrPermission) { // only a plan runs without root, and the apply asks again
				return []string{"/run"}
			}
			if slices.Contains(tmpfilesDirs, dir) {
				claimed = append(claimed, tmpfilesDirsIn(text)...)
			} else {
				claimed = append(claimed, namedByUnit(name, text, true)...)
			}
		}
	}
	return slices.DeleteFunc(claimed, func(at string) bool { return !host.Beneath(at, "/run") || at == "/run" || at == "/run/lock" })
}

// tmpfilesDirsIn returns the directories that a tmpfiles.d file creates.
func tmpfilesDirsIn(text string) (dirs []string) {
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 1 && strings.ContainsAny(words[0][:1], "dD") {
			dirs = append(dirs, path.Clean(strings.Replace(words[1], "/var/run/", "/run/", 1)))
		}
	}
	return dirs
}
