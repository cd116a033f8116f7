package compose

import "testing"

func TestDotEnvParsingHandlesQuotesCommentsAndExport(t *testing.T) {
	for text, want := range map[string]string{
		"A=a,b\r\n": "a,b", "\ufeffA=x # why\n": "x", "export A = \"x y\"\n": "x y", "A=1\nA='2\n3'\n": "2\n3",
		"A=x#1 y\n": "x#1 y", "#A=1\nAB=2\n": "", "A=\nB=1\n": "",
	} {
		if got := envValue(text, "A"); got != want {
			t.Errorf("in %q, A is %q, want %q", text, got, want)
		}
	}
}
