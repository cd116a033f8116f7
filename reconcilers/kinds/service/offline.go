package service

import (
	"errors"

	"golem/internal/phrases"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// On a host that is not booted, a service changes only links. This file makes the journal describe the units as the boot
// will leave them, so that a later undo is the same as on a booted host (docs/design/images.md).

// isOffline reports whether the host is a file tree or is not booted.
func (t *turn) isOffline() bool { return !t.w.Host.IsUp() }

// original returns the state to record for a newly declared unit. A unit that the boot would have started counts as
// running, so that no undo stops it.
func (t *turn) original() *unitState {
	if !t.isOffline() || !systemd.StartsAtBoot(t.w.Host, t.unit) {
		return &t.now
	}
	found := t.now
	found.Active, found.Sub = "active", "running"
	return &found
}

// stateAfterBoot says how a unit gets its declared state, or returns "" if it has that state already.
func (t *turn) stateAfterBoot() string {
	switch {
	case t.want.state == "running":
		return "starts after the boot"
	case t.want.state == "stopped" && systemd.StartsAtBoot(t.w.Host, t.unit):
		return "the boot starts it, and the next apply stops it"
	}
	return ""
}

// startsByLinks reports whether the boot starts a unit that is declared running only because golem has enabled it.
func (t *turn) startsByLinks() bool {
	isEnabled := t.want.enabled != nil && *t.want.enabled
	wasStopped := t.found != nil && !t.found.running()
	startsAtBoot := isEnabled || t.did.Started
	return t.want.state == "running" && wasStopped && startsAtBoot
}

// requireSystemctl stops a leaf on a host that is not booted and lacks systemctl, unless the run installs it in time.
func requireSystemctl(w *port.World, t *port.Turn) error {
	if w.Host.IsUp() || !systemd.LacksSystemctl(w.Host) {
		return nil
	}
	if w.Host.IsAhead() {
		return programs.Await(w, t, programs.NotFound("unit", "systemctl"))
	}
	cause := &port.AttrError{Attr: "unit", Summary: "Program not found", Err: errors.New("this machine has no systemctl, which sets a unit's links in a file tree")}
	return &port.UnavailableError{Err: phrases.WrapWithHint(cause, "install the package systemd here, or declare the link that enabling makes")}
}
