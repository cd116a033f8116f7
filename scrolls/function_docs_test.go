package scrolls

import (
	"strings"
	"testing"
)

func TestExplainSaysWhatEachFunctionDoes(t *testing.T) {
	for name, f := range Functions() {
		if text := ExplainFunction(name); f.Description() == "" || !strings.Contains(text, f.Description()) {
			t.Errorf("%s needs a description in functionDocs:\n%s", name, text)
		}
	}
}
