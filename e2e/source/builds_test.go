package source

import (
	"strings"
	"testing"
)

// If a package has tests inside it, go test compiles it again with them. It then also compiles again every package between that one
// and its external tests, and for a kind those are the whole engine.
func TestNoFoldersTestsCompileAnotherPackageAgain(t *testing.T) {
	rebuilt := map[string][]string{} // by the package whose tests cause it
	variants := 0
	for line := range strings.Lines(goTool(t, "list", "-test", "-deps", "-f", "{{.ForTest}} {{.ImportPath}}", "./...")) {
		fields := strings.Fields(line) // like: golem/plan golem/apply [golem/plan.test]
		if len(fields) < 3 {
			continue
		}
		variants++
		tested, built := fields[0], fields[1]
		if built != tested && built != tested+"_test" {
			rebuilt[tested] = append(rebuilt[tested], built)
		}
	}
	if variants == 0 {
		t.Fatal("go list names no package that is built for a test, so this test sees nothing")
	}
	for tested, others := range rebuilt {
		t.Errorf("the tests of %s compile %s again\nhint: move the tests that import those into a subfolder enginetest, as in reconcilers/kinds/file/internal",
			tested, strings.Join(others, ", "))
	}
}
