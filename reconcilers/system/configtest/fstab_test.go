package configtest

import (
	"os"
	"path/filepath"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
)

// rootWith returns a file tree with one file.
func rootWith(t *testing.T, name, text string) rootfs.Root {
	t.Helper()
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Dir(dir+name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir+name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return rootfs.Root(dir)
}

func TestFstabFailsOnlyForARequiredEntryThatCannotBeMounted(t *testing.T) {
	const required, optional = "UUID=1 none swap sw 0 0\n", "UUID=2 none swap sw,nofail 0 0\n"
	const exists, finding = "none\n   [ ] FS type is swap\n", "unreachable on boot required source: UUID=n"
	const missing = "none\n   [E] " + finding + "\n"
	const ext4, onDisk = "/dev/b /srv ext4 defaults 0 2\n", "/srv\n   [E] ext4 does not match with on-disk "
	for name, c := range map[string]struct{ fstab, output, want string }{
		"optional swap first": {optional + required, missing + exists, ""},
		"optional swap last":  {required + optional, exists + missing, ""},
		"required swap first": {required + optional, missing + exists, "none: " + finding},
		"required swap last":  {optional + required, exists + missing, "none: " + finding},
		"ext2 as ext4":        {ext4, onDisk + "ext2\n", ""},
		"ext3 as ext4":        {ext4, onDisk + "ext3\n", ""},
		"xfs as ext4":         {ext4, onDisk + "xfs\n", "/srv: ext4 does not match with on-disk xfs"},
		"no mount point":      {ext4, "/srv\n   [E] unreachable on boot required target: No such file or directory\n", ""},
	} {
		if got := fstabFault(rootWith(t, host.Fstab, c.fstab), host.Output{Stdout: []byte(c.output)}); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
