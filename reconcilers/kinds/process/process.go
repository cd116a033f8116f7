package process

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// A State is the state of a process before or after a step. The journal stores it.
type State struct {
	Paths  []pathState            `json:"paths"`
	Active map[string]string      `json:"active"`         // ActiveState by unit
	Made   []replace.ParentRecord `json:"made,omitempty"` // parent directories, outermost first
	// KeepsRunning reports that the step only moved settings into [Unit], so its undo restarts nothing.
	KeepsRunning bool `json:"keeps_running,omitempty"`

	turn  *turn          // nil in a State from the journal
	shown map[string]any // the fields for the plan's JSON
}

// A pathState is one path of a process.
type pathState struct {
	Path string    `json:"path"`
	Node host.Node `json:"node"`
	Temp string    `json:"temp,omitempty"` // the new file's name until it is renamed into place
}

// at returns the entry for a path, or nil.
func (s State) at(p string) *pathState {
	if i := slices.IndexFunc(s.Paths, func(one pathState) bool { return one.Path == p }); i >= 0 {
		return &s.Paths[i]
	}
	return nil
}

// isUp reports whether an ActiveState means that a unit is running or starting.
func isUp(active string) bool {
	return active == "active" || active == "activating" || active == "reloading"
}

// unitsOf are the units that a process may have. The timer is first: it starts the service.
func unitsOf(name string) []string { return []string{timerOf(name), port.ServiceOf(name)} }

// Reconciler manages processes.
var Reconciler = reconciler{single.New[State](&Kind, process{})}

type reconciler struct{ single.Reconciler[State] }

// Turn plans the change of one process, with its backups and the units that it starts and stops.
func (r reconciler) Turn(ctx context.Context, w *port.World, req port.Request) (*port.Turn, error) {
	p, err := r.Reconciler.Turn(ctx, w, req)
	if err != nil || p.Step == nil {
		return p, err
	}
	t := p.Leaves.(State).turn
	p.Leaves = nil // pass no predicted state on: Prepare predicts each file and unit separately
	p.Displaces = t.displaced
	t.listUnits(p)
	for i := range p.Step.Glyphs {
		p.Step.Glyphs[i].Unnoticed = t.onlyMovesSettings()
	}
	for i := range p.Changes {
		c := &p.Changes[i]
		c.Secret = c.Secret && c.Op != state.Remove // a removal shows only the unit's name
	}
	if p.Step.After != nil && p.Record == nil {
		p.Step.After.Found = host.Encode(map[string]host.Type{"type": host.Absent})
	}
	return p, nil
}

// Foresee makes the plan assume that s is undone: the process's files and units are as they were before s.
func (r reconciler) Foresee(ctx context.Context, w *port.World, s *state.Step) error {
	m, acts, err := r.Inverse(s)
	if err != nil || !acts {
		return err
	}
	for _, p := range m.To.Paths {
		w.SetPlanned(p.Path, p.Node)
	}
	for _, up := range m.From.Made {
		w.SetPlanned(string(up.Path), host.Nothing())
	}
	for unit, active := range m.To.Active {
		systemd.SetPlanned(w, isUp(active), unit)
	}
	return nil
}

// ShowFound returns the recorded state from before golem as it is, without redacting anything.
func (reconciler) ShowFound(rec *state.Record) json.RawMessage { return rec.Found }

// TellFound describes the state before golem. That is always "nothing", because golem creates every process.
func (reconciler) TellFound(json.RawMessage) string { return "nothing" }

// UnitOf returns the name of a process's systemd service.
func (reconciler) UnitOf(name string) string { return port.ServiceOf(name) }

// process implements single.Resource.
type process struct{}

func (process) Name(g *scrolls.Glyph) string { return argumentsOf(g.Attrs).name }

func (process) Preload(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, names []string) ([]port.Mistake, error) {
	if len(glyphs) > 0 && w.Host.IsUp() && !w.Host.Systemd() {
		return port.MistakesOfAll(glyphs, "", "Needs a live host", "A process needs a host that systemd runs, and this is none. "+port.TryForImage), nil
	}
	var all []string
	for _, name := range names {
		all = append(all, unitsOf(name)...)
	}
	_, err := systemd.FindAll(ctx, w, all...)
	return nil, err
}

// Look is never called. LookFor replaces it, because the paths to read depend on the glyph.
func (process) Look(context.Context, *port.World, string) (State, error) { return State{}, nil }

// LookFor reads the state of the process's units, and of all its current and declared paths.
func (process) LookFor(ctx context.Context, w *port.World, v single.View[State]) (State, error) {
	t := &turn{name: v.Resource, left: v.Left}
	now := State{Active: map[string]string{}, turn: t}
	if len(v.Set) > 0 {
		t.want = planOf(v.Glyph)
	}
	t.want.adaptTo(w.Host)
	if v.Old != nil {
		t.old = planOf(v.Old)
		repair := len(v.Set) > 0 && Kind.Same(v.OnlyLayer(), v.Glyph)
		if !repair && !port.IsUnknown(v.Record.Found) {
			now.shown = map[string]any{"unit": port.ServiceOf(t.name)}
		}
	}
	if v.First() && len(v.Set) > 0 {
		var err error
		if t.marked, err = t.markedPaths(w); err != nil {
			return now, err
		}
		if len(t.marked) > 0 {
			t.old.timed = slices.Contains(t.marked, systemd.Dir+"/"+timerOf(t.name))
			now.shown = map[string]any{"unit": port.ServiceOf(t.name)}
		}
	}
	paths := slices.AppendSeq(slices.Clone(t.marked), maps.Keys(t.want.paths))
	for _, left := range v.Left.Paths {
		paths = append(paths, left.Path)
	}
	if t.want.timed || t.old.timed {
		paths = append(paths, stampOf(t.name))
	}
	slices.SortFunc(paths, inOrder)
	for _, p := range slices.Compact(paths) {
		n, err := observe(w, p)
		if err != nil {
			return now, err
		}
		now.Paths = append(now.Paths, pathState{Path: p, Node: n})
	}
	found, err := systemd.FindAll(ctx, w, unitsOf(t.name)...)
	if err != nil {
		return now, err
	}
	for _, unit := range unitsOf(t.name) {
		if now.Active[unit], err = t.activeState(ctx, w, found[unit]); err != nil {
			return now, err
		}
		if running, planned := systemd.Planned(w, unit); planned {
			now.Active[unit] = map[bool]string{true: "active", false: "inactive"}[running]
		}
	}
	if err := t.reviewMisplaced(ctx, w, now); err != nil {
		return now, err
	}
	t.keepFormatting(now)
	t.before, t.after = now, now
	return now, nil
}

// activeState returns a unit's ActiveState. A queued start of the unit that should run counts as "activating".
func (t *turn) activeState(ctx context.Context, w *port.World, u *systemd.Unit) (string, error) {
	if u.Name != t.want.main || !t.want.running {
		return u.Active, nil
	}
	u, err := systemd.AwaitQueuedStart(ctx, w, u)
	switch {
	case err != nil:
		return "", err
	case u.HasQueuedStart():
		return "activating", nil
	}
	return u.Active, nil
}

// inOrder sorts paths in the order in which they are made: bundles, then unit files, then the
// links that enable units.
func inOrder(a, b string) int {
	rank := func(p string) int {
		switch {
		case !isUnitFile(p):
			return 0
		case strings.Contains(p, ".wants/"):
			return 2
		}
		return 1
	}
	return cmp.Or(rank(a)-rank(b), strings.Compare(a, b))
}

func isUnitFile(p string) bool { return strings.HasPrefix(p, systemd.Dir) }

// Compared returns the parts of a State that decide whether two are equal: the files, and which units are running.
func (process) Compared(s State) any {
	nodes, up := map[string]host.Node{}, map[string]bool{}
	for _, p := range s.Paths {
		n := p.Node
		nodes[p.Path] = host.Node{Type: n.Type, Mode: n.Mode, UID: n.UID, GID: n.GID, Hash: n.Hash, Target: n.Target, Xattrs: n.Xattrs, Flags: n.Flags}
	}
	for unit, active := range s.Active {
		up[unit] = isUp(active)
	}
	return []any{nodes, up}
}

// Resting returns the state to compare with the approved plan. It omits whether a timer's service is running, because
// that may change at any moment. It also omits the unit whose state is declared, which may reach that state by itself.
func (process) Resting(s State) State {
	s.Active = maps.Clone(s.Active)
	delete(s.Active, s.turn.want.main)
	if s.turn.old.timed {
		delete(s.Active, port.ServiceOf(s.turn.name))
	}
	return s
}

// Show returns the process's fields for the plan's JSON.
func (process) Show(s State) map[string]any { return s.shown }

// Want returns the target state of a declared process.
func (process) Want(ctx context.Context, w *port.World, v single.View[State]) (single.Target[State], error) {
	t := v.Now.turn
	if err := t.refuse(ctx, w, v); err != nil {
		return single.Target[State]{}, err
	}
	t.decide()
	service := port.ServiceOf(t.name)
	g := single.Target[State]{
		To: t.after, Effect: port.EffectWrite, RunsPrograms: true, Reason: t.brief(v.Glyph) + t.does(), Warnings: t.warnings,
		ReadsChanges: t.restart == service || (isUp(t.after.Active[service]) && !isUp(t.before.Active[service])),
	}
	if len(t.marked) > 0 {
		g.Marked, g.SaysAdopted, g.Reason = true, true, "it has golem's mark, and is managed again"+t.does()
	} else if v.First() {
		names, err := t.leftovers(w)
		if err != nil {
			return g, err
		}
		if len(names) > 0 {
			g.AddNote("its directory is still there, and keeps " + port.SomeNames(names))
		}
	}
	if (v.Old != nil || g.Marked) && !v.NoDiff {
		g.Diff = t.diff(w)
	}
	if Kind.Same(v.OnlyLayer(), v.Glyph) {
		g.Cause, g.Reason = t.drift(), t.drift()+t.does()
	}
	if len(t.starts()) > 0 {
		along, err := startedAlong(ctx, w, argumentsOf(v.Glyph.Attrs))
		if err != nil {
			return g, err
		}
		if len(along) > 0 {
			g.AddNote("systemd starts " + phrases.AndList(along) + " with it, which an undo leaves running")
		}
	}
	g.Record = &State{}
	for _, p := range slices.Sorted(maps.Keys(t.want.paths)) {
		g.Record.Paths = append(g.Record.Paths, pathState{Path: p, Node: host.Fingerprint(t.want.paths[p])})
	}
	return g, nil
}

// Undeclare removes a process that is no longer declared.
func (process) Undeclare(_ context.Context, _ *port.World, v single.View[State]) (single.Target[State], error) {
	t := v.Now.turn
	t.decide()
	return single.Target[State]{To: t.after, Effect: port.EffectDelete, RunsPrograms: true, Reason: t.removal()}, nil
}
