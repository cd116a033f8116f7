package servers

import (
	"iter"
	"strings"
)

// A Syntax returns the settings in the text of a file, with their Scope, Name, Value and Line. It only has to tell which settings
// two versions of a file differ in, so it checks nothing. The editors of the kind entry have the exact grammars.
type Syntax func(file, text string) Settings

// A lineSyntax describes a format with one setting in each line.
type lineSyntax struct {
	comments string // the characters that begin a comment line
	trailing string // those that begin a comment after a blank, outside quotes
	// signs are the characters that end a name. With a space among them, a name is one word.
	signs string
	// joinsIndented is true if an indented line continues the one before. A backslash at a line's end always continues it.
	joinsIndented bool
	// scopeAfter returns the scope after a line, and whether the line is only a heading. It is nil for a format without scopes.
	scopeAfter func(scope, line string) (next string, isHeading bool)
}

// read is a Syntax.
func (f lineSyntax) read(_, text string) (all Settings) {
	scope := ""
	for number, line := range f.lines(text) {
		if f.scopeAfter != nil {
			var isHeading bool
			if scope, isHeading = f.scopeAfter(scope, line); isHeading {
				continue
			}
		}
		s := Setting{Scope: scope, Name: line, Line: number}
		if end := strings.IndexAny(line, f.signs); end > 0 {
			s.Name, s.Value = strings.TrimSpace(line[:end]), strings.TrimLeft(line[end:], f.signs+" ")
		}
		all = append(all, s)
	}
	return all
}

// lines yields each statement with the number of its first line, without comments, and with single spaces between its words.
func (f lineSyntax) lines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		var words []string
		first, number, goesOn := 0, 0, false
		for raw := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
			number++
			line := strings.TrimSpace(raw)
			if line == "" || strings.ContainsAny(line[:1], f.comments) {
				continue
			}
			if isIndented := raw[0] == ' ' || raw[0] == '\t'; !goesOn && !(f.joinsIndented && isIndented) {
				if len(words) > 0 && !yield(first, strings.Join(words, " ")) {
					return
				}
				words, first = words[:0], number
			}
			line, goesOn = strings.CutSuffix(withoutTrailing(line, f.trailing), `\`)
			words = append(words, strings.Fields(line)...)
		}
		if len(words) > 0 {
			yield(first, strings.Join(words, " "))
		}
	}
}

// withoutTrailing cuts a line before the first of some characters that follows a blank, and stands outside quotes.
func withoutTrailing(line, marks string) string {
	if !strings.ContainsAny(line, marks) {
		return line
	}
	var quote, previous rune
	for i, r := range line {
		switch {
		case r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		case quote == 0 && strings.ContainsRune(marks, r) && strings.ContainsRune(" \t", previous):
			return line[:i]
		}
		previous = r
	}
	return line
}

// sectionAfter is a scopeAfter for headings like [global].
func sectionAfter(scope, line string) (next string, isHeading bool) {
	if name, _, isClosed := strings.Cut(line, "]"); isClosed && name[:min(1, len(name))] == "[" {
		return strings.TrimSpace(name[1:]), true
	}
	return scope, false
}

var (
	// iniSyntax reads "name = value" in sections.
	iniSyntax = lineSyntax{comments: "#;", signs: "=", scopeAfter: sectionAfter}.read
	// wordSyntax reads "name value".
	wordSyntax = lineSyntax{comments: "#", trailing: "#", signs: " "}.read
)

// A blockSyntax describes a format with blocks in braces. The head of a block is a setting, and the scope of those inside.
type blockSyntax struct {
	// endsAtNewline is true if a statement ends with its line. Otherwise a semicolon ends it.
	endsAtNewline bool
	// hasSlashComments is true if "//" and "/*" begin comments, as "#" does.
	hasSlashComments bool
}

// read is a Syntax.
func (f blockSyntax) read(_, text string) (all Settings) {
	var scopes, words []string
	first := 0
	for line, token := range f.tokens(text) {
		if !strings.Contains(";{}", token) {
			if len(words) == 0 {
				first = line
			}
			words = append(words, token)
			continue
		}
		if len(words) > 0 {
			value := strings.TrimPrefix(strings.Join(words[1:], " "), "= ")
			all = append(all, Setting{Scope: strings.Join(scopes, "/"), Name: words[0], Value: value, Line: first})
		}
		if token == "{" {
			scopes = append(scopes, strings.Join(words, " "))
		} else if token == "}" && len(scopes) > 0 {
			scopes = scopes[:len(scopes)-1]
		}
		words = nil
	}
	return all
}

// tokens yields the words, the braces and a ";" for each end of a statement, each with its line. A quoted text is one word. In a
// format without semicolons, a brace counts only as a word of its own, since such formats have placeholders like {host}.
func (f blockSyntax) tokens(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for line, rest := 1, strings.TrimPrefix(text, "\ufeff")+"\n"; rest != ""; {
			size, token := f.nextToken(rest)
			if token != "" && !yield(line, token) {
				return
			}
			line, rest = line+strings.Count(rest[:size], "\n"), rest[size:]
		}
	}
}

// nextToken returns the length of the first piece of a text that ends with a newline, and its token; "" for a blank or a comment.
func (f blockSyntax) nextToken(text string) (size int, token string) {
	upTo := func(end string, from int) int {
		if at := strings.Index(text[from:], end); at >= 0 {
			return from + at + len(end)
		}
		return len(text)
	}
	ends := " \t\r\n;{}"
	if f.endsAtNewline {
		ends = " \t\r\n"
	}
	switch first := text[:1]; {
	case first == "\n" && f.endsAtNewline:
		return 1, ";"
	case strings.Contains(" \t\r\n", first):
		return 1, ""
	case first == "#", f.hasSlashComments && strings.HasPrefix(text, "//"):
		return upTo("\n", 0) - 1, ""
	case f.hasSlashComments && strings.HasPrefix(text, "/*"):
		return upTo("*/", 2), ""
	case first == `"`, first == "'" && !f.endsAtNewline:
		size = upTo(first, 1)
		for size < len(text) && text[size-2] == '\\' {
			size = upTo(first, size)
		}
	default:
		size = max(1, strings.IndexAny(text, ends))
	}
	return size, text[:size]
}
