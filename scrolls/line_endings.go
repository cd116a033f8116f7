package scrolls

import (
	"bytes"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

const bareCRSummary = "Lines end in carriage returns"

// checkBareCR reports a line that ends in a carriage return without a newline. After a line comment, the parser would
// treat the rest of the file as comment, so the file would look empty. Carriage returns in heredocs and block comments
// are allowed.
func checkBareCR(src []byte, name string) *hcl.Diagnostic {
	if !bytes.Contains(src, []byte("\r")) {
		return nil
	}
	tokens, _ := hclsyntax.LexConfig(src, name, hcl.InitialPos) // the parser reports lexer errors
	for _, token := range tokens {
		isLineComment := token.Type == hclsyntax.TokenComment && !bytes.HasPrefix(token.Bytes, []byte("/*"))
		hidesText := isLineComment && bytes.Contains(bytes.TrimSpace(token.Bytes), []byte("\r"))
		isStray := token.Type == hclsyntax.TokenInvalid && bytes.HasPrefix(token.Bytes, []byte("\r"))
		if hidesText || isStray {
			return &hcl.Diagnostic{
				Severity: hcl.DiagError, Summary: bareCRSummary,
				Detail:  name + ": its lines end in carriage returns alone. Save it with newlines, or convert it: sed -i 's/\\r/\\n/g' FILE",
				Subject: &hcl.Range{Filename: name, Start: token.Range.Start, End: token.Range.Start},
			}
		}
	}
	return nil
}
