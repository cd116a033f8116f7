package scrolls

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// wide is a text as Windows' programs save it.
func wide(t *testing.T, text string, order unicode.Endianness, mark unicode.BOMPolicy) string {
	t.Helper()
	out, err := unicode.UTF16(order, mark).NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// saved are the ways in which editors, Excel and PowerShell save one text.
func saved(t *testing.T, text string) map[string]string {
	const bomUTF8 = "\xef\xbb\xbf"
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string]string{
		"as it is": text, "with a mark": bomUTF8 + text, "with CRLF": crlf, "with a mark and CRLF": bomUTF8 + crlf,
		"as UTF-16": wide(t, crlf, unicode.LittleEndian, unicode.UseBOM), "as big-endian UTF-16": wide(t, text, unicode.BigEndian, unicode.UseBOM),
	}
}

func TestScrollsMeanTheSameHoweverTheyAreSaved(t *testing.T) {
	scroll := "variable \"who\" {}\nfile \"/a\" {\n  content = <<-END\n    #!/bin/sh\n    echo ü ${var.who}\n  END\n}\n"
	for how, text := range saved(t, scroll) {
		for howVars, vars := range saved(t, "who = \"Zoë\"\n") {
			dir := write(t, map[string]string{"scroll.hcl": text, "a.auto.vars.hcl": vars})
			s, err := loadDir(dir)
			if err != nil {
				t.Errorf("%s, %s: %v", how, howVars, err)
				continue
			}
			if got := s.Leaves[0].Glyphs[0].Attrs["content"]; got != "#!/bin/sh\necho ü Zoë\n" {
				t.Errorf("%s, %s: the heredoc is %q", how, howVars, got)
			}
		}
	}
}

func TestTablesAndDocumentsAreReadHoweverTheyAreSaved(t *testing.T) {
	read := func(expr, text string) (any, error) {
		dir := write(t, map[string]string{"scroll.hcl": `file "/a" { content = jsonencode(` + expr + `) }`, "in": text})
		s, err := loadDir(dir)
		if err != nil {
			return nil, err
		}
		return s.Leaves[0].Glyphs[0].Attrs["content"], nil
	}
	for _, c := range []struct{ expr, text, want string }{
		{`csvdecode(file("in"))`, "host,port\nmünchen,\"1,5\"\n", `[{"host":"münchen","port":"1,5"}]`},
		{`csvdecode(file("in"))`, "host;port\nmünchen;1,5\n", `[{"host":"münchen","port":"1,5"}]`},
		{`csvdecode(file("in"))`, "host\tport\nmünchen\t1,5\n", `[{"host":"münchen","port":"1,5"}]`},
		{`csvdecode(file("in"))`, " \n host ,\tport\nmünchen,1\n  \n\t\n", `[{"host":"münchen","port":"1"}]`},
		{`csvdecode(file("in"))`, "host ; port\n \nmünchen; 1\n;\n", `[{"host":"münchen","port":"1"}]`},
		{`csvdecode(file("in"))`, "host, port\na, \" 1\"\n", `[{"host":"a","port":" 1"}]`},
		{`csvdecode(file("in"))`, "host,port\na, 1\n,\nb,\n,\n", `[{"host":"a","port":" 1"},{"host":"b","port":""}]`},
		{`csvdecode(file("in"))`, "host\n\"\"\n\"a\"\"b\"\n", `[{"host":""},{"host":"a\"b"}]`},
		{`jsondecode(file("in"))`, "{\"host\": \"münchen\"}\n", `{"host":"münchen"}`},
		{`yamldecode(file("in"))`, "host: münchen\n", `{"host":"münchen"}`},
		{`trimspace(file("in"))`, "münchen\n", `"münchen"`},
		{`trimspace(templatefile("in", { x = 1 }))`, "münchen ${x}\n", `"münchen 1"`},
	} {
		for how, text := range saved(t, c.text) {
			if got, err := read(c.expr, text); err != nil || got != c.want {
				t.Errorf("%s of %q, %s: %v, %v; want %s", c.expr, c.text, how, got, err, c.want)
			}
		}
	}
	if _, err := read(`csvdecode(file("in"))`, "host;port\n\n \na\n"); err == nil || !strings.Contains(err.Error(), "line 4 has the wrong number of fields") {
		t.Errorf("a short row: %v", err)
	}
	if got, err := read(`csvdecode(file("in"))`, "host,port\ra,1\r"); err != nil || got != `[{"host":"a","port":"1"}]` {
		t.Errorf("lines that end in carriage returns: %v, %v", got, err)
	}
	if got, err := read(`csvdecode(textdecodebase64(filebase64("in"), "UTF-16LE"))`, wide(t, "host\na\n", unicode.LittleEndian, unicode.UseBOM)); err != nil || got != `[{"host":"a"}]` {
		t.Errorf("a mark that a function left: %v, %v", got, err)
	}
	for text, want := range map[string]string{
		"a\nm\xfcnchen":   "line 2, column 2",
		"Zoë\nm\xfcnchen": "line 2, column 2",
		wide(t, "host\n", unicode.LittleEndian, unicode.IgnoreBOM):                                  "line 1, column 1",
		"a,b\n" + wide(t, "host\n", unicode.LittleEndian, unicode.IgnoreBOM):                        "line 2, column 1",
		wide(t, "host\r\nab\r\n", unicode.LittleEndian, unicode.UseBOM) + "added as bytes\nagain\n": "line 3, column 1",
		wide(t, "host\r\n", unicode.LittleEndian, unicode.UseBOM) + "ab\n":                          "line 2, column 2",
		"\xff\xfe\x00\x00a\x00\x00\x00":                                                             "line 1, column 1",
	} {
		if got, err := read(`file("in")`, text); err == nil || !strings.Contains(strings.Join(strings.Fields(err.Error()), " "), "it is not UTF-8 text at "+want) {
			t.Errorf("%q: %v, %v; want %q", text, got, err, want)
		}
	}
}

func TestNamesInYAMLStayNames(t *testing.T) {
	for text, want := range map[string]string{
		"x: 1\ny: 2\n":                         `{"x":1,"y":2}`,
		"on: {push: 1}\noff: a\nNo: 3\n1: b\n": `{"1":"b","No":3,"off":"a","on":{"push":1}}`,
		"a: &a {n: 1}\nb: {<<: *a, y: 2}\n":    `{"a":{"n":1},"b":{"n":1,"y":2}}`,
		"- {on: yes}\n":                        `[{"on":true}]`, // a value is what YAML 1.1 says
		"\"y\": 1\n":                           `{"y":1}`,
	} {
		s, err := loadDir(write(t, map[string]string{"scroll.hcl": `file "/a" { content = jsonencode(yamldecode(file("in"))) }`, "in": text}))
		if err != nil || s.Leaves[0].Glyphs[0].Attrs["content"] != want {
			t.Errorf("%q: %v, %v; want %s", text, s, err, want)
		}
	}
}

func TestAVariableFileThatIsNoTextIsNamedWithItsPlaceAndNotQuoted(t *testing.T) {
	for name, text := range map[string]string{"v.json": "{\n\"pw\": \"hunter2\xff\"}", "v.hcl": "\npw =  \"hunter2\xff\""} {
		dir := write(t, map[string]string{"main.hcl": `variable "pw" { sensitive = true }`, "vars/" + name: text})
		_, err := loadDir(dir, varFile(dir+"/vars/"+name))
		if err == nil || !strings.HasSuffix(err.Error(), name+": it is not UTF-8 text at line 2, column 15; save it as UTF-8") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAFileThatBeginsWithAnEmptyLineLosesItsCarriageReturns(t *testing.T) {
	if got := string(toUnixNewlines([]byte("\r\na\r\n"))); got != "\na\n" {
		t.Errorf("got %q", got)
	}
}
