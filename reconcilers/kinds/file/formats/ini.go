package formats

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// ini is the format of `[section]` and `key = value` lines, as in systemd units, git's configuration, php.ini and
// desktop files. These agree on little else, so each has a dialect. If the dialect is unknown, ambiguous syntax is
// refused.
var ini = &lineFormat{
	aim:        aimINI,
	parse:      parseINI,
	sameBlock:  sameSection,
	sameKey:    sameName,
	spell:      spellINI,
	fits:       fitsINI,
	reads:      readsINI,
	isComplete: func(s *sheet, raw string) bool { return s.dialect.grammar().checkRaw(raw) == nil },
	pair:       pairINI,
	ahead:      aheadINI,
	voids:      func(s *sheet, raw string) bool { return s.dialect == systemdINI && raw == "" },
	head:       headOfINI,
	gap:        gapINI,
	bare:       func(s *sheet) bool { return s.dialect.grammar().bare },
}

// aimINI validates w's key, like "server.port", and splits it into the section and the name to edit.
func aimINI(w Wish) (target, error) {
	t := target{anySection: w.anySection, synonyms: !w.Legacy}
	if d, ok := dialectNamed(w.Dialect); ok {
		t.dialect = &d
	}
	steps := w.Steps
	hasEmptySection := len(steps) == 2 && steps[0].text() == ""
	if t.dialect != nil && t.dialect.grammar().noSections && !hasEmptySection {
		var names []string
		for _, step := range steps {
			names = append(names, step.text())
		}
		steps = []Step{{}, {Name: strings.Join(names, ".")}} // without sections, the dots belong to the name, as in net.ipv4.ip_forward
	}
	if len(steps) == 3 && (steps[1].Place || steps[1].Where != nil) {
		t.which = &steps[1]
		steps = []Step{steps[0], steps[2]}
	}
	if len(steps) != 2 {
		hint := `, like ["", "port"] or "server.port"`
		if len(steps) > 2 {
			hint = `, and a subsection is written as between the brackets: ["remote \"origin\"", "url"]`
		}
		return target{}, refuse("a key of this format is a section (\"\" before any) and a name%s; number of steps here: %d", hint, len(steps))
	}
	t.block, t.key = steps[0].text(), steps[1].text()
	if t.block == "" && t.dialect != nil && t.dialect.grammar().deeper {
		return t, refuse("%s refuses a file with a name before the first section", t.dialect.grammar().reader())
	}
	if strings.ContainsAny(t.block, "\r\n\x00") || strings.TrimSpace(t.block) != t.block || headEnd("["+t.block+"]") != len(t.block)+1 {
		return t, refuse("%s cannot stand between brackets as the name of a section", quote(t.block))
	}
	isName := t.key != "" && !strings.ContainsAny(t.key, "=\r\n\x00") && strings.TrimFunc(t.key, unicode.IsSpace) == t.key
	if !isName || has("[#;", t.key[0]) {
		return t, refuse("%s cannot stand as a name in front of an equals sign", quote(t.key))
	}
	if t.dialect != nil && *t.dialect == postgresINI && !postgresName().MatchString(t.key) {
		return t, refuse("%s is no name of a setting of PostgreSQL, like work_mem or auto_explain.log_analyze", quote(t.key))
	}
	if t.which != nil && t.which.Where != nil {
		if _, same := t.which.Where[t.key]; same {
			return t, refuse("%s is what the section is chosen by, and cannot be changed there", quote(t.key))
		}
	}
	return t, nil
}

// aheadINI returns the row of PHP-FPM's first include in a section, or -1. A key below it would belong to the last section of
// the included files.
func aheadINI(s *sheet, block int) int {
	if s.dialect != phpINI {
		return -1
	}
	return aheadKeyword(s, block)
}

// headOfINI formats a new section header. For openssl, it writes "[ name ]" if the last header has such spaces.
func headOfINI(s *sheet, name string) string {
	last := s.blocks[len(s.blocks)-1]
	if s.dialect == opensslINI && last.head >= 0 && bytes.HasPrefix(bytes.TrimLeft(s.text[s.rows[last.head].start:], " \t"), []byte("[ ")) {
		return "[ " + name + " ]"
	}
	return "[" + name + "]"
}

// headEnd returns the index of the unquoted bracket that closes a section header, or -1.
func headEnd(line string) int {
	quoted := false
	for i := 1; i < len(line); i++ {
		switch c := line[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case c == ']' && !quoted:
			return i
		}
	}
	return -1
}

// pairINI formats a new "key = value" line. It copies the indentation and the separator of the given row.
func pairINI(s *sheet, near *row, t target, raw string) string {
	g := s.dialect.grammar()
	indent, between := g.indent, g.sign
	if near != nil {
		if t.block != "" || s.blocks[near.block].name == "" {
			indent = string(s.text[near.start:near.keyStart])
		}
		between = s.sign(near, len(t.key))
		if near.val == near.valEnd && strings.HasSuffix(between, "=") && len(between) > 1 {
			between += " " // the neighbour has an empty value, and so no space after "="
		}
	}
	return strings.TrimRight(indent+t.key+between+raw, " \t")
}

// sign returns the separator, like " = ", for a new key of the given length. It copies the given row's separator.
// If that row pads its "=" to a column, the new "=" gets the same column.
func (s *sheet) sign(near *row, key int) string {
	between := string(s.text[near.keyEnd:near.val])
	if i := strings.IndexAny(between, "=:"); i > 1 && strings.Trim(between[:i], " ") == "" {
		between = strings.Repeat(" ", max(1, near.keyEnd-near.keyStart+i-key)) + between[i:]
	}
	return between
}

// gapINI reports whether a new section gets a blank line above it. It imitates the file's last section, unless that
// section begins the file.
func gapINI(s *sheet) bool {
	for k := len(s.blocks) - 1; k > 0; k-- {
		if i := s.skipUp(s.blocks[k].head, commentRow); i > 0 {
			return s.rows[i-1].kind == blankRow
		}
	}
	return s.dialect != gitINI
}

// sameSection reports whether two section names are equivalent. git ignores case, except in subsection names.
func sameSection(s *sheet, a, b string) bool {
	switch {
	case a == b:
		return true
	case s.dialect == gitINI:
		x, xSub, _ := strings.Cut(a, " ")
		y, ySub, _ := strings.Cut(b, " ")
		return strings.EqualFold(x, y) && xSub == ySub
	}
	return s.dialect.grammar().anyCase && sameName(s, a, b)
}

// sameName reports whether the file's program treats two keys as the same, like max_size and max-size in MySQL.
func sameName(s *sheet, a, b string) bool {
	if a == b {
		return true
	}
	switch s.dialect {
	case gitINI, wireguardINI, pythonINI, fail2banINI, supervisorINI, postgresINI:
		return strings.EqualFold(a, b)
	case sambaINI:
		return sameSambaName(s.aim, a, b)
	case mysqlINI:
		return strings.ReplaceAll(a, "_", "-") == strings.ReplaceAll(b, "_", "-")
	case sysctlINI:
		return strings.ReplaceAll(strings.TrimPrefix(a, "-"), "/", ".") == strings.ReplaceAll(strings.TrimPrefix(b, "-"), "/", ".")
	}
	return false
}

// plainText converts a scalar to text, using the dialect's words for true and false.
func (g *Grammar) plainText(value any) (string, error) {
	words := g.truths()
	return scalar(value, words[0], words[1])
}

// truths returns the dialect's boolean words, alternating between true and false.
func (g *Grammar) truths() []string { return strings.Fields(cmp.Or(g.yes, "true false")) }

// spellINI encodes a value with the quotes and escapes that the file's program expects.
func spellINI(s *sheet, value any, old string) (string, error) {
	g := s.dialect.grammar()
	if lines, ok := g.linesOf(s.aim.key, value); ok {
		return strings.Join(lines, ending(s.text, 0)+spaces(len(s.aim.key+g.sign))), nil
	}
	text, err := g.plainText(value)
	if err != nil || s.refers(text) {
		return text, err
	}
	return g.spell(text, old)
}

// fitsINI returns an error if w's value cannot be written in its INI dialect.
func fitsINI(w Wish) error {
	d, known := dialectNamed(w.Dialect)
	mayBeBare := !known || d.grammar().bare
	if w.Value == nil && !w.Member && mayBeBare {
		return nil
	}
	if w.Member && known && d.grammar().deeper {
		return refuse("a name stands once in a section of this format, and its value has no members; write word")
	}
	if _, ok := d.grammar().linesOf(w.lastName(), w.Value); ok {
		return nil
	}
	text, err := d.grammar().plainText(w.Value)
	if err == nil && known {
		_, err = d.grammar().spell(text, "")
	}
	return err
}

// readsINI reports whether raw decodes to value. Differences in quoting do not matter.
func readsINI(s *sheet, raw string, value any) bool {
	g := s.dialect.grammar()
	if lines, ok := g.linesOf(s.aim.key, value); ok {
		p := splitter{marks: []string{"\n"}, comments: g.comments, behind: g.behind}
		return slices.EqualFunc(p.split(raw), lines, func(s span, line string) bool { return raw[s.from:s.to] == line })
	}
	want, err := g.plainText(value)
	if err != nil {
		return false
	}
	if s.refers(want) {
		return raw == want
	}
	if is, truth := value.(bool); truth {
		if i := slices.Index(g.truths(), strings.ToLower(raw)); i >= 0 {
			return is == (i%2 == 0)
		}
	}
	got, ok := g.read(raw)
	if ok && got == want {
		return true
	}
	variable := !ok && s.dialect == phpINI && strings.Contains(raw, "$")
	isVerbatim := g.asIs && g.wrapped(raw) && g.checkRaw(raw) == nil
	if raw == want && (variable || isVerbatim) {
		return true
	}
	spelled, err := g.spell(want, raw)
	meant, fine := g.read(spelled)
	return err == nil && ok && fine && got == meant
}

// wrapped reports whether raw is a single double-quoted string.
func (g *Grammar) wrapped(raw string) bool {
	return len(raw) > 1 && raw[0] == '"' && strings.IndexByte(raw[1:], '"') == len(raw)-2
}

// text returns a key component as a name. A list index becomes its digits, for formats without lists.
func (s Step) text() string {
	if s.Place {
		return strconv.Itoa(s.Index)
	}
	return s.Name
}
