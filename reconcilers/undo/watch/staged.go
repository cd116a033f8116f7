package watch

import (
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// dpkg writes each file under a staging name like x.dpkg-new, and renames it later. The code below uses that to find
// every new path after a power cut, with one fsync of the log per package instead of one per file.

// secureName requests an fsync of the log, so that the new path p can be found after a power cut. A file like
// x.dpkg-new needs none if its directory is in the log, because recovery searches there. Its final name, x, is logged
// early, so that one fsync at the first rename covers all files.
func (r *recorder) secureName(p, author string) error {
	if len(r.Staged) == 0 {
		return nil
	}
	isStaged := slices.Contains(r.Staged, path.Ext(p))
	if final := strings.TrimSuffix(p, path.Ext(p)); isStaged {
		_, isWatched := r.inside(r.outside(final))
		if _, missing := os.Lstat(r.outside(final)); isWatched && host.NoDir(missing) {
			if err := r.original(final, author); err != nil {
				return err
			}
		}
	}
	if !isStaged || !r.known[path.Dir(p)] {
		r.log.dirty = r.log.dirty || r.ends[p] > r.log.syncedSize
		r.know(p)
	}
	return nil
}

// know marks a path and its directory as present in the synced log.
func (r *recorder) know(p string) { r.known[p], r.known[path.Dir(p)] = true, true }

// findStaged logs the staging files that an interrupted command created, but whose entries a power cut lost.
func (r *recorder) findStaged() error {
	if len(r.start.Staged) == 0 {
		return nil
	}
	for _, dir := range slices.Sorted(maps.Keys(r.known)) {
		if st, err := os.Lstat(r.outside(dir)); err != nil || !st.IsDir() {
			continue
		}
		entries, err := os.ReadDir(r.outside(dir))
		if err != nil {
			return err
		}
		for _, e := range entries {
			p := path.Join(dir, e.Name())
			if r.known[p] || !slices.Contains(r.start.Staged, path.Ext(p)) || !r.changedMeanwhile(p) {
				continue
			}
			if err := r.log.add(entry{Path: host.Bytes(p), Node: new(host.Nothing())}, nil); err != nil {
				return host.Wrap(err, "record", p)
			}
			r.authors[p] = ""
		}
	}
	return nil
}

// changedMeanwhile reports whether a path's ctime is within the run time of the interrupted command.
func (r *recorder) changedMeanwhile(p string) bool {
	var st unix.Stat_t
	if unix.Lstat(r.outside(p), &st) != nil {
		return false
	}
	return st.Ctim.Nano() >= r.start.Time && time.Unix(st.Ctim.Unix()).Before(r.log.written.Add(slack))
}
