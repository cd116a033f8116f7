package service

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/original"
)

// view returns the unit's fields for the plan's JSON.
func (s *unitState) view() map[string]any {
	return map[string]any{"active": s.Active, "sub": s.Sub, "file": s.File}
}

func (w wish) view() map[string]any {
	view := map[string]any{}
	if w.state != "" {
		view["state"] = w.state
	}
	if w.enabled != nil {
		view["enabled"] = *w.enabled
	}
	if w.masked != nil {
		view["masked"] = *w.masked
	}
	return view
}

// effect returns the plan's label for the most significant action on the unit.
func (t *turn) effect() port.Effect {
	for _, do := range []string{"stop", "start", "take", "put", "enable", "disable", "mask", "unmask"} {
		switch {
		case !t.does(do):
		case do == "take", do == "put":
			return port.EffectRestore
		default:
			return port.Effect(do)
		}
	}
	return port.EffectRecord
}

// actionsText describes the planned actions in order, like "enabled; inactive → running".
func (t *turn) actionsText() string {
	var parts []string
	for _, a := range t.acts {
		switch a.do {
		case "take", "put":
			parts = append(parts, linksText(a)...)
		case "mask", "unmask":
			parts = append(parts, a.do+"ed")
		case "disable", "enable":
			parts = append(parts, a.do+"d")
		case "start":
			if !t.unit.Running() {
				parts = append(parts, cmp.Or(t.now.Active, "inactive")+" → running")
			}
			for _, f := range t.repairs() {
				parts = append(parts, f.ID+": "+f.Active+" → running")
			}
			if len(t.restarts) > 0 {
				parts = append(parts, strings.Join(t.restarts, ", ")+" started again, which golem stopped with it")
			}
		case "stop":
			parts = append(parts, t.stopText())
		}
	}
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "; ")
}

// stoppedAgain is the plan's reason for undoing golem's start of a unit.
const stoppedAgain = "stopped again, as golem found it"

func (t *turn) stopText() string {
	if t.want.state != "stopped" {
		return stoppedAgain
	}
	var parts []string
	if t.up() {
		parts = append(parts, "running → stopped")
	}
	if up := t.triggers(); len(up) > 0 {
		parts = append(parts, "stops "+strings.Join(up, ", ")+", which would start it again")
	}
	return strings.Join(parts, "; also ")
}

// linksText describes the effect of removing or restoring links. An init script's stop link, like rc2.d/K01ssh, does
// not count as enabling.
func linksText(a action) []string {
	masked := slices.ContainsFunc(a.links, systemd.Link.IsMask)
	enabled := slices.ContainsFunc(a.links, func(l systemd.Link) bool { return !l.IsMask() && !l.StopsScript() })
	var parts []string
	if enabled {
		parts = append(parts, map[string]string{"take": "disabled again", "put": "enabled again"}[a.do])
	}
	if masked {
		parts = append(parts, map[string]string{"take": "unmasked again", "put": "masked again"}[a.do])
	}
	return parts
}

// driftText describes how the unit differs from its declaration.
func (t *turn) driftText() string {
	var parts []string
	if t.does("start") && !t.unit.Running() {
		parts = append(parts, "it is "+t.now.Active+", but should run")
	}
	for _, f := range t.repairs() {
		parts = append(parts, f.ID+" is "+f.Active+", but should run")
	}
	if len(t.restarts) > 0 && t.unit.Running() {
		parts = append(parts, "units that golem stopped with it are not running")
	}
	if t.does("stop") && t.up() {
		parts = append(parts, "it is running, but should not")
	} else if t.does("stop") {
		parts = append(parts, strings.Join(t.triggers(), ", ")+" would start it again")
	}
	for _, drift := range []struct{ do, says string }{
		{"enable", "it is no longer enabled"},
		{"disable", "it is enabled"},
		{"mask", "it is no longer masked"},
		{"unmask", "it is masked"},
		{"take", "links are there that golem removed"},
		{"put", "links are gone that golem created"},
	} {
		if t.does(drift.do) {
			parts = append(parts, drift.says)
		}
	}
	return strings.Join(parts, "; ")
}

// describeRemoval adds the plan's entry for a glyph that was removed from the scroll.
func (t *turn) describeRemoval() {
	c := port.Change{Effect: port.EffectForget, Reason: t.staysText(), Before: t.now.view()}
	switch {
	case t.does("start"):
		c.Effect, c.Reason = "start", "started again: "+golemStopped
		if len(t.acts) > 1 {
			c.Reason += "; " + t.actionsText()
		}
	case t.does("stop"):
		c.Effect, c.Reason = "stop", stoppedAgain
		for _, a := range t.acts {
			c.Reason = strings.Join(append([]string{c.Reason}, linksText(a)...), "; ")
		}
	case t.does("take") || t.does("put"):
		c.Effect = port.EffectRestore
		c.Reason = strings.TrimPrefix(t.staysText()+"; "+t.actionsText()+", as golem found it", "; ")
	case c.Reason == "":
		c.Reason = "what golem did is already gone"
	}
	for key, g := range t.Drop {
		if t.layer == nil || key == t.layer.Key {
			t.Undeclare(&Kind, key, g, c, t.Acts)
		}
	}
}

// staysText explains why the unit keeps its state when its glyph is removed from the scroll.
func (t *turn) staysText() string {
	was, changed := wish{}, false
	if t.layer != nil {
		was, changed = wishOf(t.layer.Glyph), t.layer.Changed
	}
	switch {
	case t.found == nil:
		return "golem does not know its original state; left as it is"
	case !t.unit.Known():
		return "the unit no longer exists"
	case was == wish{}:
		return "no state was declared; left as it is"
	case t.isOffline() && len(t.did.Made)+len(t.did.Taken) > 0:
		return ""
	case t.isOffline() && t.cameWithPackage():
		return "its package set it up; left as it is"
	case t.isOffline():
		return "it was like this before golem; left as it is"
	case t.neededBy() != "":
		return t.neededBy() + " needs it; left running"
	case t.did.leftStopped() && !t.unit.Running():
		return "stays stopped; start it yourself if you need it"
	case was.state == "" && changed:
		return "" // golem changed only its links
	case was.state == "" && !changed:
		return "it was like this before golem; left as it is"
	case t.found.running() && t.unit.Running() && t.cameWithPackage():
		return "its package started it; left as it is"
	case t.found.running() && t.unit.Running():
		return "it was running before golem; left as it is"
	case t.found.running():
		return "it ran before golem and has stopped since; start it yourself if you need it"
	case t.did.Started:
		return "already stopped"
	case t.unit.Running():
		return "golem did not start it; left as it is"
	}
	return "it was stopped before golem; left as it is"
}

// cameWithPackage reports whether golem installed the unit's package. It ignores errors, since it only selects a message.
func (t *turn) cameWithPackage() bool {
	own := maps.Collect(port.FilesBeforePackages(t.w))
	if len(own) == 0 {
		return false
	}
	note, err := original.Find(t.w, dpkg.RealPath(t.w.Host, t.unit.Fragment), host.Node{Type: host.File})
	if err != nil || note == nil {
		return false
	}
	_, isOwn := own[note.Package]
	return isOwn
}

// listUnit adds an entry to the plan's list of units.
func (t *turn) listUnit(do, unit, reason string) {
	t.Units = append(t.Units, port.UnitEffect{Do: do, Unit: unit, Key: t.key(), Reason: reason})
}

// listUnits adds the unit, and the units that start or stop with it, to the plan's list of units.
func (t *turn) listUnits() {
	for _, a := range t.acts {
		switch a.do {
		case "stop":
			t.listStops()
		case "start":
			t.listStarts()
		}
	}
	keepsState := !t.does("stop") && !t.does("start")
	restoresLinks := t.does("take") || t.does("put")
	if t.glyph == nil && keepsState && len(t.Changes) > 0 {
		c := t.Changes[0]
		t.listUnit(map[port.Effect]string{port.EffectForget: "forget", port.EffectRestore: "restore"}[c.Effect], t.unit.ID, c.Reason)
	} else if t.glyph != nil && !t.does("stop") && restoresLinks {
		t.listUnit("restore", t.unit.ID, t.actionsText())
	}
}

func (t *turn) listStarts() {
	if !t.unit.Running() {
		reason := "declared running"
		if t.want.state == "" {
			reason = golemStopped
		} else if Kind.Same(t.layer, t.glyph) {
			reason += ", and is " + t.now.Active
		}
		t.listUnit("start", t.unit.ID, reason)
	}
	for _, f := range t.repairs() {
		t.listUnit("start", f.ID, "it follows "+t.unit.ID+", and is "+f.Active)
	}
	for _, id := range t.restarts {
		t.listUnit("start", id, "golem stopped it with "+t.unit.ID)
	}
	for _, id := range t.rivals() {
		t.listUnit("stop", id, fmt.Sprintf("it cannot run together with %s", t.unit.ID))
	}
	for _, id := range t.pulls() {
		t.listUnit("start", id, fmt.Sprintf("%s pulls it in", t.unit.ID))
	}
}

func (t *turn) listStops() {
	for _, id := range t.triggers() {
		t.listUnit("stop", id, fmt.Sprintf("it would start %s again", t.unit.ID))
	}
	if !t.up() {
		return
	}
	if t.want.state == "stopped" {
		t.listUnit("stop", t.unit.ID, "declared stopped")
	} else {
		t.listUnit("stop", t.unit.ID, t.startedText())
		t.Units[len(t.Units)-1].Done = "restored: " + t.Changes[0].Reason
	}
	for _, id := range lists.Without(t.activated(), t.dependents()) {
		t.listUnit("stop", id, t.unit.ID+" has started it")
	}
	for _, id := range t.dependents() {
		t.listUnit("stop", id, fmt.Sprintf("it needs %s, and stops with it", t.unit.ID))
	}
}

// startedText returns "started by golem", with the revision if the journal has it.
func (t *turn) startedText() string {
	c := recalledOf(t.w)
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.revisions[t.key()]; n > 0 && t.did.Fresh {
		return fmt.Sprintf("started by golem in revision %d", n)
	}
	return "started by golem"
}
