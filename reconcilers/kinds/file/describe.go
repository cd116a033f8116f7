package file

import (
	"maps"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A description is the describer's result: the entries of one change in the plan and in the journal.
type description struct {
	step     *state.Step // has an entry for each affected glyph, but not yet the path's states
	changes  []port.Change
	noops    []scrolls.Key
	warnings []port.Warning
	parted   bool // a glyph moves to another path
}

// A describer words the difference between the observed and the desired state, glyph by glyph.
type describer struct {
	request
	stack
	seen     *observed
	want     *desired // nil for a path that golem leaves alone
	redactor *redactor
	acts     bool // the change modifies the host

	out    port.Turn // collects the entries, since port.Turn has the methods that all kinds use for those
	parted bool      // a glyph moves to another path
	// steady is the set of edits that are neither removed nor reordered. It is computed on first use.
	steady map[scrolls.Key]bool
}

// describe returns the entries for changing a path from its observed to its desired state.
func describe(seen *observed, want *desired, r *redactor, acts bool) description {
	d := describer{request: seen.request, stack: want.stack, seen: seen, want: want, redactor: r, acts: acts}
	d.begin()
	d.judge()
	d.describeMove()
	d.describePackage()
	return d.result()
}

// describeLeaving returns the entries for dropping a path's glyphs without changing the path.
func describeLeaving(seen *observed, reason string) description {
	d := describer{request: seen.request, stack: seen.stack, seen: seen}
	d.begin()
	for _, layer := range d.dropped() {
		if !d.movesAway(layer) {
			d.out.Undeclare(kindOf(layer.Glyph), layer.Key, layer.Glyph, port.Change{Effect: port.EffectForget, Reason: reason}, false)
		}
	}
	return d.result()
}

func (d *describer) begin() {
	d.out.Request = *d.Request
	d.out.Begin()
}

func (d *describer) result() description {
	return description{step: d.out.Step, changes: d.out.Changes, noops: d.out.Noops, warnings: d.out.Warnings, parted: d.parted}
}

// dropped returns the journal's entries for the glyphs that are being undone, newest first. A glyph that has no entry
// any more, like an edit that was removed with its file, gets a placeholder with Changed false.
func (d *describer) dropped() []state.Layer {
	var gone []state.Layer
	found := map[scrolls.Key]bool{}
	if d.recorded.record != nil {
		for i := len(d.recorded.record.Layers) - 1; i >= 0; i-- {
			if layer := d.recorded.record.Layers[i]; d.Drop[layer.Key] != nil {
				gone = append(gone, layer)
				found[layer.Key] = true
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(d.Drop)) {
		if !found[key] {
			gone = append(gone, state.Layer{Key: key, Lineage: d.Lineage, Glyph: d.Drop[key]})
		}
	}
	return gone
}

// movesAway reports whether an applied glyph now resolves to another path, and sets d.parted if so. The plan describes
// the move under the new path.
func (d *describer) movesAway(layer state.Layer) bool {
	if !d.Moves[layer.Key] {
		return false
	}
	d.parted = true
	if d.w.InForce(layer.Key) == nil {
		d.out.Supersede(kindOf(layer.Glyph), layer.Key, layer.Glyph, "another key replaces it in another file")
	}
	return true
}
