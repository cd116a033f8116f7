package git

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/host/selinux"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/state"
)

// A checkout is cloned and deleted under a temporary name, so that a crash leaves a whole checkout or none. Normally
// that name is next to the checkout. If the directory itself must stay, the name is inside it, and the entries are
// moved one by one.
const (
	innerTemp = replace.TempPrefix + "clone"
	// transit names a temporary subdirectory of the checkout. A finished clone is moved out of it file by file, and a
	// removal moves the files into it. After a crash, golem moves its contents into the checkout to make that whole.
	transit      = replace.TempPrefix + "transit"
	lostAndFound = "lost+found"
)

func (e editor) outerTemp() string {
	return path.Join(path.Dir(e.dir), replace.TempPrefix+path.Base(e.dir))
}

// Enact clones, updates or removes a checkout. It first cleans up after any interrupted attempt.
func (checkouts) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[Checkout]) error {
	labels, err := selinux.ReadTree(w.Host, c.Resource)
	if err != nil {
		return err
	}
	err = changeCheckout(context.WithoutCancel(ctx), w, store, c) // finish the step even after an interrupt
	return cmp.Or(err, labels.Relabel())
}

func changeCheckout(ctx context.Context, w *port.World, store port.Store, c single.Change[Checkout]) error {
	w.Forget()
	e, err := openEditor(ctx, w, journal{store, port.KeeperFor(store, c.Step)}, c.Resource)
	if err != nil {
		return err
	}
	b := replace.NewBatch(w.Host, w.Blobs, e.keep, 1)
	defer b.Close()
	b.Around = w.Around
	now, err := checkouts{}.Look(ctx, w, c.Resource)
	switch {
	case err != nil:
	case now.is() && c.To.is():
		if !isSameRepository(now, c.To) {
			err = e.withWriteAccess(ctx, func() error { return e.move(ctx, now, c.To, c.Undo) })
		}
	case now.is():
		err = e.remove(ctx, now, c)
	case c.To.is():
		if _, err = b.MakeAround(c.Resource); err == nil {
			err = e.cloneAs(ctx, now, c)
		}
	}
	if err == nil && c.To.Dir != nil {
		if err = b.MakeParent(replace.PathNode{Path: c.Resource, Node: *c.To.Dir}); err == nil {
			err = e.restoreDir(ctx, *c.To.Dir)
		}
	}
	if err != nil || !c.Undo {
		return err
	}
	return b.RemoveMade(place.MadeBy(c.Step))
}

// openEditor returns an editor for the checkout at dir. It first recovers from an interrupted clone, update or removal.
func openEditor(ctx context.Context, w *port.World, j journal, dir string) (editor, error) {
	e := editor{runner{w: w, dir: dir}, j}
	for _, temp := range []string{e.outerTemp(), dir + "/" + innerTemp} {
		if err := e.removeAll(temp); err != nil {
			return e, err
		}
	}
	if err := e.emptyTransit(); err != nil {
		return e, err
	}
	there, err := e.exists(dir + "/.git")
	if !there {
		return e, err
	}
	if e.runner, err = ownerOf(ctx, w, dir); err != nil {
		return e, unreadable(dir, err)
	}
	if err := e.recoverMove(ctx); err != nil {
		return e, err
	}
	submodules, err := e.submodules(ctx)
	for _, s := range submodules {
		if _, err := openEditor(ctx, w, j, s.dir); err != nil {
			return e, err
		}
	}
	return e, unreadable(dir, err)
}

// cloneAs creates the checkout as the glyph's user. A rollback unpacks the tar that golem saved when it removed the
// checkout, if there is such a tar.
func (e editor) cloneAs(ctx context.Context, now Checkout, c single.Change[Checkout]) (err error) {
	if e.runner, err = runnerFor(ctx, e.w, c.GlyphOf(), e.dir); err != nil {
		return err
	}
	if !c.Reverse {
		if c.To.Saved, err = savedFor(e.w, c); err != nil {
			return err
		}
	}
	if err := e.clone(ctx, now, c.To); err != nil {
		return fmt.Errorf("clone %s: %w", sourceText(c.GlyphOf(), c.To), err)
	}
	return nil
}

// clone creates a checkout under a temporary name, and renames it into place once it is synced to disk.
func (e editor) clone(ctx context.Context, now, to Checkout) error {
	if now.other != "" {
		return occupied(e.dir, now)
	}
	temp, whole := e.outerTemp(), e.dir
	if now.Dir != nil {
		temp, whole = e.dir+"/"+innerTemp, e.dir+"/"+transit
	}
	r := e.at(temp)
	if now.Dir != nil && now.Dir.UID != r.user().UID { // git refuses a directory that another user owns
		if err := e.put(ctx, e.dir, func(s *replace.Replacement) { s.To.UID = r.user().UID }); err != nil {
			return err
		}
	}
	if err := (editor{r, e.journal}).create(ctx, to); err != nil {
		return err
	}
	if err := e.rename(temp, whole); err != nil {
		return err
	}
	if err := e.sync(whole); err != nil {
		return err
	}
	return e.emptyTransit()
}

// create builds a checkout in e.dir and syncs it to disk. It unpacks the journal's archive if there is one, and clones
// otherwise.
func (e editor) create(ctx context.Context, to Checkout) error {
	if to.Saved != "" {
		defer e.w.Forget()
		return port.RestoreTree(e.w.Host, e.w.Blobs, &state.Kept{Path: e.dir, Blob: to.Saved}, e.dir)
	}
	if err := e.mkdir(e.dir); err != nil {
		return err
	}
	for _, args := range [][]string{{"init", "--quiet"}, {"remote", "add", "--", "origin", withoutLogin(to.Source)}} {
		if err := e.do(ctx, args...); err != nil {
			return err
		}
	}
	if _, ok := loginOf(to.Source); ok {
		if err := e.setSource(ctx, to); err != nil {
			return err
		}
	}
	if err := e.fetch(ctx, to); err != nil {
		return err
	}
	_, args, err := e.destination(ctx, to)
	if err != nil {
		return err
	}
	if err := e.checkOut(ctx, to.Commit, args); err != nil {
		return err
	}
	if err := e.followSubmodules(ctx, to, false); err != nil {
		return err
	}
	return e.sync(e.dir)
}

// remove deletes a checkout, after backing up any local changes.
func (e editor) remove(ctx context.Context, now Checkout, c single.Change[Checkout]) error {
	if mount, err := e.mountInside(); err != nil {
		return err
	} else if mount != "" {
		return &blockedError{action: "remove " + host.Quoted(e.dir), cause: host.Quoted(mount) + " is a mount point", hint: "unmount it, then run golem again"}
	}
	if err := e.backUpWork(ctx, now, c.From.Commit); err != nil {
		return err
	}
	dir, err := e.observe(e.dir)
	if err != nil {
		return err
	}
	temp, whole := e.outerTemp(), e.dir
	if c.To.Dir != nil || dir.Mount {
		temp, whole = e.dir+"/"+innerTemp, e.dir+"/"+transit
		if err := e.mkdir(whole); err != nil {
			return err
		}
		if err := e.moveEntries(e.dir, whole); err != nil {
			return err
		}
	}
	if err := e.rename(whole, temp); err != nil {
		return err
	}
	if err := e.sync(temp); err != nil {
		return err
	}
	if err := e.removeAll(temp); err != nil {
		return err
	}
	return e.sync(path.Dir(temp))
}

// emptyTransit moves all entries of the transit directory up into the checkout.
func (e editor) emptyTransit() error {
	from := e.dir + "/" + transit
	if there, err := e.exists(from); !there {
		return err
	}
	if err := e.moveEntries(from, e.dir); err != nil {
		return err
	}
	if err := e.removeAll(from); err != nil {
		return err
	}
	return e.sync(e.dir)
}

// moveEntries moves the entries of one directory into another, durably. It backs up files that are in the way.
func (e editor) moveEntries(from, to string) error {
	names, err := e.w.Names(from)
	if err != nil {
		return err
	}
	for _, name := range names {
		if from == e.dir && (name == transit || name == lostAndFound) {
			continue
		}
		if err := e.displace(to + "/" + name); err != nil {
			return err
		}
		if err := e.rename(from+"/"+name, to+"/"+name); err != nil {
			return err
		}
	}
	return e.sync(to)
}

// restoreDir restores the original owner and mode of the directory that a checkout was cloned into.
func (e editor) restoreDir(ctx context.Context, original host.Node) error {
	now, err := e.observe(e.dir)
	if err != nil || now.Type != host.Dir {
		return err
	}
	if record := e.w.Record(port.PathSort, e.dir); record != nil {
		// A glyph manages the directory, and may have changed it since the clone.
		var managed port.PathAfter
		if err := json.Unmarshal(record.After, &managed); err != nil {
			return host.Wrap(err, "read the record of", e.dir)
		}
		owner := original.UID
		if managed.Node.UID != host.Any {
			owner = managed.Node.UID
		}
		original = now
		original.UID = owner
	}
	return e.put(ctx, e.dir, func(s *replace.Replacement) { s.To = original })
}
