package scrolls

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/gocty"
)

// UpgradeSettings are the upgrade block of a host's golem.hcl. Each list has names, or patterns of path.Match.
type UpgradeSettings struct {
	NeverRestart  []string `json:"never_restart,omitempty"`  // units not to restart after an upgrade replaced their files
	AlwaysRestart []string `json:"always_restart,omitempty"` // units to restart although golem would skip them by default
	ConvertsData  []string `json:"converts_data,omitempty"`  // packages whose new versions may convert their data
}

func (r *policyReader) readUpgradeSettings(block *hclsyntax.Block) (s UpgradeSettings) {
	r.log.rejectLabels(block, "An upgrade block has no label.")
	r.log.rejectBlocks(block.Body, "An upgrade block has no blocks in it.")
	lists := map[string]*[]string{"never_restart": &s.NeverRestart, "always_restart": &s.AlwaysRestart, "converts_data": &s.ConvertsData}
	for _, name := range sortedAttrs(block.Body) {
		attr := block.Body.Attributes[name]
		if lists[name] == nil {
			meant := suggestArgument(name, slices.Sorted(maps.Keys(lists)))
			r.log.fail("Unsupported argument", fmt.Sprintf("An upgrade block has no argument %q.%s", name, meant), attr.NameRange)
			continue
		}
		*lists[name] = r.readNamePatterns(attr)
	}
	return s
}

func (r *policyReader) readNamePatterns(attr *hclsyntax.Attribute) (patterns []string) {
	value, ok := r.exprs.eval(attr.Expr, r.exprs.ctx)
	if !ok || value.IsNull() {
		return nil
	}
	value, _ = value.UnmarkDeep()
	list, err := convert.Convert(value, cty.List(cty.String))
	if err != nil || gocty.FromCtyValue(list, &patterns) != nil {
		r.log.fail("Unsuitable value type", attr.Name+` is a list of names or patterns, like ["shop", "runner*"].`, attr.Expr.Range())
		return nil
	}
	for _, pattern := range patterns {
		if _, err := path.Match(pattern, ""); err != nil || pattern == "" {
			r.log.fail("Pattern is not valid", fmt.Sprintf("%s: %q is neither a name nor a pattern.", attr.Name, pattern), attr.Expr.Range())
		}
	}
	return patterns
}
