package mount

import (
	"context"
	"slices"

	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/devices"
	"golem/scrolls"
)

// Settle is one of single.Hooks. Swap space that holds pages is removed only after the scroll's new swap space is in use.
func (swaps) Settle(ctx context.Context, w *port.World, v single.View[Swap], t single.Target[Swap], _ *single.Target[Swap]) (single.Target[Swap], error) {
	isRemoval := len(v.Set) == 0 && !t.Forget && v.Now.Used && !t.To.Used
	if !isRemoval || v.LastWave || w.Applying {
		return t, nil
	}
	areas := readSwapAreas(w.Host)
	isStillToCome := func(g *scrolls.Glyph) bool {
		if g.Kind != "swap" {
			return false
		}
		_, isUsed := areas[devices.Resolve(w, swapArgumentsOf(g.Attrs).path)]
		return !isUsed
	}
	if areas[devices.Resolve(w, v.Resource)].used > 0 && slices.ContainsFunc(w.Glyphs, isStillToCome) {
		return single.Target[Swap]{To: v.Now, Postpone: true}, nil
	}
	return t, nil
}

// checkPressure refuses a change whose swapoff would make the kernel kill processes. That stops only the change's leaf.
func checkPressure(w *port.World, t *port.Turn, c single.Change[Swap]) error {
	planned, isKnown := plannedSwapSpace(w)
	mayGainMemory := c.Reverse && mayStillChange(w) // as when a destroy stops the services first
	if !isKnown || mayGainMemory {
		return nil // the run checks again before the swapoff
	}
	change := swapChange{Change: c, w: w, now: c.From}
	if err := change.checkMemory(planned); err != nil {
		return &port.UnavailableError{Err: &port.AttrError{Attr: "size", Summary: "Not enough memory to change the swap space", Err: err}}
	}
	isInPlace := change.needsSwapoff() && change.remakesFile() && c.To.Used && !change.hasRoomForSpare()
	for i := range t.Changes {
		if isInPlace {
			t.Changes[i].AddNote("out of use for a moment, since the disk has no room for both files")
		}
	}
	return nil
}

// plannedSwapSpace returns the bytes by which the plan's earlier changes enlarge the host's swap space. isKnown is false if
// they put a device to use.
func plannedSwapSpace(w *port.World) (added int64, isKnown bool) {
	activeSize := func(s Swap) int64 {
		if s.Used {
			return s.Size
		}
		return 0
	}
	for _, earlier := range w.Earlier {
		work, isSwap := earlier.Work.(*single.Work[Swap])
		if !isSwap {
			continue
		}
		from, to := work.Change.From, work.Change.To
		if to.Used && !from.Used && to.Size == 0 {
			return 0, false
		}
		added += activeSize(to) - activeSize(from)
	}
	return added, true
}
