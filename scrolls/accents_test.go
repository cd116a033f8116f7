package scrolls

import (
	"regexp"
	"testing"
)

func TestTheAdviceForSeparateAccentsWorksForCSV(t *testing.T) {
	for _, table := range []string{"name\nZoe\u0308\n", "\ufeffname\r\nZoe\u0308\r\n", "\xff\xfen\x00a\x00m\x00e\x00\n\x00Z\x00o\x00e\x00\x08\x03"} {
		load := func(text string) (*Scroll, error) {
			return loadDir(write(t, map[string]string{"a.csv": table, "main.hcl": `file "/f" { content = csvdecode(` + text + `)[0].name }`}))
		}
		_, err := load(`file("a.csv")`)
		if err == nil {
			t.Fatalf("file() has changed the bytes of %q", table)
		}
		s, err := load(regexp.MustCompile(`textdecodebase64\(filebase64\("a.csv"\),\s+"[^"]+"\)`).FindString(err.Error()))
		if err != nil {
			t.Fatalf("%q: %v", table, err)
		}
		if got := only(t, s).Attrs["content"]; got != "Zo\u00eb" {
			t.Errorf("%q gives %q", table, got)
		}
	}
}
