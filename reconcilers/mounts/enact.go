package mounts

import (
	"context"
	"maps"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/place"
	"golem/reconcilers/port"
	"golem/reconcilers/single"
	"golem/reconcilers/swap"
)

// An enactment runs the programs that change one mount.
type enactment struct {
	ctx    context.Context
	w      *port.World
	batch  *swap.Batch
	target string
	secret bool // the commands may not be shown
}

func (e *enactment) look() (Mount, error) {
	e.w.Forget()
	return mounts{}.Look(e.ctx, e.w, e.target)
}

func (e *enactment) run(argv ...string) error {
	e.batch.Dirs.Close() // they would keep the file system in use
	e.w.Dirs.Close()
	_, err := e.w.Host.Do(e.ctx, host.Command{Argv: argv, Changes: true, Secret: e.secret, Timeout: e.w.Timeout})
	return err
}

func (mounts) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[Mount]) error {
	b := swap.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, c.Step), 1)
	defer b.Close()
	b.Around = w.Around
	e := &enactment{ctx, w, b, c.Resource, port.Secret(c.Glyph)}
	now, err := e.look()
	if err != nil || !w.Host.Booted {
		return err
	}
	want := wordsFor(c)
	held := c.To.is() && now.is() && (c.From.sameAs(c.To) || now.holds(w, c.Resource, want))
	if now.is() && !held {
		mounted := wordsOf(c.Glyph)
		if old, _ := c.Parts(); !c.Reverse && old != nil {
			mounted = wordsOf(old)
		}
		if err := e.unmount(mounted); err != nil {
			return err
		}
	}
	switch {
	case !c.To.is() && c.Undo:
		return b.RemoveMade(place.MadeBy(c.Step))
	case !c.To.is():
		return nil
	case !held:
		if now, err = e.mount(want); err != nil || !now.is() {
			return err
		}
	}
	_, more := c.To.settings()
	if _, others := now.settings(); c.Reverse {
		more = changedValues(more, others, c)
	} else {
		more = except(more, others)
	}
	return e.adjust(settingsFor(c, now.Type), more)
}

// settingsFor returns the settings that a change leads to.
func settingsFor(c single.Change[Mount], typ string) settings {
	want := wordsFor(c)
	s, _ := c.To.settings()
	if !c.Reverse && !c.From.sameAs(c.To) { // a new mount has only the words of its glyph
		s, _ = want.settings(typ)
	}
	if want.binds() {
		maps.DeleteFunc(s, func(name, _ string) bool { return !isMountFlag(name) })
	}
	return s
}

// Verify implements single.Verifier. A remount succeeds even if the file system ignores an option.
func (mounts) Verify(ctx context.Context, w *port.World, c single.Change[Mount]) error {
	now, err := mounts{}.Look(ctx, w, c.Resource)
	mismatch := func(difference string) error {
		return &port.MismatchError{Subject: string(c.Glyph.Key), Difference: difference}
	}
	switch {
	case err != nil || !w.Host.Booted || !now.is() && !c.To.is():
		return err
	case !c.To.is():
		return mismatch("it is still mounted")
	case !now.is(): // with nofail, mount(8) passes over a missing device
		return mismatch("nothing is mounted there")
	}
	have, _ := now.settings()
	want := settingsFor(c, now.Type)
	if wrong := differing(have, want); len(wrong) > 0 {
		return mismatch("it has " + have.words(wrong) + " in place of " + want.words(wrong))
	}
	return nil
}

// changedValues returns the old values of the options that an undone remount has set, like inode_readahead_blks=32.
func changedValues(old, now []string, c single.Change[Mount]) []string {
	_, set := c.From.settings()
	var all []string
	for _, word := range except(old, now) {
		name, _, isValue := strings.Cut(word, "=")
		for _, added := range except(set, old) {
			if c.Undo && isValue && strings.HasPrefix(added, name+"=") {
				all = append(all, word)
			}
		}
	}
	return all
}

// mount mounts a file system, and returns it as the kernel has it.
func (e *enactment) mount(want words) (Mount, error) {
	if _, err := e.batch.MakeAround(inside(e.target)); err != nil {
		return Mount{}, err
	}
	if err := e.run("mount", "-t", want.typ, "-o", want.options, "--", want.source, e.target); err != nil {
		return Mount{}, err
	}
	return e.look()
}

// unmount removes the empty directories that golem made on a file system, and unmounts it with the mounts that a bind brought.
func (e *enactment) unmount(mounted words) error {
	if err := e.batch.RemoveMade(place.MadeBeneath(e.w, e.target)); err != nil {
		return err
	}
	all, err := table(e.w)
	if err != nil {
		return err
	}
	if copies, others := submounts(e.w, all, e.target, mounted); len(copies) == 0 || len(others) > 0 {
		return e.run("umount", e.target)
	}
	if err := e.run("mount", "--make-rslave", e.target); err != nil { // else the originals would go, too
		return err
	}
	return e.run("umount", "--recursive", e.target)
}

// wordsFor returns what mount(8) is told for the state that a change leads to.
func wordsFor(c single.Change[Mount]) words {
	switch old, _ := c.Parts(); {
	case c.Undo && old != nil:
		return wordsOf(old)
	case !c.Reverse || c.From.sameAs(c.To):
		return wordsOf(c.Glyph)
	}
	return c.To.words()
}

// words returns what mounts a file system again that golem found.
func (m Mount) words() words {
	switch {
	case m.Bind != "":
		return words{m.Named, "none", m.Bind}
	case m.Named != "":
		return words{m.Named, m.Type, strings.TrimSuffix(m.Options+","+m.SystemOptions, ",")}
	}
	return words{m.Source, m.Type, m.Options}
}
