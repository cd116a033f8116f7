// Package migrating has the contracts between the commands, the engine and the kinds that migrate data: packages (ADR 0178)
// and commands (ADR 0195).
package migrating

import (
	"golem/internal/runstate"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// An Upgrade is the Turn.Work of golem upgrade, which takes the checkpoints of glyphs that other scrolls declare.
type Upgrade interface {
	// DataSets returns the data that the upgrade copies. The plan adds the services of each glyph's leaf.
	DataSets() []*port.DataSet
}

// MovesData reports whether the run restores a glyph's data together with its code. Nothing is left to migrate then.
func MovesData(h *host.Host, key scrolls.Key) bool {
	_, moves := runstate.Of(h).MovedData[key]
	return moves
}

// Patterns returns the patterns of the packages that the host's owner has named in converts_data.
func Patterns(h *host.Host) []string {
	if read := runstate.Of(h).ConvertsData; read != nil {
		return read()
	}
	return nil
}
