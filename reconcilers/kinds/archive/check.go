package archive

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// cleanEntry returns an entry's cleaned name, or else the reason why the name is refused.
func cleanEntry(name string) (clean, why string) {
	if strings.HasPrefix(name, "/") {
		return "", "is an absolute name"
	}
	if strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return "", "holds a control character"
	}
	parts := strings.Split(name, "/")
	for _, part := range parts {
		switch {
		case part == "..":
			return "", "leads out of the directory"
		case len(part) > 255:
			return "", "is longer than a file's name can be"
		}
	}
	clean = path.Clean(name)
	if len(clean) > 3000 {
		return "", "is longer than a path can be"
	}
	if clean == "." {
		clean = ""
	}
	return clean, ""
}

// add records an entry to unpack, and refuses duplicates.
func (l *lister) add(name, rel string, e port.ArchiveEntry) {
	if e.Type == host.Dir {
		if mode, twice := l.dirModes[rel]; twice && mode != e.Mode {
			l.fault(name, "is in it twice, with the modes %04o and %04o", mode, e.Mode)
		}
		l.dirModes[rel] = e.Mode
		return
	}
	if _, twice := l.wanted[rel]; twice {
		l.fault(name, "is in it twice")
		return
	}
	e.Path = host.Bytes(rel)
	l.wanted[rel] = e
	l.order = append(l.order, rel)
}

// finish checks all entries together, and lists them with the directories that they need.
func (l *lister) finish() (*List, error) {
	dirs := map[string]bool{"": true}
	for _, rel := range l.order {
		for up := path.Dir(rel); up != "." && !dirs[up]; up = path.Dir(up) {
			if over, taken := l.wanted[up]; taken {
				l.fault(rel, "lies beneath %s, which is a %s in it", quoted(up), over.Type)
				break
			}
			dirs[up] = true
		}
	}
	for rel := range l.dirModes {
		for up := rel; up != "." && up != ""; up = path.Dir(up) {
			if over, taken := l.wanted[up]; taken && up == rel {
				l.fault(rel, "is a %s and a directory in it", over.Type)
			} else if taken {
				l.fault(rel, "lies beneath %s, which is a %s in it", quoted(up), over.Type)
			}
			if len(l.include) == 0 || matchesAny(l.include, rel) {
				dirs[up] = true
			}
		}
	}
	for _, rel := range l.order {
		if e := l.wanted[rel]; e.Type == host.Link {
			l.checkLink(rel, string(e.Target))
		}
	}
	if len(l.faults) > 0 {
		return nil, &HostileError{Archive: l.from, Faults: l.faults, More: l.more}
	}
	if len(l.order) == 0 && len(dirs) == 1 {
		return nil, fmt.Errorf("%s: nothing of it is to be unpacked: strip, include and exclude leave nothing, or it is empty", l.from)
	}
	return l.listed(dirs)
}

// listed builds the sorted List, and checks its totals against the bounds.
func (l *lister) listed(dirs map[string]bool) (*List, error) {
	out := &List{dirs: len(dirs) - 1, files: len(l.order), Dropped: l.dropped}
	if len(l.order)+len(dirs) > l.bounds.Entries {
		return nil, &HostileError{Archive: l.from, Faults: []string{fmt.Sprintf("it unpacks to more than %d files and directories", l.bounds.Entries)}}
	}
	for rel := range dirs {
		mode, said := l.dirModes[rel]
		if !said {
			mode = host.DefaultDirMode
		}
		out.Entries = append(out.Entries, port.ArchiveEntry{Path: host.Bytes(rel), Type: host.Dir, Mode: mode})
	}
	for _, rel := range l.order {
		e := l.wanted[rel]
		out.size += e.Size
		out.Entries = append(out.Entries, e)
	}
	// Each hard link becomes a separate copy, so the unpacked size may exceed the bytes that were read.
	if most := l.bounds.most(0); out.size > most && out.size > 4*l.read() {
		return nil, &HostileError{Archive: l.from, Faults: []string{(&boundError{most}).Error()}}
	}
	slices.SortFunc(out.Entries, func(a, b port.ArchiveEntry) int { return strings.Compare(string(a.Path), string(b.Path)) })
	return out, nil
}

// read returns the total size of the archive's files, counting hard-linked content once.
func (l *lister) read() int64 {
	seen, sum := map[int]bool{}, int64(0)
	for _, e := range l.raw {
		if e.Type == host.File && !seen[e.At] {
			seen[e.At] = true
			sum += e.Size
		}
	}
	return sum
}

// checkLink records a fault if a symlink points outside the destination, directly or through other links in the archive.
func (l *lister) checkLink(rel, target string) {
	switch {
	case target == "":
		l.fault(rel, "is a link without a target")
		return
	case len(target) > maxTarget || strings.ContainsFunc(target, func(r rune) bool { return r < ' ' || r == 0x7f }):
		l.fault(rel, "is a link whose target is too long or holds a control character")
		return
	}
	at, todo := path.Dir(rel), strings.Split(target, "/")
	if at == "." {
		at = ""
	}
	if strings.HasPrefix(target, "/") {
		inside, ok := strings.CutPrefix(path.Clean(target)+"/", l.dest+"/")
		if !ok || slices.Contains(todo, "..") {
			l.fault(rel, "is a link to %s, outside of the directory", quoted(target))
			return
		}
		at, todo = "", strings.Split(strings.TrimSuffix(inside, "/"), "/")
	}
	switch l.follow(at, todo) {
	case leadsOut:
		l.fault(rel, "is a link to %s, outside of the directory", quoted(target))
	case leadsTooFar:
		l.fault(rel, "is a link that leads through too many others")
	}
}

// leads is the result of resolving a symlink within the archive.
type leads int

const (
	leadsInside leads = iota
	leadsOut
	leadsTooFar // through more links than the kernel follows
)

// follow resolves a list of path components from the given directory, through the archive's symlinks, to see whether the
// path leaves the destination. It does not follow the last component, because each link is checked separately.
func (l *lister) follow(at string, todo []string) leads {
	for links := 0; len(todo) > 0; {
		name := todo[0]
		todo = todo[1:]
		switch name {
		case "", ".":
			continue
		case "..":
			if at == "" {
				return leadsOut
			}
			if at = path.Dir(at); at == "." {
				at = ""
			}
			continue
		}
		next := path.Join(at, name)
		e, there := l.wanted[next]
		if !there || e.Type != host.Link || len(todo) == 0 {
			at = next
			continue
		}
		if links++; links > port.MaxLinks {
			return leadsTooFar
		}
		target := string(e.Target)
		if strings.HasPrefix(target, "/") { // checkLink ensures that this target is inside the destination
			at, target = "", strings.TrimPrefix(path.Clean(target), l.dest)
		}
		todo = append(strings.Split(target, "/"), todo...)
	}
	return leadsInside
}
