package scrolls

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"golem/internal/pattern"
)

var (
	// heredocWithRest matches the rest of a line that begins a heredoc, if a blank or a comment follows the marker.
	heredocWithRest = pattern.Of(`^(<<-?[\pL_][\pL\d_-]*)((?:[ \t]+(?:#.*|//.*)?|#.*))(?:\n|$)`)
	// shellHeredoc matches an opening marker that only a shell accepts: in quotes, or after a blank.
	shellHeredoc = pattern.Of(`^(<<-?)[ \t'"]+([\pL_][\pL\d_-]*)['"]?[ \t]*(?:\n|$)`)
)

// explainHeredoc rewrites the error for a heredoc's invalid opening marker. It drops the later diagnostics, because the
// parser read the heredoc's text as HCL.
func explainHeredoc(diags hcl.Diagnostics, src []byte) hcl.Diagnostics {
	for _, d := range diags {
		if d.Subject == nil || d.Subject.Start.Byte >= len(src) {
			continue
		}
		summary, detail := describeInvalidMarker(src[d.Subject.Start.Byte:])
		if summary == "" {
			continue
		}
		d.Summary, d.Detail = summary, detail
		return slices.DeleteFunc(diags, func(other *hcl.Diagnostic) bool {
			return other != d && (other.Subject == nil || other.Subject.Start.Byte >= d.Subject.Start.Byte)
		})
	}
	return diags
}

// describeInvalidMarker describes the invalid heredoc marker at the start of text. Without one, summary is empty.
func describeInvalidMarker(text []byte) (summary, detail string) {
	if found := shellHeredoc().FindSubmatch(text); found != nil {
		return "Heredoc marker is not valid",
			fmt.Sprintf("Write %s%s, without quotes or spaces. For a literal ${ in the text, write $${.", found[1], found[2])
	}
	found := heredocWithRest().FindSubmatch(text)
	if found == nil {
		return "", ""
	}
	rest := "a blank"
	if len(bytes.TrimSpace(found[2])) > 0 {
		rest = "a comment"
	}
	return "Heredoc marker does not end its line",
		fmt.Sprintf("There is %s after %s. Remove it: the line must end right after the marker.", rest, found[1])
}

// unclosedHeredocHint says how to close the heredoc that is still open at the end of src, with a leading space. It
// returns "" if all heredocs are closed.
func unclosedHeredocHint(src []byte) string {
	tokens, _ := hclsyntax.LexConfig(src, "", hcl.InitialPos) // the parser reports lexer errors
	var open []hclsyntax.Token
	for _, token := range tokens {
		if token.Type == hclsyntax.TokenOHeredoc {
			open = append(open, token)
		} else if token.Type == hclsyntax.TokenCHeredoc && len(open) > 0 {
			open = open[:len(open)-1]
		}
	}
	if len(open) == 0 {
		return ""
	}
	opening := open[len(open)-1]
	marker := bytes.TrimSpace(bytes.TrimLeft(opening.Bytes, "<-"))
	if lastLine := src[bytes.LastIndexByte(src, '\n')+1:]; bytes.Equal(bytes.TrimSpace(lastLine), marker) {
		return fmt.Sprintf(" Add a line break after the %s at the end of the file.", marker)
	}
	return fmt.Sprintf(" The heredoc that begins on line %d must end with %s on a line of its own.", opening.Range.Start.Line, marker)
}
