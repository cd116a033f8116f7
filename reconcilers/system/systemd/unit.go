package systemd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
)

// A Unit has the properties of one unit at one instant. Show, Find and
// FindAll make them.
type Unit struct {
	Name string // the name that was asked for
	ID   string // the unit's own name; the same as Name if systemd does not know the unit
	// Names are the unit's own name and all its aliases that are loaded.
	Names []string
	Load  string // loaded, masked, not-found, bad-setting, error
	// Active and Sub are the unit's state: active, inactive, failed, activating, …
	Active, Sub string
	Type        string // of a service: simple, oneshot, …
	// File is the state that follows from the links on the disk: enabled, disabled, static,
	// masked, …
	File                 string
	Fragment, Source     string // the unit's file, and the generator's input for that file
	Result               string
	ExitCode, ExitStatus int // how the main process ended: si_code, and status or signal
	Restarts             int
	Job                  string // the number of the pending job; "" for none

	CanReload               bool
	RefuseStart, RefuseStop bool
	NeedReload              bool // the unit's file changed after systemd read it
	RemainAfterExit         bool
	Unmet                   bool // at the last start, a condition in the file was not met

	// TriggeredBy are the sockets, timers and paths that start the unit, and Triggers the units
	// that it starts in that way.
	TriggeredBy, Triggers []string
	// RequiredBy are the units that stop when this one stops, and Conflicts those that stop
	// when this one starts.
	RequiredBy, Conflicts []string
	// Pulls are the units that systemd starts together with this one. PulledBy are those
	// that start this one in the same way.
	Pulls, PulledBy []string
	// After lists the units in After=. If they start together with this unit, it waits for them.
	After []string
	// Parts are the units that name this one in PartOf or BindsTo.
	Parts []string

	// The functions of the same names describe these fields.
	settlingPID      int
	hasStartedLately bool
}

// Known reports whether there is such a unit. It may be masked.
func (u *Unit) Known() bool { return u.Load != "not-found" }

// Running reports whether the unit is up.
func (u *Unit) Running() bool { return IsUp(u.Active) }

// IsUp reports whether an ActiveState of systemd means that a unit is up.
func IsUp(active string) bool {
	return active == "active" || active == "reloading" || active == "refreshing"
}

// Changing reports whether the unit is in a transitional state, like activating.
func (u *Unit) Changing() bool {
	return slices.Contains([]string{"activating", "deactivating", "reloading", "maintenance"}, u.Active)
}

// Suffix is the unit's type: service, socket, …
func (u *Unit) Suffix() string { return Suffix(u.ID) }

// properties lists the properties that golem queries for every unit.
var properties = []string{
	"Id", "Names", "LoadState", "ActiveState", "SubState", "Type", "UnitFileState",
	"FragmentPath", "SourcePath", "CanReload", "NeedDaemonReload",
	"TriggeredBy", "Triggers", "RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf", "WantedBy", "UpheldBy", "Conflicts", "ConflictedBy",
	"Requires", "Wants", "BindsTo", "Upholds",
	"RemainAfterExit", "ConditionResult", "AssertResult", "Result", "ExecMainCode", "ExecMainStatus", "NRestarts",
	"RefuseManualStart", "RefuseManualStop", "Job", "After",
}

// readProperties reads one block of the output of systemctl show.
func readProperties(block string) map[string]string {
	p := map[string]string{}
	for _, line := range strings.Split(block, "\n") {
		if key, value, ok := strings.Cut(line, "="); ok {
			p[key] = value
		}
	}
	return p
}

// readUnit parses one block of the output of systemctl show into a Unit.
func readUnit(name, block string) *Unit {
	p := readProperties(block)
	yes := func(key string) bool { return p[key] == "yes" }
	number := func(key string) int { n, _ := strconv.Atoi(p[key]); return n } // "[not set]" is 0
	lists := func(keys ...string) []string {
		var all []string
		for _, key := range keys {
			all = append(all, words(p[key])...)
		}
		return all
	}
	job := p["Job"]
	if job == "0" {
		job = ""
	}
	return &Unit{
		Job: job, Name: name, ID: p["Id"], Names: lists("Names"), Load: p["LoadState"], Active: p["ActiveState"], Sub: p["SubState"],
		Type: p["Type"], File: p["UnitFileState"], Fragment: p["FragmentPath"],
		Source: p["SourcePath"], Result: p["Result"],
		ExitCode: number("ExecMainCode"), ExitStatus: number("ExecMainStatus"),
		Restarts:  number("NRestarts"),
		CanReload: yes("CanReload"), NeedReload: yes("NeedDaemonReload"),
		RefuseStart: yes("RefuseManualStart"), RefuseStop: yes("RefuseManualStop"),
		RemainAfterExit: yes("RemainAfterExit"),
		Unmet:           p["ConditionResult"] == "no" || p["AssertResult"] == "no",
		TriggeredBy:     lists("TriggeredBy"), Triggers: lists("Triggers"),
		RequiredBy: lists("RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf"), Conflicts: lists("Conflicts", "ConflictedBy"),
		Pulls: lists("Requires", "Wants", "BindsTo", "Upholds"), PulledBy: lists("RequiredBy", "WantedBy", "BoundBy", "UpheldBy"),
		After: lists("After"), Parts: lists("ConsistsOf", "BoundBy"), settlingPID: settlingPID(p), hasStartedLately: hasStartedLately(p),
	}
}

// words splits a list that systemctl printed, and unquotes names with backslashes, like "srv-my\\x2ddata.mount".
func words(list string) []string {
	all := strings.Fields(list) // no unit's name has a blank
	for i, word := range all {
		if inner, quoted := strings.CutPrefix(word, `"`); quoted {
			all[i] = strings.ReplaceAll(strings.TrimSuffix(inner, `"`), `\\`, `\`)
		}
	}
	return all
}

// FromScript reports whether systemd made the unit from an init script.
func (u *Unit) FromScript() bool { return strings.HasPrefix(u.Source, "/etc/init.d/") }

// Loops reports whether the unit has exited and is waiting for an automatic restart.
func (u *Unit) Loops() bool { return u.Sub == AutoRestart }

const AutoRestart = "auto-restart"

// maxAsked limits the number of units in one call of systemctl.
const maxAsked = 300

// Show queries units, and returns them in the order of the names. Unlike Find and FindAll, it uses no cache.
func Show(ctx context.Context, h *host.Host, names []string) ([]*Unit, error) {
	return System.show(ctx, h, &cache{}, names)
}

// ShowActivity queries units faster than Show, by not reading the symlinks that enable them. Unit.File ("enabled",
// "disabled", …) may therefore be stale.
func ShowActivity(ctx context.Context, h *host.Host, names []string) ([]*Unit, error) {
	return System.showActivity(ctx, h, names)
}

func (m *Manager) show(ctx context.Context, h *host.Host, c *cache, names []string) ([]*Unit, error) {
	all, err := m.showActivity(ctx, h, names)
	if err != nil || m != System { // for a user's unit, Inspect reads the links
		return all, err
	}
	for some := range slices.Chunk(all, maxAsked) {
		if err := c.fileStates(ctx, h, some); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// showActivity queries the usual properties of units, and some more.
func (m *Manager) showActivity(ctx context.Context, h *host.Host, names []string, more ...string) ([]*Unit, error) {
	if !h.IsUp() {
		return readFromFiles(h, names), nil
	}
	queue, err := queueOf(ctx, h)
	if err != nil {
		return nil, err
	}
	var all []*Unit
	for some := range slices.Chunk(names, maxAsked) {
		args := append([]string{"show", "--no-pager", "--property=" + strings.Join(slices.Concat(properties, more), ","), "--"}, some...)
		began := time.Now()
		inBackup := stopped.Read(h)
		out, err := m.query(ctx, h, args...)
		if err != nil {
			return nil, fmt.Errorf("ask %s about %s: %w", m, port.SomeNames(slices.Clone(some)), err)
		}
		inBackup = append(inBackup, stopped.Read(h)...) // a stop may have begun or ended during the query
		blocks := strings.Split(strings.TrimSpace(string(out.Stdout)), "\n\n")
		if len(blocks) != len(some) {
			return nil, fmt.Errorf("ask %s about %d units: it answered about %d", m, len(some), len(blocks))
		}
		for i, name := range some {
			u := readUnit(name, blocks[i])
			if u.ID == "" || u.Active == "" {
				return nil, fmt.Errorf("ask %s about %s: it did not say its name and state", m, host.Quoted(name))
			}
			if _, hasActed := actionLogOf(h).times.Load(m.Label(u.ID)); u.Running() && !hasActed {
				actionLogOf(h).ranBefore.Store(m.Label(u.ID), true)
			}
			if u.Running() && u.Restarts == 0 {
				actionLogOf(h).seenSteady.Store(m.Label(u.ID), began)
			}
			if m == System && slices.Contains(inBackup, u.ID) {
				u.showAsRunning()
			}
			if queue.hasStop(m, u.ID) {
				u.Active, u.Sub, u.Job = "inactive", "dead", ""
			}
			all = append(all, u)
		}
	}
	return all, nil
}

// showAsRunning gives a unit that a backup has stopped the state that it will have after the backup.
func (u *Unit) showAsRunning() {
	if u.Running() {
		return
	}
	subStates := map[string]string{"service": "running", "socket": "running", "timer": "waiting", "path": "running", "mount": "mounted"}
	u.Active, u.Sub, u.Result, u.Job = "active", cmp.Or(subStates[u.Suffix()], "active"), "success", ""
	if u.Type == "oneshot" {
		u.Sub = "exited"
	}
}

// IsKnownSteady reports whether a query since a service's latest start has already shown that the service runs and
// has had no automatic restart. started is in Unix nanoseconds; 0 if unknown.
func IsKnownSteady(h *host.Host, id string, started int64) bool {
	seen, isKnown := actionLogOf(h).seenSteady.Load(id)
	return isKnown && started != 0 && host.TimestampReliable(started, seen.(time.Time))
}

// fileStates refreshes the File field of units. systemd reports that state as of its last reload, so fileStates runs
// is-enabled for the units whose links on disk contradict it.
func (c *cache) fileStates(ctx context.Context, h *host.Host, units []*Unit) error {
	links, err := c.readLinks(h)
	if err != nil {
		return err
	}
	var ask []*Unit
	for _, u := range units {
		if u.File == "generated" && u.FromScript() { // the script's links determine whether it starts at boot
			states, err := System.isEnabled(ctx, h, u)
			if err != nil {
				return err
			}
			if len(states) > 0 {
				u.File = states[len(states)-1]
			}
			continue
		}
		hasPermanentFile := u.Fragment != "" && u.File != "generated" && u.File != "transient"
		if (hasPermanentFile || u.Load == "masked") && !links.agree(u) {
			ask = append(ask, u)
		}
	}
	if len(ask) == 0 {
		return nil
	}
	states, err := System.isEnabled(ctx, h, ask...)
	if err != nil {
		return err
	}
	if len(states) == len(ask) {
		for i, u := range ask {
			u.File = states[i]
		}
		return nil
	}
	// is-enabled stops at the first unit without a file, so query each unit separately.
	for _, u := range ask {
		states, err := System.isEnabled(ctx, h, u)
		if err != nil {
			return err
		}
		if len(states) == 1 {
			u.File = states[0]
		}
	}
	return nil
}

// isEnabled reads from the disk whether units are enabled.
func (m *Manager) isEnabled(ctx context.Context, h *host.Host, units ...*Unit) ([]string, error) {
	if !h.IsUp() && LacksSystemctl(h) { // the plan may install it
		return nil, nil
	}
	args := []string{"is-enabled", "--"}
	for _, u := range units {
		args = append(args, u.ID)
	}
	out, err := m.query(ctx, h, args...)
	var failed *host.CommandError
	if err != nil && (!errors.As(err, &failed) || failed.Code < 0) {
		return nil, fmt.Errorf("ask %s what is enabled: %w", m, err)
	}
	// is-enabled also exits non-zero for a disabled unit. For a unit without a file it prints nothing, or "not-found"
	// since systemd 257.
	return slices.DeleteFunc(strings.Fields(string(out.Stdout)), func(state string) bool { return state == "not-found" }), nil
}

// Rivals returns the conflicting units, which stop when u starts. It omits the shutdown targets, which conflict with all units.
func (u *Unit) Rivals() []string {
	return slices.DeleteFunc(slices.Clone(u.Conflicts), func(id string) bool {
		return id == "shutdown.target" || id == "umount.target"
	})
}

// Broken reports whether systemd cannot load the unit's files.
func (u *Unit) Broken() bool { return u.Load == "bad-setting" || u.Load == "error" }
