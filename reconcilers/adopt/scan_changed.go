package adopt

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// findChanged records the packaged files outside /etc that changed after their package was configured.
func (s *scanner) findChanged() {
	const most = 0.02 // the largest share of all files that a person plausibly changes
	for _, p := range slices.Sorted(maps.Keys(s.owners)) {
		if strings.HasPrefix(p, "/etc/") || p == "/." || s.skips(merged(p)) {
			continue
		}
		if n, err := s.w.Lstat(merged(p)); err == nil && n.Type == host.File && s.changedSince(merged(p), s.owners[p]) {
			s.changed = append(s.changed, p)
		}
	}
	if n := len(s.changed); float64(n) > most*float64(len(s.owners)) {
		s.changed, s.copied = nil, true
		s.remark("%d files of packages are younger than dpkg's last work on them: this host was copied, and what was changed of them but their bytes is not told", n)
	}
}

// changedSince reports whether a path's ctime is after dpkg configured its package, at a time when dpkg was not running.
// It returns false if dpkg's log does not reach back that far.
func (s *scanner) changedSince(p, owner string) bool {
	done, ok := s.log.done[s.resourceOf(owner)]
	if !ok || s.copied {
		return false
	}
	st, err := statOf(s.w, p)
	at := time.Unix(st.Ctim.Unix())
	return err == nil && at.After(done.Add(time.Second)) && !s.log.ran(at)
}

// statOf returns lstat(2) of a path, for callers that need the ctime.
func statOf(w *port.World, p string) (st unix.Stat_t, err error) {
	dir, name := host.Split(p)
	fd, err := w.Dirs.Fd(dir)
	if err == nil {
		err = unix.Fstatat(fd, name, &st, unix.AT_SYMLINK_NOFOLLOW)
	}
	return st, err
}

// movedByInstaller is a program that debootstrap moves away while it works, and back when dpkg is done.
const movedByInstaller = "/usr/sbin/start-stop-daemon"

// changedFiles proposes the packaged files whose content changed. A file with only changed metadata gets a remark.
func (s *scanner) changedFiles() error {
	sums := map[string]map[string]string{} // by package and path
	for _, p := range s.changed {
		owner := s.owners[p]
		if sums[owner] == nil {
			listed, err := dpkg.Info{owner}.Checksums(s.w.Host)
			if err != nil {
				return err
			}
			sums[owner] = map[string]string{}
			for _, sum := range listed {
				sums[owner][sum.Path] = sum.MD5
			}
		}
		sum, err := dpkg.MD5(s.w.Host, merged(p))
		if err != nil {
			return err
		}
		n, err := s.w.Host.Observe(s.w.Dirs, merged(p), 0)
		if err != nil {
			return err
		}
		if want := sums[owner][p]; want == "" || want == sum {
			isAsInstalled := (merged(p) == movedByInstaller && isPlain(n)) || s.hasShippedMode(merged(p), owner, n)
			if !isAsInstalled || len(attributeNames(n)) > 0 {
				s.remarkOnMetadata(merged(p), owner, n)
			}
			continue
		}
		s.proposeFile(merged(p), n, "changed since "+owner+" brought it")
	}
	return nil
}

// remarkOnMetadata adds a remark that a packaged path's mode, owner or extended attributes changed.
func (s *scanner) remarkOnMetadata(p, owner string, n host.Node) {
	more := ""
	if names := attributeNames(n); len(names) > 0 {
		more = ", with " + phrases.AndList(names)
	}
	s.remark("%s of %s: its mode, owner or attributes were changed, it is %04o %s:%s%s now",
		host.Quoted(p), owner, n.Mode, s.w.Host.UserName(n.UID), s.w.Host.GroupName(n.GID), more)
}

// servicesOwn matches the directories whose mode and owner are set by services.
var servicesOwn = pattern.Of(`^/(dev|proc|run|sys|tmp|var/(cache|lib|log|run|tmp))(/|$)`)

// changedDirectories proposes the packaged directories whose last change was to their mode, owner or attributes.
func (s *scanner) changedDirectories() error {
	kept := map[string]bool{} // the paths that systemd-tmpfiles(8) resets at each boot
	err := s.linesIn(func(line string) {
		if f := strings.Fields(line); len(f) > 1 {
			kept[f[1]] = true
		}
	}, "/usr/lib/tmpfiles.d", "/etc/tmpfiles.d")
	if err != nil {
		return err
	}
	for _, p := range slices.Sorted(maps.Keys(s.owners)) {
		isSetAtRunTime := servicesOwn().MatchString(p) || kept[p]
		if isSetAtRunTime || merged(p) != p || p == "/." {
			continue
		}
		if s.skips(p) {
			continue
		}
		if n, err := s.w.Look(p); err != nil || n.Type != host.Dir || !s.changedSince(p, s.owners[p]) {
			continue
		}
		if st, err := statOf(s.w, p); err != nil || st.Ctim == st.Mtim {
			continue
		}
		n, err := s.w.Host.Observe(s.w.Dirs, p, 0)
		switch {
		case err != nil:
			return err
		case isPlain(n) && len(attributeNames(n)) == 0: // almost certainly still the package's mode and owner
		case host.Protected[p]:
			s.remarkOnMetadata(p, s.owners[p], n)
		default:
			s.propose("directory", p, fmt.Sprintf("its mode, owner or attributes were changed since %s brought it", s.owners[p]))
		}
	}
	return nil
}

// isPlain reports whether n has mode 0755 and belongs to root:root.
func isPlain(n host.Node) bool { return n.Mode == host.DefaultDirMode && n.UID == 0 && n.GID == 0 }

// merged returns a packaged path's location on a merged-/usr system, where /bin, /sbin and /lib are links into /usr.
func merged(p string) string {
	for _, dir := range []string{"/bin/", "/sbin/", "/lib/", "/lib64/", "/lib32/", "/libx32/"} {
		if strings.HasPrefix(p, dir) {
			return "/usr" + p
		}
	}
	return p
}
