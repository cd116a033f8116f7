package released

import (
	"path/filepath"
	"regexp"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
)

// TestTheScrollsForAReleaseHaveEveryKind keeps a kind from being released without a journal that later golems must undo.
func TestTheScrollsForAReleaseHaveEveryKind(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(releases + "/make/scrolls/*/main.hcl")
	if err != nil {
		t.Fatal(err)
	}
	var text string
	for _, file := range append(files, releases+"/make/host.hcl", machine.ReleaseServers+"/host.hcl") {
		text += harness.ReadPage(t, file)
	}
	for _, kind := range samples.DebianKinds(t) {
		if !regexp.MustCompile(`(?m)^ *` + kind + ` "`).MatchString(text) {
			t.Errorf("no scroll in %s/make has a %s: add one", releases, kind)
		}
	}
}
