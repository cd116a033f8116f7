package formats

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
)

// lineWords is the Format that adds, replaces or removes a word in an INI, env or keyword text. It reads all lines of the
// key that its program adds up, and edits values with variables or several lines as they are written.
type lineWords struct {
	wordFormat
	d *lineFormat
}

// A lineWordsMark is the undo data of lineWords.
type lineWordsMark struct {
	mark
	Words wordEdit `json:"words"`
}

// A wordRow is a row's value, prepared for an edit of its words.
type wordRow struct {
	splitter
	text  string
	words []span // of text
	// isDecoded is true if text is the value as its program reads it. Otherwise the raw value is open, text and close.
	isDecoded   bool
	open, close string
	sign        string // the end of open, if that says how the list combines with the default
	isInner     bool   // text is the value of one variable in the row
}

// A listSyntax is what a grammar says about the words of one key.
type listSyntax struct {
	*Grammar
	key               string
	separators, signs string
}

func (g *Grammar) listSyntaxOf(key string) listSyntax {
	return listSyntax{g, key, g.marksOf(key), g.signsOf(key)}
}

var keyWords = memo[[]*wordRow]{limit: minTexts}

// wordRows prepares the values of all rows that set the target key. The result has the indexes of s.rows, and nil for any
// other row. It is cached, and must not be modified.
func (d *lineFormat) wordRows(s *sheet, t target, w Wish) []*wordRow {
	rows, _ := keyWords.with([]any{d, s.dialect, t, w}, s.text, func([]byte) ([]*wordRow, error) { // this function cannot fail
		rows := make([]*wordRow, len(s.rows))
		syntax := d.grammarOf(s, w).listSyntaxOf(t.key)
		for _, i := range d.matches(s, t) {
			if key := s.rows[i].key; key != syntax.key {
				syntax = syntax.listSyntaxOf(key)
			}
			rows[i] = new(d.wordRowBy(syntax, s, s.rows[i], w))
		}
		return rows, nil
	})
	return rows
}

// wordRowOf prepares the value of row r.
func (d *lineFormat) wordRowOf(s *sheet, r row, w Wish) wordRow {
	return d.wordRowBy(d.grammarOf(s, w).listSyntaxOf(r.key), s, r, w)
}

// wordRowBy is wordRowOf for a caller that knows the syntax of the row's key.
func (d *lineFormat) wordRowBy(syntax listSyntax, s *sheet, r row, w Wish) wordRow {
	g, known, raw := syntax.Grammar, syntax.separators, s.raw(r)
	var v wordRow
	if v.text, v.isDecoded = d.decode(s, raw); !v.isDecoded {
		v.text = raw
		isQuoted := len(raw) > 1 && has(`"'`, raw[0]) && raw[len(raw)-1] == raw[0]
		quotesWholeValue := d == env || g.isQuoted(raw) || known == ","
		if isQuoted && quotesWholeValue {
			v.open, v.text, v.close = raw[:1], raw[1:len(raw)-1], raw[:1]
		}
	}
	if v.text != "" && has(syntax.signs, v.text[0]) {
		v.sign, v.isDecoded = v.text[:1], false
		v.open, v.text = v.open+v.sign, v.text[1:]
	}
	v.splitter = splitterFor(v.text, w, known)
	v.hasEscapes = d == env && v.open == `"`
	if d == ini {
		v.comments = g.comments
		if g.spaced {
			v.behind = g.behind
		}
	}
	if g.deeper && v.marks[0] == "\n" { // a new word gets a line, below the first
		v.isDecoded, v.join = false, ending(s.text, r.start)+string(s.text[r.start:r.keyStart])+spaces(r.val-r.keyStart)
	}
	if isInnerWord(g, r.key, w) {
		v = v.inner(raw, w)
	}
	v.words = v.split(v.text)
	return v
}

// decode returns the text that the file's program reads for a raw value. It returns false for a value with variables or
// several lines, and for a keyword's, whose quotes belong to single words.
func (d *lineFormat) decode(s *sheet, raw string) (string, bool) {
	switch {
	case d == keyword || strings.Contains(raw, "\n"):
		return "", false
	case d == env:
		return s.dialect.readVariable(raw)
	}
	text, ok := s.dialect.grammar().read(raw)
	return text, ok && !strings.HasPrefix(text, "\x00") // see phpConstant
}

// spell returns a word as it is written in v.text.
func (v wordRow) spell(d *lineFormat, s *sheet, word string) (string, error) {
	switch {
	case d == keyword:
		return quoteWord(s.aim, withoutQuotes(word)), nil
	case v.isInner && strings.ContainsAny(word, " \"'\\"): // refused below
	case v.isDecoded || isPlain(word):
		return s.dialect.grammar().inList(s.aim.key, word), nil
	case d == env && v.open == `"`:
		return shellEscaper.Replace(word), nil
	case d == env && v.open == "'" && !strings.Contains(word, "'"):
		return word, nil
	case d == ini:
		if raw, err := d.spell(s, word, ""); err == nil && raw == word {
			return s.dialect.grammar().inList(s.aim.key, word), nil
		}
	}
	return "", ofValue(refuse("the word needs quotes, which do not fit into the value there; declare the whole value"))
}

// raw returns the raw value for an edited text.
func (v wordRow) raw(d *lineFormat, s *sheet, r row, text string) (string, error) {
	gainsBlank := d == env && v.open == "" && strings.Count(text, " ") > strings.Count(v.text, " ")
	switch {
	case v.isDecoded:
		return d.spell(s, text, s.raw(r))
	case v.isInner && strings.TrimLeft(v.close, `"'`) == v.close && strings.Contains(text, " "):
		return "", refuse("the variable there has no quotes; declare the whole of it as a member")
	case gainsBlank && strings.ContainsAny(text, "\"'\\~"):
		return "", refuse("the value there has no quotes around the whole of it; declare the whole value")
	case gainsBlank:
		return `"` + text + `"`, nil
	}
	return v.open + text + v.close, nil
}

// rowsFor returns the rows in which w's word counts. A word that must be absent counts in every row of the key.
func (f lineWords) rowsFor(s *sheet, t target, w Wish) []int {
	rows, values := f.d.matches(s, t), f.d.wordRows(s, t, w)
	if !w.Absent {
		rows = f.d.effective(s, t, w, rows)
	}
	// A list with systemd's "~" means the opposite, so a word belongs into a list of its own kind.
	isOpposite := func(i int) bool { return (values[i].sign == "~") != (w.sign == "~") }
	if alike := slices.DeleteFunc(slices.Clone(rows), isOpposite); w.sign == "~" || (!w.Absent && len(alike) > 0) {
		rows = alike
	}
	if w.Absent {
		return rows
	}
	if n := len(rows); n > 1 && f.d.voids != nil && f.d.voids(s, s.raw(s.rows[rows[n-1]])) {
		return append(rows[:0:0], rows[n-1])
	}
	return rows
}

// look reports whether the key has w's word, and whether it has a word that w drops.
func (f lineWords) look(s *sheet, t target, w Wish) (hasWord, hasDropped bool) {
	values := f.d.wordRows(s, t, w)
	for _, i := range f.rowsFor(s, t, w) {
		words := values[i].words
		hasWord = hasWord || find(words, w.Word) >= 0
		hasDropped = hasDropped || slices.ContainsFunc(words, func(s span) bool { return w.Drops(s.word) })
	}
	return hasWord, hasDropped
}

func (f lineWords) holds(s *sheet, t target, w Wish) bool {
	hasWord, hasDropped := f.look(s, t, w)
	return hasWord != w.Absent && !hasDropped && f.checkRows(s, t, w) == nil
}

// checkRows returns an error if golem cannot be sure of the words in a row of the key.
func (f lineWords) checkRows(s *sheet, t target, w Wish) error {
	for i, v := range f.d.wordRows(s, t, w) {
		if v != nil && v.sign == "-" {
			return at(s.text, s.rows[i].val, "this list names what ssh leaves out of its default; declare the whole value")
		}
	}
	return f.d.checkUnambiguous(s, t)
}

// Holds implements Format.
func (f lineWords) Holds(text []byte, w Wish) bool {
	s, t, err := f.d.open(text, w)
	return err == nil && f.holds(s, t, w)
}

// Put implements Format.
func (f lineWords) Put(text []byte, w Wish) ([]byte, json.RawMessage, error) {
	s, t, err := f.d.open(text, w)
	switch {
	case err != nil:
		return nil, nil, err
	case f.holds(s, t, w):
		return text, nil, nil
	case len(f.rowsFor(s, t, w)) == 0:
		return f.addRow(s, t, w)
	}
	if err := f.checkRows(s, t, w); err != nil {
		return nil, nil, err
	}
	if err := oneEncoding(text, w.Word); err != nil {
		return nil, nil, err
	}
	m, err := f.change(s, t, w)
	if err != nil {
		return nil, nil, err
	}
	out := m.seal(text)
	if err := f.d.audit(s, out, t, m.mark, func(after *sheet) bool { return f.holds(after, t, w) }); err != nil {
		return nil, nil, err
	}
	shortensRestriction := w.Absent && isAmong(t.key, f.d.grammarOf(s, w).restricts)
	if shortensRestriction && f.hasWords(text, w) && !f.hasWords(out, w) {
		return nil, nil, at(text, m.Ops[0].At, "this is the last word of %s, and without one nothing is restricted; add another word first", t.key)
	}
	return out, encode(m), nil
}

// hasWords reports whether the program reads any word at w's key.
func (f lineWords) hasWords(text []byte, w Wish) bool {
	s, t, err := f.d.open(text, w)
	if err != nil {
		return false
	}
	values := f.d.wordRows(s, t, w)
	return slices.ContainsFunc(f.d.effective(s, t, w, f.d.matches(s, t)), func(i int) bool { return len(values[i].words) > 0 })
}

// addRow adds a row for w's word.
func (f lineWords) addRow(s *sheet, t target, w Wish) ([]byte, json.RawMessage, error) {
	g := f.d.grammarOf(s, w)
	line := whole(w, w.sign+g.inList(t.key, w.Word))
	line.Member = len(f.d.matches(s, t)) > 0
	if !w.extendsVariable() {
		return f.d.Put(s.text, line)
	}
	line.raw = `"$` + t.key + cmp.Or(w.Separator, g.marksOf(t.key), " ") + shellEscaper.Replace(w.Word) + `"`
	m, out, err := f.d.change(s, t, line)
	if err != nil {
		return nil, nil, err
	}
	if err := f.d.audit(s, out, t, m, func(after *sheet) bool { return f.holds(after, t, w) }); err != nil {
		return nil, nil, err
	}
	return out, encode(m), nil
}

// change returns the ops that make the key's rows satisfy w, from the last row up.
func (f lineWords) change(s *sheet, t target, w Wish) (lineWordsMark, error) {
	rows, values := f.rowsFor(s, t, w), f.d.wordRows(s, t, w)
	m := lineWordsMark{mark: mark{Did: doSet, Block: s.blocks[s.rows[rows[0]].block].name, Key: t.key, Dialect: s.dialect}}
	hasWord, hasDropped := f.look(s, t, w)
	m.Words.isPlaced = hasWord
	home := homeOfWord(values, rows, w)
	g := f.d.grammarOf(s, w)
	var gone []int
	for _, i := range slices.Backward(rows) {
		r, v := s.rows[i], values[i]
		spelled, err := v.spell(f.d, s, w.Word)
		if err != nil && !w.Absent {
			return m, err
		}
		text := m.Words.drop(v.splitter, v.text, v.words, spelled, w)
		if !hasDropped && i == home {
			text = v.with(text, spelled, w)
		}
		if text == v.text {
			continue
		}
		isEmptied := len(v.split(text)) == 0 && !v.isInner
		lineNeedsWord := f.d == keyword || isAmong(t.key, g.adds)
		if isEmptied && lineNeedsWord {
			gone = slices.Insert(gone, 0, i)
			m.Ops = append(m.Ops, s.cutRow(t, gone, i))
			continue
		}
		raw, err := v.raw(f.d, s, r, text)
		if err != nil {
			return m, ofValue(placed(s.text, r.val, err))
		}
		o := f.d.rawOp(s, t, i, raw)
		o.Block = s.blocks[r.block].name
		m.Ops = append(m.Ops, o)
	}
	return m, nil
}

// homeOfWord returns the row that gets a new word: one with the word's old neighbour, or else the last.
func homeOfWord(values []*wordRow, rows []int, w Wish) int {
	for _, i := range rows {
		if slices.ContainsFunc(values[i].words, w.isNeighbour) {
			return i
		}
	}
	return rows[len(rows)-1]
}

// Peel implements Format. A row that is as golem left it gets its old bytes. In any other, only the word is undone.
func (f lineWords) Peel(text []byte, w Wish, receipt json.RawMessage) []byte {
	var m lineWordsMark
	if json.Unmarshal(receipt, &m) != nil || len(m.Ops) == 0 {
		return text
	}
	if sum(text) == m.Sum {
		return m.back(text)
	}
	s, t, err := f.d.open(text, w)
	if err != nil {
		return text
	}
	if w.Absent && !f.holds(s, t, w) {
		return text // somebody has put the word back
	}
	exact := Wish{Steps: w.Steps, Dialect: w.Dialect, Member: true, anySection: w.anySection} // a member is found only by its value
	isAsLeft := func(o op) bool { return o.Do == doCut || f.d.ours(s, t.in(o.Block), exact, o) >= 0 }
	if !slices.ContainsFunc(m.Ops, func(o op) bool { return !isAsLeft(o) }) {
		return f.d.peelOps(text, exact, m.mark)
	}
	if len(f.d.matches(s, t)) == 0 { // somebody has removed the key
		return text
	}
	return m.Words.undo(f, text, w)
}
