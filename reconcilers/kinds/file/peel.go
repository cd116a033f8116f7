package file

import (
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
)

// This file undoes all edits of a file in memory, and reuses the results of the plan and of the previous change.

// peeled returns the current content without golem's edits, and the result of undoing each. It reuses results that this
// run has cached for the same content and edits.
func (o *observer) peeled() ([]byte, []port.PeelResult) {
	r := o.memo
	if o.Shares {
		o.revalued = o.revalue()
	}
	if p := o.planned(); p != nil && p.bare != nil && p.record == o.recorded.record {
		r.record, r.was, r.from, r.bare, r.peels, r.rest, r.stay, r.positions = p.record, p.was, p.from, p.bare, p.peels, p.rest, p.stay, p.positions
		return r.bare, r.peels
	}
	r.record, r.was, r.from = o.recorded.record, o.recorded.edits, o.current.Data
	if !o.Shares {
		r.bare, r.peels = o.peeler.peelAll(o.current.Data, o.peeler.peelOne)
		return r.bare, r.peels
	}
	r.stay = commonPrefix(o.recorded.edits, o.edits)
	if o.revalued != nil {
		r.stay = len(o.edits)
	}
	o.peelOnto(o.lastMemo)
	return r.bare, r.peels
}

// peelOnto undoes the file's edits in memory, newest first. As soon as it reaches content that the given cache has
// seen, it copies the remaining results from that cache.
func (o *observer) peelOnto(last *memo) {
	r := o.memo
	known := last.peeledSame(o.recorded.edits)
	r.peels = make([]port.PeelResult, len(o.recorded.edits))
	content, met := o.current.Data, false
	for i := len(o.recorded.edits); ; i-- { // content includes the i oldest edits
		if i == r.stay {
			r.rest = host.NonNil(content)
		}
		met = met || (i <= known && last.saw(i, content))
		if met && i <= r.stay {
			copy(r.peels, last.peels[:i])
			r.bare = last.bare
			return
		}
		if i == 0 || o.ctx.Err() != nil {
			r.bare = host.NonNil(content)
			return
		}
		off := o.peeler.peelOne(i-1, content)
		content, off.Content = off.Content, nil
		r.peels[i-1] = off
	}
}

// without returns the current content as it would be without the i-th recorded edit. The other edits stay.
func (o *observed) without(i int) port.PeelResult {
	if len(o.recorded.edits) == 1 && o.memo.bare != nil {
		off := o.peels[0]
		off.Content = o.memo.bare
		return off
	}
	return o.peeler.peelWith((*edit.Drift).PeelOnly, i, o.current.Data)
}

// positions returns the positions of the recorded edits, as offsets in the file without edits.
func (o *observed) positions() *anchors {
	r := o.memo
	if r.positions == nil && r.bare != nil {
		r.positions = o.peeler.findPositions()
	}
	if r.positions == nil {
		return &anchors{}
	}
	return r.positions
}
