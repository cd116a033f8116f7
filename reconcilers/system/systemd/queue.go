package systemd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// An actionQueue holds the stops and restarts that would have killed golem, until RunQueued (docs/design/services.md). A file in /run
// has a copy, so the next run makes up for a golem that is killed first. A reboot makes the actions needless.
//
// A unit with a queued stop is shown as stopped. So no caller needs to know of the queue, and an undo starts that unit.
type actionQueue struct {
	mu       sync.Mutex
	host     *host.Host // nil until the file has been read
	actions  []queuedAction
	hasStale bool // the file has actions that are no longer needed
}

// A queuedAction is one entry of the queue's file.
type queuedAction struct {
	Verb  string   `json:"verb"` // stop or restart
	Unit  string   `json:"unit"`
	User  *Manager `json:"user,omitempty"` // nil for System
	Along []string `json:"along,omitempty"`
	// Invocation identifies the unit's start. The action is needless once the unit has started again.
	Invocation string `json:"invocation"`
	WasDown    bool   `json:"was_down,omitempty"`
}

func (a queuedAction) manager() *Manager { return cmp.Or(a.User, System) }

func (a queuedAction) isOf(m *Manager, id string) bool {
	return a.Unit == id && a.manager().User == m.User
}

// isNeeded reports whether nobody has stopped or restarted the unit since the action was queued.
func (a queuedAction) isNeeded(ctx context.Context, h *host.Host) (bool, error) {
	if a.User != nil {
		if found, err := System.propertiesOf(ctx, h, []string{UserUnitOf(a.User.UID)}, "ActiveState"); err != nil || !IsUp(found[0]["ActiveState"]) {
			return false, err
		}
	}
	invocation, isDown, err := a.manager().invocationOf(ctx, h, a.Unit)
	return invocation == a.Invocation && (a.WasDown || !isDown), err
}

func (m *Manager) invocationOf(ctx context.Context, h *host.Host, id string) (invocation string, isDown bool, _ error) {
	found, err := m.propertiesOf(ctx, h, []string{id}, "InvocationID", "ActiveState")
	if err != nil {
		return "", false, err
	}
	active := found[0]["ActiveState"]
	return found[0]["InvocationID"], active == "inactive" || active == "failed", nil
}

// queueFile returns the path of the file for golem's user.
func queueFile(h *host.Host) string {
	if h.UID == 0 {
		return "/run/golem-queued-actions"
	}
	return fmt.Sprint(UserRuntimeDirs, "/", h.UID, "/golem-queued-actions")
}

// queueOf returns the host's queue. At first it has the actions that a killed golem has left, and that are still needed.
func queueOf(ctx context.Context, h *host.Host) (*actionQueue, error) {
	q := &actionLogOf(h).queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.host != nil || !h.IsUp() {
		return q, nil
	}
	file := queueFile(h)
	text, err := os.ReadFile(filepath.Join(h.Root, file))
	if errors.Is(err, fs.ErrNotExist) {
		q.host = h
		return q, nil
	}
	var left, needed []queuedAction
	if err == nil {
		err = json.Unmarshal(text, &left)
	}
	if err != nil {
		return nil, phrases.WrapWithHint(host.Wrap(err, "read the queued actions in", file), "delete that file, and restart its units yourself")
	}
	h.Trace.Lose(errors.New("actions on units are queued"))
	for _, a := range left {
		isNeeded, err := a.isNeeded(ctx, h)
		if err != nil {
			return nil, err
		}
		if isNeeded {
			needed = append(needed, a)
		}
	}
	q.host, q.actions, q.hasStale = h, needed, len(needed) < len(left)
	return q, nil
}

// list returns a copy of the actions.
func (q *actionQueue) list() []queuedAction {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Clone(q.actions)
}

// store replaces the actions, in the file first.
func (q *actionQueue) store(actions []queuedAction) (err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(actions) == 0 {
		err = RemoveFile(q.host, queueFile(q.host))
	} else {
		err = WriteFile(q.host, queueFile(q.host), string(host.Encode(actions))+"\n")
	}
	if err == nil {
		q.actions, q.hasStale = actions, false
	}
	return err
}

// without returns the actions on other units.
func (q *actionQueue) without(m *Manager, id string) []queuedAction {
	return slices.DeleteFunc(q.list(), func(a queuedAction) bool { return a.isOf(m, id) })
}

// add queues the action of a verdict, in place of an earlier action on the same unit.
func (q *actionQueue) add(ctx context.Context, m *Manager, id string, v Verdict) (err error) {
	a := queuedAction{Verb: v.Verb, Unit: id, Along: v.Along}
	if m != System {
		a.User = m
	}
	if a.Invocation, a.WasDown, err = m.invocationOf(ctx, q.host, id); err != nil {
		return err
	}
	return q.store(append(q.without(m, id), a))
}

// remove drops the action on a unit, if there is one.
func (q *actionQueue) remove(m *Manager, id string) error {
	others := q.without(m, id)
	if len(others) == len(q.list()) {
		return nil
	}
	return q.store(others)
}

func (q *actionQueue) hasStop(m *Manager, id string) bool {
	return slices.ContainsFunc(q.list(), func(a queuedAction) bool { return a.isOf(m, id) && a.Verb == "stop" })
}

// affects reports whether a queued action is on a unit, or takes it along.
func (q *actionQueue) affects(m *Manager, id string) bool {
	return slices.ContainsFunc(q.list(), func(a queuedAction) bool {
		return a.manager().User == m.User && (a.Unit == id || slices.Contains(a.Along, id))
	})
}

// turnStopsIntoRestarts queues a restart for those of some units to start whose stop is queued, and returns the others.
func (q *actionQueue) turnStopsIntoRestarts(m *Manager, ids []string) (others []string, _ error) {
	others = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return q.hasStop(m, id) })
	if len(others) == len(ids) {
		return others, nil
	}
	actions := q.list()
	for i, a := range actions {
		if a.manager().User == m.User && slices.Contains(ids, a.Unit) {
			actions[i].Verb = "restart"
		}
	}
	return others, q.store(actions)
}

// Queued returns the actions that wait for RunQueued.
func Queued(ctx context.Context, h *host.Host) (all []port.QueuedAction, _ error) {
	q, err := queueOf(ctx, h)
	if err != nil {
		return nil, err
	}
	for _, a := range q.list() {
		all = append(all, a.describe())
	}
	return all, nil
}

func (a queuedAction) describe() port.QueuedAction {
	described := port.QueuedAction{Verb: a.Verb, Unit: a.manager().Label(a.Unit)}
	for _, id := range a.Along {
		described.Along = append(described.Along, a.manager().Label(id))
	}
	return described
}

// RunQueued empties the queue, and returns the actions that it has carried out or handed to systemd. An action that
// systemd does not accept stays for the next run. golem must exit soon afterwards.
func RunQueued(ctx context.Context, h *host.Host) (done []port.QueuedAction, _ error) {
	q, err := queueOf(ctx, h)
	if err != nil {
		return nil, err
	}
	if isEmpty := len(q.list()) == 0 && !q.hasStale; isEmpty || IsShuttingDown(ctx, h) {
		return nil, nil
	}
	var errs []error
	var failed []queuedAction
	for i, a := range q.list() {
		isNeeded, err := a.isNeeded(ctx, h)
		if err == nil && isNeeded {
			err = a.handOver(ctx, h, fmt.Sprintf("golem-queued-%d-%d", os.Getpid(), i))
		}
		if err != nil {
			failed, errs = append(failed, a), append(errs, fmt.Errorf("%s %s: %w", a.Verb, a.manager().Label(a.Unit), err))
		} else if isNeeded {
			done = append(done, a.describe())
		}
	}
	return done, errors.Join(append(errs, q.store(failed))...)
}

// handOver starts a transient timer of the given name, which carries the action out after port.QueueDelay.
func (a queuedAction) handOver(ctx context.Context, h *host.Host, name string) error {
	m, verb := a.manager(), a.Verb
	if verb == "restart" && !a.WasDown {
		verb = "try-restart" // golem may be the unit's only job, which must not run again
	}
	args := []string{
		"--quiet", "--collect", "--unit=" + name, "--description=" + a.Verb + " " + a.Unit + " after a run of golem",
		"--on-active=" + port.QueueDelay.String(), "--timer-property=AccuracySec=100ms", "--timer-property=RemainAfterElapse=no",
	}
	if verb == "stop" { // many programs exit with an error at SIGTERM
		args = append(args, "--property=ExecStopPost=-"+CommandLine(m.command("reset-failed", "--", a.Unit).Argv))
	}
	c := m.command(slices.Concat(args, []string{"--"}, m.command(verb, "--", a.Unit).Argv)...)
	c.Argv[0], c.Changes = "systemd-run", true
	_, err := h.Do(ctx, c)
	return err
}
