package laws

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// This file has the property tests about the programs that a kind runs.

// checkChangesAreMarked returns an error for each program that changed the test host without setting Command.Changes.
// golem would not sync that program's writes, would interrupt it half way, and would not wait for it after a crash.
func checkChangesAreMarked(b *Bench) error {
	violations := b.inspectPrograms(func(c host.Command, changed bool) error {
		if changed && !c.Changes {
			return fmt.Errorf("`%s` changed the host, but ran as a query: use Host.Change, or set Command.Changes", host.CommandText(c.Argv))
		}
		return nil
	})
	b.runLifecycle(b.Turn(nil, false))
	return violations()
}

// checkRootSparesTheMachine simulates --root DIR, and returns an error for each program that makes changes but is not
// passed DIR. Such a program would change the machine that golem runs on. A kind that rejects --root passes.
func checkRootSparesTheMachine(b *Bench) error {
	b.World.Host.Booted = false
	violations := b.inspectPrograms(func(c host.Command, changed bool) error {
		if (changed || c.Changes) && !c.Mentions(b.Root) {
			return fmt.Errorf("with --root, `%s` changes the machine itself: check Host.Booted, or pass Host.Root to the program", host.CommandText(c.Argv))
		}
		return nil
	})
	if turn, refusal := b.turn(nil, false); refusal != nil {
		b.Logf("the kind refuses the file tree: %v", refusal)
	} else {
		b.runLifecycle(turn)
	}
	return violations()
}

// runLifecycle applies and undoes a glyph's first change. Then it applies the glyph again, removes it, undoes the removal,
// and removes it for good.
func (b *Bench) runLifecycle(first *port.Turn) {
	b.Enact(first)
	b.Undo(first.Step)
	h := b.World.Host
	b.World.Close()
	b.newWorld(h)

	turn := b.Turn(nil, false)
	b.Enact(turn)
	removal := b.Turn(turn.Step.After, true)
	b.Enact(removal)
	b.Undo(removal.Step)
	b.Enact(b.Turn(turn.Step.After, true))
	b.World.Forget()
	b.sweep()
}

// inspectPrograms runs the callback after each simulated program, with a flag for whether the program changed the
// host. The returned function yields the callback's errors. They are not passed to the reconciler, which might ignore
// them.
func (b *Bench) inspectPrograms(inspect func(c host.Command, changed bool) error) (violations func() error) {
	var mu sync.Mutex // queries may run in parallel
	var errs []error
	simulate := b.World.Host.Exec
	b.World.Host.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
		mu.Lock()
		defer mu.Unlock()
		before := b.Print()
		out, err := simulate(ctx, c)
		errs = append(errs, inspect(c, b.Print() != before))
		return out, err
	}
	return func() error { return errors.Join(errs...) }
}

// refuseProgram is the Exec of a test host without simulated programs. A real program would act on the developer's machine.
func refuseProgram(_ context.Context, c host.Command) (host.Output, error) {
	return host.Output{}, fmt.Errorf("run %s: the test host has no programs; simulate them with laws.Programs", c.Argv[0])
}
