package user

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

// This file tracks the units that stop when a user's linger is disabled, so that an undo can start them again.

// activeUnits lists the running units of a user's own systemd. They stop after "loginctl disable-linger".
type activeUnits struct {
	IDs []string `json:"units,omitempty"`
}

// units returns the user's active units, if golem listed them.
func (l linger) units() []string {
	if l.Active == nil {
		return nil
	}
	return l.Active.IDs
}

// LookFor reads whether a user lingers. If golem is about to disable that, it also lists the units that will stop.
func (lingers) LookFor(ctx context.Context, w *port.World, v single.View[linger]) (linger, error) {
	now, err := lingers{}.Look(ctx, w, v.Resource)
	staysOn := v.Found.On
	if len(v.Set) > 0 {
		staysOn = lingerArgumentsOf(v.Glyph.Attrs).on
	}
	uid, unknown := w.Host.UserID(v.Resource)
	stopsUnits := now.On && !staysOn && unknown == nil
	if err != nil || !stopsUnits || loggedIn(w, uid) {
		return now, err
	}
	if u, err := systemd.Find(ctx, w, systemd.UserUnitOf(uid)); err != nil || !u.Running() {
		return now, err
	}
	now.Active, now.unlisted = listActive(ctx, w, v.Resource) // a hung systemd must not prevent disabling linger
	return now, ctx.Err()
}

func listActive(ctx context.Context, w *port.World, user string) (*activeUnits, error) {
	m, err := passwd.ManagerOf(ctx, w, user)
	if err != nil {
		return nil, err
	}
	ids, err := m.ActiveUnits(ctx, w.Host)
	if err != nil {
		return nil, err
	}
	return &activeUnits{IDs: ids}, nil
}

// addPastUnits sets to.Active, during a rollback, to the units that were running before golem disabled linger.
func addPastUnits(w *port.World, v single.View[linger], to *linger) error {
	if !to.On || v.Now.On {
		return nil
	}
	for _, s := range w.StepsSince(lingerForm.Sort, v.Resource) {
		undo, acts, err := LingerReconciler.Inverse(s)
		if err != nil {
			return err
		}
		if acts && s.Status == state.Done {
			ids := slices.DeleteFunc(undo.To.units(), func(id string) bool {
				g := w.Declares(port.UserUnitSort, v.Resource+"/"+id)
				return g != nil && (port.Str(g.Attrs, "state") != "" || port.Absent(g.Attrs))
			})
			if len(ids) > 0 {
				to.Active = &activeUnits{IDs: ids}
			}
			break
		}
	}
	return nil
}

// userUnitEffects returns the plan's entries for the services and timers that a change of linger stops or starts.
func userUnitEffects(w *port.World, c single.Change[linger]) []port.UnitEffect {
	do, ids, reason := "stop", c.From.units(), "it runs only while "+c.Resource+" lingers"
	if c.To.On {
		do, ids, reason = "start", c.To.units(), "it stopped when golem ended the linger"
	}
	var effects []port.UnitEffect
	for _, id := range ids {
		runs, planned := systemd.Planned(w, c.Resource+"/"+id)
		isInPlan := planned && runs == c.To.On
		if suffix := systemd.Suffix(id); !isInPlan && (suffix == "service" || suffix == "timer") {
			effects = append(effects, port.UnitEffect{Do: do, Unit: id + " of " + c.Resource, Key: c.Glyph.Key, Reason: reason})
		}
	}
	return effects
}

// judgeDeclaredUnits refuses a linger = false that stops units which a scroll declares as running. An undo that stops them gets a warning.
func judgeDeclaredUnits(w *port.World, t *port.Turn, c single.Change[linger]) {
	glyphs := slices.Clone(w.Glyphs)
	for _, id := range c.From.units() {
		glyphs = append(glyphs, w.Declares(port.UserUnitSort, c.Resource+"/"+id)) // includes glyphs of other scrolls
	}
	var keys []string
	for _, g := range glyphs {
		isOfUser := g != nil && g.Kind == "service" && port.Str(g.Attrs, "user") == c.Resource
		if isOfUser && port.Str(g.Attrs, "state") == "running" && !slices.Contains(keys, string(g.Key)) {
			keys = append(keys, string(g.Key))
		}
	}
	if len(keys) == 0 {
		return
	}
	harm := fmt.Sprintf("golem cannot keep %s running without linger, and fails while %s is logged out", phrases.AndList(keys), c.Resource)
	if len(t.Set) > 0 {
		t.Harms = append(t.Harms, port.Harm{Argument: "linger", What: harm, Cures: []string{"linger = true"}})
	}
	t.Warnings = append(t.Warnings, port.Warning{Argument: "linger", Message: harm + `. Write linger = true, or remove state = "running".`})
}

// Halt runs at the start of an undo, and disables systemd's linger for the user if the undone change had enabled it.
// The opposite case waits for Undo, because the user's unit files must be restored before the user's systemd starts.
func (r lingerReconciler) Halt(ctx context.Context, w *port.World, _ port.Store, s *state.Step) error {
	c, acts, err := r.Inverse(s)
	if err != nil || !acts || c.To.On {
		return err
	}
	defer w.Forget()
	if _, unknown := w.Host.UserID(c.Resource); unknown != nil {
		return nil //nolint:nilerr // nothing runs; Undo removes the file
	}
	return lingers{}.Enact(ctx, w, nil, c)
}

// restoreUnits starts the user's units that were running before golem disabled linger. In an undo, it also stops any other
// units that the user's systemd has started, but only if the user is not logged in (alone is true).
func restoreUnits(ctx context.Context, w *port.World, c single.Change[linger], alone bool) error {
	if c.To.Active == nil {
		return nil
	}
	m, err := passwd.ManagerOf(ctx, w, c.Resource)
	if err != nil {
		return err
	}
	active, err := m.ActiveUnits(ctx, w.Host)
	if err != nil {
		return err
	}
	extra := slices.DeleteFunc(active, func(id string) bool { return slices.Contains(c.To.units(), id) })
	if c.Undo && alone && len(extra) > 0 {
		if err := m.Change(ctx, w, append([]string{"stop", "--"}, extra...)...); err != nil {
			return fmt.Errorf("stop %s: %w", m.Label(phrases.AndList(extra)), err)
		}
	}
	var failures []error
	for _, services := range []bool{false, true} { // services last: a socket cannot start while its service runs
		found, err := m.FindAll(ctx, w, c.To.units()...)
		if err != nil {
			return err
		}
		for _, id := range c.To.units() {
			u := found[id]
			canStart := u.Load == "loaded" && !u.RefuseStart // transient units vanished when the user's systemd stopped
			if canStart && !u.Running() && services == (systemd.Suffix(id) == "service") {
				failures = append(failures, m.Act(ctx, w, "start", id))
			}
		}
	}
	return errors.Join(failures...)
}

// warnOfOldGroups warns if the groups of a lingering user change. Its units inherit the old groups from its running systemd.
func warnOfOldGroups(w *port.World, m userChange) []port.Warning {
	sameGroups := m.From.gid() == m.To.gid() && slices.Equal(groupNames(m.From.In), groupNames(m.To.In))
	stays := m.From.There && m.To.There && m.To.Closed == nil
	if sameGroups || !stays || !w.Host.Systemd() {
		return nil
	}
	if n, err := w.Look(lingerDir + "/" + m.Resource); err != nil || n.Type == host.Absent {
		return nil // the new groups apply at the next login
	}
	return []port.Warning{{Argument: "groups", Message: fmt.Sprintf(
		"The units of %s keep the old groups, even if they restart, until that user's systemd restarts. After the apply, run: systemctl restart %s",
		m.Resource, systemd.UserUnitOf(m.From.uid()))}}
}
