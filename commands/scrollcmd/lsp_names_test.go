package scrollcmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func writeScroll(t *testing.T, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestTheLanguageServerKnowsTheNamesOfAScrollAndItsModules(t *testing.T) {
	dir := writeScroll(t, map[string]string{
		"main.hcl":     "name = \"web\"\n",
		"names.hcl":    "# names\nvariable \"workers\" { description = \"How many.\" }\nlocals {\n  port = 80\n}\ndata \"file\" \"key\" { path = \"/key\" }\n",
		"fw/a.hcl":     "variable \"tcp\" { description = \"Open ports.\" }\nvariable \"udp\" {}\n",
		"fw/main.hcl":  "\noutput \"table\" { value = 1 }\n",
		"fw/notes.txt": "",
	})
	e := newEditor(t, dir+"/main.hcl")
	const call = "scroll \"fw\" {\n  source = \"./fw\"\n  udp = []\n"
	use := func(text string) string { return "file \"/x\" {\n  content = " + text + "\n}\n" + call + "}\n" }
	place := func(file, line string) string { return `"line":` + line + `}},"uri":"file://` + dir + "/" + file + `"` }
	for _, c := range []struct{ method, text, has, lacks string }{
		{"completion", use("var.w|"), `"newText":"workers"`, "tcp"},
		{"completion", use("var.|") + "variable \"below\" {}\n", `"label":"below"`, "port"},
		{"completion", use(`"é ${local.|}"`), `"label":"port"`, "workers"},
		{"completion", use("host.h|"), `"label":"hostname"`, "arch"},
		{"completion", use("host.os.|"), `"label":"codename"`, "arch"},
		{"completion", use("data.file.|"), `"label":"key"`, "port"},
		{"completion", use(`scroll.fw["a"].|`), `"label":"table"`, "tcp"},
		{"completion", call + "  t|\n}\n", `"newText":"tcp = "`, "timezone"},
		{"completion", call + "  |\n}\n", `"label":"for_each"`, `"label":"udp"`},
		{"completion", call + "  tcp = [\n    up|\n  ]\n}\n", "", `"label":"udp"`},
		{"hover", use("var.wor|kers"), "How many.", "null"},
		{"hover", use("host.host|name"), "The host's name.", "null"},
		{"hover", call + "  t|cp = []\n}\n", "Open ports.", "null"},
		{"definition", use("v|ar.workers"), place("names.hcl", "1"), "null"},
		{"definition", use("local.po|rt"), place("names.hcl", "3"), "null"},
		{"definition", use("scroll.f|w.table"), place("main.hcl", "3"), "null"},
		{"definition", use("scroll.fw.ta|ble"), place("fw/main.hcl", "1"), "null"},
		{"definition", call + "  |tcp = []\n}\n", place("fw/a.hcl", "0"), "null"},
		{"definition", strings.Replace(call, "./fw", "./f|w", 1) + "}\n", place("fw/main.hcl", "0"), "null"},
		{"definition", use("var.no|ne"), "null", "uri"},
		{"formatting", "|name=\"web\"\n", `"newText":"name = \"web\"\n"`, "null"},
		{"formatting", "|name=\"web\n", "null", "newText"},
	} {
		if got := e.ask("textDocument/"+c.method, c.text); !strings.Contains(got, c.has) || strings.Contains(got, c.lacks) {
			t.Errorf("%s at %q must have %s, and not %s:\n%.1500s", c.method, c.text, c.has, c.lacks, got)
		}
	}
	e.tell("textDocument/didChange", jsonObject{"textDocument": jsonObject{"uri": e.uri}, "contentChanges": []jsonObject{{"text": "file \"/x\" { contnet = \"\" }\n"}}})
	if told := <-e.told; !strings.Contains(told, `"contnet"`) {
		t.Errorf("while the user types, golem says %q", told)
	}
}

func TestTheLanguageServerTakesNoOtherFileForAScroll(t *testing.T) {
	for name, text := range map[string]string{
		"golem.hcl":             "retention {\n  keep = \"90d\"\n}\non_failure = [\"true\"]\n",
		".terraform.lock.hcl":   "provider \"a/b\" {\n  version = \"1\"\n}\n",
		"test.vars.hcl":         "key = \"fake\"\n",
		"secrets.auto.vars.hcl": "-----BEGIN AGE ENCRYPTED FILE-----\nYWdl\n",
	} {
		t.Run(name, func(t *testing.T) {
			e := newEditor(t, filepath.Join(writeScroll(t, map[string]string{name: text}), name))
			e.tell("textDocument/didOpen", jsonObject{"textDocument": jsonObject{"uri": e.uri, "text": text}})
			if told := <-e.told; told != "" {
				t.Error(told)
			}
		})
	}
}

func TestTheLanguageServerFindsMistakesBesideAFileThatItCannotDecrypt(t *testing.T) {
	const text = "variable \"token\" {}\nfile \"/x\" {\n  content = var.token\n  ownr    = \"root\"\n}\n"
	dir := writeScroll(t, map[string]string{"main.hcl": text, "secrets.auto.vars.hcl": "-----BEGIN AGE ENCRYPTED FILE-----\nYWdl\n"})
	e := newEditor(t, dir+"/main.hcl")
	e.tell("textDocument/didOpen", jsonObject{"textDocument": jsonObject{"uri": e.uri, "text": text}})
	if told := <-e.told; !strings.Contains(told, `"ownr"`) || strings.Contains(told, "token") {
		t.Errorf("golem says %q", told)
	}
}
