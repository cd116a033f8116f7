package packages

import (
	"errors"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/internal/pathclass"
	"golem/reconcilers/internal/watch"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/state"
)

// undoneLists are the files of dpkg that are undone like any text. dpkg refuses all work if one of its overrides names a
// user that is gone. When dpkg fails in a purge, apt adds a dummy package to its list of available ones.
var undoneLists = []string{dpkg.AvailableFile, dpkg.StatOverrideFile, dpkg.DiversionsFile}

const (
	// scriptVariable tells a script its package.
	scriptVariable = "DPKG_MAINTSCRIPT_PACKAGE"
	// byGolem is the author of golem's own changes in a log. No package can have this name.
	byGolem = "(golem)"
	// maxOriginal is the largest file whose original an installation records. A larger one is a database.
	maxOriginal = 256 << 20
)

// canWatch reports whether an apply can watch apt. An ordinary user's plan is for root to apply.
func canWatch(w *port.World) bool {
	err := watch.Probe(w.Host)
	return err == nil || !w.Applying && w.Host.UID != 0 && !errors.Is(err, watch.ErrUnsupported)
}

// tellUnwatched says once in a plan that the scripts of the packages that it installs will not be recorded.
func (b *batch) tellUnwatched() {
	err := watch.Probe(b.w.Host)
	arrives := slices.ContainsFunc(b.tx.effects, func(e effect) bool { return e.To.Installed() })
	if b.toldUnwatched || !arrives || canWatch(b.w) || errors.Is(err, watch.ErrUnsupported) {
		return
	}
	b.toldUnwatched = true
	b.leader().irreversible = append(b.leader().irreversible,
		"files and users that the scripts of packages create are not recorded, because "+err.Error())
}

// A watcher runs apt and dpkg for one step, and has the log of what they changed.
type watcher struct {
	log     string
	step    int64
	options watch.Options
	began   int64
	// left names the processes that scripts left running.
	left []string
	// unlogged reports that the log lacks entries.
	unlogged bool
}

// newWatcher returns the watcher of a step, or of its undo. dpkg's own work on the files that some packages ship needs no
// record.
func newWatcher(w *port.World, s *state.Step, suffix string, shipped *shipment, resources []string) *watcher {
	o := watch.Options{
		Skip: pathclass.ToolOwned.Paths(), Except: undoneLists,
		SkipSuffixes: []string{".dpkg-new", ".dpkg-tmp"}, Author: scriptVariable, MaxSize: maxOriginal,
	}
	for _, resource := range resources {
		for _, at := range shipped.Paths[resource] {
			if !shipped.Dirs[at] && !isDir(w, at) {
				o.SkipFiles = append(o.SkipFiles, at)
			}
		}
	}
	return &watcher{log: watch.StepLog(w.Host, s.ID, suffix), step: s.ID, options: o, began: watch.Now()}
}

func isDir(w *port.World, at string) bool {
	n, err := w.Lstat(at)
	return err == nil && n.Type == host.Dir
}

// purging has the watcher refuse a deletion that it cannot record, however large the file is.
func (t *watcher) purging() { t.options.Strict, t.options.MaxSize = true, 0 }

// run runs a program of apt's or dpkg's, watched if the view has a watcher.
func (v view) run(c host.Command) (host.Output, error) {
	if v.watcher == nil || !c.Changes || c.Argv[0] == "apt-mark" {
		return v.w.Host.Do(v.ctx, c)
	}
	r, err := watch.Run(v.ctx, v.w.Host, c, v.watcher.log, v.watcher.options)
	v.watcher.left, v.watcher.unlogged = append(v.watcher.left, r.Left...), v.watcher.unlogged || r.Unlogged
	return r.Output, err
}

// read returns the changes so far, without those that are the business of a tool or of nobody.
func (t *watcher) read(h *host.Host) (*watch.Log, error) {
	l, err := watch.Read(h, t.log)
	if err != nil {
		return nil, err
	}
	if t.unlogged {
		l.Gaps = append(l.Gaps, "the disk of the journal was full")
	}
	l.Changes = slices.DeleteFunc(l.Changes, func(c watch.Change) bool {
		isAlternative := func(n host.Node) bool { return host.Beneath(string(n.Target), "/etc/alternatives") }
		grew := pathclass.IsLog(c.Path) && c.Before.Type == host.File && c.After.Type == host.File && c.After.Size > c.Before.Size &&
			c.Born < l.Began
		return isAlternative(c.Before) || isAlternative(c.After) || grew
	})
	return l, nil
}

// load turns changes into a change set, and gives the journal the bytes that its undo needs. dpkg's own changes are marked
// with a package.
func (t *watcher) load(w *port.World, store port.Store, resource string, changes []watch.Change) ([]changeset.Path, error) {
	const stepShift = 24 // leaves room for the changes of one step
	paths := make([]changeset.Path, len(changes))
	for i, c := range changes {
		p := changeset.Path{Path: host.Bytes(c.Path), Before: c.Before, After: c.After, Temp: swap.TempName(), Seq: int(t.step<<stepShift) + c.Number}
		if c.Author == "" {
			p.Package = resource
		}
		if p.Before.Src = nil; c.Before.Src != nil && !c.Before.SameContent(c.After) {
			if err := storeBytes(store, c.Path, c.Before); err != nil {
				return nil, err
			}
			p.Before = host.Stored(p.Before)
		}
		paths[i] = p
	}
	changeset.Sort(paths)
	err := changeset.Keep(w, store, paths)
	for i := range paths {
		paths[i].After.Src = nil
	}
	return compose(w, paths), err
}

// storeBytes gives the journal the bytes of a file in a log.
func storeBytes(store port.Store, at string, n host.Node) error {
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

// stampsOf returns the content and time that each changed file had first.
func stampsOf(changes []watch.Change) []stamp {
	var all []stamp
	seen := map[string]bool{}
	for _, c := range changes {
		if !seen[c.Path] && c.Before.Type == host.File && !pathclass.IsPassing(c.Path) {
			all = append(all, stamp{host.Bytes(c.Path), c.Before.Hash, c.Before.Mtime})
		}
		seen[c.Path] = true
	}
	return all
}

// An attribution sorts the changes of a transaction by the packages that they belong to.
type attribution struct {
	effects []effect
	// before and after are the lists of the transaction's packages.
	before, after *shipment
	// golems are the other packages that golem installed. What their triggers change belongs to them.
	golems map[string]bool
}

// sort returns the changes of each package. A change that belongs to no package was made by a trigger or a hook of a package
// that stays, and that tool will make it anew.
func (a attribution) sort(changes []watch.Change) map[string][]watch.Change {
	by := map[string][]watch.Change{}
	makers := map[string][]string{} // of directories
	for _, c := range changes {
		owners := a.owners(c)
		for _, dir := range host.Ancestors(c.Path) {
			if len(owners) == 0 && !a.isDpkgs(c) {
				owners = makers[dir]
			}
		}
		if c.Before.Type != host.Dir && c.After.Type == host.Dir {
			makers[c.Path] = owners
		}
		for _, resource := range owners {
			by[resource] = append(by[resource], c)
		}
	}
	return by
}

// isDpkgs reports whether a change is about a file that dpkg itself restores or removes.
func (a attribution) isDpkgs(c watch.Change) bool {
	return c.Before.Type != host.Dir && c.After.Type != host.Dir && (a.before.Has(c.Path) || a.after.Has(c.Path))
}

func (a attribution) owners(c watch.Change) []string {
	author := a.resourceOf(c.Author)
	switch shippers := slices.Concat(a.before.Shippers[c.Path], a.after.Shippers[c.Path]); {
	case c.Author == "" && len(shippers) == 0 && path.Dir(c.Path) == "/run" && a.resourceOf(path.Base(c.Path)) != "": // by its hook in dpkg
		return []string{a.resourceOf(path.Base(c.Path))}
	case c.Author == "" && (c.Before.Type == host.Dir || c.After.Type == host.Dir):
		return slices.Compact(slices.Sorted(slices.Values(shippers)))
	case c.Author == "" && !a.before.Has(c.Path) && len(shippers) > 0 && c.Before.Type != host.Absent && !host.Beneath(c.Path, "/etc"):
		return shippers[:1] // dpkg overwrote a file that was not the package's
	case c.Author == "" && path.Ext(c.Path) == ".dpkg-old": // it holds somebody's edits
		return a.before.Shippers[strings.TrimSuffix(c.Path, ".dpkg-old")]
	case a.isDpkgs(c) && (c.Author == "" || slices.Contains(shippers, author) || c.After.Type != host.File):
		return nil
	case author != "":
		return []string{author}
	case c.Author != "" && changeset.IsAccounts(c.Path): // a trigger creates them for a package that arrives
		if i := slices.IndexFunc(a.effects, func(e effect) bool { return !e.From.Installed() && e.To.Installed() }); i >= 0 {
			return []string{a.effects[i].Resource}
		}
	}
	return nil
}

// resourceOf returns the package that an author stands for; "" if golem keeps no history of it. A script is not told the
// architecture.
func (a attribution) resourceOf(author string) string {
	if author == byGolem {
		return byGolem
	}
	names := slices.Sorted(maps.Keys(a.golems))
	for _, e := range slices.Backward(a.effects) {
		if !e.stays() {
			names = slices.Insert(names, 0, e.Resource)
		}
	}
	for _, resource := range names {
		if name, _, _ := strings.Cut(resource, ":"); name == author {
			return resource
		}
	}
	return ""
}

// setPaths gives a layer its change set, and the journal all bytes of that.
func (l *layer) setPaths(w *port.World, store port.Store, set []changeset.Path) (err error) {
	if err := changeset.Keep(w, store, set); err != nil {
		return err
	}
	l.Summary = summarize(w, set)
	l.Paths, err = changeset.Record(store, set)
	return err
}
