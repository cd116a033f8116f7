package hcltext

import (
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

func TestAQuotedTextIsReadBackAsItIs(t *testing.T) {
	texts := []string{"", `a "b" \c`, "${a} %{b}", "line\nline\t", "\x1b[0m\a\v", "größer"}
	expr, diags := hclsyntax.ParseExpression([]byte(QuoteAll(texts)), "cure", hcl.InitialPos)
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	list, diags := expr.Value(nil)
	if diags.HasErrors() || list.LengthInt() != len(texts) {
		t.Fatalf("%#v: %v", list, diags)
	}
	for i, got := range list.AsValueSlice() {
		if got.AsString() != texts[i] {
			t.Errorf("%q is read as %q", texts[i], got.AsString())
		}
	}
}
