package repository

import (
	"slices"
	"testing"
)

func TestDuplicateAptSourcesAreDetected(t *testing.T) {
	const stanza = "Types: deb\nURIs: https://a.example/debian/\nSuites: old stable\nComponents: main\n"
	own := entry{[]string{"deb"}, []string{"https://a.example/debian"}, []string{"stable"}, []string{"main"}}
	for _, c := range []struct {
		file, text string
		want       bool
	}{
		{"a.list", "deb [arch=amd64 signed-by=/k] https://a.example/debian/ stable contrib main # vendor\r\n", true},
		{"a.list", "# deb https://a.example/debian stable main\n", false},
		{"a.list", "deb-src https://a.example/debian stable main\n", false},
		{"a.list", "deb https://a.example/debian stable-backports main\ndeb https://a.example/debian stable contrib\n", false},
		{"a.sources", "# vendor\n\n" + stanza, true},
		{"a.sources", stanza + "Enabled: no\n", false},
		{"a.sources", stanza + "Enabled: False\n", false},
	} {
		if got := slices.ContainsFunc(entriesOf(c.file, c.text), own.overlaps); got != c.want {
			t.Errorf("%q: got %v, want %v", c.text, got, c.want)
		}
	}
}
