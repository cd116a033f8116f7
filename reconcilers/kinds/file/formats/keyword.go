package formats

import (
	"bytes"
	"slices"
	"strings"
)

// keyword is the format of `Key value` lines, as in sshd_config. Keys are case-insensitive, the first occurrence wins,
// and a Match or Host line starts a new block.
var keyword = &lineFormat{
	aim:       aimKeyword,
	parse:     parseKeyword,
	sameBlock: func(_ *sheet, a, b string) bool { return sameMatch(a, b) },
	sameKey:   func(_ *sheet, a, b string) bool { return strings.EqualFold(a, b) },
	first:     true,
	spell:     func(s *sheet, value any, _ string) (string, error) { return spellKeyword(s.aim, value) },
	fits:      fitsKeyword,
	reads:     readsKeyword,
	pair:      pairKeyword,
	ahead:     aheadKeyword,
	head:      func(_ *sheet, name string) string { return name },
	closing:   closingSSH,
	bare:      func(*sheet) bool { return true },
	gap:       func(s *sheet) bool { return true },
}

// aimKeyword validates w's key: a keyword, optionally preceded by a block's line like "Match User git".
func aimKeyword(w Wish) (target, error) {
	var t target
	switch len(w.Steps) {
	case 1:
		t.key = w.Steps[0].text()
	case 2:
		t.block, t.key = w.Steps[0].text(), w.Steps[1].text()
		isHeader := opensBlock(t.block) && len(strings.Fields(t.block)) >= 2
		if !isHeader || strings.ContainsAny(t.block, "\r\n#") || strings.TrimSpace(t.block) != t.block {
			return t, refuse("%s is no block: write its line, such as \"Match User git\"", quote(t.block))
		}
	default:
		return t, refuse("a key of this format is its name, or a Match line and a name, not %d steps", len(w.Steps))
	}
	if t.key == "" || strings.ContainsAny(t.key, " \t\r\n=\"'#\\<>") {
		return t, refuse("%s is no keyword: it is one word", quote(t.key))
	}
	if opensBlock(t.key) {
		return t, refuse("%s opens a block and has no value of its own; name the block and a key in it", quote(t.key))
	}
	t.last = w.Dialect == redisConf.grammar().Name && !redisAdding()[strings.ToLower(t.key)]
	t.isSSH = w.Dialect == sshClient.grammar().Name || w.Dialect == sshServer.grammar().Name
	return t, nil
}

// redisAdding are the redis keywords whose lines accumulate. For all other keywords, the last line wins.
var redisAdding = words("save include loadmodule rename-command user client-output-buffer-limit sentinel")

func opensBlock(line string) bool {
	word, _, _ := strings.Cut(strings.ReplaceAll(line, "\t", " "), " ")
	return strings.EqualFold(word, "Match") || strings.EqualFold(word, "Host")
}

// sameMatch reports whether two Match or Host lines are equivalent. The names of criteria are case-insensitive, but
// their values are not.
func sameMatch(a, b string) bool {
	if a == "" || b == "" {
		return a == b
	}
	x, y := strings.Fields(a), strings.Fields(b)
	if len(x) != len(y) || !strings.EqualFold(x[0], y[0]) {
		return false
	}
	criteria := strings.EqualFold(x[0], "Match")
	for i := 1; i < len(x); i++ {
		sameCriterion := criteria && i%2 == 1 && strings.EqualFold(x[i], y[i])
		if x[i] != y[i] && !sameCriterion {
			return false
		}
	}
	return true
}

// parseKeyword splits a text like sshd_config into its lines, and its Match or Host blocks.
func parseKeyword(text []byte, _ parseOptions) (*sheet, error) {
	s := newSheet(text)
	s.hasKeywords = true
	for from := textStart(text); from < len(text); {
		content, end := lineEnd(text, from)
		r := row{start: from, end: end}
		r.keyStart = skipBlank(text, from, content)
		content = trimBlank(text, r.keyStart, content)
		line := text[r.keyStart:content]
		from = end
		switch {
		case len(line) == 0:
		case line[0] == '#':
			r.kind = commentRow
		case line[0] == '<':
			return nil, at(text, r.keyStart, "a block in angle brackets is none of this format")
		case line[len(line)-1] == '\\':
			return nil, at(text, content-1, "the line ends in a backslash and may run on into the next, which this format has not")
		default:
			readKeywordLine(text, &r, content)
		}
		if opensBlock(r.key) {
			s.open(strings.Join(append([]string{r.key}, strings.Fields(s.raw(r))...), " "), r.start, r.end)
			continue
		}
		s.add(r)
	}
	return s, nil
}

// commands are the ssh and sshd keywords that pass the rest of the line to a shell verbatim, including quotes and "#".
var commands = words("forcecommand proxycommand localcommand remotecommand knownhostscommand")

// readKeywordLine sets the key and value offsets of r. content is the end of the line's text.
func readKeywordLine(text []byte, r *row, content int) {
	r.kind = pairRow
	r.keyEnd = r.keyStart
	for r.keyEnd < content && !bytes.ContainsRune([]byte(" \t="), rune(text[r.keyEnd])) {
		r.keyEnd++
	}
	r.key = string(text[r.keyStart:r.keyEnd])
	r.val = skipBlank(text, r.keyEnd, content)
	if r.val < content && text[r.val] == '=' {
		r.val = skipBlank(text, r.val+1, content)
	}
	n, whole := content-r.val, true
	if value := text[r.val:content]; bytes.ContainsAny(value, `"'#`) && !commands()[strings.ToLower(r.key)] {
		_, n, whole = splitWords(value)
	}
	r.valEnd = trimBlank(text, r.val, r.val+n)
	r.bare = r.valEnd == r.val
	if !whole {
		r.doubt = "a quote is not closed"
	}
	if r.bare {
		r.val, r.valEnd = r.keyEnd, r.keyEnd
	}
}

// splitWords splits a value into words, with sshd's rules for quotes, backslashes and comments. It also returns the
// offset where the words end, and whether all quotes are closed.
func splitWords(raw []byte) (words []string, end int, whole bool) {
	i := 0
	for {
		i = skipBlank(raw, i, len(raw))
		if i == len(raw) || raw[i] == '#' {
			return words, i, true
		}
		var word []byte
		var in byte
		for ; i < len(raw) && (in != 0 || !isBlank(raw[i])); i++ {
			c := raw[i]
			escapable := `'"\`
			if in == 0 {
				escapable = `'"\ `
			}
			switch {
			case c == '\\' && i+1 < len(raw) && has(escapable, raw[i+1]):
				i++
				word = append(word, raw[i])
			case in == 0 && (c == '"' || c == '\''):
				in = c
			case in != 0 && c == in:
				in = 0
			default:
				word = append(word, c)
			}
		}
		words = append(words, string(word))
		if in != 0 {
			return words, i, false
		}
	}
}

// fitsKeyword returns an error if w's value cannot be written. A keyword may stand alone, except for the known programs.
func fitsKeyword(w Wish) error {
	if w.Value == nil && !w.Member && w.Dialect == "" {
		return nil
	}
	_, err := spellKeyword(target{}, w.Value)
	return err
}

// spellKeyword encodes a keyword's value. A string is written verbatim if that is valid, and may hold several words.
// Each member of a list becomes one word.
func spellKeyword(t target, value any) (string, error) {
	if text, ok := value.(string); ok && commands()[strings.ToLower(t.key)] {
		if strings.TrimSpace(text) != text || text == "" || text[0] == '=' {
			return "", refuse("a command cannot be empty, or begin or end with a blank")
		}
		return onOneLine(text)
	}
	if list, ok := value.([]any); ok && len(list) > 0 {
		var words []string
		for _, v := range list {
			word, err := scalar(v, "yes", "no")
			if err != nil {
				return "", err
			}
			words = append(words, quoteWord(t, word))
		}
		return onOneLine(strings.Join(words, " "))
	}
	raw, err := scalar(value, "yes", "no")
	if err != nil {
		return "", err
	}
	words, end, whole := splitWords([]byte(raw))
	isOnlyWords := whole && len(words) > 0 && end >= len(raw)
	if !isOnlyWords || strings.TrimSpace(raw) != raw || hasUnsafeEnds(raw) {
		raw = inQuotes(t, raw)
	}
	return onOneLine(raw)
}

// quoteWord quotes a word unless it would be read back unchanged without quotes.
func quoteWord(t target, word string) string {
	words, end, whole := splitWords([]byte(word))
	isOneWord := whole && end == len(word) && slices.Equal(words, []string{word})
	isSplitByOldSSH := t.isSSH && strings.Contains(word, "=") && !strings.EqualFold(t.key, "SetEnv")
	if isOneWord && !hasUnsafeEnds(word) && !isSplitByOldSSH {
		return word
	}
	return inQuotes(t, word)
}

// hasUnsafeEnds reports whether a value starts with "=" or ends with a backslash. Without quotes, those could be read as
// the separator after the key, or as a line continuation.
func hasUnsafeEnds(raw string) bool {
	return strings.HasPrefix(raw, "=") || strings.HasSuffix(raw, `\`)
}

func inQuotes(t target, word string) string {
	if t.isSSH && !needsSSHEscapes().MatchString(word) {
		return `"` + word + `"`
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, `'`, `\'`).Replace(word) + `"`
}

// readsKeyword reports whether raw has the same words as value, ignoring their quoting.
func readsKeyword(s *sheet, raw string, value any) bool {
	want, err := spellKeyword(s.aim, value)
	if err != nil {
		return false
	}
	if commands()[strings.ToLower(s.aim.key)] {
		return raw == want
	}
	a, _, _ := splitWords([]byte(raw))
	b, _, _ := splitWords([]byte(want))
	return slices.Equal(a, b)
}

// pairKeyword formats a new "Key value" line, indented and aligned like the given row.
func pairKeyword(s *sheet, near *row, t target, raw string) string {
	indent, between := "", " "
	if t.block != "" {
		indent = "\t"
	}
	if near != nil {
		if (s.blocks[near.block].name == "") == (t.block == "") {
			indent = string(s.text[near.start:near.keyStart])
		}
		between = string(s.text[near.keyEnd:near.val])
		if column := near.val - near.keyStart; len(between) > 1 && strings.Trim(between, " ") == "" {
			between = strings.Repeat(" ", max(1, column-len(t.key)))
		}
		if !strings.EqualFold(near.key, t.key) && s.mostlyOneBlank() {
			between = " "
		}
	}
	return indent + t.key + between + raw
}

// aheadKeyword returns the row of the block's first Include, or -1. A new key must precede it, or a value in the
// included file would win.
func aheadKeyword(s *sheet, block int) int {
	return slices.IndexFunc(s.rows, func(r row) bool { return r.block == block && r.kind == pairRow && strings.EqualFold(r.key, "Include") })
}

// mostlyOneBlank reports whether most rows separate key and value with a single space.
func (s *sheet) mostlyOneBlank() bool {
	one, all := 0, 0
	for _, r := range s.rows {
		if r.kind == pairRow && !r.bare {
			all++
			if string(s.text[r.keyEnd:r.val]) == " " {
				one++
			}
		}
	}
	return 2*one > all
}
