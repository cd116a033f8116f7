// Package formats changes one value in a structured text, and undoes that change. All other bytes are preserved:
// comments, order, number formats, line endings and indentation. It works on texts only, and never accesses the host.
//
// A Wish is the desired state of one key. Format.Put applies it and returns undo data, called a receipt, for Format.Peel.
// An Editor stands above the formats: it decides what a scroll's key, word or truth value means in a text.
//
// Each format's files begin with its name: json, yaml, toml, ini, env and keyword. The last four share the line-based
// editor in lines*.go. dialects.go describes how individual programs parse their files.
package formats

import (
	"encoding/json"
	"fmt"
	"strings"
)

// A Step is one component of a key: a member's name or a list index.
type Step struct {
	Name  string `json:"Name"`
	Index int    `json:"Index"`
	Place bool   `json:"Place"` // true if this component is the zero-based list index in Index, and not a name
	// Where selects among INI sections of the same name, or among the items of a list, by keys and values that it must contain.
	Where map[string]any `json:"Where"`
}

// A Wish is the desired state of one key in a text.
type Wish struct {
	Steps []Step
	// Value is the wanted value, as plain values: nil, bool, string, json.Number, []any and
	// map[string]any.
	Value any
	// Member is true if Value is a member that the list at the key must contain. Before and After optionally name the
	// existing member next to which it is inserted.
	Member        bool
	Before, After any
	// Absent is true if the key must not exist, or else the member or the word.
	Absent bool
	// Word is a single word to add to the value or remove from it. Separator separates the value's words, and
	// is detected if empty.
	Word, Separator string
	// Prefix, if set, is the beginning of the words that Word replaces, or that Absent removes.
	Prefix string
	// Dialect is the name of a grammar from Dialects. It is detected from the text if empty.
	Dialect string
	// Document is the zero-based index of the document in a YAML stream.
	Document int
	// Spelled is the value's text, with quotes and escapes, as an earlier edit wrote it. It is reused if it decodes to Value.
	Spelled string
	// Spot, if set, is the offset that the key had before it was removed. Put inserts the key there again if possible.
	Spot *int
	// File is the path of the text. HasFormat and HasDialect are true if the scroll has the arguments format and dialect.
	File                  string
	HasFormat, HasDialect bool
	// IsNewFile is true if the file is missing, so that the text has only golem's edits. A package may still bring the file.
	IsNewFile bool
	// Dotted is true if the steps come from a string, whose dots may also belong to a name.
	Dotted bool
	// Legacy is true for an entry that golem 1 has applied. It keeps the meaning that it had then, until the scroll changes it.
	Legacy bool

	// An Editor sets the following fields.
	anySection    bool           // the key counts in every section, as in php.ini
	replacesAll   bool           // Value also replaces the lines to which the key's last line adds
	fields        map[string]any // the fields of the member to remove, in place of Value
	lastSeparator string         // for an undo, the separator of a value that may show none now
	staysLast     string         // for an undo, a word that must stay behind Word
	wasFirst      bool           // for an undo, Word began the value
	sign          string         // the sign of a list that the scroll's word began with, like "+"
	raw           string         // the raw value to write, in place of Value
	isInverted    bool           // Value is the opposite of the scroll's, for a line with the inverse name
}

// newValue returns the value for a key that does not exist yet. A member is wrapped in a new list.
func (w Wish) newValue() any {
	if w.Member {
		return []any{w.Value}
	}
	return w.Value
}

// anchor returns the list member next to which the new member is inserted, or nil, and the side: "before" or "after".
func (w Wish) anchor() (member any, side string) {
	if w.Before != nil {
		return w.Before, "before"
	}
	return w.After, "after"
}

// A Format edits the texts of one file format. Whenever Put succeeds, Peel of its result restores the text byte for
// byte, and another Put gives the same result again. The input is never modified.
type Format interface {
	// Put edits text so that it satisfies w, and returns the result and the undo data for Peel. If text already
	// satisfies w, it is returned with a nil receipt. An empty text is an empty document. If the edit is unsafe, the
	// error is a *PlaceError.
	Put(text []byte, w Wish) (out []byte, receipt json.RawMessage, err error)
	// Peel undoes the edit that receipt describes, even if others have changed the surrounding text. It returns text
	// unchanged if it cannot find the edit.
	Peel(text []byte, w Wish, receipt json.RawMessage) []byte
	// Holds reports whether text satisfies w.
	Holds(text []byte, w Wish) bool
}

// Formats maps the names of the supported formats to their editors.
var Formats = map[string]Format{
	"json": jsonFormat{}, "jsonc": jsonFormat{}, "yaml": yamlFormat{}, "toml": tomlFormat{},
	"ini": ini, "env": env, "keyword": keyword,
}

// A PlaceError explains why a text cannot be edited, and gives the position.
type PlaceError struct {
	Line, Column int // one-based; 0 if the error concerns the whole text
	Why          string
	// Value is true if the desired value causes the error, rather than the text.
	Value bool
}

func (e *PlaceError) Error() string {
	if e.Line == 0 {
		return e.Why
	}
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Why)
}

// at returns a *PlaceError for an offset in text. Columns count bytes.
func at(text []byte, offset int, format string, args ...any) error {
	return placeOf(text, offset, fmt.Sprintf(format, args...))
}

func placeOf(text []byte, offset int, why string) *PlaceError {
	before := string(text[:min(offset, len(text))])
	return &PlaceError{Line: strings.Count(before, "\n") + 1, Column: len(before) - strings.LastIndexByte(before, '\n'), Why: why}
}

// A splice replaces the bytes from At to End.
type splice struct {
	At, End int
	With    []byte
}

// apply returns a copy of text with the splices applied. They must be sorted and must not overlap.
func apply(text []byte, splices ...splice) []byte {
	size := len(text)
	for _, s := range splices {
		size += len(s.With) - (s.End - s.At)
	}
	out := make([]byte, 0, size) // allocate once: the text may be large
	last := 0
	for _, s := range splices {
		out = append(append(out, text[last:s.At]...), s.With...)
		last = s.End
	}
	return append(out, text[last:]...)
}

// encode marshals undo data as JSON.
func encode(receipt any) json.RawMessage {
	raw, err := json.Marshal(receipt)
	if err != nil {
		panic(err) // a bug: strings and bytes can always be marshalled
	}
	return raw
}

// A Checker is a Format that can reject unsupported keys and values without seeing the text.
type Checker interface {
	// Check returns the name of the invalid argument ("key", "value" or "member") and an explanation in full
	// sentences. The explanation is empty if w is valid.
	Check(w Wish) (attr, why string)
}
