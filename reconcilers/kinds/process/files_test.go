package process

import (
	"strings"
	"testing"

	"golem/scrolls"
)

func processOf(a scrolls.Attrs) *scrolls.Glyph {
	a["name"] = "p"
	return &scrolls.Glyph{Kind: "process", Key: "process:p", Version: 1, Attrs: a}
}

func TestSensitiveVariablesAreNotWrittenToTheUnitFile(t *testing.T) {
	g := processOf(scrolls.Attrs{"command": []any{"/bin/true"}, "env": map[string]any{"TOKEN": `s3"cr$t`}})
	if text := serviceText(g); !strings.Contains(text, `Environment="TOKEN=s3\"cr$t"`) {
		t.Errorf("a plain variable:\n%s", text)
	}
	g.Secret = []string{"env"}
	p := planOf(g)
	if text := serviceText(g); strings.Contains(text, "cr$t") || !strings.Contains(text, "EnvironmentFile=/usr/local/lib/golem/p.env") {
		t.Errorf("a secret one:\n%s", text)
	}
	n, ok := p.paths["/usr/local/lib/golem/p.env"]
	if !ok || n.Mode != 0o600 || !strings.Contains(string(n.Data), `TOKEN="s3\"cr\$t"`) {
		t.Errorf("its file: %04o %q", n.Mode, n.Data)
	}
}

func TestInvalidArgumentsAreRejectedWithoutAHost(t *testing.T) {
	for _, c := range []struct {
		attrs scrolls.Attrs
		want  string
	}{
		{scrolls.Attrs{"name": "a b"}, "Not a process's name"},
		{scrolls.Attrs{"name": "x.service"}, "Not a process's name"},
		{scrolls.Attrs{"command": []any{}}, "Command is empty"},
		{scrolls.Attrs{"command": " \n"}, "Command is empty"},
		{scrolls.Attrs{"command": "#!-bash\ntrue\n"}, "Not a program"},
		{scrolls.Attrs{"command": []any{"echo hello"}}, "Not a program"},
		{scrolls.Attrs{"command": []any{"./run.sh"}}, "Not a program"},
		{scrolls.Attrs{"command": []any{"other.sh"}, "bundle": map[string]any{"run.sh": ""}}, "Program is not in the bundle"},
		{scrolls.Attrs{"bundle": map[string]any{"../up": ""}}, "Not a file's name"},
		{scrolls.Attrs{"bundle": map[string]any{"a": "", "a/b": ""}}, "Not a file's name"},
		{scrolls.Attrs{"bundle": map[string]any{"a": true}}, "Not a bundle"},
		{scrolls.Attrs{"env": map[string]any{"A-B": ""}}, "Not a variable's name"},
		{scrolls.Attrs{"restart": "sometimes"}, "Invalid value for restart"},
		{scrolls.Attrs{"state": "up"}, "Unknown state"},
		{scrolls.Attrs{"schedule": " "}, "Schedule is empty"},
		{scrolls.Attrs{"limits": map[string]any{"memory": "much"}}, "Invalid memory limit"},
		{scrolls.Attrs{"limits": map[string]any{"cpu": "half"}}, "Invalid CPU limit"},
		{scrolls.Attrs{"settings": map[string]any{"ExecStart": "/bin/x"}}, "Setting is managed by golem"},
		{scrolls.Attrs{"settings": map[string]any{"Nice": "1\n[Install]"}}, "Not a setting's value"},
		{scrolls.Attrs{"settings": map[string]any{"SyslogIdentifier": `a\`}}, "Not a setting's value"},
		{scrolls.Attrs{"settings": map[string]any{"ExecStartPre": []any{"/bin/a", `/bin/b \\\`}}}, "Not a setting's value"},
		{scrolls.Attrs{"dir": "srv"}, "Path is not absolute"},
		{scrolls.Attrs{"dir": "/srv/a\nUser=b"}, "Text cannot be written to a systemd unit"},
		{scrolls.Attrs{"dir": "/srv", "settings": map[string]any{"WorkingDirectory": "/"}}, "Setting is managed by golem"},
		{scrolls.Attrs{"after": []any{"a\nUser=b"}}, "Not a unit name"},
		{scrolls.Attrs{"requires": []any{"a b"}}, "Not a unit name"},
		{scrolls.Attrs{"settings": "Nice=1"}, "Settings are not a map"},
		{scrolls.Attrs{"schedule": "daily\nOnCalendar=hourly"}, "Text cannot be written to a systemd unit"},
		{scrolls.Attrs{"schedule": `daily\`}, "Text cannot be written to a systemd unit"},
		{scrolls.Attrs{"user": "a\nUMask=0", "settings": map[string]any{"DynamicUser": true}}, "Text cannot be written to a systemd unit"},
		{scrolls.Attrs{"env": map[string]any{"A": "\x00"}}, "Variable holds a NUL byte"},
	} {
		a := scrolls.Attrs{"name": "p", "command": []any{"/bin/true"}}
		for name, value := range c.attrs {
			a[name] = value
		}
		problems := check(a)
		if len(problems) == 0 || problems[0].Summary != c.want {
			t.Errorf("%v: %+v, want %q", c.attrs, problems, c.want)
		}
	}
}

// Two backslashes at the end are text.
func TestASettingMayEndInAnEscapedBackslash(t *testing.T) {
	if problems := check(scrolls.Attrs{"name": "p", "command": []any{"/bin/true"}, "settings": map[string]any{"SyslogIdentifier": `a\\`}}); len(problems) > 0 {
		t.Error(problems)
	}
}
