package e2e

import (
	"testing"

	"golem/e2e/steady"
)

func TestFileSystemsAreMountedAndUnmounted(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.sh("mkdir -p /srv/site /srv/full /var/cache/mine; echo page > /srv/site/index; echo x > /srv/full/file; printf 'tmpfs\\t/var/cache/mine\\ttmpfs\\tsize=1m\\t0 0\\n' >> /etc/fstab; mount /var/cache/mine; systemctl daemon-reload")
	found := m.print()
	m.declare(`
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
	plan := m.plan()
	says(t, plan, "fstab:/data/scratch")
	says(t, plan, "+ mount:/data/scratch create tmpfs, tmpfs")
	says(t, plan, "· mount:/var/cache/mine record already mounted")
	m.apply()
	says(t, m.must("findmnt", "-n", "-o", "OPTIONS", "/data/scratch"), "nodev")
	says(t, m.read("/var/www/index"), "page")
	says(t, m.plan(), "No changes.")
	m.reboot()
	says(t, m.must("findmnt", "-n", "-o", "FSTYPE", "/data/scratch"), "tmpfs")
	m.apply() // the file went with the reboot
	m.must("umount", "/var/www")
	says(t, m.plan(), "! mount:/var/www repair")
	m.apply()
	m.destroy()
	m.same("after destroy", found)

	// What would hide files, or is in use, is told before anything is touched.
	for scroll, want := range map[string]string{
		"mount \"/srv/full\" {\n  source = \"tmpfs\"\n  type   = \"tmpfs\"\n}\n": "/srv/full/file is in it, and the mount would hide that",
		"mount \"/run\" {\n  source = \"LABEL=no\"\n}\n":                         "Something is mounted there already",
		"mount \"/dev/shm\" {\n  source = \"LABEL=no\"\n}\n":                     "Something is mounted there already",
		"mount \"/data\" {\n  source = \"LABEL=no\"\n}\n":                        "There is no LABEL=no on this host",
		"mount \"/data\" {\n  source = \"tmpfs\"\n  type = \"tmpfs\"\n}\nline \"x\" {\n  path = \"/etc/fstab\"\n  line = \"/dev/sdb /data ext4 defaults 0 2\"\n}\n": "Two glyphs for one line",
	} {
		m.declare("file \"/etc/before\" { content = \"x\" }\n" + scroll)
		says(t, m.golem(1, "apply", "--auto-approve", site).stderr, want)
	}
	m.same("after what was refused", found)
	if steady.Soaking { // each walk applies and destroys many times
		s := newSaboteur(m, "mount", "umount")
		s.walk("apply", "mount \"/data\" {\n  source = \"tmpfs\"\n  type   = \"tmpfs\"\n}\n")
		s.walk("destroy", "mount \"/data\" {\n  source = \"tmpfs\"\n  type   = \"tmpfs\"\n}\n")
	}
}

// TestSwapSpaceIsUsedAndTakenOutOfUse has a file system under the host that can hold swap space, which its own cannot.
func TestSwapSpaceIsUsedAndTakenOutOfUse(t *testing.T) {
	t.Parallel()
	if !steady.Soaking {
		t.Skip("swap space is the whole machine's; GOLEM_SOAK=1 runs this")
	}
	m := boot(t, "--bind="+t.TempDir()+":/srv/disk", "--system-call-filter=@swap")
	t.Cleanup(func() { m.run("swapoff", "/srv/disk/swap") }) // of a test that failed
	found := m.print()
	scroll := "swap \"/srv/disk/swap\" { size = \"4M\" }\n"
	m.declare(scroll)
	m.apply()
	m.settled()
	says(t, m.read("/proc/swaps"), "/srv/disk/swap file")
	says(t, m.golem(0, "adopt", "--print-only", "swap", "/srv/disk/swap").stdout, "swap \"/srv/disk/swap\" {}")
	m.must("swapoff", "/srv/disk/swap")
	says(t, m.plan(), "! swap:/srv/disk/swap repair put to use")
	m.apply()
	m.destroy()
	m.same("after destroy", found)

	// The host's own file system takes none: nothing of the attempt stays.
	m.declare("swap \"/srv/swap\" { size = \"1M\" }\n")
	m.golem(3, "apply", "--auto-approve", site)
	m.same("after what the kernel refused", found)

	s := newSaboteur(m, "mkswap", "swapon", "swapoff")
	s.walk("apply", scroll)
	s.walk("destroy", scroll)
}
