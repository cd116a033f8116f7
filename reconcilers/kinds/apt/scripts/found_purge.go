package scripts

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// golem has no record of the scripts of a package that it did not install. So the log of that package's purge is the only
// record of its configuration, and the journal keeps the removal until the package returns (docs/design/packages.md).

// purgedSuffix is appended to a package's name to form the journal key of such a removal.
const purgedSuffix = "/purged"

// WhyNoSaving returns the reason that golem cannot save the files which a removal script deletes, or nil.
func WhyNoSaving(w *port.World) error { return whyUnwatched(w) }

// HasSavedPurge reports whether the journal holds the files that were purged with a package from before golem.
func HasSavedPurge(w *port.World, resource string) bool {
	return w.Ledger[host.RecordKey(port.PackageSort, resource+purgedSuffix)] != nil
}

// ForgetSavedPurge deletes those files' journal entry when t is applied. Their backups stay.
func ForgetSavedPurge(t *port.Turn, w *port.World, resource string) {
	port.SetLedgerEntry[removal](t, w, port.PackageSort, resource+purgedSuffix, nil)
}

// savedPurge returns the removal that the journal keeps for a package, or nil.
func savedPurge(w *port.World, resource string) (*removal, error) {
	entry := w.Ledger[host.RecordKey(port.PackageSort, resource+purgedSuffix)]
	if entry == nil {
		return nil, nil
	}
	return decodeRemoval(w, resource, entry)
}

func decodeRemoval(w *port.World, resource string, entry *state.Entry) (*removal, error) {
	r := &removal{}
	err := json.Unmarshal(entry.Body, r)
	if err == nil {
		err = r.Deleted.Open(w.Blobs)
	}
	if err != nil {
		return nil, fmt.Errorf("read what went with %s: %w", resource, err)
	}
	return r, nil
}

// foundData returns the state directories of a package from before golem that hold data. The first result lists those that go
// to the backups: they are the package's own, and its removal script names them. The second lists those that stay.
func (s *survey) foundData(resource string) (evicts, stays []changeset.Data, err error) {
	p := s.db.Packages[resource]
	if p == nil {
		return nil, nil, nil
	}
	postrm, err := p.Info().Script(s.w.Host, "postrm")
	if err != nil {
		return nil, nil, err
	}
	commands, _ := handwritten(postrm)
	mentioned, named := stateDirsOf(scriptPaths(commands)), dirsNamedAfter(s.shipped.units[resource])
	shipped := stateDirsOf(s.shipped.Paths[resource])
	for _, dir := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(mentioned, named, shipped)))) {
		isOthers := s.shipped.ByOthers(dir, map[string]bool{resource: true})
		hasItsName := p.Name == path.Base(dir) || strings.HasPrefix(p.Name, path.Base(dir)+"-")
		isOwn := !isOthers && (hasItsName || slices.Contains(named, dir) || slices.Contains(shipped, dir))
		holdsJournal := slices.ContainsFunc(s.w.Host.OwnFiles, func(file string) bool { return host.Beneath(file, dir) })
		if !isOwn || holdsJournal || (pathclass.ToolOwned | pathclass.ToolNotes).Has(dir) {
			continue
		}
		d := serviceDir{Data: changeset.Data{Path: dir}}
		if err := s.scanServiceDir(&d, 0); err != nil {
			return nil, nil, host.Wrap(err, "look for data in", dir)
		}
		isOpaque := d.LeadsTo != "" || d.Unseen != ""
		if !d.hasNew && !isOpaque {
			continue
		}
		goes := !isOpaque && slices.Contains(mentioned, dir)
		if goes {
			isMounted, err := s.holdsMount(dir)
			if err != nil {
				return nil, nil, err
			}
			goes = !isMounted
		}
		if goes {
			evicts = append(evicts, d.Data)
		} else {
			stays = append(stays, d.Data)
		}
	}
	return evicts, stays, nil
}

// stateDirsOf returns the state directories, like /var/lib/app, that contain the given paths.
func stateDirsOf(paths []string) (dirs []string) {
	for _, at := range paths {
		for _, dir := range append(host.Ancestors(at), at) {
			if slices.Contains(stateRoots, path.Dir(dir)) {
				dirs = append(dirs, dir)
			}
		}
	}
	return dirs
}

// reportFoundPurges adds to the plan which data of the packages from before golem is backed up, and which stays.
func (f *forecaster) reportFoundPurges(v view) error {
	if !slices.ContainsFunc(f.Tx.Effects, isFoundPurge) {
		return nil
	}
	s, err := v.survey(nil)
	if err != nil {
		return err
	}
	for _, e := range f.Tx.Effects {
		if !e.PurgesFound {
			continue
		}
		evicts, stays, err := s.foundData(e.Resource)
		if err != nil {
			return err
		}
		n := f.detailsOf(e.Resource)
		for _, d := range evicts {
			n.Reason += "; its data goes to the backups: " + dataText(d)
			n.BacksUp = append(n.BacksUp, state.Kept{Path: d.Path, Reason: dataReason})
		}
		for _, d := range stays {
			n.KeptData = append(n.KeptData, port.Remain{Name: dataText(d), Why: "the purge does not take it"})
		}
	}
	return nil
}

func isFoundPurge(e txn.Effect) bool { return e.PurgesFound }

// judgeFound adds the data of the purged packages from before golem to the verdict.
func (t *transaction) judgeFound(s *survey) error {
	for _, e := range t.tx.Effects {
		if !e.PurgesFound {
			continue
		}
		evicts, stays, err := s.foundData(e.Resource)
		if err != nil {
			return err
		}
		t.judged = s
		for _, d := range evicts {
			if t.verdict.owners[d.Path] == nil {
				t.verdict.evicts = append(t.verdict.evicts, d)
			}
			t.verdict.owners[d.Path] = append(t.verdict.owners[d.Path], e.Resource)
		}
		t.verdict.stays, t.hasData[e.Resource] = append(t.verdict.stays, stays...), len(stays) > 0
	}
	return nil
}

// recordFoundFiles records all conffiles of a package from before golem, because the package itself may never return.
func (d *departure) recordFoundFiles() {
	for _, f := range d.Files {
		isKept := slices.ContainsFunc(d.After, func(kept replace.PathNode) bool { return kept.Path == f.Path })
		switch {
		case isKept, f.Node.Type == host.Dir:
		case f.Node.Type == host.Absent:
			d.Missing = append(d.Missing, host.Bytes(f.Path))
		default:
			d.edited = append(d.edited, changeset.Path{Path: host.Bytes(f.Path), Before: f.Node, After: host.Nothing()})
		}
	}
}

// isWorthSaving reports whether a path that the purge of a package from before golem deleted comes back with the package.
// Unlike a recorded package, that includes its logs, the links of its units, and systemd's notes on those links.
func isWorthSaving(at string, n host.Node) bool {
	return !pathclass.IsPassing(at) || pathclass.IsLog(at) || isWorthRestoring(at, n) || (n.Type == host.Dir && changeset.Within(at, "/var/cache", "/var/log"))
}

// saveFoundPurge returns the paths that were deleted with a package from before golem, and backs up the files among them.
func (t *transaction) saveFoundPurge(d *departure, spans []*span) ([]changeset.Path, error) {
	deleted, known := d.edited, changeset.Index(d.edited)
	for _, s := range spans {
		isShippedFile := t.before.Has(s.Path) && s.Before.Type != host.Dir
		isLost := d.paths[s.Path] && isDeletion(s.Change) && !isShippedFile && known[s.Path] == nil
		if !isLost || !isWorthSaving(s.Path, s.Before) {
			continue
		}
		p := changeset.Path{Path: host.Bytes(s.Path), Before: withoutSource(s.Before), After: host.Nothing()}
		if s.Before.Src != nil {
			p.Before = host.Stored(p.Before)
		}
		if s.Before.Src != nil && s.Before.Size > 0 && !pathclass.ToolNotes.Has(s.Path) {
			if err := t.keeper()(s.Path, withoutSource(s.Before), "purged with "+d.Resource, nil); err != nil {
				return nil, err
			}
		}
		if s.Before.Type != host.File && host.Beneath(s.Path, "/etc") { // a script must find the links that enable a unit or a site
			d.Added = append(d.Added, p.Path)
		}
		deleted = append(deleted, p)
	}
	changeset.Sort(deleted)
	return deleted, nil
}

// deletedAccounts returns the users and groups that the given changes deleted.
func (t *transaction) deletedAccounts(changes []watch.Change) ([]changeset.Account, error) {
	set, err := t.load("", slices.DeleteFunc(slices.Clone(changes), func(c watch.Change) bool { return !changeset.IsAccounts(c.Path) }))
	for i := range set {
		set[i].Before, set[i].After = set[i].After, set[i].Before
	}
	return accountsOf(t.w, set), err
}

// freshConfiguration returns the paths in /etc that the scripts of a returning package from before golem have created. The purge
// did not delete them, so they were not there before, like the link of a default site that somebody had removed.
func (t *transaction) freshConfiguration(c *comeback) (fresh []changeset.Path, err error) {
	if !c.IsFound || c.WasGone {
		return nil, nil
	}
	log, err := t.read()
	if err != nil {
		return nil, err
	}
	author, _ := t.db.Split(c.effect.Resource)
	known := changeset.Index(slices.Concat(c.Deleted.Paths, c.absent))
	for _, s := range spansOf(log.Changes) {
		isCreated := s.Author == author && s.Before.Type == host.Absent && (s.After.Type == host.File || s.After.Type == host.Link)
		isConfiguration := host.Beneath(s.Path, "/etc") && !changeset.IsAccounts(s.Path)
		if isCreated && isConfiguration && known[s.Path] == nil {
			fresh = append(fresh, changeset.Path{Path: host.Bytes(s.Path), Before: host.Nothing()})
		}
	}
	return fresh, nil
}

// returnsFound reports whether the transaction brings back a purged package from before golem.
func (t *transaction) returnsFound(resource string) bool {
	return slices.ContainsFunc(t.returning, func(c *comeback) bool { return c.IsFound && c.effect.Resource == resource })
}

// deletedGlyphFiles returns the deletions, by the purge of a package from before golem, of paths that glyphs keep managing.
func (t *transaction) deletedGlyphFiles(by byPackage) (deleted []watch.Change) {
	for _, e := range t.tx.Effects {
		for _, c := range by[e.Resource] {
			if e.PurgesFound && isDeletion(c) && t.w.WillManage(c.Path) {
				deleted = append(deleted, c)
			}
		}
	}
	return deleted
}
