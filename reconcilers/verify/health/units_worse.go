package health

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/systemd"
)

// A comparison compares the units before a run with their current state.
type comparison struct {
	Expected
	*view
	before  *Health
	w       *port.World
	watches map[string]*watch
}

// A verdict is the result of checking a unit once. The zero value means that the unit is healthy.
type verdict struct {
	unit        string        // the checked unit, or the one that replaced it, like php8.4-fpm for php8.2-fpm
	left        time.Duration // how much longer it has to be watched
	why         string        // why the unit fails the check; "" if it does not
	hasLog      bool          // its log may explain the failure
	isCleanStop bool
	isDisabled  bool // the unit still runs, but was deliberately disabled
}

// worseUnits polls the units until each is healthy or has definitely failed, and returns the failures.
func (c *comparison) worseUnits(ctx context.Context) (worse []Failure, notes []string, err error) {
	c.watches = map[string]*watch{}
	var verdicts []verdict
	for waited := time.Duration(0); ; {
		if verdicts, err = c.judgeAll(ctx, waited); err != nil {
			return nil, nil, err
		}
		var pause time.Duration
		for _, v := range verdicts {
			pause = max(pause, min(v.left, recheckDelay))
		}
		if pause == 0 {
			break
		}
		if waited == recheckDelay {
			defer c.w.Host.Waiting("until the services that ran before have stayed up")()
		}
		if err := c.w.Host.Wait(ctx, pause); err != nil {
			return nil, nil, err
		}
		waited += pause
	}
	var stopped, disabled []string
	for _, v := range verdicts {
		switch {
		case v.isCleanStop:
			stopped = append(stopped, v.unit)
		case v.isDisabled:
			disabled = append(disabled, v.unit)
		case v.why != "" && v.hasLog:
			worse = append(worse, c.unitFailure(ctx, c.w, v.unit, v.why))
		case v.why != "":
			worse = append(worse, Failure{Check: "unit:" + v.unit, Cause: v.why})
		}
	}
	if len(stopped) > 0 {
		notes = []string{phrases.AndList(stopped) + " stopped cleanly during this run, which does not count as a failure."}
	}
	if len(disabled) > 0 {
		notes = append(notes, "A boot would no longer start "+phrases.AndList(disabled)+".")
	}
	return worse, notes, nil
}

// judgeAll lists the units again and returns their verdicts. It queries details only of stopped and just-started units.
func (c *comparison) judgeAll(ctx context.Context, waited time.Duration) (verdicts []verdict, err error) {
	if c.view, err = readView(ctx, c.w.Host); err != nil {
		return nil, err
	}
	var olds, suspects []string
	for _, old := range c.counted() {
		id := c.successor(old)
		isFresh := c.hasProcess(id) && c.isRestarted(id)
		if !c.isActive(id) || c.watches[id] != nil || isFresh {
			olds, suspects = append(olds, old), append(suspects, id)
		} else {
			verdicts = append(verdicts, c.judgeActive(old, id))
		}
	}
	units, err := systemd.ShowActivity(ctx, c.w.Host, suspects)
	for i, u := range units {
		verdicts = append(verdicts, c.judge(ctx, olds[i], u, waited))
	}
	return verdicts, err
}

// counted lists the units that must still be healthy after the run.
func (c *comparison) counted() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.before.Units)), func(id string) bool {
		was := c.before.Units[id]
		counts := was.Boots || (!c.Rebooted && slices.Contains(c.Restarted, id))
		if path.Ext(id) == ".target" {
			counts = was.EnabledIn != "" || id == mainTarget
		}
		endsAsPlanned := c.isAnnounced(id) && c.successor(id) == id
		return !counts || c.before.Scope.ignores("unit:"+id) || endsAsPlanned
	})
}

// mainTarget is the systemd target in which services are normally enabled.
const mainTarget = "multi-user.target"

// isStopped reports whether the plan stops a unit, directly or through a unit that it is part of.
func (h *Health) isStopped(id string, e Expected) bool {
	was := h.Units[id]
	return slices.ContainsFunc(e.Stopped, func(name string) bool {
		isOwnName := name == id || name == systemd.TemplateOf(id) || slices.Contains(was.Aliases, name)
		return isOwnName || slices.Contains(was.Follows, name)
	})
}

// isAnnounced reports whether the plan stops a unit or removes its package.
func (c *comparison) isAnnounced(id string) bool {
	was, wasActive := c.before.Units[id]
	if was.HasProcess && slices.Contains(c.MustRun, id) {
		return false
	}
	if c.before.isStopped(id, c.Expected) {
		return true
	}
	if len(c.Removed) > 0 && c.lacksPackagedProgram(id) {
		return true
	}
	if len(c.Removed) == 0 || !wasActive {
		return false
	}
	if !strings.HasPrefix(was.File, "/etc/") {
		return c.root.Lacks(was.File)
	}
	// A removed package keeps its list of files in /etc until it is purged.
	isPurged := host.Beneath(was.File, "/etc/init.d") && c.root.Lacks(was.File)
	return isPurged || slices.ContainsFunc(c.Removed, func(name string) bool {
		return strings.Contains(c.root.Read(path.Join(dpkg.InfoDir, name+".list")), was.File+"\n")
	})
}

// lacksPackagedProgram reports whether a packaged unit's program is missing, as when nginx is removed but nginx-common stays.
func (c *comparison) lacksPackagedProgram(id string) bool {
	f := c.files.Unit(id)
	argv, _ := c.files.Command(f)
	isPackaged := host.Beneath(f.File, "/lib") || host.Beneath(f.File, "/usr/lib")
	hasPath := len(argv) > 0 && path.IsAbs(argv[0]) && isLiteral(argv[0])
	return isPackaged && hasPath && c.root.Lacks(argv[0])
}

// isRetired reports whether somebody has stopped and disabled a unit. Many programs exit with an error when they are stopped.
func (c *comparison) isRetired(id string) bool {
	return !c.CleanStopCounts && c.states[id].active == "failed" && c.isDisabled(id)
}

// isRestarted reports whether a service has started since the baseline. That includes a service without a start time,
// which has exited since systemd listed it.
func (c *comparison) isRestarted(id string) bool {
	if c.started[id] == 0 && c.before.Units[id].Started == 0 {
		return c.CleanStopCounts || slices.Contains(c.Restarted, id)
	}
	return c.started[id] != c.before.Units[id].Started
}

// successor returns the new unit that replaces a removed or disabled unit, or the given name if there is none. A
// replacement shares an alias with the old unit, conflicts with it, or differs only in version or instance, like
// php8.4-fpm and php8.2-fpm.
func (c *comparison) successor(old string) string {
	was := c.before.Units[old]
	if next := c.Successors[old]; next != "" {
		return next
	}
	if id := c.files.Unit(old).ID; id != old {
		return id
	}
	isUmbrellaNow := was.HasProcess && c.states[old].sub == "exited"
	if !isUmbrellaNow && (c.isActive(old) || c.boot[old] != nil) {
		return old
	}
	for _, id := range slices.Sorted(maps.Keys(c.states)) {
		other, wasActive := c.before.Units[id]
		isNew := !wasActive || (!other.HasProcess && c.hasProcess(id))
		if id == old || !isNew || c.states[id].active == "failed" {
			continue
		}
		f := c.files.Unit(id)
		hasOldName := slices.ContainsFunc(f.Aliases, func(name string) bool { return slices.Contains(was.Aliases, name) })
		if hasOldName || slices.Contains(f.Words("Conflicts"), old) || stem(id) == stem(old) {
			return id
		}
	}
	return old
}

// stem is a unit's name without instance and version.
func stem(id string) string {
	prefix, _, _ := strings.Cut(strings.TrimSuffix(id, path.Ext(id)), "@")
	return strings.Join(strings.FieldsFunc(prefix, func(r rune) bool { return strings.ContainsRune(".0123456789", r) }), "") + path.Ext(id)
}

// isDisabled reports whether a unit no longer starts at boot because its own link or file is gone. If the unit that
// pulled it in was disabled instead, only that unit is reported.
func (c *comparison) isDisabled(id string) bool {
	was := c.before.Units[id]
	if c.boot[id] != nil || !was.Boots {
		return false
	}
	// It is no failure if a package upgrade deleted a unit that had no process, like a timer.
	isDropped := !was.HasProcess && strings.Contains(was.File, "/lib/systemd/") && c.root.Lacks(was.File)
	return id == mainTarget || (c.boot[was.EnabledIn] != nil && !isDropped)
}

// judgeActive checks an active unit against its state before the run. The arguments are its previous and current name,
// which differ if another unit has replaced it.
func (c *comparison) judgeActive(old, id string) verdict {
	was, v := c.before.Units[old], verdict{unit: id}
	hasLostProcess := was.HasProcess && c.states[id].sub == "exited"
	isServer := host.Beneath(was.File, "/etc/init.d") || (c.isRestarted(id) && !c.Rebooted) // as opposed to a one-off job, whose process is meant to exit
	switch {
	case c.states[id].isBroken() && !was.Broken:
		v.why, v.hasLog = "systemd cannot load its files", true
	case hasLostProcess && isServer:
		v.why, v.hasLog = "it counts as active, but its process is gone", true
	case id != old || c.Rebooted || !c.isDisabled(id):
	case !c.CleanStopCounts && !c.root.Lacks(was.File):
		v.isDisabled = true
	default:
		v.why = "it runs, but a boot would no longer start it"
	}
	return v
}

// judge checks u, a unit that is down or has just started. The string is its name before the run, which differs if u
// has replaced another unit.
func (c *comparison) judge(ctx context.Context, old string, u *systemd.Unit, waited time.Duration) verdict {
	id := u.Name
	lost := c.lostDependency(old, map[string]bool{})
	if c.isRetired(id) {
		return verdict{unit: id, isCleanStop: true}
	}
	if u.Active == "inactive" && u.Job == "" {
		if c.mayBeInactive(old, u) {
			return verdict{}
		}
		if !c.CleanStopCounts && lost == "" {
			return verdict{unit: id, isCleanStop: true}
		}
	}
	upTime, age := min(c.w.UpTime, atOnce), c.age(id) // a short wait suffices: the apply has already waited for the units that it restarted
	if c.CleanStopCounts {
		upTime = c.w.UpTime
	}
	was := c.before.Units[old]
	if c.started[id] == 0 && (was.Started != 0 || c.CleanStopCounts) {
		age = 0 // the service was down a moment ago
	}
	if was.Recycles && isRecyclingCleanly(ctx, c.w.Host, u) {
		delete(c.watches, id)
		v := c.judgeActive(old, id)
		v.left = max(0, max(upTime, atOnce)-max(age, waited)) // wait even if the scroll requires no uptime, because the next start may crash
		return v
	}
	if slices.Contains(c.w.Host.Run.MigratingUnits, id) && u.Running() && countRecentCrashes(ctx, c.w.Host, u) > 0 {
		return verdict{unit: id, hasLog: true, why: "it crashed in its new version, and systemd started it again, so its migration may be half done"}
	}
	if c.watches[id] == nil {
		c.watches[id] = newWatch(u, waited, age)
	}
	v := verdict{unit: id, hasLog: u.Active != "inactive"}
	v.left, v.why = c.watches[id].look(u, waited, upTime)
	switch {
	case v.left > 0:
	case v.why == "":
		return c.judgeActive(old, id)
	case u.Active != "inactive" || !u.Known():
	case lost != "":
		v.why = "it stopped with " + lost + ", which it requires"
	case c.isDisabled(id):
		v.why += ": a boot no longer starts it"
	case u.Unmet && c.files.Unit(id).HasCondition():
		v.why = systemd.WhyDown(u, u.Restarts)
	}
	return v
}

// mayBeInactive reports whether it is normal for a unit to be inactive, for example because it starts on demand.
func (c *comparison) mayBeInactive(old string, u *systemd.Unit) bool {
	was, f := c.before.Units[old], c.files.Unit(u.Name)
	startsOnDemand := slices.ContainsFunc(u.TriggeredBy, c.isActive) || f.IsOn("StopWhenUnneeded")
	isSkipped := !was.HasProcess && u.Unmet && f.HasCondition() // like a job for the first boot
	isUnwanted := was.Boots && c.boot[u.Name] == nil && !c.isDisabled(old)
	return startsOnDemand || isSkipped || isUnwanted
}

// lostDependency returns a dependency of a unit that has failed or that golem stopped or restarted, or "".
func (c *comparison) lostDependency(id string, seen map[string]bool) string {
	seen[id] = true
	for _, need := range c.before.Units[id].Needs {
		isLost := c.isAnnounced(need) || slices.Contains(c.Restarted, need) || c.states[need].active == "failed"
		if isLost || (!seen[need] && c.lostDependency(need, seen) != "") {
			return need
		}
	}
	return ""
}

// StartFailed tries once to start each unit that ran before, and has since failed or stopped with a dependency.
// It returns the units that started. Worse reports the others.
func (h *Health) StartFailed(ctx context.Context, w *port.World, e Expected) (started []string) {
	if h == nil || len(h.Units) == 0 {
		return nil
	}
	v, err := readView(ctx, w.Host)
	if err != nil {
		return nil
	}
	c := &comparison{Expected: e, view: v, before: h, w: w}
	for _, id := range c.counted() {
		hasFailed := (v.states[id].active == "failed" && !c.isRetired(id)) || v.states[id].sub == systemd.AutoRestart
		wentAlong := !v.isActive(id) && c.lostDependency(id, map[string]bool{}) != ""
		// The unit of an init script stays active after its server has died, so a start would do nothing.
		was := h.Units[id]
		hasLostProcess := was.HasProcess && v.states[id].sub == "exited" && host.Beneath(was.File, "/etc/init.d")
		isDown := hasFailed || wentAlong || hasLostProcess
		if !isDown || c.needsStopped(id, map[string]bool{}) || c.successor(id) != id {
			continue
		}
		systemd.Invalidate(w)
		start := systemd.Start
		if hasLostProcess {
			start = systemd.Restart
		}
		if start(ctx, w, id) == nil {
			started = append(started, id)
		}
	}
	return started
}

// needsStopped reports whether starting a unit would also start a dependency that the plan has deliberately stopped.
func (c *comparison) needsStopped(id string, seen map[string]bool) bool {
	seen[id] = true
	return slices.ContainsFunc(c.before.Units[id].Needs, func(need string) bool {
		isDown := !seen[need] && !c.isActive(need)
		return isDown && (c.isAnnounced(need) || c.needsStopped(need, seen))
	})
}
