package scripts

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/privatekey"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// A removal records the files and accounts that were deleted with a package, and that reinstalling it would not restore.
// The journal stores it for a rollback (comeback.go).
type removal struct {
	Version string `json:"version"`
	// Began is when golem installed the package. WasGone is set if it was already removed outside golem, for example by
	// an upgrade. Its files are then restored with the other packages of its original transaction.
	Began   int64 `json:"began,omitempty"`
	WasGone bool  `json:"was_gone,omitempty"`
	// IsFound is set for the purge of a package that golem did not install.
	IsFound bool `json:"is_found,omitempty"`
	// Deleted holds each deleted path, with its content in Before. A backed-up file has no blob reference here, so that
	// deleting the backup frees the space.
	Deleted changeset.List `json:"deleted"`
	Trees   []tree         `json:"trees,omitempty"`
	// Missing are the files of the package that somebody had deleted.
	Missing []host.Bytes `json:"missing,omitempty"`
	// Conffiles has the owner and mode of each configuration file that nobody had edited.
	Conffiles []replace.PathNode `json:"conffiles,omitempty"`
	// Added lists the symlinks and directories in Deleted that no script had created.
	Added []host.Bytes `json:"added,omitempty"`
	// Continues and Users are set if a rollback had reinstalled the package. They hold the time of the original
	// installation, and the users that it created.
	Continues int64    `json:"continues,omitempty"`
	Users     []string `json:"users,omitempty"`
	// Accounts are the accounts that the package's scripts had created. AccountFiles are /etc/passwd and its siblings
	// before the removal.
	Accounts     []changeset.Account `json:"accounts,omitempty"`
	AccountFiles []replace.PathNode  `json:"account_files,omitempty"`
	// Times holds the mtimes of AccountFiles.
	Times []stamp `json:"times,omitempty"`
}

// firstBegan returns the time of the first installation, which identifies it across rollbacks, or 0 if it was not recorded.
func (r *removal) firstBegan() int64 { return cmp.Or(r.Continues, r.Began) }

// A tree is a data directory or file that was moved to the backups.
type tree struct {
	Path host.Bytes `json:"path"`
	Node host.Node  `json:"node"`
	// Backup is the hash of the backup's blob.
	Backup string `json:"backup"`
	Size   int64  `json:"size"`
}

// removalSuffix is appended to a package's name to form the journal key of its removal.
const removalSuffix = "/removal"

// A departure holds the facts collected about a package before its removal.
type departure struct {
	txn.Effect
	removal
	// paths holds the paths that the package is recorded to have changed, and made the directories that it created.
	paths, made map[string]bool
	// edited holds the package's edited conffiles. The watcher does not log dpkg's deletion of them.
	edited []changeset.Path
}

// recordDepartures inspects the packages to remove while their files still exist.
func (t *transaction) recordDepartures() error {
	var going []string
	for _, e := range t.tx.Effects {
		if e.To.Installed() || e.RestoresFound {
			continue
		}
		d := &departure{Effect: e, paths: map[string]bool{}, made: map[string]bool{}}
		d.Version, d.WasGone, d.IsFound = e.From.Version, !e.From.Installed(), e.PurgesFound
		if h := t.histories[e.Resource]; h != nil && len(h.Layers) > 0 {
			d.Began, d.Continues, d.Users = beganOf(h.Layers), h.Continues, h.Users
			d.recordHistory(t.view, compose(t.w, pathsOf(h.Layers)))
		}
		if e.PurgesFound {
			d.recordFoundFiles()
		} else if e.Purge && t.db.Packages[e.Resource] != nil {
			d.recordConffiles(t.view)
		}
		t.departures, going = append(t.departures, d), append(going, e.Resource)
	}
	var err error
	t.shippedSums, err = t.checksumsOf(going)
	return err
}

func (d *departure) recordHistory(v view, set []changeset.Path) {
	d.Accounts = accountsOf(v.w, set)
	for _, p := range set {
		at := string(p.Path)
		d.paths[at], d.made[at] = true, p.Made() && p.After.Type == host.Dir
		isOwnFile := p.Made() && p.After.Type != host.Dir && changeset.ComesBack(at)
		if n, err := v.w.Lstat(at); isOwnFile && err == nil && n.Type == host.Absent {
			d.Missing = append(d.Missing, p.Path)
		}
	}
}

func (d *departure) recordConffiles(v view) {
	for _, c := range v.db.Packages[d.Resource].Conffiles {
		at := dpkg.RealPath(v.w.Host, c.Path)
		i := slices.IndexFunc(d.Files, func(f replace.PathNode) bool { return f.Path == at })
		if i < 0 {
			continue
		}
		if was := d.Files[i].Node; was.Type == host.Absent {
			d.Missing = append(d.Missing, host.Bytes(at))
		} else if sum, err := dpkg.MD5(v.w.Host, at); err != nil || sum != c.MD5 {
			d.edited = append(d.edited, changeset.Path{Path: host.Bytes(at), Before: was, After: host.Nothing()})
		} else {
			d.Conffiles = append(d.Conffiles, replace.PathNode{Path: at, Node: host.Node{Type: was.Type, Mode: was.Mode, UID: was.UID, GID: was.GID}})
		}
	}
}

// checksumsOf returns the set of MD5 sums of the files that the given packages ship.
func (v view) checksumsOf(resources []string) (map[string]bool, error) {
	sums := map[string]bool{}
	for _, resource := range resources {
		p := v.db.Packages[resource]
		if p == nil {
			continue
		}
		list, err := p.Info().Checksums(v.w.Host)
		if err != nil {
			return nil, err
		}
		for _, c := range list {
			sums[c.MD5] = true
		}
	}
	return sums, nil
}

// maxListed limits the number of files that the plan lists for one package.
const maxListed = 10

func generatedReason(resource string) string { return "generated by the scripts of " + resource }

// isCache reports whether the file n is one that its program can recreate. A private key never is.
func isCache(at string, n host.Node) bool { return pathclass.IsCache(at) && !privatekey.InCache(at, n) }

// isWorthRestoring is changeset.ComesBack for a file whose content is known, and so includes a private key in a cache.
func isWorthRestoring(at string, n host.Node) bool {
	return changeset.ComesBack(at) || privatekey.InCache(at, n)
}

// saveOriginals copies the old content of all deleted or overwritten files, except caches, from the log to the journal.
func (t *watcher) saveOriginals() (*watch.Log, error) {
	log, err := t.read()
	if err != nil {
		return nil, err
	}
	for _, s := range spansOf(log.Changes) {
		if s.Before.Src != nil && !s.Before.SameContent(s.After) && !isCache(s.Path, s.Before) {
			if err := t.storeBytes(s.Path, s.Before); err != nil {
				return nil, err
			}
		}
	}
	return log, nil
}

// recordRemovals backs up the deleted generated files, and journals everything deleted with each package, for a rollback.
func (t *transaction) recordRemovals(_ *watch.Log, by byPackage) error {
	log, err := t.saveOriginals()
	if err != nil {
		return err
	}
	spans := spansOf(log.Changes)
	for _, d := range t.departures {
		for _, c := range by[d.Resource] {
			d.paths[c.Path] = true
		}
		backUp := t.backUpDeleted
		if d.IsFound {
			backUp = t.saveFoundPurge
			if d.Accounts, err = t.deletedAccounts(by[d.Resource]); err != nil {
				return err
			}
		}
		deleted, err := backUp(d, spans)
		if err != nil {
			return err
		}
		if d.Deleted, err = changeset.Record(t.store, deleted); err != nil {
			return err
		}
		for _, data := range t.evicted {
			if slices.Contains(t.verdict.owners[string(data.Path)], d.Resource) {
				d.Trees = append(d.Trees, data)
			}
		}
		for _, s := range spans {
			isOverwritten := s.Before.Src != nil && !s.Before.SameContent(s.After)
			if changeset.IsAccounts(s.Path) && len(d.Accounts) > 0 && isOverwritten {
				d.AccountFiles = append(d.AccountFiles, replace.PathNode{Path: s.Path, Node: host.Stored(withoutSource(s.Before))})
			}
		}
		if len(d.AccountFiles) > 0 {
			d.Times = slices.DeleteFunc(stampsOf(log.Changes), func(s stamp) bool { return !changeset.IsAccounts(string(s.Path)) })
		}
		// Create the journal entry and delete it at once. A rollback can still read it from the history of this run, and it
		// takes no space after that history is pruned.
		port.SetLedgerEntry(t.out, t.w, port.PackageSort, d.Resource+removalSuffix, &d.removal)
		port.SetLedgerEntry[removal](t.out, t.w, port.PackageSort, d.Resource+removalSuffix, nil)
		if d.IsFound && !HasSavedPurge(t.w, d.Resource) { // after a repair, the first purge still has the original
			port.SetLedgerEntry(t.out, t.w, port.PackageSort, d.Resource+purgedSuffix, &d.removal)
		}
	}
	return nil
}

// backUpDeleted returns the paths that were deleted with a package, and adds the generated files that may matter to the backups.
func (t *transaction) backUpDeleted(d *departure, spans []*span) ([]changeset.Path, error) {
	var went []*span
	var generated []replace.PathNode
	for _, s := range spans {
		isDeleted := s.After.Type == host.Absent && s.Before.Type != host.Absent && s.Before.Type != host.Special
		isShippedFile := t.before.Has(s.Path) && s.Before.Type != host.Dir
		isItsOwn := (d.paths[s.Path] || isUnder(s.Path, d.made)) && !isShippedFile
		// Restore cache and log directories too: a script that finds its other files in place may not recreate them.
		comesBack := isWorthRestoring(s.Path, s.Before) || (d.made[s.Path] && changeset.Within(s.Path, "/var/cache", "/var/log"))
		if !isDeleted || !isItsOwn || !comesBack {
			continue
		}
		went = append(went, s)
		if s.Before.Src != nil && s.Before.Size > 0 && !t.backedUp[s.Path] {
			generated = append(generated, replace.PathNode{Path: s.Path, Node: s.Before})
		}
	}
	listed, _ := changeset.WorthListing(generated, t.shippedSums)
	for _, f := range generated {
		isListed := slices.ContainsFunc(listed, func(l replace.PathNode) bool { return l.Path == f.Path })
		mayHoldKey := slices.ContainsFunc(t.verdict.stays, changeset.Data.IsElsewhere) &&
			changeset.IsConfiguration(&changeset.Path{Path: host.Bytes(f.Path), After: f.Node})
		if !isListed && !mayHoldKey {
			continue
		}
		if err := t.keeper()(f.Path, withoutSource(f.Node), generatedReason(d.Resource), nil); err != nil {
			return nil, err
		}
	}
	deleted := d.edited
	for _, s := range went {
		p := changeset.Path{Path: host.Bytes(s.Path), Before: withoutSource(s.Before), After: host.Nothing()}
		if !t.backedUp[s.Path] && s.Before.Src != nil {
			p.Before = host.Stored(p.Before)
		}
		if t.judged != nil && !t.judged.changed[s.Path] && s.Before.Type != host.File {
			d.Added = append(d.Added, p.Path)
		}
		deleted = append(deleted, p)
	}
	changeset.Sort(deleted)
	return deleted, nil
}

// backUpAsPlanned makes the backups that the plan announced for a purge, although the purge was cancelled because the
// service wrote data while stopping. It covers the given paths, which the package's scripts changed, and the other
// files that the plan listed for the package, like logs.
func (t *transaction) backUpAsPlanned(resource string, changed []string) error {
	promised := promiseOf(t.w.Host).backups
	for _, at := range slices.Sorted(maps.Keys(promised)) {
		isOwn := promised[at].resource == resource || slices.Contains(changed, at)
		if !isOwn || t.backedUp[at] {
			continue
		}
		n, err := t.w.Host.Observe(t.w.Dirs, at, 0)
		if err == nil && n.Type == host.File {
			err = t.keeper()(at, n, promised[at].reason, func() (*os.File, error) { return t.w.Host.OpenAt(at) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// removalsOf returns, for each package that a rollback may reinstall, the files and accounts that were deleted with it.
// If a package was removed several times, the first time counts. But if the same installation was restored and then
// removed again, the last time counts, because it has the newest data.
func removalsOf(w *port.World) (map[string]*removal, error) {
	all := map[string]*removal{}
	for _, s := range w.TakenBack {
		for _, c := range s.Ledger {
			resource, isRemoval := strings.CutSuffix(c.Resource, removalSuffix)
			isRecorded := isRemoval && c.After != nil
			if s.Sort != port.PackageSort || s.Status != state.Done || !isRecorded {
				continue
			}
			r, err := decodeRemoval(w, resource, c.After)
			if err != nil {
				return nil, err
			}
			first := all[resource]
			isSameInstallation := first != nil && r.Began != 0 && r.firstBegan() == first.firstBegan()
			wentAgain := isSameInstallation && !r.WasGone
			if first == nil || wentAgain {
				all[resource] = r
			}
		}
	}
	return all, nil
}
