package help

import (
	"strings"
	"testing"
)

// TestEveryWordOfTheLanguageIsExplained: the page on the language has each heading that explain looks for, and says something
// of the word there.
func TestEveryWordOfTheLanguageIsExplained(t *testing.T) {
	for word := range KeywordHeadings() {
		text, err := Explain(word)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Count(text, "\n") < 4 || word != "functions" && !strings.Contains(strings.ToLower(text), word) {
			t.Errorf("golem explain %s says\n%s", word, text)
		}
	}
}
