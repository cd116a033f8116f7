package command

import (
	"crypto/md5"
	"encoding/hex"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
)

// This file distinguishes a command's own changes from those of the packages that it installs or removes. A listing
// only omits a path if the records of dpkg or its helper programs explain the change.

// An author classifies a changed path by who gave it its final state.
type author int

const (
	byCommand author = iota
	byPackage        // the path is as its package ships it, or is part of dpkg's database
	byScript         // a helper of package scripts, like ucf, has recorded the path
	altered          // a package ships the path with different content
	retouched        // the path has its package's content, but perhaps another owner or mode
	displaced        // a package replaced or removed content that no package had shipped
)

// An attribution holds the data from dpkg that is needed to find the author of each changed path.
type attribution struct {
	l    *lister
	dirs *host.Dirs // of the host after the command
	// These hold MD5 sums: of the packages' files before the command, of those after it, and of the files that ucf installed.
	before, after, generated dpkg.Sums
	shipped                  dpkg.Shipment
	conffiles                map[string]bool
	alternatives             map[string]bool // the links that update-alternatives manages in automatic mode
	// The map unpacked has the time at which dpkg finished unpacking each package. dpkg is known to have been running
	// between the times in the fields lastUnpacked and ended.
	unpacked            map[string]int64
	lastUnpacked, ended int64
	// missing are the paths that a new package ships, and that the command removed again.
	missing []changeset.Path
}

// attribute determines for each path whether the command itself or one of its packages changed it.
func (l *lister) attribute() error {
	l.authors, l.isLate, l.out.OfPackages = map[string]author{}, map[string]bool{}, map[string]bool{}
	if len(l.out.Versions) == 0 {
		return nil
	}
	a := &attribution{
		l: l, dirs: l.names.NewDirs(), before: dpkg.Sums{}, after: dpkg.Sums{}, generated: dpkg.Sums{},
		conffiles: map[string]bool{}, alternatives: map[string]bool{}, unpacked: map[string]int64{},
	}
	defer a.dirs.Close()
	for _, phase := range []func() error{a.readSums, a.readShipment, a.readAlternatives} {
		if err := phase(); err != nil {
			return err
		}
	}
	for i := range l.set {
		p, at := &l.set[i], string(l.set[i].Path)
		changed := a.changedAt(at)
		who := a.authorOf(p, changed)
		l.authors[at] = who
		if who == byPackage || who == byScript {
			l.out.OfPackages[at] = true
		}
		whileDpkgRan := a.lastUnpacked <= changed && changed <= a.ended
		isProbablyByScript := whileDpkgRan && who != altered && who != displaced
		l.isLate[at] = l.out.OfPackages[at] || isProbablyByScript
	}
	l.missing = a.missing
	return nil
}

// changedAt returns a path's ctime in nanoseconds, or 0 if the path does not exist.
func (a *attribution) changedAt(at string) int64 {
	fd, err := a.dirs.Fd(path.Dir(at))
	var st unix.Stat_t
	if err != nil || unix.Fstatat(fd, path.Base(at), &st, unix.AT_SYMLINK_NOFOLLOW) != nil {
		return 0
	}
	return st.Ctim.Nano()
}

// readSums reads the old and the new version of each checksum list of dpkg or ucf that the command changed.
func (a *attribution) readSums() error {
	a.ended = a.changedAt(dpkg.StatusFile)
	for i := range a.l.set {
		p, at := &a.l.set[i], string(a.l.set[i].Path)
		if !dpkg.IsSumsFile(at) && at != dpkg.StatusFile && at != dpkg.UcfSumsFile {
			continue
		}
		before, after, err := a.l.sides(p)
		if err != nil {
			return err
		}
		if at == dpkg.UcfSumsFile {
			a.generated.Add(at, string(after))
			continue
		}
		a.before.Add(at, string(before))
		a.after.Add(at, string(after))
		if dpkg.IsSumsFile(at) && p.After.Type == host.File {
			a.unpacked[p.Package] = a.changedAt(at) // dpkg puts this list in place after the package's files
			a.lastUnpacked = max(a.lastUnpacked, a.unpacked[p.Package])
		}
	}
	if a.lastUnpacked == 0 {
		a.lastUnpacked = a.ended
	}
	return nil
}

// readShipment reads which paths the changed packages ship now, and finds those that are missing.
func (a *attribution) readShipment() error {
	all, err := dpkg.ReadInventory(a.l.names)
	if err != nil {
		return err
	}
	changed, isNew := dpkg.Inventory{}, map[string]bool{}
	for _, c := range a.l.out.Versions {
		if p := all[c.Name]; p != nil {
			changed[c.Name], isNew[c.Name] = p, c.From == ""
			for _, at := range p.ConffilePaths() {
				a.conffiles[at] = true
			}
		}
	}
	if a.shipped, err = changed.ReadShipment(a.l.names); err != nil {
		return err
	}
	excluded, err := dpkg.ExcludedPrefixes(a.l.names)
	if err != nil {
		return err
	}
	gone := " " // the last missing directory, whose contents are skipped; " " matches no path
	for _, at := range slices.SortedFunc(maps.Keys(a.shipped.Shippers), changeset.Compare) {
		name := a.shipped.Shippers[at][0]
		isExcluded := slices.ContainsFunc(excluded, func(prefix string) bool { return strings.HasPrefix(at, prefix) })
		isKnown := a.l.own[at] != nil || host.Beneath(at, gone)
		shouldExist := isNew[name] && !isExcluded
		if !shouldExist || isKnown || a.changedAt(at) != 0 {
			continue
		}
		// The sandbox may lack this file system. The command did not change the path, so check it on the real host.
		if n, err := a.l.w.Lstat(at); err != nil || n.Type == host.Absent {
			a.missing, gone = append(a.missing, changeset.Path{Path: host.Bytes(at), Package: name}), at
		}
	}
	return nil
}

func (a *attribution) readAlternatives() error {
	groups, err := dpkg.ReadAlternatives(a.l.names)
	for _, group := range groups {
		for _, link := range group.Links {
			if p := a.l.own[link]; p != nil && !group.Manual {
				a.alternatives[link], a.alternatives[changeset.LinkTarget(link, p.After)] = true, true
			}
		}
	}
	return err
}

// authorOf determines whether the command itself, a package or a package's script last changed a path, given its ctime.
func (a *attribution) authorOf(p *changeset.Path, changed int64) author {
	at := string(p.Path)
	switch {
	case isPackageDatabase(p):
		return byPackage
	case p.Package == "" && a.isOnRecord(p):
		return byScript
	case p.Package == "":
		return byCommand
	}
	isFreshConffile := a.conffiles[at] && changed <= a.ended && isUsual(p)
	isAsUnpacked := changed <= a.unpacked[p.Package] || isFreshConffile
	hasSum := a.after[at] != ""
	switch {
	case p.After.Type == host.Absent && a.shipped.Has(at):
		return altered
	case p.After.Type == host.Absent:
	case !a.shipped.Has(at):
		return byCommand // the package no longer ships this path
	case hasSum && a.md5(p, p.After) != a.after[at]:
		return altered
	case !hasSum && p.After.Type != host.Dir && changed > a.unpacked[p.Package]: // symlinks have no checksum, so judge by the ctime
		return altered
	}
	switch {
	case p.Before.Type == host.File && !p.Before.SameContent(p.After) && a.md5(p, p.Before) != a.before[at]:
		return displaced
	case p.After.Type == host.Absent, p.After.Type == host.Dir && isUsual(p):
		return byPackage
	case p.After.Type == host.Dir, !isAsUnpacked:
		return retouched
	}
	return byPackage
}

// isUsual reports whether a path keeps its owner and mode, or is new and belongs to root with mode 0644 or 0755.
func isUsual(p *changeset.Path) bool {
	n := p.After
	if !p.Made() {
		return p.Before.Mode == n.Mode && p.Before.UID == n.UID && p.Before.GID == n.GID
	}
	hasUsualMode := n.Mode == host.DefaultFileMode || n.Mode == host.DefaultDirMode
	return hasUsualMode && n.UID == 0 && n.GID == 0
}

// md5 returns the checksum of n, the old or new version of a path. For an unreadable file it returns a value that
// matches no package, so that the listing shows the file.
func (a *attribution) md5(p *changeset.Path, n host.Node) string {
	const none = "none"
	if n.Type != host.File {
		return none
	}
	src, err := a.l.open(p, n)
	if err != nil {
		return none
	}
	defer src.Close()
	sum := md5.New()
	if _, err := io.Copy(sum, src); err != nil {
		return none
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// isPackageDatabase reports whether a path belongs to the database of dpkg, apt or one of their helper programs.
func isPackageDatabase(p *changeset.Path) bool {
	at := string(p.Path)
	if rest, ok := strings.CutPrefix(at, dpkg.Dir+"/"); ok {
		top, _, _ := strings.Cut(rest, "/")
		isGone := p.After.Type == host.Absent
		return p.Package != "" || isGone || slices.Contains([]string{"status", "available", "arch", "triggers", "alternatives", "updates"}, top)
	}
	return strings.HasPrefix(at, "/var/lib/systemd/deb-systemd-") ||
		changeset.Within(at, dpkg.MarksFile, "/var/lib/apt/lists", "/var/lib/systemd/catalog", "/var/lib/ucf", "/var/cache/debconf")
}

// isOnRecord reports whether ucf, update-alternatives, update-rc.d or deb-systemd-helper created or removed a path.
func (a *attribution) isOnRecord(p *changeset.Path) bool {
	at, n := string(p.Path), p.After
	if n.Type == host.Absent {
		n = p.Before
	} else if !p.Made() {
		return false
	}
	if n.Type == host.File {
		isFromUcf := p.Made() && a.generated[at] != ""
		return isFromUcf && isUsual(p) && a.md5(p, n) == a.generated[at]
	}
	isEnabling := false
	for dir, notes := range map[string]string{"/etc/systemd/system/": "deb-systemd-helper-enabled/", "/etc/systemd/user/": "deb-systemd-user-helper-enabled/"} {
		if rest, ok := strings.CutPrefix(at, dir); ok {
			isEnabling = a.l.own["/var/lib/systemd/"+notes+rest] != nil
		}
	}
	if n.Type != host.Link {
		return isEnabling
	}
	target := changeset.LinkTarget(at, n)
	if next := a.l.own[target]; a.alternatives[at] && next != nil && a.alternatives[target] {
		target = changeset.LinkTarget(target, next.After)
	}
	isRunLevel, _ := path.Match("/etc/rc?.d/*", at) // the pattern is valid
	shipped := a.l.own[dpkg.RealPath(a.l.names, target)]
	isHelperLink := isEnabling || isRunLevel || a.alternatives[at]
	return isHelperLink && shipped != nil && shipped.Package != ""
}

// packageRemark describes how a path differs from its package's version, or returns "".
func packageRemark(p *changeset.Path, who author) string {
	switch {
	case who == altered && p.After.Type == host.Absent:
		return "package " + p.Package + " ships it"
	case who == altered:
		return "not as package " + p.Package + " ships it"
	case who == retouched:
		return "of package " + p.Package
	case who == displaced && p.After.Type == host.Absent:
		return "edited; goes with package " + p.Package
	case who == displaced:
		return "edited; package " + p.Package + " replaces it"
	}
	return ""
}
