package formats

import (
	"bytes"
	"slices"
	"strings"
)

// parseINI splits an INI text into sections and logical lines. It guesses the dialect unless o names one.
func parseINI(text []byte, o parseOptions) (*sheet, error) {
	if first := skipBlank(text, textStart(text), len(text)); first < len(text) && text[first] == '<' {
		return nil, at(text, first, "it begins as XML does, and XML is not edited")
	}
	s := newSheet(text)
	s.dialect, s.indent = sniffINI(text, o), -1
	for from := textStart(text); from < len(text); {
		content, end := lineEnd(text, from)
		r := row{start: from, end: end, keyStart: skipBlank(text, from, content)}
		content = trimBlank(text, r.keyStart, content)
		switch {
		case r.keyStart == content:
			s.add(r)
		case has(s.dialect.grammar().comments, text[r.keyStart]):
			r.kind = commentRow
			s.add(r)
		case text[r.keyStart] == '[' && !s.dialect.grammar().noSections:
			behind, err := s.headINI(r, content)
			if err != nil {
				return nil, err
			}
			if behind > 0 {
				r.start, r.keyStart = behind, skipBlank(text, behind, content)
				s.pairINI(&r, content)
				s.add(r)
			}
		case s.isDirective(text[r.keyStart:content]):
			r.kind = otherRow
			s.add(r)
		default:
			s.pairINI(&r, content)
			s.add(r)
		}
		from = r.end
	}
	return s, nil
}

// isDirective reports whether a line is a directive, like MySQL's !include.
func (s *sheet) isDirective(line []byte) bool {
	switch s.dialect {
	case mysqlINI:
		return line[0] == '!'
	case opensslINI:
		return line[0] == '.'
	}
	return false
}

// headINI parses a section header. git allows a key on the same line: headINI returns the offset at which that part
// starts, or 0.
func (s *sheet) headINI(r row, content int) (behind int, err error) {
	line := string(s.text[r.keyStart:content])
	i := headEnd(line)
	if i < 0 {
		return 0, at(s.text, r.keyStart, "a section's name is not closed by a bracket")
	}
	name := line[1:i]
	keepsSpaces := slices.Contains([]dialect{systemdINI, desktopINI, gitINI}, s.dialect) || s.dialect.grammar().deeper
	if !keepsSpaces {
		name = strings.TrimSpace(name)
	}
	if rest := strings.TrimLeft(line[i+1:], " \t"); rest != "" && rest[0] != '#' && rest[0] != ';' {
		if s.dialect != gitINI {
			return 0, at(s.text, r.keyStart+i+1, "something stands behind a section's name")
		}
		behind = r.keyStart + i + 1
		r.end = behind
	}
	s.open(name, r.start, r.end)
	s.indent, s.unsure = -1, false
	return behind, nil
}

// pairINI parses a key-value row, including its continuation lines.
func (s *sheet) pairINI(r *row, content int) {
	text := s.text
	r.kind = pairRow
	indent := r.keyStart - r.start
	mayContinueValue := s.unsure || (s.indent >= 0 && indent > s.indent)
	if s.dialect == plainINI && mayContinueValue {
		r.doubt = "it is not plain whether this is a line of its own or belongs to the value above"
	} else {
		s.indent = indent
	}
	s.unsure = false
	s.stretch(r, content)
	sign := bytes.IndexByte(text[r.keyStart:content], '=')
	if s.dialect == postgresINI {
		sign = postgresSign(string(text[r.keyStart:content]))
	}
	colon := -1
	first := s.dialect.grammar().deeper || s.dialect == goINI // configparser and go-ini split at the first of ":" and "="
	if s.dialect == plainINI || first {
		colon = bytes.IndexByte(text[r.keyStart:content], ':')
	}
	colonComesFirst := colon >= 0 && colon < sign
	if sign < 0 || (first && colonComesFirst) {
		sign = colon
	} else if colonComesFirst && colon+1 < sign && isBlank(text[r.keyStart+colon+1]) {
		r.doubt = "it is not plain whether the key ends at the colon or at the equals sign"
	}
	if sign < 0 {
		r.keyEnd = s.bareEnd(r, content)
		r.bare, r.val, r.valEnd = true, r.keyEnd, r.keyEnd
	} else {
		r.keyEnd = trimBlank(text, r.keyStart, r.keyStart+sign)
		last, _ := lastContent(text, r.start, r.end)
		full, _ := lineEnd(text, r.start)
		r.val = skipBlank(text, r.keyStart+sign+1, full)
		r.valEnd = max(r.val, trimBlank(text, r.val, last))
		if last == trimBlank(text, r.val, content) {
			r.valEnd = s.valueEnd(r)
			if s.dialect.grammar().some && r.valEnd < trimBlank(text, r.val, last) {
				r.doubt = "some programs read a comment behind the value, and others a part of it"
			}
		}
	}
	r.key = string(text[r.keyStart:r.keyEnd])
}

// bareEnd returns the end of a key that has no value, excluding any trailing comment.
func (s *sheet) bareEnd(r *row, content int) int {
	behind := s.dialect.grammar().behind
	for i := r.keyStart + 1; i < content; i++ {
		if has(behind, s.text[i]) && has(" \t", s.text[i-1]) {
			return trimBlank(s.text, r.keyStart, i)
		}
	}
	return content
}

// lastContent returns the end of the last line in text[from:to], without and with its line ending.
func lastContent(text []byte, from, to int) (content, end int) {
	for from < to {
		content, end = lineEnd(text, from)
		from = end
	}
	return content, end
}

// valueEnd returns the end of a single-line value, excluding any trailing comment.
func (s *sheet) valueEnd(r *row) int {
	text, g := s.text, s.dialect.grammar()
	content, _ := lineEnd(text, r.start)
	content = max(r.val, trimBlank(text, r.val, content))
	startsWithCommentSign := r.val < content && r.val > 0 && has(g.behind, text[r.val])
	if startsWithCommentSign && (!g.spaced || isBlank(text[r.val-1])) {
		// The value is empty, as in "key =  # comment". Place it so that a space remains before the comment, if there is one.
		sign := trimBlank(text, r.keyEnd, r.val)
		r.val = min(sign+max(0, min(1, r.val-sign-1)), r.val)
		return r.val
	}
	end, closed := g.commentAt(string(text[r.val:content]), false)
	if !closed {
		r.doubt = "a quote is not closed on its line"
	}
	return trimBlank(text, r.val, r.val+end)
}

// stretch extends a row over its continuation lines: after a trailing backslash, or indented deeper than the key.
func (s *sheet) stretch(r *row, content int) {
	text, g := s.text, s.dialect.grammar()
	switch {
	case s.dialect == systemdINI:
		for runsOn(text[r.keyStart:content]) && r.end < len(text) {
			content, r.end, r.open = s.nextContinuation(r.end)
		}
		return
	case s.dialect == postfixINI:
		s.stretchPostfix(r)
		return
	case s.dialect == goINI:
		s.stretchGoINI(r, content)
		return
	case g.joins:
		for g.runsOn(text[r.keyStart:content]) && r.end < len(text) {
			if i, closed := g.commentAt(string(text[r.keyStart:content]), false); !closed {
				r.doubt = "a quote is not closed on its line"
			} else if i < content-r.keyStart {
				return
			}
			content, r.end = lineEnd(text, r.end)
		}
		return
	case g.deeper:
		s.deeper(r)
		return
	case s.dialect != plainINI:
		return
	}
	for runsOn(text[r.keyStart:content]) && r.end < len(text) {
		next, end := lineEnd(text, r.end)
		line := bytes.TrimSpace(text[r.end:next])
		if len(line) > 0 && (bytes.IndexByte(line, '=') > 0 || strings.IndexByte("[#;", line[0]) >= 0) {
			r.doubt, s.unsure = notPlain, true
			return
		}
		content, r.end = next, end
	}
	s.deeper(r)
}

// notPlain is the reason for refusing to edit a value if programs disagree on whether the next line continues it.
const notPlain = "it is not plain where the value ends: whether the next line belongs to it"

// nextContinuation skips comments, and returns the end of the next line of a multi-line systemd value, without and with
// its line ending. The boolean is true if the text ends in a comment, so the value is unfinished.
func (s *sheet) nextContinuation(from int) (content, end int, open bool) {
	for {
		content, end = lineEnd(s.text, from)
		line := bytes.TrimLeft(s.text[from:content], " \t")
		comment := len(line) > 0 && (line[0] == '#' || line[0] == ';')
		if !comment || end == len(s.text) {
			return content, end, comment
		}
		from = end
	}
}

// runsOn reports whether a line ends in an unescaped backslash.
func runsOn(line []byte) bool {
	n := len(line) - len(bytes.TrimRight(line, `\`))
	return n%2 == 1
}

// deeper extends a row over the following lines that are indented deeper than its key, including blank lines and
// comments between them. It stops at a line that looks like a key or a section header, except in the configparser
// dialects.
func (s *sheet) deeper(r *row) {
	indent, all := r.keyStart-r.start, s.dialect.grammar().deeper
	for from := r.end; from < len(s.text); {
		content, end := lineEnd(s.text, from)
		start := skipBlank(s.text, from, content)
		line := s.text[start:content]
		blank := len(line) == 0 || line[0] == '#' || line[0] == ';'
		isHeader := !all && bytes.HasPrefix(line, []byte("["))
		if !blank && (start-from <= indent || isHeader) {
			return
		}
		if bytes.IndexByte(line, '=') > 0 && !blank && !all {
			r.doubt = notPlain
			return
		}
		from = end
		if !blank {
			r.end = end
		}
	}
}
