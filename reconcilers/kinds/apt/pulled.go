package apt

import (
	"errors"
	"os"
	"slices"

	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/system/aptget"
)

// An undo normally keeps the dependencies that a transaction upgraded. If one of them cannot be configured, or conflicts
// with a restored version, the undo downgrades them all, because their old versions are known to work together.

// takePulledAlong makes the undo also downgrade the dependencies that apt upgraded, if a repository still has their old
// versions.
func (r *restorer) takePulledAlong() {
	for resource, was := range r.pulled {
		if r.targets[resource] == nil && r.inArchive(resource, was.Version) {
			r.targets[resource] = &txn.Target{State: was}
		}
	}
	clear(r.pulled)
	for _, t := range r.targets {
		t.GivenUp = false // packages that only the upgraded versions needed can be removed now
	}
}

// resumePulled makes the undo cover the dependencies that an interrupted attempt has already downgraded. That attempt may
// not have restored their auto/manual marks.
func (r *restorer) resumePulled() {
	for resource, was := range r.pulled {
		if is := r.state(resource); r.targets[resource] == nil && is.Installed() && is.Version == was.Version {
			r.targets[resource] = &txn.Target{State: was}
		}
	}
}

// isPulledBroken reports whether an upgraded dependency is half installed or unconfigured.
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
	if _, refused := errors.AsType[*aptget.Error](err); refused {
		return false, nil
	}
	return !slices.ContainsFunc(actions, func(a aptget.Action) bool { return tx.Effect(a.Resource) == nil }), err
}
