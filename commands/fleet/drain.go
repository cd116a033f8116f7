package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golem/apply"
	"golem/internal/phrases"
	"golem/reconcilers/host"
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
	if h.SkipsHooks {
		return scrolls.Rollout{Needs: h.InventoryEntry.Rollout.Needs}
	}
	r := h.InventoryEntry.Rollout
	for _, words := range h.List.Farewells() { // no "after" brings the host back into a group that it has left
		if !slices.ContainsFunc(r.Before, func(own []string) bool { return slices.Equal(own, words) }) {
			r.Before = append(slices.Clip(r.Before), words)
		}
	}
	return r
}

func (h *Host) hasBefore() bool { return len(h.rolloutConfig().Before) > 0 }

func (h *Host) hasHooks() bool { return h.hasBefore() || len(h.rolloutConfig().After) > 0 }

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
				return phrases.WrapWithHint(fmt.Errorf("%s: run %s: %w", argument, words[0], errors.Unwrap(err)),
					"it runs on this machine, in the inventory's directory: install it, or make it executable")
			}
		}
		return nil
	}
	return cmp.Or(check("before", r.Before), check("after", r.After))
}

// A drainStatus holds the facts about a host's hooks that the plan and the report need.
type drainStatus struct {
	hasBegun       bool     // golem has begun to drain the host, or to bring it back
	isAnnounced    bool     // the plan says that the host is the last fit one of a group
	isSpared       bool     // the rollout skipped the host for that reason
	wasFound       bool     // an earlier rollout has left the host drained
	wasRetired     bool     // the host lacked its destroyed scroll before the rollout
	wasBroughtBack bool     // the "after" hooks have succeeded
	warnings       []string // failures of "after" that did not fail the host
}

// A hookRunner carries out the decisions of a rollout.Drainer. drain_state.go has its requests to the hosts.
type hookRunner struct{ fleet *Fleet }

// Each implements rollout.DrainHosts.
func (r hookRunner) Each(ctx context.Context, hosts []*hostRun, mayStart func(*hostRun) bool, do func(*hostRun)) {
	r.fleet.forEachHost(ctx, hosts, mayStart, do)
}

// HasBefore implements rollout.DrainHosts.
func (hookRunner) HasBefore(h *hostRun) bool { return h.hasBefore() }

// RunBefore implements rollout.DrainHosts.
func (r hookRunner) RunBefore(ctx context.Context, h *hostRun) error {
	err := r.runHooks(ctx, h, "before", h.rolloutConfig().Before)
	if err == nil || ctx.Err() != nil {
		return err
	}
	return phrases.WrapWithHint(err, "golem did not touch the host, and did not run after; it may not serve, so it counts as drained")
}

// RunAfter implements rollout.DrainHosts.
func (r hookRunner) RunAfter(ctx context.Context, h *hostRun) error {
	err := r.runHooks(ctx, h, "after", h.rolloutConfig().After)
	h.drain.wasBroughtBack = err == nil
	return err
}

// Fail implements rollout.DrainHosts.
func (hookRunner) Fail(h *hostRun, err error) { h.fail(err) }

// Warn implements rollout.DrainHosts.
func (r hookRunner) Warn(h *hostRun, err error) {
	h.drain.warnings = append(h.drain.warnings, r.fleet.Screen.Secrets.RedactMessage(err.Error()))
}

func (r hookRunner) runHooks(ctx context.Context, h *hostRun, argument string, commands [][]string) error {
	for _, words := range commands {
		h.drain.hasBegun = true
		r.fleet.progress.reportActivity(h.Host, argument+": "+host.CommandText(words))
		out, err := runLocal(ctx, host.Command{
			Argv: words, Env: h.hookEnv(), Dir: h.rolloutConfig().Dir, OwnLocale: true, ClipOutput: true, Timeout: hookTimeout,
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

// mayServe reports whether the host's run is done or has left no change, so that the host may be undrained.
func (h *hostRun) mayServe() bool {
	return !h.hasTarget(func(t *target) bool { return !t.isConsistent() }) && !h.sequence.IsHalfDone((*target).keepsChanges)
}

// isConsistent reports whether the scroll's apply completed, was fully rolled back, or never started.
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

// isDamaged reports whether the run left the host unfit for service. Such a host stays drained.
func (t *target) isDamaged() bool {
	return t.applyOutcome != nil && t.applyOutcome.Run != nil && t.applyOutcome.Run.IsDamaged()
}
