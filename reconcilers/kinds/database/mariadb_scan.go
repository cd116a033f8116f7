package database

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"

	"golem/internal/pattern"
)

// An application chooses the names in its database, and a name may have line breaks and look like SQL. So golem reads a
// dump only through a mariaScanner, which finds names, strings, comments and statements as the mariadb client does.

// mariaName matches a quoted name.
const mariaName = "(?:`[^`]*`)+"

func unquoteMariaName(quoted string) string {
	return strings.ReplaceAll(quoted[1:len(quoted)-1], "``", "`")
}

// A mariaLine is a line of a dump. A line break inside a name, a string or a block comment does not end the line.
// A line beyond maxMariaLine comes in several parts. The slices are valid until the next line.
type mariaLine struct {
	text []byte
	// code is text with an x for each byte inside a name, a string or a comment. Match patterns against code.
	code            []byte
	startsLine      bool // false for the later parts of a long line
	startsStatement bool // startsLine, and all earlier statements have ended
}

// starts reports whether the line begins a statement with the given prefix.
func (l mariaLine) starts(prefix string) bool {
	return l.startsStatement && bytes.HasPrefix(l.code, []byte(prefix))
}

const (
	maxMariaLine = 256 << 10
	// mariaLookahead is an upper bound for the length of a token, like a delimiter.
	mariaLookahead = 64
)

// eachMariaLine calls use with each line of a dump, and stops at the first error.
func eachMariaLine(dump io.Reader, use func(mariaLine) error) error {
	in := bufio.NewReaderSize(dump, 4*maxMariaLine)
	scanner := mariaScanner{delimiter: []byte(";")}
	for isRead := false; ; {
		if !isRead && in.Buffered() < maxMariaLine+mariaLookahead {
			_, err := in.Peek(in.Size())
			if err != nil && !errors.Is(err, io.EOF) {
				return err
			}
			isRead = err != nil
		}
		rest, _ := in.Peek(in.Buffered()) // buffered bytes give no error
		if len(rest) == 0 {
			return nil
		}
		line := scanner.next(rest)
		if err := use(line); err != nil {
			return err
		}
		_, _ = in.Discard(len(line.text))
	}
}

// A mariaScanner has the state of the mariadb client between two lines of a dump.
type mariaScanner struct {
	delimiter           []byte
	closer              byte // ends the open name, string or comment: a quote, '*' for "*/", or a line break; 0 in code
	inLine, inStatement bool
	// A trigger or a routine is dumped in the sql_mode that it was created in.
	noBackslashEscapes, ansiQuotes bool
	code                           []byte
}

var (
	setsDelimiter = pattern.Of(`^(?i:DELIMITER) +(\S{1,15})[^\n]*\n`)
	setsSQLMode   = pattern.Of(`^/\*!50003 SET sql_mode += [^\n]*`)
	// enablesSandbox matches a dump's first line, which has no delimiter.
	enablesSandbox = pattern.Of(`^/\*M?!999999\\- enable the sandbox mode \*/ *\r?\n`)
)

// next returns the line with which rest begins.
func (s *mariaScanner) next(rest []byte) mariaLine {
	line := mariaLine{startsLine: !s.inLine, startsStatement: !s.inLine && !s.inStatement}
	size := 0
	if line.startsStatement {
		size = s.readDirective(rest[:min(len(rest), maxMariaLine)])
	}
	s.code, s.inLine = append(s.code[:0], rest[:size]...), size == 0
	for end := min(len(rest), maxMariaLine); s.inLine && len(s.code) < end; {
		if s.closer == 0 {
			s.readCode(rest[len(s.code):])
		} else {
			s.readQuoted(rest[len(s.code):], end-len(s.code))
		}
	}
	line.text, line.code = rest[:len(s.code)], s.code
	return line
}

// readDirective obeys a line that changes how the client reads on. It returns the line's length if the line is not SQL.
func (s *mariaScanner) readDirective(rest []byte) int {
	if found := setsDelimiter().FindSubmatch(rest); found != nil {
		s.delimiter = bytes.Clone(found[1])
		return len(found[0])
	}
	if mode := setsSQLMode().Find(rest); mode != nil {
		s.noBackslashEscapes = bytes.Contains(mode, []byte("NO_BACKSLASH_ESCAPES"))
		s.ansiQuotes = bytes.Contains(mode, []byte("ANSI_QUOTES"))
	}
	return len(enablesSandbox().Find(rest))
}

// readCode reads one token outside names, strings and comments.
func (s *mariaScanner) readCode(rest []byte) {
	size := 1
	switch b := rest[0]; {
	case b == '\n':
		s.inLine = false
	case b == s.delimiter[0] && bytes.HasPrefix(rest, s.delimiter):
		size, s.inStatement = len(s.delimiter), false
	case b == '\'' || b == '"' || b == '`':
		s.closer, s.inStatement = b, true
	case b == '#':
		s.closer = '\n'
	case b == '-' && startsDashComment(rest):
		size, s.closer = 2, '\n'
	case b == '/' && startsBlockComment(rest):
		size, s.closer = 2, '*'
	case b > ' ':
		s.inStatement = true
	}
	s.code = append(s.code, rest[:size]...)
}

func startsDashComment(text []byte) bool { return len(text) > 2 && text[1] == '-' && text[2] <= ' ' }

// startsBlockComment is false for "/*!" and "/*M!", whose content is code.
func startsBlockComment(text []byte) bool {
	inner, ok := bytes.CutPrefix(text, []byte("/*"))
	return ok && !bytes.HasPrefix(inner, []byte("!")) && !bytes.HasPrefix(inner, []byte("M!"))
}

// readQuoted reads the open name, string or comment to its end, or until it has read limit bytes.
func (s *mariaScanner) readQuoted(rest []byte, limit int) {
	isString := s.closer == '\'' || (s.closer == '"' && !s.ansiQuotes)
	hasEscapes := isString && !s.noBackslashEscapes
	for i := 0; i < limit; i++ {
		switch b := rest[i]; {
		case b == '\\' && hasEscapes && i+1 < len(rest):
			s.code = append(s.code, "xx"...)
			i++
		case b != s.closer || (b == '*' && !bytes.HasPrefix(rest[i:], []byte("*/"))):
			s.code = append(s.code, 'x')
		case b == '*':
			s.code, s.closer = append(s.code, "*/"...), 0
			return
		default:
			s.code, s.closer, s.inLine = append(s.code, b), 0, b != '\n'
			return
		}
	}
}
