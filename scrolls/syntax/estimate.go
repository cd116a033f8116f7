package syntax

import (
	"bytes"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// An estimate tells whether source is large or deep enough to need a look at its tokens. It comes from one pass over
// the bytes, which only tells code from comments and text. No estimate affects the meaning of source.
type estimate struct {
	depthCounter
	tokens          int
	longestTemplate int // in tokens

	open []region // the innermost is last
}

// A region is the whole source, a quoted string, a heredoc, or the code between braces.
type region struct {
	isText, isQuoted bool
	marker           []byte // the word that ends a heredoc
	tokens           int
}

// estimateOf estimates a bare template or, if isTemplate is false, code. It stops after maxTokens.
func estimateOf(src []byte, isTemplate bool) *estimate {
	e := &estimate{open: []region{{isText: isTemplate}}}
	for at := 0; at < len(src) && e.tokens <= maxTokens; {
		switch {
		case e.open[len(e.open)-1].isText:
			at += e.skipText(src[at:], at > 0 && src[at-1] == '\n')
		case src[at] == ' ' || src[at] == '\t':
			at++
			continue
		default:
			at += e.skipCode(src[at:])
		}
		e.tokens++
	}
	return e
}

func (e *estimate) enter(r region, token hclsyntax.TokenType, keyword string) {
	e.open = append(e.open, r)
	e.countToken(token, keyword)
}

func (e *estimate) leave() {
	e.open = e.open[:max(1, len(e.open)-1)]
	e.countToken(hclsyntax.TokenCBrace, "")
}

// skipCode counts the first token of code, and returns its length.
func (e *estimate) skipCode(code []byte) int {
	switch {
	case code[0] == '#', hasPrefix(code, "//"):
		return len(firstLine(code))
	case hasPrefix(code, "/*"):
		if end := bytes.Index(code[2:], []byte("*/")); end >= 0 {
			return end + len("/**/")
		}
		e.maxDepth, e.tokens = maxNesting+1, e.tokens+len(code) // assume the worst: the lexer reads an open comment as code
		return len(code)
	case hasPrefix(code, "<<"):
		rest := bytes.TrimPrefix(code[2:], []byte("-"))
		marker := rest[:wordLength(rest, true)]
		endsLine := hasPrefix(rest[len(marker):], "\n") || hasPrefix(rest[len(marker):], "\r\n")
		if endsLine && hclsyntax.ValidIdentifier(string(marker)) {
			e.enter(region{isText: true, marker: marker}, hclsyntax.TokenOHeredoc, "")
			return len(firstLine(code))
		}
	}
	switch c := code[0]; c {
	case '"':
		e.enter(region{isText: true, isQuoted: true}, hclsyntax.TokenOQuote, "")
	case '{':
		e.enter(region{}, hclsyntax.TokenOBrace, "")
	case '}':
		e.leave()
	case '(', ')', '[', ']', ',', '\n':
		e.countToken(hclsyntax.TokenType(c), "") // the type of these tokens is their character
	case '!', '-', '?', '+', '*', '/', '%', '=', '<', '>', '&', '|':
		e.countToken(hclsyntax.TokenPlus, "")
	}
	return max(1, wordLength(code, false))
}

// skipText counts the first token of a template's text, and returns its length.
func (e *estimate) skipText(text []byte, startsLine bool) int {
	r := &e.open[len(e.open)-1]
	r.tokens++
	e.longestTemplate = max(e.longestTemplate, r.tokens)
	switch {
	case startsLine && r.marker != nil && bytes.Equal(bytes.TrimSpace(firstLine(text)), r.marker):
		e.leave()
		return len(bytes.TrimSuffix(firstLine(text), []byte("\n")))
	case hasPrefix(text, "$${"), hasPrefix(text, "%%{"):
		return 3
	case hasPrefix(text, "${"):
		e.enter(region{}, hclsyntax.TokenTemplateInterp, "")
		return 2
	case hasPrefix(text, "%{"):
		rest := bytes.TrimLeft(text[2:], "~ \t")
		e.enter(region{}, hclsyntax.TokenTemplateControl, string(rest[:wordLength(rest, true)]))
		return 2
	case r.isQuoted && text[0] == '"':
		e.leave()
		return 1
	}
	return literalLength(text, r.isQuoted)
}

// literalLength returns the length of the first literal token in text. A "$" or "%" is a token of its own.
func literalLength(text []byte, isQuoted bool) int {
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '$', c == '%', isQuoted && c == '"':
			return max(1, i)
		case c == '\n':
			return i + 1
		case isQuoted && c == '\\':
			i++
		}
	}
	return len(text)
}

// wordLength returns the length of the name or number at the start of code.
func wordLength(code []byte, withDashes bool) int {
	for i, c := range code {
		switch {
		case c == '_', c >= '0' && c <= '9', c >= 'A' && c <= 'Z', c >= 'a' && c <= 'z', c >= 0x80, withDashes && c == '-':
		default:
			return i
		}
	}
	return len(code)
}

// firstLine returns the first line of src, with its newline.
func firstLine(src []byte) []byte {
	if end := bytes.IndexByte(src, '\n'); end >= 0 {
		return src[:end+1]
	}
	return src
}

func hasPrefix(src []byte, prefix string) bool { return bytes.HasPrefix(src, []byte(prefix)) }
