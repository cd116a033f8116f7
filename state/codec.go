package state

import (
	"bytes"
	"cmp"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"

	"golem/scrolls"
	"golem/scrolls/quickjson"
)

// A recordBody is a Record as it is stored. Lineages and glyphs are numbers; sort and resource are columns.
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
	Sort     string     `json:"sort"`
	Resource text       `json:"resource"`
	Before   *entryBody `json:"before,omitempty"`
	After    *entryBody `json:"after,omitempty"`
}

type entryBody struct {
	Body json.RawMessage `json:"body,omitempty"`
}

// An amendment is how a step ended otherwise than intended.
type amendment struct {
	Record  json.RawMessage `json:"record,omitempty"` // a recordBody, or null for none
	Ledger  json.RawMessage `json:"ledger,omitempty"`
	Changed []bool          `json:"changed,omitempty"` // of each glyph
}

// A declaredBody is one leaf of a revision as it is stored.
type declaredBody struct {
	Leaf   string          `json:"leaf"`
	Glyphs []int64         `json:"glyphs"`
	Checks []int64         `json:"checks,omitempty"`
	Policy *scrolls.Policy `json:"policy,omitempty"`
	Needs  []string        `json:"needs,omitempty"`
}

// A text is a string of any bytes that survives JSON: UTF-8 as it is, anything else as {"b64": …}.
type text string

func (t text) MarshalJSON() ([]byte, error) {
	return encode(quickjson.WrapBytes(string(t)))
}

func (t *text) UnmarshalJSON(src []byte) error {
	s, err := quickjson.UnwrapBytes(src)
	*t = text(s)
	return err
}

// encode is json.Marshal, but leaves <, > and & as they are.
func encode(v any) ([]byte, error) { return quickjson.Append(nil, v) }

// null is JSON as a column's value; nil is NULL.
func null(raw json.RawMessage) any {
	if raw == nil {
		return nil
	}
	return string(raw)
}

// cell is a text as a column's value.
func cell(s sql.NullString) any {
	if !s.Valid {
		return nil
	}
	return s.String
}

// orNull is a number as a column's value; 0 is NULL.
func orNull(n int64) any {
	if n == 0 {
		return nil
	}
	return n
}

// raw is a column's value as JSON; NULL is nil.
func raw(s sql.NullString) json.RawMessage {
	if !s.Valid {
		return nil
	}
	return json.RawMessage(s.String)
}

// checkJSON refuses to journal what is not JSON.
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
		bodies[i] = ledgerBody{Sort: c.Sort, Resource: text(c.Resource)}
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

// A decoder decodes what is stored. It reads each glyph once, so that equal glyphs are the same pointer.
type decoder struct {
	c        *conn
	glyphs   map[int64]*scrolls.Glyph
	lineages map[int64]string
	// likely has glyphs as they are declared now, by key. Most are stored alike, and need not be decoded.
	likely map[scrolls.Key]*scrolls.Glyph
	// spelled is room to spell one of them in.
	spelled []byte
	// often has short texts that were read. Many records begin with the same words.
	often map[string]json.RawMessage
	// written has glyphs that this process wrote, and that will do. numbers has those of all glyphs. Both are nil if nobody asks.
	written map[int64]*scrolls.Glyph
	numbers map[*scrolls.Glyph]int64
	words   map[string]string
}

func newDecoder(c *conn) (*decoder, error) {
	d := &decoder{c: c, glyphs: map[int64]*scrolls.Glyph{}, lineages: map[int64]string{}, often: map[string]json.RawMessage{}, words: map[string]string{}}
	err := c.query(func(scan scanner) error {
		var id int64
		var name string
		err := scan(&id, &name)
		d.lineages[id] = name
		return err
	}, "SELECT id, name FROM lineages")
	return d, err
}

// glyph reads a glyph by number; 0 is none.
func (d *decoder) glyph(id int64) (*scrolls.Glyph, error) {
	if g := cmp.Or(d.glyphs[id], d.written[id]); g != nil || id == 0 {
		return g, nil
	}
	var body []byte
	ok, err := d.c.one([]any{&body}, "SELECT body FROM glyphs WHERE id = ?", id)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, d.c.damaged(fmt.Sprintf("glyph %d is missing", id), nil)
	}
	return d.keep(id, "", body)
}

// keep decodes a glyph that a query read along with something else, like its key.
func (d *decoder) keep(id int64, key scrolls.Key, body []byte) (*scrolls.Glyph, error) {
	if g := d.glyphs[id]; g != nil {
		return g, nil
	}
	g := d.recognize(key, body)
	if g == nil {
		var err error
		if g, err = scrolls.UnmarshalStored(body); err != nil {
			return nil, d.c.damaged(fmt.Sprintf("glyph %d cannot be decoded", id), err)
		}
	}
	d.glyphs[id] = g
	if d.numbers != nil {
		d.numbers[g] = id
	}
	return g, nil
}

// recognize returns the glyph that stored bytes stand for, if it is the likely one; else nil.
func (d *decoder) recognize(key scrolls.Key, body []byte) *scrolls.Glyph {
	likely := d.likely[key]
	if likely == nil {
		return nil
	}
	var err error
	if d.spelled, err = likely.AppendStored(d.spelled[:0]); err != nil || !bytes.Equal(d.spelled, body) {
		return nil
	}
	return likely.AsStored()
}

// A memory has the glyphs that a process read, and those that it wrote: of these the journal has only a part.
type memory struct {
	glyphs, written map[int64]*scrolls.Glyph
	numbers         map[*scrolls.Glyph]int64 // of both
}

func newMemory() *memory {
	return &memory{map[int64]*scrolls.Glyph{}, map[int64]*scrolls.Glyph{}, map[*scrolls.Glyph]int64{}}
}

func (m *memory) wrote(id int64, g *scrolls.Glyph) { m.written[id], m.numbers[g] = g, id }

// remember takes up what was read before, and adds to it; nil for nothing.
func (d *decoder) remember(known *memory) {
	if known != nil {
		d.glyphs, d.numbers = known.glyphs, known.numbers
	}
}

func (d *decoder) lineage(id int64) (string, error) {
	name, ok := d.lineages[id]
	if !ok {
		return "", d.c.damaged(fmt.Sprintf("scroll %d is missing", id), nil)
	}
	return name, nil
}

// record decodes a record's column; nil for NULL.
func (d *decoder) record(sort, resource string, body []byte) (*Record, error) {
	if body == nil {
		return nil, nil
	}
	b, quick := quickRecord(body)
	if quick { // its parts are parts of the body, which is somebody else's
		b.Found, b.After = d.own(b.Found), d.own(b.After)
	} else {
		b = recordBody{}
		if err := json.Unmarshal(body, &b); err != nil {
			return nil, d.c.damaged(fmt.Sprintf("the record of %q cannot be decoded", resource), err)
		}
	}
	r := &Record{Sort: sort, Resource: resource, Found: b.Found, After: b.After}
	if len(b.Layers) > 0 {
		r.Layers = make([]Layer, len(b.Layers))
	}
	for i, l := range b.Layers {
		lineage, err := d.lineage(l.Lineage)
		if err != nil {
			return nil, err
		}
		glyph, err := d.glyph(l.Glyph)
		if err != nil {
			return nil, err
		}
		if quick {
			l.Inverse = d.own(l.Inverse)
		}
		if glyph != nil && glyph.Key == l.Key {
			l.Key = glyph.Key // one text less in memory
		}
		r.Layers[i] = Layer{l.Key, lineage, glyph, l.Changed, l.Inverse}
	}
	return r, nil
}

// word returns a word that many rows have: the same one each time.
func (d *decoder) word(s string) string {
	if own, known := d.words[s]; known {
		return own
	}
	d.words[s] = s
	return s
}

// own returns a copy of a text; the same one for each short text.
func (d *decoder) own(text []byte) json.RawMessage {
	const short = 64
	if text == nil || len(text) > short {
		return bytes.Clone(text)
	}
	own, known := d.often[string(text)]
	if !known {
		own = slices.Clip(bytes.Clone(text))
		d.often[string(own)] = own
	}
	return own
}

func (d *decoder) ledger(body []byte) ([]LedgerChange, error) {
	if body == nil {
		return nil, nil
	}
	var bodies []ledgerBody
	if err := json.Unmarshal(body, &bodies); err != nil {
		return nil, d.c.damaged("a step's dependencies cannot be decoded", err)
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
