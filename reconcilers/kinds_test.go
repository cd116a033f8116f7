package reconcilers_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golem/reconcilers/port"
)

// TestEveryKindHasAConformanceTest: a kind whose own package does not hand it to the suite is not
// known to be undone.
func TestEveryKindHasAConformanceTest(t *testing.T) {
	files, err := filepath.Glob("kinds/*/conformance_test.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("no conformance tests (%v)", err)
	}
	nested, _ := filepath.Glob("kinds/*/*/conformance_test.go") // the pattern is well-formed
	files = append(files, nested...)
	samples, held := regexp.MustCompile(`"([a-z_]+)":\s+(?:func|sample)`), map[string]bool{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), "laws.Run(") {
			t.Errorf("%s does not call laws.Run", file)
		}
		for _, sample := range samples.FindAllStringSubmatch(string(text), -1) {
			held[sample[1]] = true
		}
	}
	for _, kind := range port.Kinds() {
		if !held[kind.Name] {
			t.Errorf("no conformance_test.go has a sample of the kind %q for laws.Run", kind.Name)
		}
	}
}
