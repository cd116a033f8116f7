package file

import (
	"bytes"
	"maps"
	"slices"

	"golem/reconcilers/kinds/file/edit"
	"golem/scrolls"
	"golem/state"
)

// anchors records the offsets from which edits were removed from a text, so that they can be reapplied at the same
// positions.
type anchors struct {
	at   map[scrolls.Key]int
	rank []scrolls.Key // the edits, in their former order in the text
	// inside holds the edits that were located within another edit's text, like a key that is set inside a managed block.
	inside map[scrolls.Key]innerPlace
}

// An innerPlace is a position within another edit's text, counted in bytes from the end of that text.
type innerPlace struct {
	of      scrolls.Key
	fromEnd int
}

// take records where an edit was, after its text was removed from the file. It is given the content before and after the
// removal, and the edit's position as a number of bytes from the end.
func (s *anchors) take(key scrolls.Key, from, to []byte, tail int) {
	behind := s.move(key, from, to)
	if tail < 0 {
		return
	}
	if s.at == nil {
		s.at = map[scrolls.Key]int{}
	}
	s.at[key] = len(to) - tail
	i := slices.IndexFunc(s.rank, func(k scrolls.Key) bool { return behind[k] })
	if i < 0 {
		i = len(s.rank)
	}
	s.rank = slices.Insert(s.rank, i, key)
}

// anchors returns the offsets in content at which to reapply golem's edits, so that they keep their place among other
// people's changes. If no such change affects them, the result is empty, and each edit is placed as on a first apply.
func (b *builder) anchors(content []byte) *anchors {
	sameContent := len(content) == int(b.seen.withoutEdits.Size) && b.want.final.Hash == b.seen.withoutEdits.Hash
	if b.base != nil || !b.seen.editedByOthers() || !sameContent {
		return &anchors{}
	}
	if b.rearranges() && b.recorded.hasDefaultPositions(content, b.seen.current.Data) {
		return &anchors{}
	}
	recorded := b.seen.positions()
	return &anchors{at: maps.Clone(recorded.at), rank: slices.Clone(recorded.rank), inside: maps.Clone(recorded.inside)}
}

// rearranges reports whether edits of the file are added, removed or reordered, while all edits that stay keep their
// "before" and "after" arguments.
func (b *builder) rearranges() bool {
	for i := range b.edits {
		g := b.edits[i].Glyph
		if at := b.seen.wasAt(g); at >= 0 && !edit.SamePlace(b.recorded.edits[at].Glyph, g) {
			return false
		}
	}
	return !slices.EqualFunc(b.recorded.edits, b.edits, func(a, b state.Layer) bool { return a.Key == b.Key })
}

// rename transfers an edit's position from its old key to its new key.
func (s *anchors) rename(was, now scrolls.Key) {
	at, ok := s.at[was]
	if _, there := s.at[now]; !ok || there {
		return
	}
	s.at[now] = at
	s.rank[slices.Index(s.rank, was)] = now
	delete(s.at, was)
}

// tail returns the number of bytes in content after an edit's position, or -1 if no position is recorded.
func (s *anchors) tail(key scrolls.Key, content []byte) int {
	if at, ok := s.at[key]; ok {
		return len(content) - at
	}
	return -1
}

// move shifts the recorded positions of the other edits when one edit is applied or removed. It is given the old and the
// new content. It returns the edits that are located further down in the file than the change.
func (s *anchors) move(key scrolls.Key, from, to []byte) (behind map[scrolls.Key]bool) {
	behind = map[scrolls.Key]bool{}
	if len(s.at) == 0 || bytes.Equal(from, to) {
		return behind
	}
	head, tail, first := edit.ChangedPart(from, to)
	more := len(to) - len(from)
	mine := slices.Index(s.rank, key)
	for i, other := range s.rank {
		at := s.at[other]
		here := first <= at && at <= head // the new text may be before or after this position
		in, inner := s.inside[other]
		wasInsideEdit := inner && in.of == key
		switch {
		case wasInsideEdit && first >= 0 && more > in.fromEnd:
			s.at[other] = first + more - in.fromEnd
			delete(s.inside, other)
		case first < 0 && at >= len(from)-tail:
			s.at[other], behind[other] = at+more, true
		case first < 0 && at > head:
			s.at[other] = len(to) - tail
		case first < 0, at < first, here && more > 0 && i < mine, here && more < 0 && at < first-more:
		case more > 0, at >= first-more:
			s.at[other], behind[other] = at+more, true
		default: // the position was within the removed text
			s.at[other], behind[other] = first, true
			if s.inside == nil {
				s.inside = map[scrolls.Key]innerPlace{}
			}
			s.inside[other] = innerPlace{key, first - more - at}
		}
	}
	return behind
}
