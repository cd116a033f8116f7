package packages

import (
	"errors"
	"os"
	"slices"

	"golem/reconcilers/packages/internal/apt"
	"golem/reconcilers/packages/internal/txn"
)

// An undo leaves the upgrades that a transaction pulled in, unless it cannot end with them: one of them cannot be configured, or
// an old version cannot be installed beside them. Then they go back together, since their old versions were known to fit.

// takePulledAlong makes targets of the pulled-in upgrades whose old version an archive has.
func (r *restorer) takePulledAlong() {
	for resource, was := range r.pulled {
		if r.targets[resource] == nil && r.inArchive(resource, was.Version) {
			r.targets[resource] = &txn.Target{State: was}
		}
	}
	clear(r.pulled)
	for _, t := range r.targets {
		t.GivenUp = false // what only those upgrades needed can go now
	}
}

// resumePulled makes targets of those that have their old version. An undo that was interrupted may owe them their marks.
func (r *restorer) resumePulled() {
	for resource, was := range r.pulled {
		if is := r.state(resource); r.targets[resource] == nil && is.Installed() && is.Version == was.Version {
			r.targets[resource] = &txn.Target{State: was}
		}
	}
}

// isPulledBroken reports whether a pulled-in upgrade is half done.
func (r *restorer) isPulledBroken() bool {
	for resource := range r.pulled {
		if p := r.db.Packages[resource]; p != nil && p.Unfinished() {
			return true
		}
	}
	return false
}

// fitsPulled reports whether apt can bring the old versions of a transaction back without changing any other package.
func (r *restorer) fitsPulled(tx *txn.Transaction) (bool, error) {
	if len(r.pulled) == 0 || !slices.ContainsFunc(tx.Effects, func(e txn.Effect) bool { return e.To.Installed() }) {
		return true, nil
	}
	dir, err := r.w.Host.ScratchDir("debs")
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(dir)
	c, err := r.callFor(tx, dir)
	if err != nil {
		return false, err
	}
	actions, err := r.apt().Simulate(r.db, slices.Concat(c.flags, c.install)...)
	if _, refused := errors.AsType[*apt.Error](err); refused {
		return false, nil
	}
	return !slices.ContainsFunc(actions, func(a apt.Action) bool { return tx.Effect(a.Resource) == nil }), err
}
