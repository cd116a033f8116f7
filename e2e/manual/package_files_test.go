package manual

import (
	"os/exec"
	"testing"

	"golem/e2e/internal/harness"
)

// The Debian package, the RPM, the archives and make install all take their files from the script stage.
func TestEachPackageHasTheChangelogAndThePageOnUpgrading(t *testing.T) {
	t.Parallel()
	golem, err := harness.Binary()
	harness.NoError(t, err)
	prefix := t.TempDir()
	stage := exec.Command(".ci/package/stage", "linux", golem, prefix, "/usr")
	stage.Dir = "../.."
	harness.NoError(t, harness.Quiet(stage))
	for _, page := range []string{"CHANGELOG.md", "docs/upgrading.md"} {
		if harness.ReadPage(t, prefix+"/share/doc/golem/"+page) != harness.ReadPage(t, "../../"+page) {
			t.Errorf("the package has another %s", page)
		}
	}
}
