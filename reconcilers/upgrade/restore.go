package upgrade

import (
	"context"
	"os"
	"path"
	"slices"

	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// A restorer undoes an upgrade or rollback, using the log of its file changes.
//
// Shipped files are always restored, so that they match dpkg's restored entries. Conffiles and files written by scripts
// are restored only as far as that preserves later edits and data.
type restorer struct {
	Record
	w      *port.World
	log    *watch.Log
	status *status
	// isWhole is set when rolling back a finished upgrade, whose log is complete.
	isWhole bool
	// hasBooted is set if the host has rebooted since the run being undone.
	hasBooted bool
	// The field back holds the packages to roll back. The field stay holds those that keep their current version.
	back, stay map[string]bool
	// movedOn are the packages that are skipped because their version changed again.
	movedOn []Package
	// used maps each newly installed package that is in use to a description of its users.
	used map[string]string

	db       *dpkg.Database // the current database
	shipment dpkg.Shipment  // the current file lists of all packages
	// shipped holds the package files that are restored even if edited. The field left holds the paths of the packages
	// that are not rolled back.
	shipped, left map[string]bool
	// lists holds each package's old file list. taken maps such a path to the package that has since taken it over.
	lists map[string][]string
	taken map[string]string
	data  []string // the directories and files that are not restored, because they hold a program's data
	// heldBack holds the old package version of each file that a glyph overwrites. It is written only when that glyph is
	// removed. lostEdits has a message for each file that loses a glyph's edit by being restored.
	heldBack  []replace.PathNode
	lostEdits []string
	// backups are the files to back up in addition to undo.Backups.
	backups []backup
	undo    *changeset.Return
	keep    replace.Keeper // backs up a file before it is overwritten; nil until restorer.put runs
	stopped []string       // the running units whose unit files are removed
}

// openRestorer prepares to undo the changes in log. It returns nil if the run ended before it changed anything.
func openRestorer(w *port.World, record Record, log *watch.Log, isWhole bool) (_ *restorer, err error) {
	r := &restorer{Record: record, w: w, log: log, isWhole: isWhole, back: map[string]bool{}, stay: map[string]bool{}}
	r.hasBooted = record.Boot != w.Host.BootID()
	if r.status, err = readStatus(w.Host, record.Native, log); err != nil || r.status == nil {
		return nil, err
	}
	r.db = r.status.now.Database(record.Native)
	for _, p := range record.Packages {
		r.back[p.Name] = true
	}
	if r.shipment, err = r.db.ReadShipment(w.Host, nil); err != nil {
		return nil, err
	}
	return r, r.readLists()
}

// leave excludes a package from the rollback.
func (r *restorer) leave(name string) {
	delete(r.back, name)
	r.stay[name] = true
}

// plan computes the undo for the host's current state. If stops is set, it also stops the services whose unit files are removed.
func (r *restorer) plan(ctx context.Context, stops bool) error {
	if err := r.sortPaths(); err != nil {
		return err
	}
	set, err := r.changeSet()
	if err != nil {
		return err
	}
	rules := changeset.Rules{
		Mode: changeset.Downgrade, Dirs: r.dataDirs(set), Since: r.log.Began, KeepsNewer: true, Accounts: &changeset.AccountRules{},
		Leaves:   func(p *changeset.Path) bool { return r.leaves(p) || r.isData(p) },
		Explains: func(at string) bool { return r.shipment.Has(at) || pathclass.ToolNotes.Has(at) },
	}
	if err := r.addPackages(&rules, set); err != nil {
		return err
	}
	if err = r.planFiles(set, rules); err == nil && stops {
		stops, err = r.stopUnits(ctx)
	}
	if err == nil && stops { // a service may write data as it stops
		err = r.planFiles(set, rules)
	}
	if err != nil {
		return err
	}
	r.backups = append(r.backups, r.generated()...)
	entries, err := r.status.changes(r.w.Host, r.status.merged(r.back, r.stay))
	r.undo.Paths = append(r.undo.Paths, entries...) // last, so that dpkg lists the old versions only after their files are restored
	r.undo.Know(entries...)
	return err
}

// planFiles plans to undo the given file changes. Files that turn out to be in a data directory must stay unchanged, so
// if there are any, it plans again without them.
func (r *restorer) planFiles(set []changeset.Path, rules changeset.Rules) (err error) {
	if r.undo, err = changeset.Plan(r.w, set, rules); err != nil {
		return err
	}
	r.data = r.undo.DataPaths()
	if slices.ContainsFunc(r.undo.Paths, func(p changeset.Path) bool { return r.isData(&p) }) {
		r.undo, err = changeset.Plan(r.w, set, rules)
	}
	return err
}

// clearTemps removes the temporary files of an interrupted restore.
func (r *restorer) clearTemps(keep replace.Keeper) error {
	b := replace.NewBatch(r.w.Host, r.w.Blobs, keep, 0)
	defer b.Close()
	for _, c := range slices.Concat(r.log.Changes, r.log.Others) {
		temp := replace.TempNameOf(c.Path)
		if _, err := lstat(r.w.Host, path.Join(path.Dir(c.Path), temp)); err != nil {
			continue // on a read-only file system, even removing a missing file fails
		}
		if err := b.ClearStale(c.Path, temp); err != nil {
			return err
		}
	}
	return nil
}

// put executes the planned undo. The caller must hold dpkg's lock.
func (r *restorer) put(ctx context.Context, keep replace.Keeper) error {
	h := r.w.Host
	r.keep = keep
	if slices.ContainsFunc(r.undo.Paths, func(p changeset.Path) bool { return changeset.IsAccounts(string(p.Path)) }) {
		unlock, err := passwd.Lock(ctx, h)
		if err != nil {
			return err
		}
		defer unlock()
	}
	for _, b := range r.backups {
		at := string(b.Path.Path)
		if err := keep(at, b.Before, b.why, func() (*os.File, error) { return h.OpenAt(at) }); err != nil {
			return err
		}
	}
	defer r.w.Forget()
	return r.undo.Do(ctx, r.w, keep)
}

// remains lists the changes that the undo leaves in place. It omits the state files of tools, which regenerate rebuilds.
func (r *restorer) remains() (all []port.Remain) {
	for _, d := range r.undo.Data {
		if !pathclass.IsPassing(d.Path) {
			all = append(all, port.Remain{Name: d.Path, Why: "it holds data (" + d.Detail() + ") that was written since"})
		}
	}
	for _, s := range r.undo.Stays {
		isTools := (pathclass.ToolOwned | pathclass.ToolNotes).Has(s.Path) || pathclass.IsPassing(s.Path)
		if s.Path == "" || !isTools {
			all = append(all, port.Remain{Name: s.What, Why: s.Why})
		}
	}
	all = append(all, r.newerConffiles()...)
	if r.isWhole && len(r.log.Gaps) > 0 {
		all = append(all, port.Remain{Name: "a change that golem could not record", Why: r.log.Gaps[0]})
	}
	return all
}

// messages returns the plan's messages about the rollback's side effects.
func (r *restorer) messages() []string {
	all := slices.Concat([]string{r.undo.PackageNotes()}, r.lostEdits, r.usedMessages())
	for _, user := range r.undo.GoneUsers {
		all = append(all, "The user "+user+" came with the upgrade, and goes")
	}
	if r.isRegeneratedSince() {
		all = append(all, "Files that the upgrade generated were written again since, so the packages' triggers run")
	}
	return slices.DeleteFunc(all, func(note string) bool { return note == "" })
}
