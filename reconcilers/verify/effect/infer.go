package effect

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/system/unitfiles"
	"golem/scrolls"
	"golem/state"
)

// A Need is a reload or restart that a change requires, and that golem does although no written trigger names the change.
type Need struct {
	// Units has the service that reads the file, and then the units that pass the action on to that service.
	Units  []string
	Action string
	Key    scrolls.Key
	Step   *state.Step
	// Leaf is the leaf of the change. IsRemoval is true if the change is the undo of a glyph that leaves.
	Leaf      string
	IsRemoval bool
}

// Trigger returns the reload_on or restart_on that the change would fire.
func (n Need) Trigger() port.Trigger {
	return port.Trigger{Action: n.Action, On: []string{triggers.EntryFor(n.Key)}}
}

func (p Pending) need(action string) Need {
	return Need{p.units(), action, p.Key, p.change.step, p.change.leaf, p.change.cause == byRemoval}
}

// Infer returns the needs of a plan's turns, which are in the order of the run.
func (f *Forecast) Infer(ctx context.Context, w *port.World, turns []*port.Turn) (needs []Need) {
	if !f.host.IsUp() {
		return nil
	}
	var coming arrivals
	before := map[string]string{} // the version of each file at the start of the run
	for _, t := range turns {
		coming.add(t)
		if t.Sort != port.PathSort {
			continue
		}
		f.compareVersions(t)
		for _, c := range changesOf(t, 0) {
			if before[c.path] = cmp.Or(before[c.path], c.from); !f.needsNoRestart[c.path] {
				needs = append(needs, f.needsOf(ctx, w, c, before[c.path], &coming)...)
			}
		}
	}
	return needs
}

// needsOf returns the needs of one change, for the running services and for those that the run has started by then.
func (f *Forecast) needsOf(ctx context.Context, w *port.World, c change, before string, coming *arrivals) (needs []Need) {
	if readers := f.readers().readersOfChange(c); len(readers) > 0 {
		for _, p := range f.pendingOf(c, before, readers, f.verifiedEarlier(ctx, w)) {
			if p.reloadsHarmlessly() && f.lacksTrigger(w, p) {
				needs = append(needs, p.need(reload))
			}
		}
	}
	if c.cause == byRemoval {
		return needs
	}
	for _, p := range f.pendingOf(c, "", coming.readersOf(f.host, c), nil) {
		if f.lacksTrigger(w, p) {
			needs = append(needs, p.need(p.firstAction()))
		}
	}
	return needs
}

// reloadsHarmlessly reports whether a reload loads the file, and disturbs no client of the service.
func (p Pending) reloadsHarmlessly() bool {
	return p.Needs == reload && !p.advisesRestart && knownServerOf(p.Unit).reloadsHarmlessly()
}

// firstAction returns the action for a service that this run has started, and that has no clients yet.
func (p Pending) firstAction() string {
	if p.reloadsHarmlessly() && knownServerOf(p.Unit).reload == wholeReload {
		return reload
	}
	return restart
}

// lacksTrigger reports whether a service certainly reads a file, and no written trigger reloads that service for the file.
func (l *timeline) lacksTrigger(w *port.World, p Pending) bool {
	return p.isCertain() && p.Unit != "" && !l.hasTrigger(w, p)
}

// arrivals has the packages that a plan installs, and the services that it starts, up to some turn.
type arrivals struct {
	packages, units []string
	index           *readerIndex // of units; nil until needed
}

func (a *arrivals) add(t *port.Turn) {
	if port.TraitsOfSort(t.Sort).IsPackage && t.Step != nil && len(t.Set) > 0 {
		name, _, _ := strings.Cut(t.Resource, ":")
		a.packages = append(a.packages, name)
	}
	for _, u := range t.Units {
		if u.Do == "start" && systemd.Suffix(u.Unit) == "service" {
			a.units, a.index = append(a.units, u.Unit), nil
		}
	}
}

// readersOf returns the arriving services that will read a changed file. The unit of a package is not on the host yet, so only
// a known server counts, for any settings in its directory.
func (a *arrivals) readersOf(h *host.Host, c change) (all []reader) {
	if len(a.units) > 0 && a.index == nil {
		a.index = newReaderIndex(h, slices.DeleteFunc(slices.Clone(a.units), func(unit string) bool { return !startTimeOf(h, unit).IsZero() }))
		for _, s := range a.index.services {
			s.hasProcess = s.Value("Type") != "oneshot"
		}
	}
	if a.index != nil {
		all = a.index.readersOfChange(c)
	}
	if len(a.packages) == 0 || !h.Systemd() || !isLikeSettings(c.path) {
		return all
	}
	for _, server := range knownServers {
		if !slices.ContainsFunc(a.packages, server.comesWith) || !server.hasInDir(c.path) {
			continue
		}
		unit := strings.Replace(server.name, "*", versionNumber().FindString(c.path), 1) + ".service"
		if unitfiles.Read(rootfs.Root(h.Root)).Unit(unit).File == "" {
			return append(all, reader{service: &service{Unit: &unitfiles.Unit{ID: unit}, hasProcess: true}, needs: reload, isCertain: true})
		}
	}
	return all
}

// isLikeSettings reports whether a file in a server's directory looks like a part of the settings.
func isLikeSettings(file string) bool {
	isForOthers := notServerSettings().MatchString(file) || clientSettings().MatchString(file) || unusedName().MatchString(file)
	return !isForOthers && isAmongOnlySettings(file)
}

// Infer returns the needs of the services that this run has started, for the files that it has changed since.
func (m *Monitor) Infer(ctx context.Context) (needs []Need) {
	if !m.mayHaveNewReaders {
		return nil
	}
	m.mayHaveNewReaders = false
	isNew := func(unit string) bool { return !slices.Contains(m.activeBefore, unit) }
	if !slices.ContainsFunc(activeUnits(m.host, "*.service"), isNew) {
		return nil
	}
	unloaded := slices.DeleteFunc(m.pendingFiles(m.earlier), func(p Pending) bool {
		isWritten := p.change.to != "" && p.change.cause != byRemoval
		isForNewService := isWritten && isNew(p.Unit)
		return !isForNewService || !m.lacksTrigger(m.world, p) || m.isLoaded(p)
	})
	for _, p := range stillPending(ctx, m.world, unloaded) {
		needs = append(needs, p.need(p.firstAction()))
	}
	return needs
}
