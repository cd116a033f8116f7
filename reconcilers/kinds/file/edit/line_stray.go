package edit

import (
	"bytes"
	"encoding/json"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// A stray is a matching line that somebody added after golem had applied a line with on_many = "all". A repair replaces
// it like the other matches. It is not a part of the original, so the removal of the glyph deletes it.

func hasStrays(inverse json.RawMessage) bool { return bytes.Contains(inverse, []byte(`"stray":true`)) }

// ReplacesAll reports whether an edit is a line with on_many = "all".
func ReplacesAll(layer *state.Layer) bool {
	return layer.Glyph.Kind == LineKind.Name && layer.Glyph.Attrs["on_many"] == "all"
}

// MarkStrays marks the strays in the undo data of next, which reapplies the edit was. content is the file before the
// repair. It returns the lines that are strays from now on, for a backup.
func MarkStrays(was, next *state.Layer, content []byte) (strays []byte) {
	old, oldErr := readLineInverse(was.Inverse)
	inv, err := readLineInverse(next.Inverse)
	if oldErr != nil || err != nil {
		return nil // peelLine ignores such undo data, too
	}
	earlier := pairSwaps(old.Swaps, inv.Swaps)
	// Otherwise a further match may be a line of the original, which the glyph did not cover before.
	coversTheSame := was.Key == next.Key && ReplacesAll(was) && SamePlace(was.Glyph, next.Glyph)
	for i := range inv.Swaps {
		swap := &inv.Swaps[i]
		if earlier[i] != nil {
			swap.Stray = earlier[i].Stray
			continue
		}
		isOldLine := string(swap.Old) == port.Str(was.Glyph.Attrs, "line")
		if at, _ := findLine(content, []byte(swap.Old), ""); at >= 0 && coversTheSame && !isOldLine {
			swap.Stray = true
			strays = append(append(strays, swap.Old...), '\n')
		}
	}
	if marked := host.Encode(inv); hasStrays(marked) {
		next.Inverse = marked
	}
	return strays
}

// pairSwaps returns, for each new replacement, the old replacement of the same line, or nil. Equal lines are told apart by
// their neighbours.
func pairSwaps(old, next []exchange) []*exchange {
	type identity struct{ line, above, below string }
	earlier, isPaired := make([]*exchange, len(next)), map[*exchange]bool{}
	for _, identify := range []func(s *exchange) identity{
		func(s *exchange) identity { return identity{string(s.Old), s.Prev, s.Next} },
		func(s *exchange) identity { return identity{string(s.Old), s.Prev, ""} },
		func(s *exchange) identity { return identity{string(s.Old), "", s.Next} },
		func(s *exchange) identity { return identity{string(s.Old), "", ""} },
	} {
		waiting := map[identity][]*exchange{}
		for i := range old {
			if swap := &old[i]; !isPaired[swap] {
				waiting[identify(swap)] = append(waiting[identify(swap)], swap)
			}
		}
		for i := range next {
			if id := identify(&next[i]); earlier[i] == nil && len(waiting[id]) > 0 {
				earlier[i], waiting[id] = waiting[id][0], waiting[id][1:]
				isPaired[earlier[i]] = true
			}
		}
	}
	return earlier
}

// peelWithoutStrays undoes a line edit, and deletes the strays instead of restoring them. The repair has saved them.
func peelWithoutStrays(layer *state.Layer, content []byte) port.PeelResult {
	inv, err := readLineInverse(layer.Inverse)
	if err != nil {
		return port.PeelResult{Content: content, Tail: -1}
	}
	return inv.restoreReplaced(content, []byte(port.Str(layer.Glyph.Attrs, "line")), ForRemoval)
}
