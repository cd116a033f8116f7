package upgrade

import (
	"fmt"

	"golem/reconcilers/port"
	"golem/state"
)

// InSnapshot returns the upgrades that can be rolled back, oldest first.
func InSnapshot(snap *state.Snapshot) ([]Record, error) { return InLedger(snap.Ledger) }

// ReadStep decodes the step of an upgrade or its rollback. It returns nil for other steps, and for pruned ones.
func ReadStep(s *state.Step) (*Record, error) {
	if s == nil || s.Sort != port.UpgradeSort || len(s.Inverse) == 0 {
		return nil, nil
	}
	r, err := RecordOf(s)
	if err != nil {
		return nil, fmt.Errorf("step %d: %w", s.ID, err)
	}
	return &r, nil
}

// RecordIn decodes the journal entry of an upgrade or its rollback, for display. It returns nil for any other entry,
// and for a pruned or unreadable one.
func RecordIn(s *state.Step) *Record {
	r, _ := ReadStep(s)
	return r
}

// PartsOf returns a step's changes for display: its glyphs, or the packages of an upgrade.
func PartsOf(s *state.Step) []state.StepGlyph {
	if r := RecordIn(s); r != nil {
		return r.Parts()
	}
	return s.Glyphs
}

// WhyItStays returns the reason why a finished upgrade must not be rolled back automatically, or nil.
func WhyItStays(s *state.Step) error {
	r, err := ReadStep(s)
	if r == nil {
		return err // if the entry is unreadable, a rollback is unsafe: the upgrade may have converted data
	}
	return r.WhyItStays()
}
