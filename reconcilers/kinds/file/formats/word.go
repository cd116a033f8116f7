package formats

import (
	"encoding/json"
	"slices"
)

// A wordFormat adds Wish.Word to the text at a key, or removes it if Absent is set, by giving the key a new value. The other
// words are preserved. Line-based formats use lineWords, except for entries that golem 1 has applied.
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
	Words wordEdit        `json:"words,omitzero"`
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
	m := wordMark{Did: doSet}
	m.Text = m.Words.apply(have, w)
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
	}
	return m.Words.undo(f, text, w)
}

// Holds implements Format.
func (f wordFormat) Holds(text []byte, w Wish) bool {
	have, there, err := f.at(text, w)
	return err == nil && wordHolds(have, there, w)
}

// wordHolds reports whether a key's value has w.Word, or lacks it if w.Absent is set. The boolean argument is false if
// the key does not exist.
func wordHolds(value string, there bool, w Wish) bool {
	if !there {
		return w.Absent
	}
	if w.Legacy {
		return hasLegacyWord(value, w) != w.Absent
	}
	words := splitterFor(value, w, "").split(value)
	return (find(words, w.Word) >= 0) != w.Absent && !slices.ContainsFunc(words, func(s span) bool { return w.Drops(s.word) })
}

// apply returns a value that satisfies w.
func (e *wordEdit) apply(value string, w Wish) string {
	if w.Legacy {
		return withLegacyWord(value, w)
	}
	p := splitterFor(value, w, "")
	words := p.split(value)
	e.isPlaced = find(words, w.Word) >= 0
	if value = e.drop(p, value, words, w.Word, w); w.Absent || e.isPlaced {
		return value
	}
	return p.with(value, w.Word, w)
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
	w.Value, w.Absent, w.Member, w.Before, w.After = text, false, false, nil, nil
	return w
}
