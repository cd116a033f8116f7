package scrolls

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAFileThatOnlyAssignsValuesIsNoPartOfAScroll(t *testing.T) {
	const named, unnamed = "name = \"web\"\n", "locals { a = 1 }\n"
	for _, c := range []struct {
		main, values string
		isPart       bool
	}{
		{named, `key = "fake"`, false},
		{named, `name = "shop"`, false},
		{unnamed, `name = "Ann Smith"`, false},
		{unnamed, "name = \"shop\"\nkey = 1", false},
		{named, "age-encryption.org/v1\n-> X25519", false},
		{unnamed, `name = "shop"`, true},
		{named, `variable "key" {}`, true},
		{named, "key = 1\nlocals {}", true},
		{named, "key = ", true},
		{named, "", true},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"main.hcl": c.main, "test.vars.hcl": c.values} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		files, _, err := (&sourceFiles{opts: &Options{}}).findFiles(dir)
		if isPart := strings.Contains(strings.Join(files, " "), "test.vars.hcl"); err != nil || isPart != c.isPart {
			t.Errorf("with %q beside %q, the scroll has %v: %v", c.values, c.main, files, err)
		}
		if all, err := Files(dir); err != nil || len(all) != 2 {
			t.Errorf("golem fmt gets %v: %v", all, err)
		}
	}
}
