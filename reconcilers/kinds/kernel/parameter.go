package kernel

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/ownfile"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sysctl"
	"golem/scrolls"
)

// ParameterReconciler manages kernel parameters.
var ParameterReconciler = single.New[Parameter](&ParameterKind, parameters{})

// A Parameter is the state of a kernel parameter. The journal stores it.
type Parameter struct {
	ownfile.File // golem's file in /etc/sysctl.d
	// Late is a sysctl.d file that sorts last, or nil. golem uses it if another parameter, like net.ipv4.ip_forward,
	// would reset this one at boot after File is read.
	Late *ownfile.File `json:"late,omitempty"`
	// There is true if the running kernel has the parameter, and Value is its current value.
	There bool   `json:"there,omitempty"`
	Value string `json:"value,omitempty"`
	// Along holds the values of the parameters that the kernel changes together with this one, by path.
	Along map[string]string `json:"along,omitempty"`

	// Look computes these fields; they are not stored.
	boots setting // the effective setting at boot
	reset setting // the value that it gets at boot as a side effect of another parameter
}

func (p Parameter) late() ownfile.File {
	if p.Late == nil {
		return ownfile.None()
	}
	return *p.Late
}

// parameters implements single.Resource: it reads and sets kernel parameters, in /proc/sys and /etc/sysctl.d.
type parameters struct{ single.NoPreload }

func (parameters) Name(g *scrolls.Glyph) string { return nameOf(g.Attrs) }

func (parameters) Look(_ context.Context, w *port.World, name string) (Parameter, error) {
	f, err := ownfile.Look(w, parameterFile(name))
	late, lateErr := ownfile.Look(w, lateFile(name))
	now := Parameter{File: f}
	if err := errors.Join(err, lateErr); err != nil {
		return now, err
	}
	if late.Node.Type != host.Absent {
		now.Late = &late
	}
	if now.boots, now.reset, err = bootValue(w, name); err != nil || !w.Host.IsUp() {
		return now, err
	}
	file := procSys + sysctl.Exchanged(name)
	if now.Value, now.There, err = read(w, file); err != nil && isWriteOnly(w, file) {
		return now, &port.AttrError{Attr: "name", Summary: "Kernel parameter is write-only", Err: fmt.Errorf(
			"%s holds no value: writing to it makes the kernel do something once. Declare a command that runs sysctl", name)}
	}
	patterns := along[name]
	if partner := partners[name]; partner != "" {
		patterns = []string{sysctl.Exchanged(partner)}
	}
	for _, others := range patterns {
		if err == nil {
			err = now.readAlong(w, others)
		}
	}
	return now, err
}

// Compared returns the fields that decide whether two states are equal. It omits the computed boot values, and the
// other parameters that the kernel changes as a side effect.
func (parameters) Compared(p Parameter) any {
	return []any{p.There, p.Value, p.Node.Type == host.File, p.Text, p.late().Text}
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
	to, err := withBootFile(w, v)
	if err != nil {
		return single.Target[Parameter]{}, err
	}
	name, value := v.Resource, sysctl.KernelForm(v.Resource, valueOf(v.Glyph.Attrs), v.Now.Value)
	t := target(v, port.EffectWrite, to)
	switch {
	case v.Now.There && refuses(name, v.Now.Value, value):
		t.Warnings = append(t.Warnings, port.Warning{Argument: "value", Message: "The kernel keeps " + v.Now.Value + " until the next boot."})
	case w.Host.IsUp():
		t.To.There, t.To.Value = true, value
	}
	if v.Now.There && t.To.Value != v.Now.Value {
		if err := mayWrite(w, procSys+sysctl.Exchanged(name)); err != nil {
			return t, &port.AttrError{Attr: "name", Summary: "Parameter cannot be set", Err: err}
		}
		if refuses(name, t.To.Value, v.Now.Value) {
			t.Irreversible = []string{"the kernel keeps this value until the next boot"}
		}
	}
	t.Reason, t.Found = difference(v.Now, t.To), originalAfterBoot(v)
	if module := moduleFor(name); module != "" && isMissingAtBoot(w, module) {
		t.Warnings = append(t.Warnings, port.Warning{Argument: "name", Message: fmt.Sprintf(
			"It comes with the module %s, which nothing loads before the boot sets parameters. Declare kernel_module %[1]q {} before it.", module)})
	}
	return t, nil
}

// withBootFile returns the parameter's state plus a sysctl.d file for the declared value, unless the host already boots
// with that value.
func withBootFile(w *port.World, v single.View[Parameter]) (Parameter, error) {
	name, value, to := v.Resource, valueOf(v.Glyph.Attrs), v.Now
	if err := errors.Join(v.Now.Refuse(w, parameterFile(name), v.Glyph.Key), v.Now.late().Refuse(w, lateFile(name), v.Glyph.Key)); err != nil {
		return to, &port.AttrError{Attr: "name", Summary: "Parameter cannot be set", Err: err}
	}
	means := func(at setting) bool {
		return at.file != "" && sysctl.KernelForm(name, at.value, v.Now.Value) == sysctl.KernelForm(name, value, v.Now.Value)
	}
	file := parameterFile(name)
	late := readAfter(v.Now.reset.file, file) && !means(v.Now.reset)
	if means(v.Now.boots) && (late || v.Left.Late == nil) {
		return to, nil
	}
	text := fmt.Sprintf("# Made by golem: change the scroll, not this file.\n%s = %s\n", name, value)
	if late {
		to.Late, file = new(v.Now.late().With(w, text)), lateFile(name)
		if !v.First() && v.Found.Node.Type != "" {
			to.File = v.Found.File
		}
	} else {
		to.File, to.Late = v.Now.With(w, text), nil
	}
	if !isReadAfterOwn(name, v.Now.boots, v.Now.reset) {
		to.boots = setting{value, file}
	}
	return to, nil
}

// target plans to change a parameter to the given state. It lists the parameter's sysctl.d files, because another
// glyph may also manage them. It marks the result as dependent on other resources (SawBeyond), because loading a
// module may add the parameter.
func target(v single.View[Parameter], effect port.Effect, to Parameter) single.Target[Parameter] {
	return single.Target[Parameter]{To: to, Effect: effect, Touches: filesOf(v.Resource), SawBeyond: true}
}

// difference describes the change of a parameter's current value and boot value for the plan.
func difference(now, to Parameter) string {
	was := cmp.Or(now.Value, "none")
	switch live, atBoot := now.Value != to.Value || now.There != to.There, !now.Same(to.File) || !now.late().Same(to.late()); {
	case live && atBoot:
		return was + " → " + to.Value + ", now and at boot"
	case live:
		return was + " → " + to.Value
	case atBoot && now.boots.file != "" && now.boots.value != to.boots.value:
		return now.boots.value + " → " + to.boots.value + " at boot"
	case atBoot && !now.There:
		return to.boots.value + " at boot"
	case atBoot:
		return to.boots.value + " at boot, too"
	}
	return "already correct"
}

func (parameters) Undeclare(_ context.Context, w *port.World, v single.View[Parameter]) (single.Target[Parameter], error) {
	if layer := v.OnlyLayer(); layer != nil && !layer.Changed {
		return single.Target[Parameter]{Forget: true}, nil
	}
	isUnknown := false
	if !v.Found.There && v.Now.There { // golem first set the parameter before the boot
		var err error
		if v.Found.Value, v.Found.There, err = valueWithoutGolem(w, v); err != nil {
			return single.Target[Parameter]{}, err
		}
		isUnknown = !v.Found.There
	}
	to, locked := v.Found, v.Found.There && v.Now.There && refuses(v.Resource, v.Now.Value, v.Found.Value)
	if !v.Found.There || !v.Now.There || locked { // a module added or removed the parameter, or the kernel refuses the old value
		to.There, to.Value, to.Along = v.Now.There, v.Now.Value, nil
	}
	t := target(v, port.EffectRestore, to)
	t.Reason = "golem's file goes, which set it at boot"
	if locked || isUnknown {
		t.Irreversible = []string{keptUntilBoot}
	} else if to.Value != v.Now.Value {
		t.Reason = v.Now.Value + " → " + cmp.Or(to.Value, "none")
	}
	return t, nil
}

const keptUntilBoot = "the kernel keeps the value until the next boot"

// fileChanges returns the changes to golem's two sysctl.d files. The new file is written before the old one is removed.
func fileChanges(c single.Change[Parameter]) []ownfile.Change {
	usual := ownfile.Change{Path: parameterFile(c.Resource), From: c.From.File, To: c.To.File, Left: c.Left.File, Undo: c.Undo, Step: c.Step}
	late := ownfile.Change{Path: lateFile(c.Resource), From: c.From.late(), To: c.To.late(), Undo: c.Undo, Step: c.Step}
	if c.Left.Node.Type != "" {
		late.Left = c.Left.late()
	}
	if late.To.There() {
		return []ownfile.Change{late, usual}
	}
	return []ownfile.Change{usual, late}
}

// Prepare refuses a parameter that the kernel lacks, unless a module that this run loads may add it.
func (parameters) Prepare(ctx context.Context, w *port.World, t *port.Turn, c single.Change[Parameter]) error {
	isMissing := c.To.There && !c.From.There && !c.Reverse
	if isMissing && (w.Applying || !loadsModules(w)) {
		if _, there, err := read(w, procSys+sysctl.Exchanged(c.Resource)); err != nil || !there {
			return unknownParameter(c, err)
		}
	}
	recordReleased(w, c)
	for _, file := range fileChanges(c) {
		if err := file.Prepare(w, t); err != nil {
			return err
		}
	}
	return nil
}

// dottedDevice matches a parameter of a network device like eth0.10, whose dot would separate two parts of the name.
var dottedDevice = pattern.Of(`^(net\.\w+\.(?:conf|neigh)\.)([^./]+(?:\.[^./]+)+)(\.\w+)$`)

// unknownParameter returns the error for a parameter that the kernel lacks. If golem has set the parameter before, the
// scroll is not at fault, so the error stops only the part of the scroll that declares it.
func unknownParameter(c single.Change[Parameter], cause error) error {
	if c.Left.There {
		return &port.UnavailableError{Err: &port.AttrError{Attr: "name", Summary: "Kernel parameter no longer exists", Err: errors.Join(cause, fmt.Errorf(
			"this kernel no longer has the parameter %s. If it comes with a module, declare that as a kernel_module before it", c.Resource))}}
	}
	if m := dottedDevice().FindStringSubmatch(c.Resource); m != nil {
		return &port.AttrError{Attr: "name", Summary: "Unknown parameter", Err: errors.Join(cause, fmt.Errorf(
			"this kernel has no parameter %s. Write a dot in the name of a device as a slash: %s", c.Resource, m[1]+sysctl.Exchanged(m[2])+m[3]))}
	}
	return &port.AttrError{Attr: "name", Summary: "Unknown parameter", Err: errors.Join(cause, fmt.Errorf(
		"this kernel has no parameter %s. See that it is spelled right (sysctl -a lists them). "+
			"If it comes with a module, declare that as a kernel_module before it", c.Resource))}
}

func (parameters) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[Parameter]) error {
	w.Forget()
	for _, file := range fileChanges(c) {
		if err := file.Enact(ctx, w, store); err != nil {
			return err
		}
	}
	keepsValue := c.From.There && c.From.Value == c.To.Value
	if !w.Host.IsUp() || !c.To.There || keepsValue {
		return nil
	}
	now, _, err := read(w, procSys+sysctl.Exchanged(c.Resource))
	if err != nil {
		return err
	}
	if c.Undo && refuses(c.Resource, now, c.To.Value) {
		c.Step.Stays = keptUntilBoot
		return nil
	}
	err = setValue(w, c)
	if _, refused := errors.AsType[*valueError](err); refused && c.Reverse && !c.Undo {
		// Only warn: an error would roll back and restore golem's sysctl.d file, so even a reboot would keep the value.
		c.Step.Stays = keptUntilBoot + ": " + err.Error()
		return nil
	}
	return err
}

// Adopt returns the attributes that declare a parameter with the value that the host already sets.
func (p parameters) Adopt(ctx context.Context, w *port.World, id string) (scrolls.Attrs, error) {
	a := scrolls.Attrs{"name": sysctl.Dotted(id), "value": "0"}
	if err := port.RefuseFirst(checkParameter(a)); err != nil {
		return nil, err
	}
	now, err := p.Look(ctx, w, sysctl.Dotted(id))
	switch {
	case err != nil:
		return nil, err
	case w.Host.IsUp() && !now.There:
		return nil, port.Refuse("this kernel has no such parameter")
	case now.boots.file == "":
		return nil, port.Refuse("no file in %s sets it: it is as the kernel made it", parameterDir)
	case w.Host.IsUp() && now.Value != sysctl.KernelForm(sysctl.Dotted(id), now.boots.value, now.Value):
		return nil, port.Refuse("it is %s now, and %s at boot (%s)", now.Value, now.boots.value, host.Quoted(now.boots.file))
	}
	a["value"] = now.boots.value
	return a, nil
}
