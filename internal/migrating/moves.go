package migrating

import (
	"slices"

	"golem/reconcilers/host"
	"golem/scrolls"
)

func movedKeys(h *host.Host) *[]scrolls.Key {
	return host.Remember(&h.Cache, "the keys whose data moves", func() *[]scrolls.Key { return new([]scrolls.Key) })
}

// SetMovedKeys names the glyphs whose data the next plan and its run restore from checkpoints.
func SetMovedKeys(h *host.Host, keys []scrolls.Key) { *movedKeys(h) = keys }

// MovesData reports whether the run restores a glyph's data together with its code. Nothing is left to migrate then.
func MovesData(h *host.Host, key scrolls.Key) bool { return slices.Contains(*movedKeys(h), key) }
