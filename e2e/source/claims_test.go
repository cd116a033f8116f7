package source

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A feature that reads this argument itself has its own answer to whose bytes a file holds.
func TestOnlyPathsAndAdoptReadTheArgumentOverwrite(t *testing.T) {
	var isInPaths bool
	eachPackage(t, func(p golemPackage) {
		if _, isForTests := mayImport(p.ImportPath); isForTests || strings.HasPrefix(p.ImportPath, "golem/reconcilers/adopt") {
			return
		}
		for _, name := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join(p.Dir, name))
			switch {
			case err != nil:
				t.Fatal(err)
			case !bytes.Contains(source, []byte(`"overwrite"`)):
			case p.ImportPath == "golem/reconcilers/kinds/file":
				isInPaths = true
			default:
				t.Errorf("%s/%s reads overwrite: ask reconcilers/port/claims", p.ImportPath, name)
			}
		}
	})
	if !isInPaths {
		t.Error("package file does not name the argument, so this test sees nothing")
	}
}
