package paths

import (
	"bytes"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/paths/internal/edit"
	"golem/reconcilers/port"
	"golem/state"
)

// A memo caches the results of undoing and applying a file's edits. Both are pure functions, so a later change to the
// file can reuse the results if it has the same content and edits.
type memo struct {
	record *state.Record
	was    []state.Layer     // the recorded edits
	from   []byte            // the content before the change
	bare   []byte            // the content before the change, with all of golem's edits undone
	peels  []port.PeelResult // the result of undoing each edit, without Content
	// The field stay counts the edits, from the oldest, that remain unchanged. The field rest is the content with only
	// those edits applied. It is nil if the run changes the file just once.
	rest      []byte
	stay      int
	positions *anchors // the edits' offsets in the content without edits; computed on first use

	on    host.Node // the file to which the edits were applied
	layer []state.Layer
	hints []int
	puts  []port.PutResult // the result of each edit; only appended lines keep their Content
	all   host.Node        // the file with all edits applied
}

// memoOf returns the cached edit results of a planned change, creating the cache if necessary.
func memoOf(t *port.Turn) *memo {
	if t.Memo == nil {
		t.Memo = &memo{}
	}
	return t.Memo.(*memo)
}

// lookAgain returns the current state of the path. If the file is unchanged since the plan, it reuses the content that
// the plan holds in memory.
func (t *turn) lookAgain(keep int64) (host.Node, error) {
	planned := t.Planned
	if planned == nil {
		if n := t.w.Glanced[t.Resource]; n != nil && n.Type == host.Absent {
			return *n, nil
		}
		return t.w.Host.Observe(t.w.Dirs, t.Resource, keep)
	}
	if r := planned.Replacement; r != nil && planned.Foreseen == nil && t.w.Host.Unchanged(t.w.Dirs, t.Resource, &r.From) {
		return r.From, nil
	}
	was, ok := host.NodeIn(planned.Seen)
	isWorthReusing := isLoadedFile(&was) && was.Size > host.InlineSize && was.Size <= keep
	if !ok || !isWorthReusing {
		return t.w.Host.Observe(t.w.Dirs, t.Resource, keep)
	}
	now, err := t.w.Host.Observe(t.w.Dirs, t.Resource, 0)
	if err != nil || now.Type != host.File || now.Size > keep {
		return now, err
	}
	if now.Hash != was.Hash {
		return t.w.Host.Observe(t.w.Dirs, t.Resource, keep)
	}
	now.Data = was.Data
	return now, nil
}

// peeled returns the current content without golem's edits, and the result of undoing each. It reuses results that this
// run has cached for the same content and edits.
func (t *turn) peeled() ([]byte, []port.PeelResult) {
	r := memoOf(t.Turn)
	if t.Shares {
		t.revalued = t.revalue()
	}
	if p := t.planned(); p != nil && p.bare != nil && p.record == t.surface.record {
		r.record, r.was, r.from, r.bare, r.peels, r.rest, r.stay, r.positions = p.record, p.was, p.from, p.bare, p.peels, p.rest, p.stay, p.positions
		return r.bare, r.peels
	}
	r.record, r.was, r.from = t.surface.record, t.surface.edits, t.now.Data
	if !t.Shares {
		r.bare, r.peels = t.peelAll(t.now.Data, t.peelOne)
		return r.bare, r.peels
	}
	r.stay = commonPrefix(t.surface.edits, t.edits)
	if t.revalued != nil {
		r.stay = len(t.edits)
	}
	t.peelOnto(t.last())
	return r.bare, r.peels
}

// peelOnto undoes the file's edits in memory, newest first. As soon as it reaches content that the given cache has
// seen, it copies the remaining results from that cache.
func (t *turn) peelOnto(last *memo) {
	r := memoOf(t.Turn)
	known := last.peeledSame(t.surface.edits)
	r.peels = make([]port.PeelResult, len(t.surface.edits))
	content, met := t.now.Data, false
	for i := len(t.surface.edits); ; i-- { // content includes the i oldest edits
		if i == r.stay {
			r.rest = host.NonNil(content)
		}
		met = met || (i <= known && last.saw(i, content))
		if met && i <= r.stay {
			copy(r.peels, last.peels[:i])
			r.bare = last.bare
			return
		}
		if i == 0 || t.ctx.Err() != nil {
			r.bare = host.NonNil(content)
			return
		}
		off := t.peelOne(i-1, content)
		content, off.Content = off.Content, nil
		r.peels[i-1] = off
	}
}

// last returns the cached results of the run's previous change to this path, or nil.
func (t *turn) last() *memo {
	if t.previous == nil {
		return nil
	}
	return memoOf(t.previous)
}

// peeledSame returns how many of the oldest edits match the cached edits, including their undo data.
func (p *memo) peeledSame(edits []state.Layer) int {
	if p == nil || p.from == nil {
		return 0
	}
	n := 0
	for n < min(len(edits), len(p.was)) && sameInverse(edits[n], p.was[n]) {
		n++
	}
	return n
}

// saw reports whether content equals the cached content with the n oldest edits applied.
func (p *memo) saw(n int, content []byte) bool {
	if p == nil || p.from == nil {
		return false
	}
	if n == len(p.was) && bytes.Equal(content, p.from) {
		return true
	}
	return p.rest != nil && n == p.stay && bytes.Equal(content, p.rest)
}

// hasResultFor reports whether the memo has the result of applying edits to the content with the given hash.
func (p *memo) hasResultFor(hash string) bool {
	return p.on.Type == host.File && p.on.Hash == hash && p.all.Data != nil
}

// resume returns how many of the oldest edits have a cached result, and the content with those edits applied. The cache
// comes from this run's previous change to the file. It is only valid for the same starting content and positions.
func (t *turn) resume(at *anchors, content []byte) (n int, with []byte) {
	r, p := memoOf(t.Turn), t.last()
	if p == nil || len(at.at) > 0 || !p.hasResultFor(r.on.Hash) {
		return 0, content // if positions are tracked, every edit must run, because each shifts them
	}
	for n < min(len(p.puts), len(t.edits)) && p.hints[n] == r.hints[n] && sameLayer(p.layer[n], t.edits[n]) {
		n++
	}
	restIsCached := r.rest != nil && 0 < r.stay && r.stay <= n
	switch {
	case n == len(p.puts):
		return n, p.all.Data
	case restIsCached && hasResult(p.puts[r.stay-1], r.rest):
		return r.stay, r.rest
	}
	return 0, content
}

// hasResult reports whether a cached result has the given content.
func hasResult(put port.PutResult, content []byte) bool {
	if put.Content != nil {
		return bytes.Equal(put.Content, content)
	}
	return put.Sum == host.FileNode(content).Hash
}

// inherit copies the results of applying the edits from the cache of the file's previous change. The next change can then
// use them, even if this one applies no edits.
func (p *memo) inherit(last *memo) {
	p.on, p.layer, p.hints, p.puts, p.all = last.on, last.layer, last.hints, last.puts, last.all
}

// positions returns the positions of the recorded edits, as offsets in the file without edits.
func (t *turn) positions() *anchors {
	r := memoOf(t.Turn)
	if r.positions == nil && r.bare != nil {
		r.positions = t.findPositions()
	}
	if r.positions == nil {
		return &anchors{}
	}
	return r.positions
}

// planned returns the results that were cached while planning, or nil if there is no plan or the file has changed since.
func (t *turn) planned() *memo {
	if t.Planned == nil || !t.isAsPlanned() {
		return nil
	}
	return memoOf(t.Planned)
}

// isAsPlanned reports whether the file's content is unchanged since the plan.
func (t *turn) isAsPlanned() bool {
	was, ok := host.NodeIn(t.Planned.Seen)
	sameType := ok && was.Type == t.now.Type
	return sameType && isFileOrAbsent(was.Type) && was.Hash == t.now.Hash
}

// putsAgain reports whether the memo has the result of applying the same edits to the same content at the same positions.
func (p *memo) putsAgain(on host.Node, edits []state.Layer, hints []int) bool {
	sameContent := p != nil && on.Type == host.File && p.hasResultFor(on.Hash)
	return sameContent && slices.Equal(p.hints, hints) && slices.EqualFunc(p.layer, edits, sameLayer)
}

// without returns the current content with only the recorded edit with index i undone.
func (t *turn) without(i int) port.PeelResult {
	if len(t.surface.edits) == 1 && memoOf(t.Turn).bare != nil {
		off := t.peels[0]
		off.Content = memoOf(t.Turn).bare
		return off
	}
	return t.peelWith((*edit.Drift).PeelOnly, i, t.now.Data)
}
