package formats

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/internal/hcltext"
)

// wordDoubt takes a value before and after an edit of a word. It doubts a new separator that nothing shows, and the
// absence of a word that other separators would set apart.
func wordDoubt(p splitter, was, now string, w Wish) *Doubt {
	doubt := &Doubt{Argument: "word"}
	if !w.Absent {
		if !p.isGuess || len(p.split(now)) <= len(p.split(was)) {
			return nil
		}
		doubt.What = "the value there is one word, so it does not show what separates words"
		doubt.Cures = []string{`separator = " "`, `separator = ","`, `separator = ":"`}
		return doubt
	}
	now = p.masked(now)
	setsApart := func(marks ...string) bool {
		return slices.ContainsFunc(splitter{marks: marks}.split(now), func(s span) bool { return w.Drops(s.word) })
	}
	marks := []string{",", ";", ":", " ", "|"}
	stays := slices.ContainsFunc(marks, func(mark string) bool {
		bounds := mark + whiteSpace + `"'` + strings.Join(p.marks, "")
		return slices.ContainsFunc(strings.FieldsFunc(now, func(c rune) bool { return strings.ContainsRune(bounds, c) }), w.Drops)
	})
	if w.Separator != "" { // only the program's own separators count against a written one
		marks = strings.Split(cmp.Or(p.known, " "), "")
		stays = setsApart(slices.Concat(marks, p.marks)...)
	}
	if !stays {
		return nil
	}
	doubt.What = "the word stays in the value, as a part of another word"
	switch i := slices.IndexFunc(marks, func(mark string) bool { return setsApart(mark) }); {
	case i >= 0:
		doubt.Cures = []string{"separator = " + quote(marks[i])}
	default:
		doubt.Cures = []string{valueLine("…") + " # the whole text, in place of word and absent"}
	}
	if w.Separator == "" {
		doubt.Cures = append(doubt.Cures, "separator = "+quote(p.marks[0])+" # to leave that word")
	}
	return doubt
}

// isCommand reports whether a word of a systemd unit may begin a command line.
func isCommand(word string) bool { return strings.HasPrefix(strings.TrimLeft(word, "-+!@:"), "/") }

// needsOwnLine reports whether the program would misread a word behind another in a line of the key.
func (g *Grammar) needsOwnLine(key, word string) bool {
	beginsCommand := g == systemdINI.grammar() && isAmong(key, systemdCommands) && isCommand(word)
	return beginsCommand || isAmong(key, g.single)
}

// listDoubt doubts a list as the value of a key that takes one value in each line.
func listDoubt(w Wish) *Doubt {
	list, _ := w.Value.([]any)
	if len(list) < 2 || w.Member {
		return nil
	}
	g := grammarNamed(w.Dialect)
	first, _ := g.plainText(list[0]) // the edit refuses a member that is no text
	needsOwnLine := func(member any) bool { return g.needsOwnLine(w.lastName(), fmt.Sprint(member)) }
	if !slices.ContainsFunc(list[1:], needsOwnLine) {
		return nil
	}
	return &Doubt{
		Argument: "value", What: g.reader() + " takes one value in each line of this key", Where: "in place of value",
		Cures: []string{"member = " + hcltext.Quote(first) + " # and an entry for each other line"},
	}
}

// placeDoubt doubts a new word that the program does not read as one at its place in the line.
func (d *lineFormat) placeDoubt(s *sheet, t target, out []byte, w Wish) *Doubt {
	if w.Word == "" || w.Absent {
		return nil
	}
	after, err := d.read(out, t)
	if err != nil {
		return nil
	}
	g, marks := d.grammarOf(s, w), d.grammarOf(s, w).marksOf(t.key)
	holders := func(s *sheet) (rows []*wordRow) {
		for _, v := range d.wordRows(s, t, w) {
			if v != nil && find(v.words, w.Word) >= 0 {
				rows = append(rows, v)
			}
		}
		return rows
	}
	now := holders(after)
	isSecond := len(holders(s)) == 0 && slices.ContainsFunc(now, func(v *wordRow) bool { return len(v.words) > 1 })
	// ExecStart has one command, as a rule, and a written separator says the same of the other keys.
	isArgument := isAmong(t.key, systemdCommands) && (w.Separator != "" || strings.EqualFold(t.key, "ExecStart"))
	hasOneSeparator := marks == "\n" || (d == keyword && isAmong(t.key, g.quoted))
	switch {
	case isInnerWord(g, t.key, w) && !slices.ContainsFunc(now, func(v *wordRow) bool { return v.isInner }):
		return &Doubt{
			Argument: "word", What: "systemd ignores a word that is outside every variable", Where: inPlaceOfWord(w),
			Cures: []string{"member = " + hcltext.Quote(`"NAME=… `+w.Word+`"`) + " # the whole variable"},
		}
	case isSecond && g.needsOwnLine(t.key, w.Word) && !isArgument:
		doubt := &Doubt{
			Argument: "word", What: g.reader() + " takes one value in each line of this key", Where: inPlaceOfWord(w),
			Cures: []string{"member = " + hcltext.Quote(w.Word)},
		}
		if isAmong(t.key, systemdCommands) {
			doubt.Cures = append(doubt.Cures, `separator = " " # beside word, if that is an argument`)
		}
		return doubt
	case hasOneSeparator && w.Separator != "" && markOf(w.Separator) != marks:
		return &Doubt{Argument: "separator", What: g.reader() + " does not split this key there", Cures: []string{"separator = " + quote(marks)}}
	}
	return nil
}

// twinDoubt doubts an absent word that still counts: in another spelling, or in a Match block. A written separator asks for
// exactly this word, at exactly this key.
func (d *lineFormat) twinDoubt(_ *sheet, t target, out []byte, w Wish) *Doubt {
	if w.Word == "" || !w.Absent || w.Separator != "" {
		return nil
	}
	s, err := d.read(out, t)
	if err != nil {
		return nil
	}
	g := d.grammarOf(s, w)
	concernsAll := g == sshServer.grammar() && t.block == "" && isAmong(t.key, g.restricts)
	own := d.wordRows(s, t, w)
	for i, r := range s.rows {
		isOwn := r.kind == pairRow && d.chosen(s, r.block, t)
		if !d.sameKey(s, r.key, t.key) || (!isOwn && !concernsAll) {
			continue
		}
		v := own[i]
		if !isOwn {
			v = new(d.wordRowOf(s, r, w))
		}
		for _, other := range v.words {
			if !w.Drops(other.word) && !g.isTwin(t.key, other.word, w.Word) {
				continue
			}
			cure := "word = " + hcltext.Quote(other.word)
			if !isOwn {
				cure = keyLine([]string{s.blocks[r.block].name, r.key})
			}
			return &Doubt{
				Argument: "word", What: fmt.Sprintf("the word still counts, as %s in line %d", quote(other.word), placeOf(out, r.start, "").Line),
				Where: "in a copy of this entry, above it",
				Cures: []string{cure, "separator = " + quote(v.marks[0]) + " # in this entry, to leave that word"},
			}
		}
	}
	return nil
}

// isTwin reports whether a word of the key's list names the same thing as the declared word.
func (g *Grammar) isTwin(key, written, declared string) bool {
	switch {
	case g == sshServer.grammar() && isAmong(key, "*users"):
		return strings.HasPrefix(written, declared+"@")
	case g == sambaINI.grammar() && isAmong(key, g.quoted+" "+g.restricts):
		return strings.EqualFold(written, declared)
	}
	return isAmong(key, g.optional) && strings.TrimLeft(written, "-+") == strings.TrimLeft(declared, "-+")
}
