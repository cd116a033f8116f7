package service

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

// Prepare checks a unit's planned change against the run's earlier changes, and records which units will start or stop.
func (Reconciler) Prepare(ctx context.Context, w *port.World, p *port.Turn) error {
	t, ok := p.Work.(*turn)
	if !ok || t.unit == nil {
		return nil
	}
	t.w = w
	if err := cmp.Or(t.refuseHere(), t.refuseStop()); err != nil {
		return err
	}
	t.warnOfHalfState()
	switch {
	case t.does("start"):
		systemd.SetPlanned(w, true, t.Resource)
		systemd.SetPlanned(w, false, t.rivals()...)
		systemd.SetPlanned(w, true, slices.Concat(t.restarts, t.pulls())...)
		for _, f := range t.down {
			systemd.SetPlanned(w, true, f.ID)
		}
	case t.does("stop"):
		systemd.SetPlanned(w, false, slices.Concat(t.stopsWith(), t.activated(), []string{t.Resource})...)
	}
	if t.Step == nil || t.ByProduct() {
		return nil
	}
	if !t.unit.Known() || t.awaitsPackage() {
		t.describeProvider()
	}
	if systemd.IsRewritten(w, t.unit.ID) {
		t.Seen = unseen // the unit's state will differ at apply, which must not make the plan stale
	}
	return t.updateLedger()
}

// describeProvider adds to the plan's text the package or file that will provide a missing unit. The package is a guess,
// so only --verbose names it.
func (t *turn) describeProvider() {
	if t.glyph == nil {
		return
	}
	brings := providerOf(t.w, t.unit.ID)
	if brings == "" { // the unit is declared absent, and does not exist
		return
	}
	by, isGuess := "comes with "+brings, glyphWriting(t.w, t.unit.ID) == ""
	for i := range t.Changes {
		c := &t.Changes[i]
		if c.Op == state.Remove || t.namesProvider {
			continue
		}
		isOpen := c.Effect == port.EffectRecord // the new unit's initial state is unknown
		if isOpen {
			c.Reason = "set up once it is there"
			if t.want != (wish{}) {
				c.Verb = "change"
			}
		}
		if !isGuess {
			c.Cause, c.Reason = by, port.JoinReasons(by, c.Reason)
			continue
		}
		c.Cause, c.VerboseReason = "not installed", port.JoinReasons(c.VerboseReason, by)
		if !isOpen {
			c.Reason = port.JoinReasons("once it is installed", c.Reason)
		}
	}
	t.namesProvider = true
	if t.want.state == "stopped" {
		t.listUnit("stop", t.unit.ID, "declared stopped, in case its package starts it")
	}
}

// providerOf returns the key of the process, file or packages that may provide a missing unit in this run, or "".
func providerOf(w *port.World, id string) string {
	if by := glyphWriting(w, id); by != "" {
		return by
	}
	return packagesBringing(w, id)
}

// glyphWriting returns the key of the process or file that writes a missing unit in this run, or "".
func glyphWriting(w *port.World, id string) string {
	if by := systemd.BroughtBy(w, id); by != "" {
		return by
	}
	for _, name := range []string{id, systemd.TemplateOf(id)} {
		for _, dir := range host.UnitDirs {
			p := dir + "/" + name
			n, isPlanned := w.Planned(p)
			isWritten := isPlanned && (n.Type == host.File || n.Type == host.Link)
			if name != "" && isWritten {
				return "file:" + p
			}
		}
	}
	return ""
}

// packagesBringing returns the keys of the packages that this run installs and that may ship a unit. Their files are
// unknown before the download, so it picks a package that is named like the unit, or else lists all.
func packagesBringing(w *port.World, id string) string {
	var keys []string
	for _, p := range port.PendingPackages(w) {
		if p.Key == "" {
			continue // it comes only as a dependency
		}
		if bare, _, _ := strings.Cut(p.Name, ":"); strings.HasPrefix(bare, strings.TrimSuffix(id, ".service")) {
			return string(p.Key)
		}
		keys = append(keys, string(p.Key))
	}
	return strings.Join(keys, " or ")
}

// removedFileOf returns the path of a unit's file if this run removes it without a replacement, or "".
func removedFileOf(w *port.World, u *systemd.Unit) string {
	at, err := w.Resolve(u.Fragment, false)
	if err != nil {
		return "" // golem cannot remove a path that it cannot resolve
	}
	if n, ok := w.Planned(at.Real); ok && n.Type == host.Absent && providerOf(w, u.ID) == "" {
		return at.Real
	}
	return ""
}

// willRun reports whether a unit will be running after the changes that are planned so far.
func willRun(w *port.World, u *systemd.Unit) bool {
	if running, planned := systemd.Planned(w, u.ID); planned && !w.Applying {
		return running
	}
	return u.Running()
}

// Batch returns how many of the next planned changes to apply together, so that one wait verifies that their units
// stay up. A change that stops a unit ends the group, because it may affect the next unit.
func (Reconciler) Batch(turns []*port.Turn) int {
	for i, p := range turns {
		if i > 0 && (p.Sort != Sort || p.LastWave != turns[0].LastWave) {
			return i
		}
		t, ok := p.Work.(*turn)
		if !ok {
			continue
		}
		if len(p.Drop) > 0 || t.does("stop") || len(t.rivals()) > 0 {
			return i + 1
		}
	}
	return len(turns)
}

// Capture implements port.Reconciler. It does nothing: the step itself holds all data for the undo.
func (Reconciler) Capture(context.Context, *port.World, port.Store, []*port.Turn) error { return nil }
