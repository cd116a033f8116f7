package edit

import (
	"bytes"
	"encoding/json"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A LineIndex looks up many lines in one text without scanning the text for each. Its zero value is ready for use.
type LineIndex struct {
	asked  int
	rows   map[string]numberedRow // by the line's text; n is -1 for duplicates
	binary bool
}

// fewLines is the number of lookups up to which scanning the text is cheaper than indexing it.
const fewLines = 64

// Only returns the position of a glyph's line if it occurs exactly once, and the glyph sets only path and line. It
// returns false until there were enough calls to build the index. content must be the same at each call.
func (x *LineIndex) Only(g *scrolls.Glyph, content []byte) (numberedRow, bool) {
	line := plainLine(g)
	if line == "" {
		return numberedRow{}, false
	}
	if x.asked++; x.asked > fewLines && x.rows == nil {
		x.rows, x.binary = map[string]numberedRow{}, bytes.IndexByte(content, 0) >= 0
		for n, r := range rows(content) {
			text := string(content[r.start:r.stop])
			if _, twice := x.rows[text]; twice {
				n = -1
			}
			x.rows[text] = numberedRow{r, n}
		}
	}
	r, there := x.rows[line]
	return r, there && r.n >= 0
}

// PeelDiff returns the diff of undoing an added line, using the index. It returns false if the caller must run peelLine
// instead.
func (x *LineIndex) PeelDiff(context int, layer state.Layer, content []byte) (string, bool) {
	r, known := x.Only(layer.Glyph, content)
	var inv lineInverse
	if !known || x.binary || json.Unmarshal(layer.Inverse, &inv) != nil {
		return "", false
	}
	onlyAddedLine := inv.Added && inv.Sep == "" && len(inv.Swaps) == 0
	if !onlyAddedLine {
		return "", false
	}
	return port.Splice{From: r.start, To: r.end, Line: r.n}.Unified(context, content), true
}
