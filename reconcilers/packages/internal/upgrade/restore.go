package upgrade

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/internal/passwd"
	"golem/reconcilers/internal/pathclass"
	"golem/reconcilers/internal/watch"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
)

// A restorer gives the host the state from before a step, by the step's log.
//
// The files that the packages ship come back whatever happened to them, since dpkg's entries do. All else is a change set:
// configuration, and what scripts wrote. Edits and data stay there.
type restorer struct {
	Record
	w      *port.World
	log    *watch.Log
	status *status
	// isWhole reports that the step came to its end, so that the log has all results.
	isWhole bool
	// back and stay part the step's packages.
	back, stay map[string]bool

	db       *dpkg.Database // as it is now
	shipment dpkg.Shipment  // of all packages, now
	// shipped has the files that come back whatever happened to them, and left the paths of the packages that stay.
	shipped, left map[string]bool
	// overwritten are the shipped files that somebody changed since.
	overwritten []changeset.Path
	undo        *changeset.Return
	stopped     []string // the units whose files go
}

// openRestorer reads a log. It returns nil if the step had changed nothing yet.
func openRestorer(w *port.World, record Record, file string, isWhole bool) (*restorer, error) {
	log, err := watch.Read(w.Host, file)
	if err != nil {
		return nil, err
	}
	r := &restorer{Record: record, w: w, log: log, isWhole: isWhole, back: map[string]bool{}, stay: map[string]bool{}}
	if r.status, err = readStatus(w.Host, record.Native, log); err != nil || r.status == nil {
		return nil, err
	}
	r.db = r.status.now.Database(record.Native)
	for _, p := range record.Packages {
		r.back[p.Name] = true
	}
	r.shipment, err = r.db.ReadShipment(w.Host, nil)
	return r, err
}

// leave lets a package stay as it is.
func (r *restorer) leave(name string) {
	delete(r.back, name)
	r.stay[name] = true
}

// plan works the undo out on the host as it is. With stops, it first stops the services whose units go.
func (r *restorer) plan(ctx context.Context, stops bool) error {
	if err := r.sortPaths(); err != nil {
		return err
	}
	set, err := r.changeSet()
	if err != nil {
		return err
	}
	rules := changeset.Rules{
		Mode: changeset.Downgrade, Dirs: r.stateDirs(set), Since: r.log.Began, KeepsNewer: true, Leaves: r.leaves,
		Explains: func(at string) bool { return r.shipment.Has(at) || pathclass.ToolNotes.Has(at) },
	}
	if r.undo, err = changeset.Plan(r.w, set, rules); err == nil && stops {
		stops, err = r.stopUnits(ctx)
	}
	if err == nil && stops { // a service may write data as it stops
		r.undo, err = changeset.Plan(r.w, set, rules)
	}
	if err != nil {
		return err
	}
	entries, err := r.status.changes(r.w.Host, r.status.merged(r.back, r.stay))
	r.undo.Paths = append(r.undo.Paths, entries...) // last, so that dpkg tells of the old versions only once they are there
	r.undo.Know(entries...)
	r.undo.Know(r.overwritten...)
	return err
}

// sortPaths finds the paths of the packages that go back, and of those that stay.
func (r *restorer) sortPaths() error {
	r.shipped, r.left = map[string]bool{}, map[string]bool{}
	for _, c := range slices.Concat(r.log.Changes, r.log.Others) {
		if c.Ahead {
			r.shipped[c.Path] = true
		}
		if !r.stay[r.db.OwnerOf(c.Path)] || path.Ext(c.Path) != ".list" {
			continue
		}
		list, err := textOf(c.Before)
		if err != nil {
			return err
		}
		for at := range strings.SplitSeq(list, "\n") {
			r.left[dpkg.RealPath(r.w.Host, at)] = true
		}
	}
	infos, err := infoFiles(r.w.Host, r.db, slices.Collect(maps.Keys(r.back)))
	for _, at := range infos {
		r.shipped[at] = true
	}
	for name := range r.stay {
		for _, at := range r.shipment.Paths[name] {
			r.left[at] = true
		}
	}
	for name := range r.back {
		for _, at := range r.shipment.Paths[name] {
			r.shipped[at] = true
		}
	}
	for name := range r.back {
		for _, at := range slices.Concat(r.status.before.Package(name).ConffilePaths(), r.status.now.Package(name).ConffilePaths()) {
			delete(r.shipped, dpkg.RealPath(r.w.Host, at))
		}
	}
	return err
}

// changeSet returns the step's changes, with the present state of each shipped file as the step's result.
func (r *restorer) changeSet() ([]changeset.Path, error) {
	h := r.w.Host
	changes, err := r.loggedChanges()
	if err != nil {
		return nil, err
	}
	dirs := h.NewDirs()
	defer dirs.Close()
	set := changeset.ComposeAll(h, r.w.Blobs, changes)
	firstName := map[string]host.Bytes{}
	r.overwritten = nil
	for i := range set {
		p, at := &set[i], string(set[i].Path)
		if was := p.Before; was.Type == host.File && was.Links > 1 && r.shipped[at] {
			file := fmt.Sprint(was.Hash, was.Mtime, was.Mode, was.Links)
			if p.LinkBefore = firstName[file]; p.LinkBefore == "" {
				firstName[file] = p.Path
			}
		}
		if !r.shipped[at] || r.leaves(p) || r.isAsLeft(dirs, p) {
			continue
		}
		now, err := changeset.Look(h, dirs, at)
		if err != nil {
			return nil, err
		}
		if now.Type == host.Dir || now.Type == host.Special {
			continue
		}
		isEdited := !now.SameContent(p.After) && !now.SameContent(p.Before)
		if isEdited && !swap.Exempt(at, now) && !host.Beneath(at, dpkg.Dir) {
			r.overwritten = append(r.overwritten, changeset.Path{Path: p.Path, Before: now})
		}
		p.After = now
	}
	return set, nil
}

// isAsLeft reports whether a path has the size and time with which the step left it. The plan of the undo reads it in any case.
func (r *restorer) isAsLeft(dirs *host.Dirs, p *changeset.Path) bool {
	st, err := lstat(r.w.Host, string(p.Path))
	if err != nil {
		n, err := dirs.Look(string(p.Path))
		return err == nil && n.Type == host.Absent && p.After.Type == host.Absent
	}
	return st.Mode().IsRegular() && st.Size() == p.After.Size && st.ModTime().UnixNano() == p.After.Mtime
}

// loggedChanges returns the changes of the log. The log of an interrupted upgrade may lack the results of shipped files, and the
// names of new ones.
func (r *restorer) loggedChanges() (all []changeset.Path, err error) {
	diverted, err := r.divertedSince()
	add := func(c watch.Change) {
		if to := diverted[c.Path]; to != "" && (c.Ahead || r.shipped[to]) {
			c.Path, r.shipped[to] = to, true
		}
		all = append(all, changeset.Path{
			Path: host.Bytes(c.Path), Before: c.Before, After: c.After, Packed: c.Before.Src != nil, Temp: swap.TempNameOf(c.Path),
		})
	}
	logged := map[string]bool{dpkg.StatusFile: true}
	for _, c := range r.log.Changes {
		logged[c.Path] = true
		if c.Path != dpkg.StatusFile && !r.isOfTheMoment(c) {
			add(c)
		}
	}
	if r.isWhole || r.Back {
		return all, err
	}
	for _, c := range r.log.Others {
		if !logged[c.Path] && r.shipped[c.Path] {
			add(c)
		}
		logged[c.Path] = true
	}
	for at := range r.shipped {
		if st, err := lstat(r.w.Host, at); err == nil && !logged[at] && !st.IsDir() && !r.shipment.ByOthers(at, r.back) {
			add(watch.Change{Path: at, Before: host.Nothing(), After: host.Nothing()})
		}
	}
	return all, err
}

// isOfTheMoment reports whether a change stays because time has gone on: a log got lines, or a runtime file may be in use. Of
// /run, only the locks that the step made go, and its request for a reboot.
func (r *restorer) isOfTheMoment(c watch.Change) bool {
	if !host.Beneath(c.Path, "/run") {
		return pathclass.IsLog(c.Path) && c.Before.Type == host.File && !r.shipped[c.Path]
	}
	isLock := c.Before.Type == host.Absent && c.After.Type == host.File && c.After.Size == 0
	return r.Boot != host.BootID() || (!isLock && !strings.HasPrefix(c.Path, rebootFlag))
}

// divertedSince returns the places to which packages that came after the step have diverted files.
func (r *restorer) divertedSince() (map[string]string, error) {
	all, err := dpkg.ReadDiversions(r.w.Host)
	places := map[string]string{}
	for _, d := range all {
		if !d.IsLocal() && !r.back[d.By] && !r.stay[d.By] && r.status.before[d.By] == "" {
			places[dpkg.RealPath(r.w.Host, d.Path)] = dpkg.RealPath(r.w.Host, d.To)
		}
	}
	return places, err
}

// leaves reports whether a path stays as it is: it is of a package that stays or came later, or a scroll has written it since, or
// a person has deleted it.
func (r *restorer) leaves(p *changeset.Path) bool {
	at := string(p.Path)
	isDir := p.Before.Type == host.Dir || p.After.Type == host.Dir
	isLeft := r.stay[r.db.OwnerOf(at)] || (r.left[at] && !isDir)
	cameLater := func(name string) bool { return !r.back[name] && r.status.before[name] == "" }
	if isLeft || changeset.Within(at, bootLoaderDirs()...) || (!isDir && slices.ContainsFunc(r.shipment.Shippers[at], cameLater)) {
		return true
	}
	if p.Made() && isDir {
		return r.shipment.ByOthers(at, r.back)
	}
	if !r.isWhole || p.After.Type == host.Absent || (r.shipped[at] && !r.w.HasPathRecord(at)) {
		return false
	}
	st, err := lstat(r.w.Host, at)
	if host.NoDir(err) {
		return true
	}
	return err == nil && r.isDeclared(at) && st.ModTime().UnixNano() != p.After.Mtime
}

// isDeclared reports whether a scroll declares the whole of a file.
func (r *restorer) isDeclared(at string) bool {
	record := r.w.Record(port.PathSort, at)
	return record != nil && len(record.Layers) > 0 && record.Layers[0].Glyph.Attrs["content"] != nil
}

// stateDirs lists the directories in /var in which scripts changed files. If a program has written there since, that is data,
// which stays whole.
func (r *restorer) stateDirs(set []changeset.Path) []string {
	var dirs []string
	for _, at := range changeset.Names(set) {
		isTools := (pathclass.ToolNotes | pathclass.ToolOwned).Has(at) || pathclass.IsPassing(at)
		if names := strings.Split(at, "/"); len(names) > 4 && changeset.IsState(at) && !isTools && !r.shipped[at] {
			dirs = append(dirs, strings.Join(names[:4], "/"))
		}
	}
	return slices.Compact(dirs)
}

// clearTemps removes the files that an interrupted restorer left beside their places.
func (r *restorer) clearTemps(keep swap.Keeper) error {
	b := swap.NewBatch(r.w.Host, r.w.Blobs, keep, 0)
	defer b.Close()
	for _, c := range slices.Concat(r.log.Changes, r.log.Others) {
		temp := swap.TempNameOf(c.Path)
		if _, err := lstat(r.w.Host, path.Join(path.Dir(c.Path), temp)); err != nil {
			continue // a disk that is read-only refuses to remove even what is not there
		}
		if err := b.ClearStale(c.Path, temp); err != nil {
			return err
		}
	}
	return nil
}

// put carries the planned undo out. The caller holds dpkg's lock.
func (r *restorer) put(ctx context.Context, keep swap.Keeper) error {
	h := r.w.Host
	if slices.ContainsFunc(r.undo.Paths, func(p changeset.Path) bool { return changeset.IsAccounts(string(p.Path)) }) {
		unlock, err := passwd.Lock(ctx, h)
		if err != nil {
			return err
		}
		defer unlock()
	}
	b := swap.NewBatch(h, r.w.Blobs, keep, len(r.overwritten))
	defer b.Close()
	for _, p := range r.overwritten {
		if err := b.KeepAt(string(p.Path), p.Before); err != nil {
			return err
		}
	}
	defer r.w.Forget()
	return r.undo.Do(ctx, r.w, keep)
}

// remains lists what stays of the step. The state of tools is left out: regenerate has them make it anew.
func (r *restorer) remains() (all []port.Remain) {
	for _, d := range r.undo.Data {
		if !pathclass.IsPassing(d.Path) && !host.Beneath(d.Path, "/boot") {
			all = append(all, port.Remain{Name: d.Path, Why: "it holds data (" + port.BytesText(d.Size) + ") that was written since"})
		}
	}
	for _, s := range r.undo.Stays {
		isTools := (pathclass.ToolOwned | pathclass.ToolNotes).Has(s.Path) || pathclass.IsPassing(s.Path)
		if s.Path == "" || !isTools {
			all = append(all, port.Remain{Name: s.What, Why: s.Why})
		}
	}
	if r.isWhole && len(r.log.Gaps) > 0 {
		all = append(all, port.Remain{Name: "a change that golem could not record", Why: r.log.Gaps[0]})
	}
	return all
}
