package facts

import (
	"os"
	"testing"

	"golem/reconcilers/host"
)

func TestAPendingRebootListsThePackagesThatRequireIt(t *testing.T) {
	root := t.TempDir()
	h, err := host.OpenHost(root)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	h.Booted = true
	if r := WantsReboot(h); r != nil || r.Sentence() != "" {
		t.Errorf("it wants one: %+v", r)
	}
	if err := os.Mkdir(root+"/run", 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"": "*** System restart required ***\n", ".pkgs": "linux-image\nlibc6\nlinux-image\n"} {
		if err := os.WriteFile(root+rebootFile+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if text := WantsReboot(h).Sentence(); text != "This host wants a reboot, for libc6 and linux-image." {
		t.Errorf("it says %q", text)
	}
}
