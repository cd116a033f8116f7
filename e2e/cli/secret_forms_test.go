package cli

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// TestFormsFindASecretInEveryShape: the tests above can fail.
func TestFormsFindASecretInEveryShape(t *testing.T) {
	const secret = "s3cret-Value-9/+x"
	for _, text := range []string{
		secret, base64.StdEncoding.EncodeToString([]byte("ab" + secret + "cd")), base64.URLEncoding.EncodeToString([]byte("a" + secret + "c")),
		hex.EncodeToString([]byte(secret)), url.QueryEscape(secret), fmt.Sprintf("%x", sha256.Sum256([]byte(secret)))[:12],
	} {
		if !slices.ContainsFunc(harness.Forms(secret), func(form string) bool { return strings.Contains(text, form) }) {
			t.Errorf("nothing finds %s", text)
		}
	}
	if joined := harness.Joints.ReplaceAllString("s3cret-\n  Value-9/+x", ""); !strings.Contains(joined, harness.Joints.ReplaceAllString(secret, "")) {
		t.Errorf("nothing finds one that is split: %s", joined)
	}
}

// secretValues are expressions of many types with a secret in them.
var secretValues = []string{
	"var.pw", "[var.pw]", "{ a = var.pw }", "{ (var.pw) = \"x\" }", "{ a = [var.pw] }", "[{ source = var.pw }]",
	"\"/etc/${var.pw}\"", "\"%s${var.pw}\"", "sensitive(\"" + harness.TheSecret + "\")",
}

const secretVariable = "name = \"web\"\nvariable \"pw\" {\n  type = string\n  sensitive = true\n  default = \"" + harness.TheSecret + "\"\n}\n"

// TestNoArgumentOfAnyKindShowsASecret gives every argument of every kind values with a secret
// in them, right and wrong ones, and reads what golem makes of it.
func TestNoArgumentOfAnyKindShowsASecret(t *testing.T) {
	t.Parallel()
	s := harness.NewStage(t)
	row := regexp.MustCompile("(?m)^\\| `([a-z_]+)` \\|")
	pages, err := filepath.Glob("../../docs/kinds/*.md")
	if err != nil || len(pages) < 10 {
		t.Fatal(err, pages)
	}
	for n, page := range pages {
		kind := strings.TrimSuffix(filepath.Base(page), ".md")
		args := []string{"for_each", "when", "on_undeclare", "protect", "moved_from"}
		for _, m := range row.FindAllStringSubmatch(harness.ReadPage(t, page), -1) {
			args = append(args, m[1])
		}
		var scroll strings.Builder
		scroll.WriteString(secretVariable)
		for i, arg := range args {
			for j, value := range secretValues {
				label := fmt.Sprintf("/etc/%s-%d-%d", kind, i, j)
				path := "  path = \"" + label + "\"\n"
				if !slices.Contains([]string{"line", "region", "entry"}, kind) || arg == "path" {
					path = ""
				}
				fmt.Fprintf(&scroll, "%s %q {\n%s  %s = %s\n}\n", kind, label, path, arg, value)
			}
		}
		s.Declare(t, scroll.String())
		commands := [][]string{{"plan"}, {"validate", "--json"}}
		if n%steady.Every(4) != 0 {
			commands = commands[:1] // JSON tells the same mistakes, whatever the kind
		}
		for _, command := range commands {
			a := s.Run(t, 1, command...)
			harness.Hides(t, harness.TheSecret, a.Stdout+a.Stderr)
		}
	}
}

// TestASecretThatIsSpelledOutStandsInNoSnippet: what a scroll itself says is sensitive is not
// in the lines that go with a mistake.
func TestASecretThatIsSpelledOutStandsInNoSnippet(t *testing.T) {
	t.Parallel()
	s := harness.NewStage(t)
	const lines = "<<-EOT\n    " + harness.TheSecret + "\n    " + harness.TheSecret + "\n  EOT\n"
	for name, scroll := range map[string]string{
		"a file's content":   "file \"/etc/a\" {\n  content = [\"" + harness.TheSecret + "\"]\n  sensitive = true\n}\n",
		"two contents":       "file \"/etc/a\" {\n  content = " + lines + "  content_base64 = " + lines + "  sensitive = true\n}\n",
		"a call":             "file \"/etc/a\" { content = upper([\"x\", sensitive(\"" + harness.TheSecret + "\")]) }\n",
		"two calls":          "file \"/etc/a\" { content = sensitive(\"" + harness.TheSecret + "\") + sensitive(\"" + harness.TheSecret + "\") }\n",
		"a call within":      "file \"/etc/a\" {\n  content = upper(sensitive(\"" + harness.TheSecret + "\"), 1)\n  sensitive = true\n}\n",
		"a variable's value": "variable \"pw\" {\n  type = number\n  default = \"" + harness.TheSecret + "\"\n  sensitive = true\n}\n",
		"a validation": secretVariable[strings.Index(secretVariable, "variable"):strings.LastIndex(secretVariable, "}")] +
			"  validation {\n    condition = length(var.pw) > 99\n    error_message = \"${var.pw} is too short.\"\n  }\n}\n",
		"a password":           "user \"ann\" { password = [\"" + harness.TheSecret + "\"] }\n",
		"a local":              "locals {\n  a = upper([sensitive(\"" + harness.TheSecret + "\")])\n}\nfile \"/etc/a\" { content = local.a }\n",
		"a for_each":           "file \"a\" {\n  for_each = [sensitive(\"" + harness.TheSecret + "\")]\n  path = each.value\n  content = \"\"\n}\n",
		"a key":                "file \"a\" {\n  for_each = toset([sensitive(\"" + harness.TheSecret + "\")])\n  path = \"/etc/${each.key}\"\n  content = \"\"\n}\n",
		"an open quote":        "file \"/etc/a\" {\n  content = \"" + harness.TheSecret + "\n  sensitive = true\n}\n",
		"a quote too late":     "file \"/etc/a\" {\n  content = " + harness.TheSecret + "\"\n  sensitive = true\n}\n",
		"single quotes":        "variable \"pw\" {\n  default = '" + harness.TheSecret + "'\n  sensitive = true\n}\n",
		"no equals sign":       "user \"ann\" {\n  password \"" + harness.TheSecret + "\"\n}\n",
		"no brackets":          "locals {\n  a = sensitive \"" + harness.TheSecret + "\"\n}\n",
		"a label without end":  "variable \"pw {\n  sensitive = true\n  default = \"" + harness.TheSecret + "\"\n}\n",
		"an open brace":        "file \"/etc/a\" {\n  sensitive = true\n  content = <<EOT\nkey \"a\" {\n" + harness.TheSecret + " ${ x\n}\nEOT\n}\n",
		"all on one line":      "variable \"pw\" { sensitive = true default = \"" + harness.TheSecret + "\" }\n",
		"a list without comma": "command \"a\" {\n  sensitive = true\n  run = [\"a\" \"" + harness.TheSecret + "\"]\n}\n",
	} {
		s.Declare(t, "name = \"web\"\n"+scroll)
		a := s.Run(t, 1, "plan")
		if !strings.Contains(a.Stderr, "Error: ") {
			t.Errorf("%s: golem plan says\n%s", name, a.Stderr)
		}
		harness.Hides(t, harness.TheSecret, a.Stdout+a.Stderr)
	}
}

// TestNoFunctionShowsASecretInItsMistakes calls every function with secrets, alone and beside
// other arguments, in one console.
func TestNoFunctionShowsASecretInItsMistakes(t *testing.T) {
	t.Parallel()
	s := harness.NewStage(t)
	s.Declare(t, secretVariable+"locals {\n  m = { a = 1 }\n  obj = { (nonsensitive(\"x\")) = var.pw }\n}\n")
	values := []string{"var.pw", "[var.pw]", "{ a = var.pw }", "local.obj", "1", "\"x\""}
	var lines strings.Builder
	for _, f := range harness.FunctionsInTheSource(t) {
		if f == "nonsensitive" {
			continue // it is there to show one
		}
		for _, a := range values {
			fmt.Fprintf(&lines, "%s(%s)\n", f, a)
			for _, b := range values {
				fmt.Fprintf(&lines, "%s(%s, %s)\n%s(%s, %s, var.pw)\n", f, a, b, f, a, b)
			}
		}
	}
	for _, e := range []string{
		"local.m[var.pw]", "local.obj.y", "var.pw.x", "var.pw[0]", "-var.pw", "var.pw && true", "var.pw ? 1 : 2", "true ? local.obj : 1",
		"\"${local.obj}\"", "[for x in var.pw : x]", "{for x in [var.pw] : x => x}", "{for x in [1, 2] : var.pw => x}", "[var.pw][*].foo",
		"{ (var.pw) = 1 }", "\"%{ if var.pw }a%{ endif }\"", "\"%{ for x in var.pw }a%{ endfor }\"", "var.pw < 2", "local", "var",
	} {
		lines.WriteString(e + "\n")
	}
	a := harness.Call{Stdin: lines.String()}.Golem(t, "console", "--root", s.Root, s.Scroll)
	if a.Code != 1 || !strings.Contains(a.Stdout, "(sensitive value)") || strings.Count(a.Stderr, "Error: ") < 1000 {
		t.Fatalf("exit %d, %d answers, %d mistakes", a.Code, strings.Count(a.Stdout, "\n"), strings.Count(a.Stderr, "Error: "))
	}
	harness.Hides(t, harness.TheSecret, a.Stdout+a.Stderr)
}
