package adopt

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/service"
	"golem/reconcilers/system/systemd"
)

const (
	// helperState is the prefix of the directories where deb-systemd-helper records the units that it enabled or masked.
	helperState = "/var/lib/systemd/deb-systemd-helper-"
	// userUnits is the administrator's directory for user units and the links that enable them.
	userUnits = "/etc/systemd/user"
)

// units proposes the units that somebody enabled, disabled or masked, and hand-made links in systemd's directories.
func (s *scanner) units() error {
	out, err := systemd.Query(s.ctx, s.w.Host, "list-unit-files", "--no-legend", "--no-pager", "--plain")
	if err != nil {
		return err
	}
	left, err := s.leftEnabled()
	if err != nil {
		return err
	}
	states := map[string]string{}
	for line := range strings.Lines(string(out.Stdout)) {
		f := strings.Fields(line)
		if len(f) < 2 {
			continue
		}
		unit, is := f[0], f[1]
		states[unit] = is
		switch {
		case strings.Contains(unit, "@."): // a template
		case is == "enabled" && s.isGolemUnit(unit):
			s.remark("%s: it is golem's own; on another host, install golem, fill /etc/golem and enable it", unit)
		case is == "masked" && service.MaskedHere(s.w, unit) && !s.exists(helperState+"masked/"+unit): // not masked by a package's removal
			s.propose("service", unit, "masked")
		case is == "enabled" && s.isByHand(unit):
			s.propose("service", unit, "enabled, and of no package")
		case is == "enabled" && !left[unit] && s.hasInstall(unit):
			s.propose("service", unit, "enabled, and not by its package")
		case is == "disabled" && left[unit]:
			s.propose("service", unit, "disabled, and enabled by its package")
		}
	}
	if err := s.unitLinks(states, left); err != nil {
		return err
	}
	return s.userLinks()
}

// leftEnabled returns the units that packages enabled when they were installed.
func (s *scanner) leftEnabled() (map[string]bool, error) {
	left := map[string]bool{}
	enables := regexp.MustCompile(`systemctl [^\n#]*\benable ([^\s|;&"']+)`)
	for _, script := range s.scripts { // some do not use deb-systemd-helper
		for _, m := range enables.FindAllStringSubmatch(script.text, -1) {
			left[m[1]] = true
		}
	}
	dirs, err := s.names(helperState + "enabled")
	for _, dir := range dirs {
		if !systemd.IsWantDir(dir) {
			continue
		}
		enabled, err := s.names(path.Join(helperState+"enabled", dir))
		if err != nil {
			return nil, err
		}
		for _, unit := range enabled {
			left[unit] = true
		}
	}
	return left, err
}

// exists reports whether a path exists.
func (s *scanner) exists(p string) bool {
	n, err := s.w.Look(p)
	return err == nil && n.Type != host.Absent
}

// isByHand reports whether a unit has an unpackaged file, or a link from systemctl link, in /etc/systemd/system.
func (s *scanner) isByHand(unit string) bool {
	p := path.Join(systemd.Dir, unit)
	n, err := s.w.Look(p)
	isUnitFile := n.Type == host.File || s.isLinkedUnit(systemd.Link{Path: p, Node: n})
	return err == nil && s.owners[p] == "" && isUnitFile
}

// isLinkedUnit reports whether l points to a unit of the same name outside systemd's directories, as after systemctl link.
func (s *scanner) isLinkedUnit(l systemd.Link) bool {
	dir, name := path.Split(string(l.Node.Target))
	isOutsideUnitDirs := path.IsAbs(dir) && !slices.Contains(host.UnitDirs, path.Clean(dir))
	return l.Node.Type == host.Link && name == path.Base(l.Path) && isOutsideUnitDirs
}

// hasInstall reports whether a unit's file has an [Install] section. An unreadable file is assumed to have it.
func (s *scanner) hasInstall(unit string) bool {
	found := false
	for _, dir := range []string{systemd.Dir, "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"} {
		at, err := s.w.Resolve(path.Join(dir, unit), true)
		if err != nil {
			continue
		}
		p := at.Real
		if n, err := s.w.Look(p); found || err != nil || n.Type != host.File {
			continue
		}
		if s.lines(p, func(line string) { found = found || strings.TrimSpace(line) == "[Install]" }) != nil {
			return true
		}
	}
	return found
}

// linksIn returns the symlinks in a unit directory, and in its subdirectories like multi-user.target.wants.
func (s *scanner) linksIn(dir string) ([]systemd.Link, error) {
	names, err := s.names(dir)
	var all []systemd.Link
	for _, name := range names {
		at := path.Join(dir, name)
		n, err := s.w.Look(at)
		if err == nil && n.Type == host.Dir && systemd.IsWantDir(name) {
			var more []systemd.Link
			more, err = s.linksIn(at)
			all = append(all, more...)
		}
		if err != nil {
			return nil, err
		}
		if n.Type == host.Link {
			all = append(all, systemd.Link{Path: at, Node: n})
		}
	}
	return all, err
}

// userLinks proposes the links in /etc/systemd/user that no package created.
func (s *scanner) userLinks() error {
	links, err := s.linksIn(userUnits)
	for _, l := range links {
		left := strings.Replace(l.Path, userUnits, "/var/lib/systemd/deb-systemd-user-helper-enabled", 1)
		if s.exists(left) || s.owner(l.Path) != "" || s.log.ran(time.Unix(0, l.Node.Mtime)) {
			continue
		}
		why := "enabled for the managers of all users"
		if string(l.Node.Target) == "/dev/null" {
			why = "masked for the managers of all users"
		}
		s.propose("link", l.Path, why)
	}
	return err
}

// unitLinks proposes the manually enabled instances of templates, and the links that systemctl enable would not create.
func (s *scanner) unitLinks(states map[string]string, left map[string]bool) error {
	links, err := s.linksIn(systemd.Dir)
	for _, l := range links {
		if s.owners[l.Path] != "" || string(l.Node.Target) == "/dev/null" {
			continue
		}
		dir, unit := host.Split(l.Path)
		name, suffix, _ := strings.CutLast(unit, ".")
		template, instance, _ := strings.Cut(name, "@")
		switch is := states[unit]; {
		case dir == systemd.Dir && unit == "default.target":
			s.propose("link", l.Path, "the host starts into it")
		case dir == systemd.Dir && (is == "linked" || s.isLinkedUnit(l)):
			s.propose("link", l.Path, "a unit that lies elsewhere")
		case dir == systemd.Dir || left[unit]: // an alias, which comes with its unit, or a link that a package created
		case instance != "":
			s.propose("service", unit, fmt.Sprintf("an instance of %s@.%s, enabled by hand", template, suffix))
		case is != "alias" && !s.hasInstall(unit):
			s.propose("link", l.Path, "made by hand: the unit does not say how it is enabled")
		}
	}
	return err
}
