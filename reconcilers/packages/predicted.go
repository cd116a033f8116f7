package packages

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/scrolls"
)

const dpkgStatus = "/var/lib/dpkg/status"

// changed says whether the turns so far change what apt looks at.
func (c *cache) changed() bool {
	for resource, s := range c.foreseen() {
		is := c.db.state(resource)
		if is.Installed() != s.Installed() || is.Version != s.Version && s.Installed() || is.Auto != s.Auto || is.Hold != s.Hold {
			return true
		}
	}
	return false
}

// predictedOptions writes dpkg's status and apt's marks, as they will be after the turns so far,
// to a directory. It returns the options that have apt read them there, and a hash of both. It returns
// neither if the host is so already.
func (v view) predictedOptions(dir string) (options []string, hash string, err error) {
	if !v.changed() {
		return nil, "", nil
	}
	status, err := v.predictedStatus()
	if err != nil {
		return nil, "", err
	}
	marks := v.predictedMarks()
	options = []string{"-o", "Dir::Cache::pkgcache="} // apt's cache is about the host as it is now
	for _, part := range [][2]string{{"status", status}, {"extended_states", marks}} {
		file := filepath.Join(dir, part[0])
		if err := os.WriteFile(file, []byte(part[1]), 0o644); err != nil {
			return nil, "", fmt.Errorf("write out what the run leaves: %w", err)
		}
		options = append(options, "-o", "Dir::State::"+part[0]+"="+file)
	}
	return options, host.FileNode([]byte(status + "\x00" + marks)).Hash, nil
}

// predictedStatus returns dpkg's status file as it will be after the turns so far.
func (v view) predictedStatus() (string, error) {
	text, err := readFile(v.w.Host, dpkgStatus)
	if err != nil {
		return "", err
	}
	rest := v.foreseen()
	var out strings.Builder
	for _, stanza := range strings.Split(text, "\n\n") {
		field := stanzaFields(stanza)
		resource := v.db.Resource(field["Package"], field["Architecture"])
		s, changed := rest[resource]
		switch {
		case !changed:
			out.WriteString(strings.TrimRight(stanza, "\n") + "\n\n")
		case s.Installed() && s.Version == field["Version"]:
			out.WriteString(asInstalled(stanza, s))
			delete(rest, resource)
		}
	}
	for _, resource := range slices.Sorted(maps.Keys(rest)) {
		s := rest[resource]
		if !s.Installed() {
			continue
		}
		stanza, err := v.stanza(resource, s.Version)
		if err != nil {
			return "", err
		}
		out.WriteString(asInstalled(stanza, s))
	}
	return out.String(), nil
}

// predictedMarks returns apt's extended_states as they will be after the turns so far.
func (c *cache) predictedMarks() string {
	auto := map[string]bool{}
	for resource, p := range c.db.Packages {
		auto[resource] = p.Auto
	}
	for resource, s := range c.foreseen() {
		auto[resource] = s.Auto
	}
	var b strings.Builder
	for _, resource := range slices.Sorted(maps.Keys(auto)) {
		if name, arch := c.db.split(resource); auto[resource] {
			fmt.Fprintf(&b, "Package: %s\nArchitecture: %s\nAuto-Installed: 1\n\n", name, arch)
		}
	}
	return b.String()
}

// stanzaFields returns the control fields of a package that take one line.
func stanzaFields(stanza string) map[string]string {
	field := map[string]string{}
	for _, line := range strings.Split(stanza, "\n") {
		if name, value, ok := strings.Cut(line, ": "); ok && line[0] != ' ' {
			field[name] = value
		}
	}
	return field
}

// asInstalled returns a package's control fields with the status of an installed one.
func asInstalled(stanza string, s State) string {
	want := "install"
	if s.Hold {
		want = "hold"
	}
	var out strings.Builder
	for _, line := range strings.Split(strings.Trim(stanza, "\n"), "\n") {
		if !strings.HasPrefix(line, "Status: ") {
			out.WriteString(line + "\n")
		}
		if strings.HasPrefix(line, "Package: ") {
			out.WriteString("Status: " + want + " ok installed\n")
		}
	}
	return out.String() + "\n"
}

// stanza returns the control fields of a version that is not installed, from the journal's
// package file or from apt's lists.
func (v view) stanza(resource, version string) (string, error) {
	kept := v.debs[resource]
	if b, ok := byProductOf(v.w, resource); ok && kept == nil {
		if d, ok := b.Debs[version]; ok {
			kept = &d
		}
	}
	if kept == nil {
		return v.show(resource + "=" + version)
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
	files, err := controlFiles(file)
	return files["control"], err
}

// load returns a version of a package that is not installed, as if it were.
func (v view) load(resource, version string) (*Package, error) {
	stanza, err := v.stanza(resource, version)
	if err != nil {
		return nil, err
	}
	field := stanzaFields(stanza)
	p := newPackage(func(name string) string { return field[name] })
	p.State = installedState(version)
	return p, nil
}

// packages returns all packages that will be installed after the turns so far, and besides them
// some that arrive, each in a version.
func (v view) packages(arriving map[string]string) (map[string]*Package, error) {
	predicted := v.foreseen()
	there := map[string]*Package{}
	for resource, p := range v.db.Packages {
		if s, ok := predicted[resource]; p.Installed() && (!ok || s.Installed() && s.Version == p.Version) {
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

// conflictsWithEarlier returns the glyph for which an earlier transaction of this run installs
// what a turn cannot be together with; "" if there is none.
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

// until returns the cache as it was when transactions had changed only the first n packages.
func (c *cache) until(n int) *cache {
	early := &cache{db: c.db, predicted: maps.Clone(c.predicted), debs: c.debs, askedBy: c.askedBy, declared: c.declared, touched: c.touched[:n], open: c.open}
	for _, resource := range c.touched[n:] {
		delete(early.predicted, resource)
	}
	return early
}

// foreseen returns the states in which the turns so far leave packages, as apt can be told of them: without the packages
// of open transactions.
func (c *cache) foreseen() map[string]State {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := maps.Clone(c.predicted)
	maps.DeleteFunc(all, func(resource string, _ State) bool { return c.open[resource] })
	return all
}
