package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// Enact implements port.Reconciler. It changes the units one by one, and then watches all started units together.
func (Reconciler) Enact(ctx context.Context, w *port.World, _ port.Store, turns []*port.Turn) (int, error) {
	defer w.Forget()
	var started []port.StartedUnit
	var turnOf []int // for each started unit, the index of the change that started it
	for i, p := range turns {
		t, ok := p.Work.(*turn)
		if !ok {
			continue // it changes only the journal
		}
		t.w = w
		if err := t.apply(ctx); err != nil {
			return i, err
		}
		if !t.does("start") || loopedBefore(w, t.unit.ID) {
			continue
		}
		followers, err := t.startFollowers(ctx)
		if err != nil {
			return i, err
		}
		for _, u := range append(followers, port.StartedUnit{Key: keyOf(p.Step), Unit: t.unit.ID}) {
			started, turnOf = append(started, u), append(turnOf, i)
		}
	}
	if i, err := systemd.Watch(ctx, w, started...); err != nil {
		return turnOf[i], err
	}
	for i, p := range turns {
		if t, ok := p.Work.(*turn); ok && t.does("stop") && t.want.state == "stopped" {
			if err := t.watchStop(ctx); err != nil {
				return i, err
			}
		}
	}
	if err := systemd.RereadFiles(ctx, w); err != nil {
		return len(turns) - 1, err
	}
	for i, p := range turns {
		if t, ok := p.Work.(*turn); ok && t.does("start") {
			found, err := systemd.FindAll(ctx, w, t.pulls()...)
			if err == nil {
				err = t.recordDependencies(found, turns)
			}
			if err != nil {
				return i, err
			}
		}
	}
	return -1, nil
}

// keyOf returns the key of a step's first glyph, or "" if it has none.
func keyOf(s *state.Step) scrolls.Key {
	if len(s.Glyphs) == 0 {
		return ""
	}
	return s.Glyphs[0].Key
}

// apply performs the planned actions on the unit, and saves the created and removed links for a later undo.
func (t *turn) apply(ctx context.Context) error {
	links := t.did
	for _, a := range t.acts {
		var err error
		switch a.do {
		case "stop":
			err = t.stop(ctx)
			t.w.Due.Forget(t.unit.ID) // or a later reload_on or restart_on would start it again
		case "start":
			err = t.start(ctx)
		default:
			err = t.relink(ctx, a, &links)
		}
		if err != nil {
			return err
		}
	}
	if t.glyph != nil && len(t.acts) > 0 {
		did := t.effectsAfter()
		did.Made, did.Taken = links.Made, links.Taken
		t.Step.After.Layers[0].Inverse = host.Encode(did)
	}
	return nil
}

// relink applies an action like enable or mask, and adds the symbolic links that it created or removed to the given effects.
func (t *turn) relink(ctx context.Context, a action, did *effects) error {
	before, err := linksOf(t.w, t.unit.ID, t.did)
	if err != nil {
		return err
	}
	switch a.do {
	case "take":
		err = t.take(a.links)
	case "put":
		err = restoreUnitLinks(ctx, t.w, t.unit.ID, a.links, t.found.Dirs)
	case "enable":
		err = t.enable(ctx)
	case "disable":
		err = t.disable(ctx, before)
	default:
		err = t.runSystemctl(ctx, a.do)
	}
	if err != nil {
		return err
	}
	systemd.Invalidate(t.w)
	after, err := linksOf(t.w, t.unit.ID, t.did)
	if err != nil {
		return err
	}
	did.relink(t.withoutDrift(before.Links, after.Links), after.Links)
	return t.confirm(ctx, a.do)
}

// take removes links. Like systemctl, it also removes an emptied .wants directory, unless that was empty originally.
func (t *turn) take(links []systemd.Link) error {
	for _, l := range links {
		if err := systemd.RemoveLink(t.w.Host, l); err != nil {
			return err
		}
		dir, _ := host.Split(l.Path)
		foundEmpty := slices.ContainsFunc(t.found.Dirs, func(d systemd.Link) bool { return d.Path == dir && d.Node.Size == 0 })
		if foundEmpty || !systemd.IsWantDir(dir) {
			continue
		}
		if err := systemd.RemoveEmptyDir(t.w.Host, dir); err != nil {
			return err
		}
	}
	return nil
}

func restoreLinks(w *port.World, links, dirs []systemd.Link) error {
	for _, l := range links {
		if err := systemd.RestoreLink(w.Host, l, dirs); err != nil {
			return err
		}
	}
	return nil
}

// disable disables the unit. systemctl also removes a link to the unit's file, so disable restores that link.
func (t *turn) disable(ctx context.Context, before unitState) error {
	if err := t.runSystemctl(ctx, "disable"); err != nil {
		return err
	}
	toFile := slices.DeleteFunc(slices.Clone(before.Links), func(l systemd.Link) bool {
		dir, name := host.Split(l.Path)
		return name != t.unit.ID || !slices.Contains(systemd.LinkDirs, dir)
	})
	return restoreLinks(t.w, toFile, before.Dirs)
}

// runSystemctl runs systemctl enable, disable, mask or unmask. It uses --runtime for links in /run that must be removed.
func (t *turn) runSystemctl(ctx context.Context, verb string) error {
	if verb == "enable" {
		if err := systemd.RereadFiles(ctx, t.w, t.unit); err != nil {
			return err
		}
	}
	runtime, lasting := false, verb == "enable" || verb == "mask"
	if !lasting {
		links := t.enabling()
		if verb == "unmask" {
			links = t.masks()
		}
		runtime = slices.ContainsFunc(links, systemd.Link.IsRuntime)
		lasting = t.unit.FromScript() || slices.ContainsFunc(links, func(l systemd.Link) bool { return !l.IsRuntime() })
	}
	if lasting {
		if err := systemd.Change(ctx, t.w, verb, "--", t.unit.ID); err != nil {
			return fmt.Errorf("%s %s: %w", verb, t.unit.ID, err)
		}
	}
	if runtime {
		if err := systemd.Change(ctx, t.w, verb, "--runtime", "--", t.unit.ID); err != nil {
			return fmt.Errorf("%s %s: %w", verb, t.unit.ID, err)
		}
	}
	return nil
}

// confirm verifies that the unit is now enabled, disabled, masked or unmasked. systemctl may succeed without any effect.
func (t *turn) confirm(ctx context.Context, do string) error {
	u, err := systemd.Find(ctx, t.w, t.unit.ID)
	if err != nil {
		return err
	}
	masked := strings.HasPrefix(u.File, "masked")
	failed := map[string]bool{
		"enable":  u.File != "enabled" && !masked,
		"disable": u.File == "enabled" || u.File == "enabled-runtime",
		"mask":    u.File != "masked",
		"unmask":  masked,
	}
	if !failed[do] {
		return nil
	}
	if err := t.refuseEnabling(u.File); do == "enable" && err != nil {
		return err
	}
	return &readback.IgnoredError{Err: fmt.Errorf("%s %s: systemd said that it is done, but the unit is %s", do, t.unit.ID, cmp.Or(u.File, "of no state"))}
}

// stop stops the unit, along with the sockets, timers and paths that would start it again.
func (t *turn) stop(ctx context.Context) error {
	if err := systemd.Stop(ctx, t.w, t.stopped()...); err != nil {
		return err
	}
	return systemd.ForgetFailure(ctx, t.w, t.now.Active, t.unit.ID)
}

// stopped lists the units that golem tells to stop.
func (t *turn) stopped() []string {
	if t.up() {
		return slices.Concat(t.triggers(), []string{t.unit.ID}, t.activated())
	}
	return t.triggers()
}

// watchStop verifies that the stopped unit stays down. If the leaf watches its units together, watchStop adds the unit to that watch.
func (t *turn) watchStop(ctx context.Context) error {
	if t.w.Started == nil {
		_, err := systemd.StaysDown(ctx, t.w, t.unit.ID)
		return err
	}
	run := &t.w.Host.Run
	run.PendingStops = append(run.PendingStops, host.PendingStop{Key: keyOf(t.Step), Unit: t.unit.ID})
	return nil
}

// start starts the unit, and the units that golem had stopped with it.
func (t *turn) start(ctx context.Context) error {
	if err := systemd.RereadFiles(ctx, t.w, t.unit); err != nil {
		return err
	}
	if loopedBefore(t.w, t.unit.ID) {
		return startLoop(ctx, t.w, t.unit.ID)
	}
	return startInOrder(ctx, t.w, append(slices.Clone(t.restarts), t.unit.ID), t.unit.ID)
}

// startLoop starts a unit that is expected to fail again, without waiting for the result.
func startLoop(ctx context.Context, w *port.World, id string) error {
	verb := "start"
	if u, err := systemd.Find(ctx, w, id); err == nil && u.Running() { // it still runs with golem's files, and must load the restored ones
		verb = "restart"
	}
	return host.Wrap(systemd.Change(ctx, w, verb, "--no-block", "--", id), "start again", id)
}
