package state

import (
	"bytes"

	"golem/internal/quickjson"
	"golem/scrolls"
)

// decodeRecordFast decodes a record without reflection. ok is false unless text has the layout that encodeRecord
// writes. The result points into text.
func decodeRecordFast(text []byte) (b recordBody, ok bool) {
	r := quickjson.Read(text)
	r.Must("{")
	comma := ""
	if r.Passes(`"found":`) {
		b.Found, comma = r.Value(), ","
	}
	if r.Passes(comma + `"layers":[`) {
		for more := true; more; more = r.Passes(",") {
			b.Layers = append(b.Layers, decodeLayerFast(&r))
		}
		r.Must("]")
		comma = ","
	}
	if r.Passes(comma + `"after":`) {
		b.After = r.Value()
	}
	r.Must("}")
	return b, r.Whole()
}

func decodeLayerFast(r *quickjson.Reader) (l layerBody) {
	r.Must(`{"key":`)
	l.Key = scrolls.Key(r.Text())
	l.Lineage = r.Field(`,"lineage":`)
	l.Glyph = r.Field(`,"glyph":`)
	l.Changed = r.Passes(`,"changed":true`)
	if r.Passes(`,"inverse":`) {
		l.Inverse = r.Value()
	}
	r.Must("}")
	return l
}

// decodeKeysFast decodes a compact JSON list of keys without reflection. It returns false for any other layout.
func decodeKeysFast(text []byte) ([]scrolls.Key, bool) {
	keys := make([]scrolls.Key, 0, bytes.Count(text, []byte(","))+1)
	r := quickjson.Read(text)
	r.Must("[")
	for more := true; more; more = r.Passes(",") {
		keys = append(keys, scrolls.Key(r.Text()))
	}
	r.Must("]")
	return keys, r.Whole()
}
