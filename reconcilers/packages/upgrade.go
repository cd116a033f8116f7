package packages

import (
	"context"

	"golem/reconcilers/packages/internal/upgrade"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// This file passes on what golem upgrade needs of package upgrade.

type (
	// An UpgradeWish is what a command line asks of an upgrade, or of its way back.
	UpgradeWish = upgrade.Wish
	// An UpgradeRecord is what the journal has of either.
	UpgradeRecord = upgrade.Record
	// An UpgradeBlock keeps unattended upgrades from installing versions that were rolled back.
	UpgradeBlock = upgrade.Block
	// UpgradeCounts describes the upgrades that a host lacks.
	UpgradeCounts = upgrade.Waiting
)

var (
	// UpgradeReconciler upgrades the host's packages, and takes that back.
	UpgradeReconciler port.Reconciler = upgrade.Reconciler{}
	// UpgradeKind is the kind of the one glyph of an UpgradeScroll.
	UpgradeKind = &upgrade.Kind
)

// UpgradeScroll returns the scroll whose run carries a wish out.
func UpgradeScroll(wish UpgradeWish, policy scrolls.Policy) *scrolls.Scroll {
	return upgrade.Scroll(wish, policy)
}

// UpgradesKey calls upgrade.WaitingKey.
func UpgradesKey(w *port.World) (key string, hasApt bool) { return upgrade.WaitingKey(w) }

// CountUpgrades calls upgrade.CountWaiting.
func CountUpgrades(ctx context.Context, w *port.World) (all, security int, err error) {
	waiting, err := upgrade.CountWaiting(ctx, w, nil)
	return waiting.All, waiting.Security, err
}

// WaitingUpgrades is CountUpgrades with the packages that are kept back.
func WaitingUpgrades(ctx context.Context, w *port.World, blocks []UpgradeBlock) (UpgradeCounts, error) {
	return upgrade.CountWaiting(ctx, w, blocks)
}

// WithUpgradeBlocks returns an UpgradeScroll that names the blocked versions, and with enforce leaves them out.
func WithUpgradeBlocks(s *scrolls.Scroll, blocks []UpgradeBlock, enforce bool) (*scrolls.Scroll, error) {
	return upgrade.WithBlocks(s, blocks, enforce)
}

// UpgradeOf returns the record of a step of the sort port.UpgradeSort.
func UpgradeOf(s *state.Step) (UpgradeRecord, error) { return upgrade.RecordOf(s) }

// Upgrades returns the upgrades in a ledger, which can be taken back, the oldest first.
func Upgrades(ledger map[string]*state.Entry) ([]UpgradeRecord, error) {
	return upgrade.InLedger(ledger)
}

// WarnOfUpgrade says what may install the versions of an upgrade again that was taken back; "" for nothing.
func WarnOfUpgrade(ctx context.Context, w *port.World, r UpgradeRecord) (string, error) {
	return upgrade.Warn(ctx, w, r)
}
