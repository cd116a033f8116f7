package formats

import (
	"slices"
	"strings"
)

// systemd's Environment is a list of variables, and a variable's value may have words of its own, as in
// Environment="JAVA_OPTS=-Xms1g -Xmx2g".

var assignment = lazyRegexp(`^["']?[A-Za-z_]\w*=`)

// isInnerWord reports whether w's word can only be meant for the value of one of the key's variables.
func isInnerWord(g *Grammar, key string, w Wish) bool {
	holdsVariables := g == systemdINI.grammar() && key == "Environment"
	return holdsVariables && w.Separator == "" && !assignment().MatchString(w.Word)
}

// inner narrows a row to the value of the first variable that has w's word, a word that w drops, or the word's old neighbour.
// It returns the row unchanged if there is no such variable.
func (v wordRow) inner(raw string, w Wish) wordRow {
	isMeant := func(s span) bool {
		return s.word == w.Word || w.Drops(s.word) || w.isNeighbour(s)
	}
	for _, variable := range v.split(raw) {
		from, to := variable.from+len(assignment().FindString(raw[variable.from:variable.to])), variable.to
		if from == variable.from || from == to {
			continue
		}
		if last := raw[to-1]; has(`"'`, last) && to-1 > from {
			to--
			from += len(raw[from:to]) - len(strings.TrimPrefix(raw[from:to], string(last))) // as in NAME="a b"
		}
		if slices.ContainsFunc(v.split(raw[from:to]), isMeant) {
			v.open, v.text, v.close, v.isDecoded, v.isInner = raw[:from], raw[from:to], raw[to:], false, true
			break
		}
	}
	return v
}
