package packages

import (
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// editedFiles returns backups of the files of a package that differ from dpkg's checksums, if the effect replaces or deletes
// them. dpkg itself protects only configuration files.
func editedFiles(w *port.World, p *Package, e *effect) ([]state.Kept, error) {
	if p == nil || !e.From.Installed() || e.To.Installed() && e.To.Version == e.From.Version {
		return nil, nil
	}
	sums, err := p.info(w.Host, "md5sums")
	if err != nil || sums == "" {
		return nil, err
	}
	owned, err := p.ownedPaths(w.Host)
	if err != nil {
		return nil, err
	}
	var backups []state.Kept
	for line := range strings.Lines(sums) {
		sum, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "  ")
		if !owned["/"+name] {
			continue
		}
		at, err := w.Resolve("/"+name, false)
		if err != nil {
			continue // golem does not follow the links there
		}
		n, err := editedFile(w, at.Real, sum)
		if err != nil {
			return nil, err
		}
		if n != nil {
			backups = append(backups, port.KeptNote(at.Real, *n, "changed since "+p.Name+" was installed"))
		}
	}
	return backups, nil
}

// editedFile returns the file at a path if it has another checksum, and no earlier turn changes it; else nil.
func editedFile(w *port.World, path, sum string) (*host.Node, error) {
	if _, planned := w.Planned(path); planned && !w.Applying {
		return nil, nil
	}
	if n, err := w.Lstat(path); err != nil || n.Type != host.File {
		return nil, err
	}
	now, err := MD5(w.Host, path)
	if errors.Is(err, fs.ErrPermission) && !w.Applying {
		return nil, nil // an ordinary user may plan
	}
	if err != nil || now == sum {
		return nil, err
	}
	n, err := w.Host.Observe(w.Dirs, path, 0)
	if record := w.Record(port.PathSort, path); err == nil && record != nil {
		var left port.PathAfter
		if err := json.Unmarshal(record.After, &left); err != nil || left.Node.Hash == n.Hash { // golem wrote it
			return nil, host.Wrap(err, "read the record of", path)
		}
	}
	return &n, err
}

// ownedPaths returns the paths that dpkg replaces with the package: not its configuration files, and not those that another
// package took over or that are diverted.
func (p *Package) ownedPaths(h *host.Host) (map[string]bool, error) {
	list, err := p.info(h, "list")
	if err != nil {
		return nil, err
	}
	owned := map[string]bool{}
	for path := range strings.SplitSeq(list, "\n") {
		owned[path] = true
	}
	for _, path := range p.conffilePaths() {
		delete(owned, path)
	}
	diversions, err := readFile(h, "/var/lib/dpkg/diversions")
	for d := range slices.Chunk(strings.Split(diversions, "\n"), 3) { // from, to, by
		if len(d) == 3 && d[2] != p.Name {
			delete(owned, d[0])
		}
	}
	return owned, err
}

// storeBackups gives the journal the bytes of the files that the transaction displaces.
func (t *turn) storeBackups(store port.Store) error {
	for _, k := range t.keeps {
		if err := t.w.StoreNode(store, k.Path, host.Node{Type: host.File, Hash: k.Blob}); err != nil {
			return err
		}
	}
	return nil
}
