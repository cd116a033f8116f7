package service

import (
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/system/systemd"
)

// decide computes the actions on the unit, separately for the arguments state, enabled and masked. A declared value is
// applied. For an undeclared value, golem's earlier changes are undone.
func (t *turn) decide() error {
	canUndo := t.found != nil && t.layer != nil && t.layer.Changed
	if t.glyph == nil && !canUndo {
		return nil // the original state is unknown, or golem never changed it
	}
	u := t.unit
	isBetweenStates := u.Known() && u.Changing() && !u.Loops() && !u.HasQueuedStart() // golem's start joins that job, and its stop cancels it
	if t.want.state != "" && isBetweenStates {
		return refusal("state", "Unit is still starting or stopping", "%s is %s (%s) and did not finish in %s; see what it waits for with: systemctl status %s",
			u.ID, u.Active, u.Sub, systemd.ChangeTime, u.ID)
	}
	if t.found != nil {
		t.decideLinks()
	}
	t.decideMask()
	t.decideEnabled()
	if err := t.decideState(); err != nil {
		return err
	}
	slices.SortStableFunc(t.acts, func(a, b action) int {
		return slices.Index(actionOrder, a.do) - slices.Index(actionOrder, b.do)
	})
	if t.isMaskWithoutFile() && len(t.acts) > 0 {
		return nil // installing the unit's package may lift the mask, so Prepare checks this later
	}
	return t.refuseMasked()
}

func (t *turn) add(do string, links ...systemd.Link) { t.acts = append(t.acts, action{do, links}) }

// does reports whether an action, like "start", is planned for the unit.
func (t *turn) does(do string) bool {
	return slices.ContainsFunc(t.acts, func(a action) bool { return a.do == do })
}

// decideLinks plans to undo golem's changes to the unit's symbolic links if the glyph no longer sets enabled or
// masked. If that argument is now true, it restores the links that golem removed when it was false.
func (t *turn) decideLinks() {
	var take, put []systemd.Link
	for _, l := range t.did.Made {
		if t.want.about(l) == nil && has(t.now.Links, l) {
			take = append(take, l)
		}
	}
	for _, l := range t.did.Taken {
		wanted := t.want.about(l)
		comesBack := wanted == nil || (*wanted && !l.StopsScript())
		if comesBack && !hasPath(t.now.Links, l) {
			put = append(put, l)
		}
	}
	if len(take) > 0 {
		t.add("take", take...)
	}
	if len(put) > 0 {
		t.add("put", put...)
	}
}

// puts returns the links that golem once removed and now plans to restore.
func (t *turn) puts() []systemd.Link {
	for _, a := range t.acts {
		if a.do == "put" {
			return slices.Clone(a.links)
		}
	}
	return nil
}

// masks returns the links that currently mask the unit.
func (t *turn) masks() []systemd.Link { return t.now.masksOf(t.unit.ID) }

func (t *turn) decideMask() {
	if t.want.masked == nil {
		return
	}
	masks := t.masks()
	lasting := slices.ContainsFunc(append(t.puts(), masks...), func(l systemd.Link) bool { return l.IsMask() && !l.IsRuntime() })
	switch {
	case *t.want.masked && !lasting:
		t.add("mask")
	case !*t.want.masked && len(masks) > 0:
		t.add("unmask", masks...)
	}
}

// enabling returns the links that enable the unit: its aliases, and its links in .wants directories.
func (t *turn) enabling() []systemd.Link {
	return slices.DeleteFunc(slices.Clone(t.now.Links), func(l systemd.Link) bool {
		dir, name := host.Split(l.Path)
		isUnitFile := name == t.unit.ID && slices.Contains(systemd.LinkDirs, dir)
		return l.IsMask() || l.OfScript() || isUnitFile
	})
}

func (t *turn) decideEnabled() {
	if t.want.enabled == nil {
		return
	}
	file := t.unit.File
	masked := strings.HasPrefix(file, "masked")
	if !*t.want.enabled {
		isEnabled := file == "enabled" || file == "enabled-runtime"
		if isEnabled || (masked && t.wanted(true)) {
			t.add("disable")
		}
		return
	}
	isGone := func(l systemd.Link) bool { return !l.IsMask() && !has(t.now.Links, l) }
	whole := !slices.ContainsFunc(t.did.Made, isGone) // all links that golem made are still there
	back := t.found != nil && t.found.File == "enabled" && len(t.puts()) > 0
	isEnabled := file == "enabled" || (masked && t.wanted(false))
	if back || (isEnabled && whole) {
		return
	}
	if t.unit.Known() {
		t.cannotEnable = t.refuseEnabling(file)
	}
	t.add("enable")
}

// wanted reports whether the unit has a link in a .wants directory, even if it is masked. runtime includes links in /run.
func (t *turn) wanted(runtime bool) bool {
	return slices.ContainsFunc(t.enabling(), func(l systemd.Link) bool {
		dir, name := host.Split(l.Path)
		counts := runtime || !l.IsRuntime()
		return counts && name == t.unit.ID && !slices.Contains(systemd.LinkDirs, dir)
	})
}

func (t *turn) decideState() error {
	if t.isOffline() {
		return nil
	}
	switch t.want.state {
	case "running":
		t.restarts = slices.DeleteFunc(slices.Clone(t.did.With), func(id string) bool { return !t.stillStopped(id) })
		if !t.unit.Running() || len(t.restarts)+len(t.down) > 0 {
			t.add("start")
		}
	case "stopped":
		if t.up() || len(t.triggers()) > 0 {
			t.add("stop")
		}
	default:
		if t.runsByGolem() && t.neededBy() == "" {
			t.add("stop")
			return nil
		}
		return t.decideRollback()
	}
	return nil
}

// up reports whether the unit is running or starting.
func (t *turn) up() bool { return t.unit.Running() || t.unit.Active == "activating" }

// triggers lists the sockets, timers and paths that are up and would start the unit again.
func (t *turn) triggers() []string {
	if t.want.state != "stopped" {
		return nil // golem stops sockets, timers and paths only for state = "stopped"
	}
	return slices.DeleteFunc(t.now.up(), func(id string) bool { return !slices.Contains(t.unit.TriggeredBy, id) })
}

// dependents lists the running units that need this one. They stop when it stops.
func (t *turn) dependents() []string { return lists.Without(t.now.up(), t.unit.TriggeredBy) }

// runsByGolem reports whether the unit is running because golem started it.
func (t *turn) runsByGolem() bool {
	wasStopped := t.found != nil && !t.found.running()
	return wasStopped && t.did.Started && t.up()
}

// neededBy returns a declared unit that depends on this unit, and so keeps golem from undoing its start, or "".
func (t *turn) neededBy() string {
	if t.want.state != "" || !t.runsByGolem() {
		return ""
	}
	for _, id := range t.dependents() {
		if t.w.Needed(host.RecordKey(Sort, id)) {
			return id
		}
	}
	return ""
}

// stillStopped reports whether a unit that golem stopped along with this unit is still down, and may be started again.
func (t *turn) stillStopped(id string) bool {
	if systemd.IsUp(t.now.Beside[id]) || declaredState(t.w, id) != "" {
		return false // it is up, or its own glyph decides
	}
	// A socket cannot start while its service is running.
	return t.w.Ledger[host.RecordKey(Sort, id)] != nil && !(t.unit.Running() && systemd.Suffix(id) == "socket")
}
