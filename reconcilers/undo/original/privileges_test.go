package original

import (
	"crypto/md5"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

func TestPrivilegesReturnToTheContentThatThePackageShips(t *testing.T) {
	root := t.TempDir()
	for name, text := range map[string]string{
		"usr/bin/shipped": "new", "usr/bin/changed": "a user's",
		"var/lib/dpkg/status":           "Package: toy\nStatus: install ok installed\nArchitecture: all\nVersion: 2\n\n",
		"var/lib/dpkg/info/toy.list":    "/usr/bin/shipped\n/usr/bin/changed\n",
		"var/lib/dpkg/info/toy.md5sums": fmt.Sprintf("%x  usr/bin/shipped\n%[1]x  usr/bin/changed\n", md5.Sum([]byte("new"))),
	} {
		file := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	h, err := host.OpenHost(root)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	w := port.NewWorld(h, nil)
	defer w.Close()
	was := host.FileNode([]byte("old"))
	was.Mode, was.UID, was.GID, was.Xattrs = 0o6755, 0, 0, map[string][]byte{capabilityAttr: []byte("net_raw")}
	for path, returns := range map[string]bool{"/usr/bin/shipped": true, "/usr/bin/changed": false} {
		now, err := h.Observe(w.Dirs, path, host.InlineSize)
		if err != nil {
			t.Fatal(err)
		}
		got, isLimited, err := LimitPrivileges(w, path, was.With(now), was, now)
		if err != nil || isLimited == returns || (got.Mode != 0o755) != returns || (got.Xattrs[capabilityAttr] != nil) != returns {
			t.Errorf("%s gets the mode %04o and %q (%v)", path, got.Mode, got.Xattrs, err)
		}
	}
}
