package upgrade

import (
	"context"
	"errors"
	"os/exec"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/rpm"
)

// This file lets an upgrade continue when some apt sources are unreachable.

// failedUpdate returns the error of this run's apt-get update. If the update succeeded, the error's fields are empty.
func failedUpdate(h *host.Host) *aptget.SourcesError {
	return host.Remember(&h.Cache, "the failed sources of an upgrade", func() *aptget.SourcesError { return &aptget.SourcesError{} })
}

// errRPMHost wraps exec.ErrNotFound, like the error for a missing apt, so that golem status counts no failed upgrade.
var errRPMHost = phrases.WrapWithHint(rpmHostError{}, "golem upgrade needs apt; run dnf upgrade yourself")

type rpmHostError struct{}

func (rpmHostError) Error() string {
	return "upgrade: dnf manages this host"
}

func (rpmHostError) Unwrap() error { return exec.ErrNotFound }

// updateLists runs apt-get update, and tolerates failed sources. With --full it does not, because apt might remove
// packages whose new version is missing.
func updateLists(ctx context.Context, w *port.World, wish Wish) error {
	if rpm.Manages(w.Host) {
		return errRPMHost
	}
	*failedUpdate(w.Host) = aptget.SourcesError{}
	err := plainApt(ctx, w).Update()
	if err == nil || phrases.HintOf(err) != "" || ctx.Err() != nil {
		return err
	}
	if errors.Is(err, exec.ErrNotFound) {
		return phrases.WrapWithHint(err, "golem upgrade needs apt; upgrade this system with its own package manager")
	}
	some, isOfSources := errors.AsType[*aptget.SourcesError](err)
	err = phrases.WrapWithHint(err, "nothing was changed; run it again once the mirror answers, or mend apt's sources")
	if !isOfSources || wish.Full {
		return err
	}
	*failedUpdate(w.Host) = aptget.SourcesError{Sources: some.Sources, Err: err}
	return nil
}

// limitToLiveSources blocks the versions that only failed sources have. apt still has their old lists, but the download
// would fail.
func (c *chooser) limitToLiveSources() error {
	c.FailedSources = slices.Concat(c.FailedSources, failedUpdate(c.host).Sources)
	if len(c.FailedSources) == 0 {
		return nil
	}
	isLive := func(file string) bool { return !aptget.IsFailed(c.FailedSources, file) }
	for _, name := range c.db.Installed() {
		for _, version := range c.newer(name) {
			if !slices.ContainsFunc(c.offers[name].Sources[version], isLive) {
				c.block(name, version, deadSource)
			}
		}
	}
	return nil
}
