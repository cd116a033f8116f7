package formats

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// yamlFormat edits YAML in block and flow style, including streams of several documents.
type yamlFormat struct{}

// A yamlReceipt is the undo data of a YAML edit.
type yamlReceipt struct {
	// Did is the operation: "set" replaced the value Old, "fill" gave an empty key a value, "add" added a member, "cut"
	// removed a member, "void" removed a mapping's only member, and "made" created the document.
	Did string `json:"did"`
	Old []byte `json:"old,omitempty"`
	// Value is the removed or replaced value, as JSON.
	Value json.RawMessage `json:"value,omitempty"`
	Depth int             `json:"depth,omitempty"` // the number of key components that already existed
	// After is a hash of the list member that precedes the added member.
	After string `json:"after,omitempty"`
	// Gap is true if a blank line was added above the new member.
	Gap bool `json:"gap,omitempty"`
	// Flow is the undo data for a member of a flow collection, which is edited like JSON.
	Flow *jsonReceipt `json:"flow,omitempty"`
	// Prev and Next name the neighbours of a removed member. Above and Below are the comments and blank lines that
	// separated it from them.
	Prev  *jsonName `json:"prev,omitempty"`
	Next  *jsonName `json:"next,omitempty"`
	Above []byte    `json:"above,omitempty"`
	Below []byte    `json:"below,omitempty"`
	// Top is true if the removed member was the first of its mapping. Above then has all comments directly above it.
	// Older versions of golem recorded neither Top nor those comments.
	Top bool `json:"top,omitempty"`
	// Also lists the other keys that the edit changes through aliases.
	Also []string `json:"also,omitempty"`
	// Indent is the text's indentation at the time of the edit, if Old has several lines.
	Indent *yamlIndent `json:"indent,omitempty"`
}

// lookup returns the value at a key in a decoded document.
func lookup(v any, steps []Step) (any, bool) {
	for _, step := range steps {
		switch c := v.(type) {
		case map[string]any:
			m, ok := c[step.Name]
			if !ok || step.Place {
				return nil, false
			}
			v = m
		case []any:
			place, ok := step.index()
			if !ok || place >= len(c) {
				return nil, false
			}
			v = c[place]
		default:
			return nil, false
		}
	}
	return v, true
}

// showsPlain reports whether a decoded document satisfies w.
func showsPlain(v any, w Wish) bool {
	have, there := lookup(v, w.Steps)
	return shows(have, there, w)
}

// open parses text with golem's parser, for positions, and with the YAML library, for values. It then looks up w's key.
func (yamlFormat) open(text []byte, w Wish) (*yamlDoc, []any, error) {
	if len(w.Steps) == 0 && !w.Member {
		return nil, nil, &PlaceError{Why: "the key has no steps"}
	}
	d, err := openYAML(text, w.Document)
	if err != nil {
		return nil, nil, err
	}
	docs, err := readYAML(text)
	if err != nil {
		return nil, nil, err
	}
	if len(docs) == 0 {
		docs = []any{nil}
	}
	if w.Document >= len(docs) {
		return nil, nil, &PlaceError{Why: "its documents cannot be told from each other"}
	}
	if err := d.walk(w.Steps); err != nil {
		return d, docs, err
	}
	if err := d.known(docs[w.Document]); err != nil {
		return d, docs, err
	}
	return d, docs, d.unmerged(docs[w.Document], w)
}

// Holds implements Format.
func (f yamlFormat) Holds(text []byte, w Wish) bool {
	_, docs, err := f.open(text, w)
	if w.Absent && errors.Is(err, errThrough) {
		return true
	}
	return err == nil && showsPlain(docs[w.Document], w)
}

// Put implements Format.
func (f yamlFormat) Put(text []byte, w Wish) ([]byte, json.RawMessage, error) {
	d, docs, err := f.open(text, w)
	if w.Absent && errors.Is(err, errThrough) {
		return text, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	if showsPlain(docs[w.Document], w) {
		return text, nil, nil
	}
	e := &yamlEdit{yamlDoc: d, w: w, st: yamlStyleOf(text)}
	out, r, err := e.put()
	if err != nil {
		return nil, nil, err
	}
	if depth := len(d.levels); depth > 0 && bytes.IndexByte(r.Old, '\n') >= 0 {
		if r.Did == "void" {
			depth = max(r.Depth, 1)
		}
		r.Indent = &yamlIndent{d.levels[depth-1].node.col, e.st.unit, yamlStyleOf(out).unit}
	}
	if w.Absent || r.Did == "set" {
		was, _ := lookup(docs[w.Document], w.Steps)
		r.Value, _ = json.Marshal(was) // decoded values can always be marshalled
	}
	if after, err := readYAML(out); err == nil && w.Document < len(after) && hasAliases(text) {
		r.Also = othersYAML(wished(docs[w.Document], w), after[w.Document], nil)
	}
	receipt := encode(r)
	if err := f.prove(text, out, w, docs, receipt); err != nil {
		place := d.from
		if n := len(d.levels); n > 0 {
			place = d.levels[n-1].node.start
		}
		return nil, nil, at(text, place, "it cannot be edited safely: %s", err)
	}
	return out, receipt, nil
}

// prove verifies an edit with the YAML library. It fails unless w is satisfied, all other values are unchanged, and the
// undo is exact.
func (f yamlFormat) prove(text, out []byte, w Wish, docs []any, receipt json.RawMessage) error {
	after, err := unsharedYAML(out)
	if err != nil {
		return fmt.Errorf("after the edit %w", err)
	}
	if len(after) != len(docs) {
		return errors.New("the edit would make another number of documents")
	}
	before, err := unsharedYAML(text)
	if err != nil {
		return err
	}
	if len(before) == 0 {
		before = docs
	}
	for i := range docs {
		want := before[i]
		if i == w.Document {
			want = wished(want, w)
		}
		if !sameValue(want, after[i]) {
			return fmt.Errorf("the edit would change %s", otherYAML(want, after[i], nil))
		}
	}
	if !bytes.Equal(f.Peel(out, w, receipt), text) {
		return errors.New("golem could not undo the edit exactly")
	}
	return nil
}

// otherYAML describes the first key at which got differs from want, for an error message.
func otherYAML(want, got any, way []string) string {
	switch want := want.(type) {
	case map[string]any:
		if got, ok := got.(map[string]any); ok && len(got) == len(want) {
			for _, name := range slices.Sorted(maps.Keys(want)) {
				if v, there := got[name]; there && !sameValue(want[name], v) {
					return otherYAML(want[name], v, append(way, name))
				}
			}
		}
	case []any:
		if got, ok := got.([]any); ok && len(got) == len(want) {
			for i := range want {
				if !sameValue(want[i], got[i]) {
					return otherYAML(want[i], got[i], append(way, strconv.Itoa(i)))
				}
			}
		}
	case string:
		if got, ok := got.(string); ok && got == want+"\n" {
			return quote(strings.Join(way, ".")) + " too, since its text ends without a line break"
		}
	}
	if len(way) == 0 {
		return "the rest of the document too; perhaps an anchor on it is used elsewhere"
	}
	return quote(strings.Join(way, ".")) + " too; perhaps an anchor on it is used elsewhere"
}

// spaces returns n spaces, or "" if n is negative.
func spaces(n int) string { return strings.Repeat(" ", max(n, 0)) }
