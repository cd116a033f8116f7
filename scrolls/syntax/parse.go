package syntax

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// longTemplate is the number of tokens from which a template is shortened before it is parsed.
const longTemplate = 500

// A grammar is one of hclsyntax's two kinds of source.
type grammar struct {
	isTemplate bool
	lex        func([]byte, string, hcl.Pos) (hclsyntax.Tokens, hcl.Diagnostics)
}

var (
	configGrammar   = grammar{lex: hclsyntax.LexConfig}
	templateGrammar = grammar{isTemplate: true, lex: hclsyntax.LexTemplate}
)

// ParseConfig returns the result of hclsyntax.ParseConfig, in linear time.
func ParseConfig(src []byte, name string) (*hcl.File, hcl.Diagnostics) {
	file, diags := parse(src, name, configGrammar, hclsyntax.ParseConfig, longTemplate)
	file.Bytes = src
	return file, diags
}

// ParseTemplate returns the result of hclsyntax.ParseTemplate, in linear time.
func ParseTemplate(src []byte, name string) (hclsyntax.Expression, hcl.Diagnostics) {
	return parse(src, name, templateGrammar, hclsyntax.ParseTemplate, longTemplate)
}

// parse calls parser without the text of templates that have at least long tokens, and puts the text into the tree.
func parse[T any](src []byte, name string, g grammar, parser func([]byte, string, hcl.Pos) (T, hcl.Diagnostics), long int) (T, hcl.Diagnostics) {
	if estimateOf(src, g.isTemplate).longestTemplate >= long {
		tokens, _ := g.lex(src, name, hcl.InitialPos) // the parser reports the same errors
		short := shorten(src, findLiterals(tokens, long))
		tree, diags := parser(short.src, name, hcl.InitialPos)
		// A block's label or a constant index is no literal in the tree, so its text cannot be restored.
		if isComplete := short.restore(&tree, diags); isComplete || diags.HasErrors() {
			return tree, diags
		}
	}
	return parser(src, name, hcl.InitialPos)
}
