package formats

import (
	"bytes"
	"strings"
)

// At a login, pam_env reads /etc/environment. It ends each line at "#", takes one quote off each end of a value, and knows
// neither escapes nor variables.

// parsePAM splits a text into rows. A value runs to the end of its line, since the blanks before a comment belong to it.
func parsePAM(text []byte) *sheet {
	s := newSheet(text)
	s.dialect = pamEnv
	for from := textStart(text); from < len(text); {
		content, end := lineEnd(text, from)
		r := row{start: from, end: end, keyStart: skipBlank(text, from, content), kind: otherRow}
		if bytes.HasPrefix(text[r.keyStart:content], []byte("export ")) {
			r.keyStart += len("export ")
		}
		switch name := nameEnd(text, r.keyStart); {
		case r.keyStart == content:
			r.kind = blankRow
		case text[r.keyStart] == '#':
			r.kind = commentRow
		case name > r.keyStart && name < content && text[name] == '=':
			r.kind, r.key, r.keyEnd, r.val, r.valEnd = pairRow, string(text[r.keyStart:name]), name, name+1, content
			if bytes.HasSuffix(text[:content], []byte(`\`)) {
				r.doubt, r.open = "its value goes on in the next line", true
			}
		}
		s.add(r)
		from = end
	}
	return s
}

// readPAM decodes a raw value.
func readPAM(raw string) string {
	raw, _, _ = strings.Cut(raw, "#")
	if raw == "" || !has(`"'`, raw[0]) {
		return raw
	}
	if raw = raw[1:]; raw != "" && has(`"'`, raw[len(raw)-1]) {
		return raw[:len(raw)-1]
	}
	return raw
}

// fitsPAM reports whether pam_env can read a text from any spelling.
func fitsPAM(text string) bool { return !strings.ContainsAny(text, "#\n") }

// spellPAM takes the spellings of a text for a shell, since scripts and systemd read the file too. It returns the first that
// pam_env reads alike, or else one for pam_env alone.
func spellPAM(text string, ways []string) string {
	for _, raw := range ways {
		shell, ok := readEnv(raw)
		bothAgree := ok && shell == text && readPAM(raw) == text
		if bothAgree || !fitsPAM(text) {
			return raw
		}
	}
	return `"` + text + `"`
}

// readVariable decodes the raw value of a variable. It returns false if the value is not a literal text.
func (d dialect) readVariable(raw string) (string, bool) {
	switch d {
	case composeEnv:
		return readCompose(raw)
	case pamEnv:
		if text, ok := readEnv(raw); ok && !fitsPAM(text) {
			return text, true // valueDoubt reports that pam_env reads less
		}
		return readPAM(raw), true
	}
	return readEnv(raw)
}
