package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// TestEachBlockThatAddPrintsValidatesAsPrinted checks the same for each module alone.
func TestNoExampleGetsAWarning(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("../../examples/*/README.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	args := map[string][]string{
		"ansible": {"scroll"}, "dotfiles": {"--var", "home=/home/me"},
		"server": {"--var", "repository=/srv/shop"}, "web-app": {"--var", "repository=/srv/shop"},
	}
	key := harness.NewBox(t)
	key.Write("key", harness.ReadPage(t, "../../examples/fleet/example-key.txt"))
	key.Must(os.Chmod(key.Dir+"/key", 0o600))
	args["fleet"] = []string{"--identity", key.Dir + "/key"}
	for _, page := range pages {
		dir := filepath.Dir(page)
		a := harness.Call{Dir: dir}.Golem(t, append([]string{"validate"}, args[filepath.Base(dir)]...)...)
		if a.Code != 0 || a.Stderr != "" {
			t.Errorf("%s exits %d:\n%s", dir, a.Code, a.Stderr)
		}
	}
}

func TestAMisspeltChecksumIsAnErrorInGolemsModules(t *testing.T) {
	t.Parallel()
	for _, module := range []string{"app", "python-app"} {
		b := harness.NewBox(t)
		in := harness.Call{Dir: b.Dir}
		in.Must(t, 0, "add", module)
		b.Write("s.tar.gz", "")
		scroll := `scroll "shop" {
  source  = "./modules/` + module + `"
  name    = "shop"
  command = ["serve"]
  archive = { source = "${path.module}/s.tar.gz", sha256 = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855" }
}`
		b.Declare(scroll)
		if a := in.Must(t, 0, "validate"); a.Stderr != "" {
			t.Errorf("%s finds the archive, and yet:\n%s", module, a.Stderr)
		}
		b.Declare(strings.Replace(scroll, "sha256", "sha265", 1))
		harness.SaysAll(t, in.Must(t, 1, "validate").Stderr, "site.hcl line 6", `no attribute "sha265". Did you mean "sha256"?`)
	}
}
