package syntax

import (
	"fmt"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// Parsing and evaluation are recursive, and Go cannot recover from a stack overflow. These limits prevent one.
const (
	maxNesting = 500    // nested brackets and templates
	maxChain   = 10_000 // chained operators, indexes and conditions
)

// maxTokens limits the tokens in a file. Each takes a few hundred bytes once parsed.
const maxTokens = 3_000_000

// previewBytes is how much of a large file is checked first. Lexing megabytes takes seconds.
const previewBytes = 64 << 10

// Check rejects source that is too large or too deeply nested to parse and evaluate safely.
func Check(src []byte, name string) error { return configGrammar.check(src, name) }

// CheckTemplate is Check for a bare template.
func CheckTemplate(src []byte, name string) error { return templateGrammar.check(src, name) }

// check lexes the source only if its estimate exceeds a limit.
func (g grammar) check(src []byte, name string) error {
	e := estimateOf(src, g.isTemplate)
	if e.tokens <= maxTokens && e.maxDepth <= maxNesting && e.longestChain <= maxChain {
		return nil
	}
	if len(src) > 16*previewBytes {
		tokens, _ := g.lex(src[:previewBytes], name, hcl.InitialPos)
		if err := checkTokens(beforeOpenComment(tokens)); err != nil {
			return err
		}
	}
	if e.tokens > maxTokens {
		return fmt.Errorf("it has more than %d words and signs; text of this size belongs into a file of its own", maxTokens)
	}
	tokens, _ := g.lex(src, name, hcl.InitialPos)
	return checkTokens(tokens)
}

// beforeOpenComment drops the tokens from an unterminated "/*" on, because the lexer reads such a comment as code.
func beforeOpenComment(tokens hclsyntax.Tokens) hclsyntax.Tokens {
	for i := 1; i < len(tokens); i++ {
		if tokens[i-1].Type == hclsyntax.TokenSlash && tokens[i].Type == hclsyntax.TokenStar {
			return tokens[:i-1]
		}
	}
	return tokens
}

func checkTokens(tokens hclsyntax.Tokens) error {
	var n depthCounter
	for i, token := range tokens {
		n.countToken(token.Type, identifierAt(tokens, i+1))
		switch line := token.Range.Start.Line; {
		case n.maxDepth > maxNesting:
			return fmt.Errorf("it is nested more than %d deep, in line %d", maxNesting, line)
		case n.longestChain > maxChain:
			return fmt.Errorf("an expression in it has more than %d operators, in line %d", maxChain, line)
		}
	}
	return nil
}

func identifierAt(tokens hclsyntax.Tokens, i int) string {
	if i >= len(tokens) || tokens[i].Type != hclsyntax.TokenIdent {
		return ""
	}
	return string(tokens[i].Bytes)
}

// A depthCounter tracks, token by token, the nesting depth and the length of the operator chain. The chain consists of
// the operators since the last comma or newline on each open level.
type depthCounter struct {
	levels                 []level
	chain                  int // the sum of the chain lengths of all levels
	maxDepth, longestChain int
}

// A level is one open bracket, quote or template.
type level struct {
	endsAtNewline bool // a newline ends an expression on this level
	chain         int
}

// countToken counts one token. next is the following identifier, which may be a template keyword like "if".
func (n *depthCounter) countToken(token hclsyntax.TokenType, next string) {
	if len(n.levels) == 0 {
		n.levels = append(n.levels, level{endsAtNewline: true})
	}
	top := &n.levels[len(n.levels)-1]
	switch token {
	case hclsyntax.TokenBang, hclsyntax.TokenMinus, hclsyntax.TokenPlus, hclsyntax.TokenStar, hclsyntax.TokenSlash,
		hclsyntax.TokenPercent, hclsyntax.TokenEqualOp, hclsyntax.TokenNotEqual, hclsyntax.TokenLessThan,
		hclsyntax.TokenLessThanEq, hclsyntax.TokenGreaterThan, hclsyntax.TokenGreaterThanEq, hclsyntax.TokenAnd,
		hclsyntax.TokenOr, hclsyntax.TokenQuestion, hclsyntax.TokenOBrack:
		n.extendChain(top, 1)
	case hclsyntax.TokenTemplateControl:
		switch next {
		case "if", "for":
			n.extendChain(top, 1)
		case "endif", "endfor":
			n.extendChain(top, -min(1, top.chain))
		}
	case hclsyntax.TokenNewline:
		if top.endsAtNewline {
			n.extendChain(top, -top.chain)
		}
	case hclsyntax.TokenComma:
		n.extendChain(top, -top.chain)
	}
	switch token {
	case hclsyntax.TokenOBrace:
		n.levels = append(n.levels, level{endsAtNewline: true})
	case hclsyntax.TokenOBrack, hclsyntax.TokenOParen, hclsyntax.TokenOQuote, hclsyntax.TokenOHeredoc,
		hclsyntax.TokenTemplateInterp, hclsyntax.TokenTemplateControl:
		n.levels = append(n.levels, level{})
	case hclsyntax.TokenCBrace, hclsyntax.TokenCBrack, hclsyntax.TokenCParen, hclsyntax.TokenCQuote,
		hclsyntax.TokenCHeredoc, hclsyntax.TokenTemplateSeqEnd:
		n.extendChain(top, -top.chain)
		n.levels = n.levels[:len(n.levels)-1]
	}
	n.maxDepth = max(n.maxDepth, len(n.levels)-1)
}

func (n *depthCounter) extendChain(top *level, by int) {
	top.chain += by
	n.chain += by
	n.longestChain = max(n.longestChain, n.chain)
}
