package aptget

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// TestAResultIsCachedUntilItsInputFilesChange changes what apt reads, one thing after the other.
func TestAResultIsCachedUntilItsInputFilesChange(t *testing.T) {
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	at := func(p string) string { return filepath.Join(h.Root, p) }
	write := func(p, text string) error {
		return errors.Join(os.MkdirAll(filepath.Dir(at(p)), 0o755), os.WriteFile(at(p), []byte(text), 0o644))
	}
	asked := 0
	ask := func(fails error) int {
		said, err := kept(h, "it", simulationInputs, func() (int, error) { asked++; return asked, fails })
		if !errors.Is(err, fails) {
			t.Errorf("it is told as %v, not as %v", err, fails)
		}
		return said
	}
	if ask(nil); ask(nil) != 2 {
		t.Error("an answer is kept though dpkg has no status file")
	}
	for _, change := range []struct {
		what string
		do   func() error
	}{
		{"a status file", func() error { return write(dpkg.StatusFile, "Package: a\n") }},
		{"a package", func() error { return write(dpkg.StatusFile, "Package: a\n\nPackage: b\n") }},
		{"dpkg at work", func() error { return write("/var/lib/dpkg/updates/0001", "") }},
		{"another architecture", func() error { return write("/var/lib/dpkg/arch", "amd64\ni386\n") }},
		{"a mark", func() error { return write(dpkg.MarksFile, "Package: a\nAuto-Installed: 1\n") }},
		{"a preference", func() error { return write("/etc/apt/preferences.d/own", "Package: a\n") }},
		{"an archive on the host", func() error {
			return errors.Join(write("/srv/repo/Packages", "Package: a\n"), write(ListsDir+"/lock", ""), os.Symlink(at("/srv/repo/Packages"), at(ListsDir+"/_srv_repo_._Packages")))
		}},
		{"a new version in it", func() error { return write("/srv/repo/Packages", "Package: a\nVersion: 2\n") }},
	} {
		if err := change.do(); err != nil {
			t.Fatal(err)
		}
		before := asked
		if ask(errors.ErrUnsupported); ask(nil) != before+2 {
			t.Errorf("after %s, an older answer or an error is kept", change.what)
		}
		if ask(nil) != before+2 {
			t.Errorf("after %s, it is asked again though nothing has changed", change.what)
		}
	}
	if err := os.Symlink(t.TempDir(), at("/etc/apt/apt.conf.d")); err != nil {
		t.Fatal(err)
	}
	if before := asked; ask(nil) != before+1 || ask(nil) != before+2 {
		t.Error("an answer is kept though a part of apt's configuration lies elsewhere")
	}
}
