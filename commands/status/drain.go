package status

import (
	"encoding/json"
	"fmt"

	"golem/state"
)

// drainRow names the row of the journal's meta table that has the Drain. An older golem ignores the row.
const drainRow = "drained"

// A Drain records that a rollout has taken the host out of service. It is stored as JSON.
type Drain struct {
	Host string `json:"host"` // the host's name in the inventory
	// Destroyed names a scroll that a rollout has set out to destroy. The host cannot serve while it lacks that scroll.
	Destroyed string `json:"destroyed,omitempty"`
}

// ReadDrain returns the journal's record, or nil if the host is not drained.
func ReadDrain(journal *state.Reader) (d *Drain, err error) {
	text, err := journal.Meta(drainRow)
	if err == nil && text != "" {
		err = json.Unmarshal([]byte(text), &d)
	}
	if err != nil {
		return nil, fmt.Errorf("read whether the host is drained: %w", err)
	}
	return d, nil
}

// WriteDrain stores the record. nil says that the host is back in service.
func WriteDrain(journal *state.Journal, d *Drain) error {
	text, err := json.Marshal(d)
	if err != nil {
		return err
	}
	return journal.Do(func(tx *state.Tx) error { return tx.SetMeta(drainRow, string(text)) })
}
