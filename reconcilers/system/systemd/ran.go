package systemd

import (
	"context"
	"errors"
	"slices"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/scrolls"
)

// Before golem restarts or reloads a system unit, the unit's owner in World.Due notes that it runs, and which units go
// down with it. This file makes those notes, and starts the noted units again (docs/design/services.md).

// RunningDependents returns the running units that go down with u through Requires=, PartOf= or BindsTo=, nearest first.
// It omits the instances that serve one client of a socket, which a restart spares.
func RunningDependents(ctx context.Context, w *port.World, u *Unit) ([]*Unit, error) {
	return System.runningDependents(ctx, w, u)
}

func (m *Manager) runningDependents(ctx context.Context, w *port.World, u *Unit) (all []*Unit, err error) {
	isSeen := map[string]bool{u.ID: true}
	direct := slices.DeleteFunc(slices.Clone(u.RequiredBy), func(id string) bool { return IsSocket(u.ID) && servesConnection(u.ID, id) })
	for todo := direct; len(todo) > 0; {
		found, err := m.FindAll(ctx, w, todo...)
		if err != nil {
			return nil, err
		}
		var next []string
		for _, name := range todo {
			if o := found[name]; !isSeen[o.ID] && o.Running() && o.Suffix() != "scope" {
				isSeen[o.ID], all, next = true, append(all, o), append(next, o.RequiredBy...)
			}
		}
		todo = next
	}
	return all, nil
}

// An action is one start, restart or reload of a system unit.
type action struct {
	verb  string
	owner *due.Unit
	// along lists the services that run before the action, and that a restart takes along.
	along []string
	// pulledUp lists the noted units that are down, and that a start or restart pulls in.
	pulledUp []string
	// followsFailure is true if an earlier action may have taken the unit's dependents down.
	followsFailure bool
}

// beginAction updates the note of a unit, which the journal has once the call returns.
func beginAction(ctx context.Context, w *port.World, verb, id string) (*action, error) {
	if verb == "start" && !w.Due.Ran(id) {
		return &action{verb: verb, owner: w.Due.Unit(id)}, nil
	}
	u, err := Find(ctx, w, id)
	if err != nil {
		return nil, err
	}
	a := &action{verb: verb, owner: w.Due.Unit(u.ID)}
	a.followsFailure = a.owner.IsOpen() || (a.owner.Note() != nil && !u.Running())
	dependents, err := RunningDependents(ctx, w, u)
	if err != nil {
		return nil, err
	}
	noted := slices.DeleteFunc(slices.Clone(u.Pulls), func(other string) bool { return verb == due.Reload || !w.Due.Ran(other) })
	found, err := FindAll(ctx, w, noted...)
	if err != nil {
		return nil, err
	}
	a.pulledUp = slices.DeleteFunc(noted, func(other string) bool { return found[other].Running() })
	for _, o := range dependents {
		if o.Suffix() == "service" {
			a.along = append(a.along, o.ID)
		}
	}
	return a, journalNote(ctx, w, a.owner, noteOf(u, dependents))
}

// noteOf returns the note of a unit with its running dependents, or nil if the unit is not running.
func noteOf(u *Unit, dependents []*Unit) *due.Note {
	if !u.Running() {
		return nil
	}
	note := &due.Note{Unit: u.ID}
	for _, o := range dependents {
		note.Along = append(note.Along, o.ID)
		if slices.Contains(u.Parts, o.ID) {
			note.Followers = append(note.Followers, o.ID)
		}
	}
	return note
}

func journalNote(ctx context.Context, w *port.World, owner *due.Unit, note *due.Note) error {
	err := owner.BeginAction(note)
	if err != nil && host.IsInUndo(ctx) { // a full disk must not keep a service from its old files
		w.Host.Unanswered.AddNote("The undo could not journal that %s ran: %v.", owner.Name, err)
		return nil
	}
	return err
}

// end counts the action. If it has succeeded, end starts the dependents that an earlier action took down. A dependent
// that does not start fails no action, since it may be broken by itself; its owner has the error for the report.
func (a *action) end(ctx context.Context, w *port.World, hasSucceeded bool) error {
	if err := a.count(ctx, w, hasSucceeded); err != nil {
		return err
	}
	note := a.owner.Note()
	if !hasSucceeded || !a.followsFailure || note == nil {
		return nil
	}
	down, _, err := WentDown(ctx, w, note)
	for _, u := range down {
		if u.ID != note.Unit && !slices.Contains(a.pulledUp, u.ID) {
			w.Due.Unit(u.ID).StartError = Start(ctx, w, u.ID)
		}
	}
	return err
}

// count counts the action, and the restarts that systemd has passed on. A failed restart leaves most dependents stopped, and
// one beyond the start limit starts nothing.
func (a *action) count(ctx context.Context, w *port.World, hasSucceeded bool) error {
	if a.verb == due.Reload {
		a.owner.Add(due.Reload)
		return nil
	}
	var restarted []string
	if a.verb == due.Restart {
		restarted = append([]string{a.owner.Name}, a.along...)
	} else if w.Due.Ran(a.owner.Name) {
		restarted = []string{a.owner.Name}
	}
	if !hasSucceeded {
		found, err := FindAll(ctx, w, restarted...)
		if err != nil {
			return err
		}
		restarted = slices.DeleteFunc(restarted, func(id string) bool {
			return found[id].Result == "start-limit-hit" || (id != a.owner.Name && !found[id].Running())
		})
	}
	for _, id := range lists.Union(restarted, a.pulledUp) {
		w.Due.Unit(id).Add(due.Restart)
	}
	return nil
}

// WentDown returns the units of a note that no longer run. The second list has those that somebody has stopped or masked,
// and that golem must leave alone.
func WentDown(ctx context.Context, w *port.World, note *due.Note) (down, left []*Unit, err error) {
	ids, err := notedUnits(ctx, w, note)
	if err != nil {
		return nil, nil, err
	}
	found, err := FindAll(ctx, w, ids...)
	if err != nil {
		return nil, nil, err
	}
	for _, id := range ids {
		u := found[id]
		isStarting := !u.Retries() && (u.Job != "" || u.Active == "activating")
		isLeftAlone := !u.Known() || (note.IsOld && !hasFailed(u))
		if u.Running() || isStarting || isLeftAlone {
			continue
		}
		// systemd stops a bound unit with an ordinary job, so its log cannot tell that apart from a person's stop.
		isBound := note.IsRebound || slices.ContainsFunc(u.Pulls, func(other string) bool { return found[other] != nil && slices.Contains(found[other].Parts, id) })
		needsLeft := slices.ContainsFunc(left, func(o *Unit) bool { return o.ID == note.Unit || slices.Contains(o.RequiredBy, id) })
		cannotStart := needsLeft || !u.Startable()
		mayBeStoppedByGolem := isBound || IsSocket(note.Unit) // a socket's restart begins with a stop
		if cannotStart || (!mayBeStoppedByGolem && wasStopped(ctx, w.Host, id)) {
			left = append(left, u)
		} else {
			down = append(down, u)
		}
	}
	return down, left, nil
}

func hasFailed(u *Unit) bool { return u.Active == "failed" || u.Retries() }

// wasStopped reports whether a unit's last job was a stop. A unit's properties cannot tell, since systemd forgets an
// inactive unit. Without a readable log the answer is no, so that a unit which ran comes back.
func wasStopped(ctx context.Context, h *host.Host, id string) bool {
	entries, err := ReadJournal(ctx, h, host.QueryTimeout, "--boot", "--lines=10", "_PID=1", "UNIT="+id)
	entries = slices.DeleteFunc(entries, func(e LogEntry) bool { return e.JobType == "" })
	return err == nil && len(entries) > 0 && entries[len(entries)-1].JobType == "stop"
}

// StartNoted starts the units of a note that went down, and watches the noted unit, with its name as the key. It returns the
// units that it leaves stopped, as WentDown does.
func StartNoted(ctx context.Context, w *port.World, note *due.Note) (left []string, err error) {
	Invalidate(w)
	down, stopped, err := WentDown(ctx, w, note)
	for _, u := range stopped {
		left = append(left, u.ID)
	}
	if err != nil || slices.Contains(left, note.Unit) {
		return left, err
	}
	for _, u := range down {
		if err := errors.Join(RereadFiles(ctx, w, u), Start(ctx, w, u.ID)); u.ID == note.Unit && err != nil {
			return left, err
		} else if err != nil {
			w.Due.Unit(u.ID).StartError = err
		}
	}
	u, err := Find(ctx, w, note.Unit)
	if err == nil && note.IsOld && u.Active == "inactive" { // the boot is not meant to start the unit, or not yet
		w.Due.Forget(note.Unit)
		return left, nil
	}
	if err == nil && u.Known() {
		u, err = AwaitStable(ctx, w, u)
	}
	if err == nil && u.Known() {
		_, err = Watch(ctx, w, port.StartedUnit{Key: scrolls.Key(note.Unit), Unit: u.ID})
	}
	return left, err
}
