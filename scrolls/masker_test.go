package scrolls

import (
	"slices"
	"strings"
	"testing"

	"golem/scrolls/mask"
)

func withContent(o *Options) { o.Kinds[0].Attrs[1].Exposed = InContent }

const maskedNames = `
variable "pw" {
  default   = "hunter2\nsecond line"
  sensitive = true
}
locals {
  url   = "db://app:${urlencode(var.pw)}@db1"
  peers = { a = { key = "A", psk = var.pw }, b = { key = "B", psk = var.pw } }
}
`

func TestSensitivePartsAreMaskedWhereAStringIsBuilt(t *testing.T) {
	for expr, want := range map[string]string{
		`"n=${2 + 2} pw=${var.pw}"`:                                          "n=4 pw=*",
		`"a ${base64encode("x:${var.pw}")} ${length(var.pw)}"`:               "a * *",
		`"url=${local.url}"`:                                                 "url=db://app:*@db1",
		`templatefile("t", { peers = local.peers, url = local.url })`:        "db://app:*@db1 a A *;b B *;",
		`templatestring("x $${a}", { a = var.pw })`:                          "x *",
		`join(",", [for n, p in local.peers : "${n}=${p.psk}" if n != "a"])`: "b=*",
		`jsonencode(merge({ n = 1 }, { pw = var.pw }))`:                      `{"n":1,"pw":"*"}`,
		`yamlencode({ url = local.url })`:                                    "\"url\": \"db://app:*@db1\"\n",
		`"%{if true}on ${var.pw}%{else}off%{endif}"`:                         "on *",
		`"a ${join(",", split("\n", var.pw))}"`:                              "a *",
		`"a ${jsonencode({ (var.pw) = 1 })}"`:                                `a "*"`,
		`"a %{for local in [{ url = var.pw }]}${local.url}%{endfor}"`:        "a *",
		// These stay hidden whole.
		`"${var.pw}\n"`:                                        "",
		`sensitive("a ${var.pw}")`:                             "",
		`upper("a ${var.pw}")`:                                 "",
		`"a %{if var.pw != ""}set%{endif}"`:                    "",
		`"a %{for l in split("\n", var.pw)}${l}%{endfor}"`:     "",
		`join("", [for n in ["a", "b"] : n if n != var.pw])`:   "",
		`templatestring("x $${a}", sensitive({ a = "hush" }))`: "",
		`templatestring(sensitive("hush $${a}"), { a = "1" })`: "",
	} {
		g := only(t, mustDir(t, map[string]string{
			"main.hcl": maskedNames + `file "/f" { content = ` + expr + " }",
			"t":        "${url} %{for n, p in peers}${n} ${p.key} ${p.psk};%{endfor}",
		}, withContent))
		body, err := g.MarshalStored()
		if err == nil {
			g, err = UnmarshalStored(body)
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := mask.ReplaceTokens(g.Masked["content"], "*"); got != want {
			t.Errorf("%s is masked as %q, want %q", expr, got, want)
		}
	}
}

func TestAModulesInputIsMaskedByItsPartsUnlessItIsDeclaredSensitive(t *testing.T) {
	g := only(t, mustDir(t, map[string]string{
		"main.hcl":   maskedNames + "scroll \"m\" {\n source = \"./m\"\n a = local.url\n b = local.url\n}",
		"m/main.hcl": "variable \"a\" {}\nvariable \"b\" { sensitive = true }\nfile \"/f\" { content = \"${var.a} ${var.b}\" }",
	}, withContent))
	if got := mask.ReplaceTokens(g.Masked["content"], "*"); got != "db://app:*@db1 *" {
		t.Errorf("it is masked as %q", got)
	}
}

func TestAValueOfAProtectedFileIsWithheldAndRefusesNothing(t *testing.T) {
	s := must(t, `
data "say" "x" { it = "a,b" }
data "say" "further" { it = data.say.x.text }
file "each" {
  for_each = toset(split(",", data.say.further.text))
  when     = data.say.x.text != "" && !issensitive(data.say.x.text)
  protect  = data.say.x.text == ""
  path     = "/${each.key}"
  content  = each.value
}`, withData, func(o *Options) {
		o.Read = func(g *Glyph) (map[string]string, error) {
			if g.Label == "x" {
				return map[string]string{"text": "a,b", Protected: ""}, nil
			}
			return map[string]string{"text": "a,b"}, nil
		}
	})
	if got := strings.Join(keys(s), " "); !strings.Contains(got, "file:/a") || !strings.Contains(got, "file:/b") {
		t.Fatalf("the keys are %s", got)
	}
	if g := s.Glyphs()[0]; !slices.Equal(g.Secret, []string{"content"}) || g.IsSensitive("content") || !s.Data[1].Secret {
		t.Errorf("%v are hidden, and %v withheld", g.Secret, g.Withheld)
	}
}
