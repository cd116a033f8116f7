package effect

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/servers"
	"golem/reconcilers/system/systemd"
)

// A lock-out is a change of mode or owner after which no process of a running service can read a path that the service
// reads. The configuration tests run as root and miss it, and many servers log nothing until their next start.

// A permissionChange is a new mode or owner of a file or directory.
type permissionChange struct {
	change
	before, after permissions
}

// addPermissions records the mode and owner that t changes, and the other changes that decide who can read a path.
func (l *timeline) addPermissions(t *port.Turn, at time.Duration) {
	if t.Step == nil || len(t.Step.Glyphs) == 0 {
		return
	}
	r := t.Replacement
	switch {
	case t.Sort == port.PathSort && r != nil:
		keepsType := r.From.Type == r.To.Type && (r.To.Type == host.File || r.To.Type == host.Dir)
		before, after := permissionsOf(r.From), permissionsAfter(r.From, r.To)
		if keepsType && !before.equal(after) {
			l.permissions = append(l.permissions, permissionChange{newChange(t, at), before, after})
		}
	case t.Sort == port.UserSort || t.Sort == port.GroupSort || changedKey(t).Kind() == "process":
		l.mayChangeIdentities = true
	case changedKey(t).Kind() == "access":
		l.granted = append(l.granted, t.Touches...)
	}
}

// lockOuts returns one fault for each service that the run locks out.
func (l *timeline) lockOuts(w *port.World) (all []fault) {
	if len(l.permissions) == 0 {
		return nil
	}
	root := rootfs.Root(l.host.Root)
	before, after := permissionView{root, map[string]permissions{}}, permissionView{root, map[string]permissions{}}
	last := map[string]permissionChange{}
	for _, c := range l.permissions {
		if _, isRepeated := last[c.path]; !isRepeated {
			before.replaced[c.path] = c.before
		}
		last[c.path] = c
		if !l.isRun && !slices.Contains(l.granted, c.path) { // the plan does not know the result of a mode and a grant
			after.replaced[c.path] = c.after
		}
	}
	for _, s := range l.readers().services {
		ids := identitiesOf(root, s.ID)
		isPrivileged := slices.ContainsFunc(ids, func(id identity) bool { return id.readsAll })
		if len(ids) == 0 || isPrivileged || !l.keepsIdentity(w, s) {
			continue
		}
		isLost := func(file string) bool { return before.canRead(ids, file) && !after.canRead(ids, file) }
		var lost []permissionChange
		for _, file := range slices.Sorted(maps.Keys(last)) {
			isSilenced := l.mayWait(Pending{Key: last[file].key, Path: file, Unit: s.ID, Leaders: s.leaders()})
			if !isSilenced && isLost(file) && slices.ContainsFunc(l.pathsReadAt(s, file), isLost) {
				lost = append(lost, last[file])
			}
		}
		if len(lost) > 0 {
			all = append(all, l.describeLockOut(s, ids[0], lost))
		}
	}
	return all
}

// keepsIdentity reports whether a service's present credentials are those that it has after the run. A report always
// sees those.
func (l *timeline) keepsIdentity(w *port.World, s *service) bool {
	if l.isRun {
		return true
	}
	units, lastVerb := append(s.leaders(), s.ID), ""
	for _, a := range l.actions {
		if slices.Contains(units, a.unit) && a.verb != reload {
			lastVerb = a.verb
		}
	}
	mayDiffer := l.mayChangeIdentities || slices.ContainsFunc(l.changes, func(c change) bool { return s.hasUnitFile(c.path) })
	ends := lastVerb == "stop" || systemd.RemovedWith(w, s.ID) != ""
	return !ends && (lastVerb == "" || !mayDiffer)
}

// describeLockOut returns the fault of a service that has lost some paths. The fault is certain if the service never reads as root.
func (l *timeline) describeLockOut(s *service, id identity, lost []permissionChange) fault {
	mode, group := "0640", l.host.GroupName(id.groups[0])
	if lost[0].after.isDir {
		mode = "0750"
	}
	harm := fmt.Sprintf("%s runs as the user %s, who cannot read %s with its new mode or owner",
		s.ID, l.host.UserName(id.uid), andMore(host.Quoted(lost[0].path), len(lost)))
	f := fault{change: lost[0].change}
	condition := "Unless the service reads it as root at its start, let"
	if s.Value("User") != "" || servers.OfUnit(s.ID).ReadsAsUser {
		condition, f.harm, f.cure = "Let", harm, snippet{text: fmt.Sprintf("group = %q\nmode  = %q", group, mode), into: f.key}
	}
	reason := fmt.Sprintf("%s. %s that user read it, as with group = %q and mode = %q.", harm, condition, group, mode)
	f.finding = Finding{Key: string(f.key), Unit: s.ID, Reason: l.host.Secrets.Redact(reason), Fails: f.harm != "" && f.cause == byNewGlyph}
	return f
}

// pathsReadAt returns the paths that a service reads at or below a path: its settings, the paths that its settings or its
// command line name, and its open files. Logs do not count.
func (l *timeline) pathsReadAt(s *service, top string) (all []string) {
	x, root := l.readers(), rootfs.Root(l.host.Root)
	isBelow := func(file string) bool { return file == top || host.Beneath(file, top) }
	if isBelow("/var/log") || host.Beneath(top, "/var/log") {
		return nil
	}
	settings := []string{top}
	for _, c := range l.changes { // in a plan, some of these do not exist yet
		if c.isWritten && isBelow(c.path) {
			settings = append(settings, c.path)
		}
	}
	if host.Beneath(top, "/etc") {
		x.settingsIn(top, func(file, _ string) { settings = append(settings, file) })
	}
	all = slices.DeleteFunc(settings, func(file string) bool { return root.List(file) != nil || !x.opens(s, file) })

	all = append(all, x.namedAt(s.ID, top)...)
	for _, file := range slices.AppendSeq(absolutePathsIn(strings.Join(s.operands, " ")), maps.Keys(openFiles(root, s.ID))) {
		if isBelow(file) && !root.Lacks(file) {
			all = append(all, file)
		}
	}
	return all
}

// namedAt returns the existing paths at or below a path that a unit's settings name, also by a glob.
func (x *readerIndex) namedAt(unit, top string) (all []string) {
	for _, m := range x.namedPaths() {
		named := m.path
		if star := strings.IndexByte(named, '*'); star >= 0 {
			named = path.Dir(named[:star+1])
			if matcherOf(top)(m.path) {
				named = top
			}
		}
		isBelow := named == top || host.Beneath(named, top)
		if isBelow && !rootfs.Root(x.host.Root).Lacks(named) && x.isReader(unit, m.in) {
			all = append(all, named)
		}
	}
	return all
}

func (x *readerIndex) isReader(unit, file string) bool {
	return slices.ContainsFunc(x.readersOf(file), func(r reader) bool { return r.ID == unit })
}

// opens reports whether a service itself opens a file as its settings. systemd reads units and environment files for it.
// If golem can only guess among several services, it counts none.
func (x *readerIndex) opens(s *service, file string) bool {
	readers := x.readersOf(file)
	isReadBySystemd := s.hasUnitFile(file) || slices.ContainsFunc(s.environmentFiles(), matcherOf(file))
	isInDoubt := len(readers) > 1 && readers[0].isGuess
	return !isReadBySystemd && !host.Beneath(file, "/etc/default") && !isInDoubt && x.isReader(s.ID, file)
}

// absolutePath matches a path or glob in a setting or on a command line.
var absolutePath = pattern.Of(`(?:^|[\s"'=,:<(]|\s-\w)(/[\w@+.*-][\w./@+*-]*)`)

func absolutePathsIn(text string) (paths []string) {
	for _, match := range absolutePath().FindAllStringSubmatch(text, -1) {
		paths = append(paths, path.Clean(match[1]))
	}
	return paths
}

// namedPaths returns the absolute paths that the settings in /etc name outside comments.
func (x *readerIndex) namedPaths() []mention {
	if x.named != nil {
		return x.named
	}
	x.named = []mention{}
	x.settingsIn("/etc", func(file, text string) {
		if strings.Contains(text, "\x00") {
			return
		}
		for line := range strings.Lines(text) {
			line, _, _ = strings.Cut(strings.TrimSpace(line), "#")
			if strings.Contains(line, "/") && !strings.HasPrefix(line, ";") && !strings.HasPrefix(line, "//") {
				for _, named := range absolutePathsIn(line) {
					x.named = append(x.named, mention{named, file})
				}
			}
		}
	})
	return x.named
}

// whoCannotRead returns the user of a running unit if none of the unit's processes can read a file now, and otherwise "".
func whoCannotRead(h *host.Host, unit, file string) string {
	root := rootfs.Root(h.Root)
	ids := identitiesOf(root, unit)
	if len(ids) == 0 || (permissionView{root: root}).canRead(ids, file) {
		return ""
	}
	return h.UserName(ids[0].uid)
}
