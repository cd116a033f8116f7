package scripts

import (
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// watched is the Recorder for hosts on which golem can intercept apt's writes.
type watched struct{ view }

// A transaction is the Session that runs apt and logs its writes. At its end, it undoes the earlier script changes of
// purged and downgraded packages, and records the new script changes of all others.
type transaction struct {
	*watcher
	out *port.Turn
	tx  *txn.Transaction

	before *shipment
	links  map[string]host.Node
	// bringers maps each installed package to the declared packages that pulled it in. It is set after apt has run.
	bringers map[string][]string
	// histories holds each package's recorded script changes. dirty marks those to write back to the journal.
	histories map[string]*history
	dirty     map[string]bool
	// verdict lists the user data found for the packages to remove. The field judged is the snapshot of the packages' files
	// that this search used, or nil if there was no search.
	verdict *verdict
	judged  *survey
	// hasData marks the packages whose removal script unexpectedly deleted data, which golem restored.
	hasData map[string]bool
	// movedDirs are the symlinks that replace shipped directories of the removed packages.
	movedDirs []string
	// reversal undoes the script changes of purged and downgraded packages; nil if there are none.
	reversal *reversal
	// undone maps each package to an index in its history's Layers. The script changes from that index on are undone.
	undone map[string]int

	// departures are the packages to remove, and shippedSums the checksums of their files.
	departures  []*departure
	shippedSums map[string]bool
	// returning holds the files and accounts that a rollback restores with the reinstalled packages.
	returning []*comeback
}

// Begin implements Recorder. It moves data to the backups if the glyphs ask for that.
func (r watched) Begin(store port.Store, last *port.Turn, tx *txn.Transaction) (_ Session, err error) {
	if len(tx.Effects) == 0 {
		return unwatched{view: r.view}, nil
	}
	last.Remains = nil // clear the results of an earlier attempt
	t := &transaction{
		out: last, tx: tx, dirty: map[string]bool{}, verdict: &verdict{owners: map[string][]string{}},
		hasData: map[string]bool{}, undone: map[string]int{},
	}
	if t.before, err = r.readShipment(tx.Resources()); err != nil {
		return nil, err
	}
	t.watcher = r.newWatcher(store, last.Step, state.StepLog(last.Step.ID), t.before)
	if slices.ContainsFunc(tx.Effects, func(e txn.Effect) bool { return !e.To.Installed() }) {
		t.beStrict()
		if err := t.reserveForUndo(); err != nil {
			return nil, err
		}
	}
	if t.links, err = unitLinks(r.w.Host); err != nil {
		return nil, err
	}
	if err := r.stopUnits(t.before, tx.Effects); err != nil {
		return nil, err
	}
	for _, phase := range []func() error{t.prepare, t.watchMovedDirs, t.recordDepartures, t.putBack} {
		if err := phase(); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// prepare loads the recorded script changes, selects those to undo, and moves the data of purged packages to the backups.
func (t *transaction) prepare() (err error) {
	goesBack := func(e txn.Effect) bool { return firstDowngraded(historyOf(t.w, e.Resource), e) >= 0 }
	if len(t.tx.Modes) == 0 && !slices.ContainsFunc(t.tx.Effects, goesBack) && !slices.ContainsFunc(t.tx.Effects, isFoundPurge) {
		t.histories, err = openHistories(t.w)
		return err
	}
	s, err := t.survey(t.tx.Effects)
	if err != nil {
		return err
	}
	t.histories = s.histories
	if err := t.judgeAgain(s); err != nil {
		return err
	}
	if err := t.prepareReversal(s); err != nil {
		return err
	}
	if err := t.judgeFound(s); err != nil {
		return err
	}
	if err := t.needRoomForGenerated(); err != nil {
		return err
	}
	t.evicted, err = s.evict(t.store, t.step, t.verdict.evicts, false)
	return err
}

// judgeAgain repeats the search for data after the services have stopped, and cancels the purges of packages that now have data.
func (t *transaction) judgeAgain(s *survey) (err error) {
	if len(t.tx.Modes) == 0 {
		return nil
	}
	t.judged = s
	if t.verdict, err = s.judge(t.tx.Modes, &reported{}); err != nil {
		return err
	}
	var late []changeset.Data
	for i := range t.tx.Effects {
		if e := &t.tx.Effects[i]; len(t.verdict.held[e.Resource]) > 0 && e.Spare() {
			late = append(late, t.verdict.held[e.Resource]...)
			if err := t.backUpAsPlanned(e.Resource, changeset.Names(s.sets[e.Resource])); err != nil {
				return err
			}
		}
	}
	t.tx.DropIdle()
	for _, d := range t.verdict.stays {
		if slices.Contains(late, d) {
			why := "it holds data (" + d.Detail() + "), so its packages keep their configuration and users"
			if !d.IsElsewhere() {
				why += "; purge = true moves it to the backups"
			}
			t.out.KeptData = append(t.out.KeptData, port.Remain{Name: d.Path, Why: why})
		}
	}
	return nil
}

// remains adds to the report an item that the run leaves behind.
func (t *transaction) remains(name, why string) {
	t.out.Remains = append(t.out.Remains, port.Remain{Name: name, Why: why})
}

// isUndone reports whether an effect purges a package and also undoes its script changes.
func (t *transaction) isUndone(e txn.Effect) bool {
	mode, judged := t.tx.Modes[e.Resource]
	ownsData := slices.ContainsFunc(t.verdict.held[e.Resource], func(d changeset.Data) bool { return t.verdict.owns(e.Resource, d) })
	isPurged := judged && purge.Package{Mode: mode, Recorded: true, HoldsData: ownsData}.Purges()
	return isPurged && e.To.Status == dpkg.NotInstalled && len(t.verdict.waits[e.Resource]) == 0
}

// prepareReversal collects the script changes to undo: all of a purged package, and the upgrades of a downgraded one.
func (t *transaction) prepareReversal(s *survey) error {
	gone, asLeft := map[string]bool{}, map[string]bool{}
	for _, resource := range t.verdict.freed {
		gone[resource], t.undone[resource] = true, 0
	}
	var upgrades []changeset.Path
	for _, e := range t.tx.Effects {
		h := s.histories[e.Resource]
		if i := firstDowngraded(h, e); i >= 0 {
			t.undone[e.Resource], upgrades = i, append(upgrades, pathsOf(h.Layers[i:])...)
		} else if t.isUndone(e) {
			gone[e.Resource], t.undone[e.Resource] = true, 0
			asLeft[e.Resource] = slices.ContainsFunc(h.Layers, func(l layer) bool { return l.To == e.From.Version })
		}
	}
	if len(t.undone) == 0 {
		return nil
	}
	u := undoing{group: map[string]bool{}, asLeft: asLeft, upgrades: upgrades, purges: len(gone) > 0}
	var layers []layer
	for _, resource := range slices.Sorted(maps.Keys(t.undone)) {
		all, first := s.histories[resource].Layers, t.undone[resource]
		u.group[resource], layers, u.earlier = true, append(layers, all[first:]...), append(u.earlier, all[:first]...)
	}
	u.isAlone = !slices.ContainsFunc(t.tx.Effects, func(e txn.Effect) bool { return !u.group[e.Resource] })
	set, err := s.setOf(gone)
	if err != nil {
		return err
	}
	u.set, u.since, u.times = compose(t.w, append(set, upgrades...)), beganOf(layers), timesOf(layers)
	for _, l := range layers {
		u.births = append(u.births, l.Births...)
	}
	r := s.newReversal(t.watcher, u, nil)
	if r.protected, err = s.besidePackages(); err != nil {
		return err
	}
	r.protected = append(r.protected, dataPaths(t.verdict.stays)...)
	r.rules, err = s.withCommands(r.rules, gone, set)
	r.rules.Dirs = append(r.rules.Dirs, dataPaths(t.verdict.evicts)...)
	t.reversal = r
	return err
}

// Finish implements Session.
func (t *transaction) Finish() error {
	if err := t.finishComebacks(); err != nil {
		return err
	}
	t.w.Forget()
	now, err := t.again()
	if err != nil {
		return err
	}
	if err := now.logNamedLinks(t.log, t.links, t.tx.Effects); err != nil {
		return err
	}
	log, err := t.read()
	if err != nil {
		return err
	}
	after, err := now.readShipment(t.tx.Resources())
	if err != nil {
		return err
	}
	t.bringers = t.tx.Bringers(now.db)
	by := attribution{t.tx.Effects, t.before, after, t.histories}.sort(log.Changes)
	for _, phase := range []func(*watch.Log, byPackage) error{
		t.addEmptiedDirs, t.restoreData, t.reverse, t.restoreFoundDirs, t.restoreAccounts, t.addLayers, t.recordRemovals,
	} {
		if err := phase(log, by); err != nil {
			return err
		}
	}
	if err := t.forgetFailures(t.before, t.tx.Effects); err != nil {
		return err
	}
	for _, c := range t.returning {
		ForgetSavedPurge(t.out, t.w, c.effect.Resource)
	}
	for _, resource := range slices.Sorted(maps.Keys(t.dirty)) {
		if err := t.histories[resource].record(t.w, t.store); err != nil {
			return err
		}
		setHistory(t.out, t.w, resource, t.histories[resource])
	}
	for _, process := range t.left {
		t.remains(process, "a package's script started it. "+watch.RestartAdvice)
	}
	if len(log.Gaps) > 0 {
		t.remains(string(txn.KeyOf(t.out.Resource)), "its record is not whole: "+log.Gaps[0])
	}
	return nil
}

// reverse undoes the script changes of purged and downgraded packages. If a remaining package or command changed the same
// file, it receives the file's original content for its own undo.
func (t *transaction) reverse(log *watch.Log, by byPackage) error {
	r := t.reversal
	if r == nil {
		return nil
	}
	changes := by.of(r.group)
	done, after, err := r.run(log, changes)
	if err != nil {
		return err
	}
	for resource, paths := range r.handOver(done, changes, after.shipped) {
		if h := t.histories[resource]; h != nil {
			h.inherit(paths, r.times)
			t.dirty[resource] = true
			delete(done.Handed, resource)
		}
	}
	if err := done.Bequeath(t.w, t.store, t.out); err != nil { // if a command glyph also changed a file, give it the original content for its own undo
		return err
	}
	for resource, first := range t.undone {
		t.histories[resource].Layers, t.dirty[resource] = t.histories[resource].Layers[:first], true
	}
	for _, stay := range done.Stays {
		if !stay.Passes {
			t.remains(stay.What, stay.Why)
		}
	}
	return nil
}

func (t *transaction) undoes(resource string) bool {
	_, undone := t.undone[resource]
	return undone
}

// addLayers records this transaction's script changes for each package, except those whose changes were just undone.
func (t *transaction) addLayers(log *watch.Log, by byPackage) error {
	for _, e := range t.tx.Effects {
		if t.undoes(e.Resource) || (e.Stays() && !t.histories[e.Resource].isOrigin()) {
			continue
		}
		if err := t.addLayer(e, log, by[e.Resource]); err != nil {
			return err
		}
	}
	for resource, changes := range by { // changes made by the dpkg triggers of other packages
		if h := t.histories[resource]; h != nil && len(h.Layers) > 0 && t.tx.Effect(resource) == nil {
			if err := t.addChanges(&h.Layers[len(h.Layers)-1], resource, changes); err != nil {
				return err
			}
			t.dirty[resource] = true
		}
	}
	return nil
}

func (t *transaction) addLayer(e txn.Effect, log *watch.Log, changes []watch.Change) (err error) {
	h := t.histories[e.Resource]
	if h == nil {
		h = &history{Origin: e.Arrives() && !t.returnsFound(e.Resource), Before: e.Files, With: t.bringers[e.Resource]}
		t.recallData(h, e.Resource)
	}
	t.histories[e.Resource], t.dirty[e.Resource] = h, true
	removed := !e.To.Installed()
	if removed && (!h.Origin || e.PurgesFound) {
		h.Layers = nil
		return nil
	}
	if removed && len(h.Layers) > 0 {
		if changes, err = t.withoutRuntimeFiles(h, changes); err != nil {
			return err
		}
	}
	name, _ := t.db.Split(e.Resource)
	unchanged := slices.DeleteFunc(slices.Clone(log.Others), func(c watch.Change) bool { return c.Author != name })
	l := layer{
		From: e.From.InstalledVersion(), To: e.To.InstalledVersion(), Began: t.began,
		Times: stampsOf(log.Changes), Births: birthsOf(unchanged), Gaps: log.Gaps,
	}
	if err := t.addChanges(&l, e.Resource, changes); err != nil {
		return err
	}
	h.Layers, h.Removed, h.Purge = append(h.Layers, l), removed, t.tx.Modes[e.Resource]
	if removed {
		data := slices.Concat(t.verdict.held[e.Resource], t.verdict.waits[e.Resource])
		h.Data = dataPaths(slices.DeleteFunc(data, func(d changeset.Data) bool {
			isFoundByName := t.verdict.serviceOwners[d.Path] != nil // not recorded, because another package may later use a directory of that name
			return d.IsElsewhere() || isFoundByName || !t.verdict.owns(e.Resource, d)
		}))
	}
	return nil
}

func (t *transaction) addChanges(l *layer, resource string, changes []watch.Change) error {
	set, err := t.load(resource, changes)
	if err != nil {
		return err
	}
	return l.setPaths(t.w, t.store, compose(t.w, append(set, l.Paths.Paths...)))
}
