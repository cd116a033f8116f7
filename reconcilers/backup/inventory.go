package backup

import (
	"context"
	"fmt"

	"golem/reconcilers/data/files"
	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
)

// A draft is a snapshot in the making. A fault of one item makes the snapshot partial, and the other items are still saved.
type draft struct {
	items     items
	servers   []server
	declared  *declared
	baselines baselines

	snapshot series.Snapshot
	parent   string // the snapshot whose unchanged files restic does not read again; "" for none
	copies   []*itemCopy
	faults   []string // of the snapshot as a whole
}

// An itemCopy is an item's part of a backup.
type itemCopy struct {
	*item
	manifest
	sqliteFiles []sqliteFile
	uncopied    map[string]string // the SQLite files that are saved as they are, with the reason
	malformed   []string          // those of them that SQLite rejects, and that have no journal
	oddLink     string            // one of the links whose target is not UTF-8
	serverData
}

func (c *itemCopy) addFaultf(format string, args ...any) {
	c.Faults = append(c.Faults, fmt.Sprintf(format, args...))
}

// An inventory finds the host's items, and what the scrolls declare about them.
type inventory struct {
	host    *host.Host
	dirs    *dirs
	out     *output
	state   *hostState
	servers serverFinder
	units   unitManager
	journal string
	ignore  []string // the module's input
}

// items returns the items that have a file.
func (v *inventory) items() (items, error) {
	all, err := readItems(v.dirs)
	for _, it := range all {
		it.units = v.units
	}
	return all, err
}

// read returns the items that have a file, and the scrolls' glyphs.
func (v *inventory) read(ctx context.Context) (items, *declared, error) {
	all, err := v.items()
	if err != nil {
		return nil, nil, err
	}
	d, err := readDeclared(ctx, v.host, v.journal, all)
	return all, d, err
}

// newDraft returns a draft with an empty copy of each item and database.
func (v *inventory) newDraft(ctx context.Context, mounts files.Mounts) (d *draft, err error) {
	d = &draft{}
	if d.items, err = v.items(); err != nil {
		return nil, err
	}
	if d.declared, err = readDeclared(ctx, v.host, v.journal, d.items); err != nil {
		v.out.warnf("golem's journal cannot be read, so declared files count as data: %s.", causeOf(err))
	}
	if d.baselines, err = v.state.readBaselines(); err != nil {
		return nil, err
	}
	d.servers = v.servers(ctx)
	d.addDatabases(v.ignore, v.state.lines(acceptedFile))
	d.warnOfSilentServers(v.ignore, v.out)
	migrations, err := lastMigrations(v.dirs)
	if err != nil {
		v.out.warnf("The applications' migrations cannot be read, so all of them run again after a restore: %s.", causeOf(err))
	}
	for _, it := range d.items.sorted() {
		m := manifest{Counts: series.Counts{}, mounts: mounts.Paths(), IsUndeclared: d.declared.lacksStep(it), Migrations: migrations}
		d.copies = append(d.copies, &itemCopy{item: it, manifest: m, uncopied: map[string]string{}})
	}
	return d, nil
}

// placeFor returns the item that a job restores, or nil if this host has no place for the data yet.
func (v *inventory) placeFor(ctx context.Context, j *job) (*item, *declared, error) {
	all, d, err := v.read(ctx)
	if err != nil {
		return nil, nil, err
	}
	all.addDatabaseOf(ctx, j, v.servers)
	return all[j.name], d, nil
}
