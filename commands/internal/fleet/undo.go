package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/apply"
	"golem/reconcilers/port"
	"golem/state"
)

// pastRuns asks a host what its rollbacks would undo. name is a scroll's, or "" for all.
func (f *Fleet) pastRuns(ctx context.Context, p *part, name string) (*apply.PastRuns, error) {
	a, err := f.ask(ctx, p, request{Runs: &name})
	if err == nil && a.Runs == nil {
		err = errNonsense
	}
	if err != nil {
		return nil, err
	}
	return a.Runs, nil
}

// aimRollback gives each host the command that a rollback of all hosts means for it.
func (f *Fleet) aimRollback(ctx context.Context) {
	if f.Command.Upgrades {
		f.aimAtUpgrade(ctx)
		return
	}
	if f.Load == nil && !f.Command.NewestRun {
		return
	}
	pasts := make([]*apply.PastRuns, len(f.parts))
	f.each(ctx, f.parts, nil, func(p *part) {
		scroll, err := f.load(ctx, p)
		if scroll != nil {
			p.command.Name = scroll.Name
		}
		if p.err = err; err == nil && f.Command.NewestRun {
			pasts[slices.Index(f.parts, p)], p.err = f.pastRuns(ctx, p, p.command.Name)
		}
	})
	runs := newestRun(pasts)
	if runs == nil {
		return // each host says why there is nothing to roll back
	}
	// As on one host, a rollback does not remove a scroll altogether. But a host that the run added gets none of it.
	goesBack := slices.ContainsFunc(runs, func(r *apply.PastRun) bool { return r != nil && r.Before > 0 })
	for i, p := range f.parts {
		r := runs[i]
		if p.spared = r == nil && p.err == nil; r == nil {
			continue
		}
		p.command.Name, p.origin.Undoes = r.Lineage, r.Origin.Run
		switch {
		case r.Before > 0:
			p.command.Flags = append(slices.Clip(p.command.Flags), fmt.Sprint("--to=", r.Before))
		case goesBack && r.Revision > 1: // no earlier run was done whole
			p.command.Flags = append(slices.Clip(p.command.Flags), fmt.Sprint("--to=", r.Revision-1))
		case goesBack:
			p.command.Words = []string{"destroy"}
		}
	}
}

// aimAtUpgrade spares the hosts that the newest upgrade has not changed: they would lose an older one. Upgrades that were started on
// the hosts themselves have no id, and count as one run.
func (f *Fleet) aimAtUpgrade(ctx context.Context) {
	runs := make([]*apply.PastRun, len(f.parts))
	f.each(ctx, f.parts, nil, func(p *part) {
		var past *apply.PastRuns
		if past, p.err = f.pastRuns(ctx, p, port.UpgradeLineage); p.err == nil && len(past.Undoable) > 0 {
			runs[slices.Index(f.parts, p)] = &past.Undoable[0]
		}
	})
	var newest *apply.PastRun
	for _, r := range runs {
		if r != nil && (newest == nil || started(r).After(started(newest))) {
			newest = r
		}
	}
	if newest == nil {
		return // each host says why there is nothing to roll back
	}
	for i, p := range f.parts {
		isChanged := runs[i] != nil && runs[i].Origin.Run == newest.Origin.Run
		p.spared, p.origin.Undoes = p.err == nil && !isChanged, newest.Origin.Run
	}
}

// newestRun finds the newest run that is not rolled back yet, and returns each host's part in it: nil for a host
// that it did not change. The result is nil if there is no run.
func newestRun(pasts []*apply.PastRuns) []*apply.PastRun {
	var undone []string
	for _, past := range pasts {
		if past != nil {
			undone = append(undone, past.Undone...)
		}
	}
	var newest *apply.PastRun
	for _, past := range pasts {
		for i := 0; past != nil && i < len(past.Undoable); i++ {
			r := &past.Undoable[i]
			// A run that failed on this host leaves no trace here of its rollback on the others.
			if (r.Changed || !slices.Contains(undone, r.Origin.Run)) && (newest == nil || started(r).After(started(newest))) {
				newest = r
			}
		}
	}
	if newest == nil {
		return nil
	}
	runs := make([]*apply.PastRun, len(pasts))
	changed := false
	for h, past := range pasts {
		for i := 0; past != nil && i < len(past.Undoable); i++ {
			if r := &past.Undoable[i]; r == newest || r.Origin.Run != "" && r.Origin.Run == newest.Origin.Run {
				runs[h], changed = r, changed || r.Changed
			}
		}
	}
	for h, r := range runs {
		if r != nil && changed && !r.Changed {
			runs[h] = nil
		}
	}
	return runs
}

func started(r *apply.PastRun) time.Time {
	if at, ok := RunTime(r.Origin.Run); ok {
		return at
	}
	return r.Started
}

// undo rolls this run back on one host, for --rollback-all.
func (f *Fleet) undo(ctx context.Context, p *part) {
	isUntouched := p.second != nil && !p.second.Ran
	isUnconfirmed := p.second != nil && p.second.Pending && !p.confirmed
	if isUntouched || isUnconfirmed || p.reboot.failed() {
		return // the last two have rolled themselves back, or will, or cannot
	}
	err := f.tryUndo(ctx, p)
	isBack := err == nil && f.rebootIfDue(ctx, p, p.undo) && p.reboot.isWhole()
	isStillDrained := p.undo != nil || !p.isWhole()
	if isBack && isStillDrained && !p.isDamaged() {
		f.bringBack(ctx, p)
	}
	if err != nil {
		hint := "golem --on " + p.Name + " history shows where it stands"
		p.after = append(p.after, port.WrapWithHint(fmt.Errorf("not rolled back: %w", err), cmp.Or(port.HintOf(err), hint)))
	}
}

func (f *Fleet) tryUndo(ctx context.Context, p *part) error {
	run := func(c Command, activity string) (*Outcome, error) {
		o, err := f.order(ctx, p, c, Order{Ticket: newTicket()}, activity)
		if err == nil && o.Code != codeDone && !o.Ran {
			return nil, &refusedError{o}
		}
		return o, err
	}
	if p.second == nil || len(p.second.Faults) > 0 { // the run did not come to its end
		if _, err := run(p.command.other("recover"), "recovering"); err != nil {
			return err
		}
	}
	undoCommand := f.scrollUndo
	if f.Command.Upgrades {
		undoCommand = f.upgradeUndo
	}
	c, err := undoCommand(ctx, p)
	if err != nil || c == nil {
		return err
	}
	if f.Command.Reboots && c.Words[0] == state.CommandRollback {
		c.Flags = append(c.Flags, "--reboot")
	}
	if f.halted.Load() && len(p.rollout().Before) > 0 && !p.drained.Load() {
		return errors.New("another host could not be brought back, so golem drains no more")
	}
	if err := f.drain(ctx, p); err != nil {
		return err
	}
	p.origin.Undoes = f.origin.Run
	if p.undo, err = run(*c, "rolling back"); err == nil && p.undo.Code != codeDone {
		err = errors.New("the rollback is not done")
	}
	return err
}

// scrollUndo returns the command that undoes this run of a scroll on a host; nil if it has changed nothing there.
func (f *Fleet) scrollUndo(ctx context.Context, p *part) (*Command, error) {
	name := ""
	if p.first.Run != nil {
		name = p.first.Run.Name
	}
	past, err := f.pastRuns(ctx, p, name)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(past.Newest, func(r apply.PastRun) bool { return r.Origin.Run == f.origin.Run })
	switch {
	case i < 0 && p.second != nil:
		return nil, errors.New("another run has changed the scroll since")
	case i < 0 || !past.Newest[i].Changed:
		return nil, nil
	}
	c := p.command.other("destroy", "--auto-approve")
	if before := past.Newest[i].Revision - 1; before > 0 {
		c = p.command.other(state.CommandRollback, "--auto-approve", fmt.Sprint("--to=", before))
	}
	c.Name = name
	return &c, nil
}

// upgradeUndo is scrollUndo for an upgrade.
func (f *Fleet) upgradeUndo(ctx context.Context, p *part) (*Command, error) {
	past, err := f.pastRuns(ctx, p, port.UpgradeLineage)
	if err != nil {
		return nil, err
	}
	isNewest := len(past.Undoable) > 0 && past.Undoable[0].Origin.Run == f.origin.Run
	hasChanges := p.second != nil && p.second.Run != nil && p.second.Run.Changes > 0
	switch {
	case !isNewest && hasChanges:
		return nil, errors.New("another upgrade came since, or golem has no originals of this one")
	case !isNewest:
		return nil, nil
	case past.Undoable[0].Stays != "":
		return nil, port.WithHint(past.Undoable[0].Stays, "if its data allows that: golem rollback --upgrade")
	}
	return new(p.command.other(state.CommandRollback, "--upgrade", "--auto-approve")), nil
}
