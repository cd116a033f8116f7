package formats

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

// An entry that golem 1 has applied keeps its text and its undo until the scroll changes it (Wish.Legacy).

// Misapplied returns why the file's program does not read an entry as it is meant, if golem 1 has applied it, or nil. applied
// and meant are the entry with the dialect of golem 1, and with today's. Each cure changes the glyph, so that golem applies it anew.
func (e Editor) Misapplied(text []byte, applied, meant Wish, receipt json.RawMessage) *Doubt {
	meant.Spelled = ""
	_, isTruth := meant.Value.(bool)
	hasOwnSpelling := meant.Word != "" || (e.lines != nil && isTruth)
	if !hasOwnSpelling && e.isReadAsMeant(text, applied, meant) {
		return nil
	}
	if !e.Holds(text, applied) {
		return nil // somebody has changed the key
	}
	original := e.Peel(text, applied, receipt)
	today, doubt, err := e.interpret(original, meant)
	if err != nil {
		return nil
	}
	separator := e.separatorIn(original, today)
	if word, isWord := today.Value.(string); isTruth && isWord && !today.isInverted {
		if doubt != nil || e.takesWrittenTruth(text, today, meant) {
			return nil
		}
		if applied.Value = word; reflect.DeepEqual(today.Steps, applied.Steps) && !e.Holds(text, applied) {
			return &Doubt{What: "the file has other words for true and false than golem has written", Cures: []string{"value = " + quote(word)}}
		}
	}
	if !meant.Absent && len(separator) == 1 {
		today.Separator = separator
	}
	if e.formatFor(today).Holds(text, today) {
		return e.certainDoubt(original, text, today)
	}
	misread := &Doubt{What: "its program does not read it as an earlier golem has written it"}
	was, now := namesOf(applied.Steps), namesOf(today.Steps)
	isOtherName := len(was) != len(now) || (len(now) > 0 && was[len(was)-1] != now[len(now)-1])
	isOtherSection := meant.HasDialect && !slices.Equal(was, now) // without a written dialect, cureOf has a simpler cure
	if isOtherName || isOtherSection {
		return &Doubt{What: "an earlier golem has edited another key than its program reads", Cures: []string{keyLine(now)}}
	}
	misread.Cures = []string{e.cureOf(original, today, meant, separator)}
	if meant.Word != "" && meant.Absent {
		misread.What = "the word is still in the file"
	}
	return misread
}

// isReadAsMeant reports whether a text satisfies w by today's rules, without a doubt.
func (e Editor) isReadAsMeant(text []byte, applied, w Wish) bool {
	today, doubt, err := e.interpret(text, w)
	switch {
	case err != nil:
		return true // the plan reports a text that cannot be read
	case doubt != nil, today.anySection: // the section that golem 1 has added may look like the right one
		return false
	case e.lines == nil:
		return reflect.DeepEqual(today.Steps, w.Steps)
	}
	// Most entries have the same rules as then, and need no further reading of the text.
	hasSameKey := reflect.DeepEqual(today.Steps, w.Steps) && !IsNamed(w.File, ShellFragments)
	mayAddUp := isAmong(w.Steps[len(w.Steps)-1].text(), grammarNamed(cmp.Or(w.Dialect, systemdINI.grammar().Name)).adds)
	isList := isContainer(w.Value) || isContainer(today.Value)
	mayHaveOtherLines := mayAddUp || w.Dialect == sambaINI.grammar().Name
	hasSameValue := !w.Member && !isList && !mayHaveOtherLines
	if hasSameKey && hasSameValue && applied.Dialect == w.Dialect {
		return true
	}
	return e.format.Holds(text, today) && e.certainDoubt(text, text, today) == nil
}

// takesWrittenTruth reports whether a known program takes the word that the text has for meant's truth value.
func (e Editor) takesWrittenTruth(text []byte, today, meant Wish) bool {
	s, _, err := e.lines.open(text, today)
	return err != nil || (len(e.lines.acceptedTruths(s, today)) > 0 && e.Holds(text, meant))
}

// certainDoubt returns the doubt about an edit if golem knows the file's program, and so is sure of the harm.
func (e Editor) certainDoubt(text, out []byte, w Wish) *Doubt {
	isKnown := w.Dialect == pamEnv.grammar().Name || (w.Member && w.Dialect != "")
	breaksShell := IsNamed(w.File, ShellFragments) && e.lines == ini && bytes.Contains(out, []byte(" = "))
	if isKnown || breaksShell {
		return e.doubtOf(text, out, w)
	}
	return nil
}

// separatorIn returns the separators of the words at w's key that the scroll, the dialect or the text names, or "".
func (e Editor) separatorIn(text []byte, w Wish) string {
	var p splitter
	if w.Word == "" {
		return ""
	}
	if e.lines == nil {
		value, _, _ := wordFormat{e.format, e.name}.at(text, w) // an unreadable value shows no separator
		return cmp.Or(w.Separator, shownMarks(value, w.Word))
	}
	if s, t, err := e.lines.open(text, w); err == nil {
		for _, i := range e.lines.matches(s, t) {
			if v := e.lines.wordRowOf(s, s.rows[i], w); v.isKnown || shownMarks(v.text, w.Word) != "" {
				p = v.splitter
			}
		}
	}
	return strings.Join(p.marks, "")
}

// cureOf returns an argument that changes the glyph without changing its meaning, so that golem applies the entry anew.
func (e Editor) cureOf(text []byte, today, meant Wish, separator string) string {
	dialect := meant.Dialect
	if e.lines != nil && e.lines != keyword {
		if s, _, err := e.lines.open(text, today); err == nil {
			dialect = s.dialect.grammar().Name
		}
	}
	switch {
	case dialect != "" && !meant.HasDialect:
		return "dialect = " + quote(dialect)
	case meant.Word != "" && meant.Separator == "":
		return "separator = " + quote(cmp.Or(separator, " ")[:1])
	case meant.Word != "":
		return "separator = null"
	}
	return "dialect = null"
}

// legacySeparator returns the separator that golem 1 took: w.Separator if set, a comma if text looks comma-separated, and otherwise
// a space.
func legacySeparator(text string, w Wish) string {
	switch {
	case w.Separator != "":
		return w.Separator
	case strings.Contains(text, ",") && !strings.Contains(strings.ReplaceAll(text, ", ", ","), " "):
		return ","
	}
	return " "
}

func hasLegacyWord(text string, w Wish) bool {
	return slices.ContainsFunc(strings.Split(text, legacySeparator(text, w)), func(word string) bool { return strings.TrimSpace(word) == w.Word })
}

// withLegacyWord returns text with w.Word appended, or removed if w.Absent is set.
func withLegacyWord(text string, w Wish) string {
	sep := legacySeparator(text, w)
	if !w.Absent {
		switch {
		case strings.TrimSpace(text) == "":
			return w.Word
		case sep != " " && strings.Contains(text, sep+" "):
			sep += " "
		}
		return strings.TrimRight(text, " ") + sep + w.Word
	}
	words := slices.DeleteFunc(strings.Split(text, sep), func(word string) bool { return strings.TrimSpace(word) == w.Word })
	return strings.TrimLeft(strings.Join(words, sep), " ")
}
