package packages

import (
	"errors"
	"maps"
	"os"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/internal/pathclass"
	"golem/reconcilers/internal/watch"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A takeBack undoes what the scripts of a step changed, around the restorer's work on the packages themselves. It needs only
// the step's log, so a recovery can do the same. The undo has a log of its own, and may be interrupted and run again.
type takeBack struct {
	*restorer
	store   port.Store
	step    *state.Step
	effects []effect
	forward *watcher
	log     *watch.Log
	before  *shipment
	// arrived has the packages that the step installed and that go without a trace. leaving are those of them that are still there.
	arrived map[string]bool
	leaving []effect
	// pathsBy has the paths of each package.
	pathsBy map[string][]string
	// reversal has the step's changes.
	reversal *reversal
}

// undoSuffix follows the name of a step's log in that of its undo.
const undoSuffix = ".undo"

// beginTakeBack prepares the undo of a watched step, and returns nil for any other. It puts back what the step removed, so that
// the scripts of returning packages find it, and moves the data that was born in the step to the backups.
func (r *restorer) beginTakeBack(store port.Store, s *state.Step, effects []effect) (*takeBack, error) {
	evicted, err := restoreEvicted(r.w, store, s)
	if err != nil {
		return nil, err
	}
	t := &takeBack{
		restorer: r, store: store, step: s, effects: effects, pathsBy: map[string][]string{},
		forward: &watcher{log: watch.StepLog(r.w.Host, s.ID, ""), step: s.ID},
	}
	if len(effects) == 0 || !canWatch(r.w) {
		return nil, nil
	}
	if t.log, err = t.forward.read(r.w.Host); err != nil || t.log.Began == 0 {
		return nil, err
	}
	if err := r.read(); err != nil {
		return nil, err
	}
	resources := (&transaction{effects: effects}).resources()
	if t.before, err = readShipment(r.w.Host, r.db, resources); err != nil {
		return nil, err
	}
	r.watcher = newWatcher(r.w, s, undoSuffix, t.before, resources)
	r.watcher.purging()
	if err := t.prepareReversal(); err != nil {
		return nil, err
	}
	if t.reversal.protected = evicted; slices.ContainsFunc(effects, func(e effect) bool { return !e.To.Installed() }) {
		removed := slices.DeleteFunc(slices.Clone(t.reversal.set), func(p changeset.Path) bool { return p.Before.Type == host.Absent })
		if _, err := t.reversal.undo(removed, changeset.Rules{Mode: changeset.Plain}); err != nil {
			return nil, err
		}
	}
	return t, t.evictNewData()
}

// prepareReversal collects the changes of the packages that the undo takes back. A package that keeps its configuration by
// request keeps what its scripts made, too.
func (t *takeBack) prepareReversal() error {
	w := t.w.Fork()
	w.InForce, w.Needed = func(scrolls.Key) *scrolls.Glyph { return nil }, func(string) bool { return false } // the leaf's glyphs are undone, too
	w.Declares, w.Ledger = func(string, string) *scrolls.Glyph { return nil }, maps.Clone(w.Ledger)
	for _, c := range slices.Backward(t.step.Ledger) {
		if key := host.RecordKey(c.Sort, c.Resource); c.Before == nil {
			delete(w.Ledger, key)
		} else {
			w.Ledger[key] = c.Before
		}
	}
	s, err := view{ctx: t.ctx, w: w, cache: t.cache, watcher: t.watcher}.survey(nil)
	if err != nil {
		return err
	}
	for _, h := range s.histories { // later steps are undone by now
		h.Layers = slices.DeleteFunc(h.Layers, func(l layer) bool { return l.Began >= t.log.Began })
	}
	r := &reversal{survey: s, store: t.store, keep: t.keep, group: map[string]bool{byGolem: true}, since: t.log.Began, asLeft: map[string]bool{}}
	by := attribution{t.effects, &shipment{}, t.before, originsOf(s.histories)}.sort(t.log.Changes)
	arrived := map[string]bool{}
	for _, e := range t.effects {
		target := t.targets[e.Resource]
		if e.stays() || e.isLeftover() || e.From.Status == dpkg.NotInstalled && (target.asked == purgeFalse || len(t.log.Gaps) > 0 && target.purge != purgeTrue) {
			continue
		}
		if r.group[e.Resource] = true; e.From.Status == dpkg.NotInstalled {
			target.purge, arrived[e.Resource], r.asLeft[e.Resource] = purgeTrue, true, true
		}
	}
	changes := changesOf(by, r.group)
	for _, c := range t.log.Changes {
		// dpkg removed such a directory for a package that has no list now
		unlisted := c.Before.Type == host.Dir && c.After.Type == host.Absent && !t.before.Has(c.Path)
		if c.Author == "" && (unlisted || c.Path == dpkg.AvailableFile) {
			changes = append(changes, c)
		}
	}
	if r.set, err = t.forward.load(w, t.store, "dpkg", changes); err != nil {
		return err
	}
	s.note(r.set)
	r.times, t.arrived, t.reversal = stampsOf(t.log.Changes), arrived, r
	var earlier []layer
	older := map[string]bool{} // the paths of the packages that were there before the step
	for resource := range r.group {
		if h := s.histories[resource]; h != nil {
			earlier = append(earlier, h.Layers...)
		}
		for _, c := range by[resource] {
			older[c.Path], t.pathsBy[resource] = older[c.Path] || !arrived[resource], append(t.pathsBy[resource], c.Path)
		}
	}
	r.rules = s.withState(s.rules(r.group, r.since), slices.DeleteFunc(slices.Clone(r.set), func(p changeset.Path) bool { return !older[string(p.Path)] }), earlier)
	if len(arrived) == 0 {
		r.rules = s.forDowngrade(r.rules, earlier)
	}
	for resource := range r.group {
		if s.histories[resource] == nil || arrived[resource] {
			s.histories[resource] = &history{Layers: []layer{{Began: r.since}}}
		}
	}
	return nil
}

// evictNewData stops the services of the packages that go, and moves the data that they wrote to the backups.
func (t *takeBack) evictNewData() error {
	r, going := t.reversal, map[string]string{}
	var leaving []effect
	for resource := range t.arrived {
		if p := t.db.Packages[resource]; p != nil && p.Status != dpkg.NotInstalled {
			going[resource], leaving = purgeTrue, append(leaving, effect{Resource: resource, From: dpkg.InstalledState(p.Version), To: dpkg.AbsentState()})
			r.histories[resource].Layers[0].Paths.Paths = r.set
		}
	}
	if stays, err := t.neededByOthers(going); err != nil || stays || len(going) == 0 {
		return err
	}
	if err := t.stopUnits(t.before, leaving); err != nil {
		return err
	}
	for resource := range going {
		strays, err := r.straysOf(resource)
		if err != nil {
			return err
		}
		r.note(strays)
		r.set, t.pathsBy[resource] = append(r.set, strays...), append(t.pathsBy[resource], changeset.Names(strays)...)
	}
	changeset.Sort(r.set)
	found, err := changeset.FindData(r.w, r.set, r.rules)
	if err != nil {
		return err
	}
	var born []changeset.Data
	for _, d := range found.Data {
		evicts, err := r.holdsOnlyNew(d.Path, r.since)
		if err != nil {
			return err
		}
		made := slices.ContainsFunc(r.set, func(p changeset.Path) bool { return string(p.Path) == d.Path && p.Made() })
		switch {
		case !made && (!evicts || r.shipped.ByOthers(d.Path, t.arrived) || slices.Contains(r.rules.Data, d.Path)):
			r.protected = append(r.protected, d.Path)
		case changeset.IsSystem(d.Path): // files of configuration are of use one by one
			files, err := t.addedTo(d.Path)
			if err != nil {
				return err
			}
			born = append(born, files...)
		default:
			born = append(born, d)
		}
	}
	t.leaving = leaving
	return r.evict(t.store, t.step, born, true)
}

// addedTo returns the files in a directory that neither dpkg nor a script put there.
func (t *takeBack) addedTo(dir string) (files []changeset.Data, err error) {
	r := t.reversal
	err = walk(r.w, dir, func(at string) error {
		n, err := r.w.Lstat(at)
		if n.Type == host.File && !r.changed[at] && !r.rules.Explains(at) && !pathclass.IsCache(at) {
			files = append(files, changeset.Data{Path: at, Size: n.Size})
		}
		return err
	})
	return files, err
}

// neededByOthers reports whether a package that somebody installed since keeps one of those that go.
func (t *takeBack) neededByOthers(going map[string]string) (bool, error) {
	gone := map[string]bool{}
	for resource := range going {
		gone[resource] = true
	}
	broken, err := t.broken(gone, nil)
	return slices.ContainsFunc(slices.Collect(maps.Keys(broken)), func(who string) bool { return t.targets[who] == nil }), err
}

// spareGivenUp takes the packages out of the undo that stay as the step left them, with their paths and strays.
func (t *takeBack) spareGivenUp() {
	r, spared := t.reversal, map[string]bool{}
	for resource, target := range t.targets {
		if !target.givenUp {
			continue
		}
		delete(r.group, resource)
		for _, at := range t.pathsBy[resource] {
			spared[at] = true
		}
	}
	r.set = slices.DeleteFunc(r.set, func(p changeset.Path) bool { return spared[string(p.Path)] })
}

// finish undoes what the scripts still leave, and removes the logs.
func (t *takeBack) finish() error {
	r := t.reversal
	defer r.w.Close()
	l, err := t.watcher.read(t.w.Host)
	if err != nil {
		return err
	}
	shipped, err := readShipment(t.w.Host, t.db, nil)
	if err != nil {
		return err
	}
	after, err := readShipment(t.w.Host, t.db, (&transaction{effects: t.effects}).resources())
	if err != nil {
		return err
	}
	changes := changesOf(attribution{t.effects, t.before, after, nil}.sort(l.Changes), r.group)
	t.spareGivenUp()
	r.times = append(r.times, stampsOf(l.Changes)...)
	if _, err := r.run(changes, &survey{view: view{ctx: t.ctx, w: r.w, cache: t.cache}, shipped: shipped}); err != nil {
		return err
	}
	if err := t.forgetFailures(t.before, t.leaving); err != nil {
		return err
	}
	t.w.Host.MarkUnsynced()
	if err := t.w.Host.Sync(); err != nil { // without the logs, nobody could do it again
		return err
	}
	return errors.Join(os.Remove(t.forward.log), os.RemoveAll(t.watcher.log), t.store.NoteUndo(t.step.ID, ""))
}
