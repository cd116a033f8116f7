package port

import (
	"golem/reconcilers/host"
	"golem/scrolls"
)

// This file has the contracts between the commands, the engine and the kinds that migrate data: packages (docs/design/checkpoints.md)
// and commands (docs/design/rollouts.md).

// An UpgradeWork is the Turn.Work of golem upgrade, which takes the checkpoints of glyphs that other scrolls declare.
type UpgradeWork interface {
	// DataSets returns the data that the upgrade copies. The plan adds the services of each glyph's leaf.
	DataSets() []*DataSet
}

// MovesData reports whether the run restores a glyph's data together with its code. Nothing is left to migrate then.
func MovesData(h *host.Host, key scrolls.Key) bool {
	_, moves := h.Run.MovedData[key]
	return moves
}

// ConvertingPackages returns the patterns of the packages that the host's owner has named in converts_data.
func ConvertingPackages(h *host.Host) []string {
	if read := h.Run.ConvertsData; read != nil {
		return read()
	}
	return nil
}
