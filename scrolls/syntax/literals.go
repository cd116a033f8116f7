package syntax

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/apparentlymart/go-textseg/v17/textseg"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// A literal is a run of text tokens in a template, which hclsyntax would join to one LiteralValueExpr.
type literal struct {
	tokens hclsyntax.Tokens
	texts  []string // the value of each token
	start  hcl.Pos  // of the value, which begins after the indentation that "<<-" removes
}

// A template is a heredoc, a quoted string or a bare template.
type template struct {
	first      int      // the index of its first token, after the opening quote or marker
	runs       [][2]int // the bounds of each run of text tokens
	textTokens int
}

func isText(token hclsyntax.Token) bool {
	return token.Type == hclsyntax.TokenStringLit || token.Type == hclsyntax.TokenQuotedLit
}

// findLiterals returns the literals of all templates that have at least long text tokens, in source order.
func findLiterals(tokens hclsyntax.Tokens, long int) []*literal {
	var all []*literal
	open := []*template{{}}
	closeFrom := func(depth int) {
		for _, t := range open[depth:] {
			if t.textTokens >= long {
				all = append(all, t.literals(tokens)...)
			}
		}
		open = open[:depth]
	}
	for i, token := range tokens {
		switch t := open[len(open)-1]; {
		case token.Type == hclsyntax.TokenOQuote, token.Type == hclsyntax.TokenOHeredoc:
			open = append(open, &template{first: i + 1})
		case token.Type == hclsyntax.TokenCQuote, token.Type == hclsyntax.TokenCHeredoc:
			closeFrom(len(open) - 1)
		case isText(token):
			if i == 0 || !isText(tokens[i-1]) {
				t.runs = append(t.runs, [2]int{i, i})
			}
			t.runs[len(t.runs)-1][1]++
			t.textTokens++
		}
	}
	closeFrom(0)
	slices.SortFunc(all, func(a, b *literal) int { return a.start.Byte - b.start.Byte })
	return all
}

// literals returns the template's literals, without the white space that "~" and "<<-" remove. It returns nil for a
// template with a wrong escape sequence or character, which the parser must see to report it.
func (t *template) literals(tokens hclsyntax.Tokens) []*literal {
	var all []*literal
	// "<<-" removes nothing if a line begins with "${" or "%{".
	isIndented := t.first > 0 && hasPrefix(tokens[t.first-1].Bytes, "<<-") && isText(tokens[t.first])
	for _, run := range t.runs {
		from, to := run[0], run[1]
		l := &literal{tokens: tokens[from:to], texts: make([]string, to-from), start: tokens[from].Range.Start}
		for i, token := range l.tokens {
			var diags hcl.Diagnostics
			if l.texts[i], diags = hclsyntax.ParseStringLiteralToken(token); diags.HasErrors() {
				return nil
			}
		}
		last, next := len(l.texts)-1, tokens[to]
		if next.Type == hclsyntax.TokenInvalid || next.Type == hclsyntax.TokenBadUTF8 {
			return nil
		}
		if from > 0 && hasPrefix(tokens[from-1].Bytes, "~") {
			l.texts[0] = strings.TrimLeftFunc(l.texts[0], unicode.IsSpace)
		}
		if bytes.HasSuffix(next.Bytes, []byte("~")) {
			l.texts[last] = strings.TrimRightFunc(l.texts[last], unicode.IsSpace)
		}
		if strings.HasSuffix(l.texts[last], "\n") && next.Type != hclsyntax.TokenCHeredoc {
			isIndented = false
		}
		all = append(all, l)
	}
	if isIndented {
		removeIndentation(all)
	}
	return all
}

// removeIndentation removes the smallest indentation of a heredoc's lines from each line that is not blank.
func removeIndentation(literals []*literal) {
	var lines []*string
	smallest, startsLine := math.MaxInt, true
	for _, l := range literals {
		for i, text := range l.texts {
			rest, endsLine := strings.TrimLeftFunc(text, unicode.IsSpace), strings.HasSuffix(text, "\n")
			isBlank := rest == "" && endsLine
			if startsLine && !isBlank {
				lines = append(lines, &l.texts[i])
				smallest = min(smallest, utf8.RuneCountInString(text[:len(text)-len(rest)]))
			}
			startsLine = endsLine
		}
	}
	first := literals[0]
	firstLength := len(first.texts[0])
	for _, line := range lines {
		text := []byte(*line)
		for range smallest { // like hclsyntax, remove a combining mark with its blank
			size, _, _ := textseg.ScanGraphemeClusters(text, true) // it never fails at the end of the input
			text = text[size:]
		}
		*line = string(text)
	}
	if removed := firstLength - len(first.texts[0]); removed > 0 {
		first.start.Byte += removed
		first.start.Column += smallest
	}
}
