package edits

import (
	"fmt"
	"strings"
	"testing"
)

// comments make a file long enough for a few edits.
var comments = strings.Repeat("# shipped\n", 12)

func told(all []Edit) string {
	var lines []string
	for _, e := range all {
		line := e.Kind.Name
		for _, name := range []string{"key", "value", "absent", "ensure", "line", "match", "after", "before"} {
			if value, ok := e.Attrs[name]; ok {
				line += fmt.Sprintf(" %s=%v", name, value)
			}
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

func TestASlightlyEditedFileIsDeclaredAsOneGlyphPerChange(t *testing.T) {
	for _, c := range []struct{ rule, path, was, now, want string }{
		{
			"a keyword", "/etc/ssh/sshd_config", "#Port 22\nUsePAM yes\nX11Forwarding yes\n", "Port 2\nUsePAM no\n",
			"entry key=Port value=2\nentry key=UsePAM value=no\nentry key=X11Forwarding absent=true",
		},
		{"a repeated keyword may add up", "/etc/ssh/sshd_config", "Port 22\n", "Port 22\nPort 2\n", "line line=Port 2"},
		{"redis takes the last", "/etc/redis/redis.conf", "port 1\nsave 1 2\n", "port 1\nsave 1 2\nport 2\n", "entry key=port value=2"},
		{
			"a section", "/etc/php/8.2/fpm/php.ini", "[PHP]\nmemory_limit = 1M\n[Date]\n;date.timezone =\n", "[PHP]\nmemory_limit = 2M\n[Date]\ndate.timezone = \"Asia/Tokyo\"\n",
			"entry key=PHP.memory_limit value=2M\nentry key=[Date date.timezone] value=Asia/Tokyo",
		},
		{
			"a repeated option", "/etc/php/php.ini", "[PHP]\nextension=a\nx=1\n", "[PHP]\nextension=a\nextension=b\nx=2\n",
			"entry key=PHP.x value=2\nline line=extension=b after=^extension=a$",
		},
		{"a variable", "/etc/default/app", "OPTS=\"\"\n", "OPTS=\"-a -b\"\n", "entry key=OPTS value=-a -b"},
		{"a kernel parameter", "/etc/sysctl.conf", "#a.b=1\n", "net.ipv4.ip_forward=1\n", "entry key=net.ipv4.ip_forward value=1"},
		{"a document", "/etc/app.yaml", "a:\n  b: 1\n  c: x\n", "a:\n  b: 2\nd: [1]\n", "entry key=a.b value=2\nentry key=a.c absent=true\nentry key=d value=[1]"},
		{
			"a line in a block", "/etc/nginx/nginx.conf", "a {\n\tb 1;\n}\nc {\n\td 1;\n}\n", "a {\n\tb 2;\n\te 1;\n}\nc {\n}\n",
			"line line=\tb 2; match=^\\s*b\\s\nline line=\te 1; match=^\\s*e\\s after=^\\s*b\\s\nline ensure=absent line=\td 1;",
		},
		{"an indented twin", "/etc/apache2/ports.conf", "Listen 80\n<If a>\n\tListen 443\n</If>\n", "Listen 81\n<If a>\n\tListen 443\n</If>\n", "line line=Listen 81 match=^Listen\\s"},
		{"no final newline", "/etc/app.conf", "a 1\nb 1", "a 1\nb 2", "line line=b 2 match=^\\s*b\\s"},
		{"a changed comment alone", "/etc/app.conf", "a 1\n", "a 1\n# mine\n", "line line=# mine"},
	} {
		all, ok := Between(c.path, []byte(comments+c.was), []byte(comments+c.now))
		if got := told(all); !ok || got != c.want {
			t.Errorf("%s: %v\n%s\nwant\n%s", c.rule, ok, got, c.want)
		}
	}
}

func TestEachChangedJSONValueBecomesAnEntryGlyph(t *testing.T) {
	all, ok := Between("/etc/a.json", []byte("{\n\"a\": 1,\n\"b\": {}\n}\n"), []byte(`{"a": 2, "b": {"c.d": true}}`))
	if got := told(all); !ok || got != "entry key=a value=2\nentry key=[b c.d] value=true" {
		t.Errorf("%v\n%s", ok, got)
	}
}

func TestAFileThatEditsCannotReproduceIsDeclaredWhole(t *testing.T) {
	was := comments + "a {\n\tb 1;\n}\nc {\n\tb 1;\n}\n"
	for rule, now := range map[string]string{
		"other line endings":     strings.ReplaceAll(was, "\n", "\r\n") + "d 1\r\n",
		"a byte-order mark":      "\ufeff" + was + "d 1\n",
		"one of two equal lines": strings.Replace(was, "\tb 1;\n", "", 1),
		"a further block":        was + "d {\n\tb 1;\n}\n",
		"another order":          comments + "c {\n\tb 1;\n}\na {\n\tb 1;\n}\n",
		"no text":                was + "caf\xe9\n",
		"many changes":           was + "1\n2\n3\n4\n5\n6\n7\n8\n9\n10\n11\n",
	} {
		if all, ok := Between("/etc/app.conf", []byte(was), []byte(now)); ok {
			t.Errorf("%s becomes\n%s", rule, told(all))
		}
	}
}
