package reconcilers

import (
	"context"
	"fmt"

	"golem/reconcilers/packages"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// This file has what the commands and the engine need of upgrades. An upgrade is a run of the lineage port.UpgradeLineage.

type (
	// An UpgradeWish is what a command line asks of an upgrade, or of its way back.
	UpgradeWish = packages.UpgradeWish
	// An UpgradeRecord is what the journal has of either.
	UpgradeRecord = packages.UpgradeRecord
	// An UpgradeBlock keeps unattended upgrades from installing versions that were rolled back.
	UpgradeBlock = packages.UpgradeBlock
)

// UpgradeScroll returns the scroll whose run carries a wish out.
func UpgradeScroll(wish UpgradeWish, policy scrolls.Policy) *scrolls.Scroll {
	return packages.UpgradeScroll(wish, policy)
}

// WithUpgradeBlocks returns an UpgradeScroll that names the blocked versions, and with enforce leaves them out.
func WithUpgradeBlocks(s *scrolls.Scroll, blocks []UpgradeBlock, enforce bool) (*scrolls.Scroll, error) {
	return packages.WithUpgradeBlocks(s, blocks, enforce)
}

// WaitingUpgrades is CountUpgrades with the packages that are kept back.
func WaitingUpgrades(ctx context.Context, w *port.World, blocks []UpgradeBlock) (packages.UpgradeCounts, error) {
	return packages.WaitingUpgrades(ctx, w, blocks)
}

// Upgrades returns the upgrades that can be taken back, the oldest first.
func Upgrades(snap *state.Snapshot) ([]UpgradeRecord, error) { return packages.Upgrades(snap.Ledger) }

// ReadUpgrade returns the record of an upgrade's step, or of its way back; nil for any other step, and for one that was pruned.
func ReadUpgrade(s *state.Step) (*UpgradeRecord, error) {
	if s == nil || s.Sort != port.UpgradeSort || len(s.Inverse) == 0 {
		return nil, nil
	}
	r, err := packages.UpgradeOf(s)
	if err != nil {
		return nil, fmt.Errorf("step %d: %w", s.ID, err)
	}
	return &r, nil
}

// UpgradeOf is ReadUpgrade for callers that only show a step. It also returns nil for an unreadable record.
func UpgradeOf(s *state.Step) *UpgradeRecord {
	r, _ := ReadUpgrade(s)
	return r
}

// PartsOf returns what people are told that a step changes: its glyphs, or the packages of an upgrade.
func PartsOf(s *state.Step) []state.StepGlyph {
	if r := UpgradeOf(s); r != nil {
		return r.Parts()
	}
	return s.Glyphs
}

// WhyItStays says why golem does not take a finished step back unasked; nil if it does.
func WhyItStays(s *state.Step) error {
	r, err := ReadUpgrade(s)
	if r == nil {
		return err // an unreadable record may have named converted data
	}
	return r.WhyItStays()
}

// WarnOfUpgrade says what may install the versions of an upgrade again that was taken back; "" for nothing.
func WarnOfUpgrade(ctx context.Context, w *port.World, r UpgradeRecord) (string, error) {
	return packages.WarnOfUpgrade(ctx, w, r)
}
