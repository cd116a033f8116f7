package servers

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyAServerWithACacheMayCache(t *testing.T) {
	for _, c := range []struct {
		program, file, text string
		want                bool
	}{
		{"nginx", "cmdline", "nginx: cache manager process", true},
		{"nginx", "cmdline", "nginx: worker process", false},
		{"apache2", "maps", "/usr/lib/apache2/modules/mod_cache.so", true},
		{"apache2", "maps", "/usr/lib/apache2/modules/mod_socache_shmcb.so", false},
		{"varnishd", "cmdline", "varnishd", true},
		{"grep", "cmdline", "grep cache manager", false},
	} {
		root := treeOf(t, map[string]string{"proc/1/comm": "systemd\n", "proc/7/comm": c.program + "\n", "proc/7/" + c.file: c.text})
		if got := MayCache(root); got != c.want {
			t.Errorf("%s with %q: %t", c.program, c.text, got)
		}
	}
	if !MayCache(treeOf(t, map[string]string{"proc": "no directory"})) {
		t.Error("an unreadable /proc rules a cache out")
	}
}

func treeOf(t *testing.T, files map[string]string) (root string) {
	root = t.TempDir()
	for name, text := range files {
		file := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}
