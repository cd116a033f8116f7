package file

import (
	"bytes"
	"slices"

	"golem/reconcilers/host"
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
func (b *builder) resume(at *anchors, content []byte) (n int, with []byte) {
	r, p := b.memo, b.lastMemo
	if p == nil || len(at.at) > 0 || !p.hasResultFor(r.on.Hash) {
		return 0, content // if positions are tracked, every edit must run, because each shifts them
	}
	for n < min(len(p.puts), len(b.edits)) && p.hints[n] == r.hints[n] && sameLayer(p.layer[n], b.edits[n]) {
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

// putsAgain reports whether the memo has the result of applying the same edits to the same content at the same positions.
func (p *memo) putsAgain(on host.Node, edits []state.Layer, hints []int) bool {
	sameContent := p != nil && on.Type == host.File && p.hasResultFor(on.Hash)
	return sameContent && slices.Equal(p.hints, hints) && slices.EqualFunc(p.layer, edits, sameLayer)
}
