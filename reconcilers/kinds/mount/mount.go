package mount

import (
	"cmp"
	"context"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// MountReconciler manages mounted file systems.
var MountReconciler = single.New[Mount](&MountKind, mounts{})

// mounts implements single.Resource: it inspects, mounts, remounts and unmounts file systems.
type mounts struct{ single.NoPreload }

// A spec holds the arguments of mount(8).
type spec struct{ source, typ, options string }

func specOf(g *scrolls.Glyph) spec {
	f := file.FstabWords(g.Attrs)
	return spec{mountArgumentsOf(g.Attrs).source, f[2], f[3]}
}

// binds reports whether the options ask for a bind mount.
func (sp spec) binds() bool { return hasOption(sp.options, "bind", "rbind") }

// kind returns the file system's type as the plan shows it.
func (sp spec) kind() string {
	if sp.typ == "none" {
		return "a directory"
	}
	return sp.typ
}

func (mounts) Name(g *scrolls.Glyph) string { return mountArgumentsOf(g.Attrs).target }

func (mounts) Look(_ context.Context, w *port.World, target string) (Mount, error) {
	if !w.Host.IsUp() {
		return Mount{OnFile: isOnFile(w, target, Mount{})}, nil
	}
	all, err := table(w)
	if m := all[target]; m.Type == "autofs" && m.Source == "systemd-1" {
		return Mount{onDemand: true}, err
	}
	m := all[target].withExtDefaults(w)
	m.OnFile = isOnFile(w, target, m)
	return m, err
}

// Compared returns the fields that decide whether two mounts are equal: those that the kernel reports.
func (mounts) Compared(m Mount) any {
	m.Declared, m.Named, m.Bind = "", "", ""
	return m
}

func (mounts) Show(m Mount) map[string]any {
	if !m.is() {
		return nil
	}
	return map[string]any{"source": m.Source, "type": m.Type, "options": cmp.Or(m.Declared, m.Options)}
}

func (mounts) Want(_ context.Context, w *port.World, v single.View[Mount]) (single.Target[Mount], error) {
	want := specOf(v.Glyph)
	t := single.Target[Mount]{To: v.Now, Effect: port.EffectWrite, RunsPrograms: true, SawBeyond: true}
	switch {
	case hasOption(want.options, "noauto"):
		t.Reason = "only its line, because of noauto"
		return t, nil
	case v.Now.onDemand && hasOption(want.options, "x-systemd.automount"):
		t.Reason = "systemd mounts it at its first use"
		return t, nil
	case !w.Host.IsUp():
		return wantAtBoot(w, v, t)
	}
	if wasMountedAtBoot(w, v) && !isMountedByOwnLine(w, v) {
		v.Found = v.Now
	}
	if t.Found = completeOriginal(w, v); t.Found != nil {
		v.Found = *t.Found
	}
	if v.Now.holds(w, v.Resource, want) {
		return wantOptions(w, v, t)
	}
	t.To, t.Reason = Mount{Source: want.source, Type: want.typ, Options: want.options}, want.source+", "+want.kind()
	return t, nil
}

func (mounts) Undeclare(_ context.Context, w *port.World, v single.View[Mount]) (single.Target[Mount], error) {
	leave := func(reason string) (single.Target[Mount], error) {
		return single.Target[Mount]{Forget: true, Reason: reason}, nil
	}
	layer := v.OnlyLayer()
	switch {
	case v.Now.onDemand:
		return leave("not mounted now; systemd watches the directory until the next boot")
	case !v.Now.is() && hasMadeFile(w, v):
		return single.Target[Mount]{Effect: port.EffectDelete, Reason: "not mounted; its empty file is removed", SawBeyond: true}, nil
	case !w.Host.IsUp():
		return leave("not mounted at boot any more")
	case !v.Now.is():
		return leave("not mounted any more")
	case layer != nil && !layer.Changed && !isMountedByOwnLine(w, v):
		return leave("it was mounted before golem; left as it is")
	case !v.Now.comesFrom(w, v.Resource, specOf(v.Glyph)):
		return leave(host.Quoted(v.Now.Source) + " is mounted there now, and golem did not do it; left as it is")
	case isFound(w, v):
		return restoreOptions(v), nil
	case v.Found.is():
		t := single.Target[Mount]{To: v.Found, Effect: port.EffectRestore, RunsPrograms: true, SawBeyond: true}
		t.To.OnFile = v.Now.OnFile
		t.To.Root = "" // force a new mount, even if the loop device has the same name
		t.Reason = host.Quoted(v.Found.spec().source) + " is mounted there again"
		return t, nil
	}
	return single.Target[Mount]{To: Mount{OnFile: v.Found.OnFile}, Effect: port.EffectDelete, Reason: "unmounted", RunsPrograms: true, SawBeyond: true}, nil
}

// Adopt returns the attributes that declare the existing mount on a directory.
func (mounts) Adopt(ctx context.Context, w *port.World, target string) (scrolls.Attrs, error) {
	a, err := file.ReadFstab(w, target)
	if err != nil {
		return nil, err
	}
	now, err := mounts{}.Look(ctx, w, target)
	if err == nil && !now.holds(w, target, specOf(&scrolls.Glyph{Attrs: a})) {
		return nil, port.Refuse("what its line in %s says is not mounted there", host.Fstab)
	}
	return a, err
}
