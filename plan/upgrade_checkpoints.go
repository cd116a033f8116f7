package plan

import (
	"slices"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// listUpgradeCheckpoints lists the checkpoints that an upgrade takes. Each also stops the services of the leaf that declares its package.
func (pl *planner) listUpgradeCheckpoints(t *port.Turn, upgrade port.UpgradeWork) {
	for _, set := range upgrade.DataSets() {
		set.Services = append(set.Services, checkpoint.ServicesFor(set.Key, glyphsBeside(pl.snap.Applied, set.Key))...)
		if err := pl.listCopy(set.Key, t.Leaf, *set); err != nil {
			pl.addTurnError(t.Request, err)
		}
	}
}

// glyphsBeside returns the applied glyphs of the leaves that declare a key.
func glyphsBeside(applied []state.Applied, key scrolls.Key) (glyphs []*scrolls.Glyph) {
	own := slices.DeleteFunc(slices.Clone(applied), func(a state.Applied) bool { return a.Key != key })
	for _, a := range applied {
		if slices.ContainsFunc(own, func(o state.Applied) bool { return o.Lineage == a.Lineage && o.Leaf == a.Leaf }) {
			glyphs = append(glyphs, a.Glyph)
		}
	}
	return glyphs
}

// announceData tells the kinds whose data a rollback restores. It also shows an upgrade the applied glyphs, with their
// argument checkpoint, since an upgrade chooses its packages before the plan has located any glyph.
func (in Input) announceData() {
	moves := map[scrolls.Key]string{}
	if in.Back != nil && in.Back.Move != nil {
		for _, c := range in.Back.Move.Sources {
			moves[c.Key] = c.Version
		}
	}
	in.World.Host.Run.MovedData = moves
	if in.Lineage == port.UpgradeLineage {
		in.World.InForce = func(key scrolls.Key) *scrolls.Glyph {
			if a, isApplied := in.Snapshot.InForce(key); isApplied {
				return a.Glyph
			}
			return nil
		}
	}
}
