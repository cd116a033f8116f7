package packages

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/state"
)

// A trace is what the journal keeps of a package that golem changed.
type trace struct {
	// Left is the state that golem left it in.
	Left dpkg.State `json:"left"`
	// Debs are package files of versions that golem replaced, by version.
	Debs map[string]deb `json:"debs,omitempty"`
	// Before are the package's configuration files as they were before golem first had apt
	// change it; nil if it never did.
	Before []swap.PathNode `json:"before,omitempty"`
	// Shipped has the MD5 sum of each configuration file of the version that golem installed last, if the package was not
	// there before.
	Shipped map[string]string `json:"shipped,omitempty"`
	// Without names the packages that recommend or suggest this one, and were there without it
	// before golem installed it; also all that golem had removed by then.
	Without []string `json:"without,omitempty"`
	// Accounts are the users and groups, as "user www", that scripts made when golem had apt
	// install the package.
	Accounts []string `json:"accounts,omitempty"`
}

// A record is the journal's record of a package, decoded.
type record struct {
	trace
	found  *dpkg.State // before golem's first step; nil if not known
	layers []state.Layer
	// inherited says that golem had installed the package before for another's sake.
	inherited bool
	// pinned says that it is inherited in a version that an earlier glyph chose.
	pinned bool
}

// readRecord decodes the record of a package. Without one, the package is found as it is now;
// but if golem changed it for another's sake, it is found as it was before that.
func readRecord(w *port.World, r port.Request, now dpkg.State) (*record, error) {
	rec := &record{}
	if r.Record == nil {
		found, before := originalOf(w, r.Resource, now)
		rec.found, rec.trace = &found, before
		if b, ok := byProductOf(w, r.Resource); ok {
			rec.inherited, rec.pinned, rec.found, rec.trace = true, b.Pinned, &b.Found, b.trace
		}
		return rec, nil
	}
	rec.layers = r.Record.Layers
	if b, ok := byProductOf(w, r.Resource); ok && b.Found.Installed() && !now.Installed() && slices.ContainsFunc(r.Set, isAbsent) {
		rec.inherited = true // an earlier turn removed it for another package
	}
	if len(r.Record.After) > 0 {
		if err := json.Unmarshal(r.Record.After, &rec.trace); err != nil {
			return nil, fmt.Errorf("read what was left of %s: %w", r.Resource, err)
		}
	}
	if port.IsUnknown(r.Record.Found) {
		return rec, nil
	}
	rec.found = &dpkg.State{}
	if err := json.Unmarshal(r.Record.Found, rec.found); err != nil {
		return nil, fmt.Errorf("read what was found of %s: %w", r.Resource, err)
	}
	return rec, nil
}

// changed says whether golem ever changed the package for one of its glyphs.
func (r *record) changed() bool {
	return slices.ContainsFunc(r.layers, func(l state.Layer) bool { return l.Changed })
}

// A byProduct is the ledger's entry about a package that a transaction installed or removed
// for another's sake.
type byProduct struct {
	trace
	Found dpkg.State `json:"found"`
	// For names, as "name=version", the packages that this one was removed for. It is empty for a
	// package that was installed. Without a version, it names one that is declared absent, and that this one needs.
	For []string `json:"for,omitempty"`
	// Purge is the purge of the glyphs that it was installed for; "" for auto.
	Purge string `json:"purge,omitempty"`
	// Pinned says that its version was chosen by a glyph that is gone.
	Pinned bool `json:"pinned,omitempty"`
	// With names the declared packages that brought this one. What apt never removes by itself goes with the last of them.
	With []string `json:"with,omitempty"`
	// Asked has the purge with which each of the packages that pulled this one in was undeclared.
	Asked map[string]string `json:"asked,omitempty"`
}

// byProductOf reads the ledger's entry about a package, if there is one.
func byProductOf(w *port.World, resource string) (byProduct, bool) {
	entry := w.Ledger[host.RecordKey(port.PackageSort, resource)]
	var b byProduct
	if entry == nil || json.Unmarshal(entry.Body, &b) != nil {
		return b, false
	}
	return b, true
}

// setByProduct changes the ledger's entry about a package, as a part of a turn. nil removes it.
func setByProduct(t *port.Turn, w *port.World, resource string, b *byProduct) {
	port.SetLedgerEntry(t, w, port.PackageSort, resource, b)
}

// byProducts lists the ledger's entries about packages, in order. The ledger may change
// meanwhile.
func byProducts(w *port.World) iter.Seq2[string, byProduct] {
	return func(yield func(string, byProduct) bool) {
		for _, key := range slices.Sorted(maps.Keys(w.Ledger)) {
			if entry := w.Ledger[key]; entry != nil && entry.Sort == port.PackageSort && !strings.HasSuffix(entry.Resource, historySuffix) {
				if b, ok := byProductOf(w, entry.Resource); ok && !yield(entry.Resource, b) {
					return
				}
			}
		}
	}
}

// removedFor says whether the package was removed for another one, in the state that this has
// now.
func (b byProduct) removedFor(resource string, now dpkg.State) bool {
	return now.Installed() && slices.Contains(b.For, resource+"="+now.Version)
}

// names returns the packages that this one was removed for.
func (b byProduct) names() []string {
	var names []string
	for _, pinned := range b.For {
		name, _, _ := strings.Cut(pinned, "=")
		names = append(names, name)
	}
	return names
}

// isDependency says whether golem installed a package for another's sake, and nobody has marked
// it as installed by hand since.
func isDependency(w *port.World, resource string, now dpkg.State) bool {
	b, ok := byProductOf(w, resource)
	return ok && !b.Found.Installed() && now.Auto
}

// isIdle says whether golem may remove a dependency once nothing needs it.
func isIdle(w *port.World, resource string, now dpkg.State) bool {
	return isDependency(w, resource, now) && !now.Hold && !isDeclared(w, resource)
}

// isDeclared says whether a package will be declared when the run is over.
func isDeclared(w *port.World, resource string) bool {
	return w.Needed(host.RecordKey(port.PackageSort, resource))
}

// FilesBefore returns, for each package that golem installed, its configuration files as they
// were before that.
func FilesBefore(w *port.World) iter.Seq2[string, []swap.PathNode] {
	return func(yield func(string, []swap.PathNode) bool) {
		for _, r := range w.RecordsOf(port.PackageSort) {
			var found dpkg.State
			var left trace
			if json.Unmarshal(r.Found, &found) == nil && json.Unmarshal(r.After, &left) == nil &&
				!found.Installed() && !yield(r.Resource, left.Before) {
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
