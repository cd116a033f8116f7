package packages

import (
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/internal/watch"
	"golem/reconcilers/port"
)

// An observed is a transaction that runs under a watcher. It ends with the histories of its packages up to date: a package
// that goes or gets an old version back has its layers undone, and any other gets a new one.
type observed struct {
	view
	store port.Store
	// out is the last turn of the batch. Its step has the log, and is the first that an undo takes back.
	out *port.Turn
	tx  *transaction

	before *shipment
	links  map[string]host.Node
	// histories has those that the transaction may change, and dirty the ones that it did.
	histories map[string]*history
	dirty     map[string]bool
	verdict   *verdict
	// reversal undoes layers; nil if there are none to undo.
	reversal *reversal
	// undone has the first layer that is undone, by package.
	undone map[string]int
}

// observe prepares a transaction: it stops the services that go, decides about the data, and moves it to the backups if the
// glyphs ask for that.
func (v view) observe(store port.Store, out *port.Turn, planned *transaction) (*observed, error) {
	tx := *planned
	tx.effects = slices.Clone(tx.effects)
	o := &observed{view: v, store: store, out: out, tx: &tx, dirty: map[string]bool{}, verdict: &verdict{}}
	var err error
	if o.before, err = readShipment(v.w.Host, v.db, tx.resources()); err != nil {
		return nil, err
	}
	o.watcher = newWatcher(v.w, out.Step, "", o.before, tx.resources())
	if o.links, err = unitLinks(v.w.Host); err != nil {
		return nil, err
	}
	if err := v.stopUnits(o.before, tx.effects); err != nil {
		return nil, err
	}
	goesBack := func(e effect) bool { return undoneSince(historyOf(v.w, e.Resource), e) >= 0 }
	if len(tx.modes) == 0 && !slices.ContainsFunc(tx.effects, goesBack) {
		o.histories, err = openHistories(v.w)
		return o, err
	}
	s, err := o.survey(tx.effects)
	if err != nil {
		return nil, err
	}
	if o.histories = s.histories; len(tx.modes) > 0 {
		if err := o.decide(s); err != nil {
			return nil, err
		}
	}
	if err := o.prepareReversal(s); err != nil {
		return nil, err
	}
	return o, s.evict(store, out.Step, o.verdict.evicts, false)
}

// undoneSince returns the first layer that an effect undoes by bringing an old version back; -1 for none.
func undoneSince(h *history, e effect) int {
	if !e.From.Installed() || !e.To.Installed() || dpkg.CompareVersions(e.To.Version, e.From.Version) >= 0 && (h == nil || h.Origin) {
		return -1
	}
	return h.since(e.To.Version, e.From.Version)
}

// decide looks at the data, now that the services have stopped, and takes the purges out that it forbids.
func (o *observed) decide(s *survey) (err error) {
	if o.verdict, err = s.judge(o.tx.modes); err != nil {
		return err
	}
	var late []changeset.Data
	for i := range o.tx.effects {
		if e := &o.tx.effects[i]; len(o.verdict.held[e.Resource]) > 0 && e.hold() {
			late = append(late, o.verdict.held[e.Resource]...)
		}
	}
	if o.tx.dropIdle(); len(o.verdict.stays) > 0 {
		o.watcher.purging()
	}
	for _, d := range o.verdict.stays {
		if slices.Contains(late, d) {
			o.out.Remains = append(o.out.Remains, port.Remain{Name: d.Path, Why: "it holds data (" + port.BytesText(d.Size) +
				"), so its packages keep their configuration and users; purge = true moves it to the backups"})
		}
	}
	return nil
}

// isUndone reports whether a package goes with all its changes.
func (o *observed) isUndone(e effect) bool {
	ownsData := slices.ContainsFunc(o.verdict.held[e.Resource], func(d changeset.Data) bool { return slices.Contains(o.verdict.owners[d.Path], e.Resource) })
	mode := o.tx.modes[e.Resource]
	return mode != "" && mode != purgeFalse && e.To.Status == dpkg.NotInstalled && !ownsData && len(o.verdict.waits[e.Resource]) == 0
}

// prepareReversal collects the layers that the transaction undoes, and takes them out of their histories.
func (o *observed) prepareReversal(s *survey) error {
	gone, from := map[string]bool{}, map[string]int{}
	r := &reversal{survey: s, store: o.store, keep: port.KeeperFor(o.store, o.out.Step), group: map[string]bool{}, asLeft: map[string]bool{}}
	for _, resource := range o.verdict.freed {
		gone[resource], from[resource] = true, 0
	}
	var older []changeset.Path
	for _, e := range o.tx.effects {
		h := s.histories[e.Resource]
		if i := undoneSince(h, e); i >= 0 {
			from[e.Resource], older = i, append(older, pathsOf(h.Layers[i:])...)
		} else if o.isUndone(e) {
			gone[e.Resource], from[e.Resource] = true, 0
			r.asLeft[e.Resource] = slices.ContainsFunc(h.Layers, func(l layer) bool { return l.To == e.From.Version })
		}
	}
	if len(from) == 0 {
		return nil
	}
	var layers, earlier []layer
	for _, resource := range slices.Sorted(maps.Keys(from)) {
		r.group[resource], layers = true, append(layers, s.histories[resource].Layers[from[resource]:]...)
		earlier = append(earlier, s.histories[resource].Layers[:from[resource]]...)
		r.thorough = r.thorough || o.tx.modes[resource] == purgeTrue
	}
	set, err := s.setOf(gone)
	if err != nil {
		return err
	}
	r.set, r.since = compose(o.w, append(set, older...)), beganOf(layers)
	r.times = timesOf(layers)
	r.rules, r.protected = s.rules(r.group, r.since), (&changeset.Return{Data: o.verdict.stays}).DataPaths()
	r.rules.Data = nil
	if r.rules = s.withState(r.rules, older, earlier); len(gone) == 0 {
		r.rules = s.forDowngrade(r.rules, earlier)
	} else {
		o.watcher.purging()
	}
	if r.rules, err = s.withCommands(r.rules, gone, set); err != nil {
		return err
	}
	for _, d := range o.verdict.evicts {
		r.rules.Dirs = append(r.rules.Dirs, d.Path)
	}
	o.reversal, o.undone = r, from
	return nil
}

// timesOf returns the stamps of some layers, oldest first.
func timesOf(layers []layer) []stamp {
	var all []stamp
	for _, l := range layers {
		all = append(all, l.Times...)
	}
	slices.SortStableFunc(all, func(a, b stamp) int { return int(a.Mtime - b.Mtime) })
	return slices.Compact(all)
}

// finish reads the log, undoes the layers that go, and writes the histories.
func (o *observed) finish() error {
	if err := o.noteNamedLinks(o.links, o.tx.effects); err != nil {
		return err
	}
	l, err := o.watcher.read(o.w.Host)
	if err != nil {
		return err
	}
	o.w.Forget()
	now, err := look(o.ctx, o.w)
	if err != nil {
		return err
	}
	after, err := readShipment(o.w.Host, now.db, o.tx.resources())
	if err != nil {
		return err
	}
	by := attribution{o.tx.effects, o.before, after, originsOf(o.histories)}.sort(l.Changes)
	if err := o.addEmptiedDirs(l, by); err != nil {
		return err
	}
	if o.reversal != nil {
		if err := o.reverse(now, l, by); err != nil {
			return err
		}
	}
	if err := o.restoreData(by); err != nil {
		return err
	}
	if err := o.restoreAccounts(by); err != nil {
		return err
	}
	if err := o.addLayers(l, by); err != nil {
		return err
	}
	if err := o.forgetFailures(o.before, o.tx.effects); err != nil {
		return err
	}
	for _, resource := range slices.Sorted(maps.Keys(o.dirty)) {
		if err := o.histories[resource].record(o.w, o.store); err != nil {
			return err
		}
		setHistory(o.out, o.w, resource, o.histories[resource])
	}
	for _, process := range o.watcher.left {
		o.out.Remains = append(o.out.Remains, port.Remain{Name: process, Why: "a package's script started it; what it changes is not recorded"})
	}
	if len(l.Gaps) > 0 {
		o.out.Remains = append(o.out.Remains, port.Remain{Name: string(KeyOf(o.out.Resource)), Why: "its record is not whole: " + l.Gaps[0]})
	}
	return nil
}

// originsOf returns the packages that golem installed.
func originsOf(histories map[string]*history) map[string]bool {
	all := map[string]bool{}
	for resource, h := range histories {
		if h.Origin {
			all[resource] = true
		}
	}
	return all
}

// changesOf returns the changes of some packages in their order, each once.
func changesOf(by map[string][]watch.Change, group map[string]bool) []watch.Change {
	var all []watch.Change
	for resource := range group {
		all = append(all, by[resource]...)
	}
	slices.SortFunc(all, func(a, b watch.Change) int { return a.Number - b.Number })
	return slices.CompactFunc(all, func(a, b watch.Change) bool { return a.Number == b.Number })
}

// reverse undoes the layers that go, and hands their originals on.
func (o *observed) reverse(now view, l *watch.Log, by map[string][]watch.Change) error {
	r := o.reversal
	shipped, err := readShipment(o.w.Host, now.db, nil)
	if err != nil {
		return err
	}
	changes := changesOf(by, r.group)
	r.times = append(r.times, stampsOf(l.Changes)...)
	done, err := r.run(changes, &survey{view: now, shipped: shipped})
	if err != nil {
		return err
	}
	for resource, paths := range r.handOver(done, changes, shipped) {
		if o.histories[resource] != nil {
			o.inherit(resource, paths)
			delete(done.Handed, resource)
		}
	}
	if err := done.Bequeath(o.w, o.store, o.out); err != nil { // to commands
		return err
	}
	for resource, i := range o.undone {
		o.histories[resource].Layers, o.dirty[resource] = o.histories[resource].Layers[:i], true
	}
	for _, stay := range done.Stays {
		if !stay.Passes {
			o.out.Remains = append(o.out.Remains, port.Remain{Name: stay.What, Why: stay.Why})
		}
	}
	return nil
}

// inherit puts paths into a package's history, with their first times.
func (o *observed) inherit(resource string, paths []changeset.Path) {
	h, replaced := o.histories[resource], changeset.Index(paths)
	if h.replace(paths); len(h.Layers) > 0 {
		times := slices.DeleteFunc(slices.Clone(o.reversal.times), func(s stamp) bool { return replaced[string(s.Path)] == nil })
		h.Layers[0].Times = timesOf([]layer{h.Layers[0], {Times: times}})
	}
	o.dirty[resource] = true
}

// addLayers records the changes of the packages that stay golem's.
func (o *observed) addLayers(log *watch.Log, by map[string][]watch.Change) error {
	for _, e := range o.tx.effects {
		h := o.histories[e.Resource]
		if _, undone := o.undone[e.Resource]; undone || e.stays() && (h == nil || !h.Origin) {
			continue
		}
		if h == nil {
			h = &history{Origin: e.From.Status == dpkg.NotInstalled && e.To.Installed(), Before: e.Files}
		}
		if o.histories[e.Resource], o.dirty[e.Resource] = h, true; !h.Origin && !e.To.Installed() {
			h.Layers = nil
			continue
		}
		l := layer{From: e.From.InstalledVersion(), To: e.To.InstalledVersion(), Began: o.watcher.began, Times: stampsOf(log.Changes), Gaps: log.Gaps}
		changes, err := by[e.Resource], error(nil)
		if !e.To.Installed() && len(h.Layers) > 0 {
			changes, err = o.withoutRuntimeFiles(h, changes)
		}
		if err == nil {
			err = o.addChanges(&l, e.Resource, changes)
		}
		if err != nil {
			return err
		}
		h.Layers, h.Removed, h.Purge = append(h.Layers, l), !e.To.Installed(), o.tx.modes[e.Resource]
		if !e.To.Installed() {
			h.Data = (&changeset.Return{Data: slices.Concat(o.verdict.held[e.Resource], o.verdict.waits[e.Resource])}).DataPaths()
			h.Data = slices.DeleteFunc(h.Data, func(at string) bool { return !slices.Contains(o.verdict.owners[at], e.Resource) })
		}
	}
	for resource, changes := range by {
		if h := o.histories[resource]; h != nil && len(h.Layers) > 0 && o.tx.effect(resource) == nil {
			if err := o.addChanges(&h.Layers[len(h.Layers)-1], resource, changes); err != nil {
				return err
			}
			o.dirty[resource] = true
		}
	}
	return nil
}

func (o *observed) addChanges(l *layer, resource string, changes []watch.Change) error {
	set, err := o.watcher.load(o.w, o.store, resource, changes)
	if err != nil {
		return err
	}
	return l.setPaths(o.w, o.store, compose(o.w, append(set, l.Paths.Paths...)))
}
