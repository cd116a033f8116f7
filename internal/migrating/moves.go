package migrating

import (
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// An Upgrade is the Turn.Work of golem upgrade, which takes the checkpoints of glyphs that other scrolls declare.
type Upgrade interface {
	// DataSets returns the data that the upgrade copies. The plan adds the services of each glyph's leaf.
	DataSets() []*port.DataSet
}

// Moves has the glyphs whose data a rollback restores. For a checkpoint of an upgrade, the value is the package's version that
// belongs to the data.
type Moves map[scrolls.Key]string

func movesOf(h *host.Host) *Moves {
	return host.Remember(&h.Cache, "the glyphs whose data moves", func() *Moves { return new(Moves) })
}

// SetMoves applies to the next plan and its run.
func SetMoves(h *host.Host, moves Moves) { *movesOf(h) = moves }

// MovesOn returns the value of the last SetMoves.
func MovesOn(h *host.Host) Moves { return *movesOf(h) }

// MovesData reports whether the run restores a glyph's data together with its code. Nothing is left to migrate then.
func MovesData(h *host.Host, key scrolls.Key) bool {
	_, moves := MovesOn(h)[key]
	return moves
}
