package released

import (
	"archive/zip"
	"os"
	"path/filepath"
	"regexp"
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

// firstBlock matches the first block of HCL in a module's README.
var firstBlock = regexp.MustCompile("(?s)```hcl\n(.*?)```")

var valueWarning = regexp.MustCompile(`Comparison cannot hold|Sensitive variable is empty|List has a shell's word|Shell line has a #! line`)

func TestNoReleasedModuleOrScrollGetsAWarningAboutItsValues(t *testing.T) {
	t.Parallel()
	wantNone := func(path string) {
		said := harness.Call{}.Must(t, 0, "validate", path).Stderr
		if valueWarning.MatchString(said) {
			t.Errorf("%s gets a false warning:\n%s", path, said)
		}
	}
	glob := func(pattern string) []string {
		found, err := filepath.Glob(pattern)
		if err != nil || len(found) == 0 {
			t.Fatalf("nothing matches %s: %v", pattern, err)
		}
		return found
	}
	for _, scroll := range glob(releases + "/*/host.hcl") {
		b := harness.NewBox(t)
		b.Write("host.hcl", harness.ReadPage(t, scroll))
		for _, source := range []string{"own_1.0_all.deb", "tool.tar.gz", "shop/compose.yaml"} { // host.sh makes these
			b.Write(source, "services: {}\n")
		}
		wantNone(b.Dir + "/host.hcl")
	}
	for _, name := range glob(releases + "/*/modules.zip") {
		archive, err := zip.OpenReader(name)
		harness.NoError(t, err)
		defer archive.Close()
		dir := t.TempDir()
		harness.NoError(t, os.CopyFS(dir+"/modules", archive))
		for _, page := range glob(dir + "/modules/*/README.md") {
			scroll := filepath.Join(dir, filepath.Base(filepath.Dir(page))+".hcl")
			harness.NoError(t, os.WriteFile(scroll, []byte(firstBlock.FindStringSubmatch(harness.ReadPage(t, page))[1]), 0o644))
			wantNone(scroll)
		}
	}
}
