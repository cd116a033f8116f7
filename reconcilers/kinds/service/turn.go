package service

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// A Reconciler manages the system's units. Its zero value is ready for use.
type Reconciler struct{}

// UnitOf is a part of the port.ResourceType.
func (Reconciler) UnitOf(resource string) string { return resource }

// A wish is the state that a glyph declares for a unit. For an unset field, golem undoes its earlier changes.
type wish struct {
	state           string // running or stopped; "" if unset
	enabled, masked *bool  // nil if unset
}

func wishOf(g *scrolls.Glyph) wish {
	if g == nil {
		return wish{}
	}
	args := argumentsOf(g.Attrs)
	if args.absent {
		return wish{"stopped", new(false), nil}
	}
	return wish{args.state, args.enabled, args.masked}
}

// about returns the declared value that governs a link: w.masked for a link that masks the unit, and w.enabled for any
// other.
func (w wish) about(l systemd.Link) *bool {
	if l.IsMask() {
		return w.masked
	}
	return w.enabled
}

// An action is one operation on a unit.
type action struct {
	do    string         // one of actionOrder
	links []systemd.Link // the links to remove or restore
}

// actionOrder is the order of execution: masks are removed before a start, and added after it. "take" removes links that
// golem created, and "put" restores links that it removed. The others are systemctl commands.
var actionOrder = []string{"take", "unmask", "disable", "enable", "stop", "start", "put", "mask"}

// A turn holds the change of one unit, from planning to applying.
type turn struct {
	*port.Turn
	w     *port.World
	glyph *scrolls.Glyph // nil if the glyph was removed from the scroll
	layer *state.Layer   // the last applied glyph; nil for none
	unit  *systemd.Unit
	now   unitState
	// found is the unit's original state; nil if the journal lacks it.
	found *unitState
	entry *ledgerEntry // nil unless golem left the unit stopped, or started it as a dependency
	did   effects
	want  wish
	acts  []action
	// cannotEnable is the reason why the unit cannot be enabled. It is ignored if this run rewrites the unit's file.
	cannotEnable error
	// namesProvider reports that the plan's text already names the package or file that provides the unit.
	namesProvider bool
	// serves are the services that get their sockets from this unit.
	serves map[string]*systemd.Unit
	// restarts are units that golem stopped with this one, and that start again with it.
	restarts []string
	// down are the services that are part of the unit and should run with it, but do not.
	down []*systemd.Unit
}

// Turn plans the change of one unit, from its declared, recorded and current state.
func (Reconciler) Turn(ctx context.Context, w *port.World, r port.Request) (*port.Turn, error) {
	t := &turn{Turn: &port.Turn{Request: r, RunsPrograms: true}, w: w}
	t.Work = t
	if len(r.Set) > 0 {
		t.glyph = r.Set[0]
	}
	t.want = wishOf(t.glyph)
	if err := t.readRecord(); err != nil {
		return nil, err
	}
	if t.glyph != nil && t.Unobserved(&Kind, t.layer, t.glyph) {
		return t.Turn, nil
	}
	if err := t.look(ctx); err != nil {
		return nil, err
	}
	if err := t.decide(); err != nil {
		return nil, err
	}
	t.skipForeseen()
	t.makeStep()
	if t.glyph == nil && t.does("start") && !r.LastWave {
		// A rollback starts the unit at the end of the run, after its files are restored.
		t.Postpone, t.Acts, t.Step = true, false, nil
	}
	return t.Turn, nil
}

// skipForeseen keeps the plan from listing an action twice if several leaves (groups of glyphs) declare the same unit.
// Each leaf sees the unit as it is before the run, so skipForeseen drops the actions that earlier leaves have planned.
func (t *turn) skipForeseen() {
	done, _ := t.Foreseen.([]action)
	t.acts = slices.DeleteFunc(t.acts, func(a action) bool {
		return slices.ContainsFunc(done, func(d action) bool { return reflect.DeepEqual(d, a) })
	})
	if t.Shares {
		t.Leaves = slices.Concat(done, t.acts)
	}
}

// readRecord loads the unit's original state, and golem's earlier changes to it, from the journal.
func (t *turn) readRecord() error {
	var err error
	if t.entry, err = entryOf(t.w, t.Resource); err != nil {
		return err
	}
	t.layer = t.OnlyLayer()
	if t.layer == nil {
		return nil
	}
	if !t.Owns(*t.layer) && t.glyph != nil {
		return conflict("unit", "Unit belongs to another scroll",
			"%s is %s in the scroll %q; to share the unit, write the same name here", t.glyph.Key, t.layer.Key, t.layer.Lineage)
	}
	if len(t.layer.Inverse) == 0 {
		return nil
	}
	if err := json.Unmarshal(t.layer.Inverse, &t.did); err != nil {
		return fmt.Errorf("read what golem did to %s: %w", host.Quoted(t.Resource), err)
	}
	if port.IsUnknown(t.Record.Found) {
		return nil
	}
	t.found = &unitState{}
	return host.Wrap(json.Unmarshal(t.Record.Found, t.found), "read what was found of", t.Resource)
}

// look reads the unit's state.
func (t *turn) look(ctx context.Context) error {
	if lacksSystemd(t.w.Host) {
		return fmt.Errorf("ask systemd about %s: this host is not run by it", host.Quoted(t.Resource))
	}
	if t.glyph != nil && t.want.state != "stopped" {
		if err := systemd.RereadFiles(ctx, t.w); err != nil { // a no-op unless this run has written unit files
			return err
		}
	}
	u, err := systemd.Find(ctx, t.w, t.Resource)
	if err != nil {
		return err
	}
	aboutState := t.want.state != "" || (t.layer != nil && wishOf(t.layer.Glyph).state != "")
	if aboutState {
		if u, err = t.settledUnit(ctx, u); err != nil {
			return err
		}
	}
	t.unit = u
	upAlready := u.Running() && t.want.state == "running"
	if t.now, err = stateOf(ctx, t.w, u, t.did, aboutState && !upAlready); err != nil {
		return err
	}
	if u.Suffix() == "socket" {
		if t.serves, err = systemd.FindAll(ctx, t.w, u.Services()...); err != nil {
			return err
		}
	}
	c := recalledOf(t.w)
	c.mu.Lock()
	before, recovers := c.recovered[t.Resource]
	c.mu.Unlock()
	if recovers { // plan from the state that the unit will have once an interrupted earlier run is undone
		own := *u
		own.Active, own.Sub, own.File = before.Active, before.Sub, before.File
		t.unit, t.now = &own, before
	}
	t.readEntry()
	return t.lookAtFollowers(ctx)
}

// settledUnit waits briefly for a unit that starts or stops. If an earlier run has declared the unit running, and systemd
// has queued its start, the unit counts as running.
func (t *turn) settledUnit(ctx context.Context, u *systemd.Unit) (_ *systemd.Unit, err error) {
	if t.want.state != "running" || !u.HasQueuedStart() {
		return systemd.AwaitStable(ctx, t.w, u)
	}
	if u, err = systemd.AwaitQueuedStart(ctx, t.w, u); err != nil {
		return nil, err
	}
	ranBefore := t.layer != nil && wishOf(t.layer.Glyph).state == "running"
	if !u.HasQueuedStart() || !ranBefore || t.hasPlannedStart() {
		return systemd.AwaitStable(ctx, t.w, u)
	}
	systemd.SetPlanned(t.w, true, t.Resource) // it may be up when its triggers fire
	running := *u
	running.Active, running.Sub = "active", "running"
	return &running, nil
}

// hasPlannedStart reports whether the approved plan starts the unit. It is false while planning.
func (t *turn) hasPlannedStart() bool {
	if t.Planned == nil {
		return false
	}
	planned, ok := t.Planned.Work.(*turn)
	return ok && planned.does("start")
}

// readEntry handles a unit that an earlier run left stopped or started as a dependency, and that is still in that
// state. If the unit is newly declared, its state before that run counts as its state before golem. If the glyph sets
// the state argument, the earlier start or stop is attributed to the glyph.
func (t *turn) readEntry() {
	if t.Record == nil {
		t.found = t.original()
	}
	if t.entry == nil || t.entry.Done.Started != t.now.running() {
		return
	}
	if t.Record == nil {
		t.found = &t.entry.Found
	}
	if t.glyph != nil && t.want.state != "" {
		did := t.entry.Done
		t.did.Started, t.did.Stopped, t.did.With = did.Started, did.Stopped, did.With
	}
}
