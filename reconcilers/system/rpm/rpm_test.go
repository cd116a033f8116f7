package rpm

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golem/reconcilers/host"
)

func write(t *testing.T, h *host.Host, file, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(h.Root+file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(h.Root+file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// hostThatSays returns a host whose rpm prints the given text.
func hostThatSays(t *testing.T, text string) *host.Host {
	t.Helper()
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	h.Booted = true
	h.Exec = func(context.Context, host.Command) (host.Output, error) {
		return host.Output{Stdout: []byte(text)}, nil
	}
	return h
}

func TestRpmManagesOnlyAHostWithoutDpkgsPackages(t *testing.T) {
	h := hostThatSays(t, "")
	for _, step := range []struct{ file, text, want string }{
		{"/var/lib/dpkg/status", "", ""},
		{"/var/lib/rpm/rpmdb.sqlite", "x", "/var/lib/rpm/rpmdb.sqlite"},
		{"/usr/lib/sysimage/rpm/rpmdb.sqlite", "x", "/usr/lib/sysimage/rpm/rpmdb.sqlite"},
		{"/var/lib/dpkg/status", "Package: apt\n", ""},
	} {
		write(t, h, step.file, step.text)
		if got := Database(h); got != step.want {
			t.Errorf("with %s, the database is %q, want %q", step.file, got, step.want)
		}
	}
}

func TestOnlyAChangeOfTheDatabaseChangesItsStamp(t *testing.T) {
	h, last := hostThatSays(t, ""), Stamp{}
	for _, step := range []struct {
		suffix, text string
		changes      bool
	}{{"", "a", true}, {"-wal", "", false}, {"-shm", "a", false}, {"-wal", "a", true}, {"", "ab", true}} {
		write(t, h, "/var/lib/rpm/rpmdb.sqlite"+step.suffix, step.text)
		now, err := StampOf(h)
		if err != nil || (now != last) != step.changes {
			t.Errorf("%+v: %v became %v: %v", step, last, now, err)
		}
		last = now
	}
}

func TestInstalledPackagesHaveTheirEpochAndEachVersion(t *testing.T) {
	all, err := Installed(t.Context(), hostThatSays(t, "kernel\t0\t2\t1.el9\tx86_64\nepochy\t1\t1.0\t1.el9\tnoarch\nkernel\t0\t1\t1.el9\tx86_64\n"))
	var got []string
	for _, p := range all {
		got = append(got, p.NEVRA())
	}
	if want := []string{"epochy-1:1.0-1.el9.noarch", "kernel-1-1.el9.x86_64", "kernel-2-1.el9.x86_64"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, want %v: %v", got, want, err)
	}
	if _, err := Installed(t.Context(), hostThatSays(t, "error\n")); err == nil {
		t.Error("a line that is no package passes")
	}
}

func TestAPackageShipsTheFilesThatRpmHasWritten(t *testing.T) {
	const shop = "shop\t0\t1.0\t1.el9\tnoarch\t"
	h := hostThatSays(t, shop+"0\t17\taa\t/etc/shop.conf\n"+shop+"0\t65\t\t/etc/key\n"+shop+"2\t2\tbb\t/usr/share/README\n"+shop+"0\t0\tcc\t/bin/shop\n")
	write(t, h, "/usr/bin/shop", "")
	if err := os.Symlink("usr/bin", h.Root+"/bin"); err != nil {
		t.Fatal(err)
	}
	s, err := ReadShipment(t.Context(), h)
	if err != nil {
		t.Fatal(err)
	}
	for at, want := range map[string]int{"/etc/shop.conf": 1, "/usr/bin/shop": 1, "/etc/key": 0, "/usr/share/README": 0, "/opt/shop": 0} {
		if got := s.At(at); len(got) != want {
			t.Errorf("%s is shipped as %v", at, got)
		}
	}
	got, err := ConfigFiles(t.Context(), h, "shop")
	if err != nil || len(got) != 1 || !got[0].IsNoReplace || got[0].Digest != "aa" {
		t.Errorf("the configuration files are %+v: %v", got, err)
	}
}
