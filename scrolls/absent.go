package scrolls

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// countingAttrs returns the names of a block's arguments, without those that ensure = "absent" makes the loader ignore
// (see Kind.ReadsIfAbsent). So the file in a source, or a key of each.value, may be gone with the resource.
func (r *glyphReader) countingAttrs(block *hclsyntax.Block, kind *kindInfo, ctx *hcl.EvalContext) []string {
	names, ensure := sortedAttrs(block.Body), block.Body.Attributes["ensure"]
	if ensure == nil || kind.ReadsIfAbsent == nil {
		return names
	}
	probe := &Glyph{Attrs: Attrs{}}
	if r.evalAttribute(probe, kind, ensure, ctx); !isAbsent(probe.Attrs) {
		return names
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return kind.attrs[name] != nil && name != "ensure" && !slices.Contains(kind.ReadsIfAbsent, name)
	})
}
