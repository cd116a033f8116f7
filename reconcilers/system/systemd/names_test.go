package systemd

import (
	"strings"
	"testing"
)

func TestUnitNamesGetADefaultSuffixAndInvalidOnesAreRejected(t *testing.T) {
	for name, full := range map[string]string{
		"nginx": "nginx.service", "nginx.service": "nginx.service", "a.socket": "a.socket", "getty@tty1": "getty@tty1.service", "x.conf": "x.conf.service",
	} {
		if got := FullName(name); got != full {
			t.Errorf("%s: %s", name, got)
		}
		if wrong := CheckName("unit", name); wrong != nil {
			t.Errorf("%s is refused: %v", name, wrong)
		}
	}
	for name, says := range map[string]string{
		"": "empty", "/etc/x": "path", "a b": "character", ".service": "end of a name", "getty@.service": `"getty@NAME.service"`,
		"*": "character", "-x@": "instance", strings.Repeat("x", 250): "255",
	} {
		wrong := CheckName("unit", name)
		if len(wrong) != 1 || !strings.Contains(wrong[0].Summary+wrong[0].Detail, says) {
			t.Errorf("%q: %v", name, wrong)
		}
	}
	if TemplateOf("getty@tty1.service") != "getty@.service" || TemplateOf("ssh.service") != "" {
		t.Error("templates")
	}
}

// What systemd would expand or split in a command line
// (systemd.service(5), "Command lines") reaches the program as it is written.
func TestExecStartArgumentsAreEscapedSoThatSystemdReadsThemLiterally(t *testing.T) {
	for word, want := range map[string]string{
		"plain": "plain", "": `""`, "two words": `"two words"`, "$HOME": "$$HOME", "${X}": "$${X}", "100%": "100%%",
		`a"b`: `"a\"b"`, "it's": `"it's"`, `back\slash`: `"back\\slash"`, "tab\there": `"tab\x09here"`, ";": `";"`, "line\nbreak": `"line\x0abreak"`,
		"ünï": "ünï",
	} {
		if line := CommandLine([]string{"/bin/echo", word}); line != "/bin/echo "+want {
			t.Errorf("%q is written as %q, want %q", word, line, "/bin/echo "+want)
		}
	}
}
