package edit

import (
	"bytes"
	"encoding/json"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A LineIndex finds plain lines in one text without a look through it for each. Its zero value is ready for use.
type LineIndex struct {
	asked  int
	rows   map[string]numberedRow // by what they say; n is -1 for what several say
	binary bool
}

// fewLines is how many looks through a text take less than its index.
const fewLines = 64

// Only returns the row of a glyph's line. It says false unless the line is plain and stands just once, and for the first
// few questions. The text must be the same at each call.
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

// PeelDiff is the diff of peelLine. It says false if that has to be asked.
func (x *LineIndex) PeelDiff(context int, layer state.Layer, content []byte) (string, bool) {
	r, known := x.Only(layer.Glyph, content)
	var inv lineInverse
	if !known || x.binary || json.Unmarshal(layer.Inverse, &inv) != nil || !inv.Added || inv.Sep != "" || len(inv.Swaps) > 0 {
		return "", false
	}
	return port.Splice{From: r.start, To: r.end, Line: r.n}.Unified(context, content), true
}
