package formats

import (
	"strings"
	"testing"
)

func TestAnotherLetterCaseIsNamedOnlyWhereNoDialectSettlesIt(t *testing.T) {
	for _, c := range []struct{ format, dialect, text, want string }{
		{"ini", "", "[main]\nPORT = 1\nport = 2\n", "main PORT"},
		{"ini", "", "[Main]\nhost = a\n[main]\nport = 2\n", "Main port"},
		{"ini", "", "[other]\nPORT = 1\n[main]\nport = 2\n", ""},
		{"ini", "python", "[main]\nPORT = 1\n", ""},
		{"ini", "systemd", "[main]\nPORT=1\nport=2\n", ""},
		{"toml", "", "[main]\nPORT = 1\nport = 2\n", ""},
	} {
		steps, _ := OtherCase(c.format, []byte(c.text), Wish{Steps: []Step{{Name: "main"}, {Name: "port"}}, Dialect: c.dialect})
		if got := strings.Join(steps, " "); got != c.want {
			t.Errorf("%s %s %q: got %q, want %q", c.format, c.dialect, c.text, got, c.want)
		}
	}
}
