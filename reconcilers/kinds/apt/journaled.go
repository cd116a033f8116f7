package apt

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/state"
)

// A journaled holds everything that the journal knows about one package, decoded.
type journaled struct {
	// record is nil if no glyph declares the package, or if the record cannot be decoded. It is shared, and must not be
	// modified.
	record *record
	// byProduct describes a package that apt installed as a dependency or removed for a conflict. For any other package,
	// it is empty and isByProduct is false.
	byProduct
	isByProduct bool
	history     scripts.History
}

// A byProduct is the journal entry of a package that apt installed as a dependency, or removed for a conflict.
type byProduct struct {
	trace
	Found dpkg.State `json:"found"`
	// For lists the packages that prevent restoring this one. It is empty for a package that golem installed.
	For []blocker `json:"for,omitempty"`
	// ProgramsOf is the absent package with which golem removed this one, because this one has its programs.
	ProgramsOf string `json:"programs_of,omitempty"`
	// Purge is the purge mode of the glyphs for which the package was installed.
	Purge purge.Mode `json:"purge,omitempty"`
	// Pinned is set if the version was chosen by a glyph that has since been removed.
	Pinned bool `json:"pinned,omitempty"`
	// With lists the declared packages that pulled this one in. A package that matches APT::NeverAutoRemove is removed
	// only with the last of them.
	With []string `json:"with,omitempty"`
	// Asked lists the packages that pulled this one in and have since left the scroll, each with its last purge mode.
	Asked map[string]purge.Mode `json:"asked,omitempty"`
}

// A blocker is a package that prevents restoring another one. The journal stores it as "name=version".
type blocker struct {
	resource string
	// version is the conflicting version. It is "" if the blocker is a required dependency that is declared absent.
	version string
}

func (b blocker) isAbsent() bool { return b.version == "" }

// MarshalText implements encoding.TextMarshaler.
func (b blocker) MarshalText() ([]byte, error) { return []byte(b.resource + "=" + b.version), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (b *blocker) UnmarshalText(text []byte) error {
	b.resource, b.version, _ = strings.Cut(string(text), "=")
	return nil
}

// journaledOf returns a package's journal entries at this point of the run. It caches the decoded values.
func journaledOf(w *port.World, resource string) journaled {
	type stored struct {
		record    *state.Record
		history   *state.Entry
		byProduct string // compared by content, because Capture modifies the entry in place
		applying  bool   // a plan without root assumes that apt's writes can be logged, so an apply must not reuse its result
	}
	from := stored{record: w.Record(port.PackageSort, resource), history: w.Ledger[scripts.HistoryKey(resource)]}
	entry := w.Ledger[host.RecordKey(port.PackageSort, resource)]
	if entry != nil {
		from.byProduct = string(entry.Body)
	}
	if from == (stored{}) {
		return journaled{}
	}
	from.applying = w.Applying
	decoded := host.Remember(&w.Host.Cache, "journaled packages", func() *sync.Map { return &sync.Map{} })
	known, ok := decoded.Load(from)
	if !ok {
		j := journaled{history: scripts.HistoryOf(w, resource)}
		j.byProduct, j.isByProduct = decodeByProduct(entry)
		if from.record != nil {
			j.record, _ = decodeRecord(from.record) // readRecord reports this error when the package is planned
		}
		known, _ = decoded.LoadOrStore(from, j)
	}
	j := known.(journaled)
	j.For, j.Asked = slices.Clone(j.For), maps.Clone(j.Asked)
	return j
}

func decodeByProduct(entry *state.Entry) (b byProduct, ok bool) {
	ok = entry != nil && json.Unmarshal(entry.Body, &b) == nil
	return b, ok
}

// decodeRecord decodes the record of a package.
func decodeRecord(stored *state.Record) (*record, error) {
	rec := &record{layers: stored.Layers}
	if len(stored.After) > 0 {
		if err := json.Unmarshal(stored.After, &rec.trace); err != nil {
			return nil, fmt.Errorf("read what was left of %s: %w", stored.Resource, err)
		}
	}
	if port.IsUnknown(stored.Found) {
		return rec, nil
	}
	if err := json.Unmarshal(stored.Found, &rec.found); err != nil {
		return nil, fmt.Errorf("read what was found of %s: %w", stored.Resource, err)
	}
	return rec, nil
}

// setByProduct stores the journal entry of a package that apt changed as a side effect, along with t. A nil b deletes it.
func setByProduct(t *port.Turn, w *port.World, resource string, b *byProduct) {
	port.SetLedgerEntry(t, w, port.PackageSort, resource, b)
}

// byProductsIn returns the sorted names of the packages recorded as installed dependencies, or as removed for a conflict.
func byProductsIn(ledger map[string]*state.Entry) (resources []string) {
	for _, entry := range ledger {
		if entry != nil && entry.Sort == port.PackageSort && !strings.Contains(entry.Resource, "/") { // the other entries of a package have a suffix
			resources = append(resources, entry.Resource)
		}
	}
	slices.Sort(resources)
	return resources
}

// byProducts iterates by name over the packages that apt installed as dependencies, or removed for a conflict. The caller
// may modify their entries while iterating.
func byProducts(w *port.World) iter.Seq2[string, journaled] {
	return func(yield func(string, journaled) bool) {
		for _, resource := range byProductsIn(w.Ledger) {
			if j := journaledOf(w, resource); j.isByProduct && !yield(resource, j) {
				return
			}
		}
	}
}

// removedFor reports whether b's package was removed because it conflicts with the given package's current version.
func (b byProduct) removedFor(resource string, now dpkg.State) bool {
	return now.Installed() && slices.Contains(b.For, blocker{resource, now.Version})
}

// blockers returns the names of the packages that prevent restoring this one.
func (b byProduct) blockers() (resources []string) {
	for _, other := range b.For {
		resources = append(resources, other.resource)
	}
	return resources
}

// wasPulledIn reports whether golem installed the package as a dependency.
func (j journaled) wasPulledIn() bool { return j.isByProduct && !j.Found.Installed() }

// original returns a package's state and conffiles from before golem. If only its configuration is left because golem
// installed and then removed it, the original state is "not installed".
func (j journaled) original(now dpkg.State) (dpkg.State, trace) {
	if now.Status == dpkg.ConfigFiles && j.history.Removed {
		return dpkg.AbsentState(), trace{Before: j.history.Before}
	}
	return now, trace{}
}

// isDependency reports whether golem installed a package as a dependency, and it is still marked as automatic.
func isDependency(w *port.World, resource string, now dpkg.State) bool {
	return now.Auto && journaledOf(w, resource).wasPulledIn()
}

// isIdle reports whether golem may remove a dependency once nothing needs it.
func isIdle(w *port.World, resource string, now dpkg.State) bool {
	return isDependency(w, resource, now) && !now.Hold && !isDeclared(w, resource)
}

// isDeclared reports whether a package will be declared when the run is over.
func isDeclared(w *port.World, resource string) bool {
	return w.Needed(host.RecordKey(port.PackageSort, resource))
}
