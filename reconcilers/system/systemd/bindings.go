package systemd

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// At a daemon-reload, systemd stops each running unit whose new BindsTo= names a unit that is not running. The stopped unit
// ran before golem's action, so it gets a note like a unit that golem restarts (docs/design/services.md), and golem starts it again.

// reboundOf returns the units that this process's daemon-reloads may have stopped. The value is true until StartUnbound has
// looked at the unit.
func reboundOf(h *host.Host) map[string]bool {
	return host.Remember(&h.Cache, "units that a daemon-reload may have stopped", func() map[string]bool { return map[string]bool{} })
}

// noteBindings is called before a daemon-reload. It notes the running units that the changed files bind to another unit.
func noteBindings(ctx context.Context, w *port.World, changed []string) error {
	binding := slices.DeleteFunc(slices.Clone(changed), func(file string) bool {
		text, err := port.ReadFile(w.Host, file)
		return err == nil && !strings.Contains(text, "BindsTo")
	})
	if err := noteRunning(ctx, w, binding); err != nil {
		return err
	}
	rebound := reboundOf(w.Host)
	for id := range rebound { // an undo restores a file without the binding, for a unit that is still down
		if w.Due.Unit(id).IsOpen() && slices.ContainsFunc(changed, func(file string) bool { return Configures(file, id) }) {
			rebound[id] = true
		}
	}
	return nil
}

// noteRunning notes the running units of some unit files, each with the units that go down with it.
func noteRunning(ctx context.Context, w *port.World, files []string) error {
	files = slices.DeleteFunc(files, func(file string) bool { return Suffix(SubjectOf(file)) == "" })
	if len(files) == 0 {
		return nil
	}
	ids, err := System.ActiveUnits(ctx, w.Host)
	if err != nil {
		return err
	}
	ids = slices.DeleteFunc(ids, func(id string) bool {
		return !slices.ContainsFunc(files, func(file string) bool { return Configures(file, id) })
	})
	Invalidate(w)
	for _, id := range ids {
		u, err := Find(ctx, w, id)
		if err != nil {
			return err
		}
		dependents, err := RunningDependents(ctx, w, u)
		if err != nil {
			return err
		}
		note := noteOf(u, dependents)
		if note == nil { // the unit has just ended
			continue
		}
		note.IsRebound = true
		if err := journalNote(ctx, w, w.Due.Unit(u.ID), note); err != nil {
			return err
		}
		reboundOf(w.Host)[u.ID] = true
	}
	return nil
}

// SubjectOf returns the name that a unit's file or drop-in is for, like "a.service" or "a@.service"; "" for any other path.
func SubjectOf(file string) string {
	dir, name := host.Split(file)
	if subject, isDropIn := strings.CutSuffix(path.Base(dir), ".d"); isDropIn {
		return subject
	}
	if host.IsUnitDir(dir) {
		return name
	}
	return ""
}

// Configures reports whether a unit reads a file: its own, its template's, or a drop-in for a prefix, as in "a-.service.d".
func Configures(file, id string) bool {
	subject := SubjectOf(file)
	prefix, isForPrefix := strings.CutSuffix(subject, "-."+Suffix(id))
	return subject == id || (subject != "" && subject == TemplateOf(id)) || (isForPrefix && strings.HasPrefix(id, prefix+"-"))
}

// StartUnbound starts and watches the units that a daemon-reload has stopped, except those that must stay down. Such a start
// pulls in the unit of the new BindsTo=. An error is final, since a second call does not try again.
func StartUnbound(ctx context.Context, w *port.World, staysDown func(*Unit) bool) error {
	rebound := reboundOf(w.Host)
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(rebound)), func(id string) bool { return !rebound[id] })
	for _, id := range ids {
		rebound[id] = false
	}
	if len(ids) == 0 {
		return nil
	}
	var started []port.StartedUnit
	for _, id := range ids {
		u, err := awaitStop(ctx, w, id)
		if err != nil {
			return Final(err)
		}
		if u.Running() || !u.Known() || !w.Due.Ran(id) {
			continue
		}
		if staysDown(u) {
			w.Due.Forget(id)
			continue
		}
		if err := Start(ctx, w, id); err != nil {
			return Final(err)
		}
		started = append(started, port.StartedUnit{Unit: id})
	}
	if _, err := System.watch(ctx, w, "start", started, nil); err != nil {
		return Final(err)
	}
	return nil
}

// awaitStop returns a unit once it has no job. The stop of a unit waits for that of its dependents.
func awaitStop(ctx context.Context, w *port.World, id string) (*Unit, error) {
	for waited := LookEvery; ; waited += LookEvery {
		Invalidate(w)
		u, err := Find(ctx, w, id)
		if err != nil || u.Job == "" || waited > w.Timeout {
			return u, err
		}
		if err := w.Host.Wait(ctx, LookEvery); err != nil {
			return nil, err
		}
	}
}
