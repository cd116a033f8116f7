package cli

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"golem/e2e/internal/harness"
)

// TestScript runs every script in testdata/script. A script finds golem on its PATH and
// its journal named in GOLEM_STATE; its host is the directory tree, its user's home
// is home. In the tree, whoever runs the tests is called me.
func TestScript(t *testing.T) { testscript.Run(t, harness.ScriptParams(t)) }
