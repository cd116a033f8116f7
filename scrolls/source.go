package scrolls

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"golem/internal/bounded"
	"golem/internal/pattern"
	"golem/scrolls/syntax"
)

// readSource reads an HCL file as UTF-8 with LF line endings. role describes the file in error messages.
func readSource(role, name string) ([]byte, error) {
	src, err := readDecoded(role, name)
	return toUnixNewlines(src), err
}

// readDecoded reads an HCL file and keeps its line endings. Invalid UTF-8 is returned unchanged, so that parseFile can
// report its position.
func readDecoded(role, name string) ([]byte, error) {
	src, err := readBytes(role, name)
	if err != nil {
		return nil, err
	}
	return decodeSource(role, name, src)
}

// readBytes reads a regular file of at most MaxSourceFile bytes.
func readBytes(role, name string) ([]byte, error) {
	st, err := os.Stat(name)
	if err == nil && !st.Mode().IsRegular() {
		err = errors.New("it is not a regular file")
	}
	if err == nil && st.Size() > MaxSourceFile {
		err = bounded.TooLargeError(MaxSourceFile)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s %s: %w", role, name, unwrapPathError(err))
	}
	src, err := os.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("read %s %s: %w", role, name, unwrapPathError(err))
	}
	return src, nil
}

// decodeSource converts HCL source to UTF-8, and checks that it is within the parser's limits.
func decodeSource(role, name string, src []byte) ([]byte, error) {
	text, err := Decoded(src)
	if err == nil {
		err = syntax.Check(text, name)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s %s: %w", role, name, err)
	}
	return text, nil
}

// yamlStart matches text that begins like YAML and cannot be HCL, after any comments.
var yamlStart = pattern.Of(`^(?:\s*(?:#.*)?\n)*(?:---|- |[\w-]+:(?:\s|$))`)

// detectOtherLanguage returns "YAML" or "JSON" if the file looks like one of those, or "".
func detectOtherLanguage(src []byte, name string) string {
	switch ending := filepath.Ext(name); {
	case ending == ".yml", ending == ".yaml", yamlStart().Match(src):
		return "YAML"
	case bytes.HasPrefix(bytes.TrimSpace(src), []byte("{")):
		return "JSON"
	}
	return ""
}

// parseFile parses an HCL file, and adds hints to common syntax errors. It also rejects numbers that are too large to
// print.
func parseFile(src []byte, name string) (*hcl.File, hcl.Diagnostics) {
	if d := checkBareCR(src, name); d != nil {
		return &hcl.File{}, hcl.Diagnostics{d} // no snippet: it would show the whole file
	}
	file, diags := syntax.ParseConfig(src, name)
	diags = dropRepeatedQuoteErrors(diags)
	for _, d := range diags {
		d.Extra = badSyntax{}
		switch d.Summary {
		case "Invalid escape sequence":
			d.Detail += ` A backslash itself is written twice, as in "\\d+".`
		case "Invalid single-argument block definition":
			d.Detail = "A block on one line takes one argument. Write each on a line of its own."
		case "Unterminated template string":
			d.Detail += unclosedHeredocHint(src)
		}
	}
	diags = explainSequence(explainHeredoc(diags, src), src)
	if other := detectOtherLanguage(src, name); diags.HasErrors() && other != "" {
		diags = diags[:1]
		diags[0].Detail = "A scroll is written in HCL, not in " + other + ". golem new writes a first one."
	}
	if diags.HasErrors() {
		return file, explainLabels(diags)
	}
	body, ok := file.Body.(*hclsyntax.Body)
	if !ok {
		return file, diags
	}
	return file, append(diags, checkArithmetic(body)...)
}

// checkArithmetic rejects number literals that are out of range, and replaces operators as replaceOperators does.
func checkArithmetic(parsed hclsyntax.Node) hcl.Diagnostics {
	return hclsyntax.VisitAll(parsed, func(node hclsyntax.Node) hcl.Diagnostics {
		replaceOperator(node)
		literal, ok := node.(*hclsyntax.LiteralValueExpr)
		if !ok || numbersInRange(literal.Val) {
			return nil
		}
		return hcl.Diagnostics{numberTooLarge(literal.SrcRange)}
	})
}

func numberTooLarge(at hcl.Range) *hcl.Diagnostic {
	return &hcl.Diagnostic{Severity: hcl.DiagError, Summary: "Number is out of range", Detail: "A number has at most about 300 digits.", Subject: &at}
}

// dropRepeatedQuoteErrors keeps only the first error about an unterminated string. The parser repeats it for each later
// line, where quoted and unquoted text are swapped.
func dropRepeatedQuoteErrors(diags hcl.Diagnostics) hcl.Diagnostics {
	found := false
	return slices.DeleteFunc(diags, func(d *hcl.Diagnostic) bool {
		again := found && d.Summary == "Invalid multi-line string"
		found = found || d.Summary == "Invalid multi-line string"
		return again
	})
}

// explainLabels rewrites the error for an interpolation in a block label.
func explainLabels(diags hcl.Diagnostics) hcl.Diagnostics {
	for _, d := range diags {
		if strings.HasPrefix(d.Detail, "Template sequences are not allowed in this string.") {
			d.Summary = "Label cannot contain an expression"
			d.Detail = `"${" is not allowed in a label. Write the expression in an argument of the block: path = …, name = … or unit = …, depending on the kind. ` +
				`To have a literal "$", double it: "$$".`
		}
	}
	return diags
}

// unwrapPathError unwraps a *fs.PathError, for messages that already name the path.
func unwrapPathError(err error) error {
	if named, ok := errors.AsType[*fs.PathError](err); ok {
		return named.Err
	}
	return err
}
