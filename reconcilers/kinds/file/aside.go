package file

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/scrolls"
	"golem/state"
)

// A directory that is declared absent with purge is removed with its contents. So that no data is lost, golem only
// renames it within its parent ("moves it aside"), and renames it back when the glyph is removed from the scroll.

// asidePrefix begins the name of a directory that was moved aside.
const asidePrefix = ".golem-kept-"

// moveAside chooses the name to which a non-empty directory is renamed when it is purged.
func (o *observer) moveAside() error {
	purges := o.current.Type == host.Dir && declaresAbsent(o.base) && argumentsOf(o.base.Glyph.Attrs).purge
	if !purges {
		return nil
	}
	names, err := o.w.Host.ReadDir(o.Resource)
	if err != nil || len(names) == 0 {
		return err
	}
	o.current.Aside, err = freeAsideName(o.w, o.Resource)
	return err
}

// freeAsideName returns an unused name for dir in its parent directory.
func freeAsideName(w *port.World, dir string) (string, error) {
	parent, name := host.Split(dir)
	taken, err := w.Host.ReadDir(parent)
	aside := asidePrefix + name
	for n := 2; slices.Contains(taken, aside); n++ {
		aside = fmt.Sprintf("%s%s-%d", asidePrefix, name, n)
	}
	return aside, err
}

// recordAside records the new name of a purged directory that golem had managed or created, so that an undo renames it back.
func (o *observer) recordAside() {
	if o.current.Aside == "" || declaresAbsent(o.recorded.base) || o.original.Aside != "" {
		return
	}
	if o.original.Type != host.Dir {
		o.original = o.current // golem created the directory, but it holds other people's files
	}
	o.original.Aside = o.current.Aside
}

// checkAside refuses to purge a directory that contains a path that golem manages, or a user's home.
func checkAside(w *port.World, dir string) error {
	p := host.Quoted(dir)
	if w.Needed(dir) {
		return fmt.Errorf("%s holds what golem manages, so it cannot be removed", p)
	}
	inside := func(sort, resource string) bool { return sort == port.PathSort && host.Beneath(resource, dir) }
	if slices.ContainsFunc(slices.Collect(maps.Values(w.Ledger)), func(e *state.Entry) bool { return e != nil && inside(e.Sort, e.Resource) }) {
		return fmt.Errorf("%s holds directories that golem created and removes only at the end of a run; apply the scroll once without this, and then with it", p)
	}
	if key := leavingIn(w, dir); key != "" {
		return fmt.Errorf("%s holds what %s changed, and this run undoes that only later; apply the scroll once without this, and then with it", p, key)
	}
	if key := editedIn(w, dir); key != "" {
		return fmt.Errorf("%s holds a file that %s edits, which golem could not undo there; apply the scroll once without the two, and then with this", p, key)
	}
	user, err := passwd.HomeIn(w, dir)
	if err != nil {
		return phrases.WrapWithHint(host.Wrap(err, "look for homes in", dir), "golem removes no home, so it must be able to read "+passwd.PasswdFile)
	}
	if user != "" {
		return fmt.Errorf("%s is the home of %s, or holds it; golem removes no home", p, host.Quoted(user))
	}
	return nil
}

// leavingIn returns the key of a glyph beneath dir that this run has yet to undo, or "".
func leavingIn(w *port.World, dir string) scrolls.Key {
	for _, rec := range w.RecordsOf(port.PathSort) {
		if !host.Beneath(rec.Resource, dir) {
			continue
		}
		for _, layer := range rec.Layers {
			if layer.Changed && w.InForce(layer.Key) == nil && !undoneEarlier(w, rec.Resource, layer.Key) {
				return layer.Key
			}
		}
	}
	return ""
}

// undoneEarlier reports whether the glyph at p is undone earlier in this run, although the journal still lists it.
func undoneEarlier(w *port.World, p string, key scrolls.Key) bool {
	if w.Applying { // finished undos have already left the journal, so check only those that are applied together with this change
		_, planned := w.Planned(p)
		return planned
	}
	return slices.ContainsFunc(w.Earlier, func(t *port.Turn) bool { return t.Drop[key] != nil })
}

// editedIn returns the key of a glyph that has edited a file beneath dir and remains declared, or "".
func editedIn(w *port.World, dir string) scrolls.Key {
	records := slices.Clone(w.RecordsOf(port.PathSort))
	for _, t := range w.Earlier {
		if t.Sort == port.PathSort && t.Step != nil && t.Step.After != nil {
			records = append(records, t.Step.After)
		}
	}
	for _, rec := range records {
		for _, layer := range rec.Layers {
			editsInside := host.Beneath(rec.Resource, dir) && layer.Changed && !isBaseLayer(layer)
			if editsInside && w.InForce(layer.Key) != nil {
				return layer.Key
			}
		}
	}
	return ""
}

// asideText returns the quoted path to which a purged directory was renamed, or "" if n was not renamed.
func (r *request) asideText(n host.Node) string {
	if n.Aside == "" {
		return ""
	}
	dir, _ := host.Split(r.Resource)
	return host.Quoted(path.Join(dir, n.Aside))
}

// goneAbove reports whether an ancestor directory of p is removed earlier in this run.
func goneAbove(w *port.World, p string) bool {
	for dir, _ := host.Split(p); dir != "/"; dir, _ = host.Split(dir) {
		if n := w.Overlay[dir]; n != nil && n.Type == host.Absent {
			return true
		}
	}
	return false
}

// removedAbove finds an ancestor directory of p that golem removed. It returns the directory, the journal's entry for the
// glyph that removed it, and whether it was renamed rather than deleted. The entry is nil if there is no such directory.
func removedAbove(w *port.World, p string) (dir string, base *state.Layer, aside bool) {
	for up, _ := host.Split(p); up != "/" && !aside; up, _ = host.Split(up) {
		rec := w.Record(port.PathSort, up)
		if rec == nil {
			continue
		}
		if s, err := readSurface(up, rec); err == nil && declaresAbsent(s.base) && s.beforeBase.Type == host.Dir {
			dir, base, aside = up, s.base, s.beforeBase.Aside != ""
		}
	}
	return dir, base, aside
}

// refuseInRemoved refuses a path inside a directory that golem removed, if the path would recreate the directory, or if
// this run restores the directory with its old contents.
func (o *observed) refuseInRemoved(p string) error {
	dir, base, aside := removedAbove(o.w, o.Resource)
	if base == nil || len(o.Set) == 0 {
		return nil
	}
	g := o.w.InForce(base.Key)
	stays := g != nil && isNothing(g)
	switch {
	case aside && !stays:
		return fmt.Errorf("%s comes back in this run with all that was in it; apply the scroll once without %s, and then with it", host.Quoted(dir), p)
	case stays && o.current.Type == host.Absent && slices.ContainsFunc(o.Set, putsSomething):
		return fmt.Errorf("%s is declared absent by the scroll %q, so nothing can be declared in it", host.Quoted(dir), base.Lineage)
	}
	return nil
}

// checkParents refuses to create a parent directory at the path of a purged directory, which could then never be restored.
func checkParents(w *port.World, sh *replace.Replacement) error {
	if len(sh.Parents) == 0 {
		return nil
	}
	dir, base, aside := removedAbove(w, sh.Path)
	if !aside || sh.Parents[0].Path != dir {
		return nil
	}
	next := fmt.Sprintf("undo %s first", base.Key)
	if g := w.InForce(base.Key); g != nil && !isNothing(g) { // this run restores the directory later
		next = fmt.Sprintf("apply the scroll once without %s, and then with it", base.Key)
	}
	return fmt.Errorf("%s cannot come back while %s lies aside; %s", host.Quoted(sh.Path), host.Quoted(dir), next)
}

// putsSomething reports whether a glyph needs its path to exist.
func putsSomething(g *scrolls.Glyph) bool { return !edit.OnlyRemoves(g) }
