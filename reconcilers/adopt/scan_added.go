package adopt

import (
	"path"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file"
)

// owner returns the package that ships a path, or "".
func (s *scanner) owner(p string) string {
	if owner := s.owners[p]; owner != "" {
		return owner
	}
	if bare := strings.TrimPrefix(p, "/usr"); merged(bare) == p {
		return s.owners[bare] // the package lists the path without /usr
	}
	return ""
}

// addedFiles suggests declaring systemd's linger files, and files that somebody added to a package's directory since dpkg's
// log began. Paths in /opt and /srv that no package ships are not searched, only listed in s.unexplored.
func (s *scanner) addedFiles() error {
	for _, dir := range []string{
		"/usr/bin", "/usr/sbin", "/usr/lib/systemd/system", "/usr/lib/systemd/user", "/usr/lib/udev/rules.d",
		"/usr/lib/modprobe.d", "/usr/lib/modules-load.d", "/usr/lib/sysctl.d", "/usr/lib/tmpfiles.d", "/usr/share/keyrings",
	} {
		names, err := s.names(dir)
		if err != nil {
			return err
		}
		for _, name := range names {
			if err := s.addedFile(path.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	for _, dir := range []string{"/opt", "/srv"} {
		if s.skips(dir) {
			continue
		}
		names, err := s.names(dir)
		if err != nil {
			return err
		}
		for _, name := range names {
			p := path.Join(dir, name)
			isKnown := s.owner(p) != "" || s.managed.has(file.DirectoryKind.Name, p)
			if !isKnown && !s.skips(p) && !s.proposeParts(p, "no package has it") {
				s.unexplored = append(s.unexplored, p)
			}
		}
	}
	const linger = "/var/lib/systemd/linger"
	names, err := s.names(linger)
	for _, name := range names {
		s.propose("file", path.Join(linger, name), "units of the user "+name+" run without a login")
	}
	return err
}

func (s *scanner) remarkOnUnexplored(p string) {
	s.remark("%s (no package has it): what lies in %s is not looked into, unless a service or a job names it; --include declares it", host.Quoted(p), path.Dir(p))
}

// addedFile proposes an unpackaged file, unless a maintainer script may have created it.
func (s *scanner) addedFile(p string) error {
	n, err := s.w.Look(p)
	isAlternative := n.Type == host.Link && host.Beneath(string(n.Target), "/etc/alternatives")
	isIgnored := n.Type == host.Dir || s.moved[p] || isAlternative
	hasReliableTimes := !s.copied && len(s.log.runs) > 0
	if err != nil || isIgnored || !hasReliableTimes {
		return err
	}
	st, err := statOf(s.w, p)
	if at := time.Unix(st.Ctim.Unix()); err != nil || at.Before(s.log.runs[0].from) || s.log.ran(at) {
		return err
	}
	return s.file(p, n)
}
