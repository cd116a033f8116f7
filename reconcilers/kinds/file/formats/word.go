package formats

import (
	"encoding/json"
	"slices"
	"strings"
)

// Words returns a variant of the named format that adds Wish.Word to the text at the key, or removes it if Absent is
// set. The other words are preserved.
func Words(name string) (Format, bool) {
	f, ok := Formats[name]
	return wordFormat{f, name}, ok
}

type wordFormat struct {
	Format
	name string
}

// A wordMark is the undo data for adding or removing a word.
type wordMark struct {
	Did string `json:"did"`
	// Text is the key's whole value after the edit, and Value is the underlying format's undo data.
	Text  string          `json:"text"`
	Value json.RawMessage `json:"value"`
}

// Put implements Format.
func (f wordFormat) Put(text []byte, w Wish) ([]byte, json.RawMessage, error) {
	have, there, err := f.at(text, w)
	if err != nil {
		return nil, nil, err
	}
	if wordHolds(have, there, w) {
		return text, nil, nil
	}
	m := wordMark{Did: doSet, Text: withWord(have, w)}
	if !there {
		m.Did = doAdd
	}
	out, receipt, err := f.Format.Put(text, whole(w, m.Text))
	if err != nil || receipt == nil {
		return text, nil, err
	}
	m.Value = receipt
	return out, encode(m), nil
}

// Peel undoes the edit. If others have changed the value since, it only removes or restores the word.
func (f wordFormat) Peel(text []byte, w Wish, receipt json.RawMessage) []byte {
	var m wordMark
	if json.Unmarshal(receipt, &m) != nil || len(m.Value) == 0 {
		return text
	}
	have, there, err := f.at(text, w)
	switch {
	case err != nil || !there:
		return text
	case have == m.Text:
		return f.Format.Peel(text, whole(w, m.Text), m.Value)
	case hasWord(have, w) == w.Absent:
		return text // somebody has already undone the edit
	}
	w.Absent = !w.Absent
	if out, _, err := f.Format.Put(text, whole(w, withWord(have, w))); err == nil {
		return out
	}
	return text
}

// Holds implements Format.
func (f wordFormat) Holds(text []byte, w Wish) bool {
	have, there, err := f.at(text, w)
	return err == nil && wordHolds(have, there, w)
}

// wordHolds reports whether a key's value has w.Word, or lacks it if w.Absent is set. The boolean argument is false if
// the key does not exist.
func wordHolds(value string, there bool, w Wish) bool {
	return (there && hasWord(value, w)) != w.Absent
}

// Check implements Checker.
func (f wordFormat) Check(w Wish) (attr, why string) {
	checker, ok := f.Format.(Checker)
	if !ok || w.Absent {
		return "", ""
	}
	if attr, why = checker.Check(whole(w, w.Word)); attr == "value" {
		attr = "word"
	}
	return attr, why
}

// at returns the current value of w's key as text.
func (f wordFormat) at(text []byte, w Wish) (have string, there bool, err error) {
	value, there, err := Get(f.name, text, whole(w, ""))
	if err != nil || !there || value == nil {
		return "", false, err
	}
	have, err = scalar(value, "true", "false")
	if err != nil {
		return "", false, refuse("the value there is no text with words in it; declare a member")
	}
	return have, true, nil
}

// whole returns a Wish that sets w's key to text.
func whole(w Wish, text string) Wish {
	w.Value, w.Absent, w.Member = text, false, false
	return w
}

// separatorOf returns the separator between words: w.Separator if set, a comma if text looks comma-separated, and otherwise
// a space.
func separatorOf(text string, w Wish) string {
	switch {
	case w.Separator != "":
		return w.Separator
	case strings.Contains(text, ",") && !strings.Contains(strings.ReplaceAll(text, ", ", ","), " "):
		return ","
	}
	return " "
}

func hasWord(text string, w Wish) bool {
	return slices.ContainsFunc(strings.Split(text, separatorOf(text, w)), func(word string) bool { return strings.TrimSpace(word) == w.Word })
}

// withWord returns text with w.Word appended, or removed if w.Absent is set.
func withWord(text string, w Wish) string {
	sep := separatorOf(text, w)
	if !w.Absent {
		switch {
		case strings.TrimSpace(text) == "":
			return w.Word
		case sep != " " && strings.Contains(text, sep+" "):
			sep += " "
		}
		return strings.TrimRight(text, " ") + sep + w.Word
	}
	words := slices.DeleteFunc(strings.Split(text, sep), func(word string) bool { return strings.TrimSpace(word) == w.Word })
	return strings.TrimLeft(strings.Join(words, sep), " ")
}
