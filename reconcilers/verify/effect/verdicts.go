package effect

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/servers"
	"golem/scrolls"
	"golem/state"
)

// This file asks a server's description how a run's changes get into effect. The description sees all the server's settings
// before and after the run, since a setting may move between files, and another file may make a reload harmless.

// A fileOfUnit is a changed file together with a service that reads it.
type fileOfUnit struct{ unit, file string }

// A verdict says what a known server needs for a changed file.
type verdict struct {
	servers.Verdict
	price *servers.Price // of the unasked action; nil if that is harmless
	// missedEdit is true if the change repairs a hand edit that the server has not loaded. It is only set beside a price.
	missedEdit bool
	mistake    string // why a loader must not load the file
	// changed has the names of all the server's settings that the run changes, in lower case. It is nil if golem cannot read those.
	changed map[string]bool
}

// changes reports whether the run may change one of the server's settings.
func (v verdict) changes(setting string) bool {
	return v.changed == nil || v.changed[strings.ToLower(setting)]
}

// isAboutChange reports whether a line of the server's log may be about a setting that the run changes.
func (v verdict) isAboutChange(line logLine) bool {
	text := strings.ToLower(line.text)
	return v.changed == nil || slices.ContainsFunc(slices.Collect(maps.Keys(v.changed)), func(name string) bool { return strings.Contains(text, name) })
}

// judge records the verdicts on some changes, for the services that isWanted accepts. The changes are in the order of the run.
func (l *timeline) judge(ctx context.Context, changes []change, isWanted func(unit string) bool) {
	byService := map[*service][]change{}
	for _, c := range changes {
		for _, r := range l.readers().readersOfChange(c) {
			server := servers.OfUnit(r.ID)
			l.compareComments(server, c)
			if r.isCertain && isWanted(r.ID) && server.Load.DependsOnSettings() {
				byService[r.service] = append(byService[r.service], c)
			} else if s := subsystemOf(c.path); r.ID == "" && s != nil && s.unasked != nil {
				l.judgeForLoader(s.unasked, c)
			}
		}
	}
	if len(byService) == 0 {
		return
	}
	before, after := l.viewsAround(changes)
	for _, s := range l.readers().services {
		if own := byService[s]; len(own) > 0 {
			l.judgeService(ctx, s, own, before, after)
		}
	}
}

func (l *timeline) judgeForLoader(unasked *loader, c change) {
	root, key := rootfs.Root(l.host.Root), fileOfUnit{"", c.path}
	v, text := l.verdicts[key], root.Read(c.path)
	if !l.isRun {
		version, _ := l.plannedVersion(c) // an unknown content has no mistake yet
		if text, v.price = version.text, unasked.price(root); version.target != "" {
			text = root.Read(version.target)
		}
	}
	v.mistake = unasked.mistakeIn(text)
	l.verdicts[key] = v
}

// viewsAround returns the host's files before and after some changes. In a plan the disk has the former, and in a run the latter.
// A new content that is not known yet counts as unchanged, and an old one that is no longer known as empty.
func (l *timeline) viewsAround(changes []change) (before, after view) {
	disk := view{root: rootfs.Root(l.host.Root), maxBytes: maxSettingsBytes}
	other := disk
	other.replaced = map[string]fileVersion{}
	if l.isRun {
		for _, c := range slices.Backward(changes) {
			other.replaced[c.path], _ = l.versionOf(c.path, c.replacement.From)
		}
		return other, disk
	}
	for _, c := range changes {
		if version, isKnown := l.plannedVersion(c); isKnown {
			other.replaced[c.path] = version
		}
	}
	return disk, other
}

// plannedVersion returns the new content of a planned change. If the plan lacks that content, the run judges the file.
func (l *timeline) plannedVersion(c change) (v fileVersion, isKnown bool) {
	if c.replacement != nil {
		v, isKnown = l.versionOf(c.path, c.replacement.To)
	}
	l.judgedInRun[c.path] = !isKnown
	return v, isKnown
}

func (l *timeline) judgeService(ctx context.Context, s *service, changes []change, before, after view) {
	server, root := servers.OfUnit(s.ID), rootfs.Root(l.host.Root)
	loadedAt := sync.OnceValue(func() time.Time {
		times := readLoadTimes(ctx, l.host, s.ID, 0)
		return wallTime(max(times.started, times.reloaded))
	})
	c := &servers.Change{
		Context: ctx, Host: l.host, Unit: s.ID, Processes: processesOf(root, s.ID), Resolve: after.real,
		Before: settingsIn(before, s), After: settingsIn(after, s),
		IsLoaded: func(file string) bool { return changeTimeOf(root, file).Before(loadedAt()) },
	}
	for _, own := range changes {
		c.Files = append(c.Files, own.path)
	}
	verdicts := server.Verdicts(c)
	var changed map[string]bool
	if server.Load.Syntax != nil {
		changed = map[string]bool{}
		for _, setting := range c.Changed() {
			changed[strings.ToLower(setting.Name)] = true
		}
	}
	var price *servers.Price
	if !l.isRun { // a run judges only new servers, which have no clients, and files whose price the plan has
		price = server.PriceOf(c)
	}
	for _, own := range changes {
		key := fileOfUnit{s.ID, own.path}
		v := l.verdicts[key]
		v.Verdict, v.changed = verdicts[own.path], changed
		if price != nil {
			v.price, v.missedEdit = price, !own.editedAt.IsZero() && own.editedAt.After(loadedAt())
		}
		l.verdicts[key] = v
	}
}

// changeTimeOf returns when a file or its link was last changed. It is the present for a file that cannot be read.
func changeTimeOf(root rootfs.Root, file string) time.Time {
	var link, target unix.Stat_t
	if unix.Lstat(root.Path(file), &link) != nil || unix.Stat(root.Path(file), &target) != nil {
		return time.Now()
	}
	return time.Unix(0, max(link.Ctim.Nano(), target.Ctim.Nano()))
}

// judgeArrival records the verdict on a file of a service that the plan starts. The service's other files may be missing yet,
// so only the file's own settings count. The run judges them all.
func (l *timeline) judgeArrival(ctx context.Context, unit string, c change) {
	server := servers.OfUnit(unit)
	l.compareComments(server, c)
	if server.Load.DependsOnSettings() {
		version, _ := l.plannedVersion(c) // an unknown content has no settings
		old := rootfs.Root(l.host.Root).Head(c.path, maxSettingsBytes)
		l.verdicts[fileOfUnit{unit, c.path}] = verdict{Verdict: server.VerdictOnFile(ctx, l.host, unit, c.path, old, version.text)}
	}
}

// blockBrokenReloads makes all changed files of a server need a restart, if a change that breaks its reload stays unloaded.
// That is so if an earlier run has left the change, if the change is a removal or a repair, or if it may wait. Any other such
// change is refused.
func (f *Forecast) blockBrokenReloads(ctx context.Context, w *port.World, changes []change, before map[string]string) {
	earlier := f.earlier
	if len(changes) > 0 {
		earlier = f.verifiedEarlier(ctx, w)
	}
	staying := slices.DeleteFunc(slices.Clone(earlier), func(p Pending) bool {
		return slices.ContainsFunc(changes, func(c change) bool { return c.path == p.Path && c.to == p.Loaded })
	})
	breaksReload := func(v verdict) bool { return v.Need == servers.BreaksReload }
	if slices.ContainsFunc(slices.Collect(maps.Values(f.verdicts)), breaksReload) {
		for _, c := range changes {
			unloaded := f.unloadedBy(c, before[c.path], f.readers().readersOfChange(c), earlier)
			staying = append(staying, slices.DeleteFunc(unloaded, f.mayBeRefused)...)
		}
	}
	for _, p := range staying {
		if !p.BreaksReload || f.hasTrigger(w, p) {
			continue
		}
		for key, v := range f.verdicts {
			if key.unit == p.Unit && !breaksReload(v) {
				v.Verdict = servers.Verdict{Need: servers.BreaksReload, Setting: p.Setting}
				f.verdicts[key] = v
			}
		}
	}
}

// mayBeRefused reports whether a plan refuses a change that nothing loads.
func (l *timeline) mayBeRefused(p Pending) bool {
	return l.HasScroll && p.change.cause == byNewGlyph && !l.mayWait(p)
}

// withVerdict returns p with the needs that its server's description gives the change.
func (l *timeline) withVerdict(p Pending) Pending {
	load := servers.OfUnit(p.Unit).Load
	p.verdict = l.verdicts[fileOfUnit{p.Unit, p.Path}]
	p = p.blamingEdit()
	p.diesOfReload = load.DiesUnderSocket && l.readers().hasSocket(p.Unit)
	p.advisesRestart = load.Reach == servers.SomeFiles || p.verdict.Need == servers.MayNeedStart || p.diesOfReload
	if p.verdict.Need >= servers.NeedsStart {
		p.Needs, p.Setting, p.BreaksReload = restart, p.verdict.Setting, p.verdict.Need == servers.BreaksReload
	}
	// Only a written reload_on is believed, and not the reload for another file.
	if p.verdict.Need == servers.MayNeedStart && p.change.cause != byRemoval && !l.hasOwnTrigger(p) {
		p.Needs = restart
	}
	return p
}

// blamingEdit returns p with the edit that has the setting which needs a start, if the step has several glyphs in one file.
// If each such setting belongs to an edit that leaves the scroll, the change counts as a removal.
func (p Pending) blamingEdit() Pending {
	if p.change.step == nil || len(p.change.step.Glyphs) < 2 {
		return p
	}
	var leaving scrolls.Key
	for _, name := range p.verdict.Names {
		at := slices.IndexFunc(p.change.step.Glyphs, func(part state.StepGlyph) bool { return part.Changed && namesSetting(part.Key, name) })
		if at < 0 {
			return p
		}
		part := p.change.step.Glyphs[at]
		if part.New == nil {
			leaving = part.Key
			continue
		}
		p.Key, p.change.key, p.verdict.Setting = part.Key, part.Key, name
		return p
	}
	if leaving != "" {
		p.Key, p.change.key, p.change.cause = leaving, leaving, byRemoval
	}
	return p
}

// namesSetting reports whether the key of an edit has a setting's name after its path.
func namesSetting(key scrolls.Key, name string) bool {
	parts := key.Parts()
	return name != "" && len(parts) > 1 && strings.Contains(strings.ToLower(parts[1]), strings.ToLower(name))
}

// hasOwnTrigger reports whether a trigger that golem has not inferred loads a file.
func (l *timeline) hasOwnTrigger(p Pending) bool {
	return !l.inferred[fileOfUnit{p.Unit, p.Path}] && l.hasTrigger(l.world, p)
}

// needingReload returns p for a change of which the server lacks only the part that a reload loads.
func (p Pending) needingReload() Pending {
	p.Needs, p.Setting, p.BreaksReload, p.verdict.Verdict = reload, "", false, servers.Verdict{}
	return p
}
