package fleet

import (
	"errors"
	"slices"

	"golem/commands/fleet/rollout"
	"golem/scrolls"
)

// A hostRun holds one host's connection, and those results of a CLI command that concern the whole host. A rollout moves
// hostRuns. Each has a target for each of its scrolls, or a single target if the command takes no scroll from the inventory.
type hostRun struct {
	*Host
	sequence rollout.Sequence[*target] // the targets, in the order of the run

	conn       *conn // nil between logins
	wasReached bool  // a login has succeeded
	drain      drainStatus
	health     dependentHealth

	isHeld   bool       // the host's undo waited for another host's, which is not done
	staysFor []*hostRun // the hosts whose failed undo kept --rollback-all from undoing this host

	skippedFor string // a sentence on the migration that kept the host from starting
}

// An onHost is a *hostRun or a *target.
type onHost interface {
	comparable
	asHost() *hostRun
}

func (h *hostRun) asHost() *hostRun { return h }

// hostsOf returns the distinct hosts, in order.
func hostsOf[T onHost](all []T) (hosts []*hostRun) {
	isListed := map[*hostRun]bool{}
	for _, one := range all {
		if h := one.asHost(); !isListed[h] {
			hosts, isListed[h] = append(hosts, h), true
		}
	}
	return hosts
}

// newHostRun returns a host with its targets. A rollback gets those of several scrolls later, from the host's journal.
func (f *Fleet) newHostRun(host *Host) *hostRun {
	h := &hostRun{Host: host, sequence: rollout.Sequence[*target]{Work: scrollRunner{f}, IsSaved: f.SavedPlan != nil}}
	add := func(t *target) {
		t.hostRun, t.command, t.origin = h, f.Command, f.origin
		h.sequence.Scrolls = append(h.sequence.Scrolls, t)
	}
	switch {
	case f.SavedPlan != nil:
		for _, saved := range f.SavedPlan.plansFor(host.Name) {
			add(&target{saved: saved, scrollName: saved.Scroll})
		}
	case len(host.Scrolls) > 0 && f.LoadScroll != nil:
		for _, s := range rollout.InOrder(host.Scrolls, f.Command.IsUndo) {
			add(&target{scrollPath: s.Path, scrollName: s.Name})
		}
	default:
		add(&target{})
	}
	return h
}

// listTargets sets f.targets from f.hosts.
func (f *Fleet) listTargets() { f.targets = targetsOf(f.hosts) }

func targetsOf(hosts []*hostRun) (all []*target) {
	for _, h := range hosts {
		all = append(all, h.targets()...)
	}
	return all
}

func (h *hostRun) targets() []*target { return h.sequence.Scrolls }

// first returns the target through which golem asks the host about itself.
func (h *hostRun) first() *target { return h.targets()[0] }

func (h *hostRun) last() *target { return h.targets()[len(h.targets())-1] }

func (h *hostRun) hasSeveralScrolls() bool { return len(h.targets()) > 1 }

func (h *hostRun) hasTarget(is func(*target) bool) bool { return slices.ContainsFunc(h.targets(), is) }

// The following methods have namesakes in target, which speak of one scroll.

func (h *hostRun) hasPendingPlan() bool { return h.sequence.HasWork() }
func (h *hostRun) hasFailed() bool      { return h.hasTarget((*target).hasFailed) }
func (h *hostRun) wasSkipped() bool     { return h.hasTarget((*target).wasSkipped) }
func (h *hostRun) isPaused() bool       { return h.hasTarget((*target).isPaused) }
func (h *hostRun) isBusy() bool         { return h.hasTarget((*target).isBusy) }
func (h *hostRun) isDestroy() bool      { return h.hasTarget((*target).isDestroy) }
func (h *hostRun) isDamaged() bool      { return h.hasTarget((*target).isDamaged) }
func (h *hostRun) keepsChanges() bool   { return h.hasTarget((*target).keepsChanges) }

func (h *hostRun) plansChanges() bool {
	return h.hasTarget((*target).plansChanges) && (!h.hasSeveralScrolls() || h.hasPendingPlan())
}

func (h *hostRun) hasBegun() bool { return h.hasTarget(func(t *target) bool { return t.hasStarted }) }

func (h *hostRun) isWhollyUnaffected() bool {
	return !h.hasTarget(func(t *target) bool { return !t.isUnaffected })
}

// isAway reports whether asking the host is of no use: no login has succeeded, or it has not returned from a reboot.
func (h *hostRun) isAway() bool {
	return !h.wasReached || h.hasTarget(func(t *target) bool { return t.reboot != nil && t.reboot.timedOut })
}

// cannotBePlanned reports whether a scroll has failed for a reason that would repeat for each further scroll.
func (h *hostRun) cannotBePlanned() bool {
	return h.isBusy() || h.hasTarget(func(t *target) bool {
		isUnreachable := !t.wasReached || errors.As(t.err, new(*connLostError))
		return t.err != nil && (isUnreachable || t.hasConflict())
	})
}

// fail records an error of the whole host, with the first scroll that it keeps from running, or else with the last one.
func (h *hostRun) fail(err error) {
	if at := slices.IndexFunc(h.targets(), (*target).hasPendingPlan); at >= 0 && h.hasPendingPlan() {
		h.targets()[at].err = err
		return
	}
	t := h.last()
	if ran := filter(h.targets(), func(t *target) bool { return !t.wasSkipped() }); len(ran) > 0 {
		t = ran[len(ran)-1]
	}
	t.postRunErrors = append(t.postRunErrors, err)
}

// healthPolicy returns the policy for the checks of the whole host: that of the last scroll which cares for them, or nil.
func (h *hostRun) healthPolicy() (policy *scrolls.Policy) {
	for _, t := range h.targets() {
		if policy == nil || (t.policy != nil && t.policy.OnWorse != "ignore") {
			policy = t.policy
		}
	}
	return policy
}

func (h *hostRun) ignoresWorse() bool {
	policy := h.healthPolicy()
	return policy != nil && policy.OnWorse == "ignore"
}
