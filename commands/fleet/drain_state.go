package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/commands/fleet/rollout"
	"golem/internal/phrases"
)

// This file asks the hosts whether they are drained and fit, and writes the drain to their journals (docs/design/rollouts.md).

// A DrainAction is a task of the command drain-state.
type DrainAction int

// The actions.
const (
	ReadDrain   DrainAction = iota // answer without running a check
	InspectHost                    // answer with the host's fitness, too
	RecordDrain
	ClearDrain
)

// A DrainRequest is the input of the command drain-state.
type DrainRequest struct {
	Action DrainAction `json:"Action"`
	Host   string      `json:"Host"` // the host's name in the inventory
	// Scrolls names the inventory's scrolls for the host, if known. The host is not fit without each of them. A host in
	// service may lack those in NewScrolls, which no host of the run has yet, if it has another one.
	Scrolls     []string `json:"Scrolls"`
	NewScrolls  []string `json:"NewScrolls"`
	NeedsScroll bool     `json:"NeedsScroll"` // a host without any scroll is not fit
	Destroys    string   `json:"Destroys"`    // the first scroll that the run destroys
}

// drainGroups returns the inventory's groups that have a "before" hook and a host in the run.
func (f *Fleet) drainGroups() (groups []rollout.Group[*hostRun]) {
	for _, h := range f.hosts {
		for _, name := range h.rolloutConfig().DrainGroups {
			i := slices.IndexFunc(groups, func(g rollout.Group[*hostRun]) bool { return g.Name == name })
			if i < 0 {
				i, groups = len(groups), append(groups, rollout.Group[*hostRun]{Name: name})
			}
			isOtherLogin := func(other *hostRun) bool { return other.InventoryEntry == h.InventoryEntry }
			if !slices.ContainsFunc(groups[i].Hosts, isOtherLogin) {
				groups[i].Hosts = append(groups[i].Hosts, h)
			}
		}
	}
	for i, g := range groups {
		groups[i].IsComplete = len(f.unselectedMembers(g)) == 0
	}
	return groups
}

// unselectedMembers returns the names of a group's hosts that --on does not select.
func (f *Fleet) unselectedMembers(g rollout.Group[*hostRun]) (names []string) {
	if f.Inventory == nil {
		return nil
	}
	for _, m := range f.Inventory.Hosts {
		isSelected := slices.ContainsFunc(g.Hosts, func(h *hostRun) bool { return h.InventoryEntry == m })
		if !isSelected && slices.Contains(m.Rollout.DrainGroups, g.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}

// readDrainRecord asks a host with hooks whether it is drained. Call it while the connection of the host's plan is open.
func (f *Fleet) readDrainRecord(ctx context.Context, h *hostRun) {
	if !h.hasHooks() || !h.wasReached {
		return
	}
	o, err := f.requestDrain(ctx, h, ReadDrain, "planning")
	switch {
	case err == nil && o.Condition.IsDrained:
		h.drain.wasFound = true
		f.drainer.FoundDrained(h)
	case err != nil && !h.hasFailed():
		h.first().err, h.first().isUnaffected = err, false
	}
}

// surveyGroups finds the broken and the drained hosts, and puts them first.
func (f *Fleet) surveyGroups(ctx context.Context) {
	f.newScrolls = findNewScrolls(f.targets)
	f.drainer.Survey(ctx, (*hostRun).plansChanges)
	for _, h := range f.hosts {
		h.drain.wasRetired = f.drainer.Condition(h).IsRetired
	}
	f.order.PutFirst(func(h *hostRun) bool { return h.plansChanges() && f.drainer.GoesFirst(h) })
}

func (f *Fleet) isDrained(h *hostRun) bool { return f.drainer.Condition(h).IsDrained }

// willReturn reports whether a rollout begins by bringing the host back.
func (f *Fleet) willReturn(h *hostRun) bool { return f.drainer.Condition(h).MayReturn() }

// mayDrainLast reports whether a flag, the command, or a person who has read the plan lets a group's last fit host be drained.
func (f *Fleet) mayDrainLast(h *hostRun) bool {
	isApproved := h.drain.isAnnounced && !f.Command.Unattended
	return f.DrainLast || h.isDestroy() || isApproved
}

func (t *target) isDestroy() bool {
	isWaitingDestroy := t.isWaiting() && t.command.Words[0] == "destroy"
	return isWaitingDestroy || (t.firstOutcome != nil && t.firstOutcome.IsDestroy)
}

// Inspect implements rollout.DrainHosts.
func (r hookRunner) Inspect(ctx context.Context, h *hostRun) rollout.Condition {
	if h.isAway() {
		return rollout.Condition{Cause: "it was not reached"}
	}
	o, err := r.fleet.requestDrain(ctx, h, InspectHost, "checking")
	if err != nil {
		return rollout.Condition{Cause: r.fleet.Screen.Secrets.RedactMessage(err.Error())}
	}
	return o.Condition
}

// RecordDrain implements rollout.DrainHosts.
func (r hookRunner) RecordDrain(ctx context.Context, h *hostRun) error {
	h.drain.hasBegun = true
	_, err := r.fleet.requestDrain(ctx, h, RecordDrain, "draining")
	if err == nil || ctx.Err() != nil {
		return cmp.Or(ctx.Err(), err)
	}
	outcome := "golem ran no hook, so the host still serves"
	if r.fleet.isDrained(h) {
		outcome = "golem ran no hook, so the host stays drained"
	}
	if refused, ok := errors.AsType[*remoteError](err); ok { // keep the exit code, as of a locked journal
		for i, fault := range refused.Faults {
			refused.Faults[i].Text = "record the drain: " + fault.Text + "; " + outcome
		}
		return err
	}
	return phrases.WrapWithHint(fmt.Errorf("record the drain: %w", err), outcome)
}

// ClearDrain implements rollout.DrainHosts.
func (r hookRunner) ClearDrain(ctx context.Context, h *hostRun) error {
	if _, err := r.fleet.requestDrain(ctx, h, ClearDrain, "bringing back"); err != nil {
		return phrases.WithHint("record the end of the drain: "+err.Error(), "the host serves again, but counts as drained until the next rollout")
	}
	return nil
}

// requestDrain runs drain-state on a host. Every action may be repeated, so it tries a second connection if the first is
// lost, or if an earlier Ctrl-C has made the remote golem refuse all work.
func (f *Fleet) requestDrain(ctx context.Context, h *hostRun, action DrainAction, activity string) (*Outcome, error) {
	request := DrainRequest{Action: action, Host: h.InventoryEntry.Name}
	if action == InspectHost || action == RecordDrain {
		request.Scrolls, request.NeedsScroll = f.assignedScrolls(h), len(h.InventoryEntry.AllScrolls()) > 0 || !f.Command.IsUpgrade
		request.NewScrolls = f.newScrolls
	}
	if destroyed := filter(h.targets(), (*target).isDestroy); len(destroyed) > 0 {
		request.Destroys = destroyed[0].name()
	}
	run := func() (*Outcome, error) {
		return f.runRemote(ctx, h.first(), f.Command.withOtherCommand("drain-state"), JobOptions{Drain: &request}, activity)
	}
	o, err := run()
	isInterrupted := err == nil && o.Code == exitInterrupted
	if ctx.Err() == nil && (isInterrupted || errors.As(err, new(*connLostError))) {
		h.disconnect()
		o, err = run()
	}
	if err == nil && o.Code != exitOK {
		return nil, cmp.Or[error](ctx.Err(), &remoteError{o})
	}
	return o, err
}

// assignedScrolls returns the names of the run's scrolls if they are those that the inventory assigns to the host, and
// otherwise nil. So a host stays in service when one of its several scrolls is destroyed.
func (f *Fleet) assignedScrolls(h *hostRun) (names []string) {
	paths := h.InventoryEntry.AllScrolls()
	isFromInventory := len(paths) > 0 && !f.Command.NamesScroll && f.Command.Name == ""
	if isFromInventory && f.LoadScroll != nil && h.first().scrollName != "" {
		return filter(convertEach(h.targets(), (*target).name), func(name string) bool { return name != "" })
	}
	destroyed := convertEach(filter(h.targets(), (*target).isDestroy), (*target).name)
	if len(destroyed) == 0 {
		return nil
	}
	for _, path := range paths {
		// A scroll that does not load counts as another one. Otherwise the destroy of a minor scroll could retire every host.
		if scroll, err := f.LoadOffline(h.InventoryEntry, path); err == nil && slices.Contains(destroyed, scroll.Name) {
			names = append(names, scroll.Name)
		} else if h.hasListedScrolls() {
			return nil
		}
	}
	return names
}

// findNewScrolls returns the names of the scrolls that no host has yet.
func findNewScrolls(targets []*target) (names []string) {
	isOld := func(t *target) bool {
		isPlanned := t.firstOutcome != nil && !t.isWaiting() && !t.hasFailed()
		return isPlanned && !t.firstOutcome.IsNew
	}
	for _, g := range groupBy(targets, (*target).name) {
		if !slices.ContainsFunc(g.targets, isOld) {
			names = append(names, g.key)
		}
	}
	return names
}
