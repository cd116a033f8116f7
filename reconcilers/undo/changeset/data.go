package changeset

import (
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// dataReason labels the backup of a file that an installed program wrote while in use, like a database.
const dataReason = "data of the program"

// A Data is a directory or file of user data: content written after a program was installed, like a database. Undoing
// the installation must not lose it.
type Data struct {
	Path string
	Size int64 // of all its files
	// Few names the files with user data, if they are at most a tenth of the directory's files. Otherwise it is "".
	Few string
	// LeadsTo is the link's target, if somebody replaced the directory Path with a symbolic link.
	LeadsTo string
	// Unseen is the reason why golem could not read the data. If it is set, Size is unknown.
	Unseen string
	// Via and User explain how golem found data outside the program's directories. Via is the program's directory with a
	// link or setting that points to the data. User is the program's account that owns the data.
	Via, User string
}

// IsElsewhere reports whether the data is outside the program's directories.
func (d Data) IsElsewhere() bool { return d.Via != "" || d.User != "" }

// An extra is a path in one of the program's directories that its installation did not write, like a log or an upload.
type extra struct {
	at   string
	mode uint32
	size int64
	// explained is true if golem or a package manager created the path, or if it is older than the program.
	explained bool
}

func (e extra) is(format uint32) bool { return e.mode&unix.S_IFMT == format }

// fileNode returns the mode and the size of a regular file as a node without content.
func fileNode(mode uint32, size int64) host.Node {
	return host.Node{Type: host.File, Mode: int(mode &^ unix.S_IFMT), Size: size}
}

// A scan is the result of walking one of the program's directories.
type scan struct {
	since   int64 // files older than this predate the program
	size    int64
	written bool // the directory holds user data, like a database
	filled  bool // the directory holds a non-empty file
	extras  []extra
	files   int
	causes  []string // the files in which user data was found
	links   []string // the symbolic links that others added
	unseen  []Data   // the mount points that golem does not enter
}

// markIfData records that the given file makes the scanned directory user data. It does nothing if isData is false.
func (s *scan) markIfData(at string, isData bool) {
	if isData {
		s.written, s.causes = true, append(s.causes, at)
	}
}

// fewCauses names the files with user data in the scanned directory. It returns "" if they are more than a tenth of
// all files there.
func (s *scan) fewCauses() string {
	if 10*len(s.causes) > s.files {
		return ""
	}
	return port.SomeNames(s.causes)
}

// findData scans an installed program's directories for user data, like a database. It also collects the files that
// were edited or added after the installation.
func (pl *planner) findData() error {
	if pl.rules.Mode == Plain {
		return nil
	}
	var links []string
	pl.Dirs, links = pl.programDirs()
	for _, at := range links {
		if err := pl.addMovedDir(at); err != nil {
			return err
		}
	}
	for _, dir := range pl.Dirs {
		if why := pl.whyUnmounted(dir); why != "" {
			pl.Data = append(pl.Data, Data{Path: dir, Unseen: why})
			continue
		}
		var s scan
		if p := pl.own[dir]; p == nil || !p.madeDir() {
			s.since = pl.rules.Since
		}
		if err := pl.scanDir(dir, &s); err != nil {
			return err
		}
		if err := pl.followLinks(dir, &s); err != nil {
			return err
		}
		known := slices.ContainsFunc(pl.rules.Data, func(at string) bool { return Within(at, dir) })
		if s.written || (s.filled && known) {
			pl.Data = append(pl.Data, Data{Path: dir, Size: s.size, Few: s.fewCauses()})
		}
		if !pl.inData(dir) || pl.rules.Mode == Evict {
			pl.extras = append(pl.extras, s.extras...)
		}
	}
	if err := pl.findElsewhere(); err != nil {
		return err
	}
	for i := range pl.set {
		p := &pl.set[i]
		at, now := string(p.Path), pl.now[string(p.Path)]
		mayBeEdited := p.isChangedSince(now) && !pathclass.IsPassing(at) && !IsTable(at)
		if mayBeEdited && !pl.explains(at) {
			pl.Edited = append(pl.Edited, at)
		}
		if now.Type != host.File || pl.inData(at) || pl.rules.Mode == Evict {
			continue
		}
		isKnownData := slices.Contains(pl.rules.Data, at) || (p.Made() && pl.isLeft(at))
		if isKnownData || (pl.isRewritten(p) && !pl.isText(p)) {
			pl.Data = append(pl.Data, Data{Path: at, Size: now.Size})
		}
	}
	return nil
}

func (pl *planner) isText(p *Path) bool {
	_, _, _, ok := pl.texts(p, pl.now[string(p.Path)])
	return ok || isIndivisible(p)
}

// programDirs returns the topmost directories that the program created or assigned to one of its users. Those that were
// replaced with symbolic links are returned in links.
func (pl *planner) programDirs() (top, links []string) {
	dirs := slices.Concat(pl.rules.Dirs, pl.rules.Data)
	uids := map[int]bool{}
	for _, id := range pl.newAccounts(passwd.PasswdFile) {
		uids[id] = true
	}
	for i := range pl.set {
		p := &pl.set[i]
		isGivenToNewUser := p.After.Type == host.Dir && uids[p.After.UID] && p.Before.UID != p.After.UID
		if p.madeDir() || isGivenToNewUser {
			dirs = append(dirs, string(p.Path))
		}
	}
	slices.SortFunc(dirs, Compare)
	for _, dir := range slices.Compact(dirs) {
		isNested := len(top) > 0 && Within(dir, top[len(top)-1])
		isShared := pl.rules.SharedParents[dir] && !slices.Contains(pl.rules.Data, dir)
		if isNested || isShared || IsUnit(dir) || pl.rules.skips(pl.own[dir]) {
			continue
		}
		if n, err := pl.observe(dir); err != nil || n.Type == host.Dir { // the scan reports the error
			top = append(top, dir)
		} else if n.Type == host.Link {
			links = append(links, dir)
		}
	}
	return top, links
}

// scanDir walks a directory recursively, and adds its sizes, data files, extra paths and links to s.
func (pl *planner) scanDir(dir string, s *scan) error {
	names, err := pl.w.Names(dir)
	if err != nil {
		return err
	}
	slices.Sort(names)
	for _, name := range names {
		at := path.Join(dir, name)
		if why := pl.closedMounts()[at]; why != "" && !pathclass.IsPassing(at) {
			s.markIfData(at, true)
			s.unseen = append(s.unseen, Data{Path: at, Unseen: why})
			continue
		}
		st, err := lstat(pl.dirs, at)
		if err != nil {
			return err
		}
		if st == nil || Within(at, pl.h.OwnFiles...) {
			continue
		}
		e := extra{at: at, mode: uint32(st.Mode), size: st.Size}
		if e.is(unix.S_IFREG) {
			s.size, s.filled, s.files = s.size+e.size, s.filled || e.size > 0, s.files+1
		}
		p := pl.own[at]
		switch {
		case pl.isLeft(at):
			s.markIfData(at, true)
		case p != nil && p.After.Type != host.Absent:
			s.markIfData(at, pl.isRewritten(p))
			e.explained = pl.now[at].SameContent(p.After)
		default:
			e.explained = pl.explains(at) || st.Ctim.Nano() < s.since || pl.isRestoredOriginal(at, s.since)
			s.markIfData(at, e.is(unix.S_IFREG) && !e.explained && pl.isContent(at, fileNode(e.mode, e.size)))
			if p == nil && (!s.written || pl.rules.Mode == Evict) {
				s.extras = append(s.extras, e)
			}
		}
		if e.is(unix.S_IFLNK) && !e.explained {
			s.links = append(s.links, at)
		}
		if e.is(unix.S_IFDIR) && !pl.w.Owners(at).Any(port.ByCheckout) {
			if err := pl.scanDir(at, s); err != nil {
				return err
			}
		}
	}
	return nil
}

// isContent reports whether a file may hold user data. Empty files, logs, caches, locks and generated files do not.
// Neither do files that grant access or run code, like sudo rules and cron jobs. A private key is never a cache.
func (pl *planner) isContent(at string, file host.Node) bool {
	mayHoldData := file.Size > 0 && (!isDisposable(at, file.Size) || pl.isCachedKey(at, file))
	return mayHoldData && !givesRights(at) && !isToolWritten(at)
}

// isDisposable reports whether a file is a log, a cache or a lock.
func isDisposable(at string, size int64) bool {
	return pathclass.IsLog(at) || pathclass.IsCache(at) || isLock(at, size)
}

// isRewritten reports whether an installed file has since been filled with user data, like a database that started
// empty. Edited configuration does not count.
func (pl *planner) isRewritten(p *Path) bool {
	at, now := string(p.Path), pl.now[string(p.Path)]
	if !p.isChangedSince(now) {
		return false
	}
	isSettings := IsSystem(at) || IsStartFile(at) || IsTable(at)
	return !isSettings && pl.isContent(at, now) && !pl.explains(at)
}

// explains reports whether a path's current content comes from golem, another recorded program or a package manager.
func (pl *planner) explains(at string) bool {
	if pl.isGolemsWork(at) || pl.rules.Regenerated[at] {
		return true
	}
	if others := pl.shared[at]; len(others) > 0 {
		now, err := pl.observe(at)
		if err == nil && slices.ContainsFunc(others, func(h holder) bool { return now.SameContent(h.path.After) || IsSystem(at) }) {
			return true
		}
	}
	return pl.rules.Explains != nil && pl.rules.Explains(at)
}

// inData reports whether a path is, or is inside, the user data listed in r.Data or r.Elsewhere.
func (r *Return) inData(at string) bool {
	return isInData(at, r.Data) || isInData(at, r.Elsewhere)
}

func isInData(at string, data []Data) bool {
	return slices.ContainsFunc(data, func(d Data) bool { return Within(at, d.Path) })
}

// DataPaths returns the paths of the user data that was found, like a database's directory.
func (r *Return) DataPaths() []string {
	all := make([]string, len(r.Data))
	for i, d := range r.Data {
		all[i] = d.Path
	}
	return all
}

// staysAsData reports whether the undo keeps one of the program's own paths because it is, or is inside, user data.
// Files that grant access or run automatically, like ssh keys and cron jobs, are never kept.
func (pl *planner) staysAsData(p *Path) bool {
	at, now := string(p.Path), pl.now[string(p.Path)]
	if pl.rules.Mode == Evict || !pl.inData(at) {
		return false
	}
	if givesRights(at) && p.After.Type != host.Dir {
		return false
	}
	return pl.rules.Mode != Downgrade || IsState(at) || !now.SameContent(p.After)
}

// undoExtras plans to delete the logs, caches, locks and empty directories that appeared in the directories being
// removed. When a command's run is rolled back (Evict mode), it also moves user data to the backups.
func (pl *planner) undoExtras() error {
	spared := " " // a mount point, which stays with all its contents
	for _, e := range pl.extras {
		if host.Beneath(e.at, spared) || !pl.removes(path.Dir(e.at)) {
			continue
		}
		evicts := pl.rules.Mode == Evict && pl.inData(e.at)
		isEmptyState := IsState(e.at) && e.is(unix.S_IFREG) && e.size == 0
		passing := isDisposable(e.at, e.size) || isEmptyState
		isDirOrLink := e.is(unix.S_IFDIR) || e.is(unix.S_IFLNK)
		switch {
		case e.explained && !(e.is(unix.S_IFDIR) && pl.isLeavingDir(e.at)):
			continue
		case e.is(unix.S_IFSOCK), e.is(unix.S_IFIFO):
			pl.sockets = append(pl.sockets, e.at)
			continue
		case !isDirOrLink && !passing && !evicts:
			continue
		}
		now, err := pl.observe(e.at)
		if err != nil {
			return err
		}
		pl.now[e.at] = now
		switch {
		case now.Mount:
			spared = e.at
		case now.Type == host.Special, now.Type == host.Absent:
		case now.Type == host.Dir:
			pl.change(e.at, host.Nothing())
		case passing:
			pl.discard(e.at)
		case evicts:
			pl.displace(e.at, host.Nothing(), dataReason)
		case pl.removes(LinkTarget(e.at, now)):
			pl.displace(e.at, host.Nothing(), "a link to a file of the program")
		}
	}
	return nil
}

// LinkTarget returns a symbolic link's target as an absolute path, without accessing the file system.
func LinkTarget(at string, link host.Node) string {
	if path.IsAbs(string(link.Target)) {
		return path.Clean(string(link.Target))
	}
	return path.Join(path.Dir(at), string(link.Target))
}

// Missing returns the paths that the program created and that no longer exist. It ignores logs, caches, and files in
// data directories under /var, because a database deletes its own files.
func Missing(w *port.World, set []Path, rules Rules) ([]string, error) {
	dirs := w.Host.NewDirs()
	defer dirs.Close()
	var gone []string
	for i := range set {
		p, at := &set[i], string(set[i].Path)
		if !p.Made() || pathclass.IsPassing(at) || rules.skips(p) {
			continue
		}
		if there, err := IsThere(w.Host, dirs, at); err != nil {
			return nil, err
		} else if !there {
			gone = append(gone, at)
		}
	}
	if !slices.ContainsFunc(gone, IsState) {
		return gone, nil
	}
	r, err := FindData(w, set, rules)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(gone, func(at string) bool { return IsState(at) && r.inData(at) }), nil
}

// FindData finds a program's directories and the user data in them, without planning an undo or searching whole disks.
func FindData(w *port.World, set []Path, rules Rules) (*Return, error) {
	return newPlanner(w, set, rules).onlyData()
}

// FindAllData is like FindData, but also searches the disks for data that the program's users own. earlierUsers lists
// the users that remain from an earlier installation, and so are not in the change set.
func FindAllData(w *port.World, set []Path, rules Rules, earlierUsers []string) (*Return, error) {
	pl := newPlanner(w, set, rules)
	pl.searches, pl.earlierUsers = true, earlierUsers
	return pl.onlyData()
}

func (pl *planner) onlyData() (*Return, error) {
	defer pl.dirs.Close()
	if err := pl.look(); err != nil {
		return nil, err
	}
	return pl.Return, pl.findData()
}
