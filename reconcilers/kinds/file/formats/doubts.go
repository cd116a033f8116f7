package formats

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/internal/hcltext"
)

// doubtOf returns why the file's program may not read an edit as w means it, or nil. text and out are the texts before and
// after the edit.
func (e Editor) doubtOf(text, out []byte, w Wish) *Doubt {
	if e.lines == nil {
		if w.Word == "" {
			return nil
		}
		f := wordFormat{e.format, e.name}
		was, _, _ := f.at(text, w) // the edit has read both
		now, _, _ := f.at(out, w)
		return wordDoubt(splitterFor(was, w, ""), was, now, w)
	}
	if !mayBeInDoubt(e.lines, w) {
		return nil
	}
	s, t, err := e.lines.open(text, w)
	if err != nil {
		return nil
	}
	for _, check := range []func(s *sheet, t target, out []byte, w Wish) *Doubt{
		e.lines.formatDoubt, e.lines.sectionDoubt, e.lines.caseDoubt,
		e.lines.defaultDoubt, e.lines.placeDoubt, e.lines.twinDoubt, e.lines.partDoubt, e.lines.valueDoubt,
	} {
		if doubt := check(s, t, out, w); doubt != nil {
			return doubt
		}
	}
	return nil
}

// mayBeInDoubt spares most entries of known programs a second reading of their text.
func mayBeInDoubt(d *lineFormat, w Wish) bool {
	isUnknownINI := d == ini && (w.Dialect == "" || len(w.Steps) == 3)
	hasUnfitValues := w.Dialect == pamEnv.grammar().Name || w.Dialect == postfixINI.grammar().Name
	isPart := w.Word != "" || w.Member
	return isUnknownINI || isPart || hasUnfitValues
}

// formatDoubt doubts that a file is INI if only its name, *.cfg, says so.
func (d *lineFormat) formatDoubt(s *sheet, t target, _ []byte, w Wish) *Doubt {
	isGuessed := d == ini && !w.HasFormat && w.Dialect == ""
	if !isGuessed || path.Ext(w.File) != ".cfg" {
		return nil
	}
	if IsNamed(w.File, ShellFragments) {
		return &Doubt{Argument: "key", What: "a shell reads this file, and its variables have no section", Cures: []string{"key = " + hcltext.Quote(t.key)}}
	}
	pairs, others := 0, 0
	for _, r := range s.rows {
		switch {
		case r.kind == pairRow && (r.bare || strings.Contains(r.key, " ")):
			others++
		case r.kind == pairRow:
			pairs++
		}
	}
	if len(s.blocks) > 1 || (others <= pairs && !IsNamed(w.File, "haproxy.cfg", "grub.cfg")) {
		return nil
	}
	return &Doubt{
		Argument: "path", What: "the file does not look like INI; a line or a region can edit any text",
		Cures: []string{`format = "ini" # if it is INI all the same`},
	}
}

// sectionDoubt doubts a key whose fields match several sections.
func (d *lineFormat) sectionDoubt(s *sheet, t target, _ []byte, _ Wish) *Doubt {
	if t.which == nil || t.which.Where == nil {
		return nil
	}
	var lines, cures []string
	place := 0
	for b := 1; b < len(s.blocks); b++ {
		if d.chosen(s, b, t) {
			lines = append(lines, fmt.Sprint(placeOf(s.text, s.rows[s.blocks[b].head].start, "").Line))
			cures = append(cures, fmt.Sprintf("key = [%s, %d, %s]", hcltext.Quote(t.block), place, hcltext.Quote(t.key)))
		}
		if d.sameBlock(s, s.blocks[b].name, t.block) {
			place++
		}
	}
	if len(cures) < 2 {
		return nil
	}
	return &Doubt{Argument: "key", What: "the sections in lines " + strings.Join(lines, " and ") + " all match", Cures: cures}
}

// caseDoubt doubts a key or a section that an unknown program's INI text has in another letter case.
func (d *lineFormat) caseDoubt(s *sheet, t target, _ []byte, w Wish) *Doubt {
	isUnknown := d == ini && s.dialect == plainINI && w.Dialect == ""
	setsExactKey := !w.Absent && len(d.matches(s, t)) > 0
	if !isUnknown || t.which != nil || setsExactKey {
		return nil
	}
	doubtAt := func(offset int, section, key string) *Doubt {
		what := fmt.Sprintf("line %d has this key or its section in another letter case", placeOf(s.text, offset, "").Line)
		doubt := keyDoubt(what, []string{section, key})
		doubt.Cures = append(doubt.Cures, `dialect = "plain" # if its program tells them apart`)
		return doubt
	}
	for _, r := range s.rows {
		section := s.blocks[r.block].name
		isTwin := strings.EqualFold(section, t.block) && strings.EqualFold(r.key, t.key)
		isSame := section == t.block && r.key == t.key
		if r.kind == pairRow && isTwin && !isSame {
			return doubtAt(r.keyStart, section, r.key)
		}
	}
	i := slices.IndexFunc(s.blocks, func(b block) bool { return strings.EqualFold(b.name, t.block) })
	if i < 0 || w.Absent || d.home(s, t, nil) >= 0 {
		return nil
	}
	return doubtAt(s.rows[s.blocks[i].head].start, s.blocks[i].name, t.key)
}

// partDoubt doubts the edit of a word or a member.
func (d *lineFormat) partDoubt(s *sheet, t target, out []byte, w Wish) *Doubt {
	found := d.matches(s, t)
	if len(found) == 0 || (w.Word == "" && !w.Member) {
		return nil
	}
	after, err := d.read(out, t)
	if err != nil {
		return nil
	}
	left := d.matches(after, t)
	if w.Member {
		return d.memberDoubt(after, t, left, w)
	}
	oldValues, newValues := d.wordRows(s, t, w), d.wordRows(after, t, w)
	for k, i := range left {
		was, now := newValues[i], newValues[i]
		if len(left) == len(found) {
			was = oldValues[found[k]]
		}
		if doubt := wordDoubt(was.splitter, was.text, now.text, w); doubt != nil {
			return doubt
		}
	}
	return nil
}

// memberDoubt takes the key's rows after the edit of a member, which is a whole line. It doubts a line that overrides the
// others, and the absence of a member that stays as a word of a line.
func (d *lineFormat) memberDoubt(s *sheet, t target, rows []int, w Wish) *Doubt {
	g := d.grammarOf(s, w)
	member, err := g.plainText(w.Value)
	if err != nil {
		return nil
	}
	doubt := &Doubt{Argument: "member", Where: "in place of member", Cures: []string{"word = " + hcltext.Quote(member)}}
	if !w.Absent {
		if len(rows) < 2 || !g.overrides || isAmong(t.key, g.adds+" "+g.repeats) {
			return nil
		}
		doubt.What = "a member is a line of its own, and " + g.reader() + " reads only one line of this key"
		if strings.ContainsAny(member, whiteSpace) {
			doubt.Cures = nil
		}
		doubt.Cures = append(doubt.Cures, "value = "+hcltext.Quote(member)+" # to replace the old value")
		return doubt
	}
	if len(rows) == 0 && isAmong(t.key, g.restricts) {
		doubt.What, doubt.Cures = "this is the last line of "+t.key+", and without one nothing is restricted", []string{"# nothing, to remove the key"}
		return doubt
	}
	for _, i := range rows {
		v := d.wordRowOf(s, s.rows[i], Wish{Dialect: w.Dialect, Word: member})
		place := find(v.words, member)
		if place < 0 || strings.ContainsAny(member, whiteSpace) {
			continue
		}
		doubt.What = "a member is a whole line, and this one stays as a word of another line"
		// The other words may be options of the first, as in chrony's "server a iburst".
		mayHaveOptions := (d == keyword && w.Dialect == "") || g.needsOwnLine(t.key, member)
		if place == 0 && mayHaveOptions {
			doubt.Cures = []string{"member = " + hcltext.Quote(s.raw(s.rows[i])) + " # to remove that line"}
		}
		return doubt
	}
	return nil
}

// valueDoubt doubts a value that the file's program would cut short, or refuse.
func (d *lineFormat) valueDoubt(s *sheet, _ target, _ []byte, w Wish) *Doubt {
	text, isText := w.Value.(string)
	if w.Word != "" {
		text, isText = w.Word, true
	}
	switch isUnknownINI := d == ini && s.dialect == plainINI && w.Dialect == ""; {
	case !isText || w.Absent:
	case s.dialect == pamEnv && !fitsPAM(text):
		return &Doubt{
			Argument: "value", What: `pam_env reads this file at a login, and takes no value with "#" or a line break, however it is quoted`,
			Cures: []string{`dialect = "shell" # if no login needs this variable`},
		}
	case s.dialect == postfixINI && hasStrayDollar(text):
		return &Doubt{
			Argument: "value", What: `Postfix stops at a "$" that begins no parameter's name`,
			Cures: []string{`value = "…$$…" # two for each dollar sign`},
		}
	case isUnknownINI && !plainINI.grammar().wrapped(text) && s.lacksMarkOf(text):
		return &Doubt{
			Argument: "value", What: `some programs end a value at "#" or ";", and golem does not know the program of this file`,
			Cures: []string{`dialect = "plain" # it reads the whole line`, `dialect = "go-ini" # it is written in Go`},
		}
	}
	return nil
}

// lacksMarkOf reports whether text has a comment character that no unquoted value of the sheet has.
func (s *sheet) lacksMarkOf(text string) bool {
	return slices.ContainsFunc([]string{"#", ";"}, func(mark string) bool {
		return strings.Contains(text, mark) && !slices.ContainsFunc(s.rows, func(r row) bool {
			return r.kind == pairRow && strings.Contains(s.raw(r), mark) && !has("\"'`", s.text[r.val])
		})
	})
}
