package released

import (
	"archive/zip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func wantNoUnmatchedTrigger(t *testing.T, a harness.Answer) {
	t.Helper()
	if said := a.Stdout + a.Stderr; strings.Contains(said, "No glyph") {
		t.Errorf("a trigger gets a false warning:\n%s", said)
	}
}

func TestNoExampleGetsAWarningAboutItsTriggers(t *testing.T) {
	t.Parallel()
	examples, err := filepath.Glob("../../examples/*/scroll.hcl")
	if err != nil || len(examples) == 0 {
		t.Fatalf("there is no example: %v", err)
	}
	needed := harness.Call{Env: []string{"GOLEM_VAR_home=/root", "GOLEM_VAR_repository=/srv/shop"}}
	for _, scroll := range examples {
		wantNoUnmatchedTrigger(t, needed.Must(t, 0, "validate", filepath.Dir(scroll)))
	}
}

func TestNoReleasedModuleGetsAWarningAboutItsTriggers(t *testing.T) {
	t.Parallel()
	archives, err := filepath.Glob(releases + "/*/modules.zip")
	if err != nil || len(archives) == 0 {
		t.Fatalf("no release has its modules in %s: %v", releases, err)
	}
	for _, name := range archives {
		archive, err := zip.OpenReader(name)
		harness.NoError(t, err)
		defer archive.Close()
		dir := t.TempDir()
		harness.NoError(t, os.CopyFS(dir+"/modules", archive))
		harness.NoError(t, os.WriteFile(dir+"/main.hcl", []byte(releasedServer), 0o644))
		wantNoUnmatchedTrigger(t, harness.Call{}.Must(t, 0, "validate", dir))
	}
}

// releasedServer uses the modules that have triggers, with inputs that every release knows.
const releasedServer = `name = "server"
scroll "sshd" { source = "./modules/sshd" }
scroll "firewall" { source = "./modules/firewall" }
scroll "db" {
  source = "./modules/postgresql"
  name   = "shop"
}
scroll "site" {
  source = "./modules/site"
  domains = ["shop.example"]
  root   = "/srv/www"
}
`
