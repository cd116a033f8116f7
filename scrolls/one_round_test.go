package scrolls

import (
	"testing"

	"github.com/zclconf/go-cty/cty"
)

func TestOneLoadFindsTheErrorsOfAllPhases(t *testing.T) {
	wantMessage(t, map[string]string{
		"main.hcl": `variable "missing" {}
variable "port" {
  default = 0
  validation {
    condition     = var.port > 0
    error_message = "No port."
  }
}
locals { a = nope(1) }
output "o" { value = local.b }
scroll "m" { source = "./m" }
scroll "own" {
  file "etc/a" {
    contnet = "${local.a} ${var.missing} ${1 / var.port}"
    mode    = "644"
  }
  directory "d" {
    for_each = ["a"]
    colour   = each.key
  }
  file "/twice" { content = "a" }
  file "/twice" { content = "b" }
}`,
		"m/main.hcl": "locals { a = host.nothing }\ndirectory \"m\" {}",
	}, `Error: Variable is missing…Error: Variable is not valid…Error: Call to unknown function…Error: Undeclared local…`+
		`Error: Unsupported attribute…Error: Path is not absolute…directory "m"…`+
		`Error: Unsupported argument…"contnet"…Error: Path is not absolute…file "etc/a"…Error: Mode is not octal…`+
		`Error: Missing argument…path = each.key…Error: for_each cannot be used…for_each = toset(["a"])…Error: Unsupported argument…"colour"…`+
		`Error: Duplicate glyph…Error: Duplicate glyph: the other place`)
}

func TestAValueWithAnErrorCausesNoFurtherErrors(t *testing.T) {
	const uses = `
policy { timeout = local.a }
claims = [local.a]
scroll "maybe" { when = local.a }
scroll "each" { for_each = local.a }
scroll "m" {
  source = "./m"
  v      = local.a
}
scroll "own" {
  needs = ["maybe", "each", "m/inner"]
  precondition {
    condition     = local.a == "x"
    error_message = local.a
  }
  adopt { key = "file:/f" }
  adopt { key = local.a }
  file "/f" {
    content = local.a
    protect = local.a
  }
  file "g" {
    for_each = local.a
    path     = each.key
    source   = scroll.m.o
  }
}`
	module := "variable \"v\" {}\noutput \"o\" { value = upper(var.v) }\nscroll \"inner\" {\ndirectory \"d\" { path = var.v }\n}"
	for cause, want := range map[string]string{
		`locals { a = nope(1) }`:                  "Error: Call to unknown function",
		"locals { a = var.v }\nvariable \"v\" {}": "Error: Variable is missing",
	} {
		wantMessage(t, map[string]string{"main.hcl": cause + uses, "m/main.hcl": module}, want)
	}
}

func TestNoDataIsReadWithAValueThatAValidationRefused(t *testing.T) {
	wantMessage(t, map[string]string{"main.hcl": `variable "v" {
  default = "bad"
  validation {
    condition     = var.v != "bad"
    error_message = "It is bad."
  }
}
data "probe" "with" { argument = var.v }
data "probe" "without" {}`}, "Error: Variable is not valid", func(o *Options) {
		o.Data = []DataKind{{Gives: []string{"out"}, Kind: Kind{
			Name: "probe", Attrs: []Attr{{Name: "argument", Type: cty.String}}, Identity: func(Attrs) []string { return []string{"p"} },
		}}}
		o.Read = func(g *Glyph) (map[string]string, error) {
			t.Errorf("%s is read", g.Label)
			return nil, nil
		}
	})
}

func TestAHintShowsTheLineOrBlockToWrite(t *testing.T) {
	for text, want := range map[string]string{
		"line \"x\" {\ndest = \"/f\"\nline = \"a\"\n}":                                  "Error…golem calls it \"path\". Write:\n  path = \"/f\"",
		"line \"x\" {\npath = \"/f\"\nline = \"a\"\nregexp = sensitive(\"hunter2\")\n}": "Error…Write:\n  match = ",
		`download "/f" {}`:               "Error…  file \"/usr/local/bin/tool\" {\n    source = ",
		`locals { a = env("X") }`:        `Error…variable "x" {}…GOLEM_VAR_x`,
		`locals { a = host.os_version }`: "Error…Write host.os.version_id.",
	} {
		wantMessage(t, map[string]string{"main.hcl": text}, want)
	}
}
