package mount

import (
	"context"
	"maps"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// A mounter runs mount(8) and umount(8) for one mount point.
type mounter struct {
	ctx    context.Context
	w      *port.World
	batch  *replace.Batch
	target string
	secret bool // the command lines hold a secret, and must not appear in messages
}

func (e *mounter) look() (Mount, error) {
	e.w.Forget()
	return mounts{}.Look(e.ctx, e.w, e.target)
}

func (e *mounter) run(argv ...string) error {
	e.batch.Dirs.Close() // open directories would keep the file system busy
	e.w.Dirs.Close()
	_, err := e.w.Host.Do(e.ctx, host.Command{Argv: argv, Changes: true, Secret: e.secret, Timeout: e.w.Timeout})
	return err
}

func (mounts) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[Mount]) error {
	b := replace.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, c.Step), 1)
	defer b.Close()
	b.Around = w.Around
	if !w.Host.IsUp() || isOnlyMountPoint(c.To) {
		return enactMountPoint(b, c)
	}
	e := &mounter{ctx, w, b, c.Resource, port.Secret(c.Glyph)}
	now, err := e.look()
	if err != nil {
		return err
	}
	want := specFor(c)
	staysMounted := c.To.is() && now.is()
	held := staysMounted && (c.From.sameAs(c.To) || now.holds(w, c.Resource, want))
	if now.is() && !held {
		mounted := specOf(c.Glyph)
		if old, _ := c.Parts(); !c.Reverse && old != nil {
			mounted = specOf(old)
		}
		if err := e.unmount(mounted); err != nil {
			return err
		}
	}
	switch {
	case !c.To.is():
		return restoreMountPoint(b, c)
	case !held:
		if now, err = e.mount(want, c.To); err != nil || !now.is() {
			return err
		}
	}
	_, more := c.To.settings()
	if _, others := now.settings(); c.Reverse {
		more = changedValues(more, others, c)
	} else {
		more = lists.Without(more, others)
	}
	return e.adjust(settingsFor(c, now.Type), more)
}

// settingsFor returns the settings that the mount should have after a change.
func settingsFor(c single.Change[Mount], typ string) settings {
	want := specFor(c)
	s, _ := c.To.settings()
	if !c.Reverse && !c.From.sameAs(c.To) { // for a new mount, only the declared options are known
		s, _ = want.settings(typ)
	}
	if want.binds() {
		maps.DeleteFunc(s, func(name, _ string) bool { return !isMountFlag(name) })
	}
	return s
}

// Verify is one of single.Hooks. A remount succeeds even if the file system ignores an option.
func (mounts) Verify(ctx context.Context, w *port.World, c single.Change[Mount]) error {
	now, err := mounts{}.Look(ctx, w, c.Resource)
	mismatch := func(difference string) error {
		return &port.MismatchError{Subject: string(c.Glyph.Key), Difference: difference}
	}
	isUnmountedAsPlanned := !now.is() && !c.To.is()
	switch {
	case err != nil || !w.Host.IsUp() || isUnmountedAsPlanned:
		return err
	case !c.To.is():
		return mismatch("it is still mounted")
	case !now.is(): // with nofail, mount(8) succeeds even if the device is missing
		return mismatch("nothing is mounted there")
	}
	have, _ := now.settings()
	want := settingsFor(c, now.Type)
	if wrong := differing(have, want); len(wrong) > 0 {
		return mismatch("it has " + have.words(wrong) + " in place of " + want.words(wrong))
	}
	return nil
}

// changedValues returns, for an undo, the old values of the options that the remount changed, like inode_readahead_blks=32.
func changedValues(old, now []string, c single.Change[Mount]) []string {
	_, set := c.From.settings()
	var all []string
	for _, word := range lists.Without(old, now) {
		name, _, isValue := strings.Cut(word, "=")
		for _, added := range lists.Without(set, old) {
			if c.Undo && isValue && strings.HasPrefix(added, name+"=") {
				all = append(all, word)
			}
		}
	}
	return all
}

// mount mounts a file system, and returns its entry in the kernel's mount table.
func (e *mounter) mount(want spec, to Mount) (Mount, error) {
	if err := makeMountPoint(e.batch, e.target, to); err != nil {
		return Mount{}, err
	}
	if err := e.run("mount", "-t", want.typ, "-o", want.options, "--", want.source, e.target); err != nil {
		return Mount{}, err
	}
	return e.look()
}

// unmount removes the empty directories that golem created on a file system. It then unmounts the file system, with any
// submounts that a bind mount replicated.
func (e *mounter) unmount(mounted spec) error {
	if err := e.batch.RemoveMade(place.MadeBeneath(e.w, e.target)); err != nil {
		return err
	}
	all, err := table(e.w)
	if err != nil {
		return err
	}
	if isOnFile(e.w, e.target, all[e.target]) { // a program keeps its open file, as it does if a file is replaced
		return e.run("umount", "--lazy", e.target)
	}
	if copies, others := submounts(e.w, all, e.target, mounted); len(copies) == 0 || len(others) > 0 {
		return e.run("umount", e.target)
	}
	if err := e.run("mount", "--make-rslave", e.target); err != nil { // or the unmount would propagate to the source
		return err
	}
	return e.run("umount", "--recursive", e.target)
}

// specFor returns the arguments of mount(8) for the target state of a change.
func specFor(c single.Change[Mount]) spec {
	switch old, _ := c.Parts(); {
	case c.Undo && old != nil:
		return specOf(old)
	case !c.Reverse || c.From.sameAs(c.To):
		return specOf(c.Glyph)
	}
	return c.To.spec()
}

// spec returns the arguments of mount(8) that restore a mount which existed before golem.
func (m Mount) spec() spec {
	switch {
	case m.Bind != "":
		return spec{m.Named, "none", m.Bind}
	case m.Named != "":
		return spec{m.Named, m.Type, strings.TrimSuffix(m.Options+","+m.SystemOptions, ",")}
	}
	return spec{m.Source, m.Type, m.Options}
}
