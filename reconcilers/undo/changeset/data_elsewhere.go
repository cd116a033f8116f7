package changeset

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/undo/uses"
)

// This file finds a program's user data that somebody moved to another disk. It follows the links in the program's
// directories, and searches by owner. To be safe, it assumes that an unreadable location holds data (docs/design/packages.md).

// A dataSearch is the state of a planner's search for data outside the program's directories.
type dataSearch struct {
	// searches enables searching the disks for files that the program's users own.
	searches     bool
	earlierUsers []string
	closed       map[string]string // the cached result of closedMounts
}

// closedMounts returns the mount points that golem does not enter, each with the reason.
func (pl *planner) closedMounts() map[string]string {
	if pl.closed == nil && pl.rules.Mode != Evict {
		pl.closed = uses.ClosedMounts(pl.w)
	}
	return pl.closed
}

// whyUnmounted returns an explanation if dir is the mount point of a missing disk, and "" otherwise.
func (pl *planner) whyUnmounted(dir string) string {
	if why := pl.closedMounts()[dir]; why != "" && !pathclass.IsPassing(dir) && !uses.IsRemote(pl.w, dir) {
		return why
	}
	return ""
}

// holdsNoData reports whether a path can be ruled out as a location of user data: it is a log, a cache, a device or a
// system directory.
func holdsNoData(at string) bool {
	isSystem := Within(at, "/etc", "/usr", "/bin", "/sbin", "/lib", "/lib64", "/var/run", "/var/lock") && !Within(at, "/usr/local")
	return isSystem || pathclass.IsPassing(at) || host.IsKernels(at)
}

// IsMovedDir reports whether somebody replaced a package's directory with a symbolic link. dpkg's file lists do not
// distinguish links from directories, so it checks the link's mtime: a link that dpkg unpacked has no fractional
// seconds.
func IsMovedDir(w *port.World, at string, isShipped func(string) bool) bool {
	if Within(at, "/usr") || pathclass.IsPassing(at) {
		return false
	}
	n, err := w.Lstat(at)
	if err != nil || n.Type != host.Link {
		return false
	}
	st, err := lstat(w.Dirs, at)
	isByHand, target := err == nil && st != nil && st.Mtim.Nsec != 0, LinkTarget(at, n)
	return isByHand && !holdsNoData(target) && !isShipped(target)
}

// addMovedDir handles a program's directory that was moved and replaced with a symbolic link. It lists the link and
// its target as user data, so that the undo keeps both.
func (pl *planner) addMovedDir(at string) error {
	target, err := pl.followLink(at, at, true)
	if target != "" {
		pl.Data = append(pl.Data, Data{Path: at, LeadsTo: target})
	}
	return err
}

// followLinks looks for user data behind the symbolic links and mount points in a scanned directory. If a link leads
// to some, the directory itself is treated as user data, too.
func (pl *planner) followLinks(dir string, s *scan) error {
	for _, d := range s.unseen {
		d.Via = dir
		pl.addElsewhere(d)
	}
	for _, at := range s.links {
		target, err := pl.followLink(dir, at, pl.own[at] != nil && pl.own[at].After.Type == host.Dir)
		if err != nil {
			return err
		}
		s.markIfData(at, target != "")
	}
	return nil
}

// followLink checks whether a symbolic link in dir leads to user data. If so, it adds the target to pl.Elsewhere and
// returns its path, otherwise "". If the link replaced a directory (wasDir), even an empty target counts: it may be
// the mount point of a missing disk.
func (pl *planner) followLink(dir, at string, wasDir bool) (string, error) {
	link, err := pl.observe(at)
	if err != nil || link.Type != host.Link || pl.rules.Mode == Evict {
		return "", err
	}
	isNoData := func(target string) bool {
		isInternal := Within(at, target) || (!wasDir && Within(target, pl.Dirs...))
		return holdsNoData(target) || isInternal
	}
	if pathclass.IsPassing(at) || IsUnit(at) || isNoData(LinkTarget(at, link)) {
		return "", nil
	}
	d := Data{Via: dir}
	if d.Path, d.Unseen = pl.resolve(at); isNoData(d.Path) {
		return "", nil
	}
	if d.Unseen == "" {
		if isShipped := pl.rules.Explains != nil && pl.rules.Explains(d.Path); isShipped && !host.Protected[d.Path] {
			return "", nil
		}
		isData, err := pl.measure(&d, 0)
		if err != nil || (!isData && !wasDir) {
			return "", err
		}
	}
	if wasDir {
		pl.Links = append(pl.Links, Path{Path: host.Bytes(at), Before: link, After: host.Nothing(), Temp: replace.TempName()})
	}
	if !Within(d.Path, pl.Dirs...) {
		pl.addElsewhere(d)
	}
	return d.Path, nil
}

// resolve follows a symbolic link to its real path. It stops early at a network mount, an unmounted disk or an
// untrusted user's link. The second result then gives the reason.
func (pl *planner) resolve(link string) (at, unseen string) {
	at, rest := host.Split(link)
	for links := 0; rest != ""; {
		var name string
		name, rest, _ = strings.Cut(rest, "/")
		next := path.Join(at, name)
		if why := pl.closedMounts()[next]; why != "" {
			return path.Join(next, rest), why
		}
		n, err := pl.w.Look(next)
		switch {
		case err != nil:
			return path.Join(next, rest), err.Error()
		case n.Type != host.Link:
			at = next
			continue
		case n.UID > 0 && n.UID != pl.h.UID:
			return path.Join(LinkTarget(next, n), rest), "the link " + host.Quoted(next) + " is " + pl.h.UserName(n.UID) + "'s, not root's"
		case links == port.MaxLinks:
			return next, "too many links"
		case path.IsAbs(string(n.Target)):
			at = "/"
		}
		rest, links = string(n.Target)+"/"+rest, links+1
	}
	return at, ""
}

// measure sets d.Size, and reports whether d.Path holds user data written after the given time, in nanoseconds.
func (pl *planner) measure(d *Data, since int64) (isData bool, err error) {
	st, err := lstat(pl.dirs, d.Path)
	s := scan{since: since}
	switch {
	case err != nil:
	case st == nil:
		d.Unseen = "it is missing"
	case st.Mode&unix.S_IFMT == unix.S_IFREG:
		isOthers := pl.own[d.Path] == nil && !pl.explains(d.Path)
		s.size, s.written = st.Size, isOthers && pl.isContent(d.Path, fileNode(uint32(st.Mode), st.Size)) && st.Ctim.Nano() >= since
	case st.Mode&unix.S_IFMT == unix.S_IFDIR && !pl.w.Owners(d.Path).Any(port.ByCheckout):
		err = pl.scanDir(d.Path, &s)
	}
	if errors.Is(err, fs.ErrPermission) {
		d.Unseen = "permission denied"
		return true, nil
	}
	d.Size = s.size
	return s.written, err
}

// addElsewhere adds d to the list of user data outside the program's directories. Of nested directories, the list
// keeps only the outermost. A readable location replaces an unreadable one.
func (pl *planner) addElsewhere(d Data) {
	covers := func(known Data) bool { return Within(d.Path, known.Path) && (known.Unseen == "" || d.Unseen != "") }
	if !slices.ContainsFunc(pl.Elsewhere, covers) {
		pl.Elsewhere = append(slices.DeleteFunc(pl.Elsewhere, func(known Data) bool { return Within(known.Path, d.Path) }), d)
	}
}

// findElsewhere looks for user data outside the program's directories: files that its accounts own, and paths that its
// configuration mentions. To avoid duplicates, it drops the entries of pl.Data inside those locations.
func (pl *planner) findElsewhere() error {
	if pl.searches {
		users := map[string]int{}
		maps.Copy(users, pl.newAccounts(passwd.PasswdFile))
		for _, name := range pl.earlierUsers {
			if uid, exists := pl.h.Names().Users[name]; exists {
				users[name] = uid
			}
		}
		for _, name := range slices.Sorted(maps.Keys(users)) {
			if err := pl.findOwned(name, users[name]); err != nil {
				return err
			}
		}
		if len(users) > 0 && len(pl.closedMounts()) > 0 {
			if err := pl.findInSettings(); err != nil {
				return err
			}
		}
	}
	pl.Data = slices.DeleteFunc(pl.Data, func(d Data) bool { return isInData(d.Path, pl.Elsewhere) })
	return nil
}

// findOwned records the topmost files and directories that a user owns and that hold data. Files older than the program
// are ignored: they belonged to an earlier user with the same ID.
func (pl *planner) findOwned(user string, uid int) error {
	since := pl.rules.Since
	if slices.Contains(pl.earlierUsers, user) {
		since = 0
	}
	tops, own := map[string]bool{}, slices.Clone(pl.Dirs)
	isJudged := func(dir string) bool {
		return tops[dir] || slices.ContainsFunc(pl.shared[dir], func(h holder) bool { return h.path.madeDir() })
	}
	for at := range uses.Owned(pl.w, passwd.ID{Number: uid}) {
		if Within(at, own...) || isJudged(at) || slices.ContainsFunc(host.Ancestors(at), isJudged) {
			continue
		}
		tops[at] = true
		planned, isPlanned := pl.w.Planned(at)
		getsOtherOwner := isPlanned && planned.UID != uid
		if getsOtherOwner || pathclass.IsPassing(at) || host.IsKernels(at) {
			continue
		}
		d := Data{Path: at, User: user}
		isData, err := pl.measure(&d, since)
		if err != nil {
			return err
		}
		if isData {
			pl.addElsewhere(d)
		} else if pl.w.DirExists(at) { // no data yet, but a service may write some there as it stops
			pl.Dirs = append(pl.Dirs, at)
		}
	}
	return nil
}

// findInSettings scans the program's configuration for paths on mounts that golem does not enter. The search by owner
// cannot find data there.
func (pl *planner) findInSettings() error {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\r\n\"'=,;:", r) }
	for _, dir := range pl.Dirs {
		if !host.Beneath(dir, "/etc") || uses.IsRemote(pl.w, dir) {
			continue
		}
		err := host.Walk(pl.dirs, dir, func(file string, n host.Node) error {
			isAsInstalled := n.Mtime < pl.rules.Since || (pl.own[file] != nil && pl.now[file].SameContent(pl.own[file].After))
			if n.Type != host.File || (isAsInstalled && len(pl.earlierUsers) == 0) {
				return nil
			}
			n, err := pl.h.Observe(pl.dirs, file, maxText)
			for line := range strings.Lines(string(n.Data)) {
				setting, _, _ := strings.Cut(line, "#")
				for word := range strings.FieldsFuncSeq(setting, isSeparator) {
					pl.addIfOnClosedMount(dir, path.Clean(word))
				}
			}
			return err
		})
		if err != nil && !errors.Is(err, fs.ErrPermission) { // the apply repeats the search as root
			return err
		}
	}
	return nil
}

// addIfOnClosedMount assumes that a path holds user data if it is on a network mount or an unmounted disk, where golem
// cannot check. dir is the directory whose configuration mentions the path.
func (pl *planner) addIfOnClosedMount(dir, at string) {
	if !path.IsAbs(at) || holdsNoData(at) || Within(at, pl.Dirs...) {
		return
	}
	for _, mount := range append(host.Ancestors(at), at) {
		if why := pl.closedMounts()[mount]; why != "" {
			pl.addElsewhere(Data{Path: at, Unseen: why, Via: dir})
		}
	}
}
