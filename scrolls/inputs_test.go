package scrolls

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestInputsAreTheFilesThatALoadReadOrWouldHaveRead(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	root, err := filepath.EvalSymlinks(t.TempDir())
	must(err)
	for name, text := range map[string]string{
		"web/main.hcl": `name = "web"
output "read" { value = [file("link"), fileexists("optional"), fileset("conf", "**/*.conf")] }
scroll "part" { source = "../module" }
`,
		"module/main.hcl": `output "one" { value = 1 }`, "shared/text": "", "web/conf/a.conf": "", "web/conf/.DS_Store": "", "web/apply.log": "",
	} {
		must(os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755))
		must(os.WriteFile(filepath.Join(root, name), []byte(text), 0o644))
	}
	must(os.Symlink("../shared/text", root+"/web/link"))
	must(os.Symlink("web", root+"/alias"))
	scroll, err := Load(root+"/alias", Options{})
	must(err)
	want := []string{
		"web/main.hcl", "web/link", "shared/text", "shared", "web/optional", "web/conf/a.conf",
		"web/deleted.hcl", "web/deleted.auto.vars.hcl", "module/deleted.hcl", "web/conf/deleted/b.conf",
	}
	stray := []string{"web/apply.log", "web/.hidden.hcl", "web/conf/.DS_Store", "web/sub/main.hcl", "module/README", "shared/other", "db/main.hcl"}
	if got := scroll.InputsAmong(root, slices.Concat(want, stray)); !slices.Equal(got, want) {
		t.Errorf("the inputs are %q, want %q", got, want)
	}
}
