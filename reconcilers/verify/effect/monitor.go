package effect

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/configtest"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

const (
	maxQuotes       = 3
	maxUndoneErrors = 100
	// settleTime is how long a server may take to open its files and ports after a start or reload. golem does not wait
	// for it. If less time has passed, it draws no conclusion from an unopened file or port.
	settleTime = 900 * time.Millisecond
)

// A Monitor finds out which changes of a run took effect.
type Monitor struct {
	timeline
	// UndoneErrors has hashes of the errors that services logged about changes which golem then rolled back. The journal
	// stores them, so that a retry does not dismiss the same error as old.
	UndoneErrors []string
	// HasChecks is true if a check of any scroll judges the run.
	HasChecks bool

	forecast       *Forecast
	root           rootfs.Root
	failsLeaves    bool
	hasBind        bool // BIND was installed before the run
	began          time.Duration
	batchBegan     time.Duration
	earlier        []Pending
	fired          []func(Pending) bool // one per fired trigger, like reload_on; reports whether that trigger covers a file
	skipped        []Pending            // the files that a reload did not open, refused, or for which it asked for a restart
	staleAfterUndo []Finding            // warnings about rolled-back files that the service's reload did not reread
	unitFiles      []change
	programs       []replacedProgram
	accessChanges  []change // the files whose mode or owner changed, and not their content
	writes         []change // each new content of any file, also by an undo; only with hasBind
	ports          portTracker
	triggerKeys    map[string]scrolls.Key // the glyph of the latest trigger that has fired on each unit
	served         map[string]bool        // see IsServed
	activeBefore   []string               // the services that were active before the run
	// mayHaveNewReaders is true if a file has changed since a program ran, and Infer has not looked at that file yet.
	hasRunPrograms, mayHaveNewReaders bool
	// unjudged has the changes that the plan could not judge, and that Infer has not looked at yet.
	unjudged []change

	leafState
	suspended     map[string]leafState // of the open leaves, by path
	firstLogSizes map[string]int64     // each log file's size before this run first started or reloaded its service
	// recoveredAt has the time at which the recovery from a crash, just before this run, started or reloaded a unit.
	recoveredAt map[string]time.Time
	// The report prefers the errors that name a changed file.
	quotesOnChanges, otherQuotes []LoggedError
}

// Monitor returns a Monitor for the run that applies the plan. Call Close at the run's end.
func (f *Forecast) Monitor(ctx context.Context, w *port.World, ignore []string, failsLeaves bool) *Monitor {
	m := &Monitor{
		timeline: timeline{
			Run: f.Run, host: w.Host, isRun: true, ignore: slices.Concat(ignore, f.ignore), needsNoRestart: f.needsNoRestart, index: f.index,
			writtenTriggers: f.writtenTriggers, omitted: f.omitted, sysctlBefore: f.sysctlBefore, onlyComments: f.onlyComments,
			verdicts: f.verdicts, judgedInRun: f.judgedInRun, inferred: f.inferred, world: w, blobs: w.Blobs,
		},
		forecast: f, root: rootfs.Root(w.Host.Root), failsLeaves: failsLeaves, began: host.MonotonicNow(),
		earlier: f.verifiedEarlier(ctx, w), firstLogSizes: map[string]int64{}, suspended: map[string]leafState{},
		recoveredAt: map[string]time.Time{}, triggerKeys: map[string]scrolls.Key{}, activeBefore: activeUnits(w.Host, "*.service"),
		served: map[string]bool{},
	}
	systemd.Observe(w.Host, func(verb, unit string) func(error) { return m.beforeAction(ctx, verb, unit) })
	if m.isLive() {
		m.hasBind, w.Settler = !m.root.Lacks(bindProgram), m.settle
		for _, a := range f.actions { // a package's script may stop a unit without golem
			m.ports.track(a.unit, openFiles(m.root, a.unit))
		}
	}
	return m
}

// isLive reports whether the host is the running system, so that its kernel and journal can be queried.
func (m *Monitor) isLive() bool { return m.host.Root == "/" && m.host.Systemd() }

// Close stops following the run.
func (m *Monitor) Close() {
	systemd.Observe(m.host, nil)
	m.world.Settler = nil
	m.BeginLeaf()
}

// BeforeBatch records that golem begins to apply a group of changes. sort is their resource type, such as paths or packages.
func (m *Monitor) BeforeBatch(sort string) {
	m.batchBegan = host.MonotonicNow()
	if sort != port.PathSort && m.isLive() { // a program may start or stop any service
		m.index, m.ports.tracksNewUnits = nil, true
		m.ports.start()
	}
}

// AddTurn records a change that golem has just applied.
func (m *Monitor) AddTurn(t *port.Turn) {
	if !t.Acts || len(t.Step.Glyphs) == 0 {
		return
	}
	at := m.batchBegan // a command may reload a service right after its own change
	if t.Sort == port.PathSort {
		at = host.MonotonicNow()
		delete(m.served, t.Resource)
		m.mayHaveNewReaders = m.mayHaveNewReaders || (m.hasRunPrograms && isSettingsTurn(t))
	} else {
		m.index, m.hasRunPrograms = nil, true
	}
	if m.index != nil {
		clear(m.index.trees) // the file may include others
	}
	m.addChanges(t, at)
	m.addUnjudged(t, at)
	m.addWrite(t, at)
	m.addReplacedPrograms(t, at)
	c := newChange(t, at)
	if isSettingsTurn(t) && t.Replacement.From.Type == host.File && t.Replacement.From.SameContent(t.Replacement.To) {
		m.accessChanges = append(m.accessChanges, c)
	}
	if c.key.Kind() == "process" {
		c.path = systemd.Dir + "/" + port.ServiceOf(t.Resource)
	}
	if host.HoldsUnits(c.path) && len(t.Set) > 0 && m.isLive() {
		m.index, m.unitFiles = nil, append(m.unitFiles, c)
	}
}

// AddTrigger records a trigger that has fired. A command like `rndc reload` is assumed to have loaded the files,
// because golem cannot reliably verify that.
func (m *Monitor) AddTrigger(t port.Trigger, g *scrolls.Glyph, resource string) {
	m.addHandler(g, "run")
	m.addCommand(g, host.MonotonicNow())
	m.triggerKeys[resource] = g.Key
	m.fired = append(m.fired, func(p Pending) bool { return p.isLoadedBy(t, g, resource) })
}

// beforeAction starts to watch a unit and the services that are part of it. It is called after the configuration test,
// just before systemctl runs.
func (m *Monitor) beforeAction(ctx context.Context, verb, unit string) (done func(error)) {
	if systemd.Suffix(unit) != "service" {
		return m.recordSocketStart(verb, unit)
	}
	var units []string
	if m.isLive() {
		units = append([]string{unit}, m.followers(unit)...)
	}
	isReplaced := func(u *watch) bool { return slices.Contains(units, u.unit) }
	m.dropWatches(isReplaced)
	last, hasActed := systemd.LastAction(m.host, unit)
	for _, id := range units {
		if hasActed && last.Before(wallTime(m.began)) {
			m.recoveredAt[id] = last
		}
		if verb != "stop" && verb != "start" {
			m.awaitLoaded(ctx, id, last)
		}
		open := openFiles(m.root, id)
		m.ports.track(id, open)
		if verb != "stop" {
			m.watches = append(m.watches, m.newWatch(verb, id, open))
		}
	}
	at := host.MonotonicNow()
	return func(err error) {
		if err != nil { // the error already quotes the unit's log
			m.dropWatches(isReplaced)
		} else if verb != "stop" && verb != "start" { // a start is a no-op for a running unit, so its real start time is queried later
			m.actions = append(m.actions, action{verb, unit, at})
		}
		if m.isLive() {
			m.ports.actedAt[unit] = at
		}
	}
}

func (m *Monitor) followers(unit string) (ids []string) {
	for _, s := range m.readers().filter(func(s *service) bool { return slices.Contains(s.leaders(), unit) }) {
		ids = append(ids, s.ID)
	}
	return ids
}

func (m *Monitor) newWatch(verb, unit string, open map[string]string) *watch {
	u := &watch{action: action{verb, unit, host.MonotonicNow()}, wasRunning: len(open) > 0, logSizes: logSizes(m.root, unit, open)}
	u.settling = m.newSettling(verb, unit)
	systemd.SetLogSizes(m.host, unit, u.logSizes)
	for file, size := range u.logSizes {
		if _, isKnown := m.firstLogSizes[file]; !isKnown {
			m.firstLogSizes[file] = size
		}
	}
	if verb != reload {
		return u
	}
	for _, p := range slices.Concat(m.pendingFiles(m.earlier), m.untouchedEarlier(), m.restored) {
		if p.Unit == unit && p.Needs == reload && !m.isLoaded(p) {
			u.files = append(u.files, p)
		}
	}
	if m.world.UpTime >= settleTime && m.suspendedDetectors() < maxOpenDetectors {
		u.opens = detectOpens(u.pathsToOpen())
	}
	return u
}

// untouchedEarlier returns the files that earlier runs left waiting for a load, unless this run changed them again. A setting that
// waits for a start does so until a run changes that very setting. It omits zones, for which no reload counts.
func (m *Monitor) untouchedEarlier() []Pending {
	return slices.DeleteFunc(slices.Clone(m.earlier), func(p Pending) bool {
		isRewritten := slices.ContainsFunc(m.changes, func(c change) bool { return c.path == p.Path })
		keepsSetting := p.Setting != "" && !m.verdicts[fileOfUnit{p.Unit, p.Path}].changes(p.Setting)
		return p.Zone != "" || (isRewritten && !keepsSetting)
	})
}

func (m *Monitor) dropWatches(drop func(*watch) bool) {
	m.watches = slices.DeleteFunc(m.watches, func(u *watch) bool {
		if drop(u) {
			u.opens.close()
		}
		return drop(u)
	})
}

// CheckUnits examines the units that golem has just started or reloaded, once they have stayed up. It returns an error,
// with the key of the unit's glyph, if a unit has logged that it rejects a change.
func (m *Monitor) CheckUnits(ctx context.Context) (key scrolls.Key, err error) {
	defer m.dropWatches(func(*watch) bool { return true })
	for _, u := range m.watches {
		if u.settling == nil || !u.settling.hasSettled {
			m.awaitLoaded(ctx, u.unit, wallTime(u.at))
		}
		m.noteUnopened(u)
	}
	for _, u := range m.watches {
		units := []string{u.unit}
		for _, s := range m.readers().filter(func(s *service) bool { return s.ID == u.unit }) {
			units = slices.Concat(units, s.leaders(), s.Aliases)
		}
		if slices.ContainsFunc(units, func(unit string) bool { return configtest.Matches(m.ignore, "log:"+unit) }) {
			continue
		}
		rejection, owner := m.readErrors(ctx, u), m.keyOf(units)
		failsLeaf := rejection != nil && owner != "" && m.failsLeaves
		if failsLeaf && err == nil {
			key, err = owner, rejection
		}
	}
	return key, err
}

// keyOf returns the key of a glyph that declares one of the units. Without such a glyph, it returns the key of an inferred trigger
// that has fired on one of the units, or "".
func (m *Monitor) keyOf(units []string) (key scrolls.Key) {
	if g := declaringGlyph(m.world, units); g != nil {
		return g.Key
	}
	for _, unit := range units {
		key = cmp.Or(key, m.triggerKeys[unit])
	}
	return key
}

// Undo makes the monitor forget the changes that golem is about to roll back. It first reads the units' logs, which
// may explain why a check has failed.
func (m *Monitor) Undo(ctx context.Context, steps []*state.Step, failure error) {
	if len(steps) == 0 {
		return
	}
	if failed, hasLog := errors.AsType[*systemd.Error](failure); hasLog {
		m.dropWatches(func(u *watch) bool { return u.unit == failed.Unit })
	}
	_, _ = m.CheckUnits(ctx) // the caller already has a failure to report
	isUndone := map[*state.Step]bool{}
	for _, s := range steps {
		isUndone[s] = true
	}
	m.addUndoneWrites(isUndone)
	byUndoneStep := func(c change) bool { return isUndone[c.step] }
	for _, p := range m.pendingFiles(m.earlier) {
		isRestored := slices.ContainsFunc(m.changes, func(c change) bool { return c.path == p.Path && byUndoneStep(c) })
		if isRestored && m.isLoaded(p) && !slices.ContainsFunc(m.skipped, p.isSameFile) {
			p.At, p.Needs = host.MonotonicNow(), reload
			m.restored = append(m.restored, p)
		}
	}
	m.changes, m.unitFiles = slices.DeleteFunc(m.changes, byUndoneStep), slices.DeleteFunc(m.unitFiles, byUndoneStep)
	m.unjudged = slices.DeleteFunc(m.unjudged, byUndoneStep)
	m.omissions = slices.DeleteFunc(m.omissions, func(o omission) bool { return isUndone[o.step] })
	m.programs = slices.DeleteFunc(m.programs, func(p replacedProgram) bool { return isUndone[p.step] })
	m.accessChanges = slices.DeleteFunc(m.accessChanges, byUndoneStep)
	m.permissions = slices.DeleteFunc(m.permissions, func(c permissionChange) bool { return isUndone[c.step] })
	m.written = slices.DeleteFunc(m.written, func(file written) bool { return isUndone[file.step] })
	m.UndoneErrors = appendNew(m.UndoneErrors, m.leafErrors...)
	m.UndoneErrors = m.UndoneErrors[max(0, len(m.UndoneErrors)-maxUndoneErrors):]
}

// BeginLeaf is called before each part of the scroll that can be rolled back separately. It stops monitoring the units
// that the previous part's rollback reloaded, so that their errors are not blamed on this part. It warns if such a
// reload skipped a restored file, as BIND does with a zone that is older than the loaded one.
func (m *Monitor) BeginLeaf() {
	for _, u := range m.watches {
		if len(m.restored) > 0 && u.opens.sawNone() && host.MonotonicNow()-u.at >= settleTime {
			u.files[0].Needs = restart
			f := describe(u.files, "%s did not open the restored %s, so it may use the undone change until a %s.")
			f.IsInStatus = false
			m.staleAfterUndo = append(m.staleAfterUndo, f.withFix(m.host, "Run:", f.Fix))
		}
	}
	m.dropWatches(func(*watch) bool { return true })
	m.leafErrors, m.restored = nil, nil
}

// A Result is the part of a run's report that a Monitor contributes.
type Result struct {
	NotInEffect  []Finding
	LoggedErrors []LoggedError
	Ports        []PortChange
	// Pending is the encoded list of changed files that services have not loaded yet. PendingChanged is true if it differs
	// from the journal's copy.
	Pending        string
	PendingChanged bool
}

// Result compares the run's changes with the reloads and restarts that really happened. If the whole run was rolled
// back, it returns only the logged errors.
func (m *Monitor) Result(ctx context.Context, isRolledBack bool) (r Result) {
	r.LoggedErrors = appendNew(nil, slices.Concat(m.quotesOnChanges, m.otherQuotes)...)
	r.LoggedErrors = r.LoggedErrors[:min(len(r.LoggedErrors), maxQuotes)]
	if isRolledBack {
		return r
	}
	m.BeginLeaf()
	var own, stored []Pending
	zones := m.unloadedZones(ctx)
	unloaded := slices.DeleteFunc(slices.Clone(m.earlier), func(p Pending) bool { return p.Zone == "" || slices.ContainsFunc(zones, p.isSameFile) })
	for _, p := range m.withPrograms(slices.Concat(m.untouchedEarlier(), m.pendingFiles(m.earlier))) {
		if i := slices.IndexFunc(m.skipped, p.isSameFile); i >= 0 {
			s := m.skipped[i]
			p.Needs, p.At, p.ReloadSkipped = s.Needs, max(p.At, s.At), s.ReloadSkipped
			p.Objection, p.Obstacle, p.isUnreadable = s.Objection, s.Obstacle, s.isUnreadable
			hasSpoken := p.Objection+p.Obstacle != ""
			p.IsDoubtful = !hasSpoken && (p.IsDoubtful || !m.readers().isOwnFile(p.Unit, p.Path))
		}
		if !m.isLoaded(p) && !slices.ContainsFunc(zones, p.isSameFile) {
			unloaded = append(unloaded, p)
		}
	}
	isDeclared := func(p Pending) bool { return scrollOf(m.world, p.Path) != "" }
	var zoneWarnings []Finding
	for _, p := range stillPending(ctx, m.world, append(unloaded, zones...)) {
		p.Fired = p.Fired || slices.ContainsFunc(m.fired, func(loads func(Pending) bool) bool { return loads(p) })
		switch {
		case p.At < m.began && !slices.ContainsFunc(m.skipped, p.isSameFile):
		case p.Zone != "":
			zoneWarnings = append(zoneWarnings, p.describeZone(m.host))
		default:
			own = append(own, p)
		}
		p.Boot = m.host.BootID()
		if p.scroll(m.world) != "" {
			stored = append(stored, p)
		}
	}
	if len(stored) > 0 {
		r.Pending = string(host.Encode(stored))
	}
	r.PendingChanged = r.Pending != m.forecast.stored

	canTrigger := func(p Pending) bool { return m.HasScroll && isDeclared(p) }
	lockOuts := findingsOf(m.lockOuts(m.world))
	own = slices.DeleteFunc(own, func(p Pending) bool {
		at := slices.IndexFunc(lockOuts, func(f Finding) bool { return p.isUnreadable && f.Unit == p.Unit })
		if at >= 0 {
			lockOuts[at].Fails = lockOuts[at].Fails || m.failsRun(m.world, p)
		}
		return at >= 0
	})
	services := m.advise(m.world, own, "%s reads %s, but was not %sed afterwards.", canTrigger)
	tables := findingsOf(m.unbuiltTables(m.world, m.forecast.tablesBefore))
	r.NotInEffect = slices.Concat(
		lockOuts, services, zoneWarnings, tables, m.omittedCommands(), m.staleAfterUndo, findingsOf(m.fileFaults(m.world)), m.unitFileWarnings(ctx),
	)
	r.Ports = m.ports.changes(m.root, wallTime(m.began))
	return r
}
