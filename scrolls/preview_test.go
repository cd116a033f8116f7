package scrolls

import (
	"strings"
	"testing"
)

func TestAPreviewKeepsThePublicPartsAndNothingOfASecret(t *testing.T) {
	const declarations = `variable "s" { sensitive = true }
locals {
  both = { secret = "a ${var.s}", public = "b", remote = "c ${file("/etc/remote")}" }
}
`
	for expr, want := range map[string]string{
		`"a ${base64encode(var.s)} ${length(var.s)}"`:              "a S S",
		`"a ${var.s == "hunter2" ? "yes" : "no"}"`:                 "a S",
		`"a %{ for c in split("", var.s) }${c}%{ endfor }"`:        "a S",
		`join(",", [for w in ["hunter2", "b"] : w if w == var.s])`: "S",
		`tomap({ hunter2 = "yes", other = "no" })[var.s]`:          "S",
		`jsonencode({ (var.s) = 1 })`:                              `{"S":1}`,
		`sensitive("written ${var.s}")`:                            "S",
		`"a ${sensitive("written")}"`:                              "a S",
		`format("a=%s", var.s)`:                                    "a=S",
		`replace("a=X", "X", var.s)`:                               "a=S",
		`replace(var.s, "0", "1")`:                                 "S",
		`templatestring(var.s, {})`:                                "S",
		`local.both.secret`:                                        "a S",
		`upper(local.both[lower("PUBLIC")])`:                       "B",
		`local.both.remote`:                                        "c U",
		`try(templatefile(), [for x in null : x], var.s)`:          "S",
	} {
		p := &Preview{}
		must(t, declarations+`file "/a" { content = `+expr+` }`, vars("s=hunter2"), func(o *Options) { o.Offline, o.Preview = true, p })
		got := strings.NewReplacer(Hidden, "S", Unknown, "U").Replace(p.Printed(p.Glyphs[0].Attrs["content"].(string)))
		if got != want {
			t.Errorf("%s: %q, want %q", expr, got, want)
		}
	}
}
