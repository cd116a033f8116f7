package formats

import (
	"bytes"
	"errors"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// parseEnv implements lineFormat.parse. The file may be any shell script: other commands are skipped, and assignments
// inside a condition, loop or function are not editable. A file with only assignments, comments and blank lines need
// not be valid shell, and can also be parsed line by line.
func parseEnv(text []byte, o parseOptions) (*sheet, error) {
	if o.dialect != nil && *o.dialect == pamEnv {
		return parsePAM(text), nil
	}
	d := shellEnv
	if o.dialect != nil && *o.dialect == composeEnv {
		d = composeEnv
		if s, err := parseAssignments(text, d, false); !errors.Is(err, errScript) {
			return s, err
		}
	}
	s, err := parseShell(text)
	if err != nil {
		if lines, other := parseAssignments(text, d, o.peels); other == nil {
			return lines, nil
		}
		return nil, err
	}
	return s, nil
}

// maxNest limits the nesting depth of TOML lists and tables.
const maxNest = 200

// errScript is returned for a text with lines that only a shell can parse.
var errScript = errors.New("it is a shell script")

// parseAssignments parses a text line by line, as dotenv libraries and systemd do. Only quoted values can span lines.
// With loose, lines that are not assignments are tolerated.
func parseAssignments(text []byte, d dialect, loose bool) (*sheet, error) {
	s := newSheet(text)
	s.dialect = d
	for from := textStart(text); from < len(text); {
		content, end := lineEnd(text, from)
		r := row{start: from, end: end, keyStart: skipBlank(text, from, content)}
		if rest, exports := bytes.CutPrefix(text[r.keyStart:content], []byte("export ")); exports && loose {
			r.keyStart = content - len(rest)
		}
		name := nameEnd(text, r.keyStart)
		sign := skipBlank(text, name, content)
		switch {
		case r.keyStart == content:
		case text[r.keyStart] == '#' || text[r.keyStart] == ';':
			r.kind = commentRow
		case name == r.keyStart, sign < content && text[sign] != '=', sign == content && shellWords()[string(text[r.keyStart:name])]:
			if !loose {
				return nil, errScript
			}
			r.kind = otherRow
		default:
			r.kind, r.key, r.keyEnd = pairRow, string(text[r.keyStart:name]), name
			if sign == content {
				r.bare, r.val, r.valEnd = true, name, name
				break
			}
			r.val = sign + 1
			if text[name] != '=' || d == composeEnv {
				r.val = skipBlank(text, r.val, content)
			}
			if err := s.assigned(&r, content); err != nil && !loose {
				return nil, err
			} else if err != nil {
				r.kind = otherRow
			}
		}
		s.add(r)
		from = r.end
	}
	return s, nil
}

// shellWords are the shell keywords and builtins that can appear alone on a line, where they look like a variable
// without a value.
var shellWords = words("fi done esac else then do exit return break continue true false set wait")

// assigned sets the end of an assignment's value: after its closing quote, or else at a comment or the end of the line.
func (s *sheet) assigned(r *row, content int) error {
	text := s.text
	if r.val == content || !has(`"'`, text[r.val]) {
		r.valEnd = trimBlank(text, r.val, content)
		for i := r.val + 1; i < r.valEnd; i++ {
			if text[i] == '#' && has(" \t", text[i-1]) {
				r.valEnd = trimBlank(text, r.val, i)
			}
		}
		return nil
	}
	quote := text[r.val]
	i := r.val + 1
	for ; i < len(text) && text[i] != quote; i++ {
		if text[i] == '\\' && (quote == '"' || s.dialect == composeEnv) {
			i++
		}
	}
	if i >= len(text) {
		return at(text, r.val, "a quote is not closed")
	}
	r.valEnd = i + 1
	content, r.end = lineEnd(text, r.valEnd)
	if rest := skipBlank(text, r.valEnd, content); rest < content && text[rest] != '#' {
		r.doubt = "something stands behind its value on the line"
	}
	return nil
}

// A script holds the state for splitting a shell script into rows: commands, comments and blank lines.
type script struct {
	*sheet
	next  int // where the next row begins
	depth int
}

// parseShell reads a text as a shell does.
func parseShell(text []byte) (*sheet, error) {
	file, err := syntax.NewParser(syntax.Variant(syntax.LangBash)).Parse(bytes.NewReader(asShell(text)), "")
	if wrong, ok := errors.AsType[syntax.ParseError](err); ok {
		return nil, at(text, int(wrong.Pos.Offset()), "a shell could not read it: %s", strings.ReplaceAll(wrong.Text, "`", `"`))
	} else if err != nil {
		return nil, refuse("a shell could not read it: %v", err)
	}
	s := &script{sheet: newSheet(text), next: textStart(text)}
	s.dialect = shellEnv
	var opened []bool // for each enclosing syntax node, whether it is a statement
	syntax.Walk(file, func(n syntax.Node) bool {
		if n == nil {
			if opened[len(opened)-1] {
				s.depth--
			}
			opened = opened[:len(opened)-1]
			return true
		}
		stmt, is := n.(*syntax.Stmt)
		if is {
			s.depth++
			if s.command(stmt) {
				s.depth--
				return false
			}
		}
		opened = append(opened, is)
		return true
	})
	s.lines(len(text))
	return s.sheet, nil
}

// lines adds rows, up to the given offset, for the lines between commands: blank lines, comments, and keywords like fi.
func (s *script) lines(to int) {
	for s.next < to {
		content, end := lineEnd(s.text, s.next)
		r := row{start: s.next, end: end, keyStart: skipBlank(s.text, s.next, content), kind: otherRow}
		if r.keyStart == content {
			r.kind = blankRow
		} else if has("#;", s.text[r.keyStart]) {
			r.kind = commentRow
		}
		s.add(r)
		s.next = end
	}
}

// command adds the row of a simple command or a declaration. It returns false for a compound command, whose children
// the caller visits.
func (s *script) command(stmt *syntax.Stmt) bool {
	var set []*syntax.Assign
	more := stmt.Semicolon.IsValid() || len(stmt.Redirs) > 0
	declares := ""
	switch c := stmt.Cmd.(type) {
	case *syntax.CallExpr:
		set, more = c.Assigns, more || len(c.Args) > 0
	case *syntax.DeclClause:
		set, declares = c.Args, c.Variant.Value
	default:
		return false
	}
	start, end := int(stmt.Pos().Offset()), int(stmt.End().Offset())
	for _, r := range stmt.Redirs {
		if r.Hdoc != nil {
			end = max(end, int(r.Hdoc.End().Offset()))
		}
	}
	s.lines(max(bytes.LastIndexByte(s.text[:start], '\n')+1, s.next))
	if end <= s.next { // the command follows another on the same line
		if last := &s.rows[len(s.rows)-1]; last.kind == pairRow {
			last.doubt = "something stands behind its value on the line"
		}
		return true
	}
	r := row{start: s.next, kind: otherRow, keyStart: skipBlank(s.text, s.next, len(s.text))}
	_, r.end = lineEnd(s.text, min(end, len(s.text)))
	assignsVariable := len(set) > 0 && set[0].Name != nil && !set[0].Naked
	if assignsVariable && set[0].Index == nil {
		a := set[0]
		r.kind, r.key = pairRow, a.Name.Value
		r.keyStart, r.keyEnd = int(a.Name.Pos().Offset()), int(a.Name.End().Offset())
		r.val = r.keyEnd + 1
		r.valEnd = max(int(a.End().Offset()), r.val)
		switch {
		case s.depth > 1:
			r.doubt = "it stands inside a condition, a loop or a function"
		case a.Append:
			r.doubt = "it adds to what the variable holds"
		case declares != "" && declares != "export":
			r.doubt = "it is declared with " + declares
		case more || len(set) > 1:
			r.doubt = "something stands behind its value on the line"
		}
	}
	s.add(r)
	s.next = r.end
	return true
}

// asShell returns a copy of text that the shell parser accepts, with the same offsets. It replaces systemd's ";"
// comments, carriage returns and non-ASCII bytes.
func asShell(text []byte) []byte {
	src := bytes.Clone(text)
	first := true // only white space precedes c on its line
	for i, c := range src {
		switch {
		case c >= 0x80:
			src[i] = 'x'
		case c == '\r' && (i+1 == len(src) || src[i+1] == '\n'):
			src[i] = ' '
			if i > 0 && src[i-1] == '\\' {
				src[i-1], src[i] = ' ', '\\'
			}
		case c == ';' && first && !bytes.HasPrefix(src[i:], []byte(";;")):
			src[i] = '#'
		}
		first = c == '\n' || (first && isBlank(c))
	}
	copy(src, strings.Repeat(" ", textStart(text)))
	return src
}
