package reconcilers

import (
	"context"
	"fmt"

	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
	"golem/state"
)

// This file exposes host upgrades to the commands and the engine. An upgrade is a run of the scroll port.UpgradeLineage.

type (
	// An UpgradeWish holds the command-line options of an upgrade or its rollback.
	UpgradeWish = upgrade.Wish
	// An UpgradeRecord is the journal's record of an upgrade or its rollback.
	UpgradeRecord = upgrade.Record
	// An UpgradeBlock keeps unattended upgrades from installing versions that were rolled back.
	UpgradeBlock = upgrade.Block
)

// UpgradeScroll returns a synthetic scroll that performs the requested upgrade when it is applied.
func UpgradeScroll(wish UpgradeWish, policy scrolls.Policy) *scrolls.Scroll {
	return upgrade.Scroll(wish, policy)
}

// WithUpgradeBlocks attaches the package versions that were once rolled back to an upgrade's scroll. If enforce is
// true, the upgrade skips those versions.
func WithUpgradeBlocks(s *scrolls.Scroll, blocks []UpgradeBlock, enforce bool) (*scrolls.Scroll, error) {
	return upgrade.WithBlocks(s, blocks, enforce)
}

// WaitingUpgrades counts the packages that golem upgrade would upgrade with the present lists, and those that it would keep back.
func WaitingUpgrades(ctx context.Context, w *port.World, blocks []UpgradeBlock) (upgrade.Waiting, error) {
	return upgrade.CountWaiting(ctx, w, blocks)
}

// Upgrades returns the upgrades that can be rolled back, oldest first.
func Upgrades(snap *state.Snapshot) ([]UpgradeRecord, error) { return upgrade.InLedger(snap.Ledger) }

// ReadUpgrade decodes the step of an upgrade or its rollback. It returns nil for other steps, and for pruned ones.
func ReadUpgrade(s *state.Step) (*UpgradeRecord, error) {
	if s == nil || s.Sort != port.UpgradeSort || len(s.Inverse) == 0 {
		return nil, nil
	}
	r, err := upgrade.RecordOf(s)
	if err != nil {
		return nil, fmt.Errorf("step %d: %w", s.ID, err)
	}
	return &r, nil
}

// UpgradeOf decodes the journal entry of an upgrade or its rollback, for display. It returns nil for any other entry,
// and for a pruned or unreadable one.
func UpgradeOf(s *state.Step) *UpgradeRecord {
	r, _ := ReadUpgrade(s)
	return r
}

// PartsOf returns a step's changes for display: its glyphs, or the packages of an upgrade.
func PartsOf(s *state.Step) []state.StepGlyph {
	if r := UpgradeOf(s); r != nil {
		return r.Parts()
	}
	return s.Glyphs
}

// WhyItStays returns the reason why a finished upgrade must not be rolled back automatically, or nil.
func WhyItStays(s *state.Step) error {
	r, err := ReadUpgrade(s)
	if r == nil {
		return err // if the entry is unreadable, a rollback is unsafe: the upgrade may have converted data
	}
	return r.WhyItStays()
}

// WarnOfUpgrade returns a warning if the versions of a rolled-back upgrade may be installed again, and "" otherwise.
func WarnOfUpgrade(ctx context.Context, w *port.World, r UpgradeRecord) (string, error) {
	return upgrade.Warn(ctx, w, r)
}
