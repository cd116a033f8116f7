package file

import (
	"context"
	"encoding/json"
	"sort"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/state"
)

// Sweep is a part of the port.ResourceType. It plans the removal of unneeded parent directories that golem created, deepest
// first. Directories that golem did not create are only dropped from the journal.
func (Reconciler) Sweep(ctx context.Context, w *port.World) ([]*port.Turn, error) {
	var turns []*port.Turn
	var forget []string
	for _, entry := range w.Ledger {
		if entry == nil || entry.Sort != port.PathSort {
			continue
		}
		body, ok := w.MadeDir(entry.Resource)
		if !ok {
			continue
		}
		if w.Needed(entry.Resource) {
			t, err := ownerTurn(w, entry.Resource, body)
			if err != nil {
				return nil, err
			}
			if t != nil {
				turns = append(turns, t)
			}
			continue
		}
		made, err := madeAfterAll(ctx, w, body)
		if err != nil {
			return nil, err
		}
		if !made {
			forget = append(forget, entry.Resource)
			continue
		}
		t, err := sweepTurn(w, entry.Resource)
		if err != nil {
			return nil, err
		}
		turns = append(turns, t)
	}
	sort.Slice(turns, func(i, j int) bool { return turns[i].Resource > turns[j].Resource })
	if len(forget) == 0 {
		return turns, nil
	}
	last, err := forgetDirs(w, forget)
	return append(turns, last), err
}

// parentStep returns the journal entry for changing a parent directory that golem created automatically. It keeps any
// glyph that is recorded for the same path, like a file with ensure = "absent".
func parentStep(w *port.World, dir string) *state.Step {
	record := w.Record(port.PathSort, dir)
	return &state.Step{Sort: port.PathSort, Resource: dir, Before: record, After: record}
}

// forgetDirs plans to drop dirs from the journal's list of parent directories. It changes nothing on the host.
func forgetDirs(w *port.World, dirs []string) (*port.Turn, error) {
	sort.Strings(dirs)
	first := dirs[0]
	is, err := w.Look(first) // the step records the directory as unchanged
	if err != nil {
		return nil, err
	}
	t := &port.Turn{Request: port.Request{Sort: port.PathSort, LastWave: true, Resource: first}}
	t.Step = parentStep(w, first)
	t.Replacement = &replace.Replacement{Path: first, From: is, To: is, Temp: replace.TempPrefix + "none"}
	for _, dir := range dirs {
		t.SetLedger(w, dir, nil)
	}
	return t, nil
}

// madeAfterAll reports whether a directory exists only because of golem. Either golem created it, or it is left over
// from a package that golem installed and that is now removed.
func madeAfterAll(ctx context.Context, w *port.World, body port.LedgerBody) (bool, error) {
	if body.Made || body.BroughtBy == "" {
		return body.Made, nil
	}
	there, err := port.HasPackage(ctx, w, body.BroughtBy)
	return !there, err
}

// ownerTurn plans to give an automatically created directory the owner of its parent, which this run may have changed.
// That keeps the result independent of earlier applies. It returns nil if the owner is correct, or was changed by hand.
func ownerTurn(w *port.World, dir string, body port.LedgerBody) (*port.Turn, error) {
	if !body.Made || body.Node.UID == host.Any {
		return nil, nil
	}
	uid, gid, err := w.OwnerAbove(dir)
	if err != nil || (uid == body.Node.UID && gid == body.Node.GID) {
		return nil, err
	}
	now, err := w.Host.Observe(w.Dirs, dir, 0)
	if err != nil {
		return nil, err
	}
	if n, ok := w.Planned(dir); ok {
		now = n
	}
	if now.Type != host.Dir || now.UID != body.Node.UID || now.GID != body.Node.GID {
		return nil, nil
	}
	to := now
	to.UID, to.GID = uid, gid
	t := &port.Turn{Request: port.Request{Sort: port.PathSort, Resource: dir, LastWave: true}, Acts: true, Seen: now, Leaves: to}
	t.Step = parentStep(w, dir)
	t.Replacement = &replace.Replacement{Path: dir, From: now, To: to, Temp: replace.TempName()}
	body.Node.UID, body.Node.GID = uid, gid
	t.SetLedger(w, dir, &body)
	return t, nil
}

// sweepTurn plans the removal of one automatically created parent directory.
func sweepTurn(w *port.World, dir string) (*port.Turn, error) {
	now, err := w.Host.Observe(w.Dirs, dir, 0)
	if err != nil {
		return nil, err
	}
	if n, ok := w.Planned(dir); ok {
		now = n
	}
	to := host.Nothing()
	if now.Type != host.Dir {
		to = now // it is gone, or somebody put something else there
	}
	t := &port.Turn{Request: port.Request{Sort: port.PathSort, Resource: dir, LastWave: true}, Acts: to.Type != now.Type}
	t.Step = parentStep(w, dir)
	t.Replacement = &replace.Replacement{Path: dir, From: now, To: to, Temp: replace.TempName(), MayStay: true}
	t.Seen, t.Leaves = now, to
	t.SetLedger(w, dir, nil)
	return t, nil // Prepare checks that the directory is empty
}

// goneAlready cancels the removal of a directory that no longer exists, for example because its package was just
// removed. It reports whether it did so.
func goneAlready(w *port.World, t *port.Turn) (bool, error) {
	if !w.Applying {
		return false, nil // a plan already accounts for the run's earlier changes
	}
	now, err := w.Host.Observe(w.Dirs, t.Replacement.Path, 0)
	if err != nil || now.Type != host.Absent {
		return false, err
	}
	t.Replacement.From, t.Seen = now, now
	stay(t, "already gone")
	return true, nil
}

// leftIn cancels the removal of a directory that has contents, is a mount point, or is a link's target. It reports
// whether it did so.
func (Reconciler) leftIn(w *port.World, t *port.Turn) (bool, error) {
	names, err := w.Names(t.Replacement.Path)
	link := w.LinkTo(t.Replacement.Path)
	isFree := len(names) == 0 && !t.Replacement.From.Mount && link == ""
	if err != nil || isFree {
		return false, err
	}
	holds := "it holds " + port.SomeNames(names)
	if t.Replacement.From.Mount {
		holds = "a file system is mounted on it"
	} else if len(names) == 0 {
		holds = "the link " + host.Quoted(link) + " leads to it"
	}
	why := "left as it is: " + holds
	mayGo := w.AfterPrograms && link == ""
	if mayGo {
		why = "it stays as long as " + holds
	}
	if t.ByProduct() {
		t.Work = stays{why: why, obstacle: holds}
	} else if mayGo {
		t.Deferred = &port.Deferral{Subject: "outcome"}
	}
	stay(t, why)
	return true, nil
}

// stays explains for the plan why a directory that golem created is not removed. It is stored in Turn.Work.
type stays struct{ why, obstacle string }

// leaveForNow skips an automatically created directory that cannot be changed, instead of failing the run. The journal
// keeps its entry, so that the next run tries again.
func leaveForNow(w *port.World, t *port.Turn, why error) {
	for _, change := range t.Step.Ledger {
		if change.Before != nil {
			w.Ledger[host.RecordKey(change.Sort, change.Resource)] = change.Before
		}
	}
	t.Step.Ledger = nil
	stay(t, "")
	t.Work = stays{why: "stays for now: " + why.Error()}
}

// stay cancels the planned removal of a directory, and sets the reason that the plan shows.
func stay(t *port.Turn, reason string) {
	t.Replacement.To = t.Replacement.From
	t.Acts, t.Leaves = false, t.Seen
	for i := range t.Changes {
		t.Changes[i].Effect, t.Changes[i].Reason = port.EffectForget, reason
	}
	for i := range t.Step.Glyphs {
		t.Step.Glyphs[i].Reason = reason
		t.Step.Glyphs[i].Changed = false
	}
}

// There is a part of the port.ResourceType. It reports whether a parent directory that golem created still exists.
func (Reconciler) There(ctx context.Context, w *port.World, made *state.Entry) (bool, error) {
	var body port.LedgerBody
	if err := json.Unmarshal(made.Body, &body); err != nil || !body.Made {
		return false, err // golem did not create the directory
	}
	n, err := w.Host.Observe(w.Dirs, made.Resource, 0)
	return n.Type == host.Dir, err
}
