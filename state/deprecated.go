package state

// Owe calls MarkUndoPending.
//
// Deprecated: use MarkUndoPending.
func (tx *Tx) Owe(s *Step) error { return tx.MarkUndoPending(s) }

// Stand calls MarkIrreversible.
//
// Deprecated: use MarkIrreversible.
func (tx *Tx) Stand(s *Step) error { return tx.MarkIrreversible(s) }
