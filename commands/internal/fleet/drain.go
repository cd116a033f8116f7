package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// This file runs the inventory's "before" and "after" hooks on the local machine. They typically take a host out of
// service (drain it) before its run, and return it to service afterwards.

// hookTimeout limits each hook command.
var hookTimeout = 10 * time.Minute

func (h *Host) rolloutConfig() scrolls.Rollout {
	if h.InventoryEntry == nil {
		return scrolls.Rollout{}
	}
	return h.InventoryEntry.Rollout
}

// checkHooksExist returns an error if a hook's program is missing, which could otherwise leave the host drained.
func (h *Host) checkHooksExist() error {
	r := h.rolloutConfig()
	check := func(argument string, commands [][]string) error {
		for _, words := range commands {
			program := words[0]
			if strings.Contains(program, "/") && !filepath.IsAbs(program) {
				program = r.Dir + "/" + program
			}
			if _, err := exec.LookPath(program); err != nil {
				return port.WrapWithHint(fmt.Errorf("%s: run %s: %w", argument, words[0], errors.Unwrap(err)),
					"it runs on this machine, in the inventory's directory: install it, or make it executable")
			}
		}
		return nil
	}
	return cmp.Or(check("before", r.Before), check("after", r.After))
}

// A drainer runs the hooks of one rollout.
type drainer struct {
	progress *progressView
	isHalted atomic.Bool // an "after" hook failed, so no further host is started
}

// drain runs the host's "before" hooks, unless the host is drained already.
func (d *drainer) drain(ctx context.Context, t *target) error {
	before := t.rolloutConfig().Before
	if len(before) == 0 || t.isDrained.Swap(true) {
		return nil
	}
	err := d.runHooks(ctx, t, "before", before)
	if err == nil || ctx.Err() != nil {
		return err
	}
	t.isDrained.Store(false)
	return port.WrapWithHint(err, "golem did not touch the host, and did not run after; look whether it is drained")
}

// undrain runs the host's "after" hooks, even after Ctrl-C. If one fails, the rollout stops.
func (d *drainer) undrain(ctx context.Context, t *target) {
	if err := d.runHooks(context.WithoutCancel(ctx), t, "after", t.rolloutConfig().After); err != nil {
		t.postRunErrors = append(t.postRunErrors, err)
		d.isHalted.Store(true)
		return
	}
	t.isDrained.Store(false)
}

func (d *drainer) runHooks(ctx context.Context, t *target, argument string, commands [][]string) error {
	for _, words := range commands {
		d.progress.reportActivity(t.Host, argument+": "+host.CommandText(words))
		out, err := runLocal(ctx, host.Command{
			Argv: words, Env: t.hookEnv(), Dir: t.rolloutConfig().Dir, OwnLocale: true, ClipOutput: true, Timeout: hookTimeout,
		})
		if failed, ok := errors.AsType[*host.CommandError](err); ok {
			message := cmp.Or(lastLines(string(out.Stderr)), lastLines(string(out.Stdout)))
			return fmt.Errorf("%s: run %s: %s", argument, words[0], strings.TrimSuffix(failed.Err.Error()+": "+message, ": "))
		} else if err != nil {
			return fmt.Errorf("%s: %w", argument, err)
		}
	}
	return nil
}

// hookEnv returns the environment variables that identify the host to a hook.
func (h *Host) hookEnv() []string {
	address := h.InventoryEntry.Address
	if h.overridesUser {
		address = h.address.String()
	}
	return []string{"GOLEM_HOST=" + h.InventoryEntry.Name, "GOLEM_ADDRESS=" + address}
}

// isConsistent reports whether the host's apply completed, was fully rolled back, or never started.
func (t *target) isConsistent() bool {
	o := t.applyOutcome
	switch {
	case !t.hasStarted:
		return true
	case t.err != nil || (o.AwaitsConfirmation && !t.isConfirmed), t.isDamaged():
		return false
	case t.reboot != nil:
		return t.reboot.isHealthy()
	case o.Code == exitOK, t.isOnlyBlocked():
		return true
	case !o.Ran:
		return o.Code != exitPartial
	}
	return o.Undone || (o.Run != nil && o.Run.Outcome == apply.RolledBack)
}

// isDamaged reports whether the run left the host unfit for service. Such a host stays drained until a person has
// looked at it.
func (t *target) isDamaged() bool {
	return t.applyOutcome != nil && t.applyOutcome.Run != nil && t.applyOutcome.Run.IsDamaged()
}

// showDrained lists the hosts that remain drained, with the commands that return each to service.
func showDrained(out *plan.Printer, targets []*target) error {
	drained := filterTargets(targets, func(t *target) bool { return t.isDrained.Load() })
	if len(drained) == 0 {
		return nil
	}
	err := errors.Join(out.Printf("\n"), out.Say("Left drained: %s.", joinNames(drained)))
	for _, t := range drained {
		for _, words := range t.rolloutConfig().After {
			line := host.CommandText(append(append([]string{"env"}, t.hookEnv()...), words...))
			err = errors.Join(err, out.Printf("  to bring %s back: %s\n", plan.Printable(t.Name), plan.Printable(line)))
		}
	}
	return err
}
