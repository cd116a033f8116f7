package scripts

import (
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
	"golem/scrolls"
	"golem/state"
)

// A stepUndo is the Session that undoes one apt transaction. It needs only the log of apt's writes, so it also works for crash
// recovery. It writes its own log, and can be interrupted and repeated.
type stepUndo struct {
	*watcher
	tx      *txn.Transaction
	targets map[string]*txn.Target
	// forward reads the log of the transaction being undone. before holds the packages' file lists at the start of the undo.
	forward *watcher
	before  *shipment
	// arrived holds the newly installed packages, which the undo purges. The field leaving has one planned removal for
	// each of them that is still on the host.
	arrived map[string]bool
	leaving []txn.Effect
	// pathsBy lists the paths that each package's scripts and services changed.
	pathsBy map[string][]string
	// reversal undoes the transaction's script changes after apt has restored the packages.
	reversal *reversal
}

// BeginUndo implements Recorder. It restores the files that the transaction deleted, so that the scripts of reinstalled
// packages find them. It also moves data created since the transaction began to the backups.
func (r watched) BeginUndo(store port.Store, s *state.Step, effects []txn.Effect, targets map[string]*txn.Target) (Session, error) {
	evicted, err := restoreEvicted(r.w, store, s)
	if err != nil || len(effects) == 0 {
		return unwatched{view: r.view}, err
	}
	t := &stepUndo{
		tx: &txn.Transaction{Effects: effects}, targets: targets, forward: r.newWatcher(store, s, state.StepLog(s.ID), &shipment{}),
		arrived: map[string]bool{}, pathsBy: map[string][]string{},
	}
	log, err := t.forward.read()
	if err != nil || log.Began == 0 {
		return unwatched{view: r.view}, err
	}
	now, err := r.again()
	if err != nil {
		return nil, err
	}
	if t.before, err = now.readShipment(t.tx.Resources()); err != nil {
		return nil, err
	}
	t.watcher = now.newWatcher(store, s, state.UndoLog(s.ID), t.before)
	t.beStrict()
	if err := t.prepareReversal(log); err != nil {
		return nil, err
	}
	t.reversal.protected = evicted
	if slices.ContainsFunc(effects, func(e txn.Effect) bool { return !e.To.Installed() }) {
		removed := slices.DeleteFunc(slices.Clone(t.reversal.set), func(p changeset.Path) bool { return p.Before.Type == host.Absent })
		if err := t.revert(t.reversal.w, removed); err != nil {
			return nil, err
		}
	}
	return t, t.evictNewData()
}

// surveyBefore loads the recorded script changes as they were before the transaction being undone. It works on a copy of t.w.
func (t *stepUndo) surveyBefore(began int64) (*survey, error) {
	v := t.view
	v.w = t.w.Fork()
	v.w.InForce = func(scrolls.Key) *scrolls.Glyph { return nil } // ignore declared glyphs: those applied with the package are undone too
	v.w.Declares = func(string, string) *scrolls.Glyph { return nil }
	v.w.Needed = func(string) bool { return false }
	v.w.Ledger = maps.Clone(v.w.Ledger)
	for _, c := range slices.Backward(t.step.Ledger) {
		if key := host.RecordKey(c.Sort, c.Resource); c.Before == nil {
			delete(v.w.Ledger, key)
		} else {
			v.w.Ledger[key] = c.Before
		}
	}
	s, err := v.survey(nil)
	if err != nil {
		return nil, err
	}
	for _, h := range s.histories { // drop this transaction and the later ones, which are already undone
		h.Layers = slices.DeleteFunc(h.Layers, func(l layer) bool { return l.Began >= began })
	}
	return s, nil
}

// chooseGroup returns the packages whose script changes are undone, and marks the new ones for purging. A new package
// that cannot be purged also keeps its script changes.
func (t *stepUndo) chooseGroup(s *survey, log *watch.Log) (map[string]bool, error) {
	group := map[string]bool{byGolem: true}
	for _, e := range t.tx.Effects {
		if e.Stays() || e.IsLeftover() {
			continue
		}
		if target := t.targets[e.Resource]; e.From.Status == dpkg.NotInstalled {
			_, older, err := s.serviceDataAtRisk(e.Resource, log.Began)
			if err != nil {
				return nil, err
			}
			if len(older) > 0 && !target.Asked.TakesData() {
				target.Purge = purge.Never
				continue
			}
			harmless := len(log.Gaps) == 0 || target.Purge == purge.Always
			if purge.OfFailedInstall(target.Asked, harmless) != purge.Always {
				continue
			}
			target.Purge, t.arrived[e.Resource] = purge.Always, true
		}
		group[e.Resource] = true
	}
	return group, nil
}

// prepareReversal collects the changes to undo.
func (t *stepUndo) prepareReversal(log *watch.Log) error {
	s, err := t.surveyBefore(log.Began)
	if err != nil {
		return err
	}
	group, err := t.chooseGroup(s, log)
	if err != nil {
		return err
	}
	u := undoing{group: group, since: log.Began, times: stampsOf(log.Changes), births: birthsOf(log.Others), asLeft: t.arrived}
	u.purges = len(t.arrived) > 0
	u.isAlone = !slices.ContainsFunc(t.tx.Effects, func(e txn.Effect) bool { return !u.group[e.Resource] })
	by := attribution{t.tx.Effects, &shipment{}, t.before, s.histories}.sort(log.Changes)
	changes := by.of(u.group)
	// For large transactions, apt creates and deletes a temporary directory of symlinks. Do not restore it.
	lasting := slices.DeleteFunc(slices.Clone(log.Changes), func(c watch.Change) bool { return c.Author == "" && pathclass.Temp.Has(c.Path) })
	for _, c := range lasting {
		// dpkg removed this directory with a package whose file list no longer exists.
		unlisted := c.Before.Type == host.Dir && c.After.Type == host.Absent && !t.before.Has(c.Path)
		if c.Author == "" && (unlisted || c.Path == dpkg.AvailableFile) {
			changes = append(changes, c)
		}
	}
	for _, c := range lasting {
		isDeletedLink := c.Before.Type == host.Link && isDeletion(c)
		wasMovedDir := isDeletedLink && (c.Author == "" || s.made[c.Path])
		if wasMovedDir && !slices.ContainsFunc(changes, func(known watch.Change) bool { return known.Number == c.Number }) {
			changes = inOrderOnce(append(changes, c))
		}
	}
	t.forward.usesLog = !t.hasRoomFor(changes)
	if u.set, err = t.forward.load("dpkg", changes); err != nil {
		return err
	}
	s.addPaths(u.set)
	upgraded := map[string]bool{} // the paths of the packages that were not newly installed
	var data []string
	for resource := range u.group {
		if h := s.histories[resource]; h != nil {
			u.earlier, data = append(u.earlier, h.Layers...), append(data, h.Data...)
		}
		for _, c := range by[resource] {
			upgraded[c.Path] = upgraded[c.Path] || !t.arrived[resource]
			t.pathsBy[resource] = append(t.pathsBy[resource], c.Path)
		}
	}
	u.upgrades = slices.DeleteFunc(slices.Clone(u.set), func(p changeset.Path) bool { return !upgraded[string(p.Path)] })
	t.reversal = s.newReversal(t.watcher, u, data)
	for resource := range u.group {
		if s.histories[resource] == nil || t.arrived[resource] {
			s.histories[resource] = &history{Layers: []layer{{Began: u.since}}}
		}
	}
	return nil
}

// evictNewData stops the services of the packages that the undo purges, and moves the data that they wrote to the backups.
func (t *stepUndo) evictNewData() error {
	r, going := t.reversal, map[string]bool{}
	var leaving []txn.Effect
	for resource := range t.arrived {
		if is := t.db.State(resource); is.Status != dpkg.NotInstalled {
			going[resource] = true
			leaving = append(leaving, txn.Effect{Resource: resource, From: dpkg.InstalledState(is.Version), To: dpkg.AbsentState()})
			r.histories[resource].Layers[0].Paths.Paths = r.set
		}
	}
	if len(t.arrived) == 0 || t.neededByOthers(going) { // even if no package was unpacked yet, a rollback may already have restored its data
		return nil
	}
	if err := t.stopUnits(t.before, leaving); err != nil {
		return err
	}
	for resource := range going {
		strays, err := r.straysOf(resource)
		if err != nil {
			return err
		}
		r.addPaths(strays)
		r.set, t.pathsBy[resource] = append(r.set, strays...), append(t.pathsBy[resource], changeset.Names(strays)...)
	}
	changeset.Sort(r.set)
	born, err := t.bornData()
	if err != nil {
		return err
	}
	for _, resource := range slices.Sorted(maps.Keys(going)) {
		fresh, _, err := r.serviceDataAtRisk(resource, r.since)
		if err != nil {
			return err
		}
		judged := slices.Concat(dataPaths(born), r.protected)
		born = append(born, slices.DeleteFunc(fresh, func(d changeset.Data) bool { return changeset.Within(d.Path, judged...) })...)
	}
	t.leaving = leaving
	t.evicted, err = r.evict(t.store, t.step, born, true)
	return err
}

// bornData returns the data that was created since the transaction began, and protects all other data from deletion.
func (t *stepUndo) bornData() (born []changeset.Data, err error) {
	r := t.reversal
	found, err := changeset.FindData(r.w, r.set, r.rules)
	if err != nil {
		return nil, err
	}
	r.protected = append(r.protected, dataPaths(found.Elsewhere)...)
	for _, d := range found.Data {
		if !isReadable(d, found.Elsewhere) {
			r.protected = append(r.protected, d.Path)
			continue
		}
		onlyNew, err := r.holdsOnlyNew(d.Path, r.since)
		if err != nil {
			return nil, err
		}
		made := slices.ContainsFunc(r.set, func(p changeset.Path) bool { return string(p.Path) == d.Path && p.Made() })
		hasPast := !onlyNew || r.shipped.ByOthers(d.Path, t.arrived) || slices.Contains(r.rules.Data, d.Path)
		switch {
		case hasPast && !made:
			r.protected = append(r.protected, d.Path)
		case changeset.IsSystem(d.Path): // back up configuration files individually, so that each can be restored alone
			files, err := t.addedTo(d.Path)
			if err != nil {
				return nil, err
			}
			born = append(born, files...)
		default:
			born = append(born, d)
		}
	}
	return born, nil
}

// addedTo returns the files in a directory that neither dpkg nor a script put there.
func (t *stepUndo) addedTo(dir string) (files []changeset.Data, err error) {
	r := t.reversal
	err = walkFiles(r.w, dir, func(at string) error {
		n, err := r.w.Lstat(at)
		isExplained := r.changed[at] || r.rules.Explains(at) || pathclass.IsCache(at)
		if n.Type == host.File && !isExplained {
			files = append(files, changeset.Data{Path: at, Size: n.Size})
		}
		return err
	})
	return files, err
}

// neededByOthers reports whether removing the given packages would break a package that this undo does not touch.
func (t *stepUndo) neededByOthers(going map[string]bool) bool {
	installed := maps.Clone(t.db.Packages)
	maps.DeleteFunc(installed, func(_ string, p *dpkg.Package) bool { return !p.Installed() })
	broken := slices.Collect(maps.Keys(dpkg.NewGraph(installed).Broken(going)))
	return slices.ContainsFunc(broken, func(who string) bool { return t.targets[who] == nil })
}

// spareGivenUp excludes from the undo the paths of the packages that apt could not restore.
func (t *stepUndo) spareGivenUp() {
	r, spared := t.reversal, map[string]bool{}
	for resource, target := range t.targets {
		if !target.GivenUp {
			continue
		}
		delete(r.group, resource)
		for _, at := range t.pathsBy[resource] {
			spared[at] = true
		}
	}
	r.set = slices.DeleteFunc(r.set, func(p changeset.Path) bool { return spared[string(p.Path)] })
}

// Finish implements Session. It removes the logs.
func (t *stepUndo) Finish() error {
	r := t.reversal
	defer r.w.Close()
	log, err := t.read()
	if err != nil {
		return err
	}
	now, err := t.again()
	if err != nil {
		return err
	}
	after, err := now.readShipment(t.tx.Resources())
	if err != nil {
		return err
	}
	changes := attribution{t.tx.Effects, t.before, after, nil}.sort(log.Changes).of(r.group)
	t.spareGivenUp()
	// Protect older data directories entirely, including files that a service added during the transaction.
	r.protected = append(r.protected, r.foreignData(changes, func(c watch.Change) bool { return c.Born < r.since })...)
	done, _, err := r.run(log, changes)
	if err != nil {
		return err
	}
	for _, dump := range done.Dumps {
		t.step.Stays = port.JoinReasons(t.step.Stays, host.Quoted(dump)+" stays: "+changeset.DumpReason)
	}
	if _, err := t.saveOriginals(); err != nil {
		return err
	}
	if err := t.forgetFailures(t.before, t.leaving); err != nil {
		return err
	}
	t.w.Host.MarkUnsynced()
	if err := t.w.Host.Sync(); err != nil { // sync before dropping the logs, because the undo cannot be repeated without them
		return err
	}
	if err := t.store.NoteUndo(t.step.ID, ""); err != nil { // this also commits the file contents that saveOriginals queued
		return err
	}
	return t.w.Logs().Drop(t.forward.log, t.log)
}
