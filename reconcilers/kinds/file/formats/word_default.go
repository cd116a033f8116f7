package formats

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/internal/hcltext"
)

// A key that no line sets may still have a value: the program's default, or a value inherited from a parent section. A new line
// for one word would replace that whole value. And a word that is declared absent may be a part of that value.

// A fallback is the value of a key that has no line.
type fallback struct {
	value  string // "" if golem does not know the words
	source string // like "the default of sshd"
}

// fallbackOf returns the value that the target key has without a line. It returns false if that is empty.
func (d *lineFormat) fallbackOf(s *sheet, t target, w Wish) (fallback, bool) {
	g := d.grammarOf(s, w)
	lineOf := func(r row) int { return placeOf(s.text, r.start, "").Line }
	if g.inherits {
		parent := target{block: g.parent, key: t.key}
		var values []string
		rows := d.effective(s, parent, w, d.matches(s, parent))
		for _, i := range rows {
			values = append(values, strings.Fields(splitter{comments: g.comments, behind: g.behind}.masked(s.raw(s.rows[i])))...)
		}
		if len(rows) > 0 {
			return fallback{strings.Join(values, cmp.Or(onlyLineBreak(g.marksOf(t.key)), " ")), fmt.Sprint("the value from line ", lineOf(s.rows[rows[0]]))}, len(values) > 0
		}
	}
	value, isPreset := g.presetOf(t.key)
	beginsEmpty := !isPreset && isAmong(t.key, g.adds+" "+g.repeats+" "+g.restricts)
	if value == "" && !g.hasExamples && !beginsEmpty {
		for _, r := range s.rows {
			if shown := d.shownDefault(s, t, r); shown != "" {
				return fallback{shown, fmt.Sprint("the default that is shown in line ", lineOf(r))}, true
			}
		}
	}
	return fallback{value, "the program's default"}, isPreset
}

// onlyLineBreak returns "\n" if the only separator in marks is a line break. Otherwise it returns "".
func onlyLineBreak(marks string) string {
	if marks == "\n" {
		return marks
	}
	return ""
}

// shownDefault returns the value of the target key in a comment like "#Port 22". It returns "" for any other row, and for "none".
func (d *lineFormat) shownDefault(s *sheet, t target, r row) string {
	key, raw := s.commentedDefault(r)
	if key == "" || !d.sameKey(s, key, t.key) || !d.chosen(s, r.block, t) {
		return ""
	}
	end, _ := postgresINI.grammar().commentAt(raw, true) // "#" outside single quotes will do for a comment of any dialect
	raw = strings.TrimSpace(raw[:end])
	if text, ok := d.decode(s, raw); ok {
		raw = text
	}
	if raw = withoutQuotes(raw); strings.EqualFold(raw, "none") {
		return ""
	}
	return raw
}

// defaultDoubt doubts a first word that replaces the key's fallback, and an absent word that the fallback has.
func (d *lineFormat) defaultDoubt(s *sheet, t target, out []byte, w Wish) *Doubt {
	keepsFallback := !w.Absent && (w.sign != "" || w.extendsVariable())
	if w.Word == "" || keepsFallback {
		return nil
	}
	if w.Absent {
		var err error
		if s, err = d.read(out, t); err != nil {
			return nil
		}
	}
	g, found := d.grammarOf(s, w), d.matches(s, t)
	isAlgorithms := d == keyword && g.signsOf(t.key) != ""
	if len(found) > 0 {
		if extendsDefault := isAlgorithms && d.wordRowOf(s, s.rows[found[0]], w).sign != ""; extendsDefault && w.Absent {
			return algorithmDoubt(w)
		}
		return nil
	}
	f, ok := d.fallbackOf(s, t, w)
	switch {
	case !ok:
		return nil
	case isAlgorithms && (f.value == "" || has("+^-", f.value[0])):
		return algorithmDoubt(w)
	case w.Absent:
		return f.absentDoubt(g, t.key, w)
	}
	return f.firstDoubt(g, t.key, w)
}

// algorithmDoubt doubts a word in a list of ssh's algorithms that has the default ones.
func algorithmDoubt(w Wish) *Doubt {
	word := strings.TrimPrefix(w.Word, "-")
	switch {
	case w.Absent && w.Prefix == "" && isAmong(word, sshWeakAlgorithms):
		return nil
	case w.Absent && w.Prefix != "":
		word = w.Prefix + "*"
	}
	doubt := &Doubt{Argument: "word", Where: inPlaceOfWord(w), Cures: []string{valueLine("-" + word)}}
	if doubt.What = "the program's default algorithms count, and may have this one"; w.Absent {
		return doubt
	}
	doubt.What = "the key has no line, so this word would replace all default algorithms"
	if word == w.Word {
		doubt.Cures = []string{valueLine("+" + word), valueLine(word) + aloneNote}
	}
	return doubt
}

const aloneNote = " # this word alone"

// firstDoubt doubts the first word of a key, unless the fallback has no other.
func (f fallback) firstDoubt(g *Grammar, key string, w Wish) *Doubt {
	p, word := splitterFor(f.value, w, g.marksOf(key)), g.inList(key, w.Word)
	others := slices.DeleteFunc(p.split(f.value), func(s span) bool { return s.word == w.Word || w.Drops(s.word) })
	if f.value != "" && len(others) == 0 {
		return nil
	}
	doubt := &Doubt{Argument: "word", What: "the key has no line, so this word would replace " + f.source, Where: inPlaceOfWord(w)}
	switch edit := (wordEdit{isPlaced: find(p.split(f.value), w.Word) >= 0}); {
	case isAmong(key, g.single):
		doubt.What += ", " + f.value
		doubt.Cures = []string{valueLine(word) + aloneNote, "member = " + hcltext.Quote(w.Word) + " # with an entry for each other line"}
		return doubt
	case f.value == "" && g == fail2banINI.grammar():
		doubt.Cures = []string{valueLine("%(known/" + key + ")s" + p.join + word)}
	case f.value == "":
		doubt.Cures = []string{valueLine("…"+p.join+word) + " # with the words that are to stay"}
	default:
		all := edit.drop(p, f.value, p.split(f.value), word, w)
		if !edit.isPlaced {
			all = p.with(all, word, w)
		}
		doubt.Cures = []string{valueLine(all)}
	}
	doubt.Cures = append(doubt.Cures, valueLine(word)+aloneNote)
	return doubt
}

// absentDoubt doubts an absent word that the fallback has, or may have.
func (f fallback) absentDoubt(g *Grammar, key string, w Wish) *Doubt {
	doubt := &Doubt{
		Argument: "word", What: "without a line, the key has " + f.source + ", which may have this word", Where: inPlaceOfWord(w),
		Cures: []string{valueLine("…") + " # the words that are to count"},
	}
	if f.value == "" {
		return doubt
	}
	p := splitterFor(f.value, w, g.marksOf(key))
	rest := new(wordEdit).drop(p, f.value, p.split(f.value), "", w)
	if rest == f.value {
		return nil
	}
	doubt.What = strings.Replace(doubt.What, "may have", "has", 1)
	needsWord := g.Format == "keyword" || isAmong(key, g.restricts)
	if !isAmong(key, g.single) && (rest != "" || !needsWord) {
		doubt.Cures = []string{valueLine(rest)}
	}
	return doubt
}

// inPlaceOfWord names the arguments that a cure for w's word replaces.
func inPlaceOfWord(w Wish) string {
	names := []string{"word"}
	if w.Prefix != "" {
		names = append(names, "prefix")
	}
	if w.Separator != "" {
		names = append(names, "separator")
	}
	if w.Absent {
		names = append(names, "absent")
	}
	return "in place of " + strings.Join(names, " and ")
}

// valueLine returns the argument that declares a text. A text of several lines becomes a list.
func valueLine(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = hcltext.Quote(strings.TrimSpace(line))
	}
	if len(lines) == 1 {
		return "value = " + lines[0]
	}
	return "value = [" + strings.Join(lines, ", ") + "]"
}
