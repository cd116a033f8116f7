package formats

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
)

// An Editor applies a scroll's entry as the file's own program reads it. It finds the key and the spellings that the
// entry means in a text, and leaves the bytes to a Format.
type Editor struct {
	name   string
	format Format
	lines  *lineFormat // the same format if it is INI, env or keyword; otherwise nil
}

// EditorOf returns the editor of the named format, or false if there is no such format.
func EditorOf(name string) (Editor, bool) {
	f, ok := Formats[name]
	lines, _ := f.(*lineFormat)
	return Editor{name, f, lines}, ok
}

// A Reading records how an Editor understood an entry. It is a part of the receipt. Receipts of golem 1 have none.
type Reading struct {
	// Steps is the key as the text has it, if that differs from the scroll's.
	Steps []Step `json:"steps,omitempty"`
	// AnySection is true if the program ignores the key's section.
	AnySection bool `json:"any_section,omitempty"`
	// MadeItem is true if the edit has added the item that its key chooses.
	MadeItem bool `json:"made_item,omitempty"`
	// Doubt is set if the edit is a guess.
	Doubt *Doubt `json:"doubt,omitempty"`
}

// A Doubt says why the file's program may not read an edit as it is meant, and which lines of the scroll decide that.
// A plan refuses a new or changed entry with a doubt. A repair and a rollback go on with the guess.
type Doubt struct {
	Argument string   `json:"argument"`
	What     string   `json:"what"`
	Cures    []string `json:"cures"`
	Where    string   `json:"where,omitempty"`
}

// ReadingOf returns the Reading in a receipt, or nil.
func ReadingOf(receipt json.RawMessage) *Reading {
	var r struct {
		Reading *Reading `json:"reading"`
	}
	if json.Unmarshal(receipt, &r) != nil {
		return nil
	}
	return r.Reading
}

// IsLegacy reports whether golem 1 wrote a receipt.
func IsLegacy(receipt json.RawMessage) bool {
	return len(receipt) > 0 && !bytes.Contains(receipt, []byte(`"reading":{`))
}

// WithReading adds r to a receipt that has no Reading. The receipt is empty or null for an edit that changed nothing.
func WithReading(receipt json.RawMessage, r Reading) json.RawMessage {
	if !Changed(receipt) {
		return slices.Concat([]byte(`{"reading":`), encode(r), []byte("}"))
	}
	return slices.Concat(receipt[:len(receipt)-1], []byte(`,"reading":`), encode(r), []byte("}"))
}

// Changed reports whether a receipt is that of an edit which changed its text.
func Changed(receipt json.RawMessage) bool {
	return len(receipt) > 0 && string(receipt) != "null" && !bytes.HasPrefix(receipt, []byte(`{"reading":`))
}

// Apply edits text so that it satisfies w. The receipt is for Peel, Changed and ReadingOf. If the edit is unsafe, the
// error is a *PlaceError.
func (e Editor) Apply(text []byte, w Wish) (out []byte, receipt json.RawMessage, err error) {
	meant, doubt, err := e.interpret(text, w)
	if err != nil && w.IsNewFile && e.choosesItem(w) {
		return e.makeItem(text, w)
	}
	if err != nil {
		return nil, nil, err
	}
	if out, receipt, err = e.formatFor(meant).Put(text, meant); err != nil {
		return nil, nil, err
	}
	switch {
	case w.Legacy && receipt == nil:
		return out, json.RawMessage("null"), nil
	case w.Legacy:
		return out, receipt, nil
	case doubt == nil:
		doubt = e.doubtOf(text, out, meant)
	}
	r := Reading{AnySection: meant.anySection, Doubt: doubt}
	if !reflect.DeepEqual(meant.Steps, w.Steps) {
		r.Steps = meant.Steps
	}
	return out, WithReading(receipt, r), nil
}

// Holds reports whether text satisfies w.
func (e Editor) Holds(text []byte, w Wish) bool {
	meant, _, err := e.interpret(text, w)
	return err == nil && e.formatFor(meant).Holds(text, meant)
}

// Peel undoes the edit that a receipt of Apply describes. It returns text unchanged if it cannot find the edit.
func (e Editor) Peel(text []byte, w Wish, receipt json.RawMessage) []byte {
	if !Changed(receipt) {
		return text
	}
	r := ReadingOf(receipt)
	w.Legacy = r == nil
	switch {
	case r == nil:
	case r.MadeItem:
		w = newItem(w)
	case e.choosesItem(w): // the item may have moved in its list
		var err error
		if w, err = e.chooseItems(text, w); err != nil {
			return text
		}
		if e.name == "toml" {
			receipt = movedTOML(receipt, r.Steps, w.Steps)
		}
	case r.Steps != nil:
		w.Steps = r.Steps
	}
	if w.anySection = r != nil && r.AnySection; r != nil {
		w = w.withoutSign()
	}
	return e.formatFor(w).Peel(text, w, receipt)
}

// Get returns the value at w's key, as the function Get does.
func (e Editor) Get(text []byte, w Wish) (value any, there bool, err error) {
	w.Absent = false
	if w, _, err = e.findKey(text, w); err != nil {
		return nil, false, err
	}
	value, there, err = Get(e.name, text, w)
	value, _ = e.opposite(text, w, value)
	return value, there, err
}

// Check implements Checker.
func (e Editor) Check(w Wish) (attr, why string) {
	if e.choosesItem(w) {
		if why := checkFields(w); why != "" {
			return "key", why
		}
	}
	if e.lines != nil {
		w.Steps = e.presumedKey(w)
		var err error
		if w.Value, err = e.joined(w); err != nil {
			return wrong(w, err)
		}
	}
	if checker, ok := e.formatFor(w).(Checker); ok {
		return checker.Check(w)
	}
	return "", ""
}

// formatFor returns the Format that makes the edit that w asks for.
func (e Editor) formatFor(w Wish) Format {
	switch {
	case w.Word != "" && e.lines != nil && !w.Legacy:
		return lineWords{wordFormat{e.format, e.name}, e.lines}
	case w.Word != "":
		return wordFormat{e.format, e.name}
	case w.Member && w.Absent && e.lines == nil:
		return memberCutter{e}
	}
	return e.format
}

// interpret returns w with the key and the value as text spells them.
func (e Editor) interpret(text []byte, w Wish) (Wish, *Doubt, error) {
	w, doubt, err := e.findKey(text, w)
	if err != nil || w.Legacy || e.lines == nil {
		return w, doubt, err
	}
	w, doubt = w.withoutSign(), cmp.Or(doubt, listDoubt(w))
	w.replacesAll = true
	if w.Value, err = e.joined(w); err != nil {
		return w, nil, ofValue(err)
	}
	w.Value = w.asOneWord()
	if truth, isTruth := w.Value.(bool); isTruth && !w.Member {
		s, t, err := e.lines.open(text, w)
		if err != nil {
			return w, nil, err
		}
		word, unsure := e.lines.truthFor(s, t, w, truth)
		if w.Value = word; doubt == nil {
			doubt = unsure
		}
	}
	w.Value, w.isInverted = e.opposite(text, w, w.Value)
	return w, doubt, nil
}

// findKey returns w with the steps that its key has in text.
func (e Editor) findKey(text []byte, w Wish) (Wish, *Doubt, error) {
	switch {
	case w.Legacy:
		return w, nil, nil
	case e.lines == ini:
		return findINIKey(text, w)
	case e.lines != nil:
		w.Steps = e.presumedKey(w)
	case e.choosesItem(w):
		w, err := e.chooseItems(text, w)
		return w, nil, err
	case w.Dotted && len(w.Steps) > 1 && hasDottedName(text):
		doc, err := e.document(text, w)
		if err != nil {
			return w, nil, err
		}
		names, doubt := e.findDotted(text, doc, w)
		w.Steps = stepsNamed(names...)
		return w, doubt, nil
	}
	return w, nil, nil
}

// jsonDocuments caches decoded JSON texts.
var jsonDocuments memo[any]

// document decodes the whole of a JSON, YAML or TOML text. The caller must not modify the result.
func (e Editor) document(text []byte, w Wish) (any, error) {
	switch e.format.(type) {
	case yamlFormat:
		docs, err := readYAML(text)
		if err != nil {
			_, placed := openYAML(text, w.Document) // golem's parser names the place
			return nil, cmp.Or(placed, err)
		}
		if w.Document >= len(docs) {
			return nil, nil
		}
		return docs[w.Document], nil
	case tomlFormat:
		return readTOML(text)
	}
	return jsonDocuments.of(text, func(text []byte) (any, error) {
		path, err := scanJSON(text, nil, nil)
		if err != nil || path.blank {
			return nil, err
		}
		s := jsonScan{text: text, at: textStart(text)}
		if err := s.space(); err != nil {
			return nil, err
		}
		doc, _ := readJSON(text[s.at:]) // the edit refuses a name that is there twice on the way to its key
		return doc, nil
	})
}

// open parses text for an edit of w's key.
func (d *lineFormat) open(text []byte, w Wish) (*sheet, target, error) {
	t, err := d.aim(w)
	if err != nil {
		return nil, t, err
	}
	s, err := d.read(text, t)
	return s, t, err
}
