package syntax

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"pgregory.net/rapid"

	"golem/e2e/steady"
)

var (
	textPieces = []string{
		"\n", "\n  ", "\n  ", "\n    ", "\n\t ", "\r\n  ", "\n\u00a0 ", " ", "a", "b c", "$", "%", "$1", "$${", "%%{", "$${~", "~", "}", "(", "#", "/*",
		"e\u0301", "\u0301", "\u212b", "👩‍💻", `\\`, `\"`, "<<E", "E.",
		"${x}", "${~ x.y[0] ~}", "${x[*].y ~}", "${~ f(-1, {a = 2 / x})}", `${"é$%${x}"}`, "${x /* } */ # \"\n}", "${<<-I\n  i$\n   ${x}\n  I\n}", `${x["a$b"]}`,
	}
	wrongPieces = []string{"${", "${files[@]}", "%{HTTPS}", "%{ endif }", "%{ if x }", "${a:-b}", "\r", "\xff", `\d`, `"`, "{", "\nE\n"}
	directives  = [][]string{
		{"%{ if x }", "%{ endif }"}, {"%{~ if x ~}", "%{ else ~}", "%{~ endif }"}, {"%{ for k, v in x ~}", "%{ endfor ~}"},
	}
)

func drawText(t *rapid.T, depth int) string {
	text := strings.Join(rapid.SliceOfN(rapid.SampledFrom(textPieces), 0, 12).Draw(t, "pieces"), "")
	switch choice := rapid.IntRange(0, 15).Draw(t, "choice"); {
	case depth == 2:
	case choice == 9:
		text += rapid.SampledFrom(wrongPieces).Draw(t, "mistake") + drawText(t, depth+1)
	case choice > 9:
		for _, directive := range rapid.SampledFrom(directives).Draw(t, "directive") {
			text += directive + drawText(t, depth+1)
		}
	}
	return text
}

func drawConfig(t *rapid.T) []byte {
	src := rapid.SampledFrom([]string{"", "\ufeff", "# <<E\n"}).Draw(t, "start")
	for range rapid.IntRange(1, 2).Draw(t, "blocks") {
		form := rapid.SampledFrom([]string{"<<-E\n  %s\n  E\n", "<<E\n%s\nE\n", "<<-E\r\n%s\r\nE\r\n", `"%s"`}).Draw(t, "form")
		text := drawText(t, 0)
		if form[0] == '"' {
			text = strings.NewReplacer("\r\n  ", `\r`, "\n  ", `\n`).Replace(text)
		}
		src += "b l {\n a = [" + fmt.Sprintf(form, text) + ", x.y]\n c = 1\n}\n"
	}
	return []byte(src)
}

// compareWithPlain fails unless both ways to parse give the same tree with all positions, or the same first error.
func compareWithPlain[T any](t *rapid.T, src []byte, g grammar, parser func([]byte, string, hcl.Pos) (T, hcl.Diagnostics)) {
	want, wantDiags := parser(src, "a", hcl.InitialPos)
	got, diags := parse(src, "a", g, parser, rapid.IntRange(1, 6).Draw(t, "long"))
	switch {
	case len(diags) != len(wantDiags), len(diags) > 0 && !reflect.DeepEqual(diags[0], wantDiags[0]):
		t.Fatalf("%q:\n got %v\nwant %v", src, diags, wantDiags)
	case len(diags) == 0 && !reflect.DeepEqual(got, want):
		t.Fatalf("%q: the trees differ", src)
	}
}

func parseBody(src []byte, name string, start hcl.Pos) (hcl.Body, hcl.Diagnostics) {
	file, diags := hclsyntax.ParseConfig(src, name, start)
	return file.Body, diags
}

func TestLawShortenedHeredocsParseAsInPlainHCL(t *testing.T) {
	defer steady.Cases(1000, 20_000)()
	rapid.Check(t, func(t *rapid.T) { compareWithPlain(t, drawConfig(t), configGrammar, parseBody) })
}

func TestLawShortenedTemplatesParseAsInPlainHCL(t *testing.T) {
	defer steady.Cases(1000, 20_000)()
	rapid.Check(t, func(t *rapid.T) {
		compareWithPlain(t, []byte(drawText(t, 0)), templateGrammar, hclsyntax.ParseTemplate)
	})
}

func TestLawTheEstimateIsAsDeepAsTheTokens(t *testing.T) {
	defer steady.Cases(1000, 20_000)()
	rapid.Check(t, func(t *rapid.T) {
		src := append(drawConfig(t), "z = [[[[[[[[[[[[1]]]]]]]]]]]]\n"...)
		tokens, _ := hclsyntax.LexConfig(src, "a", hcl.InitialPos)
		var want depthCounter
		for i, token := range tokens {
			want.countToken(token.Type, identifierAt(tokens, i+1))
		}
		if got := estimateOf(src, false); got.maxDepth <= maxNesting && (got.maxDepth < want.maxDepth || got.longestChain < want.longestChain) {
			t.Fatalf("%q: depth %d and chain %d, want %d and %d", src, got.maxDepth, got.longestChain, want.maxDepth, want.longestChain)
		}
	})
}

// hclsyntax needs linear time for each pair of text tokens that it joins.
func TestTheParserJoinsNoTextOfALongTemplate(t *testing.T) {
	const rewrite = "  rewrite ^/a%20b/(.*)$ /c%20d/$1?$args permanent;"
	for name, src := range map[string]string{
		"plain":          "a = <<E\n" + strings.Repeat("line\n", 1000) + "E\n",
		"rewrites":       "a = <<-E\r\n" + strings.Repeat(rewrite+"\r\n", 1000) + "E\r\n",
		"interpolations": "a = <<-E\n" + strings.Repeat(rewrite+" ${x}\n", 1000) + "E\n",
		"quoted":         `a = "` + strings.Repeat(rewrite, 1000) + `"`,
		"with an error":  "a = <<E\n" + strings.Repeat("line\n", 1000) + "${files[@]}\nE\n",
		"without an end": "a = <<E\n" + strings.Repeat("line\n", 1000),
	} {
		joins := 0
		_, _ = parse([]byte(src), "a", configGrammar, func(src []byte, name string, start hcl.Pos) (hcl.Body, hcl.Diagnostics) {
			tokens, _ := hclsyntax.LexConfig(src, name, start)
			for i := range tokens[1:] {
				if isText(tokens[i]) && isText(tokens[i+1]) {
					joins++
				}
			}
			return parseBody(src, name, start)
		}, longTemplate)
		if joins > 1 {
			t.Errorf("%s: %d joins", name, joins)
		}
	}
}

func TestALongLabelKeepsItsText(t *testing.T) {
	label := strings.Repeat("a%", longTemplate)
	file, diags := ParseConfig([]byte(`b "`+label+`" {}`), "a")
	if got := file.Body.(*hclsyntax.Body).Blocks[0].Labels[0]; diags.HasErrors() || got != label {
		t.Errorf("%.20s: %v", got, diags)
	}
}

func TestOnlyTheParserLexesALargeScroll(t *testing.T) {
	src := []byte(strings.Repeat("file \"/a/${b}\" { # (\n content = <<E\nserver { ( $1\nE\n mode = f(\"[\")\n}\n", 20_000))
	g := grammar{lex: func([]byte, string, hcl.Pos) (hclsyntax.Tokens, hcl.Diagnostics) {
		t.Fatal("the source was lexed")
		return nil, nil
	}}
	if err := g.check(src, "a"); err != nil {
		t.Error(err)
	}
	_, _ = parse(src, "a", g, func([]byte, string, hcl.Pos) (hcl.Body, hcl.Diagnostics) { return nil, nil }, longTemplate)
}

func TestTheWordsOfAHeredocAreNoTokens(t *testing.T) {
	src := "a = <<E\n" + strings.Repeat("rewrite ^/old/a-b-c/d%20e/(.*)$ https://www.example.org/new/f%20g/$1?$args permanent;\n", 100_000) + "E\n"
	if err := Check([]byte(src), "a"); err != nil {
		t.Error(err)
	}
}
