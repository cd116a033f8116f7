package uses

import (
	"errors"
	"iter"
	"os"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"golem/internal/parallel"
	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// imageDirs hold images and containers. The owner IDs of their files do not refer to this host's users.
var imageDirs = []string{"/var/lib/containers", "/var/lib/docker", "/var/lib/containerd", "/var/lib/machines", "/var/lib/lxc"}

// A search is an index of the directories in which each account has files. A run builds it on first use. After golem
// changes the host, only directories with a new ctime are read again.
type search struct {
	mu    sync.Mutex
	h     *host.Host
	disks *disks // the mount points at the last call of update; nil before the first call
	dirs  map[string]directory
	// gaps are the places that could not be searched.
	gaps     []Use
	deadline time.Time
	isLate   bool
}

// A directory lists the accounts, except root, that own one of its entries or appear in an entry's ACL.
type directory struct {
	ctime int64
	ids   []passwd.ID
}

// An entry is a path with its owner, its group, and the accounts in its ACLs.
type entry struct {
	path     string
	isDir    bool
	uid, gid int
	acl      []passwd.ID
	ctime    int64
}

// searchOf returns the run's up-to-date index of file owners. Each plan builds a new index, and its apply reuses that.
func searchOf(w *port.World) *search {
	ofRun := host.Remember(&w.Host.Cache, "search of the disks", func() *atomic.Pointer[search] { return &atomic.Pointer[search]{} })
	s := port.Remember(w, "search of the disks", func() *search {
		if !w.Applying || ofRun.Load() == nil {
			ofRun.Store(&search{h: w.Host, dirs: map[string]directory{}})
		}
		return ofRun.Load()
	})
	s.update(disksOf(w), w.Timeout)
	return s
}

// update builds the index of file owners, or rereads the directories that have changed. It does nothing if it gets the
// same *disks as last time: callers create a new one after each change to the host.
func (s *search) update(now *disks, timeout time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.disks == now || s.isLate {
		return
	}
	isFirst := s.disks == nil
	s.disks, s.deadline = now, time.Now().Add(timeout)
	if isFirst {
		s.gaps = now.unanswered(s.h)
		s.walk("/")
		return
	}
	for _, dir := range s.changed() {
		s.walk(dir)
	}
}

// changed returns the indexed directories whose ctime has changed. It includes their parents, because a directory's
// owner is indexed under its parent.
func (s *search) changed() (dirs []string) {
	for dir, was := range s.dirs {
		var st unix.Stat_t
		switch {
		case s.isSkipped(dir) || unix.Lstat(path.Join(s.h.Root, dir), &st) != nil:
			delete(s.dirs, dir)
		case st.Ctim.Nano() != was.ctime:
			dirs = append(dirs, dir, path.Dir(dir))
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

func (s *search) isSkipped(dir string) bool {
	for dir != "/" && !s.disks.skipped[dir] {
		dir = path.Dir(dir)
	}
	return dir != "/"
}

// walk indexes a directory, and any of its subdirectories that are not yet indexed. It reads the directories of one
// depth in parallel.
func (s *search) walk(top string) {
	for level := []string{top}; len(level) > 0 && !s.isLate; {
		found := make([]dirScan, len(level))
		late := parallel.Chunks(len(level), func(from, to int) error {
			for i := from; i < to; i++ {
				if time.Now().After(s.deadline) {
					return errLate
				}
				found[i] = s.read(level[i])
			}
			return nil
		})
		var next []string
		for i, l := range found {
			if errno := unix.Errno(0); errors.As(l.err, &errno) && len(s.gaps) == 0 {
				s.gaps = append(s.gaps, unknown(level[i], errno.Error()))
			}
			s.dirs[level[i]], next = l.directory, append(next, l.newDirs...)
		}
		if late != nil {
			s.isLate, s.gaps = true, append(s.gaps, unknown("/", late.Error()))
		}
		level = next
	}
}

var errLate = errors.New("the search took longer than the policy's timeout")

// A dirScan is the result of reading one directory.
type dirScan struct {
	directory
	newDirs []string // its subdirectories that are not yet indexed
	err     error
}

func (s *search) read(dir string) (l dirScan) {
	var entries []entry
	entries, l.ctime, l.err = s.list(dir)
	for _, e := range entries {
		for _, id := range append([]passwd.ID{{Number: e.uid}, {Group: true, Number: e.gid}}, e.acl...) {
			if id.Number != 0 && !slices.Contains(l.ids, id) {
				l.ids = append(l.ids, id)
			}
		}
		if _, known := s.dirs[e.path]; e.isDir && !known {
			l.newDirs = append(l.newDirs, e.path)
		}
	}
	return l
}

// list reads a directory without following links. It returns a ctime of 0 if the directory changed so recently that
// another change could get the same timestamp.
func (s *search) list(dir string) (entries []entry, ctime int64, err error) {
	full := path.Join(s.h.Root, dir)
	flags := unix.O_RDONLY | unix.O_DIRECTORY | unix.O_CLOEXEC
	if dir != "/" {
		flags |= unix.O_NOFOLLOW
	}
	fd, err := unix.Open(full, flags, 0)
	if host.NoDir(err) {
		return nil, 0, nil // the directory was just removed
	}
	if errors.Is(err, unix.EACCES) && isOutsideNamespace(full) {
		return nil, 0, nil
	}
	if err != nil {
		return nil, 0, err
	}
	f := os.NewFile(uintptr(fd), full)
	defer f.Close()
	var st unix.Stat_t
	if unix.Fstat(fd, &st) == nil && host.TimestampReliable(st.Ctim.Nano(), time.Now()) {
		ctime = st.Ctim.Nano()
	}
	names, err := f.Readdirnames(-1)
	slices.Sort(names)
	for _, name := range names {
		at := path.Join(dir, name)
		if s.disks.skipped[at] || slices.Contains(imageDirs, at) || unix.Fstatat(fd, name, &st, unix.AT_SYMLINK_NOFOLLOW) != nil {
			continue
		}
		entries = append(entries, entry{at, st.Mode&unix.S_IFMT == unix.S_IFDIR, int(st.Uid), int(st.Gid), aclOf(full + "/" + name), st.Ctim.Nano()})
	}
	if host.NoDir(err) {
		err = nil
	}
	return entries, ctime, err
}

// isOutsideNamespace reports whether a directory is closed even to root, because its owner or group is outside golem's user
// namespace. That is so for lost+found in an unprivileged container. The kernel shows such an ID as its overflow ID.
func isOutsideNamespace(dir string) bool {
	const overflowID = 65534
	var st unix.Stat_t
	if os.Geteuid() != 0 || !linux.InUserNamespace() || unix.Lstat(dir, &st) != nil {
		return false
	}
	return st.Uid == overflowID || st.Gid == overflowID
}

// aclOf returns the accounts that the ACLs of a file name.
func aclOf(file string) []passwd.ID {
	if size, err := unix.Llistxattr(file, nil); err != nil || size == 0 {
		return nil
	}
	attrs, _ := host.ReadXattrs(host.LinkXattrs{Path: file}) // fails if the file was just removed
	return namedIn(attrs)
}

func namedIn(attrs map[string][]byte) (ids []passwd.ID) {
	for _, name := range []string{host.ACLAccess, host.ACLDefault} {
		acl, _ := host.ParseACL(attrs[name]) // a missing list names nobody
		for _, e := range acl {
			if e.Tag == host.ACLUser || e.Tag == host.ACLGroup {
				ids = append(ids, passwd.ID{Group: e.Tag == host.ACLGroup, Number: int(e.ID)})
			}
		}
	}
	return ids
}

func (e entry) belongsTo(id passwd.ID) bool {
	return id == passwd.ID{Number: e.uid} || id == passwd.ID{Group: true, Number: e.gid}
}

// entriesOf yields the paths that an account currently owns or has in an ACL. A directory comes before its contents.
func (s *search) entriesOf(id passwd.ID) iter.Seq[entry] {
	s.mu.Lock()
	defer s.mu.Unlock()
	var dirs []string
	for dir, d := range s.dirs {
		if slices.Contains(d.ids, id) {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	return func(yield func(entry) bool) {
		for _, dir := range dirs {
			entries, _, _ := s.list(dir) // walk has already reported an unreadable directory
			for _, e := range entries {
				if (e.belongsTo(id) || slices.Contains(e.acl, id)) && !yield(e) {
					return
				}
			}
		}
	}
}

// Owned lists the real paths that an account other than root owns on the host now. A directory comes before its contents.
func Owned(w *port.World, id passwd.ID) iter.Seq[string] {
	return func(yield func(string) bool) {
		for e := range searchOf(w).entriesOf(id) {
			if e.belongsTo(id) && !yield(e.path) {
				return
			}
		}
	}
}

// Unsearched returns the places where an account may own files that Owned does not list.
func Unsearched(w *port.World) []Use {
	return slices.Concat(searchOf(w).gaps, newView(w, Going{}).unmounted())
}
