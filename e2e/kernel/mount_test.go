package kernel

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func TestFileSystemsAreMountedAndUnmounted(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh("mkdir -p /srv/site /srv/full /var/cache/mine; echo page > /srv/site/index; echo x > /srv/full/file; printf 'tmpfs\\t/var/cache/mine\\ttmpfs\\tsize=1m\\t0 0\\n' >> /etc/fstab; mount /var/cache/mine; systemctl daemon-reload")
	found := m.Print()
	m.Declare(`
mount "/data/scratch" {
  source  = "tmpfs"
  type    = "tmpfs"
  options = "size=4m,nodev"
}
mount "/var/www" {
  source  = "/srv/site"
  options = "bind"
}
mount "/var/cache/mine" {
  source  = "tmpfs"
  type    = "tmpfs"
  options = "size=1m"
}
file "/data/scratch/deep/in/it" { content = "hello\n" }
`)
	plan := m.Plan()
	harness.Says(t, plan, "fstab:/data/scratch")
	harness.Says(t, plan, "+ mount:/data/scratch create tmpfs, tmpfs")
	harness.Says(t, plan, "· mount:/var/cache/mine record already mounted")
	m.Apply()
	harness.Says(t, m.Must("findmnt", "-n", "-o", "OPTIONS", "/data/scratch"), "nodev")
	harness.Says(t, m.Read("/var/www/index"), "page")
	harness.Says(t, m.Plan(), "No changes.")
	m.Reboot()
	harness.Says(t, m.Must("findmnt", "-n", "-o", "FSTYPE", "/data/scratch"), "tmpfs")
	m.Apply() // the file went with the reboot
	m.Must("umount", "/var/www")
	harness.Says(t, m.Plan(), "! mount:/var/www repair")
	m.Apply()
	m.Destroy()
	m.Same("after destroy", found)

	// What would hide files, or is in use, is told before anything is touched.
	for scroll, want := range map[string]string{
		"mount \"/srv/full\" {\n  source = \"tmpfs\"\n  type   = \"tmpfs\"\n}\n": "/srv/full/file is in it, and the mount would hide that",
		"mount \"/run\" {\n  source = \"LABEL=no\"\n}\n":                         "Mount point is already in use",
		"mount \"/dev/shm\" {\n  source = \"LABEL=no\"\n}\n":                     "Mount point is already in use",
		"mount \"/data\" {\n  source = \"LABEL=no\"\n}\n":                        "There is no LABEL=no on this host",
		"mount \"/data\" {\n  source = \"tmpfs\"\n  type = \"tmpfs\"\n}\nline \"x\" {\n  path = \"/etc/fstab\"\n  line = \"/dev/sdb /data ext4 defaults 0 2\"\n}\n": "Two glyphs for one line",
	} {
		m.Declare("file \"/etc/before\" { content = \"x\" }\n" + scroll)
		harness.Says(t, m.Golem(1, "apply", "--auto-approve", machine.Site).Stderr, want)
	}
	m.Same("after what was refused", found)
	if steady.Soak.Runs() { // each walk applies and destroys many times
		s := machine.NewSaboteur(m, "mount", "umount")
		s.Walk("apply", "mount \"/data\" {\n  source = \"tmpfs\"\n  type   = \"tmpfs\"\n}\n")
		s.Walk("destroy", "mount \"/data\" {\n  source = \"tmpfs\"\n  type   = \"tmpfs\"\n}\n")
	}
}

// TestSwapSpaceIsUsedAndTakenOutOfUse has a file system under the host that can hold swap space, which its own cannot.
func TestSwapSpaceIsUsedAndTakenOutOfUse(t *testing.T) {
	t.Parallel()
	steady.Large.Only(t, "it needs a machine of its own, since all hosts share the kernel's swap space")
	m := machine.Boot(t, "--bind="+t.TempDir()+":/srv/disk", "--system-call-filter=@swap")
	t.Cleanup(func() { m.Run("swapoff", "/srv/disk/swap") }) // of a test that failed
	found := m.Print()
	scroll := "swap \"/srv/disk/swap\" { size = \"4M\" }\n"
	m.Declare(scroll)
	m.Apply()
	m.Settled()
	harness.Says(t, m.Read("/proc/swaps"), "/srv/disk/swap file")
	harness.Says(t, m.Golem(0, "adopt", "--print-only", "swap", "/srv/disk/swap").Stdout, "swap \"/srv/disk/swap\" {}")
	m.Must("swapoff", "/srv/disk/swap")
	harness.Says(t, m.Plan(), "! swap:/srv/disk/swap repair put to use")
	m.Apply()
	m.Destroy()
	m.Same("after destroy", found)

	// The host's own file system takes none: nothing of the attempt stays.
	m.Declare("swap \"/srv/swap\" { size = \"1M\" }\n")
	m.Golem(3, "apply", "--auto-approve", machine.Site)
	m.Same("after what the kernel refused", found)

	s := machine.NewSaboteur(m, "mkswap", "swapon", "swapoff")
	s.Walk("apply", scroll)
	s.Walk("destroy", scroll)
}
