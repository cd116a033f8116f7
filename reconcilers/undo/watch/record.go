package watch

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// maxText is the size limit for logging a changed file's new content, which lets an undo separate the command's lines
// from later edits.
const maxText = 4 << 20

// A recorder writes the entries of one command into a log.
type recorder struct {
	order
	log *logFile
	// authors maps each changed path to its last writer, like the package whose script ran; see Options.Author.
	authors map[string]string
	// start is the command's first entry. known has the paths whose entries are synced, and their parent directories.
	start entry
	known map[string]bool
	// ends maps each path to the log offset just after its last saved copy. It shows whether that copy has been synced
	// yet.
	ends map[string]int64
	// skip and skipFiles are the Options' lists as sets.
	skip, skipFiles map[string]bool
	gaps            map[string]bool
	// linked lists, by inode, the paths to which the command added a hard link.
	linked map[uint64][]string
	// hooks caches, by process id, whether a process runs for a hook of apt or dpkg.
	hooks map[int]bool
	// unlogged is true if the log could not even record that it is incomplete.
	unlogged bool
}

// openRecorder opens a log for appending. If the log's last command has no end mark, the recorder continues that command.
func openRecorder(o order) (*recorder, error) {
	log, entries, err := openLog(o.Log)
	if err != nil {
		return nil, err
	}
	return newRecorder(o, log, entries), nil
}

// newRecorder returns a recorder for an open log, with its state rebuilt from the existing entries.
func newRecorder(o order, log *logFile, entries []entry) *recorder {
	r := &recorder{
		order: o, log: log, authors: map[string]string{}, skip: setOf(o.Skip), skipFiles: setOf(o.SkipFiles),
		gaps: map[string]bool{}, linked: map[uint64][]string{}, known: map[string]bool{}, ends: map[string]int64{},
	}
	for _, e := range entries {
		switch {
		case e.End:
			clear(r.authors)
			clear(r.known)
		case e.Time != 0:
			r.start = e
		case e.Result:
			delete(r.authors, string(e.Path))
		case e.Node != nil:
			r.authors[string(e.Path)] = e.Author
			r.know(string(e.Path))
		}
	}
	return r
}

func setOf(list []string) map[string]bool {
	set := make(map[string]bool, len(list))
	for _, p := range list {
		set[p] = true
	}
	return set
}

// outside prefixes a path with the host's root directory.
func (r *recorder) outside(p string) string { return path.Join(r.Root, p) }

// inside strips the host's root directory from a path. ok is false if changes of the path are not recorded.
func (r *recorder) inside(full string) (p string, ok bool) {
	if !host.Beneath(full, r.Root) || full == r.Log || r.isTemporary(full) {
		return "", false
	}
	p = full[len(strings.TrimSuffix(r.Root, "/")):]
	for dir := p; dir != "/" && !slices.Contains(r.Except, p); dir, _ = host.Split(dir) {
		if r.skip[dir] {
			return "", false
		}
	}
	return p, !host.IsKernels(p)
}

func (r *recorder) isTemporary(name string) bool {
	return slices.ContainsFunc(r.SkipSuffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// isPlainWork reports whether a change needs no log entry because dpkg itself makes it, and not a package's script.
// Scripts are recognized by an environment variable, Options.Author. Only new files and Options.SkipFiles are exempt.
func (r *recorder) isPlainWork(p string, newFile bool, author func() string) bool {
	_, seen := r.authors[p]
	needsAuthor := (newFile && r.Author != "") || r.skipFiles[p]
	return !seen && needsAuthor && author() == ""
}

// original saves a path's current state in the log, just before it is changed. author is the writer, like a package's
// name. Consecutive changes by one writer are saved only once.
func (r *recorder) original(p, author string) error {
	if last, seen := r.authors[p]; seen && last == author {
		return nil
	}
	const tries = 3
	err := errMoved
	for try := 0; try < tries && errors.Is(err, errMoved); try++ {
		err = r.write(entry{Path: host.Bytes(p), Author: author})
	}
	if err != nil {
		return host.Wrap(err, "record", p)
	}
	r.authors[p], r.ends[p] = author, r.log.size
	return nil
}

// errTooLarge reports that a file's old content cannot be saved, because it exceeds Options.MaxSize.
var errTooLarge = errors.New("it is too large")

// write completes an entry with the present state of its path, and appends it.
func (r *recorder) write(e entry) error {
	full := r.outside(string(e.Path))
	st, err := os.Lstat(full)
	if host.NoDir(err) {
		e.Node = new(host.Nothing())
		return r.log.add(e, nil)
	}
	if err != nil {
		return err
	}
	isTooLarge := r.MaxSize > 0 && st.Mode().IsRegular() && st.Size() > r.MaxSize
	if !e.Result && isTooLarge {
		return errTooLarge
	}
	if !e.Result && r.Reserve > 0 && roomAt(r.Log) < st.Size()+r.Reserve+EntrySize*int64(len(r.authors)) {
		return unix.ENOSPC
	}
	keep := int64(maxText)
	if e.Result && slices.ContainsFunc(r.Unmerged, func(dir string) bool { return host.Beneath(string(e.Path), dir) }) {
		keep = 0
	}
	n, err := observe(full, keep)
	if err != nil {
		return err
	}
	e.Node = &n
	if !e.Result {
		e.Born, r.log.dirty = born(full, st), true
	}
	switch {
	case n.Type != host.File:
		return r.log.add(e, nil)
	case n.Data != nil && (!e.Result || bytes.IndexByte(n.Data, 0) < 0):
		return r.log.add(e, bytes.NewReader(n.Data))
	case e.Result:
		return r.log.add(e, nil)
	}
	f, err := os.OpenFile(full, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return r.log.add(e, io.LimitReader(f, n.Size))
}

func observe(full string, keep int64) (host.Node, error) {
	dir, name := host.Split(full)
	fd, err := unix.Open(dir, linux.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return host.Node{}, &os.PathError{Op: "open", Path: dir, Err: err}
	}
	defer unix.Close(fd)
	return host.ObserveAt(fd, name, keep)
}

// gap logs a message about a change that could not be recorded.
func (r *recorder) gap(text string) {
	const most = 20
	if !r.gaps[text] && len(r.gaps) < most {
		r.gaps[text] = true
		r.unlogged = r.log.add(entry{Gap: text}, nil) != nil || r.unlogged
	}
}

// end logs the final state of each changed path, followed by the end mark. A path without a final state counts as unchanged.
func (r *recorder) end() error {
	const readers = 2 // the listener has that many threads
	paths := slices.Sorted(maps.Keys(r.authors))
	errs := make([]error, len(paths))
	var all sync.WaitGroup
	for first := range readers {
		all.Go(func() {
			for i := first; i < len(paths); i += readers {
				errs[i] = r.write(entry{Path: host.Bytes(paths[i]), Result: true})
			}
		})
	}
	all.Wait()
	for i, err := range errs {
		if err != nil {
			r.gap(host.Wrap(err, "record", paths[i]).Error())
		}
	}
	clear(r.authors)
	return host.Wrap(r.log.seal(entry{End: true}), "write", r.Log)
}

// endAbandoned completes the log of a command whose listener died, as in a power cut. A file that changed well after the
// log's last update mixes the command's changes with somebody else's, so it is reported as not recorded.
func (r *recorder) endAbandoned() error {
	if err := r.findStaged(); err != nil {
		return err
	}
	if len(r.authors) == 0 {
		return nil
	}
	for _, p := range slices.Sorted(maps.Keys(r.authors)) {
		if st, err := os.Lstat(r.outside(p)); err == nil && !st.IsDir() && st.ModTime().After(r.log.written.Add(slack)) {
			delete(r.authors, p)
			r.gap(fmt.Sprintf("%s changed after the command was interrupted", host.Quoted(p)))
		}
	}
	if err := r.syncResults(); err != nil {
		return err
	}
	return r.end()
}

// isEmpty reports whether a directory has no entries.
func isEmpty(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return true // assume that the rmdir may succeed
	}
	defer f.Close()
	_, err = f.Readdirnames(1)
	return errors.Is(err, io.EOF)
}
