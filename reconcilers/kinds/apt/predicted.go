package apt

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
)

// changed reports whether the plan so far changes any package's installation state, version, mark or hold.
func (c *cache) changed() bool {
	for resource, s := range c.foreseen() {
		is := c.db.State(resource)
		changesVersion := is.Installed() != s.Installed() || (is.Version != s.Version && s.Installed())
		if changesVersion || is.Auto != s.Auto || is.Hold != s.Hold {
			return true
		}
	}
	return false
}

// predictedOptions writes the predicted dpkg status and apt marks to dir. It returns the options that make apt read
// them, and a hash of both files. Both results are empty if no change is planned.
func (v view) predictedOptions(dir string) (options []string, hash string, err error) {
	if !v.changed() {
		return nil, "", nil
	}
	status, err := v.db.StatusAfter(v.w.Host, v.foreseen(), v.stanza)
	if err != nil {
		return nil, "", err
	}
	marks := v.db.MarksAfter(v.foreseen())
	options = []string{"-o", "Dir::Cache::pkgcache="} // apt's binary cache describes the real status
	for _, part := range [][2]string{{"status", status}, {"extended_states", marks}} {
		file := filepath.Join(dir, part[0])
		if err := os.WriteFile(file, []byte(part[1]), 0o644); err != nil {
			return nil, "", fmt.Errorf("write out what the run leaves: %w", err)
		}
		options = append(options, "-o", "Dir::State::"+part[0]+"="+file)
	}
	return options, host.FileNode([]byte(status + "\x00" + marks)).Hash, nil
}

// stanza returns the control fields of a version that is not installed, from the journal's
// package file or from apt's lists.
func (v view) stanza(resource, version string) (string, error) {
	kept := v.debs[resource]
	if d, ok := journaledOf(v.w, resource).Debs[version]; ok && kept == nil {
		kept = &d
	}
	if kept == nil {
		return v.apt().Show(v.db, resource+"="+version)
	}
	dir, err := v.w.Host.ScratchDir("debs")
	if err != nil {
		return "", fmt.Errorf("write out %s: %w", resource, err)
	}
	defer os.RemoveAll(dir)
	file, err := v.writeDeb(dir, resource, version, *kept)
	if err != nil {
		return "", err
	}
	d, err := dpkg.ReadDeb(file)
	if err != nil {
		return "", err
	}
	return d.Control, nil
}

// load returns the metadata of an available version, with its state set to installed.
func (v view) load(resource, version string) (*dpkg.Package, error) {
	stanza, err := v.stanza(resource, version)
	if err != nil {
		return nil, err
	}
	p := dpkg.ParsePackage(stanza)
	p.State = dpkg.InstalledState(version)
	return p, nil
}

// packages returns all packages that will be installed after the changes planned so far, plus the given versions.
func (v view) packages(arriving map[string]string) (map[string]*dpkg.Package, error) {
	predicted := v.foreseen()
	there := map[string]*dpkg.Package{}
	for resource, p := range v.db.Packages {
		s, isPredicted := predicted[resource]
		keepsVersion := !isPredicted || (s.Installed() && s.Version == p.Version)
		if p.Installed() && keepsVersion {
			there[resource] = p
		}
	}
	var err error
	for _, resource := range slices.Sorted(maps.Keys(predicted)) {
		if s := predicted[resource]; s.Installed() && there[resource] == nil {
			if there[resource], err = v.load(resource, s.Version); err != nil {
				return nil, err
			}
		}
	}
	for _, resource := range slices.Sorted(maps.Keys(arriving)) {
		if there[resource], err = v.load(resource, arriving[resource]); err != nil {
			return nil, err
		}
	}
	return there, nil
}

// conflictsWithEarlier returns the key of the earlier glyph whose transaction makes t uninstallable, or "".
func (b *batch) conflictsWithEarlier(t *turn) scrolls.Key {
	for n := range len(b.touched) + 1 {
		early := *b
		early.cache = b.until(n)
		if _, err := early.ask([]*turn{t}); err == nil {
			continue
		}
		if n == 0 {
			return ""
		}
		return b.askedBy[b.touched[n-1]]
	}
	return ""
}

// until returns a copy of c that keeps the predicted states of only the first n packages that the plan changes.
func (c *cache) until(n int) *cache {
	early := &cache{db: c.db, predicted: maps.Clone(c.predicted), debs: c.debs, askedBy: c.askedBy, declared: c.declared, touched: c.touched[:n], open: c.open}
	for _, resource := range c.touched[n:] {
		delete(early.predicted, resource)
	}
	return early
}

// foreseen returns the predicted package states for apt's simulation. It omits packages whose resolution is deferred.
func (c *cache) foreseen() map[string]dpkg.State {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := maps.Clone(c.predicted)
	maps.DeleteFunc(all, func(resource string, _ dpkg.State) bool { return c.open[resource] })
	return all
}

// foreseeCommandUndo predicts the package's hold and status after the undo of a captured command, like `apt-mark hold`,
// that comes earlier in the plan. It predicts no other version, which apt's archives may lack.
func (t *turn) foreseeCommandUndo(w *port.World) {
	status, isRestored := changeset.PlannedText(w, dpkg.StatusFile)
	if _, isPredicted := t.foreseen()[t.Resource]; !isRestored || isPredicted {
		return
	}
	restored := dpkg.ParseEntries(t.db.Native, status).Package(t.Resource).State
	if restored.Installed() && restored.Version == t.now.Version {
		restored.Auto = t.now.Auto
		t.predict(t.Resource, restored)
	}
}
