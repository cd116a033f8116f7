package formats

import (
	"strconv"
	"strings"
)

// The syntax of values in postgresql.conf, from PostgreSQL's lexer guc-file.l.
var (
	postgresQuoted = lazyRegexp(`^'([^'\\\n]|\\.|'')*'$`)
	postgresEscape = lazyRegexp(`''|\\[0-7]{1,3}|\\.`)
	// postgresSimple is a number with its unit, or one word. golem quotes all other values.
	postgresSimple = lazyRegexp(`^([+-]?(\d+|0x[0-9a-fA-F]+)[a-zA-Z]*|[+-]?\d*\.\d+([eE][+-]?\d+)?|[A-Za-z_]\w*)$`)
	// postgresBare matches further values that need no quotes. The exception is a value like a.b (postgresQualified),
	// which PostgreSQL rejects unless it is quoted.
	postgresBare      = lazyRegexp(`^[A-Za-z_][\w.:/-]*$`)
	postgresQualified = lazyRegexp(`^[A-Za-z_]\w*\.[A-Za-z_]\w*$`)
	postgresName      = lazyRegexp(`^[A-Za-z_]\w*(\.[A-Za-z_]\w*)?$`)
)

// readPostgres decodes a value of postgresql.conf. It returns false if PostgreSQL would reject the syntax.
func readPostgres(raw string) (string, bool) {
	if !postgresQuoted().MatchString(raw) {
		return raw, postgresSimple().MatchString(raw) || (postgresBare().MatchString(raw) && !postgresQualified().MatchString(raw))
	}
	return postgresEscape().ReplaceAllStringFunc(raw[1:len(raw)-1], func(escape string) string {
		if octal, err := strconv.ParseUint(escape[1:], 8, 16); err == nil {
			return string([]byte{byte(octal)})
		}
		if meant, known := postgresINI.grammar().inside.of(escape[1]); known {
			return string(meant)
		}
		return escape[1:]
	}), true
}

// spellPostgres quotes a value for postgresql.conf as needed. A text that is already in single quotes is written
// unchanged, because scrolls for golem 1.0.0 had to include the quotes.
func spellPostgres(text, old string) (string, error) {
	staysBare := postgresSimple().MatchString(text) && !strings.HasPrefix(old, "'")
	if !staysBare && !postgresQuoted().MatchString(text) {
		text = "'" + strings.ReplaceAll(postgresINI.grammar().inside.spell(text, ""), "'", "''") + "'"
	}
	return onOneLine(text)
}

// postgresSign returns the index of the separator after a setting's name, or -1. PostgreSQL accepts "=" or just white space.
func postgresSign(line string) int {
	end := strings.IndexAny(line, " \t=")
	if rest := strings.TrimLeft(line[max(end, 0):], " \t"); strings.HasPrefix(rest, "=") {
		return len(line) - len(rest)
	}
	return end
}
