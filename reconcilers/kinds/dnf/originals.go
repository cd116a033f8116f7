package dnf

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/system/rpm"
)

// An original is the ledger's entry for a package that a glyph means or that golem has changed, for a key that it imported,
// or for a module stream that it enabled.
type original struct {
	Found snapshot `json:"found"`
	// Left is the result of golem's last change.
	Left versions `json:"left,omitempty"`
	// By has the resources of the glyphs that mean the package. Without any, golem restores Found as soon as it can.
	By []string `json:"by,omitempty"`
	// HeldBy names the package that has kept golem from restoring Found, if there is one. For a lock, it is a settingsMark.
	HeldBy string `json:"held_by,omitempty"`
	// CameWith names the packages from before golem whose repair has installed this one. Their removal by hand may have taken it along.
	CameWith []string `json:"came_with,omitempty"`
	// FirstVersion is the version from before golem, once another one has taken its place in Found.
	FirstVersion string `json:"first_version,omitempty"`
	// Successor names a package that meets HeldBy's need, too. The transaction that installs it restores Found.
	Successor string `json:"successor,omitempty"`
	// Repository is the source of Left, if golem installed that.
	Repository string      `json:"repository,omitempty"`
	Key        *libdnf.Key `json:"key,omitempty"`
	Stream     *stream     `json:"stream,omitempty"`
}

// isChanged reports whether golem has left other versions than it found.
func (o *original) isChanged() bool { return !o.Left.same(o.Found.Packages) }

// isNew reports whether golem has installed the package.
func (o *original) isNew() bool { return len(o.Found.Packages) == 0 && len(o.Left) > 0 }

// replaceFound makes other versions the original. They get the original's reasons.
func (o *original) replaceFound(with versions) {
	o.FirstVersion = cmp.Or(o.FirstVersion, o.Found.Packages.text())
	o.Found = snapshot{Packages: with.bare().withReasonsOf(o.Found.Packages)}
}

// originals is a working copy of the ledger's entries. An entry is nil once it is deleted.
type originals struct {
	w       *port.World
	entries map[string]*original
}

func newOriginals(w *port.World) *originals { return &originals{w, map[string]*original{}} }

// get returns an entry that the caller may change, or nil.
func (all *originals) get(name string) (*original, error) {
	o, isRead := all.entries[name]
	if entry := all.w.Ledger[host.RecordKey(Sort, name)]; !isRead && entry != nil {
		o = &original{}
		if err := json.Unmarshal(entry.Body, o); err != nil {
			return nil, fmt.Errorf("read the original of the package %s: %w", name, err)
		}
		all.entries[name] = o
	}
	return o, nil
}

// readOriginals returns a copy of all entries.
func readOriginals(w *port.World) (*originals, error) {
	all := newOriginals(w)
	for _, entry := range w.Ledger {
		if entry.Sort == Sort {
			if _, err := all.get(entry.Resource); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// packages returns the names of the entries for packages, sorted.
func (all *originals) packages() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all.entries)), func(name string) bool {
		o := all.entries[name]
		return o == nil || o.Key != nil || o.Stream != nil
	})
}

// track returns a name's entry. If somebody else has given the package another version, that becomes its original.
func (all *originals) track(name string, now versions) *original {
	o, now := all.entries[name], now.bare()
	if o == nil {
		o = &original{Found: snapshot{Packages: now}, Left: now}
		all.entries[name] = o
		return o
	}
	hasOtherVersion := len(now) > 0 && len(o.Left) > 0 && !now.same(o.Left)
	if hasOtherVersion && !o.isNew() {
		o.replaceFound(now)
		o.Left = now.withReasonsOf(o.Left)
	}
	return o
}

// record notes that golem changes a package.
func (all *originals) record(name string, from, to versions) {
	o := all.track(name, from)
	if wasRemovedByHand := len(from) == 0 && len(o.Left) > 0; wasRemovedByHand && !o.isChanged() {
		o.replaceFound(to)
	}
	if o.Left = to.bare(); len(to.without(from)) > 0 {
		o.Repository = to.without(from)[0].Repository
	}
}

// recordInstallation notes all changes between two databases, and returns their names.
func (all *originals) recordInstallation(before, after database) []string {
	changed := before.changedNames(after)
	var repaired []string
	for _, name := range changed {
		o := all.entries[name]
		wasRemovedByHand := o != nil && len(o.Left) > 0 && len(before.packages[name]) == 0
		if wasRemovedByHand && !o.isNew() {
			repaired = append(repaired, name)
		}
	}
	for _, name := range changed {
		isUnknown := all.entries[name] == nil && len(before.packages[name]) == 0
		if all.record(name, before.packages[name], after.packages[name]); isUnknown {
			all.entries[name].CameWith = repaired
		}
	}
	return changed
}

// claim notes that a glyph means a package, and no other one.
func (all *originals) claim(resource, name string, now versions) {
	all.release(resource)
	o := all.track(name, now)
	o.By, o.HeldBy = lists.Union(o.By, []string{resource}), ""
}

// release notes that a glyph no longer means its package.
func (all *originals) release(resource string) {
	for _, o := range all.entries {
		if o != nil && slices.Contains(o.By, resource) {
			o.By = lists.Without(o.By, []string{resource})
		}
	}
}

// claimedBy returns the package that a glyph means, or "".
func (all *originals) claimedBy(resource string) string {
	for _, name := range all.packages() {
		if slices.Contains(all.entries[name].By, resource) {
			return name
		}
	}
	return ""
}

// keptFiles returns the original packages whose files are in the journal.
func (all *originals) keptFiles() (kept versions) {
	for _, name := range all.packages() {
		kept = append(kept, all.entries[name].Found.Packages.where(func(p libdnf.Package) bool { return p.Blob != "" })...)
	}
	return kept
}

func keyEntry(k libdnf.Key) string { return rpm.KeyName + "-" + k.ID }

// unusedKeys returns the keys that golem imported, and from whose repositories no package of golem's is left.
func (all *originals) unusedKeys() (unused []libdnf.Key) {
	var used []string
	for _, name := range all.packages() {
		if o := all.entries[name]; o.isChanged() && len(o.Left) > 0 {
			used = append(used, o.Repository)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all.entries)) {
		if o := all.entries[name]; o != nil && o.Key != nil && len(lists.Without(o.Key.Repositories, used)) == len(o.Key.Repositories) {
			unused = append(unused, *o.Key)
		}
	}
	return unused
}

// dropRestored forgets the saved files of each package that is as it was found, and its entry unless a glyph means it.
func (all *originals) dropRestored() {
	for _, name := range all.packages() {
		o := all.entries[name]
		if !o.isChanged() {
			o.Found = snapshot{Packages: o.Found.Packages.bare()}
		}
		if len(o.By) == 0 && o.Left.sameWithReasons(o.Found.Packages) {
			all.entries[name] = nil
		}
	}
}

// complete adds the files that Capture has saved for a change. It leaves out the paths that a glyph manages, because that
// glyph has their originals.
func (all *originals) complete(c *survey) error {
	o, err := all.get(c.Name)
	if o == nil || !o.isChanged() {
		return err
	}
	o.Found.Packages = o.Found.Packages.edited(func(p *libdnf.Package) {
		if saved := c.From.Packages.find(*p); saved != nil && p.Blob == "" {
			p.Blob, p.WasHidden = saved.Blob, saved.WasHidden
		}
	})
	leavesOriginal := c.From.Packages.same(o.Found.Packages) && o.Found.Files == nil
	if leavesOriginal || (len(c.From.Units) > 0 && !o.isNew()) {
		o.Found.Units = c.From.Units
	}
	if leavesOriginal && o.Found.Dirs == nil {
		o.Found.Dirs = c.From.Dirs
	}
	for _, u := range c.From.OwnUnits {
		if _, isListed := o.Found.ownUnit(u.ID); !isListed {
			o.Found.OwnUnits = append(o.Found.OwnUnits, u)
		}
	}
	// While the package is removed, a missing path says nothing about the original.
	isRemoved := len(o.Found.Packages) > 0 && len(c.From.Packages) == 0
	for _, f := range c.From.Files {
		isListed := slices.ContainsFunc(o.Found.Files, func(had replace.PathNode) bool { return had.Path == f.Path })
		isNewConfiguration := f.Node.Type == host.Absent && host.Beneath(f.Path, "/etc")
		isNewPath := !isRemoved && (isNewConfiguration || slices.Contains(c.taken, f.Path))
		isMissingFromOriginal := !isListed && (leavesOriginal || isNewPath)
		if isMissingFromOriginal && (f.Node.Type == host.Dir || !isManaged(all.w, f.Path)) {
			o.Found.Files = append(o.Found.Files, f)
		}
	}
	return nil
}

// commit adds the changed entries to a turn's step.
func (all *originals) commit(out *port.Turn) {
	for _, name := range slices.Sorted(maps.Keys(all.entries)) {
		o, was := all.entries[name], all.w.Ledger[host.RecordKey(Sort, name)]
		if o == nil || was == nil || !bytes.Equal(was.Body, host.Encode(o)) {
			port.SetLedgerEntry(out, all.w, Sort, name, o)
		}
	}
}
