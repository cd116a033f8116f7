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
	"golem/reconcilers/system/servers"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/system/unitfiles"
	"golem/scrolls"
	"golem/state"
)

// A Need is a reload, a restart or a command that a change requires, and that golem does although no written trigger names the change.
type Need struct {
	// Units has the service that reads the file, and then the units that pass the action on to that service. For a command, it has
	// the program.
	Units  []string
	Action string
	Key    scrolls.Key
	Step   *state.Step
	// Leaf is the leaf of the change. IsRemoval is true if the change is the undo of a glyph that leaves.
	Leaf      string
	IsRemoval bool
	// Price is the sentence that says what the action costs a client. Only a rollback has such a need.
	Price string
}

// Trigger returns the reload_on or restart_on that the change would fire.
func (n Need) Trigger() port.Trigger {
	return port.Trigger{Action: n.Action, On: []string{triggers.EntryFor(n.Key)}}
}

func (p Pending) need(action string) Need {
	n := Need{Units: p.units(), Action: action, Key: p.Key, Step: p.change.step, Leaf: p.change.leaf, IsRemoval: p.change.cause == byRemoval}
	if action == runLoader {
		n.Units = []string{p.commandSubsystem().program}
	}
	if price := p.verdict.price; price != nil {
		n.Price = price.Sentence()
	}
	return n
}

// Infer returns the needs of a plan's turns, which are in the order of the run.
func (f *Forecast) Infer(ctx context.Context, w *port.World, turns []*port.Turn) (needs []Need) {
	if !f.host.IsUp() {
		return nil
	}
	var changes []change
	before := map[string]string{} // the version of each file at the start of the run
	for _, t := range turns {
		f.compareVersions(t)
		for _, c := range writesOf(t) {
			changes, before[c.path] = append(changes, c), cmp.Or(before[c.path], c.from)
		}
	}
	f.judge(ctx, changes, func(string) bool { return true })
	f.blockBrokenReloads(ctx, w, changes, before)
	var coming arrivals
	for _, t := range turns {
		coming.add(t)
		for _, c := range writesOf(t) {
			if !f.needsNoRestart[c.path] {
				needs = append(needs, f.needsOf(ctx, w, c, before[c.path], &coming)...)
			}
		}
	}
	return needs
}

// writesOf is changesOf without the changes that a command makes.
func writesOf(t *port.Turn) []change {
	if t.Sort != port.PathSort {
		return nil
	}
	return changesOf(t, 0)
}

// needsOf returns the needs of one change, for the running services and for those that the run has started by then.
func (f *Forecast) needsOf(ctx context.Context, w *port.World, c change, before string, coming *arrivals) (needs []Need) {
	if readers := f.readersOf(c); len(readers) > 0 {
		for _, p := range f.pendingOf(c, before, readers, f.verifiedEarlier(ctx, w)) {
			if action := f.unaskedAction(p); action != "" && f.lacksTrigger(w, p) {
				needs, f.inferred[fileOfUnit{p.Unit, p.Path}] = append(needs, p.need(action)), true
			} else if f.restartsSocketUnasked(w, p) {
				needs = append(needs, p.need(restart))
			}
		}
	}
	if c.cause == byRemoval {
		return needs
	}
	readers := coming.readersOf(f.host, c)
	for _, r := range readers {
		f.judgeArrival(ctx, r.ID, c)
	}
	for _, p := range f.pendingOf(c, "", readers, nil) {
		if p.Unit != "" && f.lacksTrigger(w, p) {
			needs = append(needs, p.need(p.firstAction()))
		}
	}
	return needs
}

// unaskedAction returns the action by which golem loads a file of a running server without a trigger, or "". A rollback
// repeats the action of the run that it undoes, whatever that costs by now.
func (l *timeline) unaskedAction(p Pending) string {
	action := servers.OfUnit(p.Unit).Load.Unasked
	switch s := p.commandSubsystem(); {
	case p.verdict.mistake != "", p.verdict.price != nil && !l.IsRollback:
		return ""
	case s != nil && s.unasked != nil:
		return runLoader
	case action == restart && p.change.cause == byRemoval && !l.IsRollback: // undeclaring restarts no service
		return ""
	case action == restart, p.Needs == reload && !p.advisesRestart:
		return action
	}
	// One setting waits for a restart. If the plan goes ahead all the same, a reload loads the file's other settings.
	reloadLoadsTheRest := p.Setting != "" && !p.BreaksReload && !p.advisesRestart
	if reloadLoadsTheRest && !l.mayBeRefused(p) {
		return action
	}
	return ""
}

// firstAction returns the action for a service that this run has started, and that has no clients yet.
func (p Pending) firstAction() string {
	load := servers.OfUnit(p.Unit).Load
	hasWholeReload := load.Unasked == reload && load.Reach == servers.AllSettings
	if hasWholeReload && p.Needs == reload && !p.advisesRestart {
		return reload
	}
	return restart
}

// lacksTrigger reports whether a service certainly reads a file, and no written trigger reloads that service for the file.
func (l *timeline) lacksTrigger(w *port.World, p Pending) bool {
	return p.isCertain() && !l.hasTrigger(w, p)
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
	for _, server := range servers.All() {
		if !slices.ContainsFunc(a.packages, server.ComesWith) || !hasInDir(server, c.path) {
			continue
		}
		unit := server.UnitFor(c.path)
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
