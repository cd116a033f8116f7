package packages

import (
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/packages/internal/apt"
	"golem/reconcilers/swap"
)

// A transaction is what one run of apt does for the turns of a batch.
type transaction struct {
	effects []effect
	// changesHeld says that it may change packages that are on hold.
	changesHeld bool
	// open says that the plan does not know yet which version comes, and what comes with it.
	open bool
	// modes has the purge of each package that goes and whose history golem has.
	modes map[string]string
}

// An effect is what a transaction does to one package. It is recorded in the journal.
type effect struct {
	Resource string     `json:"resource"`
	From     dpkg.State `json:"from"`
	To       dpkg.State `json:"to"`
	// Purge says that the package's configuration is removed, too.
	Purge bool `json:"purge,omitempty"`
	// Deb is the journal's package file of the version in To, if no archive has it.
	Deb *deb `json:"deb,omitempty"`
	// Back is the journal's package file of the version in From, for an undo.
	Back *deb `json:"back,omitempty"`
	// Files are the package's configuration files before the transaction. After are those that
	// golem puts in place once it is done.
	Files []swap.PathNode `json:"files,omitempty"`
	After []swap.PathNode `json:"after,omitempty"`
	// Unmade is the purge with which an undo removes a package that the transaction installs;
	// "" for auto.
	Unmade string `json:"unmade,omitempty"`
	// Units are the package's units that run when it goes.
	Units []string `json:"units,omitempty"`
	// Own says that the package's own turn asked for this.
	Own bool `json:"own,omitempty"`
	// Asked is the purge of the glyphs that the package is installed for; "" for auto.
	Asked string `json:"asked,omitempty"`

	// judged reports that the package's data decides about its purge, when its services have stopped.
	judged bool
}

// stays says that an undo leaves the effect as it is: the package was upgraded for another's
// sake.
func (e effect) stays() bool { return !e.Own && e.From.Installed() && e.To.Installed() }

// same says whether two effects mean the same for a person who approved one of them.
func (e effect) same(o effect) bool {
	return e.Resource == o.Resource && e.From.Version == o.From.Version && e.From.Status == o.From.Status &&
		(e.judged && o.judged || e.To.Version == o.To.Version && e.To.Status == o.To.Status && e.Purge == o.Purge)
}

// Same implements port.Sight.
func (tx *transaction) Same(other any) bool {
	was, ok := other.(*transaction)
	return !ok || slices.EqualFunc(tx.effects, was.effects, effect.same)
}

// Print returns what a saved plan keeps of the transaction.
func (tx *transaction) Print() string {
	var effects []effect
	for _, e := range tx.effects {
		e.From.Triple, e.To.Triple = "", ""
		effects = append(effects, effect{Resource: e.Resource, From: e.From, To: e.To, Purge: e.Purge})
	}
	return string(host.Encode(effects))
}

// Among implements port.Parted: each package becomes what one of the transactions that were
// shown makes of it, whatever it is now.
func (tx *transaction) Among(shown []any) bool {
	return !slices.ContainsFunc(tx.effects, func(e effect) bool {
		return !slices.ContainsFunc(shown, func(other any) bool {
			o, ok := other.(*transaction)
			return ok && slices.ContainsFunc(o.effects, func(was effect) bool {
				was.From = e.From
				return e.same(was)
			})
		})
	})
}

// resources lists the packages of the transaction.
func (tx *transaction) resources() []string {
	all := make([]string, len(tx.effects))
	for i, e := range tx.effects {
		all[i] = e.Resource
	}
	return all
}

// effect returns what happens to a package; nil if nothing does.
func (tx *transaction) effect(resource string) *effect {
	for i := range tx.effects {
		if tx.effects[i].Resource == resource {
			return &tx.effects[i]
		}
	}
	return nil
}

// arg tells apt to do this, as "name=version", "name-" or a file. A package file of the journal
// is written to a directory.
func (v view) arg(e effect, dir string) (string, error) {
	switch {
	case !e.To.Installed():
		return e.Resource + "-", nil
	case e.Deb != nil:
		return v.writeDeb(dir, e.Resource, e.To.Version, *e.Deb)
	}
	return e.Resource + "=" + e.To.Version, nil
}

// A call is how apt is run for a transaction.
type call struct {
	flags, install []string
	// purge are the packages to purge. That takes a call of its own, unless nothing else is to be
	// done.
	purge []string
	// installs says that packages are installed, and not only removed.
	installs bool
}

// callFor returns the call for a transaction. It names every version, so that apt does just
// what was shown: recommended packages are among the effects, and need not be found anew.
func (v view) callFor(tx *transaction, dir string) (*call, error) {
	c, flags := &call{}, map[string]bool{"--no-remove": true, "--no-install-recommends": true}
	onlyPurges := true
	for _, e := range tx.effects {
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
			// check allows that for what golem brought: packages of other architectures bring some that are protected.
			flags[apt.RemoveEssential] = true
		}
		c.install = append(c.install, arg)
		onlyPurges, c.installs = onlyPurges && e.Purge, c.installs || e.To.Installed()
		if !e.To.Installed() {
			delete(flags, "--no-remove")
		} else if e.From.HasFiles() && dpkg.CompareVersions(e.To.Version, e.From.Version) < 0 {
			flags["--allow-downgrades"] = true
		} else if e.From.Status == dpkg.HalfInstalled { // after a removal that failed, apt takes the version for installed
			flags["--reinstall"] = true
		}
		if e.Deb != nil && e.From.Unfinished() { // else apt takes no package file while a dependency is missing
			flags["--fix-broken"] = true
		}
	}
	if onlyPurges {
		c.install = nil
	}
	if tx.changesHeld {
		flags[apt.ChangeHeld] = true
	}
	c.flags = slices.Sorted(maps.Keys(flags))
	return c, nil
}
