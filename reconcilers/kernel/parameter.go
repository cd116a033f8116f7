package kernel

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/ownfile"
	"golem/reconcilers/port"
	"golem/reconcilers/single"
	"golem/scrolls"
)

// ParameterReconciler keeps parameters of the kernel.
var ParameterReconciler = single.New[Parameter](&ParameterKind, parameters{})

// A Parameter is all that golem knows of a parameter. The journal holds it.
type Parameter struct {
	ownfile.File // golem's own, which sets it at boot
	// There says that the kernel has the parameter, and Value what it is.
	There bool   `json:"there,omitempty"`
	Value string `json:"value,omitempty"`
	// Along has the parameters that the kernel changes along with this one.
	Along map[string]string `json:"along,omitempty"`

	boots setting // what the host boots with; every look works it out
}

// along lists the parameters that the kernel changes along with one, as patterns.
var along = map[string][]string{
	"net.ipv4.ip_forward":            {"net/ipv4/conf/*/forwarding", "net/ipv4/conf/*/accept_redirects"},
	"net.ipv4.conf.all.forwarding":   {"net/ipv4/conf/*/forwarding", "net/ipv4/conf/*/accept_redirects"},
	"net.ipv6.conf.all.forwarding":   {"net/ipv6/conf/*/forwarding"},
	"net.ipv6.conf.all.disable_ipv6": {"net/ipv6/conf/*/disable_ipv6"},
}

const procSys = "/proc/sys/"

// parameters implements single.Resource.
type parameters struct{}

func (parameters) Name(g *scrolls.Glyph) string { return nameOf(g.Attrs) }

func (parameters) Preload(context.Context, *port.World, []*scrolls.Glyph, []string) ([]port.Mistake, error) {
	return nil, nil
}

func (parameters) Look(_ context.Context, w *port.World, name string) (Parameter, error) {
	f, err := ownfile.Look(w, parameterFile(name))
	now := Parameter{File: f}
	if err != nil {
		return now, err
	}
	if now.boots, err = bootValue(w, name); err != nil || !w.Host.Booted {
		return now, err
	}
	now.Value, now.There, err = read(w, procSys+exchanged(name))
	for _, pattern := range along[name] {
		if err == nil {
			err = now.readAlong(w, pattern)
		}
	}
	return now, err
}

// readAlong reads the parameters that match a pattern with one star in it.
func (p *Parameter) readAlong(w *port.World, pattern string) error {
	dir, rest, _ := strings.Cut(pattern, "*")
	names, err := w.Host.ReadDir(procSys + strings.TrimSuffix(dir, "/"))
	for _, name := range names {
		file := procSys + dir + name + rest
		value, there, err := read(w, file)
		if err != nil {
			return err
		}
		if there && p.Along == nil {
			p.Along = map[string]string{}
		}
		if there {
			p.Along[file] = value
		}
	}
	return err
}

// read returns a value from /proc/sys.
func read(w *port.World, file string) (value string, there bool, err error) {
	f, err := w.Host.OpenAt(file)
	if host.NoDir(err) {
		return "", false, nil
	}
	if err != nil {
		return "", false, err
	}
	defer f.Close()
	text, err := io.ReadAll(f)
	if err != nil {
		return "", false, fmt.Errorf("read %s: %w", host.Quoted(file), err)
	}
	return plainValue(string(text)), true, nil
}

// Compared leaves out what follows from the rest, or is the kernel's own doing.
func (parameters) Compared(p Parameter) any {
	return []any{p.There, p.Value, p.Node.Type == host.File, p.Text}
}

func (parameters) Show(p Parameter) map[string]any {
	shown := map[string]any{}
	if p.There {
		shown["value"] = p.Value
	}
	if p.boots.file != "" {
		shown["boot"] = p.boots.value
	}
	if len(shown) == 0 {
		return nil
	}
	return shown
}

func (parameters) Want(_ context.Context, w *port.World, v single.View[Parameter]) (single.Target[Parameter], error) {
	value, to, file := valueOf(v.Glyph.Attrs), v.Now, parameterFile(v.Resource)
	wrong := func(attr, summary string, err error) (single.Target[Parameter], error) {
		return single.Target[Parameter]{}, &port.AttrError{Attr: attr, Summary: summary, Err: err}
	}
	if err := v.Now.Refuse(w, file, v.Glyph.Key); err != nil {
		return wrong("name", "Parameter cannot be set", err)
	}
	if at := v.Now.boots; at.value != value || at.file == "" {
		if path.Base(at.file) > path.Base(file) {
			return wrong("value", "Another file sets it, too", fmt.Errorf("%s sets %s to %s, and is read after golem's own file. Change it there",
				host.Quoted(at.file), v.Resource, at.value))
		}
		to.File = v.Now.With(w, fmt.Sprintf("# Made by golem: change the scroll, not this file.\n%s = %s\n", v.Resource, value))
		to.boots = setting{value, file}
	}
	if w.Host.Booted {
		to.There, to.Value = true, value
	}
	if v.Now.There && to.Value != v.Now.Value {
		if err := mayWrite(w, procSys+exchanged(v.Resource)); err != nil {
			return wrong("name", "Parameter cannot be set", err)
		}
	}
	t := target(v, port.EffectWrite, to)
	t.Reason = difference(v.Now, to)
	return t, nil
}

// target says what a turn does. A glyph that goes in the same run may have had the file before, or get it, and a module
// may bring the parameter.
func target(v single.View[Parameter], effect port.Effect, to Parameter) single.Target[Parameter] {
	return single.Target[Parameter]{To: to, Effect: effect, Touches: []string{parameterFile(v.Resource)}, SawBeyond: true}
}

// difference tells how a value becomes another.
func difference(now, to Parameter) string {
	was := now.Value
	if !now.There {
		was = "none"
	}
	switch live, boot := now.Value != to.Value || now.There != to.There, !now.Same(to.File); {
	case live && boot:
		return was + " → " + to.Value + ", now and at boot"
	case live:
		return was + " → " + to.Value
	case boot && now.boots.file != "":
		return now.boots.value + " → " + to.boots.value + " at boot"
	case boot:
		return to.boots.value + " at boot, too"
	}
	return "already correct"
}

func (parameters) Undeclare(_ context.Context, _ *port.World, v single.View[Parameter]) (single.Target[Parameter], error) {
	if layer := v.OnlyLayer(); layer != nil && !layer.Changed {
		return single.Target[Parameter]{Forget: true}, nil
	}
	to := v.Found
	if !v.Found.There || !v.Now.There { // it came with a module, or went with one
		to.There, to.Value, to.Along = v.Now.There, v.Now.Value, nil
	}
	t := target(v, port.EffectRestore, to)
	if to.Value != v.Now.Value {
		t.Reason = v.Now.Value + " → " + to.Value
	} else {
		t.Reason = "golem's file goes, which set it at boot"
	}
	return t, nil
}

// mayWrite says what keeps golem from setting a parameter.
func mayWrite(w *port.World, file string) error {
	dir, name := host.Split(file)
	fd, err := w.Dirs.Fd(dir)
	if err == nil {
		err = unix.Faccessat(fd, name, unix.W_OK, unix.AT_EACCESS)
	}
	if errors.Is(err, unix.EROFS) {
		return fmt.Errorf("nobody can change %s here: a container has the parameters of the machine that it runs on. Set it there", host.Quoted(file))
	}
	return host.Wrap(err, "write", file)
}

// Prepare refuses a parameter that the kernel lacks, unless a module of this run may bring it.
func (parameters) Prepare(w *port.World, t *port.Turn, c single.Change[Parameter]) error {
	if c.To.There && !c.From.There && !c.Reverse && (w.Applying || !loadsModules(w)) {
		if _, there, err := read(w, procSys+exchanged(c.Resource)); err != nil || !there {
			return &port.AttrError{Attr: "name", Summary: "Unknown parameter", Err: errors.Join(err, fmt.Errorf(
				"this kernel has no parameter %s. See that it is spelled right (sysctl -a lists them). If it comes with a module, declare that as a kernel_module before it", c.Resource))}
		}
	}
	return ownfile.Change{Path: parameterFile(c.Resource), From: c.From.File, To: c.To.File, Left: c.Left.File}.Prepare(w, t)
}

func (parameters) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[Parameter]) error {
	w.Forget()
	file := ownfile.Change{Path: parameterFile(c.Resource), From: c.From.File, To: c.To.File, Left: c.Left.File, Undo: c.Undo, Step: c.Step}
	if err := file.Enact(ctx, w, store); err != nil {
		return err
	}
	if !w.Host.Booted || !c.To.There || c.From.There && c.From.Value == c.To.Value {
		return nil
	}
	if err := set(w, procSys+exchanged(c.Resource), c.To.Value, c.Undo); err != nil || !c.Reverse {
		return err
	}
	for _, file := range slices.Sorted(maps.Keys(c.To.Along)) {
		if err := set(w, file, c.To.Along[file], true); err != nil {
			return err
		}
	}
	return nil
}

// set changes a value in /proc/sys, unless it is that already. With gone, it may have gone with a module or a device.
func set(w *port.World, file, value string, gone bool) error {
	now, there, err := read(w, file)
	if err != nil || there && now == value || !there && gone {
		return err
	}
	if err := w.Host.MayChange("write", file); err != nil {
		return err
	}
	dir, name := host.Split(file)
	fd, err := w.Dirs.Fd(dir)
	if err == nil {
		fd, err = unix.Openat(fd, name, unix.O_WRONLY|unix.O_TRUNC|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	}
	if err != nil {
		return fmt.Errorf("set %s: %w", host.Quoted(file), err)
	}
	f := os.NewFile(uintptr(fd), name)
	defer f.Close()
	if _, err := f.WriteString(value + "\n"); err != nil {
		return &valueError{fmt.Errorf("set %s to %s: %w", host.Quoted(file), value, errors.Unwrap(err))}
	}
	if now, _, err = read(w, file); err == nil && now != value {
		return &valueError{fmt.Errorf("set %s to %s: the kernel made %s of it. Write that", host.Quoted(file), value, now)}
	}
	return err
}

// A valueError says that the kernel does not take a value.
type valueError struct{ error }

func (e *valueError) Unwrap() error { return e.error }

// Retryable says that another try would end in the same way.
func (*valueError) Retryable() bool { return false }

// Adopt returns the attributes that declare a parameter as it is.
func (p parameters) Adopt(ctx context.Context, w *port.World, id string) (scrolls.Attrs, error) {
	a := scrolls.Attrs{"name": dotted(id), "value": "0"}
	if err := port.RefuseFirst(checkParameter(a)); err != nil {
		return nil, err
	}
	now, err := p.Look(ctx, w, dotted(id))
	switch {
	case err != nil:
		return nil, err
	case w.Host.Booted && !now.There:
		return nil, port.Refuse("this kernel has no such parameter")
	case now.boots.file == "":
		return nil, port.Refuse("no file in %s sets it: it is as the kernel made it", parameterDir)
	case w.Host.Booted && now.Value != now.boots.value:
		return nil, port.Refuse("it is %s now, and %s at boot (%s)", now.Value, now.boots.value, host.Quoted(now.boots.file))
	}
	a["value"] = now.boots.value
	return a, nil
}
