package hostname

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/ownfile"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// file is where systemd reads the name at boot (hostname(5)).
const file = "/etc/hostname"

// Reconciler manages the host's name. reconcilers/list.go registers it.
var Reconciler = single.New[State](&Kind, names{})

// A State holds /etc/hostname and the current name. The journal stores it as JSON, so the tags must never change.
type State struct {
	ownfile.File
	// Running is the kernel's current host name. It is "" unless the host is booted.
	Running string `json:"running,omitempty"`
}

// bootName returns the name in /etc/hostname, or "" if there is none.
func (s State) bootName() string {
	for line := range strings.Lines(string(s.Text)) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			return line
		}
	}
	return ""
}

// names implements single.Resource.
type names struct{ single.NoPreload }

// Name returns a constant, because every hostname glyph manages the host's only name.
func (names) Name(*scrolls.Glyph) string { return resourceName }

// Look reads the file and, on a running host, the current name.
func (names) Look(ctx context.Context, w *port.World, _ string) (State, error) {
	f, err := ownfile.Look(w, file)
	s := State{File: f}
	if err != nil {
		return s, err
	}
	if !w.Host.IsUp() {
		return s, nil // hostname(1) would print the name of the machine that builds this one
	}
	out, err := w.Host.Query(ctx, w.Timeout, "hostname")
	s.Running = strings.TrimSpace(string(out.Stdout))
	return s, err
}

// Compared returns the name in /etc/hostname and the kernel's name. A comment in the file thus does not count as drift.
func (names) Compared(s State) any { return []string{s.bootName(), s.Running} }

// Show returns the fields for the plan's JSON, or nil if the host has no name.
func (names) Show(s State) map[string]any {
	shown := map[string]any{}
	if name := s.bootName(); name != "" {
		shown["name"] = name
	}
	if s.Running != "" {
		shown["running"] = s.Running
	}
	if len(shown) == 0 {
		return nil
	}
	return shown
}

// Want returns the current state with the declared name. A file that already has that name stays unchanged.
func (names) Want(_ context.Context, w *port.World, v single.View[State]) (single.Target[State], error) {
	args := argumentsOf(v.Glyph.Attrs)
	if err := checkFile(w, v.Glyph.Key, v.Now.File); err != nil {
		return single.Target[State]{}, &port.AttrError{Attr: "name", Summary: "Hostname cannot be written", Err: err}
	}
	to := v.Now
	switch args.Name {
	case v.Now.bootName():
	case v.Found.bootName(): // an undo compares only the names, so it would not restore the file's comments
		to.File = v.Found.File
	default:
		to.File = v.Now.File.With(w, args.Name+"\n")
	}
	if w.Host.IsUp() {
		to.Running = args.Name
	}
	return target(port.EffectWrite, v.Now, to), nil
}

// Adopt returns the arguments that declare the existing name. It refuses if the current name differs from the file's.
func (n names) Adopt(ctx context.Context, w *port.World, id string) (scrolls.Attrs, error) {
	now, err := n.Look(ctx, w, id)
	if err != nil {
		return nil, err
	}
	name := now.bootName()
	switch {
	case id != resourceName && id != name:
		return nil, port.Refuse("the host's name is %s", quoted(name))
	case w.Host.IsUp() && now.Running != name:
		return nil, port.Refuse("the host boots as %s, and runs as %s", quoted(name), quoted(now.Running))
	}
	return scrolls.Attrs{"name": name}, nil
}

// checkFile returns an error if the glyph with the given key cannot manage /etc/hostname, for example if /etc is missing.
func checkFile(w *port.World, own scrolls.Key, now ownfile.File) error {
	if err := now.Refuse(w, file, own); err != nil {
		return err
	}
	if etc, err := w.Look("/etc"); err != nil || etc.Type == host.Dir {
		return err
	}
	return errors.New("there is no directory /etc")
}

// Undeclare restores the original names, unless somebody has renamed the host since the last apply.
func (names) Undeclare(_ context.Context, w *port.World, v single.View[State]) (single.Target[State], error) {
	name := v.Now.bootName()
	isThirdName := name != "" && name != v.Left.bootName() && name != v.Found.bootName()
	if isThirdName && name == v.Now.Running { // for example a cloned VM, which must not get its template's name back
		return single.Target[State]{Forget: true, Reason: "somebody has renamed the host to " + quoted(name) + "; left as it is"}, nil
	}
	to := v.Found
	to.Running = ""
	if w.Host.IsUp() { // an original from before the first boot has only the file
		to.Running = cmp.Or(v.Found.Running, v.Found.bootName(), v.Now.Running)
	}
	return target(port.EffectRestore, v.Now, to), nil
}

// target builds the planned change from the current state to the desired state.
func target(effect port.Effect, now, to State) single.Target[State] {
	return single.Target[State]{
		To: to, Effect: effect, Reason: difference(now, to),
		Touches:   []string{file},
		SawBeyond: true, // an earlier step may change the file, for example by removing a file glyph that managed it
	}
}

// Prepare checks that the file can be written, so that the plan fails rather than the apply.
func (names) Prepare(ctx context.Context, w *port.World, t *port.Turn, c single.Change[State]) error {
	return ownfile.Change{Path: file, From: c.From.File, To: c.To.File, Left: c.Left.File}.Prepare(w, t)
}

// difference describes a change of name for the plan, like "debian → web1".
func difference(from, to State) string {
	if from.Running == from.bootName() && to.Running == to.bootName() && from.Running != to.Running {
		return quoted(from.Running) + " → " + quoted(to.Running)
	}
	var parts []string
	if from.Running != to.Running {
		parts = append(parts, "runs as "+quoted(from.Running)+" → "+quoted(to.Running))
	}
	if from.bootName() != to.bootName() {
		parts = append(parts, "boots as "+quoted(from.bootName())+" → "+quoted(to.bootName()))
	}
	return strings.Join(parts, ", ")
}

// quoted formats a name for messages.
func quoted(name string) string {
	if name == "" {
		return "none"
	}
	return host.Quoted(name)
}

// Enact writes the file, and then sets the current name. It skips either part if that is already done, so it also works
// as the undo of a step that crashed half way.
func (names) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[State]) error {
	w.Forget() // discard cached and predicted state, so that Look reads the real host
	change := ownfile.Change{Path: file, From: c.From.File, To: c.To.File, Left: c.Left.File, Undo: c.Undo, Step: c.Step}
	if err := change.Enact(ctx, w, store); err != nil {
		return err
	}
	if !w.Host.IsUp() {
		return nil // hostname(1) would rename the machine that golem runs on
	}
	now, err := names{}.Look(ctx, w, c.Resource)
	name := cmp.Or(c.To.Running, c.To.bootName(), now.Running) // a step from before the boot has no running name
	if err != nil || now.Running == name {
		return err
	}
	if _, err := w.Host.Change(ctx, w.Timeout, "hostname", name); err != nil {
		return fmt.Errorf("set the host's name: %w", err)
	}
	return nil
}
