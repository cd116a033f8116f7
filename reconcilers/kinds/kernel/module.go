package kernel

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path"
	"slices"
	"strings"
	"sync/atomic"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/ownfile"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sysctl"
	"golem/scrolls"
)

// ModuleReconciler manages kernel modules.
var ModuleReconciler = single.New[Module](&ModuleKind, modules{})

// A Module is the state of a kernel module. The journal stores it.
type Module struct {
	ownfile.File // golem's file in /etc/modules-load.d
	// Loaded is true if the module is loaded, or built into the kernel.
	Loaded bool `json:"loaded,omitempty"`
	// Brought lists the modules that golem loaded: first the dependencies, then the module itself.
	Brought []string `json:"brought,omitempty"`

	boots string // the file that loads it at boot; "" for none
	real  string // the module's real name, if the glyph uses an alias
}

// modules implements single.Resource: it inspects, loads and unloads kernel modules.
type modules struct{ single.NoPreload }

func (modules) Name(g *scrolls.Glyph) string { return moduleOf(g.Attrs) }

func (modules) Look(_ context.Context, w *port.World, name string) (Module, error) {
	f, err := ownfile.Look(w, moduleFile(name))
	now := Module{File: f}
	if err == nil {
		now.boots, err = bootModule(w, name)
	}
	if err != nil || !w.Host.IsUp() {
		return now, err
	}
	if now.Loaded = isLoaded(w, name) || builtIn(w, name); !now.Loaded {
		now.real, now.Loaded = resolveAlias(w, name)
	}
	return now, nil
}

// resolveAlias returns the module that modprobe would load for a name, and whether the kernel has that already.
func resolveAlias(w *port.World, name string) (real string, loaded bool) {
	out, err := w.Host.Query(context.Background(), w.Timeout, "modprobe", "--show-depends", name)
	if err != nil {
		return "", false // Prepare reports the error if the module must be loaded
	}
	for line := range strings.Lines(string(out.Stdout)) { // the module itself is last
		if f := strings.Fields(line); len(f) > 1 && (f[0] == "insmod" || f[0] == "builtin") {
			real = moduleInFile(f[1])
			loaded = f[0] == "builtin" || isLoaded(w, real)
		}
	}
	return real, loaded
}

// moduleInFile returns the name of the module in a file.
func moduleInFile(file string) string {
	name, _, _ := strings.Cut(path.Base(file), ".")
	return strings.ReplaceAll(name, "-", "_")
}

// builtIn reports whether a module is built into the running kernel.
func builtIn(w *port.World, name string) bool {
	release := sysctl.Plain(port.ReadOrEmpty(w.Host, procSys+"kernel/osrelease"))
	for line := range strings.Lines(port.ReadOrEmpty(w.Host, "/lib/modules/"+release+"/modules.builtin")) {
		if moduleInFile(line) == name {
			return true
		}
	}
	return false
}

// Carry adds to a module's observed state the journal's list of the modules that golem loaded for it, which the kernel
// does not know. The list is dropped if the module has been unloaded since.
func (modules) Carry(now, left Module) Module {
	if now.Loaded {
		now.Brought = left.Brought
	}
	return now
}

// Compared returns the fields that decide whether two states are equal: whether the module is loaded, and golem's file
// in /etc/modules-load.d.
func (modules) Compared(m Module) any { return []any{m.Loaded, m.Node.Type == host.File, m.Text} }

func (modules) Show(m Module) map[string]any {
	if !m.Loaded && m.boots == "" {
		return nil
	}
	return map[string]any{"loaded": m.Loaded, "boot": m.boots != ""}
}

func (modules) Want(_ context.Context, w *port.World, v single.View[Module]) (single.Target[Module], error) {
	to, file := v.Now, moduleFile(v.Resource)
	if err := v.Now.Refuse(w, file, v.Glyph.Key); err != nil {
		return single.Target[Module]{}, &port.AttrError{Attr: "name", Summary: "Module cannot be loaded", Err: err}
	}
	reason := "already loaded"
	if w.Host.IsUp() && !v.Now.Loaded {
		to.Loaded, reason = true, "loaded now"
	}
	if v.Now.boots == "" {
		to.File, to.boots = v.Now.With(w, "# Made by golem: change the scroll, not this file.\n"+v.Resource+"\n"), file
		reason = "loaded at boot"
		if to.Loaded != v.Now.Loaded {
			reason = "loaded now and at boot"
		}
	}
	return moduleTarget(v, port.EffectWrite, to, reason), nil
}

func moduleTarget(v single.View[Module], effect port.Effect, to Module, reason string) single.Target[Module] {
	return single.Target[Module]{To: to, Effect: effect, Reason: reason, Touches: []string{moduleFile(v.Resource)}, SawBeyond: true}
}

func (modules) Undeclare(_ context.Context, _ *port.World, v single.View[Module]) (single.Target[Module], error) {
	if layer := v.OnlyLayer(); layer != nil && !layer.Changed {
		return single.Target[Module]{Forget: true}, nil
	}
	to, reason := v.Found, notAtBoot
	switch {
	case to.Loaded || !v.Now.Loaded:
		to.Loaded = v.Now.Loaded
	case len(v.Now.Brought) == 0: // the boot has loaded it, perhaps also for a device that works without holding a reference
		to.Loaded, reason = true, reason+"; it stays loaded until then"
	default:
		reason = "unloaded, and " + reason
	}
	return moduleTarget(v, port.EffectRestore, to, reason), nil
}

const notAtBoot = "not loaded at boot any more"

// Prepare refuses a module that the kernel lacks, unless a package of this run may provide it. It records which modules
// modprobe will load.
func (modules) Prepare(ctx context.Context, w *port.World, t *port.Turn, c single.Change[Module]) error {
	loadsModule := c.To.Loaded && !c.From.Loaded && !c.Reverse
	if work, ok := t.Work.(*single.Work[Module]); ok && loadsModule {
		brings, err := needs(w, c.Resource)
		if err := refuseModule(w, t, err); err != nil {
			return err
		}
		earlier := slices.DeleteFunc(slices.Clone(c.Left.Brought), func(name string) bool { return !isLoaded(w, name) })
		work.Change.To.Brought = append(earlier, brings...) // dependencies that golem loaded earlier may still be loaded
		t.Step.Expect = host.Encode(work.Change.To)
		t.Step.After.After = t.Step.Expect
		loads(w).Store(true)
	}
	recordUnloaded(w, c)
	return ownfile.Change{Path: moduleFile(c.Resource), From: c.From.File, To: c.To.File, Left: c.Left.File}.Prepare(w, t)
}

var errNoModprobe = errors.New(`there is no modprobe on this host. Declare the package before it: apt "kmod" {}`)

// refuseModule returns the plan's error for a module that modprobe cannot find, or nil if the run may mend the cause.
func refuseModule(w *port.World, t *port.Turn, cause error) error {
	refusal := &port.AttrError{Attr: "name", Summary: "Module cannot be loaded", Err: cause}
	switch {
	case errors.Is(cause, errNoModprobe):
		return programs.Await(w, t, programs.Missing("modprobe", refusal))
	case cause != nil && (w.Applying || len(port.PendingPackages(w)) == 0):
		return refusal
	}
	return nil
}

// loads returns a flag that is set once the plan loads a kernel module, which may add sysctl parameters.
func loads(w *port.World) *atomic.Bool {
	return port.Remember(w, "kernel modules", func() *atomic.Bool { return &atomic.Bool{} })
}

func loadsModules(w *port.World) bool { return loads(w).Load() }

// needs returns the modules that modprobe would load for name, in order, except modules that are already loaded.
func needs(w *port.World, name string) ([]string, error) {
	out, err := w.Host.Query(context.Background(), w.Timeout, "modprobe", "--show-depends", name)
	if errors.Is(err, exec.ErrNotFound) {
		return nil, errNoModprobe
	}
	if err != nil {
		return nil, fmt.Errorf("this kernel has no module %s. See that it is spelled right: %w", name, err)
	}
	var brings []string
	for line := range strings.Lines(string(out.Stdout)) {
		f := strings.Fields(line)
		if len(f) > 1 && f[0] == "install" {
			return nil, fmt.Errorf("the host is told not to load %s: modprobe would run %s (see /etc/modprobe.d)", name, strings.Join(f[1:], " "))
		}
		if len(f) > 1 && f[0] == "insmod" {
			if file := moduleInFile(f[1]); !isLoaded(w, file) {
				brings = append(brings, file)
			}
		}
	}
	return brings, nil
}

func (modules) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[Module]) error {
	w.Forget()
	file := ownfile.Change{Path: moduleFile(c.Resource), From: c.From.File, To: c.To.File, Left: c.Left.File, Undo: c.Undo, Step: c.Step}
	if err := file.Enact(ctx, w, store); err != nil {
		return err
	}
	if !w.Host.IsUp() || c.From.Loaded == c.To.Loaded {
		return nil
	}
	if c.To.Loaded {
		if isLoaded(w, c.Resource) {
			return nil
		}
		_, err := w.Host.Do(ctx, host.Command{Argv: []string{"modprobe", c.Resource}, Changes: true, Timeout: w.Timeout})
		return host.Wrap(err, "load the module", c.Resource)
	}
	for _, name := range slices.Backward(c.From.Brought) {
		if use, is := usage(w, name); !is || use.count > 0 {
			continue // already unloaded, or in use
		}
		if _, err := w.Host.Do(ctx, host.Command{Argv: []string{"rmmod", name}, Changes: true, Timeout: w.Timeout}); err != nil {
			return fmt.Errorf("unload the module %s: %w", name, err)
		}
	}
	if n := len(c.From.Brought); n > 0 && isLoaded(w, c.From.Brought[n-1]) {
		c.Step.Stays = "the module is in use, and stays loaded until the next boot"
	}
	return nil
}

// Adopt returns the attributes that declare a module that the host already loads.
func (m modules) Adopt(ctx context.Context, w *port.World, id string) (scrolls.Attrs, error) {
	a := scrolls.Attrs{"name": strings.ReplaceAll(id, "-", "_")}
	if err := port.RefuseFirst(checkModule(a)); err != nil {
		return nil, err
	}
	now, err := m.Look(ctx, w, moduleOf(a))
	switch {
	case err != nil:
		return nil, err
	case w.Host.IsUp() && !now.Loaded:
		return nil, port.Refuse("it is not loaded")
	case now.boots == "":
		return nil, port.Refuse("no file in %s loads it at boot", modulesDir)
	}
	return a, nil
}
