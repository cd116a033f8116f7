package scrolls

import (
	"reflect"
	"strings"
	"testing"

	"filippo.io/age"
)

func varFile(names ...string) func(*Options) {
	return func(o *Options) { o.VarFiles = names }
}

func TestAJSONVariableFileGivesTheSameScrollAsItsHCL(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	const text = "{\n  \"//\": \"a comment\",\n  \"v\": {\"text\": \"${x} %{y} \\u00e9\\n\", \"ports\": [80, 12345678901234567890], \"on\": true, \"none\": null}\n}\n"
	utf16 := []byte{0xff, 0xfe}
	for _, c := range []byte(text) {
		utf16 = append(utf16, c, 0)
	}
	files := map[string]string{
		"main.hcl":   "variable \"v\" {}\njob \"a\" { more = var.v }\n",
		"key":        key.String(),
		"want.vars":  `v = { text = "$${x} %%{y} é\n", ports = [80, 12345678901234567890], on = true, none = null }`,
		"plain.json": text,
		"bom.json":   "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"),
		"utf16.json": string(utf16),
		"no-ending":  text,
		"v.json.age": string(sealedFor(t, key.Recipient(), text, false)),
	}
	files["hcl-inside.json"] = files["want.vars"]
	t.Chdir(write(t, files))
	load := func(name string) *Glyph {
		s, err := loadDir(".", varFile(name), func(o *Options) { o.Identity = "key" })
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		return only(t, s)
	}
	want := load("want.vars")
	for _, name := range []string{"plain.json", "bom.json", "utf16.json", "no-ending", "v.json.age", "hcl-inside.json"} {
		g := load(name)
		if !reflect.DeepEqual(g.Attrs, want.Attrs) || g.IsSensitive("more") != (name == "v.json.age") {
			t.Errorf("%s gives %v, secret %v; want %v", name, g.Attrs, g.Secret, want.Attrs)
		}
	}
}

func TestAnErrorInAJSONVariableFileHasItsPlace(t *testing.T) {
	for text, want := range map[string]string{
		"{\n\"v\": {},\n}":                   "Error: Trailing comma…v.json line 2…2: \"v\": {},",
		"{\n\"v\": {\"a\": 1, \"a\": 2}}":    "Error: Duplicate object attribute…v.json line 2",
		"{\"v\": {},\n\"v\": {}}":            "Error: Duplicate attribute…v.json line 2",
		"{\n\"vv\": 1}":                      `Error: Undeclared variable…v.json line 2…Did you mean "v"?`,
		"{\n\"v\": 1}":                       "Error: Wrong type…v.json line 2",
		"{\n\"v\": {\"port\": 1e999999}}":    "Error…v.json line 2…at most about 300 digits",
		"\n[1]":                              "Error: Variable file is not a JSON object…v.json line 2",
		"{\"v\": {":                          "Error…v.json line 1",
		"{\"v\": {\n\"prot\": \"hunter2\"}}": `Warning: Attribute is ignored…v.json line 2…Write port as its name`,
	} {
		const variable = "variable \"v\" {\ntype = object({ port = optional(number) })\ndefault = {}\n}"
		wantMessage(t, map[string]string{"main.hcl": variable, "v.json": text}, want, varFile("v.json"))
	}
}

func TestAnErrorInAJSONVariableFileShowsNoSensitiveValue(t *testing.T) {
	const variables = "variable \"pw\" { sensitive = true }\nvariable \"n\" {\ntype = number\ndefault = 1\n}"
	for text, want := range map[string]string{
		`{"pw": hunter2}`:                      "Error…v.json line 1…sensitive values",
		`{"pw": "hunter2",}`:                   "Error…v.json line 1",
		`{"pw": "\hunter2"}`:                   "Error…v.json line 1",
		`{"pw": {"hunter2": 1, "hunter2": 2}}`: "Error…v.json line 1",
		`{"pw": "hunter2", "n": []}`:           "Error: Wrong type…v.json line 1",
		`{"pw": "hunter2", "other": 1}`:        "Error: Undeclared variable…v.json line 1",
	} {
		wantMessage(t, map[string]string{"main.hcl": variables, "v.json": text}, want, varFile("v.json"))
	}
}

func TestNoJSONFileIsLoadedUnasked(t *testing.T) {
	files := map[string]string{"main.hcl": `variable "v" {}`}
	for _, name := range []string{"v.json", "v.auto.vars.json", "v.auto.vars.hcl.json"} {
		files[name] = `{"v": 1}`
	}
	wantMessage(t, files, "Error: Variable is missing")
	files["v.auto.vars.hcl"] = `{"v": 1}`
	wantMessage(t, files, "Error…v.auto.vars.hcl line 1…end the file's name in .json")
}

func TestOnlyTheNestingOutsideAJSONStringIsLimited(t *testing.T) {
	t.Chdir(write(t, map[string]string{
		"main.hcl":  "name = \"n\"\nvariable \"v\" {}",
		"deep.json": `{"v": ` + strings.Repeat("[", 1_000_000),
		"text.json": `{"v": "` + strings.Repeat(`${[\"`, 1000) + `"}`,
	}))
	if _, err := loadDir(".", varFile("deep.json")); err == nil || !strings.Contains(err.Error(), "read variables deep.json: it has more than 500 nested") {
		t.Error(err)
	}
	if _, err := loadDir(".", varFile("text.json")); err != nil {
		t.Error(err)
	}
}

func TestALoadWithPlaceholdersIgnoresTheUndeclaredVariablesOfAVarFile(t *testing.T) {
	files := map[string]string{"main.hcl": `variable "v" {}`, "all.vars": "v = 1\nother = \"hunter2\""}
	wantMessage(t, files, "", varFile("all.vars"), func(o *Options) { o.Placeholder = strings.ToUpper })
}
