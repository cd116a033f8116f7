package formats

import (
	"strings"
	"unicode/utf8"
)

// env is the format of KEY=VALUE lines, with or without `export`. The last assignment wins. Values are quoted so that a
// POSIX shell and systemd's EnvironmentFile agree on them, or for docker compose in that dialect.
var env = &lineFormat{
	aim:       aimEnv,
	parse:     parseEnv,
	sameBlock: func(_ *sheet, a, b string) bool { return a == b },
	sameKey:   func(_ *sheet, a, b string) bool { return a == b },
	spell:     spellEnv,
	fits: func(w Wish) error {
		d, _ := dialectNamed(w.Dialect)
		_, err := spellEnv(&sheet{dialect: d}, w.Value, "")
		return err
	},
	reads: readsEnv,
	pair:  pairEnv,
	ahead: func(*sheet, int) int { return -1 },
	gap:   func(*sheet) bool { return false },
	lone:  "a variable holds one text and has no members",
}

// aimEnv checks that w's key is a valid variable name, and returns it as the target of the edit.
func aimEnv(w Wish) (target, error) {
	if len(w.Steps) != 1 {
		return target{}, refuse("a key of this format is one variable's name, not %d steps", len(w.Steps))
	}
	t := target{key: w.Steps[0].text()}
	if d, ok := dialectNamed(w.Dialect); ok {
		t.dialect = &d
	}
	if nameEnd([]byte(t.key), 0) != len(t.key) || t.key == "" {
		return t, refuse("%s is no variable's name: letters, digits and underscores, and no digit first", quote(t.key))
	}
	return t, nil
}

// nameEnd returns the end of the variable name that starts at the given offset.
func nameEnd(text []byte, from int) int {
	i := from
	for ; i < len(text); i++ {
		c := text[i]
		isLetter := 'a' <= c|0x20 && c|0x20 <= 'z'
		isInnerDigit := i > from && '0' <= c && c <= '9'
		if c != '_' && !isLetter && !isInnerDigit {
			break
		}
	}
	return i
}

// shellEscaper escapes a text for a shell's double quotes.
var shellEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "`", "\\`", `$`, `\$`)

// spellEnv quotes a variable's value as needed, and keeps the old value's quotes if possible. For docker compose, it
// prefers a quoting that a shell and systemd also read correctly.
func spellEnv(s *sheet, value any, old string) (string, error) {
	text, err := scalar(value, "true", "false")
	if err != nil {
		return "", err
	}
	if !utf8.ValidString(text) {
		return "", refuse("a variable's value has to be UTF-8 text: systemd would not read it")
	}
	for _, c := range text {
		if isControl(c) && c != '\n' {
			return "", refuse("a variable's value cannot hold the control character %q: systemd would not read it", c)
		}
	}
	var was byte
	if old != "" {
		was = old[0]
	}
	single := "'" + text + "'"
	double := `"` + shellEscaper.Replace(text) + `"`
	ways := []string{double, single}
	plain := isPlain(text)
	singleSavesEscapes := !plain && was != '"' && strings.ContainsAny(text, "$`\"\\")
	switch {
	case (was == '\'' || singleSavesEscapes) && !strings.Contains(text, "'"):
		ways = []string{single, double}
	case plain && was != '"':
		return text, nil
	}
	if s != nil && s.dialect == pamEnv {
		return spellPAM(text, ways), nil
	}
	if s == nil || s.dialect != composeEnv {
		return ways[0], nil
	}
	ways = append(ways, strings.ReplaceAll(double, "\\`", "`"))
	for _, raw := range ways {
		if got, ok := readCompose(raw); ok && got == text {
			return raw, nil
		}
	}
	return "", refuse("docker compose would read another value than this one, however it is written")
}

// isPlain reports whether text is safe without quotes for all readers of env files.
func isPlain(text string) bool {
	return strings.Trim(text, alphanumeric+"_./:@%+,-=") == ""
}

// readsEnv reports whether raw, the text after "=", decodes to value.
func readsEnv(s *sheet, raw string, value any) bool {
	want, err := scalar(value, "true", "false")
	if err != nil {
		return false
	}
	got, ok := s.dialect.readVariable(raw)
	return ok && got == want
}

// readEnv decodes a raw value. It returns false unless a shell and systemd would read the same literal text.
func readEnv(raw string) (string, bool) {
	if isPlain(raw) {
		return raw, true
	}
	if len(raw) < 2 || raw[0] != raw[len(raw)-1] {
		return "", false
	}
	in := raw[1 : len(raw)-1]
	switch raw[0] {
	case '\'':
		return in, !strings.Contains(in, "'")
	case '"':
		return readDouble(in)
	}
	return "", false
}

// readDouble decodes the content of a double-quoted shell string. It returns false for expansions and unknown escapes.
func readDouble(in string) (string, bool) {
	if !strings.ContainsAny(in, "\"$`\\") {
		return in, true
	}
	var out strings.Builder
	for i := 0; i < len(in); i++ {
		switch in[i] {
		case '"', '$', '`':
			return "", false
		case '\\':
			if i++; i == len(in) || strings.IndexByte("\\\"$`", in[i]) < 0 {
				return "", false
			}
		}
		out.WriteByte(in[i])
	}
	return out.String(), true
}

// readCompose decodes a raw value as docker compose does. It returns false if the value refers to a variable, which
// compose expands everywhere except in single quotes.
func readCompose(raw string) (string, bool) {
	quote := byte(0)
	if len(raw) > 1 && has(`"'`, raw[0]) {
		if raw[len(raw)-1] != raw[0] {
			return "", false
		}
		quote, raw = raw[0], raw[1:len(raw)-1]
	}
	var out strings.Builder
	for i := 0; i < len(raw); i++ {
		c := raw[i]
		switch {
		case c == '\\' && quote != 0:
			if i++; i == len(raw) {
				return "", false // the quote does not close
			}
			at := strings.IndexByte(`abfnrtv$\`, raw[i])
			switch {
			case raw[i] == quote:
				out.WriteByte(quote)
			case quote == '\'' || at < 0:
				out.WriteString(raw[i-1 : i+1])
			default:
				out.WriteByte("\a\b\f\n\r\t\v$\\"[at])
			}
		case c == quote && quote != 0:
			return "", false
		case c == '$' && quote != '\'':
			if i++; i == len(raw) || raw[i] != '$' {
				return "", false
			}
			out.WriteByte(c)
		default:
			out.WriteByte(c)
		}
	}
	return out.String(), true
}

// pairEnv formats a new KEY=VALUE line. It starts with "export" if all other assignments do.
func pairEnv(s *sheet, near *row, t target, raw string) string {
	export := near != nil
	for _, r := range s.rows {
		if r.kind == pairRow && !strings.HasPrefix(string(s.text[r.start:r.keyStart]), "export") {
			export = false
		}
	}
	if export {
		return "export " + t.key + "=" + raw
	}
	return t.key + "=" + raw
}
