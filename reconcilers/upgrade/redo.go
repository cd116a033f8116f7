package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/migration"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// A service may migrate its data when it starts. If it ran in its new version, and does not run after the undo of an upgrade,
// golem restores the new files of its package, and runs no script. The other packages stay rolled back (docs/design/checkpoints.md).

// A redo can bring packages back to their new versions after an undo.
type redo struct {
	undone *restorer
	step   *state.Step
	keep   replace.Keeper
	// packages maps each service that runs in its new version to its package. It is empty if no redo is possible.
	packages map[string]string
	scripts  map[string]string // the new postinst of each package
}

// prepareRedo examines the new versions, before the undo changes anything.
func (r *restorer) prepareRedo(ctx context.Context, s *state.Step, keep replace.Keeper) (*redo, error) {
	again := &redo{undone: r, step: s, keep: keep, packages: map[string]string{}, scripts: map[string]string{}}
	isUnfinished := func(p Package) bool { return r.db.State(p.Name).InstalledVersion() != p.To }
	if r.Back || r.w.RollsBack || slices.ContainsFunc(r.Packages, isUnfinished) {
		return again, nil
	}
	units, err := unitsOf(r.w.Host, r.db, slices.Collect(maps.Keys(r.back)))
	if err != nil {
		return nil, err
	}
	for name, own := range units {
		running, err := migration.Running(ctx, r.w, slices.DeleteFunc(own, func(id string) bool { return !slices.Contains(r.Ran, id) }))
		if err != nil {
			return nil, err
		}
		for _, id := range running {
			again.packages[id] = name
		}
		if again.scripts[name], err = r.db.Packages[name].Info().Script(r.w.Host, "postinst"); err != nil {
			return nil, err
		}
	}
	return again, nil
}

// record calls put, and logs the new files that put replaces. Without room for that log, the undo goes on without a redo.
func (again *redo) record(put func() error) error {
	r, size := again.undone, int64(spare)
	for _, p := range r.undo.Paths {
		size += p.Before.Size + p.After.Size + watch.EntrySize
	}
	if len(again.packages) == 0 || size > watch.Room(r.w.Host) {
		clear(again.packages)
		return put()
	}
	log, err := r.w.Logs().Begin(state.UndoLog(again.step.ID))
	if err != nil {
		return err
	}
	return r.record(log, put)
}

// runIfNeeded restores the new version of each package whose service is down, and updates down. It returns a clause for the
// report, or "".
func (again *redo) runIfNeeded(ctx context.Context, down map[string]error) (string, error) {
	var services, names []string
	for _, id := range slices.Sorted(maps.Keys(again.packages)) {
		if down[id] != nil {
			services, names = append(services, id), append(names, again.packages[id])
			delete(down, id)
		}
	}
	if len(services) == 0 {
		return "", nil
	}
	w := again.undone.w
	forward, err := underLock(ctx, w.Host, func() (*restorer, error) {
		forward, err := again.open(names)
		if err == nil {
			err = forward.plan(ctx, true)
		}
		if err != nil {
			return nil, err
		}
		return forward, forward.put(ctx, again.keep)
	})
	if err != nil {
		return "", err
	}
	stillDown, err := forward.finishUndo(ctx)
	if maps.Copy(down, stillDown); err != nil {
		return "", err
	}
	again.step.NotRestored = true
	others := ""
	if len(forward.stay) > 0 {
		others = "golem has rolled back " + port.SomeNames(slices.Collect(maps.Keys(forward.stay)))
	}
	return port.JoinReasons(others, fmt.Sprintf("golem has restored the new version of %s, because %s does not run in the old one any more, so its data may be migrated; "+
		"to roll back, stop the service, restore that data from your own backup, and then run golem rollback --upgrade",
		phrases.AndList(forward.Names()), phrases.AndList(services))), again.keepWayBack(forward)
}

// open returns a restorer for the new versions of some packages, and of those that they cannot do without.
func (again *redo) open(names []string) (*restorer, error) {
	r := again.undone
	log, err := watch.Recover(r.w.Host, r.w.Logs(), state.UndoLog(again.step.ID))
	if err != nil {
		return nil, err
	}
	names = again.withNeeded(names)
	record := Record{Native: r.Native, Back: true, Boot: r.w.Host.BootID(), Settings: r.Settings}
	for _, p := range r.Packages {
		if slices.Contains(names, p.Name) {
			record.Packages = append(record.Packages, Package{Name: p.Name, From: p.To, To: p.From})
		}
	}
	for id, name := range again.packages {
		if slices.Contains(names, name) {
			record.Ran = append(record.Ran, id)
		}
	}
	if len(record.Packages) < len(r.back) {
		log.Changes = slices.DeleteFunc(log.Changes, func(c watch.Change) bool {
			return c.Path != dpkg.StatusFile && !slices.ContainsFunc(names, func(name string) bool { return again.belongsTo(name, c.Path) })
		})
	}
	forward, err := openRestorer(r.w, record, log, false)
	if err != nil {
		return nil, err
	}
	if forward == nil {
		return nil, lostLog(r.w.Logs(), state.UndoLog(again.step.ID))
	}
	for _, name := range r.Names() {
		if !forward.back[name] {
			forward.stay[name] = true
		}
	}
	return forward, nil
}

// withNeeded adds further packages of the upgrade to some, until their new versions cause no unmet dependency or conflict.
func (again *redo) withNeeded(names []string) []string {
	r := again.undone
	known := r.status.merged(r.back, r.stay).Database(r.Native).Faults()
	for {
		back := maps.Clone(r.back)
		maps.DeleteFunc(back, func(name string, _ bool) bool { return slices.Contains(names, name) })
		stay := map[string]bool{}
		for _, name := range r.Names() {
			stay[name] = !back[name]
		}
		faults := slices.DeleteFunc(r.status.merged(back, stay).Database(r.Native).Faults(), func(f dpkg.Fault) bool { return slices.Contains(known, f) })
		switch {
		case len(faults) == 0:
			return names
		case back[faults[0].Other.Name]:
			names = append(names, faults[0].Other.Name)
		case back[faults[0].Package]:
			names = append(names, faults[0].Package)
		default: // a virtual package
			return slices.Collect(maps.Keys(r.back))
		}
	}
}

// belongsTo reports whether either version of a package ships a path. For the files of scripts, it guesses like leaveMovedOn.
func (again *redo) belongsTo(name, at string) bool {
	r := again.undone
	isShipped := slices.Contains(r.shipment.Shippers[at], name) || r.db.OwnerOf(at) == name
	wasShipped := !r.shipment.Has(at) && slices.ContainsFunc(r.lists[name], func(listed string) bool {
		return listed == at || "/usr"+listed == at // /lib leads to /usr/lib
	})
	isGenerated := !r.shipment.Has(at) && (r.isNamedAfter(name, at) || changeset.ScriptWrites(again.scripts[name], at))
	return isShipped || wasShipped || isGenerated
}

// keepWayBack leaves the upgrade on the list of those that can be rolled back, although its step counts as undone.
func (again *redo) keepWayBack(forward *restorer) error {
	s, kept := again.step, again.undone.Record
	resource := strconv.FormatInt(s.ID, 10)
	isOwn := func(c state.LedgerChange) bool { return c.Sort == port.UpgradeSort && c.Resource == resource }
	if at := slices.IndexFunc(s.Ledger, isOwn); at >= 0 {
		if err := json.Unmarshal(s.Ledger[at].After.Body, &kept); err != nil {
			return fmt.Errorf("read the record of upgrade %s: %w", resource, err)
		}
	} else { // golem was killed after apt had ended
		diversions, err := dpkg.ReadDiversions(forward.w.Host)
		if err != nil {
			return err
		}
		for _, d := range diversions {
			kept.Diverted = append(kept.Diverted, d.Path)
		}
		kept.Number, kept.At = s.ID, time.Now().Unix()
	}
	kept.Undone = slices.DeleteFunc(kept.Names(), func(name string) bool { return forward.back[name] })
	entry := &state.Entry{Sort: port.UpgradeSort, Resource: resource, Body: host.Encode(kept)}
	s.Ledger = append(slices.DeleteFunc(s.Ledger, isOwn), state.LedgerChange{Sort: port.UpgradeSort, Resource: resource, Before: entry, After: entry})
	forward.w.Ledger[host.RecordKey(port.UpgradeSort, resource)] = entry
	return nil
}
