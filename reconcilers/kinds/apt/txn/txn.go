// Package txn defines the values that describe one run of apt: its effect on each package, and the target states of its undo.
package txn

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
)

// A Transaction is one run of apt, which may change several packages.
type Transaction struct {
	Effects []Effect
	// ChangesHeld allows apt to change packages that are on hold.
	ChangesHeld bool
	// Open is set if the plan does not yet know the versions and dependencies to install.
	Open bool
	// Modes holds the purge mode of each removed package for which golem can search for data.
	Modes map[string]purge.Mode
	// Flags are added to the call of apt that installs the packages.
	Flags []string
}

var (
	_ port.Sight         = (*Transaction)(nil)
	_ port.Parted        = (*Transaction)(nil)
	_ port.Fingerprinter = (*Transaction)(nil)
)

// An Effect is a transaction's change to one package. The journal stores it.
type Effect struct {
	Resource string     `json:"resource"`
	From     dpkg.State `json:"from"`
	To       dpkg.State `json:"to"`
	// Purge reports that the package's configuration is removed, too.
	Purge bool `json:"purge,omitempty"`
	// PurgesFound is set for the purge of a package that golem did not install. The journal keeps everything that it deletes.
	PurgesFound bool `json:"purges_found,omitempty"`
	// RestoresFound is set if golem restores the files of such a purge, but does not install the package.
	RestoresFound bool `json:"restores_found,omitempty"`
	// Deb is the journal's copy of the .deb file to install. It is set if a glyph names that file, or if no apt repository
	// has that version.
	Deb *Deb `json:"deb,omitempty"`
	// Back is the journal's copy of the old version's .deb file, which an undo reinstalls.
	Back *Deb `json:"back,omitempty"`
	// Files are the package's conffiles before the transaction. After are the files that golem writes or deletes afterwards.
	Files []replace.PathNode `json:"files,omitempty"`
	After []replace.PathNode `json:"after,omitempty"`
	// Unmade is the purge mode that an undo uses to remove a newly installed package.
	Unmade purge.Mode `json:"unmade,omitempty"`
	// Units are the package's systemd units that are running before its removal.
	Units []string `json:"units,omitempty"`
	// Services are the package's units that are running before it gets another version.
	Services []string `json:"services,omitempty"`
	// Migrates is set if the newer of the two versions may migrate the package's data.
	Migrates bool `json:"migrates,omitempty"`
	// Own is set if golem requested this change, and unset for a side effect like a dependency.
	Own bool `json:"own,omitempty"`
	// Asked is the purge mode of the glyphs for which the package is installed.
	Asked purge.Mode `json:"asked,omitempty"`

	// Judged is set if golem searches for the package's user data, which may cancel a purge. It searches again after
	// stopping the package's services.
	Judged bool `json:"-"`
}

// A Deb is a .deb file stored in the journal. golem stores every version that it replaces or removes, because the
// archive may drop it.
type Deb struct {
	Blob string `json:"blob"`
	Arch string `json:"arch"`
	// File is the path of a .deb file that a step rebuilt from the installed package. It is used instead of Blob.
	File string `json:"-"`
}

// A Target is the state to which an undo restores one package.
type Target struct {
	dpkg.State
	// Back is the journal's copy of the .deb file of the version to restore.
	Back *Deb
	// Purge is the mode with which the undo removes a newly installed package. It may differ from Asked, the mode that
	// the glyphs declared: a package that has no data yet can be purged by default.
	Purge, Asked purge.Mode
	// GivenUp is set if the undo skips the package, because another package needs it or its old version is unavailable.
	GivenUp bool
}

// KindName is the kind of the glyphs that declare packages.
const KindName = "apt"

// KeyOf returns the key of a glyph that names a package.
func KeyOf(resource string) scrolls.Key {
	return scrolls.MakeKey(KindName, strings.SplitN(resource, ":", 2)...)
}

// Stays reports whether the effect is the upgrade of a dependency, which an undo normally does not revert.
func (e Effect) Stays() bool { return !e.Own && e.From.Installed() && e.To.Installed() }

// Arrives reports whether the effect installs a package that had neither files nor configuration on the host.
func (e Effect) Arrives() bool { return e.From.Status == dpkg.NotInstalled && e.To.Installed() }

// Leaves reports whether the effect removes an installed package.
func (e Effect) Leaves() bool { return e.From.Installed() && !e.To.Installed() }

// NeedsOldDeb reports whether undoing the effect reinstalls the old version, and so needs its .deb file.
func (e Effect) NeedsOldDeb() bool { return e.From.Installed() && !e.Stays() }

// ReplacesFiles reports whether the effect removes an installed package or changes its version.
func (e Effect) ReplacesFiles() bool {
	return e.From.Installed() && (!e.To.Installed() || e.To.Version != e.From.Version)
}

// Upgrades reports whether the effect gives an installed package a newer version. A plan may not know that version yet.
func (e Effect) Upgrades() bool {
	isNewer := e.To.Version == "" || dpkg.CompareVersions(e.To.Version, e.From.Version) > 0
	return e.From.Installed() && e.To.Installed() && isNewer
}

// Downgrades reports whether the effect gives an installed package an older version.
func (e Effect) Downgrades() bool { return e.ReplacesFiles() && e.To.Installed() && !e.Upgrades() }

// IsLeftover reports whether the effect only cleans up after a package that dpkg no longer lists.
func (e Effect) IsLeftover() bool {
	return e.From.Status == dpkg.NotInstalled && e.To.Status == dpkg.NotInstalled
}

// Orphans returns the conffiles that golem deletes itself, because dpkg no longer lists their package.
func (e Effect) Orphans() (paths []string) {
	if e.IsLeftover() {
		for _, f := range e.After {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

// Spare changes a purge into a removal, and reports whether it was a purge.
func (e *Effect) Spare() bool {
	if !e.Purge {
		return false
	}
	e.Purge, e.To = false, e.From
	if e.From.Installed() {
		e.To = dpkg.RemovedState(e.From.Version)
	}
	return true
}

// same reports whether two package changes are equivalent, so that a user who approved one has approved the other.
func (e Effect) same(o Effect) bool {
	sameStart := e.Resource == o.Resource && e.From.Version == o.From.Version && e.From.Status == o.From.Status
	sameEnd := e.To.Version == o.To.Version && e.To.Status == o.To.Status && e.Purge == o.Purge
	dependsOnData := e.Judged && o.Judged
	return sameStart && (sameEnd || dependsOnData)
}

// Same implements port.Sight.
func (tx *Transaction) Same(other any) bool {
	was, ok := other.(*Transaction)
	return !ok || slices.EqualFunc(tx.Effects, was.Effects, Effect.same)
}

// Print returns the transaction's fingerprint for a saved plan.
func (tx *Transaction) Print() string {
	var effects []Effect
	for _, e := range tx.Effects {
		e.From.Triple, e.To.Triple = "", ""
		effects = append(effects, Effect{Resource: e.Resource, From: e.From, To: e.To, Purge: e.Purge})
	}
	return string(host.Encode(effects))
}

// Among reports whether the transactions that the plan showed to the user cover tx. For each package in tx, one of them
// must have the same end state; the starting state may differ. It implements port.Parted.
func (tx *Transaction) Among(shown []any) bool {
	return !slices.ContainsFunc(tx.Effects, func(e Effect) bool {
		return !slices.ContainsFunc(shown, func(other any) bool {
			o, ok := other.(*Transaction)
			return ok && slices.ContainsFunc(o.Effects, func(was Effect) bool {
				was.From = e.From
				return e.same(was)
			})
		})
	})
}

// Resources lists the packages of the transaction.
func (tx *Transaction) Resources() []string {
	all := make([]string, len(tx.Effects))
	for i, e := range tx.Effects {
		all[i] = e.Resource
	}
	return all
}

// Effect returns the transaction's effect on a package, or nil.
func (tx *Transaction) Effect(resource string) *Effect {
	for i := range tx.Effects {
		if tx.Effects[i].Resource == resource {
			return &tx.Effects[i]
		}
	}
	return nil
}

// Bringers maps each package that the transaction installed to the declared packages that pulled it in. db is the state
// after the transaction.
func (tx *Transaction) Bringers(db *dpkg.Database) map[string][]string {
	wants := func(p *dpkg.Package) [][]dpkg.Relation { return slices.Concat(p.Depends, p.Recommends) }
	isChanged := func(_, other string, _ dpkg.Relation) bool { return tx.Effect(other) != nil }
	graph, bringers := dpkg.NewGraph(db.Packages), map[string][]string{}
	for _, e := range tx.Effects {
		if !e.Own || !e.To.Installed() {
			continue
		}
		for other := range graph.Reach([]string{e.Resource}, wants, isChanged) {
			bringers[other] = append(bringers[other], e.Resource)
		}
	}
	return bringers
}

// DropIdle removes the effects that became no-ops when Spare cancelled their purge.
func (tx *Transaction) DropIdle() {
	tx.Effects = slices.DeleteFunc(tx.Effects, func(e Effect) bool { return e.Judged && e.From.Equal(e.To) && !e.IsLeftover() })
}

// UnitsOf lists the units of removed packages that were running before the removal.
func UnitsOf(effects []Effect) []string {
	var ids []string
	for _, e := range effects {
		if !e.To.Installed() {
			ids = append(ids, e.Units...)
		}
	}
	return ids
}
