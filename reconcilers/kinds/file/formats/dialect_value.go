package formats

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
)

// commentAt returns the offset of a value's trailing comment, or len(value) if there is none. The second result is false
// if a quote is left open. The boolean argument is true if white space precedes the value on its line.
func (g *Grammar) commentAt(value string, blank bool) (end int, closed bool) {
	if g == goINI.grammar() {
		return goINIEnd(value)
	}
	var in byte
	for i := 0; i < len(value); i++ {
		c := value[i]
		isEscape := c == '\\' && g.escapesIn(in).other != noEscapes
		afterBlank := blank
		if i > 0 {
			afterBlank = isBlank(value[i-1])
		}
		switch {
		case isEscape && (in != 0 || g.outside.other != keepOthers):
			i++
		case in != 0:
			if c == in {
				in = 0
			}
		case has(g.quotes, c):
			in = c
		case has(g.behind, c) && (!g.spaced || afterBlank):
			return i, true
		}
	}
	return len(value), in == 0
}

func has(set string, c byte) bool { return strings.IndexByte(set, c) >= 0 }

func isBlank(c byte) bool { return c == ' ' || c == '\t' }

// isQuoted reports whether raw starts and ends with the same quote character of the dialect.
func (g *Grammar) isQuoted(raw string) bool {
	return len(raw) > 1 && raw[0] == raw[len(raw)-1] && has(g.quotes, raw[0])
}

// escapesIn returns the escape rules inside the given quote character, or outside quotes if it is 0.
func (g *Grammar) escapesIn(quote byte) escapes {
	switch {
	case quote == 0:
		return g.outside
	case has(g.literal, quote):
		return escapes{}
	}
	return g.inside
}

// read decodes a raw value as the dialect's program would. It returns false if the program would reject the value, or
// expand it instead of taking it literally.
func (g *Grammar) read(raw string) (string, bool) {
	if g == postgresINI.grammar() {
		return readPostgres(raw)
	}
	if g == goINI.grammar() {
		return readGoINI(raw)
	}
	if g == postfixINI.grammar() {
		return readPostfix(raw), true
	}
	if g.joins && strings.Contains(raw, "\n") {
		if g == systemdINI.grammar() {
			raw = joinLines(raw)
		} else {
			raw = strings.NewReplacer("\\\r\n", "", "\\\n", "").Replace(raw)
		}
	}
	if g.squeezes {
		return squeezed(raw), true
	}
	if g.whole && g.isQuoted(raw) {
		in := raw[1 : len(raw)-1]
		if g == phpINI.grammar() && raw[0] == '"' && strings.Contains(strings.ReplaceAll(in, `\$`, ""), "${") {
			return "", false // PHP would expand an environment variable
		}
		return g.unescaped(in, raw[0])
	}
	if g == phpINI.grammar() {
		if constant, is := phpConstant(raw); is {
			return constant, true
		}
		if strings.HasSuffix(raw, "$") || strings.Contains(raw, "${") {
			return "", false
		}
	}
	return g.unescaped(raw, 0)
}

// unescaped decodes the escapes and quotes in a raw value. The second argument is the quote that enclosed the value, or 0.
func (g *Grammar) unescaped(raw string, in byte) (string, bool) {
	var out strings.Builder
	whole := in
	for i := 0; i < len(raw); i++ {
		c := raw[i]
		switch how := g.escapesIn(in); {
		case c == '\\' && how.other != noEscapes:
			if i++; i == len(raw) {
				out.WriteByte(c)
				return out.String(), how.other == keepOthers && g != desktopINI.grammar()
			}
			meant, known := how.of(raw[i])
			if !known && how.other == refuseOther {
				return "", false
			}
			if !known && how.other == keepOthers {
				out.WriteByte(c)
			}
			out.WriteByte(meant)
		case in != 0 && c == in:
			if whole != 0 {
				return "", false
			}
			in = 0
		case in == 0 && !g.whole && has(g.quotes, c):
			in = c
		case in == 0 && has(g.expands, c):
			return "", false
		case in == 0 && c == '\t' && g == gitINI.grammar():
			out.WriteByte(' ')
		default:
			out.WriteByte(c)
		}
	}
	return out.String(), in == whole
}

// of returns the character that a backslash followed by c means, like a newline for 'n'. For an unknown escape, it
// returns c and false.
func (e escapes) of(c byte) (meant byte, known bool) {
	for i := 0; i+1 < len(e.pairs); i += 2 {
		if e.pairs[i] == c {
			return e.pairs[i+1], true
		}
	}
	return c, false
}

// squeezed collapses each run of spaces and tabs to its first character.
func squeezed(raw string) string {
	var out strings.Builder
	for i := 0; i < len(raw); i++ {
		if i == 0 || !has(" \t", raw[i]) || !has(" \t", raw[i-1]) {
			out.WriteByte(raw[i])
		}
	}
	return out.String()
}

// phpExpression matches the bitwise expressions that PHP evaluates, like "E_ALL & ~E_NOTICE".
var phpExpression = lazyRegexp(`^[~!( ]*([A-Z]+_[A-Z0-9_]+|[0-9]+)( *[|&^] *[~!( ]*([A-Z]+_[A-Z0-9_]+|[0-9]+)[) ]*)*$`)

// phpConstant evaluates an unquoted php.ini value that is a boolean, null or an expression like "E_ALL & ~E_NOTICE".
// An expression is only normalized, to a form that equals no ordinary string. For any other value, it returns false.
func phpConstant(raw string) (string, bool) {
	switch strings.ToLower(raw) {
	case "on", "yes", "true":
		return "1", true
	case "off", "no", "false", "none", "null":
		return "", true
	}
	return "\x00" + strings.ReplaceAll(raw, " ", ""), strings.ContainsAny(raw, "|&^~!(") && phpExpression().MatchString(raw)
}

// spell quotes and escapes text so that the dialect's program reads it back unchanged. It prefers the quotes of the old
// value.
func (g *Grammar) spell(text, old string) (string, error) {
	if g == postgresINI.grammar() {
		return spellPostgres(text, old)
	}
	if g == goINI.grammar() {
		return spellGoINI(text, old)
	}
	if _, err := onOneLine(text); err != nil && !has(g.outside.pairs+g.inside.pairs, '\n') {
		return "", err
	}
	if g.asIs && g.wrapped(text) && g.checkRaw(text) == nil {
		return text, nil
	}
	if _, is := phpConstant(text); is && g == phpINI.grammar() && !slices.Contains([]string{"none", "null"}, strings.ToLower(text)) {
		return text, nil
	}
	ways := g.spells
	if g.isQuoted(old) && has(g.quotes[:1], old[0]) {
		ways = old[:1] + ways
	}
	var why error
	for i := 0; i < len(ways); i++ {
		raw := text
		switch c := ways[i]; {
		case c == 't' && strings.ContainsAny(text, g.shy) && g.shy != "":
			continue
		case c == 'e':
			raw = g.outside.spell(text, g.quotes+g.behind+g.expands+" ")
		case c != 't':
			raw = string(c) + g.escapesIn(c).spell(text, string(c)) + string(c)
		}
		err := g.checkRaw(raw)
		if got, ok := g.read(raw); err == nil && ok && got == text {
			return raw, nil
		}
		why = cmp.Or(why, err)
	}
	return "", cmp.Or(why, refuse("%s would read another value than this one, however it is written", g.reader()))
}

func (g *Grammar) reader() string {
	if g == plainINI.grammar() {
		return "a program"
	}
	return g.Name
}

// spell escapes text with backslashes. special lists the characters that would otherwise have a meaning.
func (e escapes) spell(text, special string) string {
	if e.other == noEscapes {
		return text
	}
	var out strings.Builder
	for i := 0; i < len(text); i++ {
		c := text[i]
		k := -1
		for j := 1; j < len(e.pairs); j += 2 {
			if e.pairs[j] == c {
				k = j - 1
			}
		}
		ends := i == 0 || i == len(text)-1
		isLiteralDollar := c == '$' && !strings.HasPrefix(text[i+1:], "{")
		isLiteralQuote := has(`"'`, c) && !has(special, c)
		switch {
		case c == ' ' && !ends, k >= 0 && (isLiteralDollar || isLiteralQuote):
			out.WriteByte(c)
		case k >= 0:
			out.WriteString(`\` + e.pairs[k:k+1])
		case e.other == dropOthers && (c == '\\' || has(special, c)):
			out.WriteString(`\` + text[i:i+1])
		default:
			out.WriteByte(c)
		}
	}
	return out.String()
}

// checkRaw returns an error if raw would not be parsed as one complete value on one line.
func (g *Grammar) checkRaw(raw string) error {
	if _, err := onOneLine(raw); err != nil {
		return err
	}
	switch end, closed := g.commentAt(raw, true); {
	case strings.TrimSpace(raw) != raw:
		return refuse("a value of this format cannot begin or end with a blank")
	case end != len(raw) && g.quotes == "":
		return refuse("a part of the value would be read as a comment")
	case end != len(raw):
		return refuse("a part of the value would be read as a comment; write it in double quotes")
	case !closed:
		return refuse("a double quote in the value is not closed")
	case g.runsOn([]byte(raw)) && (g.joins || g == plainINI.grammar()):
		return refuse("a value of this format cannot end in a backslash: it would go on in the next line")
	}
	return nil
}

// joinLines joins the continuation lines of a value as systemd does: each trailing backslash becomes a space, and
// comment lines are skipped.
func joinLines(raw string) string {
	var out strings.Builder
	for i, line := range strings.Split(raw, "\n") {
		line = strings.TrimSuffix(line, "\r")
		if start := strings.TrimLeft(line, " \t"); i > 0 && start != "" && has("#;", start[0]) {
			continue
		}
		if runsOn([]byte(line)) {
			line = line[:len(line)-1] + " "
		}
		out.WriteString(line)
	}
	return out.String()
}

// runsOn reports whether a line continues on the next line: it ends in an unescaped backslash, or for Samba in any
// backslash.
func (g *Grammar) runsOn(line []byte) bool {
	if g == sambaINI.grammar() {
		return bytes.HasSuffix(line, []byte(`\`))
	}
	return runsOn(line)
}
