package apt

import (
	"errors"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/state"
)

// updateLedger adds journal updates to the given Turn, for the packages that apt installs or removes as side effects.
func (b *batch) updateLedger(out *port.Turn) error {
	var with []string
	var installed []blocker
	for _, e := range b.tx.Effects {
		if e.Own && e.To.Installed() {
			with, installed = append(with, e.Resource), append(installed, blocker{e.Resource, e.To.Version})
		}
	}
	b.updateFor(out)
	for _, e := range b.tx.Effects {
		if e.Own || b.isFollower(e.Resource) {
			continue
		}
		entry := journaledOf(b.w, e.Resource)
		known := entry.isByProduct
		arrives := e.To.Installed() && !e.From.Installed()
		switch {
		case arrives && known && e.To.Equal(entry.Found):
			setByProduct(out, b.w, e.Resource, nil) // a package that was removed for a conflict is restored
		case arrives && known && entry.Found.Installed():
			entry.For = installed
			setByProduct(out, b.w, e.Resource, &entry.byProduct)
		case arrives && !known:
			found, before := entry.original(e.From)
			setByProduct(out, b.w, e.Resource, &byProduct{trace: before, Found: found, Purge: purgeAsked(b.out, &e), With: with})
		case !e.To.Installed() && known && e.To.Status == entry.Found.Status:
			setByProduct(out, b.w, e.Resource, nil)
		case !e.To.Installed() && !known:
			causes, err := b.removers(e.Resource, installed)
			if err != nil {
				return err
			}
			removed := &byProduct{Found: e.From, For: causes, ProgramsOf: b.ownerOfPrograms(e.Resource)}
			if t := turnOn(b.turns, e.Resource); t != nil {
				removed.Found = t.want // this run also meant to change the package, so restore that target once the conflict ends
			}
			if e.Back != nil {
				removed.Debs = map[string]txn.Deb{e.From.Version: *e.Back}
			}
			setByProduct(out, b.w, e.Resource, removed)
		}
	}
	return nil
}

// narrowBringers records which declared packages really pulled in each new dependency. Before apt ran, the plan could
// only name all declared packages of the transaction.
func narrowBringers(w *port.World, db *dpkg.Database, tx *txn.Transaction, lead *port.Turn) {
	bringers := tx.Bringers(db)
	for _, e := range tx.Effects {
		entry, with := journaledOf(w, e.Resource), bringers[e.Resource]
		isNarrower := len(with) > 0 && len(with) < len(entry.With)
		if e.Arrives() && entry.wasPulledIn() && isNarrower {
			entry.With = with
			setByProduct(lead, w, e.Resource, &entry.byProduct)
		}
	}
}

// removers finds which of the packages being installed force apt to remove the named package. It simulates each
// installation alone, and returns all of them if none does so alone. golem reinstalls the named package as soon as the
// returned packages are removed.
func (b *batch) removers(resource string, installed []blocker) ([]blocker, error) {
	if len(installed) < 2 {
		return installed, nil
	}
	var causes []blocker
	for _, other := range installed {
		actions, err := b.askAlone(turnOn(b.turns, other.resource))
		if err != nil && !errors.As(err, new(*aptget.Error)) { // skip a package that apt cannot install alone
			return nil, err
		}
		if slices.Contains(actions, aptget.Action{Resource: resource}) {
			causes = append(causes, other)
		}
	}
	if len(causes) == 0 {
		return installed, nil
	}
	return causes, nil
}

// updateFor keeps recorded conflicts current: if A was removed for B 1.0, and B is upgraded to 2.0, A now waits for B 2.0 to go.
func (b *batch) updateFor(out *port.Turn) {
	for resource, entry := range byProducts(b.w) {
		changed := false
		for i, name := range entry.blockers() {
			e := b.tx.Effect(name)
			if e == nil || !e.To.Installed() || !entry.removedFor(name, e.From) {
				continue
			}
			t := turnOn(b.turns, name)
			isUndeclared := t != nil && len(t.Set) == 0
			getsOriginal := t != nil && t.record.found != nil && t.record.found.Version == e.To.Version
			if isUndeclared || getsOriginal {
				continue // the blocker returns to its original version, which did not conflict
			}
			entry.For[i].version, changed = e.To.Version, true
		}
		if changed {
			setByProduct(out, b.w, resource, &entry.byProduct)
		}
	}
}

// without lists the packages that are known to work without the new package p, and so will not keep p installed.
// They name p in Depends, Recommends or Suggests, but were installed while p was not. All packages that golem has
// removed are listed too, because dpkg no longer has their relations.
func (v view) without(p *dpkg.Package, restored map[string]*dpkg.Package) []string {
	mentions := func(other *dpkg.Package) bool {
		return slices.ContainsFunc(other.Mentions(), func(any []dpkg.Relation) bool { return slices.ContainsFunc(any, p.Satisfies) })
	}
	who := slices.Collect(maps.Keys(v.away()))
	for other, have := range v.db.Packages {
		if have.Installed() && v.state(other).Installed() && mentions(have) {
			who = append(who, other)
		}
	}
	for other, have := range restored {
		if mentions(have) {
			who = append(who, other)
		}
	}
	slices.Sort(who)
	return slices.Compact(who)
}

// updateOwnEntry starts or stops tracking t's package for the end-of-run cleanup. A declared package is never tracked there.
func (t *turn) updateOwnEntry(out *port.Turn) {
	if t.becomes != nil {
		setByProduct(out, t.w, t.Resource, t.becomes)
		return
	}
	isSettled := len(t.Set) > 0 || !t.want.Installed() || t.cleanup
	if journaledOf(t.w, t.Resource).isByProduct && (isSettled || t.cameBackAsDependency()) {
		setByProduct(out, t.w, t.Resource, nil)
	}
}

// brought finds the dependencies that apt had to install while undoing s, because they were removed after s ran. It
// returns a journal change for each, written as a deletion. The caller reverts these along with the changes of s, which
// creates entries that mark the packages as dependencies installed by golem.
func (r *restorer) brought(s *state.Step) []state.LedgerChange {
	if r.db == nil {
		return nil
	}
	var changes []state.LedgerChange
	for _, resource := range r.db.Installed() {
		was := r.first.State(resource)
		j := journaledOf(r.w, resource)
		isKnown := j.isByProduct || r.targets[resource] != nil || r.w.Record(s.Sort, resource) != nil
		if was.HasFiles() || isKnown {
			continue
		}
		found, before := j.original(was)
		entry := &state.Entry{Sort: s.Sort, Resource: resource, Body: host.Encode(byProduct{trace: before, Found: found})}
		changes = append(changes, state.LedgerChange{Sort: s.Sort, Resource: resource, Before: entry})
	}
	return changes
}
