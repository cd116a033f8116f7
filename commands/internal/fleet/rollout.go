package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/port"
)

// Plan shows each host's plan, and saves them for --out.
func (f *Fleet) Plan(ctx context.Context) (int, error) {
	defer f.begin()()
	if f.SaveTo != "" {
		end, err := f.beginSaving()
		if err != nil {
			return 0, err
		}
		defer end()
	}
	f.each(ctx, f.parts, nil, func(p *part) {
		if p.err = f.pack(ctx, p); p.err == nil {
			p.first, p.err = f.order(ctx, p, p.command, f.orderToSave(p), "planning")
		}
		p.scroll = nil
	})
	if err := f.settleFirst(ctx); err != nil {
		return 0, err
	}
	var err error
	if f.Command.Format == JSON {
		err = f.showJSON()
	} else {
		err = errors.Join(f.showPlans(), f.showOrder())
	}
	f.sayLeftOut()
	if err == nil && f.SaveTo != "" {
		err = f.save()
	}
	switch {
	case err != nil:
		return 0, err
	case slices.ContainsFunc(f.parts, (*part).failed):
		return codeError, nil
	case slices.ContainsFunc(f.parts, func(p *part) bool { return p.first.Code == codeChanges }):
		return codeChanges, nil
	}
	return codeDone, nil
}

// Apply runs apply, destroy, rollback or upgrade: it shows each host's plan, asks once, and applies the plans that were shown.
func (f *Fleet) Apply(ctx context.Context) (int, error) {
	defer f.begin()()
	if f.Command.Words[0] == "rollback" {
		f.aimRollback(ctx)
	}
	f.each(ctx, f.those(func(p *part) bool { return p.err == nil && !p.spared }), nil, func(p *part) { f.hold(ctx, p) })
	if err := f.settleFirst(ctx); err != nil {
		return 0, err
	}
	if f.Command.Format != JSON {
		if err := f.showPlans(); err != nil {
			return 0, err
		}
	}
	f.sayLeftOut()
	if changing := f.those((*part).held); len(changing) > 0 {
		batches := f.batches()
		if err := f.approve(ctx, batches, len(changing)); err != nil {
			if slices.ContainsFunc(changing, func(p *part) bool { return p.first.Code == codePartial }) { // it was recovered
				err = &apply.TouchedError{Err: err}
			}
			return 0, err
		}
		f.rollOut(ctx, batches)
	}
	f.board.stop()
	f.showResults()
	notDone := f.those(func(p *part) bool { return p.failed() || p.skipped() || (p.second != nil && p.second.LacksSources) })
	switch {
	case ctx.Err() == nil && len(notDone) == 0:
		return codeDone, nil
	case ctx.Err() == nil && f.Saved != nil && len(f.those(func(p *part) bool { return p.code() == codeStale })) == len(f.parts):
		return codeStale, nil
	case ctx.Err() == nil && slices.ContainsFunc(notDone, func(p *part) bool { return p.code() != codeInterrupted }):
		return codePartial, nil
	}
	return codeInterrupted, nil
}

// hold begins the ordinary run, which recovers and plans, and ends it before the question.
func (f *Fleet) hold(ctx context.Context, p *part) {
	if f.Command.Words[0] != "rollback" {
		p.err = f.pack(ctx, p)
	}
	if p.err == nil {
		p.first, p.err = f.order(ctx, p, p.command, f.withSaved(p, Order{Hold: true}), "planning")
	}
	if p.held() {
		p.err = p.checkDrain()
	}
	if !p.held() {
		p.scroll = nil
	} else if p.scroll != nil {
		p.origin.Commit, p.err = p.clone.Commit, p.scroll.shrink()
	}
}

func (f *Fleet) approve(ctx context.Context, batches [][]*part, hosts int) error {
	if err := f.showOverview(batches); err != nil {
		return err
	}
	if within := f.Command.Confirm; within > 0 && f.Command.Format == Text {
		err := f.Screen.Printer().Say("golem confirms each host by a new login. One that it cannot reach within %s rolls itself back.", plan.Lasting(within))
		if err != nil {
			return err
		}
	}
	if f.Command.Unattended {
		return nil
	}
	if err := f.showPauses(); err != nil {
		return err
	}
	yes, err := f.Screen.Ask(ctx, fmt.Sprintf("Apply these changes to %s?", plan.Count(hosts, "host", "hosts")))
	if err == nil && !yes {
		err = apply.ErrDeclined
	}
	return err
}

// rollOut applies the held plans. A host that has no plan counts as failed at its place in the order.
func (f *Fleet) rollOut(ctx context.Context, batches [][]*part) {
	if f.RollbackAll && slices.ContainsFunc(f.parts, (*part).stopsRollout) {
		return // it would all be undone again
	}
	f.board.start(f.those((*part).held))
	var applying sync.Map
	defer f.heed(ctx, &applying)()
	var failures atomic.Int64
	stops := func() bool { return f.halted.Load() || (f.MaxFailures >= 0 && failures.Load() > int64(f.MaxFailures)) }
	notDone := map[*class]bool{}
	for _, batch := range batches {
		if stops() {
			break
		}
		f.each(ctx, batch, func(p *part) bool {
			if p.stopsRollout() {
				failures.Add(1)
			}
			lacks := slices.ContainsFunc(p.class.waitsFor, func(c *class) bool { return notDone[c] })
			goesOn := !f.halted.Load() && (f.Batch.IsSet() || !stops()) // a batch that has begun is applied whole
			return p.held() && !lacks && goesOn
		}, func(p *part) {
			applying.Store(p, true)
			defer applying.Delete(p)
			if f.apply(ctx, p); p.stopsRollout() {
				failures.Add(1)
			}
		})
		for _, p := range batch {
			notDone[p.class] = notDone[p.class] || p.failed()
		}
	}
	if f.RollbackAll && failures.Load() > 0 {
		f.rollBack(ctx, batches, &applying)
	}
}

// rollBack undoes this run in its batches, last host first. If a host cannot be brought back, no other is drained.
func (f *Fleet) rollBack(ctx context.Context, batches [][]*part, applying *sync.Map) {
	for _, batch := range slices.Backward(batches) {
		begun := slices.DeleteFunc(slices.Clone(batch), func(p *part) bool { return !p.begun })
		slices.Reverse(begun)
		f.each(ctx, begun, nil, func(p *part) {
			applying.Store(p, true)
			defer applying.Delete(p)
			f.undo(ctx, p)
		})
	}
}

// apply applies one host's held plan between its before and after. It confirms the run if that waits, and then reboots the host.
func (f *Fleet) apply(ctx context.Context, p *part) {
	if p.err = f.drain(ctx, p); p.err != nil {
		return
	}
	p.second, p.err = f.order(ctx, p, p.command, f.withSaved(p, Order{Shown: p.first.Shown, Ticket: newTicket()}), "applying")
	p.scroll, p.first.Shown = nil, nil
	if p.err == nil && p.second.Pending {
		f.confirm(ctx, p)
	}
	if stands := p.err == nil && len(p.after) == 0; stands {
		f.rebootIfDue(ctx, p, p.second)
	}
	if p.isWhole() {
		f.bringBack(ctx, p)
	}
}

// confirm keeps a run with --confirm-within, if a new login still gets to the host.
func (f *Fleet) confirm(ctx context.Context, p *part) {
	within := f.Command.Confirm
	rollsBack := fmt.Sprintf("it rolls the run back by itself, %s after its end", plan.Lasting(within))
	if ctx.Err() != nil {
		p.after = append(p.after, port.WithHint("not confirmed, because golem was interrupted", rollsBack+"; golem --on "+p.Name+" confirm keeps it"))
		return
	}
	if err := f.reconnect(ctx, p, min(within, time.Minute)); err != nil {
		p.after = append(p.after, port.WrapWithHint(fmt.Errorf("not confirmed, because golem cannot log in any more: %w", err), rollsBack))
		return
	}
	o, err := f.order(ctx, p, p.command.other("confirm"), Order{Ticket: newTicket()}, "confirming")
	if err == nil && o.Code != codeDone {
		err = &refusedError{o}
	}
	if p.confirmed = err == nil; err != nil {
		p.after = append(p.after, port.WrapWithHint(fmt.Errorf("not confirmed: %w", err), rollsBack))
	}
}

// heed says at the first signal which hosts golem still waits for. end is called before the results are printed.
func (f *Fleet) heed(ctx context.Context, applying *sync.Map) (end func()) {
	told := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(told)
		text := "interrupted; no other host is begun."
		if busy := f.those(func(p *part) bool { _, is := applying.Load(p); return is }); len(busy) > 0 {
			text += " Waiting for " + names(busy) + " to undo the unfinished part. Press Ctrl-C again to quit at once; that goes on without golem."
		}
		if drained := f.those(func(p *part) bool { return p.drained.Load() }); len(drained) > 0 {
			text += " Drained now: " + names(drained) + "."
		}
		f.board.pause(func() { f.Screen.Say(text) })
	})
	return func() {
		if !stop() {
			<-told
		}
	}
}
