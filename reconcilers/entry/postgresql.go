package entry

import (
	"strconv"
	"strings"
)

// The values of postgresql.conf, as the server's guc-file.l has them.
var (
	postgresQuoted = lazyRegexp(`^'([^'\\\n]|\\.|'')*'$`)
	postgresEscape = lazyRegexp(`''|\\[0-7]{1,3}|\\.`)
	// postgresSimple is a number with its unit, or one word. golem quotes all other values.
	postgresSimple = lazyRegexp(`^([+-]?(\d+|0x[0-9a-fA-F]+)[a-zA-Z]*|[+-]?\d*\.\d+([eE][+-]?\d+)?|[A-Za-z_]\w*)$`)
	// postgresBare needs no quotes either, unless it is a postgresQualified name, which is a syntax error there.
	postgresBare      = lazyRegexp(`^[A-Za-z_][\w.:/-]*$`)
	postgresQualified = lazyRegexp(`^[A-Za-z_]\w*\.[A-Za-z_]\w*$`)
	postgresName      = lazyRegexp(`^[A-Za-z_]\w*(\.[A-Za-z_]\w*)?$`)
)

// readPostgres implements Grammar.read for PostgreSQL.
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

// spellPostgres implements Grammar.spell for PostgreSQL. A text in single quotes keeps them as its spelling, because scrolls for
// golem 1.0.0 had to write them.
func spellPostgres(text, old string) (string, error) {
	staysBare := postgresSimple().MatchString(text) && !strings.HasPrefix(old, "'")
	if !staysBare && !postgresQuoted().MatchString(text) {
		text = "'" + strings.ReplaceAll(postgresINI.grammar().inside.spell(text, ""), "'", "''") + "'"
	}
	return onOneLine(text)
}

// postgresSign returns the place of the equals sign after a line's name, or of the blank that PostgreSQL takes for one; -1 for none.
func postgresSign(line string) int {
	end := strings.IndexAny(line, " \t=")
	if rest := strings.TrimLeft(line[max(end, 0):], " \t"); strings.HasPrefix(rest, "=") {
		return len(line) - len(rest)
	}
	return end
}
