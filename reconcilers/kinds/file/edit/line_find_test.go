package edit

import (
	"reflect"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Lines that cannot match are passed over: the same ones are found as without that.
func TestTheFastRegexpSearchAgreesWithALineByLineSearch(t *testing.T) {
	expressions := []string{"^a=", "a=1$", "(?i)A=", "^(a|b)=", "(ab)+c", "b{2,}", "b*c", "^$", "é", `\ba\b`, "a.c", "x?a", "[ab]=1", "^a=\n", "(?:a=)?1"}
	rapid.Check(t, func(t *rapid.T) {
		lines := rapid.SliceOfN(rapid.SampledFrom([]string{"a=1", "b=1", "A=1", "ababc", "bbb", "c", "", "é", "xa", "abc", "\ufeffa=1"}), 0, 8).Draw(t, "lines")
		content := []byte(rapid.SampledFrom([]string{"", "\ufeff"}).Draw(t, "mark") +
			strings.Join(lines, rapid.SampledFrom([]string{"\n", "\r\n"}).Draw(t, "ending")) + rapid.SampledFrom([]string{"", "\n", "\r"}).Draw(t, "end"))
		re := regexp.MustCompile(rapid.SampledFrom(expressions).Draw(t, "expression"))
		var want []numberedRow
		for n, r := range rows(content) {
			if re.Match(content[r.start:r.stop]) {
				want = append(want, numberedRow{r, n})
			}
		}
		if got := matching(content, re); !reflect.DeepEqual(got, want) {
			t.Fatalf("%q in %q: %v, want %v", re, content, got, want)
		}
	})
}
