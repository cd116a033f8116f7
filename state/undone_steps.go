package state

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"golem/scrolls"
)

// The run of one scroll may undo a change that another scroll has committed, if that change makes a trigger fail. That other scroll
// gets no revision for the undo. So its revision is read without the change, or a rollback would bring the change back.

// SetUndone marks steps of a committed run as undone by another scroll's run, or clears that mark if isUndone is false.
func (tx *Tx) SetUndone(run int64, steps []int64, isUndone bool) error {
	all, err := readUndone(tx.c, run)
	if err != nil {
		return err
	}
	if all = slices.DeleteFunc(all, func(id int64) bool { return slices.Contains(steps, id) }); isUndone {
		all = append(all, steps...)
	}
	return Row{fmt.Sprint(undoneRowPrefix, run)}.Store(tx, all)
}

func readUndone(c *conn, run int64) (steps []int64, _ error) {
	text, err := c.meta(fmt.Sprint(undoneRowPrefix, run))
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal([]byte(cmp.Or(text, "null")), &steps); err != nil {
		return nil, c.damagedError(fmt.Sprintf("the undone steps of run %d cannot be decoded", run), err)
	}
	return steps, nil
}

// dropUndone gives each key of a revision's undone steps the declaration that it had before.
func dropUndone(c *conn, rev *Revision) error {
	undone, err := readUndone(c, rev.Run.ID)
	if err != nil || len(undone) == 0 {
		return err
	}
	d, err := newDecoder(c)
	if err != nil {
		return err
	}
	steps, err := d.readSteps("s.run = ?", rev.Run.ID)
	for _, s := range slices.Backward(steps) {
		for _, part := range s.Glyphs {
			if slices.Contains(undone, s.ID) {
				rev.restore(part, s.Leaf)
			}
		}
	}
	rev.Declared = slices.DeleteFunc(rev.Declared, func(leaf Declared) bool { return len(leaf.Glyphs) == 0 })
	return err
}

// restore replaces a key's declarations by the one from before a step of the given leaf.
func (r *Revision) restore(part StepGlyph, leaf string) {
	var old []*scrolls.Glyph
	if part.Old.HasOwnShare() {
		old = append(old, part.Old.SharesIn(leaf)[0].Glyph)
	}
	isDeclared := false
	for i, d := range r.Declared {
		if at := slices.IndexFunc(d.Glyphs, func(g *scrolls.Glyph) bool { return g.Key == part.Key }); at >= 0 {
			r.Declared[i].Glyphs, isDeclared = slices.Replace(d.Glyphs, at, at+1, old...), true
		}
	}
	if at := slices.IndexFunc(r.Declared, func(d Declared) bool { return d.Leaf == leaf }); !isDeclared && at >= 0 {
		r.Declared[at].Glyphs = append(r.Declared[at].Glyphs, old...)
	} else if !isDeclared {
		r.Declared = append(r.Declared, Declared{Leaf: leaf, Glyphs: old})
	}
}
