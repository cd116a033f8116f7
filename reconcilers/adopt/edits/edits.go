// Package edits describes how a file differs from the version that its package shipped. The result is a list of glyphs that
// each set one value (entry) or one line (line). The package guesses them from the two texts, and verifies them by
// applying them in memory. It never accesses a host.
package edits

import (
	"bytes"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// An Edit is a glyph that changes a part of a file: one setting (kind "entry") or one line (kind "line").
type Edit struct {
	Kind  *port.Kind
	Label string
	Attrs scrolls.Attrs
}

func (e Edit) glyph() *scrolls.Glyph {
	return &scrolls.Glyph{Kind: e.Kind.Name, Key: e.Kind.KeyOf(e.Attrs), Attrs: e.Attrs, Version: e.Kind.Version}
}

// holds reports whether the edit is valid and would leave text unchanged.
func (e Edit) holds(text string) bool {
	if len(e.Kind.Check(e.Attrs)) > 0 {
		return false
	}
	put, err := e.Kind.Edit.Put(e.glyph(), []byte(text), -1)
	return err == nil && string(put.Content) == text
}

// putAll applies the edits to text. It returns false if an edit fails.
func putAll(all []Edit, text string) (string, bool) {
	for _, e := range all {
		put, err := e.Kind.Edit.Put(e.glyph(), []byte(text), -1)
		if err != nil {
			return "", false
		}
		text = string(put.Content)
	}
	return text, true
}

// Between returns edits that turn a file as its package shipped it into the present file, ignoring comments and empty lines.
// Applying them to the present file changes nothing. It returns false if the whole content should be declared instead.
func Between(path string, shipped, present []byte) ([]Edit, bool) {
	const most = 25
	was, now := string(shipped), string(present)
	if !scrolls.Spellable(was) || !scrolls.Spellable(now) || !encodedAlike(shipped, present) {
		return nil, false
	}
	finders := []func(path, was, now string) ([]Edit, bool){entriesAndLines, onlyLines}
	if documentFormat(path) != "" {
		finders = append(finders[:0], documentEntries)
	}
	for _, find := range finders {
		all, ok := find(path, was, now)
		isSmallChange := len(all) <= most && isFew(len(all), was)
		if ok && isSmallChange && areSound(all, now) {
			return all, true
		}
	}
	return nil, false
}

// SameSettings reports whether two texts differ at most in comments, empty lines and empty sections.
func SameSettings(a, b []byte) bool {
	read := func(text []byte) []row {
		return slices.DeleteFunc(rowsOf(string(text)), func(r row) bool { return r.isHead })
	}
	return slices.Equal(read(a), read(b))
}

// isFew reports whether there is at most one edit for every two lines of the shipped text.
func isFew(edits int, shipped string) bool { return 2*edits <= strings.Count(shipped, "\n")+1 }

// encodedAlike reports whether two texts agree in their line endings and byte-order marks, which no edit changes.
func encodedAlike(a, b []byte) bool {
	const mark = "\ufeff"
	return bytes.ContainsRune(a, '\r') == bytes.ContainsRune(b, '\r') && bytes.HasPrefix(a, []byte(mark)) == bytes.HasPrefix(b, []byte(mark))
}

// areSound reports whether no two edits have the same glyph key, and none would change the file's current text.
func areSound(all []Edit, now string) bool {
	keys := map[scrolls.Key]bool{}
	for _, e := range all {
		keys[e.glyph().Key] = true
	}
	return len(keys) == len(all) && !slices.ContainsFunc(all, func(e Edit) bool { return !e.holds(now) })
}

// A row is a line that is neither empty nor a comment.
type row struct {
	text    string // without the line ending
	section string // the enclosing INI section or Match block
	isHead  bool   // the row is the section's header
}

// rowsOf parses text into rows, skipping empty lines and comments.
func rowsOf(text string) []row {
	var rows []row
	section := ""
	for _, line := range linesOf(text) {
		bare := strings.TrimSpace(line)
		isComment := strings.HasPrefix(bare, "#") || strings.HasPrefix(bare, ";") || strings.HasPrefix(bare, "//")
		isDirective := strings.HasPrefix(bare, "#!") || strings.HasPrefix(bare, "#include") || strings.HasPrefix(bare, ";;")
		if bare == "" || (isComment && !isDirective) {
			continue
		}
		words := strings.Fields(bare)
		isHead := true
		switch {
		case bare[0] == '[' && strings.HasSuffix(bare, "]"):
			section = strings.TrimSpace(bare[1 : len(bare)-1])
		case strings.EqualFold(words[0], "Match") || words[0] == "Host":
			section = strings.Join(words, " ")
		default:
			isHead = false
		}
		rows = append(rows, row{line, section, isHead})
	}
	return rows
}

func linesOf(text string) []string {
	var lines []string
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		lines = append(lines, strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r"))
	}
	return lines
}
