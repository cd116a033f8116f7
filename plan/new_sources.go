package plan

import (
	"slices"

	"golem/reconcilers/kit/fetch"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A NewSource is a glyph that has a new URL and its old checksum. The apply must download that URL to prove it (docs/design/files.md),
// although the host stays as it is.
type NewSource struct {
	Turn     *port.Turn
	Old, New *scrolls.Glyph
}

// describeNewSources lists Plan.NewSources, and shows each as a change.
func (pl *planner) describeNewSources() {
	if pl.Back != nil || len(pl.editedGlyphs) == 0 {
		return
	}
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			t.Noops = slices.DeleteFunc(t.Noops, func(key scrolls.Key) bool {
				g := pl.editedGlyphs[key]
				if g == nil || !hasNewURL(pl.applied[key], g) {
					return false
				}
				reason := "a new source with the old sha256; apply downloads it, and fails if it has other bytes"
				t.Changes = append(t.Changes, port.Change{Key: key, Kind: g.Kind, Op: state.Replace, Effect: port.EffectRecord, Reason: reason})
				pl.plan.NewSources = append(pl.plan.NewSources, NewSource{t, pl.applied[key].Glyph, g})
				return true
			})
		}
	}
}

func hasNewURL(old *state.Applied, g *scrolls.Glyph) bool {
	url := port.Str(g.Attrs, "source")
	isDownload := url != "" && fetch.Checksum(g.Attrs) != ""
	return isDownload && old != nil && url != port.Str(old.Glyph.Attrs, "source")
}
