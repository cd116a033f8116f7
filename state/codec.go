package state

import (
	"bytes"
	"cmp"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"

	"golem/internal/quickjson"
	"golem/scrolls"
)

// A recordBody is the stored form of a Record. It refers to lineages and glyphs by id; sort and resource have
// their own columns.
type recordBody struct {
	Found  json.RawMessage `json:"found,omitempty"`
	Layers []layerBody     `json:"layers,omitempty"`
	After  json.RawMessage `json:"after,omitempty"`
}

type layerBody struct {
	Key     scrolls.Key     `json:"key"`
	Lineage int64           `json:"lineage"`
	Glyph   int64           `json:"glyph,omitempty"`
	Changed bool            `json:"changed,omitempty"`
	Inverse json.RawMessage `json:"inverse,omitempty"`
}

// A ledgerBody is a LedgerChange as it is stored with its step.
type ledgerBody struct {
	Sort     string       `json:"sort"`
	Resource binaryString `json:"resource"`
	Before   *entryBody   `json:"before,omitempty"`
	After    *entryBody   `json:"after,omitempty"`
}

type entryBody struct {
	Body json.RawMessage `json:"body,omitempty"`
}

// An amendment holds the fields of a step that changed between Tx.Intend and Tx.Done.
type amendment struct {
	Record  json.RawMessage `json:"record,omitempty"` // a recordBody, or null for none
	Ledger  json.RawMessage `json:"ledger,omitempty"`
	Changed []bool          `json:"changed,omitempty"` // one for each glyph of the step
}

// A declaredBody is one leaf of a revision as it is stored.
type declaredBody struct {
	Leaf   string          `json:"leaf"`
	Glyphs []int64         `json:"glyphs"`
	Checks []int64         `json:"checks,omitempty"`
	Policy *scrolls.Policy `json:"policy,omitempty"`
	Needs  []string        `json:"needs,omitempty"`

	InModule bool     `json:"in_module,omitempty"`
	Claims   []string `json:"claims,omitempty"`
}

// A binaryString may hold any bytes. Its JSON form is a plain string if it is UTF-8, and {"b64": …} otherwise.
type binaryString string

func (t binaryString) MarshalJSON() ([]byte, error) {
	return encode(quickjson.WrapBytes(string(t)))
}

func (t *binaryString) UnmarshalJSON(src []byte) error {
	s, err := quickjson.UnwrapBytes(src)
	*t = binaryString(s)
	return err
}

// encode is json.Marshal, but leaves <, > and & as they are.
func encode(v any) ([]byte, error) { return quickjson.Append(nil, v) }

func jsonOrNull(raw json.RawMessage) any {
	if raw == nil {
		return nil
	}
	return string(raw)
}

func stringOrNull(s sql.NullString) any {
	if !s.Valid {
		return nil
	}
	return s.String
}

func idOrNull(n int64) any {
	if n == 0 {
		return nil
	}
	return n
}

func columnJSON(s sql.NullString) json.RawMessage {
	if !s.Valid {
		return nil
	}
	return json.RawMessage(s.String)
}

func checkJSON(what string, bodies ...json.RawMessage) error {
	for _, b := range bodies {
		if b != nil && !quickjson.Usual(b) && !json.Valid(b) {
			return fmt.Errorf("journal %s: it is not JSON", what)
		}
	}
	return nil
}

func encodeLedger(changes []LedgerChange) (sql.NullString, error) {
	if len(changes) == 0 {
		return sql.NullString{}, nil
	}
	bodies := make([]ledgerBody, len(changes))
	for i, c := range changes {
		bodies[i] = ledgerBody{Sort: c.Sort, Resource: binaryString(c.Resource)}
		if c.Before != nil {
			bodies[i].Before = &entryBody{c.Before.Body}
		}
		if c.After != nil {
			bodies[i].After = &entryBody{c.After.Body}
		}
	}
	data, err := encode(bodies)
	if err != nil {
		return sql.NullString{}, fmt.Errorf("journal dependencies and parents: %w", err)
	}
	return sql.NullString{String: string(data), Valid: true}, nil
}

// A decoder turns rows into values. It decodes each glyph once, so equal glyphs share a pointer.
type decoder struct {
	c        *conn
	glyphs   map[int64]*scrolls.Glyph
	lineages map[int64]string
	// expected holds the current scroll's glyphs. A stored glyph that equals one of them, as most do, is not decoded.
	expected  map[scrolls.Key]*scrolls.Glyph
	encodeBuf []byte
	// internedJSON holds one copy of each short JSON value, since many records have the same ones.
	internedJSON map[string]json.RawMessage
	// written holds, by id, glyphs that this process stored and need not read back. glyphIDs maps glyphs to their
	// ids. Both are optional.
	written         map[int64]*scrolls.Glyph
	glyphIDs        map[*scrolls.Glyph]int64
	internedStrings map[string]string
}

func newDecoder(c *conn) (*decoder, error) {
	d := &decoder{c: c, glyphs: map[int64]*scrolls.Glyph{}, lineages: map[int64]string{}, internedJSON: map[string]json.RawMessage{}, internedStrings: map[string]string{}}
	err := c.query(func(scan scanner) error {
		var id int64
		var name string
		err := scan(&id, &name)
		d.lineages[id] = name
		return err
	}, "SELECT id, name FROM lineages")
	return d, err
}

// readGlyph reads a glyph by id. It returns nil for id 0.
func (d *decoder) readGlyph(id int64) (*scrolls.Glyph, error) {
	if g := cmp.Or(d.glyphs[id], d.written[id]); g != nil || id == 0 {
		return g, nil
	}
	var body []byte
	ok, err := d.c.queryRow([]any{&body}, "SELECT body FROM glyphs WHERE id = ?", id)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, d.c.damagedError(fmt.Sprintf("glyph %d is missing", id), nil)
	}
	return d.decodeGlyph(id, "", body)
}

// decodeGlyph decodes a glyph's stored body and caches the result. key may be empty.
func (d *decoder) decodeGlyph(id int64, key scrolls.Key, body []byte) (*scrolls.Glyph, error) {
	if g := d.glyphs[id]; g != nil {
		return g, nil
	}
	g := d.matchExpected(key, body)
	if g == nil {
		var err error
		if g, err = scrolls.UnmarshalStored(body); err != nil {
			return nil, d.c.damagedError(fmt.Sprintf("glyph %d cannot be decoded", id), err)
		}
	}
	d.glyphs[id] = g
	if d.glyphIDs != nil {
		d.glyphIDs[g] = id
	}
	return g, nil
}

// matchExpected returns the expected glyph for key if it encodes to exactly body, and nil otherwise.
func (d *decoder) matchExpected(key scrolls.Key, body []byte) *scrolls.Glyph {
	likely := d.expected[key]
	if likely == nil {
		return nil
	}
	var err error
	if d.encodeBuf, err = likely.AppendStored(d.encodeBuf[:0]); err != nil || !bytes.Equal(d.encodeBuf, body) {
		return nil
	}
	return likely.AsStored()
}

// A glyphCache holds the glyphs that this process has read or written. The written ones are kept apart, because
// they have fields that the journal does not store.
type glyphCache struct {
	glyphs, written map[int64]*scrolls.Glyph
	ids             map[*scrolls.Glyph]int64 // covers both maps
}

func newGlyphCache() *glyphCache {
	return &glyphCache{map[int64]*scrolls.Glyph{}, map[int64]*scrolls.Glyph{}, map[*scrolls.Glyph]int64{}}
}

func (m *glyphCache) addWritten(id int64, g *scrolls.Glyph) { m.written[id], m.ids[g] = g, id }

// useCache makes the decoder read from and add to a cache, which may be nil.
func (d *decoder) useCache(known *glyphCache) {
	if known != nil {
		d.glyphs, d.glyphIDs = known.glyphs, known.ids
	}
}

func (d *decoder) lineageName(id int64) (string, error) {
	name, ok := d.lineages[id]
	if !ok {
		return "", d.c.damagedError(fmt.Sprintf("scroll %d is missing", id), nil)
	}
	return name, nil
}

func (d *decoder) decodeRecord(sort, resource string, body []byte) (*Record, error) {
	if body == nil {
		return nil, nil
	}
	b, quick := decodeRecordFast(body)
	if quick { // the fields point into body, which the database driver reuses
		b.Found, b.After = d.cloneJSON(b.Found), d.cloneJSON(b.After)
	} else {
		b = recordBody{}
		if err := json.Unmarshal(body, &b); err != nil {
			return nil, d.c.damagedError(fmt.Sprintf("the record of %q cannot be decoded", resource), err)
		}
	}
	r := &Record{Sort: sort, Resource: resource, Found: b.Found, After: b.After}
	if len(b.Layers) > 0 {
		r.Layers = make([]Layer, len(b.Layers))
	}
	for i, l := range b.Layers {
		lineage, err := d.lineageName(l.Lineage)
		if err != nil {
			return nil, err
		}
		glyph, err := d.readGlyph(l.Glyph)
		if err != nil {
			return nil, err
		}
		if quick {
			l.Inverse = d.cloneJSON(l.Inverse)
		}
		if glyph != nil && glyph.Key == l.Key {
			l.Key = glyph.Key // share one string to save memory
		}
		r.Layers[i] = Layer{l.Key, lineage, glyph, l.Changed, l.Inverse}
	}
	return r, nil
}

// intern returns a shared copy of a string that occurs in many rows.
func (d *decoder) intern(s string) string {
	if own, known := d.internedStrings[s]; known {
		return own
	}
	d.internedStrings[s] = s
	return s
}

// cloneJSON returns a copy of a JSON value. Equal short values share one copy.
func (d *decoder) cloneJSON(text []byte) json.RawMessage {
	const short = 64
	if text == nil || len(text) > short {
		return bytes.Clone(text)
	}
	own, known := d.internedJSON[string(text)]
	if !known {
		own = slices.Clip(bytes.Clone(text))
		d.internedJSON[string(own)] = own
	}
	return own
}

func (d *decoder) decodeLedger(body []byte) ([]LedgerChange, error) {
	if body == nil {
		return nil, nil
	}
	var bodies []ledgerBody
	if err := json.Unmarshal(body, &bodies); err != nil {
		return nil, d.c.damagedError("a step's dependencies cannot be decoded", err)
	}
	changes := make([]LedgerChange, len(bodies))
	for i, b := range bodies {
		changes[i] = LedgerChange{Sort: b.Sort, Resource: string(b.Resource)}
		if b.Before != nil {
			changes[i].Before = &Entry{b.Sort, string(b.Resource), b.Before.Body}
		}
		if b.After != nil {
			changes[i].After = &Entry{b.Sort, string(b.Resource), b.After.Body}
		}
	}
	return changes, nil
}
