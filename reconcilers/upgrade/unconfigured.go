package upgrade

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
)

// A package that is unpacked but not configured does not prevent an upgrade. apt installs a newer version, or reruns the
// package's script. If the script fails again, the rest of the upgrade still counts as successful.

const (
	halfConfigured = "half-configured"
	finishDpkgHint = "finish its work with dpkg --configure -a, then run golem again"
)

// readPackages reads dpkg's database, and fails if dpkg is running or was interrupted. It also returns the versions of
// the unconfigured packages, which db treats as installed.
func readPackages(ctx context.Context, h *host.Host) (db *dpkg.Database, unconfigured map[string]string, err error) {
	db, err = aptget.ReadDpkg(ctx, h)
	if err != nil || (len(db.Unfinished()) == 0 && !dpkg.HasUpdates(h)) {
		return db, nil, err
	}
	if locked := aptget.Locked(h); locked != nil {
		return nil, nil, locked
	}
	unfinished, unconfigured := db.Unfinished(), map[string]string{}
	for name, p := range db.Packages {
		if isUnconfigured(p.State) {
			unconfigured[name] = p.Version
		}
	}
	if len(unconfigured) < len(unfinished) || dpkg.HasUpdates(h) {
		return nil, nil, phrases.WrapWithHint(halfDoneError(unfinished), finishDpkgHint)
	}
	return asInstalled(db, unconfigured), unconfigured, nil
}

func isUnconfigured(s dpkg.State) bool {
	return strings.HasSuffix(s.Triple, " ok unpacked") || strings.HasSuffix(s.Triple, " ok "+halfConfigured)
}

func halfDoneError(packages []string) error {
	return errors.New(strings.TrimSuffix("dpkg has left packages half done: "+strings.Join(packages, ", "), ": "))
}

// asInstalled changes db so that some unconfigured versions count as installed, and returns it.
func asInstalled(db *dpkg.Database, unconfigured map[string]string) *dpkg.Database {
	for name, version := range unconfigured {
		if is := db.State(name); isUnconfigured(is) && is.Version == version {
			db.Packages[name].Status = dpkg.Installed
		}
	}
	return db
}

// tolerateUnconfigured returns nil in place of apt's failure, if only packages failed that were unconfigured before.
func (k *work) tolerateUnconfigured(ctx context.Context, w *port.World, failure error) error {
	if len(k.record.Unconfigured) == 0 || !errors.As(failure, new(*aptget.Error)) || k.verify(ctx, w) != nil {
		return failure
	}
	db, err := aptget.ReadDpkg(ctx, w.Host)
	if err != nil || len(db.Unfinished()) == 0 {
		return errors.Join(failure, err)
	}
	k.turn.Upgrade.LeftOut = append(k.turn.Upgrade.LeftOut, fmt.Sprintf("As before, %v. dpkg --configure -a shows why.", halfDoneError(db.Unfinished())))
	return nil
}
