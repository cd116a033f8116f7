package syntax

import (
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

func TestHugeNestingIsRefusedWithoutLexingAllOfIt(t *testing.T) {
	src, lexed := "a = "+strings.Repeat(`f(")", "]", `, 300_000)+strings.Repeat(")", 300_000), 0
	err := grammar{lex: func(src []byte, name string, start hcl.Pos) (hclsyntax.Tokens, hcl.Diagnostics) {
		lexed += len(src)
		return hclsyntax.LexConfig(src, name, start)
	}}.check([]byte(src), "a.hcl")
	if err == nil || !strings.Contains(err.Error(), "nested more than 500 deep") || lexed > len(src)/10 {
		t.Errorf("after %d bytes: %v", lexed, err)
	}
}

func TestFlatSourceMayHaveAnyNumberOfBrackets(t *testing.T) {
	text := strings.Repeat("an open ( ", 110_000)
	for name, src := range map[string]string{
		"blocks":  strings.Repeat("b {\n a = f([\"${x}(\"]) # (\n c = <<E\n%{if x~}$${ ( %{endif}\nE\n}\n", 1000),
		"comment": "/* " + text + " */",
		"string":  `a = "` + text + `"`,
		"heredoc": "a = <<E\n" + text + "\nE\n",
	} {
		if err := Check([]byte(src), "a.hcl"); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
