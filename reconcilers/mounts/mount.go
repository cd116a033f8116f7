package mounts

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/paths"
	"golem/reconcilers/place"
	"golem/reconcilers/port"
	"golem/reconcilers/single"
	"golem/reconcilers/swap"
	"golem/scrolls"
)

// MountReconciler keeps what is mounted.
var MountReconciler = single.New[Mount](&MountKind, mounts{})

// mounts implements single.Resource.
type mounts struct{}

// words are what mount(8) is told.
type words struct{ source, typ, options string }

func wordsOf(g *scrolls.Glyph) words {
	f := paths.FstabWords(g.Attrs)
	return words{port.Str(g.Attrs, "source"), f[2], f[3]}
}

// kind is the type of the file system, as people name it.
func (w words) kind() string {
	if w.typ == "none" {
		return "a directory"
	}
	return w.typ
}

func (mounts) Name(g *scrolls.Glyph) string { return port.Str(g.Attrs, "target") }

func (mounts) Preload(context.Context, *port.World, []*scrolls.Glyph, []string) ([]port.Mistake, error) {
	return nil, nil
}

func (mounts) Look(_ context.Context, w *port.World, target string) (Mount, error) {
	if !w.Host.Booted {
		return Mount{}, nil
	}
	all, err := table(w)
	return all[target], err
}

func (mounts) Show(m Mount) map[string]any {
	if !m.is() {
		return nil
	}
	return map[string]any{"source": m.Source, "type": m.Type, "options": m.Options}
}

func (mounts) Want(_ context.Context, w *port.World, v single.View[Mount]) (single.Target[Mount], error) {
	want := wordsOf(v.Glyph)
	to := Mount{Source: want.source, Type: want.typ, Options: want.options}
	target := single.Target[Mount]{To: to, Effect: port.EffectWrite, Reason: want.source + ", " + want.kind(), RunsPrograms: true, SawBeyond: true}
	if !w.Host.Booted || hasOption(want.options, "noauto") {
		target.To, target.Reason = v.Now, "mounted at boot"
		return target, nil
	}
	if v.Now.holds(w, v.Resource, want) {
		lacks := v.Now.lacks(want.options)
		if lacks == "" && (v.Old == nil || wordsOf(v.Old).options == want.options) {
			target.To, target.Reason = v.Now, "already mounted"
			return target, nil
		}
		target.To.Source, target.To.Type, target.Reason = v.Now.Source, v.Now.Type, "mounted anew with "+want.options
		return target, nil
	}
	return target, refuse(w, v, want)
}

// refuse says why golem does not mount something.
func refuse(w *port.World, v single.View[Mount], want words) error {
	wrong := func(attr, summary, format string, args ...any) error {
		return &port.AttrError{Attr: attr, Summary: summary, Err: fmt.Errorf(format, args...)}
	}
	at, err := w.Resolve(v.Resource, true)
	if err != nil {
		return err
	}
	if at.Real != v.Resource {
		return wrong("target", "Path leads elsewhere", "%s leads to %s, through a link. Write that", host.Quoted(v.Resource), host.Quoted(at.Real))
	}
	if v.Now.is() {
		if v.Old == nil || !v.Now.holds(w, v.Resource, wordsOf(v.Old)) {
			return wrong("target", "Something is mounted there already", "%s (%s) is mounted on %s, and golem did not do it. Unmount it first",
				host.Quoted(v.Now.Source), v.Now.Type, host.Quoted(v.Resource))
		}
		if by, err := users(w, v.Resource); err != nil || by != "" {
			return wrong("source", "Mount is in use", "%s has to be unmounted first, and %s", host.Quoted(v.Resource), by)
		}
		return nil
	}
	switch n, err := w.Look(v.Resource); {
	case err != nil:
		return err
	case n.Type != host.Dir && n.Type != host.Absent:
		return wrong("target", "Not a directory", "%s is %s", host.Quoted(v.Resource), n.Type.Noun())
	}
	if file, err := hidden(w, v.Resource); err != nil || file != "" {
		return wrong("target", "Directory is not empty", "%s is in it, and the mount would hide that. Move it away first", host.Quoted(file))
	}
	if source := device(w, want.source); strings.HasPrefix(source, "/") && !strings.HasPrefix(want.source, "//") && !w.AfterPrograms {
		if n, err := w.Look(source); err != nil || n.Type == host.Absent {
			return wrong("source", "Nothing to mount", "there is no %s on this host", want.source)
		}
	}
	return nil
}

func (mounts) Undeclare(_ context.Context, w *port.World, v single.View[Mount]) (single.Target[Mount], error) {
	leave := func(reason string) (single.Target[Mount], error) {
		return single.Target[Mount]{Forget: true, Reason: reason}, nil
	}
	layer := v.OnlyLayer()
	switch {
	case !v.Now.is():
		return leave("not mounted any more")
	case layer != nil && !layer.Changed:
		return leave("it was mounted before golem; left as it is")
	case !v.Now.holds(w, v.Resource, wordsOf(v.Glyph)):
		return leave(host.Quoted(v.Now.Source) + " is mounted there now, and golem did not do it; left as it is")
	case v.Found.is():
		return single.Target[Mount]{To: v.Found, Effect: port.EffectRestore, Reason: "mounted with " + v.Found.Options + " again", RunsPrograms: true}, nil
	}
	if by, err := users(w, v.Resource); err != nil || by != "" {
		target, _ := leave("it stays mounted, since " + by + "; unmount it yourself: umount " + v.Resource)
		return target, err
	}
	return single.Target[Mount]{Effect: port.EffectDelete, Reason: "unmounted", RunsPrograms: true, SawBeyond: true}, nil
}

// Prepare notes the directories that golem makes to mount something on.
func (mounts) Prepare(w *port.World, t *port.Turn, c single.Change[Mount]) error {
	if !c.To.is() || c.From.is() {
		return nil
	}
	t.Replacement = &swap.Replacement{Path: inside(c.Resource), From: host.Nothing(), To: host.FileNode(nil)}
	defer func() { t.Replacement = nil }()
	return place.FindParents(w, t)
}

// inside is a path in a directory, for what sees to the directories of a path.
func inside(dir string) string { return dir + "/." }

func (mounts) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[Mount]) error {
	w.Forget()
	now, err := mounts{}.Look(ctx, w, c.Resource)
	if err != nil || !w.Host.Booted {
		return err
	}
	b := swap.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, c.Step), 1)
	defer b.Close()
	b.Around = w.Around
	run := func(argv ...string) error {
		b.Dirs.Close() // they would keep the file system in use
		w.Dirs.Close()
		_, err := w.Host.Do(ctx, host.Command{Argv: argv, Changes: true, Secret: port.Secret(c.Glyph), Timeout: w.Timeout})
		return err
	}
	want := wordsFor(c)
	held := now.is() && c.To.is() && now.holds(w, c.Resource, want)
	if held {
		return run("mount", "-o", "remount,"+want.options, c.Resource)
	}
	if now.is() {
		if err := b.RemoveMade(madeIn(w, c.Resource)); err != nil {
			return err
		}
		if err := run("umount", c.Resource); err != nil {
			return err
		}
	}
	if c.To.is() {
		if _, err := b.MakeAround(inside(c.Resource)); err != nil {
			return err
		}
		return run("mount", "-t", want.typ, "-o", want.options, want.source, c.Resource)
	}
	if !c.Undo {
		return nil
	}
	return b.RemoveMade(place.MadeBy(c.Step))
}

// wordsFor returns what mount(8) is told for the state that a change leads to.
func wordsFor(c single.Change[Mount]) words {
	switch old, _ := c.Parts(); {
	case !c.Reverse:
		return wordsOf(c.Glyph)
	case c.Undo && old != nil:
		return wordsOf(old)
	}
	return words{c.To.Source, c.To.Type, c.To.Options}
}

// madeIn lists the directories in a file system that golem made on the way to something, outermost first. What is in one
// keeps it.
func madeIn(w *port.World, target string) []string {
	var made []string
	for _, key := range slices.Sorted(maps.Keys(w.Ledger)) {
		dir, ok := strings.CutPrefix(key, host.RecordKey(port.PathSort, ""))
		if body, known := w.MadeDir(dir); ok && known && body.Made && host.Beneath(dir, target) {
			made = append(made, dir)
		}
	}
	return made
}

// Adopt returns the attributes that declare what is mounted on a directory.
func (mounts) Adopt(ctx context.Context, w *port.World, target string) (scrolls.Attrs, error) {
	a, err := paths.ReadFstab(w, target)
	if err != nil {
		return nil, err
	}
	now, err := mounts{}.Look(ctx, w, target)
	if err == nil && !now.holds(w, target, wordsOf(&scrolls.Glyph{Attrs: a})) {
		return nil, port.Refuse("what its line in %s says is not mounted there", host.Fstab)
	}
	return a, err
}
