package scrolls

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// sitesScroll has a file for each of n sites, with the JSON of an expression.
func sitesScroll(n int, expression string) string {
	var sites strings.Builder
	for i := range n {
		fmt.Fprintf(&sites, "s%d = { port = %[1]d }\n", i)
	}
	return fmt.Sprintf(`locals {
  sites = {
%s}
  map   = tomap(local.sites)
  names = keys(local.sites)
  set   = toset(local.names)
}
file "site" {
  for_each = local.sites
  path     = "/${each.key}"
  content  = jsonencode(%s)
}
`, &sites, expression)
}

func TestAnInstanceDoesNotPayForAWholeCollection(t *testing.T) {
	for _, expression := range []string{
		`lookup(local.sites, each.key).port`,
		`lookup(local.map, "no-${each.key}", null)`,
		`try(lookup(local.sites, "no-${each.key}"), 0)`,
		`[length(local.sites), length(local.set)]`,
		`[contains(keys(local.sites), each.key), contains(local.set, each.key), index(local.names, each.key)]`,
		`[element(local.names, each.value.port), slice(local.names, each.value.port, each.value.port + 1)]`,
		`[merge(local.sites, { a = 1 })[each.key], sort(local.names)[0], coalesce(local.sites, {})[each.key]]`,
		`[try(local.sites, {})[each.key], can(local.sites)]`,
		`(true ? local.sites : {})[each.key]`,
		`templatestring("$${lookup(sites, name).port}", { sites = local.sites, name = each.key })`,
	} {
		allocations := func(n int) float64 {
			text := sitesScroll(n, expression)
			return testing.AllocsPerRun(1, func() {
				if _, err := loadText(t, text); err != nil {
					t.Fatal(err)
				}
			})
		}
		if few, many := allocations(100), allocations(500); many > 6*few {
			t.Errorf("%s: %.0f allocations for 100 sites, and %.0f for 500", expression, few, many)
		}
	}
}

// The masker and the hints know only golem's conditional, so a parsed file must have no other.
func TestEachConditionalIsReplaced(t *testing.T) {
	const text = `a = IF
b = [IF, (IF), f(IF), x[IF], x[*][IF], "${IF}", "-${IF}", { IF = IF }, p ? IF : IF, "%{if IF}${IF}%{endif}", "%{for x in IF}%{if p}-%{endif}%{endfor}"]
c = { for x in IF : IF => IF if IF }
`
	file, diags := parseFile([]byte(strings.ReplaceAll(text, "IF", "p ? 1 : 2")), "a.hcl")
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	_ = hclsyntax.VisitAll(file.Body.(*hclsyntax.Body), func(node hclsyntax.Node) hcl.Diagnostics {
		if _, ok := node.(*hclsyntax.ConditionalExpr); ok {
			t.Errorf("HCL's conditional is left at %s", node.Range())
		}
		return nil
	})
}

func TestAConditionalEvaluatesEachResultOnce(t *testing.T) {
	long := "[" + strings.Repeat("1,", 200) + "]"
	file, diags := parseFile([]byte("a = "+strings.Repeat("false ? "+long+" : ", 60)+"[2]"), "a.hcl")
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	got, diags := file.Body.(*hclsyntax.Body).Attributes["a"].Expr.Value(nil)
	if want := cty.ListVal([]cty.Value{cty.NumberIntVal(2)}); !got.RawEquals(want) {
		t.Errorf("%#v, %v; want %#v", got, diags, want)
	}
}
