package backup

import (
	"bufio"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/data/files"
	"golem/reconcilers/data/restic"
	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// A firstPass knows which files the second pass must read again. restic skips a file whose times and size are those in the
// first pass's snapshot. But a write through mmap(2) sets the times only if its page was clean, and on tmpfs hardly ever.
//
// A backup that gives way to a run keeps its firstPass, and so need not read all files again.
type firstPass struct {
	root   string // has the directory proc
	id     string // of the newest snapshot of a first pass; "" for none
	began  time.Time
	mapped map[uint64]bool // the inodes that a process had mapped for writing
}

// begin flushes the items' file systems. After that, the next write to any mapped page sets its file's times.
func (f *firstPass) begin(copies []*itemCopy) error {
	if f.began.IsZero() {
		const tick = 20 * time.Millisecond
		f.began, f.mapped = time.Now().Add(-tick).Truncate(time.Second), map[uint64]bool{} // some file systems store whole seconds
	}
	var dirs []string
	for _, c := range copies {
		for _, saved := range c.paths {
			dirs = append(append(dirs, saved.Real, path.Dir(saved.Real)), c.Counts[saved.Path].Mounts...)
		}
	}
	isFlushed := map[uint64]bool{}
	for _, dir := range dirs {
		var st unix.Stat_t
		if unix.Stat(dir, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFDIR || isFlushed[uint64(st.Dev)] {
			continue
		}
		isFlushed[uint64(st.Dev)] = true
		if err := syncFileSystem(dir); err != nil {
			return host.Wrap(err, "flush the file system of", dir)
		}
	}
	f.noteMappedFiles()
	return nil
}

// noteMappedFiles reads the shared, writable mappings of all processes. It ignores their devices, whose numbers differ from
// stat's on btrfs and overlayfs. An inode of another file system only makes restic read one more file.
func (f *firstPass) noteMappedFiles() {
	lists, _ := filepath.Glob(path.Join(f.root, "proc/[0-9]*/maps")) // the pattern is valid
	for _, list := range lists {
		maps, err := os.Open(list)
		if err != nil {
			continue // the process has ended
		}
		for lines := bufio.NewScanner(maps); lines.Scan(); {
			// A line looks like "7f3c1000-7f3c2000 rw-s 00000000 fe:01 1234 /srv/data".
			if fields := strings.Fields(lines.Text()); len(fields) > 5 && strings.HasSuffix(fields[1], "s") && strings.Contains(fields[1], "w") {
				inode, _ := strconv.ParseUint(fields[4], 10, 64) // the kernel writes a number
				f.mapped[inode] = true
			}
		}
		maps.Close()
	}
}

// renewChangedFiles gives a new ctime to each file that may have changed since the first pass began. Its mtime stays.
// Call it after the stop, and after the scanner has counted the items.
func (f *firstPass) renewChangedFiles(ctx context.Context, s *scanner, copies []*itemCopy) {
	excluded := restic.Parse(s.exclude)
	walker := files.Walker{
		Skips: func(file string) bool { return excluded.Match(file) || s.scope.mounts.Probe(file) != nil },
		Visit: func(e files.Entry) error {
			if e.IsFile() && (f.mapped[e.Stat.Ino] || !time.Unix(e.Stat.Ctim.Unix()).Before(f.began)) {
				return errors.Join(renewCtime(e), ctx.Err())
			}
			return ctx.Err()
		},
		Unreadable: func(error) {}, // the scanner has reported it
	}
	for _, c := range copies {
		for _, saved := range c.paths {
			if err := walker.Walk(s.host, saved.Real); err != nil {
				c.addFaultf("Changes of %s may be missing: %s.", c.name, causeOf(err))
			}
		}
	}
}

func renewCtime(e files.Entry) error {
	err := unix.UtimesNanoAt(e.Dir, e.Name, []unix.Timespec{e.Stat.Atim, {Nsec: linux.UTIME_OMIT}}, unix.AT_SYMLINK_NOFOLLOW)
	// No program can map a file for writing that is immutable, append-only, or on a read-only mount.
	isHarmless := slices.ContainsFunc([]error{unix.EPERM, unix.EROFS, fs.ErrNotExist}, func(harmless error) bool { return errors.Is(err, harmless) })
	if isHarmless {
		return nil
	}
	return host.Wrap(err, "set the times of", e.Path)
}
