package facts

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golem/reconcilers/host"
)

func treeWith(t *testing.T, files map[string]string) *host.Host {
	t.Helper()
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(h.Root+name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(h.Root+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return h
}

func TestLikeIsTheListInOSRelease(t *testing.T) {
	for text, want := range map[string][]any{"ID=debian\n": {}, "ID_LIKE=debian": {"debian"}, "ID_LIKE=\"rhel centos fedora\"\n": {"rhel", "centos", "fedora"}} {
		got := Of(treeWith(t, map[string]string{"/etc/os-release": text}))["os"].(map[string]any)["like"].([]any)
		if got == nil || !slices.Equal(got, want) { // --on would send nil as null
			t.Errorf("with %q, it is %#v", text, got)
		}
	}
}

func TestSELinuxIsTheKernelsModeOrThatOfTheNextBoot(t *testing.T) {
	for _, c := range []struct {
		isBooted              bool
		enforce, config, want string
	}{
		{true, "1", "SELINUX=permissive\n", "enforcing"},
		{true, "0", "SELINUX=enforcing\n", "permissive"},
		{true, "", "SELINUX=enforcing\n", "disabled"},
		{false, "", "# SELINUX=disabled\nSELINUX=enforcing\nSELINUXTYPE=targeted\n", "enforcing"},
		{false, "1", "SELINUX=Permissive\n", "permissive"},
		{false, "", "", "disabled"},
	} {
		h := treeWith(t, map[string]string{"/sys/fs/selinux/enforce": c.enforce, "/etc/selinux/config": c.config})
		h.Booted = c.isBooted
		if got := selinuxMode(h); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
