package edits

import (
	"regexp"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff/lcs"

	"golem/reconcilers/kinds/file"
	"golem/scrolls"
)

// onlyLines returns a line glyph for each changed row. If only comments changed, as in a banner, it compares those, too.
func onlyLines(file, was, now string) ([]Edit, bool) {
	read := func(text string) []string { return textsOf(rowsOf(text)) }
	if slices.Equal(read(was), read(now)) {
		read = func(text string) []string {
			return slices.DeleteFunc(linesOf(text), func(line string) bool { return strings.TrimSpace(line) == "" })
		}
	}
	all := lineEdits(file, was, now, read(was), read(now))
	made, ok := putAll(all, was)
	return all, ok && slices.Equal(read(made), read(now))
}

func textsOf(rows []row) []string {
	texts := make([]string, len(rows))
	for i, r := range rows {
		texts[i] = r.text
	}
	return texts
}

// A lineWriter makes the line glyphs of one file.
type lineWriter struct {
	file        string
	was, now    []string // the shipped and the current lines, with comments, since a pattern may match those too
	endsTheFile bool     // the compared rows include the file's last row
}

// lineEdits returns line glyphs that turn a file's old lines (before) into its new lines (after). They are a guess, which
// the caller must verify.
func lineEdits(file, was, now string, before, after []string) []Edit {
	rows := textsOf(rowsOf(now))
	isFollowed := len(rows) > 0 && !slices.Contains(after, rows[len(rows)-1])
	w := lineWriter{file, linesOf(was), linesOf(now), !isFollowed}
	var all []Edit
	for _, d := range lcs.DiffLines(before, after) {
		gone := slices.Clone(before[d.Start:d.End])
		var added []Edit
		for i := d.ReplStart; i < d.ReplEnd; i++ {
			line := after[i]
			match, replaced := w.replaces(line, gone)
			e := w.glyph(line, match)
			if replaced >= 0 {
				gone = slices.Delete(gone, replaced, replaced+1)
			} else {
				w.place(e, after[:i], after[d.ReplEnd:])
			}
			added = append(added, e)
		}
		for _, line := range gone {
			e := w.glyph(line, "")
			e.Label, e.Attrs["ensure"] = "no-"+e.Label, "absent"
			all = append(all, e)
		}
		all = append(all, added...)
	}
	return all
}

func (w lineWriter) glyph(line, match string) Edit {
	a := scrolls.Attrs{"path": w.file, "line": line}
	if match != "" {
		a["match"] = match
	}
	label := "line"
	if words := strings.FieldsFunc(line, func(r rune) bool { return !isNameRune(r) }); len(words) > 0 {
		label = words[0]
	}
	return Edit{&file.LineKind, label, a}
}

func isNameRune(r rune) bool {
	isDigit, isLetter := '0' <= r && r <= '9', 'a' <= r|0x20 && r|0x20 <= 'z'
	return isDigit || isLetter || strings.ContainsRune("_-.:", r)
}

// replaces returns a regular expression for the start of a new line, without the value: "Port" for "Port 2222". It also
// returns the index of the matching line among the deleted lines (gone), or -1.
func (w lineWriter) replaces(line string, gone []string) (match string, replaced int) {
	for _, start := range startsOf(line) {
		if len(matching(start, w.now)) != 1 {
			continue
		}
		old := matching(start, w.was)
		if len(old) == 0 {
			return start, -1
		}
		if at := slices.Index(gone, old[0]); len(old) == 1 && at >= 0 {
			return start, at
		}
	}
	return "", -1
}

// place sets the argument "after" or "before" of a new line's glyph. It refers to the line above if that is unique, and
// otherwise to the next line that the package shipped. A line at the end of the file needs neither.
func (w lineWriter) place(e Edit, above, shippedBelow []string) {
	if len(shippedBelow) == 0 && w.endsTheFile {
		return
	}
	if len(above) > 0 {
		if anchor := w.anchor(above[len(above)-1]); anchor != "" {
			e.Attrs["after"] = anchor
			return
		}
	}
	if len(shippedBelow) == 0 {
		return
	}
	if anchor := w.anchor(shippedBelow[0]); anchor != "" {
		e.Attrs["before"] = anchor
	}
}

// anchor returns a regular expression that matches only this line, or "" if the line is not unique.
func (w lineWriter) anchor(line string) string {
	for _, start := range append(startsOf(line), "^"+regexp.QuoteMeta(line)+"$") {
		if len(matching(start, w.now)) == 1 {
			return start
		}
	}
	return ""
}

// startsOf returns regular expressions for a line's first word, first two words, and so on, always without the value.
func startsOf(line string) []string {
	const most = 3
	name, _, assigns := strings.Cut(line, "=")
	words := strings.Fields(name)
	var all []string
	for _, start := range []string{`^\s*`, "^" + line[:len(line)-len(strings.TrimLeft(line, " \t"))]} { // lines may differ only in indentation
		for i, word := range words[:min(len(words), most)] {
			start += regexp.QuoteMeta(word)
			if i < len(words)-1 {
				all = append(all, start+`\s`)
			} else if assigns {
				all = append(all, start+`\s*=`)
			}
			start += `\s+`
		}
	}
	return all
}

func matching(expression string, lines []string) []string {
	re := regexp.MustCompile(expression)
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !re.MatchString(line) })
}
