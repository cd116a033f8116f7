package scrolls

import (
	"slices"
	"strings"
	"testing"
)

func loadWithMistakes(t *testing.T, files map[string]string, options ...func(*Options)) *Scroll {
	t.Helper()
	files["name.hcl"] = `name = "n"`
	t.Chdir(write(t, files))
	s, err := loadDir(".", append(options, onDebian)...)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestAMistakeReachesOnlyTheBlocksThatDependOnIt(t *testing.T) {
	s := loadWithMistakes(t, map[string]string{
		"main.hcl": `locals {
  wrong = host.os.version_id == 12
  text  = local.wrong ? "a" : "b"
  right = "c"
}
scroll "direct" {
  file "/spoiled" { content = local.text }
  file "/beside" { content = local.right }
}
scroll "off" {
  for_each = toset(["a/b"])
  when     = local.wrong
  file "/off" { content = "" }
}
scroll "m" {
  source = "./m"
  a      = local.text
  b      = local.right
}
scroll "reader" {
  file "/output-a" { content = scroll.m.a }
  file "/output-b" { content = scroll.m.b }
}
scroll "offspring" {
  file "/other" { content = scroll.m.b }
}`,
		"m/main.hcl": `variable "a" {}
variable "b" {}
output "a" { value = var.a }
output "b" { value = var.b }
file "/input-a" { content = var.a }
file "/input-b" { content = var.b }`,
	})
	if len(s.Mistakes) != 1 {
		t.Fatalf("the mistakes are %+v", s.Mistakes)
	}
	m := s.Mistakes[0]
	var reached []string
	for _, g := range s.Glyphs() {
		if m.ReachesGlyph(g.Leaf, g) {
			reached = append(reached, g.Label)
		}
	}
	if want := []string{"/spoiled", "/input-a", "/output-a"}; !slices.Equal(reached, want) {
		t.Errorf("it reaches %q, want %q", reached, want)
	}
	if !m.ReachesLeaf(`off["a/b"]`) || m.ReachesLeaf("offspring") {
		t.Errorf("it reaches %+v", m.Reach)
	}
}

func TestOnlyACertainWarningIsAMistake(t *testing.T) {
	const script = "#!/bin/sh\r\n"
	for _, c := range []struct {
		main, name, text string
		isCertain        bool
	}{
		{`file "/a" { content = host.arch == "x86_64" }`, "x", "", true},
		{"variable \"n\" { default = 4 }\nfile \"/a\" { content = var.n == \"4\" }", "x", "", true},
		{"variable \"n\" { default = 4 }\nfile \"/a\" { content = var.n == \"auto\" }", "x", "", false},
		{`file "/a" { content = templatefile("t", { a = 1, b = 2 }) }`, "t", "${a} {{ b }}", true},
		{"locals { all = { a = 1, b = 2 } }\nfile \"/a\" { content = templatefile(\"t\", local.all) }", "t", "{{ b }}", true},
		{"locals { all = { a = 1, b = 2 } }\nfile \"/a\" { content = templatefile(\"t\", local.all) }", "t", "${a} {{ b }}", false},
		{"file \"/a\" {\nsource = \"run\"\nmode = \"0755\"\n}", "run", script, true},
		{`file "/a" { source = "run" }`, "run", script, false},
		{"variable \"v\" { default = 1 }\nfile \"/a\" { content = var.v }", "terraform.tfvars", "v = 2", true},
		{"variable \"v\" { default = 1 }\nfile \"/a\" { content = var.v }", "terraform.tfvars.json", `{"v": 2}`, true},
		{"variable \"v\" { default = 1 }\nfile \"/a\" { content = var.v }", "terraform.tfvars", "v = 1\nother = 2", false},
		{"scroll \"m\" {\nsource = \"./m\"\nv = \"${path.module}/main.hcl\"\n}", "m/main.hcl", "variable \"v\" {}\nfile \"/a\" { content = file(var.v) }", true},
		{"scroll \"m\" {\nsource = \"./m\"\nv = \"${path.module}/main.hcl\"\n}", "m/main.hcl", "variable \"v\" {}\nfile \"/a\" { content = var.v }", false},
		{"variable \"v\" {\ntype = object({ tls = optional(bool, false) })\ndefault = { tsl = true }\n}\nfile \"/a\" { content = var.v.tls }", "x", "", true},
	} {
		s := loadWithMistakes(t, map[string]string{"main.hcl": c.main, c.name: c.text})
		g := s.Glyphs()[0]
		isReached := len(s.Mistakes) == 1 && s.Mistakes[0].ReachesGlyph(g.Leaf, g)
		if len(s.Warnings) != 1 || isReached != c.isCertain {
			t.Errorf("%s with %q gives %+v and %+v", strings.ReplaceAll(c.main, "\n", " "), c.text, s.Warnings, s.Mistakes)
		}
	}
}
