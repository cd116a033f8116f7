package state

import (
	"bytes"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"golem/internal/quickjson"
)

// layerCacheThreshold is the minimum number of layers for which a record's encoded layers are cached. Caching pays off
// because each step stores all layers twice, in Before and After, and changes only a few.
const layerCacheThreshold = 8

// An encodedLayer is a layer with its JSON, as this process wrote it last.
type encodedLayer struct {
	layer Layer
	text  []byte
}

// matches reports whether l equals the cached layer. Glyphs are immutable, so comparing their pointers is enough.
func (s *encodedLayer) matches(l *Layer) bool {
	return s.layer.Key == l.Key && s.layer.Glyph == l.Glyph && s.layer.Lineage == l.Lineage && s.layer.Changed == l.Changed &&
		bytes.Equal(s.layer.Inverse, l.Inverse)
}

// encodeRecord encodes a record as a recordBody; nil becomes NULL.
func (tx *Tx) encodeRecord(r *Record) (sql.NullString, error) {
	if r == nil {
		return sql.NullString{}, nil
	}
	layers, err := tx.encodeLayers(r)
	found, err1 := compactJSON(r.Found)
	after, err2 := compactJSON(r.After)
	if err := errors.Join(err, err1, err2); err != nil {
		return sql.NullString{}, fmt.Errorf("journal record of %q: %w", r.Resource, err)
	}
	text := append(tx.j.recordBuf[:0], '{')
	field := func(name string, body []byte) {
		if len(text) > 1 {
			text = append(text, ',')
		}
		text = append(append(text, name...), body...)
	}
	if len(r.Found) > 0 {
		field(`"found":`, found)
	}
	if len(layers) > 0 {
		field(`"layers":[`, layers[0].text)
		for _, l := range layers[1:] {
			field("", l.text)
		}
		text = append(text, ']')
	}
	if len(r.After) > 0 {
		field(`"after":`, after)
	}
	tx.j.recordBuf = append(text, '}')
	return sql.NullString{String: string(tx.j.recordBuf), Valid: true}, nil
}

// encodeLayers encodes a record's layers, reusing cached JSON where it can. The result is valid until the next call.
func (tx *Tx) encodeLayers(r *Record) ([]encodedLayer, error) {
	was := tx.j.layerCache[r.Sort+":"+r.Resource]
	tx.j.layerBuf = slices.Grow(tx.j.layerBuf[:0], len(r.Layers))
	all := tx.j.layerBuf[:len(r.Layers)]
	at := 0 // index into the cached layers, which have the same order
	for i := range r.Layers {
		l := &r.Layers[i]
		if at+1 < len(was) && was[at].layer.Key != l.Key && was[at+1].layer.Key == l.Key {
			at++ // skip a layer that was removed
		}
		if at < len(was) && was[at].matches(l) {
			all[i], at = was[at], at+1
			continue
		}
		if at < len(was) && was[at].layer.Key == l.Key {
			at++
		}
		text, err := tx.encodeLayer(l)
		if err != nil {
			return nil, err
		}
		all[i] = encodedLayer{*l, text}
	}
	if len(all) >= layerCacheThreshold {
		tx.j.layerCache[r.Sort+":"+r.Resource], tx.j.layerBuf = all, was
	}
	return all, nil
}

func (tx *Tx) encodeLayer(l *Layer) ([]byte, error) {
	inverse, err := compactJSON(l.Inverse)
	if err != nil {
		return nil, fmt.Errorf("journal %s: it is not JSON: %w", l.Key, err)
	}
	lineage, err := tx.lineageID(l.Lineage)
	if err != nil {
		return nil, err
	}
	glyph, err := tx.glyphID(l.Glyph)
	if err != nil {
		return nil, err
	}
	// This writes the same JSON as encode does for a layerBody, but faster.
	text := append(make([]byte, 0, len(l.Key)+len(inverse)+64), `{"key":`...)
	text = strconv.AppendInt(append(quickjson.AppendText(text, string(l.Key)), `,"lineage":`...), lineage, 10)
	text = quickjson.AppendField(text, `,"glyph":`, glyph)
	if l.Changed {
		text = append(text, `,"changed":true`...)
	}
	if len(inverse) > 0 {
		text = append(append(text, `,"inverse":`...), inverse...)
	}
	return append(text, '}'), nil
}

// compactJSON removes the white space from JSON. Empty input is allowed.
func compactJSON(raw json.RawMessage) ([]byte, error) {
	if len(raw) == 0 || quickjson.Usual(raw) {
		return raw, nil
	}
	buf := bytes.NewBuffer(make([]byte, 0, len(raw)))
	err := json.Compact(buf, raw)
	return buf.Bytes(), err
}
