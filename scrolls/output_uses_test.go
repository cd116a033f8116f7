package scrolls

import (
	"strings"
	"testing"
)

func TestAGlyphListsExactlyTheOutputsThatItUses(t *testing.T) {
	const modules = `
scroll "a" { source = "./app" }
scroll "group" {
  scroll "b" {
    source   = "./app"
    for_each = toset(["x", "y"])
  }
}
scroll "outer" {
  source = "./outer"
  in     = { used = scroll.a.url, other = "" }
  maybe  = { used = scroll.a.url }
}
locals {
  both  = { url = local.url, other = "" }
  url   = scroll.a.url
  which = "y"
}
`
	leaf := func(arguments string) string { return "file \"f\" {\npath = \"/f\"\n" + arguments + "\n}\n" }
	for body, want := range map[string]string{
		leaf(`content = upper(scroll.a.url)`):                                  "content:a",
		leaf(`content = local.both.url`):                                       "content:a",
		leaf(`content = local.both.other`):                                     "",
		leaf(`content = templatestring("$${url}", local.both)`):                "content:a",
		leaf(`content = jsonencode({ (scroll.a.url) = 1 })`):                   "content:a",
		leaf(`content = "%{ for u in [local.url] }${u}%{ endfor }"`):           "content:a",
		leaf(`content = "%{ for u in split(":", local.url) }${u}%{ endfor }"`): "content:a",
		leaf(`content = { "app:80" = "x" }[local.url]`):                        "content:a",
		leaf(`content = try(scroll.a.url, "")`):                                "content:a",
		leaf(`content = nonsensitive(scroll.a.password)`):                      "content:a unhashed",
		leaf(`content = scroll.group.b[local.which].url`):                      `content:group/b["y"]`,
		leaf(`content = scroll.outer.used`):                                    "content:a content:outer",
		leaf(`content = scroll.outer.maybe`):                                   "content:a content:outer",
		leaf(`content = scroll.outer.other`):                                   "content:outer",
		leaf(`content = scroll.outer.inner`):                                   "content:outer content:outer/inner",
		leaf("for_each = { x = scroll.group.b.x }\ncontent = each.value.url"):  `content:group/b["x"]`,
		leaf("for_each = toset([local.url])\ncontent = each.key"):              ":a",
		leaf("when = local.url != null\ncontent = 1"):                          ":a",
		"when = local.url != null\n" + leaf("content = 1"):                     ":a",
		"for_each = { k = local.url }\n" + leaf("content = each.value"):        "content:a",
	} {
		s := mustDir(t, map[string]string{
			"main.hcl": modules + "scroll \"user\" {\n" + body + "}\n",
			"app/main.hcl": `
output "url" { value = "app:80" }
output "password" { value = sensitive("hunter22") }
`,
			"outer/main.hcl": `
variable "in" { type = map(string) }
variable "maybe" { type = object({ used = string, more = optional(string, "") }) }
scroll "inner" { source = "../app" }
output "used" { value = var.in.used }
output "maybe" { value = var.maybe.used }
output "other" { value = var.in.other }
output "inner" { value = scroll.inner.url }
`,
		})
		g := s.Glyphs()[0]
		var uses []string
		for _, use := range g.Uses {
			uses = append(uses, use.Attr+":"+use.Module)
			if use.Hash == "" {
				uses = append(uses, "unhashed")
			}
		}
		if got := strings.Join(uses, " "); got != want || len(g.Secret) > 0 {
			t.Errorf("%suses %q, want %q; sensitive: %v", body, got, want, g.Secret)
		}
	}
}
