package formats

import (
	"cmp"
	"slices"
	"strings"
)

const whiteSpace = " \t\r\n"

// groupSigns may stand before the quotes of a word, as in Samba's @"domain users".
const groupSigns = "@+&"

// A splitter divides a value into words as its program does, and edits them.
type splitter struct {
	marks []string // the separators; " " stands for all white space
	join  string   // what golem writes before a new word
	known string   // the separators of the key's dialect, or ""
	// isKnown is true if the scroll or the dialect names the separator. isGuess is true if the value does not show it either.
	isKnown, isGuess bool
	comments         string // the characters that start a comment inside a value of several lines
	behind           string // those of them that may also follow a word
	hasEscapes       bool   // the value is a shell's text in double quotes
}

// A span is one word of a value.
type span struct {
	from, to int
	word     string // without quotes around it
}

// splitterFor returns the splitter of a value. known has the separators of the key's dialect, or is empty.
func splitterFor(text string, w Wish, known string) splitter {
	p := splitter{isKnown: true, known: known}
	switch {
	case w.Separator != "":
		p.marks, p.join = []string{markOf(w.Separator)}, w.Separator
	case known != "":
		p.marks, p.join = strings.Split(known, ""), known[:1]
		if len(known) > 1 && len(strings.Fields(text)) > 1 {
			p.join = " "
		}
		if len(known) > 1 && strings.Contains(text, ",") {
			p.join = ","
		}
	default:
		shown := shownMarks(text, w.Word)
		p.isKnown, p.isGuess = false, shown == "" && strings.TrimSpace(text) != ""
		shown = cmp.Or(shown, w.lastSeparator, " ")
		p.marks, p.join = strings.Split(shown, ""), shown[:1]
	}
	if !strings.HasSuffix(p.join, " ") && (strings.Contains(text, p.join+" ") || strings.Contains(text, p.join+"\n")) {
		p.join += " "
	}
	return p
}

// markOf returns the separator at which a written one splits a value.
func markOf(separator string) string {
	return cmp.Or(strings.TrimSpace(separator), onlyLineBreak(separator), " ")
}

// shownMarks returns the separators that a value of an unknown program shows, or "". A character of the word is none.
func shownMarks(text, word string) string {
	fields := strings.Fields(text)
	for _, mark := range []string{",", ";"} {
		if !strings.Contains(text, mark) || strings.Contains(word, mark) {
			continue
		}
		closed := strings.NewReplacer(mark+" ", mark, " "+mark, mark).Replace(strings.Join(fields, " "))
		if !strings.Contains(closed, " ") {
			return mark
		}
		if slices.ContainsFunc(fields, func(field string) bool { return strings.HasSuffix(field, mark) }) {
			return mark + " "
		}
	}
	switch {
	case len(fields) > 1, strings.HasPrefix(text, "-") && strings.HasPrefix(word, "-"):
		return " "
	case len(fields) == 1 && !strings.Contains(word, ":") && isColonList(fields[0]):
		return ":"
	}
	return ""
}

// isColonList reports whether a text is like a search path, and not like a URL, an address or a time.
func isColonList(text string) bool {
	parts := strings.Split(text, ":")
	arePaths := !slices.ContainsFunc(parts, func(part string) bool { return part == "" || !has("/.~$", part[0]) })
	isAddress := strings.Contains(text, "://") || strings.Trim(text, "0123456789abcdefABCDEF:./[]") == ""
	areNames := len(parts) > 2 && !isAddress
	return len(parts) > 1 && (arePaths || areNames)
}

// masked returns text with blanks in place of its comments, and of each backslash that continues a line.
func (p splitter) masked(text string) string {
	if !strings.Contains(text, "\n") {
		return text
	}
	lines := strings.SplitAfter(text, "\n")
	for n, line := range lines {
		content := strings.TrimRight(line, "\r\n")
		end := len(content)
		if n < len(lines)-1 && runsOn([]byte(content)) {
			end--
		}
		for i := range len(content) {
			startsLine := n > 0 && has(p.comments, content[i]) && strings.TrimSpace(content[:i]) == ""
			followsWord := i > 0 && has(p.behind, content[i]) && isBlank(content[i-1])
			if startsLine || followsWord {
				end = i
				break
			}
		}
		lines[n] = content[:end] + spaces(len(content)-end) + line[len(content):]
	}
	return strings.Join(lines, "")
}

// markAt returns the length of the separator with which text begins, or 0.
func (p splitter) markAt(text string) int {
	for _, mark := range p.marks {
		if strings.HasPrefix(text, mark) || (mark == " " && has(whiteSpace, text[0])) {
			return len(mark)
		}
	}
	return 0
}

// split returns the words of a value. Text in quotes or braces is a part of one word.
func (p splitter) split(text string) (words []span) {
	text = p.masked(text)
	isSpecial := p.specialBytes()
	for i := 0; i < len(text); {
		if n := p.markAt(text[i:]); n > 0 || has(whiteSpace, text[i]) {
			i += max(n, 1)
			continue
		}
		from := i
		for i < len(text) {
			if !isSpecial[text[i]] {
				i++
				continue
			}
			if p.markAt(text[i:]) > 0 {
				break
			}
			i += groupLength(text[i:], strings.Trim(text[from:i], groupSigns) == "" || text[i-1] == '=')
		}
		word := strings.TrimRight(text[from:i], whiteSpace)
		name := strings.TrimLeft(word, groupSigns)
		found := span{from, from + len(word), word[:len(word)-len(name)] + withoutQuotes(name)}
		if p.hasEscapes {
			if plain, ok := readDouble(word); ok {
				found.word = plain
			}
		}
		words = append(words, found)
	}
	return words
}

// specialBytes returns the set of bytes with which a separator or a group may begin.
func (p splitter) specialBytes() (set [256]bool) {
	for _, c := range []byte(whiteSpace + groupOpeners) {
		set[c] = true
	}
	for _, mark := range p.marks {
		set[mark[0]] = true
	}
	return set
}

// groupOpeners are the first bytes of the groups that groupLength knows.
const groupOpeners = "`\"'{$"

// groupLength returns the length of the quoted or bracketed text with which text begins, or else 1.
func groupLength(text string, mayQuote bool) int {
	var closer byte
	switch {
	case text[0] == '`', mayQuote && has(`"'`, text[0]):
		closer = text[0]
	case text[0] == '{':
		closer = '}'
	case strings.HasPrefix(text, "$("):
		closer = ')'
	default:
		return 1
	}
	return strings.IndexByte(text[1:], closer) + 2
}

func withoutQuotes(word string) string {
	if len(word) > 1 && has(`"'`, word[0]) && strings.IndexByte(word[1:], word[0]) == len(word)-2 {
		return word[1 : len(word)-1]
	}
	return word
}

// find returns the index of a word among the words of a value, or -1.
func find(words []span, word string) int {
	return slices.IndexFunc(words, func(s span) bool { return s.word == withoutQuotes(word) })
}

// Drops reports whether w removes or replaces a word of the value.
func (w Wish) Drops(word string) bool {
	isOwn := word == withoutQuotes(w.Word)
	hasPrefix := w.Prefix != "" && strings.HasPrefix(word, w.Prefix)
	if w.Absent {
		return isOwn || hasPrefix
	}
	return hasPrefix && !isOwn
}

// isNeighbour reports whether w's word belongs right after or before a word of the value.
func (w Wish) isNeighbour(s span) bool { return s.word == w.After || s.word == w.Before }

// without removes word i from a value, with one of the separators beside it. It prefers to keep line breaks and comments.
func (p splitter) without(text string, words []span, i int) string {
	from, to := words[i].from, words[i].to
	cost := func(gap string) int { return strings.Count(gap, "\n") }
	switch hasPrevious, hasNext := i > 0, i+1 < len(words); {
	case hasNext && (!hasPrevious || cost(text[to:words[i+1].from]) <= cost(text[words[i-1].to:from])):
		to = words[i+1].from
	case hasPrevious:
		from = words[i-1].to
	case p.masked(text) == text:
		return ""
	}
	return text[:from] + text[to:]
}

// with adds a word to a value: next to w.After or w.Before if the value has that word, or else at the end. spelled is the
// word as it is written.
func (p splitter) with(text, spelled string, w Wish) string {
	words := p.split(text)
	if len(words) == 0 {
		return spelled
	}
	last, join := len(words)-1, p.join
	if last > 0 {
		// In a value with one word on each line, the new word gets a line, too.
		gap := text[words[last-1].to:words[last].from]
		if strings.Count(gap, "\n") == 1 && !strings.ContainsAny(gap, "#;") {
			join = gap
		}
	}
	after, _ := w.After.(string)
	before, _ := w.Before.(string)
	next := -1
	if i := find(words, after); i >= 0 && after != "" {
		last = i
	} else if i := find(words, before); i >= 0 && before != "" {
		next, last = i, i-1
	} else if w.wasFirst {
		next, last = 0, -1
	}
	if i := find(words, w.staysLast); w.staysLast != "" && i >= 0 && i <= last {
		next = i
	}
	if next >= 0 {
		return text[:words[next].from] + spelled + join + text[words[next].from:]
	}
	return text[:words[last].to] + join + spelled + text[words[last].to:]
}

// A wordEdit makes one Wish's changes to the values of a key, and records what an undo needs if others change those values.
type wordEdit struct {
	// Dropped are the words that the edit has removed or replaced.
	Dropped []droppedWord `json:"dropped,omitempty"`
	// Separator is the one that the value had.
	Separator string `json:"separator,omitempty"`
	// HasReplaced is true if the wanted word has taken the place of the first dropped word.
	HasReplaced bool `json:"has_replaced,omitempty"`
	isPlaced    bool // a value has the wanted word
}

// A droppedWord is a word that was in a value, with its neighbours there.
type droppedWord struct {
	Word     string `json:"word"`
	Previous string `json:"previous,omitempty"`
	Next     string `json:"next,omitempty"`
}

// drop returns a value without the words that w drops. The wanted word takes the place of the last, unless it has a place.
// words is the result of p.split(text).
func (e *wordEdit) drop(p splitter, text string, words []span, spelled string, w Wish) string {
	e.Separator = strings.Join(p.marks, "")
	for i := len(words) - 1; i >= 0; i-- {
		if i >= len(words) || !w.Drops(words[i].word) {
			continue
		}
		gone := droppedWord{Word: text[words[i].from:words[i].to]}
		if p.hasEscapes {
			gone.Word = words[i].word
		}
		if i > 0 {
			gone.Previous = words[i-1].word
		}
		if i+1 < len(words) {
			gone.Next = words[i+1].word
		}
		e.Dropped = append(e.Dropped, gone)
		if w.Absent || e.isPlaced {
			text = p.without(text, words, i)
		} else {
			text, e.isPlaced, e.HasReplaced = text[:words[i].from]+spelled+text[words[i].to:], true, true
		}
		words = p.split(text)
	}
	return text
}

// undo takes back the edit word by word, in a text where others have changed the value.
func (e *wordEdit) undo(f Format, text []byte, w Wish) []byte {
	put := func(w Wish) {
		w.lastSeparator = e.Separator
		if out, _, err := f.Put(text, w); err == nil {
			text = out
		}
	}
	if len(e.Dropped) == 0 {
		w.Absent = !w.Absent
		put(w)
	}
	dropped := e.Dropped
	restore := func(gone droppedWord) {
		w.Word, w.Absent, w.After, w.Before = gone.Word, false, gone.Previous, gone.Next
		w.wasFirst = gone.Previous == "" && gone.Next != ""
		put(w)
	}
	if e.HasReplaced { // that word was the last with the prefix, and so the one that counted
		restore(dropped[0])
		w.staysLast, dropped = dropped[0].Word, dropped[1:]
	}
	w.Prefix = ""
	for _, gone := range slices.Backward(dropped) {
		restore(gone)
	}
	return text
}
