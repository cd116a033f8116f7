package scrolls

import (
	"fmt"
	"slices"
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
  list  = values(local.sites)
  tuple = [for name in local.names : name]
  nine  = [for i in range(9) : { for name in local.names : name => i }]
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
		`[for sites in local.nine : length(sites)]`,
		`[contains(keys(local.sites), each.key), contains(local.set, each.key), index(local.names, each.key)]`,
		`[element(local.names, each.value.port), slice(local.names, each.value.port, each.value.port + 1)]`,
		`[merge(local.sites, { a = 1 })[each.key], sort(local.names)[0], coalesce(local.sites, {})[each.key]]`,
		`[try(local.sites, {})[each.key], can(local.sites)]`,
		`(true ? local.sites : {})[each.key]`,
		`(true ? { names = local.tuple, me = each.key } : { names = [], me = "" }).names[each.value.port]`,
		`(false ? [{ sites = {} }] : [{ sites = local.sites }])[0].sites[each.key]`,
		`[index(local.list[*].port, each.value.port), values(local.sites).*.port[0]]`,
		`{ for name, site in local.sites : site.port => upper(name) }[each.value.port]`,
		`length([for site in local.sites : site if site.port != null])`,
		`length(flatten([for sites in [local.sites, local.map] : keys(sites)]))`,
		`templatestring("$${index(list[*].port, port)}", { list = local.list, port = each.value.port })`,
		`[local.sites == null, local.names != [] && local.sites == local.map, keys(local.sites) == local.names]`,
		`lookup(local.sites, each.key, null) == null`,
		`[jsondecode(file("sites.json"))[each.key], filesha256("sites.json")]`,
		`contains(fileset(".", "s*"), each.key)`,
		`templatestring("$${lookup(sites, name).port}", { sites = local.sites, name = each.key })`,
	} {
		allocations := func(n int) float64 {
			files, ports := map[string]string{"scroll.hcl": sitesScroll(n, expression)}, make([]string, n)
			for i := range n {
				files[fmt.Sprint("s", i)], ports[i] = "", fmt.Sprintf(`"s%d": %[1]d`, i)
			}
			files["sites.json"] = "{" + strings.Join(ports, ",") + "}"
			dir := write(t, files)
			return testing.AllocsPerRun(1, func() {
				if _, err := loadDir(dir); err != nil {
					t.Fatal(err)
				}
			})
		}
		if few, many := allocations(100), allocations(500); many > 6*few {
			t.Errorf("%s: %.0f allocations for 100 sites, and %.0f for 500", expression, few, many)
		}
	}
}

func TestTheInstancesOfAModuleShareALargeInput(t *testing.T) {
	const module = `variable "name" {}
variable "all" { type = map(object({ port = number, tls = optional(bool, true) })) }
variable "untyped" {}
variable "texts" { type = map(object({ port = string })) }
file "site" {
  path    = "/${var.name}"
  content = jsonencode([var.all[var.name], var.texts[var.name], length(var.untyped)])
}
`
	allocations := func(n int) float64 {
		locals, _, _ := strings.Cut(sitesScroll(n, ""), `file "site"`)
		dir := write(t, map[string]string{"site/main.hcl": module, "scroll.hcl": locals + `scroll "site" {
  for_each = local.sites
  source   = "./site"
  name     = each.key
  all      = local.sites
  untyped  = local.sites
  texts    = local.sites
}
`})
		return testing.AllocsPerRun(1, func() {
			s, err := loadDir(dir, func(o *Options) { o.Offline, o.Validating = true, true })
			if err != nil {
				t.Fatal(err)
			}
			if got, want := s.Leaves[1].Glyphs[0].Attrs["content"], fmt.Sprintf(`[{"port":1,"tls":true},{"port":"1"},%d]`, n); got != want {
				t.Fatalf("the second site has %s, want %s", got, want)
			}
		})
	}
	if few, many := allocations(100), allocations(500); many > 6*few {
		t.Errorf("%.0f allocations for 100 sites, and %.0f for 500", few, many)
	}
}

func TestALoopReadsAFileOnceForEachDirectory(t *testing.T) {
	const scroll = `scroll "outer" {
  file "site" {
    for_each = toset(["a", "b", "c"])
    path     = "/${each.key}"
    content  = "${file("name")} ${file("/etc/name")}"
  }
}
scroll "inner" { source = "./inner" }
`
	dir := write(t, map[string]string{
		"scroll.hcl": scroll, "name": "outer", "inner/name": "inner", "inner/main.hcl": `file "/inner" { content = file("name") }`,
	})
	reads := 0
	s, err := loadDir(dir, func(o *Options) {
		o.HostDisk = func(q DiskQuery) (DiskAnswer, error) {
			if q.Op == diskRead {
				reads++
			}
			return DiskAnswer{Data: []byte("host")}, nil
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	var got []any
	for _, leaf := range s.Leaves {
		for _, g := range leaf.Glyphs {
			got = append(got, g.Attrs["content"])
		}
	}
	if want := []any{"outer host", "outer host", "outer host", "inner"}; !slices.Equal(got, want) || reads != 1 {
		t.Errorf("%q after %d reads on the host; want %q after one", got, reads, want)
	}
}

// The masker and the hints know only golem's conditional and equality, so a parsed file must have no others.
func TestEachConditionalAndEqualityIsReplaced(t *testing.T) {
	const text = `a = IF
b = [IF, (IF), f(IF), x[IF], x[*][IF], "${IF}", "-${IF}", { IF = IF }, p ? IF : IF, "%{if IF}${IF}%{endif}", "%{for x in IF}%{if p}-%{endif}%{endfor}"]
c = { for x in IF : IF => IF if IF }
`
	file, diags := parseFile([]byte(strings.ReplaceAll(text, "IF", "p == q != r && s == t ? 1 == 2 : 2 != 1")), "a.hcl")
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	_ = hclsyntax.VisitAll(file.Body.(*hclsyntax.Body), func(node hclsyntax.Node) hcl.Diagnostics {
		if _, ok := node.(*hclsyntax.ConditionalExpr); ok {
			t.Errorf("HCL's conditional is left at %s", node.Range())
		}
		if binary, ok := node.(*hclsyntax.BinaryOpExpr); ok && binary.Op != hclsyntax.OpLogicalAnd {
			t.Errorf("HCL's equality is left at %s", node.Range())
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
