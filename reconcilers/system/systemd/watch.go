package systemd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// downTime is how long a stopped service must stay down.
const downTime = 1500 * time.Millisecond

// Watch verifies that just-started units stay up for w.UpTime. If w.Started is set, it does not wait: it checks them once
// and queues them in w.Started for a later Await. On error, it returns the failed unit's index.
func Watch(ctx context.Context, w *port.World, units ...port.StartedUnit) (failed int, err error) {
	return System.watch(ctx, w, "start", units, w.Started)
}

// watch verifies that units stay up. If given a queue, it checks them once and adds them to it instead of waiting. verb,
// like "start", is for error messages.
func (m *Manager) watch(
	ctx context.Context, w *port.World, verb string, units []port.StartedUnit, collected *port.StartedUnits,
) (failed int, err error) {
	if len(units) == 0 || !w.Host.IsUp() {
		return -1, nil
	}
	Invalidate(w)
	var more []string
	if m.mayEndEarly(w) {
		more = settlingProperties
	}
	found, err := m.showActivity(ctx, w.Host, idsOf(units), more...)
	if err != nil {
		return 0, err
	}
	var running []port.StartedUnit // the units with a process that may still exit
	for i, started := range units {
		u := found[i]
		if actionLogOf(w.Host).queue.affects(m, u.ID) {
			continue
		}
		started.Restarts, started.MainPID = u.Restarts, u.settlingPID
		started.IsRequired = slices.ContainsFunc(u.RequiredBy, func(id string) bool { return Suffix(id) == "service" })
		if err := m.checkUp(ctx, w, verb, started, u); err != nil {
			return i, err
		}
		if u.Suffix() == "service" && u.Sub != "exited" && w.UpTime > 0 {
			running = append(running, started)
		}
	}
	if collected != nil {
		for _, started := range running {
			collected.Add(started)
		}
		return -1, nil
	}
	if i, err := m.await(ctx, w, verb, running, 0); err != nil {
		return slices.Index(idsOf(units), running[i].Unit), err
	}
	return -1, nil
}

// StaysUp blocks for w.UpTime, and fails if one of the just-started system units stops meanwhile.
func StaysUp(ctx context.Context, w *port.World, ids ...string) (failed int, err error) {
	return System.StaysUp(ctx, w, "start", ids...)
}

// StaysUp is like Watch, but always blocks until the watch is over, so that the caller can handle a failure itself.
func (m *Manager) StaysUp(ctx context.Context, w *port.World, verb string, ids ...string) (failed int, err error) {
	units := make([]port.StartedUnit, len(ids))
	for i, id := range ids {
		units[i].Unit = id
	}
	return m.watch(ctx, w, verb, units, nil)
}

// Await polls units for the rest of w.UpTime or until they settle, and at least once. With an error, it returns the failed unit's index.
func Await(ctx context.Context, w *port.World, units []port.StartedUnit, waited time.Duration) (failed int, err error) {
	return System.await(ctx, w, "start", units, waited)
}

func (m *Manager) await(
	ctx context.Context, w *port.World, verb string, units []port.StartedUnit, waited time.Duration,
) (failed int, err error) {
	if len(units) == 0 {
		return -1, nil
	}
	ids := idsOf(units)
	if waited < w.UpTime {
		defer m.AnnounceWatch(w, units)()
	}
	if waited, err = m.AwaitSettled(ctx, w, units, waited, w.Host.Wait); err != nil {
		return 0, err
	}
	for {
		if waited < w.UpTime {
			if err := pause(ctx, w, &waited, w.UpTime); err != nil {
				return 0, err
			}
		}
		Invalidate(w)
		found, err := m.showActivity(ctx, w.Host, ids)
		if err != nil {
			return 0, err
		}
		for i, started := range units {
			if err := m.checkUp(ctx, w, verb, started, found[i]); err != nil {
				return i, err
			}
		}
		if waited >= w.UpTime {
			return -1, nil
		}
	}
}

// AnnounceWatch shows that golem waits for units to stay up, until end is called.
func (m *Manager) AnnounceWatch(w *port.World, units []port.StartedUnit) (end func()) {
	have, are := "have", "are"
	if len(units) == 1 {
		have, are = "has", "is"
	}
	long := strings.Replace(w.UpTime.String(), "m0s", "m", 1)
	text := fmt.Sprintf("until %s %s stayed up for %s", m.Label(someOf(idsOf(units))), have, long)
	if m.mayEndEarly(w) {
		text += ", or " + are + " stable"
	}
	return w.Host.Waiting(text)
}

// LookAtGroups asks once about groups of watched system units, and calls down for the first unit of each group that has
// not stayed up. If systemd does not answer, every group fails.
func LookAtGroups(ctx context.Context, w *port.World, groups [][]port.StartedUnit, down func(group int, unit port.StartedUnit, err error)) {
	Invalidate(w)
	found, queryErr := System.showActivity(ctx, w.Host, idsOf(slices.Concat(groups...)))
	first := 0 // the group's first index in found
	for group, units := range groups {
		for i, started := range units {
			err := queryErr
			if err == nil {
				err = System.checkUp(ctx, w, "start", started, found[first+i])
			}
			if err != nil {
				down(group, started, err)
				break
			}
		}
		first += len(units)
	}
}

// checkUp returns the error of a watched unit that is down.
func (m *Manager) checkUp(ctx context.Context, w *port.World, verb string, started port.StartedUnit, u *Unit) error {
	why := WhyDown(u, started.Restarts)
	if why == "" {
		return nil
	}
	if started.Follows != "" {
		if idle, err := Idle(ctx, w, u); idle || err != nil {
			return err
		}
	}
	return m.Explain(ctx, w, verb, u.ID, errors.New(why))
}

// StartAgain starts a unit that did not stay up, and watches it again.
func StartAgain(ctx context.Context, w *port.World, started port.StartedUnit) error {
	Invalidate(w)
	if err := Start(ctx, w, started.Unit); err != nil {
		return err
	}
	_, err := Watch(ctx, w, started)
	return err
}

func idsOf(units []port.StartedUnit) []string {
	ids := make([]string, len(units))
	for i, u := range units {
		ids[i] = u.Unit
	}
	return ids
}

// someOf names a few units, and counts the others.
func someOf(ids []string) string {
	const named = 3
	if len(ids) <= named {
		return phrases.AndList(ids)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(ids[:named-1], ", "), len(ids)-named+1)
}

// pause sleeps between two polls, and adds the time to waited. It backs off, because most failures happen at once and
// each poll runs systemctl. A watch of three seconds has four polls.
func pause(ctx context.Context, w *port.World, waited *time.Duration, until time.Duration) error {
	const longest = 5 * time.Second
	next := min(max(LookEvery, 3**waited), longest, until-*waited)
	*waited += next
	return w.Host.Wait(ctx, next)
}

// WhyDown returns why a unit does not count as running, or "". It takes the unit's earlier restart count, to detect a
// crash that systemd has already recovered from.
func WhyDown(u *Unit, restarts int) string {
	switch {
	case u.Loops() || u.Restarts > restarts:
		return "it ends again and again, and systemd starts it each time"
	case u.Active == "failed":
		return "it failed"
	case u.Active == "activating":
		return "it does not get ready"
	case u.Running():
		return ""
	case u.Unmet: // systemd also says this of a unit that it has unloaded after a clean exit
		return "it ended by itself, or systemd did not start it because a condition in its file is not met"
	case u.Result == "success":
		return "it ended by itself; what is to be running must not end, unless its file says RemainAfterExit=yes"
	}
	return "it is " + u.Active
}

// StaysDown fails if one of the stopped units starts again within downTime. With an error, it returns that unit's index.
func StaysDown(ctx context.Context, w *port.World, ids ...string) (failed int, err error) {
	if len(ids) == 0 {
		return -1, nil
	}
	for waited := time.Duration(0); ; {
		Invalidate(w)
		found, err := FindAll(ctx, w, ids...)
		if err != nil {
			return 0, err
		}
		for i, id := range ids {
			if u := found[id]; u.Running() || u.Active == "activating" {
				return i, fmt.Errorf("stop %s: something started it again%s", id, perhapsBy(u))
			}
		}
		if waited >= downTime {
			return -1, nil
		}
		if err := pause(ctx, w, &waited, downTime); err != nil {
			return 0, err
		}
	}
}

// perhapsBy names the units that may have started a unit again.
func perhapsBy(u *Unit) string {
	if len(u.TriggeredBy) == 0 {
		return ""
	}
	return ", perhaps " + strings.Join(u.TriggeredBy, ", ")
}

// An Error describes a unit that failed to start, reload or load. Explain makes one.
type Error struct {
	Verb, Unit string
	Result     string   // how the unit's main process ended; "" if it did not
	Lines      []string // the last lines of the unit's log
	Err        error    // the reason, in words for people
	Cause      error    // the error of the command that failed; nil if none did

	death         string // see Death
	isEndedByUndo bool   // see EndedByUndo
}

func (e *Error) Error() string {
	text := fmt.Sprintf("%s %s: %s", e.Verb, e.Unit, e.Err)
	if e.Result != "" {
		text += " (" + e.Result + ")"
	}
	if len(e.Lines) > 0 {
		text += "; its last lines:\n  " + strings.Join(e.Lines, "\n  ")
	}
	return text
}

func (e *Error) Unwrap() error {
	if e.Cause != nil {
		return e.Cause
	}
	return e.Err
}

// Retryable reports whether another attempt may succeed. That is so unless the underlying error is permanent.
func (e *Error) Retryable() bool {
	inner := e.Unwrap()
	if errors.As(inner, new(unix.Errno)) || errors.As(inner, new(*host.CommandError)) || errors.As(inner, new(*finalError)) {
		return host.Retryable(inner)
	}
	return true
}

// Diagnose returns a short message, and separately the unit's exit status, its log and systemctl's output.
func (e *Error) Diagnose() (cause string, found []host.Diagnostic) {
	brief := *e
	brief.Lines = nil
	if e.Result != "" {
		found = append(found, host.Diagnostic{Kind: "status", Of: e.Unit, Lines: []string{e.Result}})
	}
	if len(e.Lines) > 0 {
		found = append(found, host.Diagnostic{Kind: "log", Of: e.Unit, Lines: e.Lines})
	}
	_, more := host.Diagnose(e.Unwrap())
	return brief.Error(), append(found, more...)
}

// Explain wraps a system unit's failure in an Error that includes the unit's result and log.
func Explain(ctx context.Context, w *port.World, verb, id string, cause error) error {
	return System.Explain(ctx, w, verb, id, cause)
}

// Explain turns the reason why a unit failed into an Error, with the unit's result and log.
// Call it before anything is undone, since that may lose them.
func (m *Manager) Explain(ctx context.Context, w *port.World, verb, id string, cause error) error {
	if ctx.Err() != nil {
		return fmt.Errorf("%s %s: %w", verb, m.Label(id), cause)
	}
	e := &Error{Verb: verb, Unit: m.Label(id), Err: cause}
	var failed *host.CommandError
	if errors.As(cause, &failed) && failed.Message != "" {
		e.Cause = cause
		first, _, _ := strings.Cut(failed.Message, "\n")
		e.Err = errors.New(host.ShortenLine(strings.TrimSuffix(first, ".")))
		if strings.HasPrefix(first, "Job for ") {
			e.Err = errors.New("it failed") // the result and the log say how
		}
	}
	Invalidate(w)
	isDown := false
	if u, err := m.Find(ctx, w, id); err == nil {
		e.Result, isDown = resultText(u), !u.Running() || u.Restarts > 0
		e.death = deathOf(verb, u, e.Cause == nil)
		e.isEndedByUndo = isReloadedByUndo(w, e.Unit) && !u.Running()
	}
	e.Lines = m.lastLog(ctx, w, verb, id)
	if taken := findTakenPort(w.Host, slices.Concat(e.Lines, newFileLines(w.Host, e.Unit))); taken != nil {
		_, ranBefore := actionLogOf(w.Host).ranBefore.Load(e.Unit)
		e.Err = &takenPortError{e.Err, *taken, ranBefore && isDown && taken.Service != id}
	}
	return e
}

// How a process ended: the si_code of a child.
const codeExited, codeKilled, codeDumped = 1, 2, 3

// resultText describes how a unit's main process ended.
func resultText(u *Unit) string {
	var parts []string
	if u.Result != "" && u.Result != "success" {
		parts = append(parts, "result "+u.Result)
	}
	switch u.ExitCode {
	case codeExited:
		parts = append(parts, fmt.Sprintf("exit status %d", u.ExitStatus))
	case codeKilled, codeDumped:
		parts = append(parts, fmt.Sprintf("killed by signal %d", u.ExitStatus))
	}
	return strings.Join(parts, ", ")
}
