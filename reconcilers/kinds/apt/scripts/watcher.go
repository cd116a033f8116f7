package scripts

import (
	"io"
	"os"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// undoneLists are the files in dpkg's database whose changes golem undoes. dpkg refuses to run if a stat override names
// a deleted user, and apt adds a dummy package to the available file when a purge fails.
var undoneLists = []string{dpkg.AvailableFile, dpkg.StatOverrideFile, dpkg.DiversionsFile}

const (
	// scriptVariable is the environment variable in which dpkg passes the package's name to a script.
	scriptVariable = "DPKG_MAINTSCRIPT_PACKAGE"
	// byGolem is the author of golem's own changes in a log. No package can have this name.
	byGolem = "(golem)"
	// maxOriginal limits the size of the files whose old content an installation saves. Larger files are assumed to be
	// databases.
	maxOriginal = 256 << 20
	// DistSuffix is the suffix of the packaged version that dpkg writes beside an edited conffile.
	DistSuffix = ".dpkg-dist"
)

// A watcher runs apt and dpkg for one transaction or its undo, and logs their file changes.
type watcher struct {
	view
	store   port.Store
	step    *state.Step
	log     state.LogName
	options watch.Options
	began   int64
	// left names the processes that scripts left running.
	left []string
	// unlogged is set if some changes could not be logged, because the disk was full.
	unlogged bool
	// backedUp has the paths that went to the backups.
	backedUp map[string]bool
	// evicted has the data of purged packages that went to the backups.
	evicted []tree
	// stored holds the hashes of the file contents passed to the journal. queued is the total size of the small ones, which
	// the journal writes later.
	stored map[string]bool
	queued int64
	// usesLog is set if old file contents are read directly from the log, because the journal has no room for copies.
	usesLog bool
}

// newWatcher returns a watcher that writes to log. It skips the files that the packages ship, because dpkg can restore those.
func (v view) newWatcher(store port.Store, s *state.Step, log state.LogName, shipped *shipment) *watcher {
	o := watch.Options{
		Skip: pathclass.ToolOwned.Paths(), Except: undoneLists,
		SkipSuffixes: []string{".dpkg-new", ".dpkg-tmp"}, Author: scriptVariable, MaxSize: maxOriginal,
	}
	for at := range shipped.Shippers {
		if !shipped.Dirs[at] && !v.isDir(at) {
			o.SkipFiles = append(o.SkipFiles, at)
		}
	}
	return &watcher{
		view: v, store: store, step: s, log: log, options: o, began: watch.Now(),
		backedUp: map[string]bool{}, stored: map[string]bool{},
	}
}

// beStrict removes the size limit, and makes the watcher refuse any deletion that it cannot record.
func (t *watcher) beStrict() { t.options.Strict, t.options.MaxSize = true, 0 }

// Run implements Session.
func (t *watcher) Run(c host.Command) (host.Output, error) {
	if !c.Changes || c.Argv[0] == "apt-mark" {
		return t.w.Host.Do(t.ctx, c)
	}
	file, err := t.w.Logs().Begin(t.log)
	if err != nil {
		return host.Output{}, err
	}
	r, err := watch.Run(t.ctx, t.w.Host, c, file, t.options)
	t.left, t.unlogged = append(t.left, r.Left...), t.unlogged || r.Unlogged
	return r.Output, t.blameFullDisk(err)
}

// logChange runs the callback, and logs its changes to the given paths as made by the given author.
func (t *watcher) logChange(author string, paths []string, change func() error) error {
	if len(paths) == 0 {
		return change()
	}
	file, err := t.w.Logs().Begin(t.log)
	if err != nil {
		return err
	}
	return watch.Record(t.w.Host, file, author, paths, change)
}

// Unseen implements Session. It returns nothing, because a watcher records every deletion.
func (*watcher) Unseen(*dpkg.Package) ([]state.Kept, error) { return nil, nil }

// keeper returns a function that backs up a file after checking for disk space.
func (t *watcher) keeper() replace.Keeper {
	keep := port.KeeperFor(t.store, t.step)
	return func(at string, n host.Node, reason string, open func() (*os.File, error)) error {
		if open != nil {
			if err := t.needRoom(n.Size); err != nil {
				return err
			}
		}
		t.backedUp[at] = true
		return keep(at, n, reason, open)
	}
}

// read returns the changes so far, except for update-alternatives symlinks and existing log files that only grew.
func (t *watcher) read() (*watch.Log, error) {
	l, err := watch.Recover(t.w.Host, t.w.Logs(), t.log)
	if err != nil {
		return nil, err
	}
	if t.unlogged {
		l.Gaps = append(l.Gaps, "the disk of the journal was full")
	}
	l.Changes = slices.DeleteFunc(l.Changes, func(c watch.Change) bool {
		grew := c.Before.Type == host.File && c.After.Type == host.File && c.After.Size > c.Before.Size
		isOldLog := pathclass.IsLog(c.Path) && c.Born < l.Began
		changesAlternative := isAlternative(c.Before) || isAlternative(c.After)
		return changesAlternative || (isOldLog && grew)
	})
	return l, nil
}

func isAlternative(n host.Node) bool { return host.Beneath(string(n.Target), "/etc/alternatives") }

// isToolFile reports whether a path is maintained by a packaging tool, like a .dpkg-dist or .ucf-old copy, or a symlink
// of update-alternatives.
func (v view) isToolFile(at string) bool {
	isBeside := slices.Contains([]string{DistSuffix, ".dpkg-old", ".dpkg-bak", ".ucf-dist", ".ucf-old"}, path.Ext(at))
	n, err := v.w.Lstat(at)
	isAlternativeLink := err == nil && isAlternative(n)
	return isBeside || pathclass.ToolOwned.Has(at) || isAlternativeLink
}

// load merges logged changes into one per path, and stores the file contents needed to undo them in the journal.
// Changes made by dpkg itself, not by a script, get the given package name in their Package field.
func (t *watcher) load(resource string, changes []watch.Change) ([]changeset.Path, error) {
	const stepShift = 24 // Seq has the step's ID in its high bits, and the change's number in the low bits
	paths := make([]changeset.Path, len(changes))
	for i, c := range changes {
		p := changeset.Path{
			Path: host.Bytes(c.Path), Before: c.Before, After: c.After, Temp: replace.TempName(), Seq: int(t.step.ID<<stepShift) + c.Number,
		}
		p.Before.Src = nil
		if c.Author == "" {
			p.Package = resource
		}
		if c.Before.Src != nil && !c.Before.SameContent(c.After) {
			if err := t.loadOriginal(&p, c.Before); err != nil {
				return nil, err
			}
		}
		paths[i] = p
	}
	changeset.Sort(paths)
	err := changeset.Keep(t.w, t.store, paths)
	for i := range paths {
		paths[i].After.Src = nil
	}
	return compose(t.w, paths), err
}

// loadOriginal attaches the logged original content to p, copying it to the journal unless usesLog is set.
func (t *watcher) loadOriginal(p *changeset.Path, original host.Node) error {
	if t.usesLog {
		p.Before, p.Packed = original, true
		return nil
	}
	if err := t.storeBytes(string(p.Path), original); err != nil {
		return err
	}
	p.Before = host.Stored(p.Before)
	return changeset.RecordOrigin(t.w, p)
}

// storeBytes copies a file's content from the log to the journal.
func (t *watcher) storeBytes(at string, n host.Node) error {
	if t.stored[n.Hash] {
		return nil
	}
	if n.Size <= host.InlineSize {
		t.queued += n.Size
	}
	if err := t.needRoom(n.Size); err != nil {
		return err
	}
	err := putBytes(t.store, at, n)
	t.stored[n.Hash] = err == nil
	return err
}

func putBytes(store port.Store, at string, n host.Node) error {
	src, err := n.Src()
	if err != nil {
		return host.Wrap(err, "keep", at)
	}
	defer src.Close()
	if n.Size > host.InlineSize {
		_, err = store.PutStream(src)
		return host.Wrap(err, "keep", at)
	}
	data, err := io.ReadAll(src)
	if err == nil {
		_, err = store.Put(data)
	}
	return host.Wrap(err, "keep", at)
}

// A span combines all changes to one path during a run of apt.
type span struct {
	watch.Change
	parts []watch.Change
}

func spansOf(changes []watch.Change) []*span {
	var all []*span
	byPath := map[string]*span{}
	for _, c := range changes {
		s := byPath[c.Path]
		if s == nil {
			s = &span{Change: c}
			byPath[c.Path], all = s, append(all, s)
		}
		s.After, s.parts = c.After, append(s.parts, c)
	}
	return all
}
