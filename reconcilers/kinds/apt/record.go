package apt

import (
	"iter"
	"slices"

	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/state"
)

// A trace is the undo information that the journal stores for a changed package.
type trace struct {
	// Left is the state in which golem last left the package.
	Left dpkg.State `json:"left"`
	// HoldsVersion is set if golem holds the package without the argument hold; see mustHoldVersion.
	HoldsVersion bool `json:"holds_version,omitempty"`
	// Followed overrides the version to restore, after a preexisting package was upgraded or removed outside golem.
	Followed string `json:"followed,omitempty"`
	// Debs are package files of versions that golem replaced, by version.
	Debs map[string]txn.Deb `json:"debs,omitempty"`
	// Before holds the package's conffiles from before golem's first apt transaction on it. It is nil if there was no
	// transaction.
	Before []replace.PathNode `json:"before,omitempty"`
	// Shipped has the MD5 sum of each configuration file of the version that golem installed last, if the package was not
	// there before.
	Shipped map[string]string `json:"shipped,omitempty"`
	// Without lists the packages whose Recommends or Suggests do not keep this package installed, because they were on
	// the host before it. It includes every package that golem had removed when it installed this one.
	Without []string `json:"without,omitempty"`
	// Accounts lists the users and groups that the installation scripts created, like "user www".
	Accounts []string `json:"accounts,omitempty"`
}

// A record is the journal's record of a package, decoded.
type record struct {
	trace
	found  *dpkg.State // the state before golem first managed the package; nil if not known
	layers []state.Layer
	// inherited is set if golem had installed or removed the package as a side effect before a glyph declared it.
	inherited bool
	// pinned is set if the installed version was pinned by a glyph that has since been removed.
	pinned bool
}

// readRecord decodes a package's journal record, or creates one. In a new record, the state to restore is the current
// one, or the state from before golem installed or removed the package as a side effect.
func readRecord(w *port.World, r port.Request, now dpkg.State) (*record, error) {
	j := journaledOf(w, r.Resource)
	switch {
	case r.Record == nil && j.isByProduct:
		return &record{trace: j.trace, found: &j.Found, inherited: true, pinned: j.Pinned}, nil
	case r.Record == nil:
		found, before := j.original(now)
		return &record{trace: before, found: &found}, nil
	}
	rec, err := decodeRecord(r.Record)
	if err == nil && rec.Followed != "" && rec.wasInstalled() {
		rec.found.Version = rec.Followed
	}
	removedForAnother := j.Found.Installed() && !now.Installed() // golem already removed it for a conflict
	if err == nil && removedForAnother && slices.ContainsFunc(r.Set, isAbsent) {
		rec.inherited = true
	}
	return rec, err
}

// wasInstalled reports whether the package is known to have been installed before golem.
func (r *record) wasInstalled() bool { return r.found != nil && r.found.Installed() }

// changed reports whether golem ever changed the package for one of its glyphs.
func (r *record) changed() bool {
	return slices.ContainsFunc(r.layers, func(l state.Layer) bool { return l.Changed })
}

// FilesBefore returns, for each package that golem installed, its configuration files as they
// were before that.
func FilesBefore(w *port.World) iter.Seq2[string, []replace.PathNode] {
	return func(yield func(string, []replace.PathNode) bool) {
		for _, r := range w.RecordsOf(port.PackageSort) {
			rec := journaledOf(w, r.Resource).record
			installedByGolem := rec != nil && !rec.wasInstalled()
			if installedByGolem && !yield(r.Resource, rec.Before) {
				return
			}
		}
		for resource, b := range byProducts(w) {
			if !b.Found.Installed() && !yield(resource, b.Before) {
				return
			}
		}
	}
}
