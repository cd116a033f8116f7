package modules

import (
	"archive/zip"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// secretAs has, for each type of input, an expression of that type with the secret in it.
var secretAs = map[string]string{
	"string": "var.s", "list(string)": `["/bin/echo", var.s]`, "set(string)": "[var.s]", "map(string)": "{ KEY = var.s }",
	"list(list(string))": `[["/bin/echo", var.s]]`, "map(list(string))": `{ a = ["/bin/echo", var.s] }`,
	"any": "{ SyslogIdentifier = var.s }",
	"map(object({ schedule = string, command = list(string) }))": `{ a = { schedule = "daily", command = ["/bin/echo", var.s] } }`,
}

// typedInput matches the name and the type of a module's input.
var typedInput = regexp.MustCompile(`(?m)^variable "(\w+)" \{\n(?:  .*\n)*?  type +=\s(.*)`)

// requiredInputs make each module declare its glyphs.
var requiredInputs = map[string]map[string]string{
	"app":         {"name": `"shop"`, "repository": `"/srv/git"`, "command": `["/bin/true"]`, "port": "3000"},
	"python-app":  {"name": `"shop"`, "repository": `"/srv/git"`, "command": `["/bin/true"]`, "port": "3000"},
	"certificate": {"domains": `["a.test"]`},
	"site":        {"domains": `["a.test"]`, "root": `"/srv/www"`, "trusted_proxies": `["127.0.0.1"]`},
	"compose":     {"project": `"shop"`, "compose": `"services: {}"`},
	"mariadb":     {"name": `"shop"`},
	"open-port":   {"name": `"shop"`, "tcp": "[80]"},
	"postgresql":  {"name": `"shop"`, "server_version": "17"},
	"pull":        {"repository": `"/srv/git"`},
	"restic":      {"repository": `"/srv/backup"`, "password": `"another password"`},
}

// A module may refuse a secret in an input. If it takes one, the glyphs alone suffice to hide the plain value.
func TestLawASecretInAnyInputOfAModuleIsHiddenInMessages(t *testing.T) {
	all, err := All()
	if err != nil {
		t.Fatal(err)
	}
	var taken []string
	for _, m := range all {
		dir, source := writeModule(t, m.files)
		if _, err := loadWithSecret(t, dir, m.Name, "", "", "unused"); err != nil {
			t.Fatalf("%s does not load with its required inputs: %v", m.Name, err)
		}
		for _, match := range typedInput.FindAllStringSubmatch(source, -1) {
			if secretAs[match[2]] != "" && takesAndHidesSecrets(t, dir, m.Name, match[1], secretAs[match[2]]) {
				taken = append(taken, m.Name+"."+match[1])
			}
		}
	}
	for _, control := range []string{
		"app.env", "app.build_env", "app.files", "app.jobs", "app.settings", "python-app.env", "restic.env", "restic.password", "compose.env",
		"postgresql.given_password", "mariadb.given_password",
	} {
		if !slices.Contains(taken, control) {
			t.Errorf("%s takes no secret, only %v", control, taken)
		}
	}
}

// Without a mode, a new file with a secret would be closed to its server, and an existing one would be refused without a cure.
func TestLawEachFileOfAModuleThatGetsASecretHasAPrivateMode(t *testing.T) {
	all, err := All()
	must(t, err)
	files := 0
	for _, m := range all {
		dir, source := writeModule(t, m.files)
		for _, match := range typedInput.FindAllStringSubmatch(source, -1) {
			scroll, err := loadWithSecret(t, dir, m.Name, match[1], cmp.Or(secretAs[match[2]], "null"), "mark1234")
			if err != nil {
				continue // the module refuses a secret there
			}
			for _, g := range scroll.Glyphs() {
				if g.Kind != "file" || !g.IsSensitive("content") {
					continue
				}
				files++
				if mode, _ := g.Attrs["mode"].(string); !strings.HasSuffix(mode, "0") {
					t.Errorf("%s: with a secret in %s, %s has the mode %q", m.Name, match[1], g.Key, mode)
				}
			}
		}
	}
	if files < 10 {
		t.Errorf("only %d files got a secret", files)
	}
}

func TestLawAMistakeInAModulesPasswordOrKeyShowsNoValue(t *testing.T) {
	all, err := All()
	if err != nil {
		t.Fatal(err)
	}
	sensitiveInput := regexp.MustCompile(`(?m)^variable "(\w+)" \{\n(?:  .*\n)*?  sensitive += true`)
	var tried []string
	for _, m := range all {
		dir, source := writeModule(t, m.files)
		for _, match := range sensitiveInput.FindAllStringSubmatch(source, -1) {
			if match[1] == "env" { // a limit in SECURITY.md: most arguments of that name are public, and need their snippets
				continue
			}
			tried = append(tried, match[1])
			for _, mistake := range []string{`MARK`, `"MARK`, `"MARK\q"`, `{ anna = MARK }`, `[["MARK"]]`} {
				_, err := loadWithSecret(t, dir, m.Name, match[1], mistake, "unused")
				diagnostics, ok := errors.AsType[*scrolls.Diagnostics](err)
				if !ok {
					t.Fatalf("%s.%s = %s: %v", m.Name, match[1], mistake, err)
				}
				var shown strings.Builder
				if err := diagnostics.Write(&shown, 120, false); err != nil || strings.Contains(shown.String(), "MARK") {
					t.Errorf("%s.%s: %v\n%s", m.Name, match[1], err, &shown)
				}
			}
		}
	}
	if !slices.Contains(tried, "basic_auth") {
		t.Errorf("only %v were tried", tried)
	}
}

func TestAHostGetsOnlyTheHashOfASitesPassword(t *testing.T) {
	all, err := All()
	if err != nil {
		t.Fatal(err)
	}
	var dir string
	for _, m := range all {
		if m.Name == "site" {
			dir, _ = writeModule(t, m.files)
		}
	}
	scroll, err := loadWithSecret(t, dir, "site", "basic_auth", "{ anna = var.s }", `Zq$7"MARK<1`)
	if err != nil {
		t.Fatal(err)
	}
	sent, _, err := scroll.Pack()
	if err != nil || strings.Contains(string(sent), "MARK") || !strings.Contains(string(sent), "anna:") {
		t.Errorf("the host gets %s: %v", sent, err)
	}
}

// writeModule writes a module's files into dir/m. source is the text of its HCL files.
func writeModule(t *testing.T, files map[string]string) (dir, source string) {
	dir = t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, "m", name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
		if filepath.Ext(name) == ".hcl" {
			source += text
		}
	}
	return dir, source
}

// takesAndHidesSecrets reports whether a secret in an input reaches a glyph, and then wants it hidden.
func takesAndHidesSecrets(t *testing.T, dir, module, input, value string) (isTaken bool) {
	for _, secret := range []string{`$Zq"7'\x` + "`" + `&%MARK\`, "Zq$7\"MARK'1\n\\MARK$$2'", `Zq$7"MARK<1`} {
		scroll, err := loadWithSecret(t, dir, module, input, value, secret)
		if err != nil {
			continue
		}
		var secrets scrolls.Secrets
		hasSecret := false
		for _, leaf := range scroll.Leaves {
			for _, g := range slices.Concat(leaf.Glyphs, leaf.Checks) {
				secrets.Add(g.AsStored())
				hasSecret = hasSecret || strings.Contains(fmt.Sprint(g.Attrs), "MARK")
			}
		}
		for _, printed := range append(strings.Split(secret, "\n"), secret) {
			if got := secrets.RedactMessage("bad " + printed + " here"); hasSecret && got != "bad "+scrolls.Hidden+" here" {
				t.Errorf("%s.%s: %q is shown as %q", module, input, printed, got)
			}
		}
		isTaken = isTaken || hasSecret
	}
	return isTaken
}

// loadWithSecret loads a scroll that passes a value to one input of the module in dir/m. input may be "".
func loadWithSecret(t *testing.T, dir, module, input, value, secret string) (*scrolls.Scroll, error) {
	text := "name = \"a\"\nvariable \"s\" { sensitive = true }\nscroll \"m\" {\nsource = \"./m\"\n"
	for name, required := range requiredInputs[module] {
		if name != input {
			text += name + " = " + required + "\n"
		}
	}
	if input != "" {
		text += input + " = " + value + "\n"
	}
	if err := os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(text+"}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	read := func(g *scrolls.Glyph) (map[string]string, error) {
		if g.Kind != facts.SecretKind {
			return nil, errors.New("this test has no host")
		}
		return map[string]string{"value": "generated-4711"}, nil
	}
	return scrolls.Load(dir, scrolls.Options{
		Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Data: facts.DataKinds, Facts: facts.Blank(), Read: read,
		Vars: []string{"s=" + secret},
	})
}

func TestAModuleIsRefusedOnlyForASecretInACommandLine(t *testing.T) {
	all, err := All()
	if err != nil {
		t.Fatal(err)
	}
	const steps = "list(list(string))"
	cures := map[string]string{"build": "build_env = {", "migrate": "env = {", "before_switch": "env = {", "workers": "env = {"}
	types := map[string]string{
		"build": steps, "migrate": steps, "before_switch": steps, "workers": "map(list(string))",
		"env": "map(string)", "build_env": "map(string)", "files": "map(string)", "basic_auth": "map(string)",
		"password": "string", "given_password": "string",
	}
	for _, m := range all {
		all = append(all, m)
		all[len(all)-1].files = filesOfRelease(t, "0f131158", m.Name)
	}
	for _, m := range all {
		if len(m.files) == 0 {
			continue // that release lacks the module
		}
		dir, source := writeModule(t, m.files)
		for input, typ := range types {
			if isSwitch := input == "password" && m.Name != "restic"; isSwitch || !strings.Contains(source, "variable \""+input+"\"") {
				continue
			}
			scroll, err := loadWithSecret(t, dir, m.Name, input, secretAs[typ], "it's-MARK-4711")
			if err != nil {
				t.Fatalf("%s.%s: %v", m.Name, input, err)
			}
			err = plan.RefuseText(scroll)
			if cure := cures[input]; (err != nil) != (cure != "") || (err != nil && !strings.Contains(err.Error(), cure)) {
				t.Errorf("a secret in %s.%s: %v", m.Name, input, err)
			}
		}
	}
}

// filesOfRelease returns the files of a released copy of a module.
func filesOfRelease(t *testing.T, commit, module string) map[string]string {
	archive, err := zip.OpenReader("../../e2e/testdata/released/" + commit + "/modules.zip")
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	files := map[string]string{}
	for _, f := range archive.File {
		if name, isOwn := strings.CutPrefix(f.Name, module+"/"); isOwn && !f.FileInfo().IsDir() {
			text, err := fs.ReadFile(archive, f.Name)
			if err != nil {
				t.Fatal(err)
			}
			files[name] = string(text)
		}
	}
	return files
}
