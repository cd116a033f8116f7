package apt

import (
	"maps"
	"slices"

	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
)

// arg returns the apt-get argument for one package: "name=version", "name-" or a file name. It extracts a .deb file from
// the journal into dir if needed.
func (v view) arg(e txn.Effect, dir string) (string, error) {
	switch {
	case !e.To.Installed():
		return e.Resource + "-", nil
	case e.Deb != nil:
		return v.writeDeb(dir, e.Resource, e.To.Version, *e.Deb)
	}
	return pinnedName(e), nil
}

// A call holds the apt-get arguments for a transaction.
type call struct {
	flags, install []string
	// remove lists the packages to remove. They are also among the arguments of `apt-get install`, as "name-".
	remove []string
	// purge lists the packages to purge. They need a separate run of apt-get.
	purge []string
	// installs is set if the call installs at least one package.
	installs bool
}

// callFor returns the apt-get arguments for a transaction. It pins every version, so that apt follows the plan exactly.
// The transaction already lists the recommended packages, so apt must not add any.
func (v view) callFor(tx *txn.Transaction, dir string) (*call, error) {
	c, flags := &call{}, map[string]bool{aptget.NoRemove: true, aptget.NoRecommends: true}
	onlyPurges := true
	for _, e := range tx.Effects {
		if e.Purge {
			c.purge = append(c.purge, e.Resource)
		}
		if !e.From.Installed() && !e.To.Installed() {
			continue
		}
		arg, err := v.arg(e, dir)
		if err != nil {
			return nil, err
		}
		if p := v.db.Packages[e.Resource]; !e.To.Installed() && p != nil && p.Essential {
			// Allow removing an essential package that golem installed as a dependency, as happens for a foreign architecture.
			flags[aptget.RemoveEssential] = true
		}
		c.install = append(c.install, arg)
		onlyPurges, c.installs = onlyPurges && e.Purge, c.installs || e.To.Installed()
		if !e.To.Installed() {
			delete(flags, aptget.NoRemove)
			c.remove = append(c.remove, e.Resource)
		} else if e.From.HasFiles() && dpkg.CompareVersions(e.To.Version, e.From.Version) < 0 {
			flags["--allow-downgrades"] = true
		} else if e.From.Status == dpkg.HalfInstalled { // after a failed removal, apt considers the version installed
			flags["--reinstall"] = true
		}
		if e.Deb != nil && e.From.Unfinished() { // otherwise apt rejects a .deb file while a dependency is missing
			flags["--fix-broken"] = true
		}
	}
	if onlyPurges {
		c.install = nil
	}
	if tx.ChangesHeld {
		flags[aptget.ChangeHeld] = true
	}
	c.flags = slices.Sorted(maps.Keys(flags))
	return c, nil
}
