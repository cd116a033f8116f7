package effect

import (
	"cmp"
	"context"
	"encoding/json"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// A Pending is a changed file that a running service has not loaded. The journal stores a list of them.
type Pending struct {
	Key     scrolls.Key   `json:"key"`
	Path    string        `json:"path"`
	Unit    string        `json:"unit"`              // "" if only the command of a subsystem loads the file
	Leaders []string      `json:"leaders,omitempty"` // the units that pass a reload or restart on to Unit
	Others  []string      `json:"others,omitempty"`  // other services that may read the file, if Unit is only a guess
	Needs   string        `json:"needs"`             // reload or restart
	Boot    string        `json:"boot"`
	At      time.Duration `json:"at"`               // when the file changed, as monotonic time since the boot
	Loaded  string        `json:"loaded,omitempty"` // the version of the file that the service runs with
	// ReloadSkipped reports that a reload did not open the file.
	ReloadSkipped bool `json:"reload_skipped,omitempty"`
	// Objection is the line in which the service logged that the change needs a restart.
	Objection string `json:"objection,omitempty"`
	// Obstacle is a sentence on why a reload could not load the file, if a restart would not help either.
	Obstacle string `json:"obstacle,omitempty"`
	// Zone names the zone of BIND that has the file, if BIND has declined that one zone.
	Zone string `json:"zone,omitempty"`
	// IsProgram reports that the file is the executable or the script that the service runs.
	IsProgram bool `json:"program,omitempty"`
	// Fired reports that a trigger has fired for the file, so that no later run fires the trigger again.
	Fired bool `json:"fired,omitempty"`
	// RemovedFrom names the scroll from which the run removed the file's glyph, or a service glyph with a restart_on for the
	// change. In the second case Path is a key, unless the content of a file changed.
	RemovedFrom string `json:"removed_from,omitempty"`
	// IsDoubtful reports that golem has only guessed the reader. Such a file fails no run, and no status.
	IsDoubtful bool `json:"doubtful,omitempty"`
	// Setting names a changed setting that only a start loads. BreaksReload reports that a reload would end or break the server.
	Setting      string `json:"setting,omitempty"`
	BreaksReload bool   `json:"breaks_reload,omitempty"`

	change         change // the zero value for a change of an earlier run
	verdict        verdict
	advisesRestart bool
	diesOfReload   bool // the server runs under its socket unit
	isUnreadable   bool // the obstacle is the file's permissions
}

func newPending(c change, r reader, all []reader) Pending {
	p := Pending{Key: c.key, Path: c.path, At: c.at, Unit: r.ID, Leaders: r.leaders(), Needs: r.needs, IsDoubtful: !r.isCertain, change: c}
	for _, other := range all {
		if r.isGuess && other.ID != r.ID {
			p.Others = append(p.Others, other.ID)
		}
	}
	return p
}

// units returns the service that reads the file, and the units that propagate a reload or restart to it.
func (p Pending) units() []string { return append([]string{p.Unit}, p.Leaders...) }

// candidates returns the units whose reload or restart counts as loading the file.
func (p Pending) candidates() []string { return append(p.units(), p.Others...) }

// subsystem returns the subsystem that has yet to load the file; nil if p is about another service.
func (p Pending) subsystem() *subsystem {
	if s := subsystemOf(p.Path); s != nil && (p.Unit == "" || p.Unit == s.unit) {
		return s
	}
	return nil
}

// commandSubsystem returns the subsystem whose command loads the file; nil if a unit loads it.
func (p Pending) commandSubsystem() *subsystem {
	if p.Unit != "" {
		return nil
	}
	return subsystemOf(p.Path)
}

func (p Pending) isCertain() bool { return !p.IsDoubtful }

func (p Pending) isSameFile(other Pending) bool { return p.Path == other.Path && p.Unit == other.Unit }

func (p Pending) isIgnored(patterns []string) bool {
	return slices.ContainsFunc(p.units(), func(unit string) bool { return isIgnored(patterns, unit, p.Path) })
}

// isLoadedBy reports whether t, a reload_on or restart_on of the glyph g, matches the file and makes its service load it.
func (p Pending) isLoadedBy(t port.Trigger, g *scrolls.Glyph, resource string) bool {
	if g.Kind == "process" {
		resource = port.ServiceOf(resource)
	}
	return slices.Contains(p.units(), resource) && satisfies(t.Action, p.Needs) && triggers.Of(t, g).CoversFile(p.Key, p.Path)
}

// A restart by hand would load an unproven change without the undo of an apply.
const pendingTriggerAdvice = "Its trigger is pending. To fire it, with an undo if the change fails, run:"

// awaitsTrigger reports whether an applied glyph has a trigger that has yet to fire for all of one unit's files.
func awaitsTrigger(w *port.World, files []Pending) bool {
	return !slices.ContainsFunc(files, func(p Pending) bool { return p.Fired || !p.hasAppliedTrigger(w, "") })
}

// hasAppliedTrigger reports whether an applied glyph has a trigger that loads the file. The parameter except names a
// scroll whose glyphs do not count.
func (p Pending) hasAppliedTrigger(w *port.World, except string) bool {
	for _, unit := range p.units() {
		record := cmp.Or(w.Record(port.UnitSort, unit), w.Record(port.ProcessSort, strings.TrimSuffix(unit, ".service")))
		if record == nil {
			continue
		}
		for _, layer := range record.Layers {
			loads := func(t port.Trigger) bool { return p.isLoadedBy(t, layer.Glyph, record.Resource) }
			isLeaving := w.Located && w.InForce(layer.Key) == nil
			if !isLeaving && layer.Lineage != except && slices.ContainsFunc(port.TriggersOf(layer.Glyph), loads) {
				return true
			}
		}
	}
	return false
}

// scroll returns the name of the scroll under which golem status lists p, or "".
func (p Pending) scroll(w *port.World) string {
	for _, layer := range cmp.Or(w.Record(port.PathSort, p.Path), &state.Record{}).Layers {
		if layer.Key == p.Key {
			return layer.Lineage
		}
	}
	return cmp.Or(p.RemovedFrom, scrollOf(w, p.Path))
}

// scrollOf returns the name of a scroll that declares a path, or "".
func scrollOf(w *port.World, file string) string {
	if record := w.Record(port.PathSort, file); record != nil && len(record.Layers) > 0 {
		return record.Layers[len(record.Layers)-1].Lineage
	}
	return ""
}

func wallTime(at time.Duration) time.Time { return time.Now().Add(at - host.MonotonicNow()) }

// decodePending decodes the journal's list of changed files that services have not loaded. It drops entries from
// before the last reboot, and those that belong to no scroll.
func decodePending(w *port.World, stored string) (all []Pending) {
	if stored == "" || json.Unmarshal([]byte(stored), &all) != nil {
		return nil // a damaged list of warnings must not stop a run, which replaces the list
	}
	return slices.DeleteFunc(all, func(p Pending) bool { return p.Boot != w.Host.BootID() || p.scroll(w) == "" })
}

// reloadNotice matches the line that a server logs when a signal or its own tool makes it reload.
var reloadNotice = pattern.Of(`(?i)received (signal )?SIGHUP|SIGHUP received|\breload(ing|ed)\b.*\bconfig|\breload -- `)

// loadTimes are the times at which a service last loaded its files.
type loadTimes struct{ started, reloaded time.Duration }

// readLoadTimes returns when a service was last started and reloaded, by golem or anybody else. A service that is
// stopped or cannot be queried is treated as just started, so that it causes no warning about unloaded files.
func readLoadTimes(ctx context.Context, h *host.Host, unit string, since time.Duration) loadTimes {
	const started, changed = "InactiveExitTimestampMonotonic", "StateChangeTimestampMonotonic"
	const mainStarted, active = "ExecMainStartTimestampMonotonic", "ActiveEnterTimestampMonotonic"
	values, err := systemd.Properties(ctx, h, unit, "ActiveState", "MainPID", "ReloadResult", started, changed, mainStarted, active)
	if err != nil && ctx.Err() == nil && h.Systemd() {
		cause, _ := host.Diagnose(err)
		h.Unanswered.AddNote("golem could not find out whether %s has loaded its files: %s.", unit, strings.TrimSuffix(cause, "."))
	}
	if err != nil || !systemd.IsUp(values["ActiveState"]) {
		return loadTimes{started: host.MonotonicNow()}
	}
	timeOf := func(name string) time.Duration {
		microseconds, _ := strconv.ParseInt(values[name], 10, 64) // 0 for never
		return time.Duration(microseconds) * time.Microsecond
	}
	times := loadTimes{max(timeOf(started), timeOf(mainStarted)), workersReplacedAt(rootfs.Root(h.Root), unit, values["MainPID"])}
	if values["ReloadResult"] != "success" {
		return times
	}
	if timeOf(changed) > timeOf(active) { // only a reload changes the state of an active service
		times.reloaded = max(times.reloaded, timeOf(changed))
	}
	if max(times.started, times.reloaded) <= since {
		lines, _ := readJournal(ctx, h, unit, "_SYSTEMD_UNIT="+unit, systemd.Since(wallTime(since))) // a partial result is still useful
		for _, line := range lines {
			if reloadNotice().MatchString(line.text) && !line.isError(nil) && !line.isAboutRequest(false) {
				times.reloaded = line.at
			}
		}
	}
	return times
}

// stillPending drops the files that their services have since loaded, and the files that were reverted to the loaded version.
func stillPending(ctx context.Context, w *port.World, all []Pending) []Pending {
	times := map[string]loadTimes{}
	for _, files := range groupByUnit(all) {
		if unit := files[0].Unit; unit != "" {
			times[unit] = readLoadTimes(ctx, w.Host, unit, files[0].At)
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(p Pending) bool {
		hasLoaded := func(unit string) bool {
			reloadCounts := p.Needs == reload || p.ReloadSkipped
			return times[unit].started > p.At || (reloadCounts && times[unit].reloaded > p.At)
		}
		if p.isMoot(w) || slices.ContainsFunc(p.candidates(), hasLoaded) || p.isZoneLoaded(ctx, w.Host) {
			return true
		}
		s := p.subsystem()
		return s != nil && s.hasLoaded(ctx, w.Host, p)
	})
}

// isMoot reports whether a file is back at the version that its service has loaded, or has become a directory.
func (p Pending) isMoot(w *port.World) bool {
	if !path.IsAbs(p.Path) {
		return false
	}
	now, err := w.Host.Observe(w.Dirs, p.Path, 0)
	isAsLoaded := version(now) == p.Loaded && p.Objection == "" // a server that objects has loaded the other settings
	return err == nil && (isAsLoaded || now.Type == host.Dir)
}
