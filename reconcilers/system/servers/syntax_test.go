package servers

import (
	"fmt"
	"strings"
	"testing"
)

func describe(all Settings) string {
	var lines []string
	for _, s := range all {
		lines = append(lines, fmt.Sprintf("%d %s|%s|%s", s.Line, s.Scope, s.Name, s.Value))
	}
	return strings.Join(lines, "; ")
}

func TestASyntaxReadsTheSameSettingsHoweverAFileIsSaved(t *testing.T) {
	for _, c := range []struct {
		syntax     Syntax
		text, want string
	}{
		{iniSyntax, "top=1\n; off = 1\n[a b]\n  smb  ports =  445 \\\n 139\nbare", "1 |top|1; 4 a b|smb ports|445 139; 6 a b|bare|"},
		{wordSyntax, "port\t80 # old\n#port 81\nname \"a # b\" c#d\n", `1 |port|80; 3 |name|"a # b" c#d`},
		{lineSyntax{comments: "#", signs: "=", joinsIndented: true}.read, "a = 1,\n# remark\n  2\nb = 3\n", "1 |a|1, 2; 4 |b|3"},
		{
			blockSyntax{hasSlashComments: true}.read, "a 1; // b 2;\nzone \"x;\\\"}\" {\n /* c\n3; */ d\n 4; };e{f;}",
			`1 |a|1; 2 |zone|"x;\"}"; 4 zone "x;\"}"|d|4; 5 |e|; 5 e|f|`,
		},
		{blockSyntax{endsAtNewline: true}.read, "site {\n  to = {host} it's # x\n}\n}\nlast", "1 |site|; 2 site|to|{host} it's; 5 |last|"},
	} {
		for saved, text := range map[string]string{"as is": c.text, "by Notepad": "\ufeff" + strings.ReplaceAll(c.text, "\n", "\r\n")} {
			if got := describe(c.syntax("", text)); got != c.want {
				t.Errorf("%q, saved %s:\n got %s\nwant %s", c.text, saved, got, c.want)
			}
		}
	}
}

// FuzzEachDescriptionJudgesAnyText wants no panic, and no need of a start if a text stays as it is.
func FuzzEachDescriptionJudgesAnyText(f *testing.F) {
	for _, seed := range []string{"", "[", "{", "}", `"`, `a "\`, "/*", "listen", "listen ;", "a:\n  b\\", "<", "stats socket", "=", "\\\n", "- a\n-"} {
		f.Add(seed, "port 1\n[a]\nb = c {\n")
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		h := emptyHost(t)
		for _, s := range All() {
			for _, file := range s.SettingsOf("8.2") {
				s.VerdictOnFile(t.Context(), h, s.UnitFor(file), file, before, after)
				if v := s.VerdictOnFile(t.Context(), h, s.UnitFor(file), file, before, before); v.Need == NeedsStart && v.Setting != "" {
					t.Errorf("%s needs a start for the unchanged %q: %+v", s.Name, before, v)
				}
			}
		}
	})
}
