package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/commands/internal/rollout"
	"golem/reconcilers/port"
)

// This file asks the hosts whether they are drained and fit, and writes the drain to their journals (ADR 0192).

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
	Action      DrainAction
	Host        string // the host's name in the inventory
	Scroll      string // the name of the inventory's scroll for the host, if known; the host is not fit without it
	NeedsScroll bool   // a host without any scroll is not fit
	Destroys    string // the scroll that the run destroys
}

// drainGroups returns the inventory's groups that have a "before" hook and a host in the run.
func (f *Fleet) drainGroups() (groups []rollout.Group[*target]) {
	for _, t := range f.targets {
		for _, name := range t.rolloutConfig().DrainGroups {
			i := slices.IndexFunc(groups, func(g rollout.Group[*target]) bool { return g.Name == name })
			if i < 0 {
				i, groups = len(groups), append(groups, rollout.Group[*target]{Name: name})
			}
			isOtherLogin := func(other *target) bool { return other.InventoryEntry == t.InventoryEntry }
			if !slices.ContainsFunc(groups[i].Hosts, isOtherLogin) {
				groups[i].Hosts = append(groups[i].Hosts, t)
			}
		}
	}
	for i, g := range groups {
		groups[i].IsComplete = len(f.unselectedMembers(g)) == 0
	}
	return groups
}

// unselectedMembers returns the names of a group's hosts that --on does not select.
func (f *Fleet) unselectedMembers(g rollout.Group[*target]) (names []string) {
	if f.Inventory == nil {
		return nil
	}
	for _, m := range f.Inventory.Hosts {
		isSelected := slices.ContainsFunc(g.Hosts, func(t *target) bool { return t.InventoryEntry == m })
		if !isSelected && slices.Contains(m.Rollout.DrainGroups, g.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}

// readDrainRecord asks a host with hooks whether it is drained. Call it while the connection of the host's plan is open.
func (f *Fleet) readDrainRecord(ctx context.Context, t *target) {
	if !t.hasHooks() || !t.wasReached {
		return
	}
	o, err := f.requestDrain(ctx, t, ReadDrain, "planning")
	switch {
	case err == nil && o.Condition.IsDrained:
		t.drain.wasFound = true
		f.drainer.FoundDrained(t)
	case err != nil && !t.hasFailed():
		t.err, t.isUnaffected = err, false
	}
}

// surveyGroups finds the broken and the drained hosts, and puts them first.
func (f *Fleet) surveyGroups(ctx context.Context) {
	f.drainer.Survey(ctx, (*target).plansChanges)
	for _, t := range f.targets {
		t.drain.wasRetired = f.drainer.Condition(t).IsRetired
	}
	f.order.PutFirst(func(t *target) bool { return t.plansChanges() && f.drainer.GoesFirst(t) })
}

func (f *Fleet) isDrained(t *target) bool { return f.drainer.Condition(t).IsDrained }

// willReturn reports whether a rollout begins by bringing the host back.
func (f *Fleet) willReturn(t *target) bool { return f.drainer.Condition(t).MayReturn() }

// mayDrainLast reports whether a flag, the command, or a person who has read the plan lets a group's last fit host be drained.
func (f *Fleet) mayDrainLast(t *target) bool {
	isApproved := t.drain.isAnnounced && !f.Command.Unattended
	return f.DrainLast || t.isDestroy() || isApproved
}

func (t *target) isDestroy() bool { return t.firstOutcome != nil && t.firstOutcome.IsDestroy }

// Inspect implements rollout.DrainHosts.
func (r hookRunner) Inspect(ctx context.Context, t *target) rollout.Condition {
	if !t.wasReached || (t.reboot != nil && t.reboot.timedOut) {
		return rollout.Condition{Cause: "it was not reached"}
	}
	o, err := r.fleet.requestDrain(ctx, t, InspectHost, "checking")
	if err != nil {
		return rollout.Condition{Cause: r.fleet.Screen.Secrets.RedactMessage(err.Error())}
	}
	return o.Condition
}

// RecordDrain implements rollout.DrainHosts.
func (r hookRunner) RecordDrain(ctx context.Context, t *target) error {
	t.drain.hasBegun = true
	_, err := r.fleet.requestDrain(ctx, t, RecordDrain, "draining")
	if err == nil || ctx.Err() != nil {
		return cmp.Or(ctx.Err(), err)
	}
	outcome := "golem ran no hook, so the host still serves"
	if r.fleet.isDrained(t) {
		outcome = "golem ran no hook, so the host stays drained"
	}
	if refused, ok := errors.AsType[*remoteError](err); ok { // keep the exit code, as of a locked journal
		for i, fault := range refused.Faults {
			refused.Faults[i].Text = "record the drain: " + fault.Text + "; " + outcome
		}
		return err
	}
	return port.WrapWithHint(fmt.Errorf("record the drain: %w", err), outcome)
}

// ClearDrain implements rollout.DrainHosts.
func (r hookRunner) ClearDrain(ctx context.Context, t *target) error {
	if _, err := r.fleet.requestDrain(ctx, t, ClearDrain, "bringing back"); err != nil {
		return port.WithHint("record the end of the drain: "+err.Error(), "the host serves again, but counts as drained until the next rollout")
	}
	return nil
}

// requestDrain runs drain-state on a host. Every action may be repeated, so it tries a second connection if the first is
// lost, or if an earlier Ctrl-C has made the remote golem refuse all work.
func (f *Fleet) requestDrain(ctx context.Context, t *target, action DrainAction, activity string) (*Outcome, error) {
	request := DrainRequest{Action: action, Host: t.InventoryEntry.Name}
	if action == InspectHost || action == RecordDrain {
		request.Scroll, request.NeedsScroll = f.assignedScroll(t), len(t.InventoryEntry.Scrolls) > 0 || !f.Command.IsUpgrade
	}
	if t.isDestroy() {
		request.Destroys = t.firstOutcome.Scroll
	}
	run := func() (*Outcome, error) {
		return f.runRemote(ctx, t, t.command.withOtherCommand("drain-state"), JobOptions{Drain: &request}, activity)
	}
	o, err := run()
	isInterrupted := err == nil && o.Code == exitInterrupted
	if ctx.Err() == nil && (isInterrupted || errors.As(err, new(*connLostError))) {
		t.disconnect()
		o, err = run()
	}
	if err == nil && o.Code != exitOK {
		return nil, cmp.Or[error](ctx.Err(), &remoteError{o})
	}
	return o, err
}

// assignedScroll returns the name of the run's scroll if the inventory assigns that scroll to the host, and otherwise "".
func (f *Fleet) assignedScroll(t *target) string {
	paths := t.InventoryEntry.Scrolls
	isFromInventory := len(paths) > 0 && !f.Command.NamesScroll && f.Command.Name == ""
	if isFromInventory && t.scrollName != "" {
		return t.scrollName
	}
	if !t.isDestroy() {
		return ""
	}
	for _, path := range paths {
		// A scroll that does not load counts as another one. Otherwise the destroy of a minor scroll could retire every host.
		if scroll, err := f.LoadOffline(t.InventoryEntry, path); err == nil && scroll.Name == t.firstOutcome.Scroll {
			return scroll.Name
		}
	}
	return ""
}
