package syntax

import (
	"bytes"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// ParseConfig parses a file of HCL as hclsyntax.ParseConfig does, which alone decides what is right. Most of a scroll is
// plain blocks, and these a plainParser reads many times faster into the very same tree. Whatever it does not know, and every
// file with a mistake, is the library's.
func ParseConfig(src []byte, name string) (*hcl.File, hcl.Diagnostics) {
	if file, _ := ParsePlain(src, name); file != nil {
		return file, nil
	}
	return hclsyntax.ParseConfig(src, name, hcl.InitialPos)
}

// ParsePlain returns the file, and the parts of it that the library parsed; nil if the library has to parse all of it.
// It takes any bytes: every part that it gives to the library is within the limits of Check.
func ParsePlain(src []byte, name string) (file *hcl.File, read []hclsyntax.Node) {
	if bytes.IndexByte(src, '\r') >= 0 || !bytes.HasSuffix(src, []byte("\n")) || bytes.HasPrefix(src, []byte("\xef\xbb\xbf")) || !utf8.Valid(src) {
		return nil, nil
	}
	file, _ = hclsyntax.ParseConfig(nil, name, hcl.InitialPos) // it also knows how to find its way in its body
	body, ok := file.Body.(*hclsyntax.Body)
	if !ok {
		return nil, nil
	}
	p := &plainParser{src: src, name: name, line: 1}
	if !p.file(body) {
		return nil, nil
	}
	file.Bytes = src
	return file, p.read
}

// A plainParser reads blocks, and arguments whose values are texts, heredocs, true, false or names. It gives any other value to
// the library. It has failed once bad is set.
type plainParser struct {
	src   []byte
	name  string
	at    int
	line  int // from 1
	start int // of the line
	deep  int // how many blocks and templates are open
	bad   bool
	read  []hclsyntax.Node // the parts that the library parsed

	gathered []byte // the text of a template since its last part
}

// enter opens a block or a template. There may be too many in each other.
func (p *plainParser) enter() bool {
	p.deep++
	return p.deep <= maxNesting
}

// takes reports whether the library's recursion can take a part of the file.
func (p *plainParser) takes(part []byte) bool {
	nesting, operators := byteDepth(part)
	return p.deep+nesting <= maxNesting && operators <= maxChain
}

func (p *plainParser) pos() hcl.Pos {
	return hcl.Pos{Line: p.line, Column: p.at - p.start + 1, Byte: p.at}
}

// span returns the range that was read since a position.
func (p *plainParser) span(from hcl.Pos) hcl.Range {
	return hcl.Range{Filename: p.name, Start: from, End: p.pos()}
}

func (p *plainParser) here() hcl.Range { return p.span(p.pos()) }

// peek returns the next byte, or one further on; 0 after the end.
func (p *plainParser) peek(more int) byte {
	if p.at+more < len(p.src) {
		return p.src[p.at+more]
	}
	return 0
}

func (p *plainParser) newline() {
	p.at++
	p.line++
	p.start = p.at
}

func (p *plainParser) spaces() {
	for p.peek(0) == ' ' || p.peek(0) == '\t' {
		p.at++
	}
}

// comment reports whether a comment begins here that ends with the line.
func (p *plainParser) comment() bool { return p.peek(0) == '#' || p.peek(0) == '/' && p.peek(1) == '/' }

// blank passes empty lines and comments.
func (p *plainParser) blank() {
	for {
		p.spaces()
		if p.comment() {
			p.toLineEnd()
		}
		if p.at == len(p.src) || p.src[p.at] != '\n' {
			return
		}
		p.newline()
	}
}

func (p *plainParser) toLineEnd() {
	if n := bytes.IndexByte(p.src[p.at:], '\n'); n >= 0 {
		p.at += n
	} else {
		p.at = len(p.src)
	}
}

// lineEnds reports whether nothing but a comment follows on the line.
func (p *plainParser) lineEnds() bool {
	p.spaces()
	return p.at == len(p.src) || p.src[p.at] == '\n' || p.comment()
}

func letter(c byte) bool { return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_' }

// word reads an identifier.
func (p *plainParser) word() string {
	from := p.at
	if !letter(p.peek(0)) {
		p.bad = true
		return ""
	}
	for letter(p.peek(0)) || p.peek(0) >= '0' && p.peek(0) <= '9' || p.peek(0) == '-' {
		p.at++
	}
	if p.peek(0) >= 0x80 { // it may go on
		p.bad = true
	}
	return string(p.src[from:p.at])
}

// file reads the whole file. A block that it does not know how to read it gives to the library, and goes on after it.
func (p *plainParser) file(body *hclsyntax.Body) bool {
	body.Attributes, body.Blocks = hclsyntax.Attributes{}, hclsyntax.Blocks{}
	p.spaces()
	if p.peek(0) == '/' && p.peek(1) == '*' {
		return false
	}
	first := p.pos()
	for p.blank(); p.at < len(p.src); p.blank() {
		from := *p
		if p.item(body, false); !p.bad {
			continue
		}
		if *p = from; !p.leave(body) {
			return false
		}
	}
	body.SrcRange, body.EndRange = p.span(first), p.here()
	return true
}

// leave has the library read the text from here to the next line that is only "}". If that is not the end of a block, the
// library finds a mistake, and then it reads the whole file.
func (p *plainParser) leave(body *hclsyntax.Body) bool {
	from := p.pos()
	n := bytes.Index(p.src[p.at:], []byte("\n}\n"))
	if n < 0 {
		return false
	}
	part := p.src[p.at : p.at+n+3]
	if !p.takes(part) {
		return false
	}
	file, diags := hclsyntax.ParseConfig(part, p.name, from)
	read, ok := file.Body.(*hclsyntax.Body)
	if !ok || len(diags) > 0 {
		return false
	}
	p.read = append(p.read, read)
	for name, attr := range read.Attributes {
		if body.Attributes[name] != nil {
			return false
		}
		body.Attributes[name] = attr
	}
	body.Blocks = append(body.Blocks, read.Blocks...)
	p.line += bytes.Count(part, []byte("\n"))
	p.at += len(part)
	p.start = p.at
	return true
}

// item reads an argument or a block. alone says that it is the only one of its block, on one line with the braces.
func (p *plainParser) item(body *hclsyntax.Body, alone bool) {
	start := p.pos()
	word := p.word()
	named := p.span(start)
	p.spaces()
	if p.bad {
		return
	}
	if p.peek(0) == '=' {
		p.argument(body, word, named)
	} else if !alone {
		p.block(body, word, named)
	} else {
		p.bad = true
	}
	p.bad = p.bad || !alone && !p.lineEnds()
}

func (p *plainParser) argument(body *hclsyntax.Body, word string, named hcl.Range) {
	equals := p.pos()
	p.at++
	attr := &hclsyntax.Attribute{Name: word, NameRange: named, EqualsRange: p.span(equals)}
	p.spaces()
	attr.Expr = p.value()
	attr.SrcRange = p.span(named.Start)
	if p.bad = p.bad || body.Attributes[word] != nil; !p.bad {
		body.Attributes[word] = attr
	}
}

func (p *plainParser) block(body *hclsyntax.Body, word string, named hcl.Range) {
	defer func() { p.deep-- }()
	p.bad = !p.enter()
	block := &hclsyntax.Block{Type: word, TypeRange: named}
	for p.peek(0) != '{' && !p.bad {
		at, label := p.pos(), ""
		if p.peek(0) == '"' {
			label = p.label()
		} else {
			label = p.word()
		}
		block.Labels, block.LabelRanges = append(block.Labels, label), append(block.LabelRanges, p.span(at))
		p.spaces()
	}
	if p.bad {
		return
	}
	open := p.pos()
	p.at++
	block.OpenBraceRange = p.span(open)
	p.spaces()
	if p.peek(0) != '}' && !p.lineEnds() {
		inner := &hclsyntax.Body{Attributes: hclsyntax.Attributes{}}
		p.item(inner, true)
		for _, attr := range inner.Attributes { // there is but one
			inner.SrcRange = attr.SrcRange
			inner.EndRange = hcl.Range{Filename: p.name, Start: attr.SrcRange.End, End: attr.SrcRange.End}
		}
		block.Body = inner
		p.spaces()
	} else {
		block.Body = &hclsyntax.Body{Attributes: hclsyntax.Attributes{}, Blocks: hclsyntax.Blocks{}}
		for p.blank(); p.peek(0) != '}' && !p.bad; p.blank() {
			p.item(block.Body, false)
		}
	}
	if p.bad || p.peek(0) != '}' {
		p.bad = true
		return
	}
	closing := p.pos()
	p.at++
	block.CloseBraceRange = p.span(closing)
	if block.Body.Blocks != nil {
		block.Body.SrcRange, block.Body.EndRange = p.span(open), p.here()
	}
	body.Blocks = append(body.Blocks, block)
}
