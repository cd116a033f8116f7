package syntax

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// value reads an argument's value. The library reads a value that is not plain.
func (p *plainParser) value() hclsyntax.Expression {
	from := *p
	var value hclsyntax.Expression
	switch c := p.peek(0); {
	case c == '"':
		value = p.quoted()
	case c == '<' && p.peek(1) == '<':
		return p.heredoc()
	case letter(c):
		value = p.named()
	default:
		p.bad = true
	}
	at := p.at
	if !p.bad && (p.lineEnds() || p.peek(0) == '}') {
		p.at = at
		return value
	}
	*p = from
	end := p.code(p.at)
	for end > p.at && (p.src[end-1] == ' ' || p.src[end-1] == '\t') {
		end--
	}
	return p.library(end)
}

// library has the library read an expression up to a place.
func (p *plainParser) library(end int) hclsyntax.Expression {
	if end <= p.at {
		p.bad = true
		return nil
	}
	text := p.src[p.at:end]
	if !p.takes(text) {
		p.bad = true
		return nil
	}
	value, diags := hclsyntax.ParseExpression(text, p.name, p.pos())
	p.read = append(p.read, value)
	if p.line += bytes.Count(text, []byte("\n")); bytes.IndexByte(text, '\n') >= 0 {
		p.start = p.at + bytes.LastIndexByte(text, '\n') + 1
	}
	p.at = end
	p.bad = len(diags) > 0 || !IsASCII(p.src[p.start:end]) // a column is a character, not a byte
	return value
}

// IsASCII reports whether every byte of a text is ASCII.
func IsASCII(text []byte) bool {
	for len(text) >= 8 && binary.LittleEndian.Uint64(text)&0x8080808080808080 == 0 {
		text = text[8:]
	}
	for _, c := range text {
		if c >= 0x80 {
			return false
		}
	}
	return true
}

// code returns where an expression ends that begins at a place: at the end of its line, a comment or a bracket that it did not
// open. It returns -1 if that is not plain.
func (p *plainParser) code(at int) int {
	defer func() { p.deep-- }()
	if !p.enter() {
		return -1
	}
	depth := 0
	for ; at < len(p.src); at++ {
		switch c := p.src[at]; c {
		case '(', '[', '{':
			depth++
		case ')', ']', '}':
			if depth == 0 {
				return at
			}
			depth--
		case '\n':
			if depth == 0 {
				return at
			}
		case '"':
			if at = p.text(at + 1); at < 0 {
				return -1
			}
		case '#', '/', '<', '~':
			next := byte(0)
			if at+1 < len(p.src) {
				next = p.src[at+1]
			}
			switch {
			case depth == 0 && (c == '#' || c == '/' && next == '/'):
				return at
			case c == '#', c == '~', c == '/' && (next == '/' || next == '*'), c == '<' && next == '<':
				return -1
			}
		}
	}
	return at
}

// text returns where the quoted text ends that at is in; -1 if it does not.
func (p *plainParser) text(at int) int {
	for ; at+1 < len(p.src); at++ {
		switch c := p.src[at]; {
		case c == '"':
			return at
		case c == '\n':
			return -1
		case c == '\\':
			at++
		case (c == '$' || c == '%') && p.src[at+1] == c:
			return -1 // it may escape a brace
		case (c == '$' || c == '%') && p.src[at+1] == '{':
			if at = p.code(at + 2); at < 0 || at >= len(p.src) || p.src[at] != '}' {
				return -1
			}
		}
	}
	return -1
}

// named reads true, false, or a name with its attributes.
func (p *plainParser) named() hclsyntax.Expression {
	start := p.pos()
	word := p.word()
	at := p.span(start)
	switch {
	case p.bad || word == "null" || p.peek(0) == '(' || p.peek(0) == ':':
		p.bad = true
		return nil
	case word == "true" || word == "false":
		return &hclsyntax.LiteralValueExpr{Val: cty.BoolVal(word == "true"), SrcRange: at}
	}
	names := hcl.Traversal{hcl.TraverseRoot{Name: word, SrcRange: at}}
	for p.peek(0) == '.' && !p.bad {
		dot := p.pos()
		p.at++
		name := p.word()
		names = append(names, hcl.TraverseAttr{Name: name, SrcRange: p.span(dot)})
	}
	return &hclsyntax.ScopeTraversalExpr{Traversal: names, SrcRange: p.span(start)}
}

// label reads a quoted text in which nothing is put.
func (p *plainParser) label() string {
	if n := ordinary(p.src[p.at+1:]); p.peek(n+1) == '"' {
		p.at += n + 2
		return string(p.src[p.at-n-1 : p.at-1])
	}
	text, ok := p.quoted().(*hclsyntax.TemplateExpr)
	if p.bad || !ok || len(text.Parts) != 1 {
		p.bad = true
		return ""
	}
	literal, ok := text.Parts[0].(*hclsyntax.LiteralValueExpr)
	if !ok {
		p.bad = true
		return ""
	}
	return literal.Val.AsString()
}

// A template gathers the parts of a text.
type template struct {
	p     *plainParser
	parts []hclsyntax.Expression
	from  hcl.Pos // where the text since the last part begins
	any   bool    // there was some, though it may be empty
	texts int     // how many parts are text
}

func (t *template) add(text []byte, at hcl.Pos) {
	if !t.any {
		t.from, t.any, t.p.gathered = at, true, t.p.gathered[:0]
	}
	t.p.gathered = append(t.p.gathered, text...)
}

// cut ends the text here.
func (t *template) cut() {
	if t.any {
		t.parts = append(t.parts, &hclsyntax.LiteralValueExpr{Val: cty.StringVal(string(t.p.gathered)), SrcRange: t.p.span(t.from)})
		t.texts++
	}
	t.any = false
}

// put reads an interpolation: "${" and an expression.
func (t *template) put() {
	p := t.p
	t.cut()
	p.at += 2
	p.spaces()
	from := *p
	value := p.named()
	if p.spaces(); p.bad || p.peek(0) != '}' {
		*p = from
		end := p.code(p.at)
		if value = p.library(end); p.bad || p.peek(0) != '}' {
			p.bad = true
			return
		}
	}
	p.at++
	t.parts = append(t.parts, value)
}

// done returns the text's expression.
func (t *template) done(start hcl.Pos) hclsyntax.Expression {
	p := t.p
	switch {
	case p.bad:
		return nil
	case len(t.parts) == 0:
		t.parts = []hclsyntax.Expression{&hclsyntax.LiteralValueExpr{Val: cty.StringVal(""), SrcRange: p.here()}}
	case len(t.parts) == 1 && t.texts == 0:
		return &hclsyntax.TemplateWrapExpr{Wrapped: t.parts[0], SrcRange: p.span(start)}
	}
	return &hclsyntax.TemplateExpr{Parts: t.parts, SrcRange: p.span(start)}
}

var escapes = [256]byte{'n': '\n', 't': '\t', 'r': '\r', '"': '"', '\\': '\\'}

// special has the characters that may mean something else in quotes.
var special = [0x80]bool{'"': true, '\\': true, '$': true, '%': true, '\n': true}

// ordinary returns how many bytes at the beginning of a text are ASCII, and stand for themselves in quotes.
func ordinary(text []byte) int {
	for i, c := range text {
		if c >= 0x80 || special[c] {
			return i
		}
	}
	return len(text)
}

// quoted reads a text in quotes.
func (p *plainParser) quoted() hclsyntax.Expression {
	start := p.pos()
	p.at++
	t := &template{p: p}
	for !p.bad {
		if n := ordinary(p.src[p.at:]); n > 0 {
			t.add(p.src[p.at:p.at+n], p.pos())
			p.at += n
		}
		switch c, next := p.peek(0), p.peek(1); {
		case c == '"':
			t.cut()
			p.at++
			return t.done(start)
		case c == '\\' && escapes[next] != 0:
			t.add([]byte{escapes[next]}, p.pos())
			p.at += 2
		case c == '$' && next == '{' && p.peek(2) != '~':
			t.put()
		case (c == '$' || c == '%') && next != c && next != '{':
			t.add([]byte{c}, p.pos())
			p.at++
		default:
			p.bad = true
		}
	}
	return nil
}

// heredoc reads a text of whole lines.
func (p *plainParser) heredoc() hclsyntax.Expression {
	start := p.pos()
	p.at += 2
	flush := p.peek(0) == '-'
	if flush {
		p.at++
	}
	marker := []byte(p.word())
	if p.bad || p.peek(0) != '\n' {
		p.bad = true
		return nil
	}
	p.newline()
	indent := 0
	if flush {
		indent = p.indent(marker)
	}
	t := &template{p: p}
	for !p.bad {
		n := bytes.IndexByte(p.src[p.at:], '\n')
		if n < 0 {
			p.bad = true
			return nil
		}
		line := p.src[p.at : p.at+n]
		if bytes.Equal(bytes.TrimSpace(line), marker) {
			t.cut()
			p.at += n
			return t.done(start)
		}
		if indent > 0 && len(bytes.Trim(line, " \t")) > 0 {
			p.at += indent
			t.add(nil, p.pos())
		}
		p.heredocLine(t, line)
	}
	return nil
}

// heredocLine reads the rest of a line with its end.
func (p *plainParser) heredocLine(t *template, line []byte) {
	end := p.at
	if n := bytes.IndexByte(p.src[p.at:], '\n'); n >= 0 {
		end += n
	}
	for !p.bad {
		n := bytes.IndexAny(p.src[p.at:end], "$%")
		if n < 0 {
			t.add(p.src[p.at:end+1], p.pos())
			p.at = end
			p.newline()
			return
		}
		if n > 0 {
			t.add(p.src[p.at:p.at+n], p.pos())
			p.at += n
		}
		switch c, next := p.peek(0), p.peek(1); {
		case c == '$' && next == '{' && p.peek(2) != '~' && IsASCII(line):
			was := p.line
			if t.put(); p.line != was { // what is put there goes on in other lines
				p.bad = true
			}
		case next != c && next != '{' && next != '\n':
			t.add([]byte{c}, p.pos())
			p.at++
		default:
			p.bad = true
		}
	}
}

// indent returns how many spaces all lines of a heredoc begin with that are not blank.
func (p *plainParser) indent(marker []byte) int {
	least := math.MaxInt
	for at := p.at; ; {
		n := bytes.IndexByte(p.src[at:], '\n')
		if n < 0 {
			p.bad = true
			return 0
		}
		line := p.src[at : at+n]
		if bytes.Equal(bytes.TrimSpace(line), marker) {
			return least
		}
		text := bytes.TrimLeft(line, " \t")
		if len(text) > 0 {
			if text[0] < ' ' || text[0] >= 0x80 { // it may be another kind of space
				p.bad = true
				return 0
			}
			least = min(least, len(line)-len(text))
		}
		at += n + 1
	}
}
