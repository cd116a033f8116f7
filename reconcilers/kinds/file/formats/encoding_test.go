package formats

import (
	"strings"
	"testing"
)

// TestATextInTwoEncodingsIsRefused has the place where UTF-8 ends.
func TestATextInTwoEncodingsIsRefused(t *testing.T) {
	wish := func(value string) Wish { return Wish{Steps: steps("a", "n"), Value: value} }
	const latin = "# caf\xe9\n[a]\nn = 1\n"
	runLineCases(t, ini, []lineCase{
		{"both in one file", "[a]\nn = 1\nm = Zo\u00eb\no = Zo\xeb\n", wish("2"), "", "line 4, column 7: it is in two encodings"},
		{"both in one line", "[a]\nn = 1\n# \u00eb \xeb\n# \u00eb\n", wish("2"), "", "line 3, column 6: it is in two encodings"},
		{"a value that would be the other", latin, wish("Zo\u00eb"), "", "line 1, column 6: it is no UTF-8"},
		{"Latin-1", latin, wish("2"), "# caf\xe9\n[a]\nn = 2\n", ""},
		{"an older encoding with a line that looks like UTF-8", "# \xc4\xbf\xc2\xbc\n# \xd0\xd0\n# \xd6\xd0\n[a]\nn = 1\n", wish("2"), "# \xc4\xbf\xc2\xbc\n# \xd0\xd0\n# \xd6\xd0\n[a]\nn = 2\n", ""},
		{"what holds already", "[a]\nn = Zo\u00eb\no = Zo\xeb\n", wish("Zo\u00eb"), "[a]\nn = Zo\u00eb\no = Zo\xeb\n", ""},
	})
}

func TestAParseErrorNamesTheOffendingCharacter(t *testing.T) {
	for _, c := range []struct{ format, text, says string }{
		{"toml", "a = 1\nport =\u00a01\n", "U+00A0"},
		{"yaml", "a: 1\rserver:\r  port: 1\r", "carriage returns alone"},
	} {
		_, _, err := Formats[c.format].Put([]byte(c.text), Wish{Steps: steps("server", "port"), Value: "x"})
		if err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%q: %v, and nothing of %s", c.text, err, c.says)
		}
	}
}
