package scrolls

import (
	"errors"
	"maps"
	"path/filepath"
	"strings"
	"testing"
)

// wantMessage loads files, for the first host if they have an inventory. The output must have each part of want between
// "…", and one diagnostic for each "Warning" and "Error" in want. No message may have the secret hunter2.
func wantMessage(t *testing.T, files map[string]string, want string, options ...func(*Options)) {
	t.Helper()
	files = maps.Clone(files)
	files["name.hcl"] = `name = "n"`
	t.Chdir(write(t, files))
	if files[InventoryFile] != "" {
		inv, err := ReadInventory(InventoryFile, func(string) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		options = append(options, func(o *Options) { o.Inventory, o.Member = inv, inv.Hosts[0] })
	}
	s, err := loadDir(".", options...)
	diags, hasErrors := errors.AsType[*Diagnostics](err)
	if err == nil {
		diags = s.Warn(s.Warnings...)
	} else if !hasErrors {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := diags.Write(&out, 0, false); err != nil {
		t.Fatal(err)
	}
	count := strings.Count(want, "Warning") + strings.Count(want, "Error")
	ok := len(diags.All) == count && !strings.Contains(out.String(), "hunter2")
	for part := range strings.SplitSeq(want, "…") {
		ok = ok && strings.Contains(out.String(), part)
	}
	if !ok {
		t.Errorf("%q gives\n%swant %q", files, &out, want)
	}
}

func TestAnAttributeThatItsTypeLacksGetsAWarningInALiteralOrAsATypo(t *testing.T) {
	const typo = `Warning…main.hcl line 4…no attribute "prot"…Write port as its name`
	for value, want := range map[string]string{
		`{ a = { prot = "hunter2" } }`:                      typo,
		`{ for k in ["a", "b"] : k => { "prot" = 1 } }`:     typo,
		`true ? merge({}, { a = ({ prot = 1 }) }) : null`:   typo,
		`{ a = { prot = sensitive("hunter2") } }`:           typo,
		`{ a = { tls = [{ key = "a" }, { colour = 1 }] } }`: `Warning…"colour"…Write key in its place`,
		`sensitive({ a = { hunter2 = 1 } })`:                `Warning…sensitive value of "v"`,
		`{ prot = { port = 1, free = { prot = 1 } } }`:      "",
		`{ a = local.mistyped }`:                            typo,
		`{ a = local.shared, b = null }`:                    "",
	} {
		wantMessage(t, map[string]string{
			"main.hcl":   "scroll \"m\" {\nsource = \"./m\"\nfor_each = toset([\"x\", \"y\"])\nv = " + value + "\n}\nlocals { shared = { ports = [1], sort = 1 } }\nlocals { mistyped = { prot = 1 } }",
			"m/main.hcl": `variable "v" { type = map(object({ port = optional(number, 80), free = optional(map(number)), tls = optional(list(object({ key = optional(string) }))) })) }`,
		}, want)
	}
}

func TestAttributesAreCheckedInEverySourceOfAVariable(t *testing.T) {
	const v = "variable \"v\" {\ntype = object({ port = optional(number) })\n"
	const inventory = `host "a" { vars = { v = { prot = 1 } } }`
	wantMessage(t, map[string]string{"main.hcl": v + "default = { prot = 1 }\n}"}, "Warning…main.hcl line 3")
	wantMessage(t, map[string]string{"main.hcl": v + "}"}, "Warning…in --var", vars("v={prot=1}"))
	wantMessage(t, map[string]string{"main.hcl": v + "sensitive = true\n}", "a.auto.vars.hcl": "v = { hunter2 = 1 }"}, "Warning…a.auto.vars.hcl line 1")
	wantMessage(t, map[string]string{"main.hcl": v + "}", InventoryFile: inventory}, "Warning…golem.hosts.hcl line 1")
	wantMessage(t, map[string]string{"main.hcl": v + "}", InventoryFile: inventory, "db/main.hcl": `variable "v" { type = object({ prot = number }) }`}, "")
	wantMessage(t, map[string]string{
		"main.hcl": "scroll \"m\" {\nsource = \"./m\"\nv = yamldecode(\"prot: hunter2\")\n}", "m/main.hcl": v + "strict = true\n}",
	}, `Error…main.hcl line 3…Did you mean "port"?`)
}

func TestAnInventorysVariableGetsAWarningOnlyIfNoScrollUsesIt(t *testing.T) {
	const typo = `Warning…golem.hosts.hcl line 2…"wrokers". Did you mean "workers"?`
	const declares = `variable "wrokers" {}`
	for _, c := range []struct{ db, file, text, want string }{
		{"# " + declares, "x", "", typo},
		{"locals { a = hosts.a.vars.ip }", "x", "", typo},
		{`scroll "m" { source = "../m" }`, "m/main.hcl", declares, typo},
		{declares, "x", "", ""},
		{"", "jobs/unnamed/main.hcl", declares, ""},
		{"locals { a = [for h in hosts : h.vars.wrokers] }", "x", "", ""},
		{`locals { a = lookup(hosts.a.vars, "wrokers", 1) }`, "x", "", ""},
		{"locals { a = hosts[host.name].vars }", "x", "", ""},
		{"locals { a = jsonencode(hosts) }", "x", "", ""},
		{`scroll "m" { source = "../../far" }`, "../far/main.hcl", `locals { a = hosts.a.vars["wrokers"] }`, ""},
		{`locals { a = templatefile("${host.name}.cfg", { h = hosts.a }) }`, "db/b.cfg", "${h.vars.wrokers}", ""},
	} {
		wantMessage(t, map[string]string{
			InventoryFile: "host \"a\" {\nvars = { wrokers = \"hunter2\" }\n}\nhost \"b\" { scroll = \"db\" }",
			"main.hcl":    `variable "workers" { default = 1 }`, "db/main.hcl": c.db, c.file: c.text,
		}, c.want)
	}
	files := map[string]string{InventoryFile: `host "a" { var_files = ["a.vars"] }`, "a.vars": `token = "hunter2"`}
	wantMessage(t, files, `Warning…a.vars line 1…"token"`)
	files[InventoryFile] += "\nhost \"b\" { scroll = \"not-checked-out\" }"
	wantMessage(t, files, "")
}

func TestTerraformsVariableFileGetsAWarningUnlessSomethingReadsIt(t *testing.T) {
	for name, want := range map[string]string{
		"prod.auto.tfvars": "Warning…prod.auto.vars.hcl", "terraform.tfvars": "Warning…--var-file", "terraform.tfvars.json": "Warning…--var-file terraform.tfvars.json…in HCL", "prod.tfvars": "",
	} {
		files := map[string]string{name: `v = "hunter2"`, "main.hcl": `variable "v" { default = "" }`}
		wantMessage(t, files, want)
		wantMessage(t, files, "", func(o *Options) { o.VarFiles = []string{filepath.Join("../host", name)} })
		files["main.tf"] = ""
		wantMessage(t, files, "")
	}
}

func TestAPathThatMeansAnotherFileInAModuleGetsAWarning(t *testing.T) {
	const other = `Warning…main.hcl line 3…"m/both", not "both"`
	for _, c := range []struct{ input, use, want string }{
		{`"${path.module}/both"`, "file(var.v)", other},
		{`"${path.root}/both"`, "fileexists(var.v)", other},
		{`local.all`, "file(var.v.conf)", other},
		{`[for f in fileset(path.module, "bo*") : format("%s/%s", path.module, f)]`, "1", other},
		{"each.value\nfor_each = { a = local.all.conf }", "file(var.v)", other},
		{`path.module`, `fileset(var.v, "*")`, `Warning…"m", not "."`},
		{`"${path.module}/own"`, "file(var.v)", `Error…no such file or directory in m…Warning…"m/own", not "own"`},
		{`"${path.module}/${sensitive("hunter2")}"`, "1", "Warning…its own directory"},
		{`"${path.module}/both"`, `file("${path.root}/${var.v}")`, ""},
		{`file("${path.module}/both")`, "var.v", ""},
		{`file(local.all.conf)`, "var.v", ""},
		{`local.all.run`, "file(var.v)", ""},
		{`basename("${path.module}/both")`, "var.v", ""},
	} {
		wantMessage(t, map[string]string{
			"main.hcl":   "scroll \"m\" {\nsource = \"./m\"\nv = " + c.input + "\n}",
			"locals.hcl": "locals {\ndir = path.module\nall = { conf = \"${local.dir}/both\", run = \"./both\" }\n}",
			"m/main.hcl": "variable \"v\" {}\nlocals { a = " + c.use + " }", "both": "./both", "m/both": "", "own": "",
		}, c.want)
	}
	wantMessage(t, map[string]string{ // path.root is the same for two modules side by side
		"main.hcl": `scroll "a" { source = "./a" }`, "a/main.hcl": "scroll \"b\" {\nsource = \"../b\"\nv = \"${path.root}/f\"\n}",
		"b/main.hcl": "variable \"v\" {}\nlocals { a = file(var.v) }", "f": "",
	}, "")
	wantMessage(t, map[string]string{
		"main.hcl": "scroll \"m\" { source = \"./m\" }\nlocals { a = file(scroll.m.conf) }", "f": "",
		"m/main.hcl": `output "conf" { value = "${path.module}/f" }`,
	}, `Warning…"f", not "m/f"`)
}

func TestAHeredocThatKeepsItsIndentationGetsAWarning(t *testing.T) {
	for text, want := range map[string]string{
		"<<-E\n  a:\n  %{ if true ~}\n  b: hunter2\n  %{ endif ~}\n  c:\n  E": "Warning…main.hcl line 4",
		"<<-E\n  %{ for a in [1] ~}\n  ${a}\n  %{ endfor }\n  E":              "Warning…main.hcl line 3",
		"<<-E\n  %{ for a in [1] }\n  ${a}\n  %{ endfor ~}\n  E":              "",
		"<<-E\n%{ if true ~}\n  b\n%{ endif ~}\n  E":                          "",
		"<<E\n  %{ if true ~}\n  b\n  %{ endif ~}\nE":                         "",
		"<<-E\n  cd $${1:-~}\n  ls\n  E":                                      "",
	} {
		wantMessage(t, map[string]string{"main.hcl": "locals {\na = " + text + "\n}"}, want)
	}
}

func TestATemplatesMistakeIsShownAtItsOwnLineWithAHint(t *testing.T) {
	for text, want := range map[string]string{
		"cd ${HOME}":               "Error…2: cd ${HOME}…$${HOME}…used on m/main.hcl line 1",
		"Cond %{HTTPS} off":        "Error…2: Cond…%%{",
		"${var.port}":              "Error…pass it in as { port = var.port }, and write ${port}",
		"${host}":                  "Error…pass it in…$${host}",
		"${prot}":                  `Error…Did you mean "port"?`,
		"${files[@]}":              "Error…$${",
		"${A:-b}":                  "Error…$${",
		"n=${#a[@]}\necho ${a[@]}": "Error…2: n=…$${",
		`${templatefile("t", {})}`: "Error…render it outside",
		"${timestamp()}":           "Error…repeatable",
		"${tonumber(pw)}":          "Error…2: ${tonumber(pw)}…not shown",
		"listen {{ port }};":       "Warning…Write ${port}",
		"{% if port > 1 %}":        "Warning…Write ${port}",
		"${port} {{ port }}":       "",
		`{{ .port }} {{ $port }} {{ key "port" }} {{ other }}`: "",
	} {
		if want != "" {
			want += "…on m/t line 2"
		}
		wantMessage(t, map[string]string{
			"main.hcl": `scroll "m" { source = "./m" }`, "m/t": "first\n" + text + "\n",
			"m/main.hcl": `locals { a = templatefile("${path.module}/t", { port = 80, pw = sensitive("hunter2") }) }`,
		}, want)
	}
}

func TestATemplatesMessageHasNoSecret(t *testing.T) {
	for call, want := range map[string]string{
		`sensitive(templatefile("literal", {}))`:                      "Error…literal:1…$${HOME}",
		`templatefile("keys", sensitive({ a = { hunter2 = 1 } }))`:    "Error…keys line 1",
		`templatefile("marks", {})`:                                   "Error…marks:1",
		`templatefile(sensitive("hunter2"), {})`:                      "Error…not shown",
		`templatefile(sensitive("hunter2"), { a = 1, b = 1 })`:        "Warning…main.hcl line 1",
		`templatestring(sensitive("$${hunter2}"), {})`:                "Error…not shown",
		`templatestring(sensitive("{{ hunter2 }}"), { hunter2 = 1 })`: "Warning…main.hcl line 1",
	} {
		wantMessage(t, map[string]string{
			"main.hcl": "locals { a = " + call + " }", "literal": "hunter2 ${HOME}", "keys": "${a.b}", "hunter2": "${a} {{ b }}",
			"marks": `${sensitive("hunter2")} ${a}`,
		}, want)
	}
}

func TestTheHabitsOfOtherToolsGetTheirHints(t *testing.T) {
	withCommand := func(o *Options) { o.Kinds = append(o.Kinds, Kind{Name: "command"}) }
	for argument, want := range map[string]string{
		"more = <<-E\n  ls ${files[@]}\n  E":    "$${",
		"more = <<-E\n  return ${host}/\n  E":   "$${host}",
		"more = <<-E\n  rm ${file}\n  E":        "$${file}",
		`more = ["curl", "-w", "%{http_code}"]`: "%%{",
		"more = [file.conf]":                    `"file:/etc/a"`,
		"more = command.token.stdout":           "data.command.NAME.stdout",
		"more = say.x.text":                     "Did you mean data.say.x.text?",
		`notify = "nginx"`:                      "reload_on",
	} {
		wantMessage(t, map[string]string{
			"main.hcl": "data \"say\" \"x\" { it = \"a\" }\nfile \"conf\" {\npath = \"/etc/a\"\ncontent = \"\"\n}\njob \"a\" {\n" + argument + "\n}",
		}, "Error…"+want, withData, withCommand)
	}
}
