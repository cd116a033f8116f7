package edit

import (
	"bytes"
	"slices"
	"strings"
	"unicode"

	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/port"
)

// restoreEntry restores the key, member or word of an entry. peelEntry itself copes with a changed value that golem wrote.
func (e *driftedEdit) restoreEntry(content []byte) restored {
	if _, known := editorOf(e.glyph.Attrs); !known || entryHolds(e.glyph, content) {
		return restored{content: content}
	}
	k := newDriftedKey(e)
	switch {
	case k.wish.Absent:
		return overwritten(content, e.putAgain(content))
	case k.wish.Member || k.wish.Word != "":
		return restored{content: k.restorePart(content)}
	case !k.isIn(content):
		return restored{content: k.restoreDeleted(content)}
	}
	return overwritten(content, k.restoreValue(content))
}

// A driftedKey is an entry that the file no longer satisfies.
type driftedKey struct {
	*driftedEdit
	editor formats.Editor
	wish   formats.Wish
	// removal removes the whole key.
	removal formats.Wish
	// wasWritten is false if the file already satisfied the entry, so that there is no undo data.
	wasWritten bool
	// mayRepeat is true for the formats in which a key may be on several lines.
	mayRepeat bool
}

func newDriftedKey(e *driftedEdit) *driftedKey {
	format, wish := FormatOf(e.glyph.Attrs), EntrySetting(e.glyph.Attrs)
	editor, _ := editorOf(e.glyph.Attrs) // restoreEntry has checked the format
	return &driftedKey{
		driftedEdit: e, editor: editor, wish: wish,
		removal: formats.Wish{
			Steps: wish.Steps, Absent: true, Dialect: wish.Dialect, Document: wish.Document, File: wish.File, Dotted: wish.Dotted, Legacy: wish.Legacy,
		},
		wasWritten: formats.Changed(e.inverse),
		mayRepeat:  format == "ini" || format == "env" || format == "keyword",
	}
}

// isIn reports whether a text has the key. A key that cannot be read counts, too.
func (k *driftedKey) isIn(text []byte) bool {
	_, there, err := k.editor.Get(text, k.removal)
	return there || err != nil
}

// restoreDeleted restores a key that somebody deleted.
func (k *driftedKey) restoreDeleted(content []byte) []byte {
	if wasAdded := summarizeEntry(k.glyph, k.inverse).Adds; !wasAdded {
		if out, ok := k.copyExpected(content); ok {
			return out
		}
	}
	return k.putAgain(content) // the undo also removes the section that golem created for the key
}

// restoreValue restores a key that has another value now.
func (k *driftedKey) restoreValue(content []byte) []byte {
	added := 0
	if k.mayRepeat {
		added = k.countLines(content) - max(1, k.countLines(k.expected()))
	}
	if out, ok := k.removeOverrides(content, added); ok {
		return out
	}
	isOnlyChanged := added == 0 && !k.wasWritten && k.wasFound()
	if added < 0 || isOnlyChanged {
		if out, ok := k.copyExpected(content); ok {
			return out
		}
	}
	if k.wasWritten {
		return content
	}
	return k.putAgain(content)
}

// restorePart restores a member or a word. The rest of the value is not golem's, and stays as it is.
func (k *driftedKey) restorePart(content []byte) []byte {
	if k.wasWritten {
		hasRemains := !bytes.Equal(peelEntry(k.glyph, k.inverse, content).Content, content)
		isOwnLine := k.wish.Member && k.mayRepeat
		if hasRemains || (!isOwnLine && !k.isIn(content)) {
			return content
		}
		return k.putAgain(content)
	}
	put := k.putAgain(content)
	if out, ok := k.copyExpected(content); ok && slices.Equal(sortedWords(out), sortedWords(put)) {
		return out // it also has the original order and spelling
	}
	return put
}

// copyExpected gives the key in content the text and place that it has in the expected text. It removes the key from the
// expected text, and undoes that removal in content.
func (k *driftedKey) copyExpected(content []byte) (out []byte, ok bool) {
	_, receipt, err := k.editor.Apply(k.expected(), k.removal)
	if err != nil || !formats.Changed(receipt) {
		return nil, false
	}
	out = k.editor.Peel(content, k.removal, receipt)
	return out, entryHolds(k.glyph, out)
}

// countLines returns the number of lines that set the key in a text, or 0 if the text cannot be edited.
func (k *driftedKey) countLines(text []byte) int {
	out, _, err := k.editor.Apply(text, k.removal)
	if err != nil {
		return 0
	}
	return countRows(text) - countRows(out)
}

// removeOverrides removes up to the given number of lines that repeat the key, and take effect instead of golem's line.
// ok is false if the entry is not satisfied then.
func (k *driftedKey) removeOverrides(content []byte, most int) (out []byte, ok bool) {
	for range most {
		put := k.putAgain(content) // it changes the line that takes effect
		if bytes.Equal(put, content) {
			break
		}
		head, _ := port.CommonEnds(content, put)
		line := rowAround(content, 0, head)
		if content = splice(content, line.start, line.end, nil); entryHolds(k.glyph, content) {
			return content, true
		}
	}
	return nil, false
}

// sortedWords returns the runs of letters and digits in a text, sorted.
func sortedWords(text []byte) []string {
	words := strings.FieldsFunc(string(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	slices.Sort(words)
	return words
}
