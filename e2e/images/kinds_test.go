package images

import (
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// everyKind has each kind that changes the kernel or a unit on a booted host.
const everyKind = `
hostname "appliance" {}
sysctl "net.ipv4.ip_default_ttl" { value = 77 }
mount "/srv/scratch" {
  source = "tmpfs"
  type   = "tmpfs"
}
apt "rude" {}
service "nftables" {
  state   = "running"
  enabled = true
}
service "ssh" {
  state   = "running"
  enabled = true
}
service "dbus" { state = "running" }
service "fstrim.timer" { masked = true }
process "worker" { command = ["/bin/sleep", "infinity"] }
process "nightly" {
  command  = ["/bin/true"]
  schedule = "daily"
}
`

// onlyBeforeTheBoot has glyphs that a test host cannot boot with.
const onlyBeforeTheBoot = `
kernel_module "dummy" {}
swap "/swapfile" { size = "16M" }
user "ada" {
  uid    = 1000
  linger = true
}
file "/etc/systemd/user/mine.service" { content = "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=default.target\n" }
service "mine" {
  user    = "ada"
  state   = "running"
  enabled = true
}
`

// rudePackage has a service and an init script. Its scripts make a file that no purge removes, and try each way
// to change the system that runs.
func rudePackage() machine.Package {
	p := machine.UnitPackage("rude")
	p.Files["/etc/init.d/rude"] = "#!/bin/sh\nsetsid -f sleep 1000 >/dev/null 2>&1\n"
	p.Postinst += `mkdir -p /etc/rude.d; cd /etc; echo made >rude.d/by-script
if [ ! -e /run/booted ]; then
	invoke-rc.d --force rude start
	service rude start
	start-stop-daemon --start --background --exec /bin/sleep -- 1001
	sysctl -w net.ipv4.tcp_fin_timeout=33
	echo 34 >/proc/sys/net/ipv4/tcp_fin_timeout || true
	hostname rude
	nft add table inet rude || true
fi
`
	p.Prerm += "[ -e /run/booted ] || start-stop-daemon --stop --oknodo --name sleep\n"
	return p
}

// same fails if two fingerprints differ.
func same(t *testing.T, what string, want, got []string) {
	t.Helper()
	if diff := harness.Difference(want, got); diff != "" {
		t.Errorf("%s is not as it was:\n%s", what, diff)
	}
}

func TestAnApplyAndADestroyInAChrootLeaveTheBuilderAsItWas(t *testing.T) {
	t.Parallel()
	image, builder := machine.Chroot(t, "", "/run")
	image.Repo(rudePackage())
	image.Sh("mkdir -p /usr/share/pam-configs; touch /usr/share/pam-configs/systemd")
	builder.Must("systemd-run", "--quiet", "setpriv", "--reuid=1000", "sleep", "infinity")
	files, running := image.Paths(), builder.PrintBuilder()

	image.Declare(everyKind + onlyBeforeTheBoot)
	harness.Says(t, image.Apply().Stdout, "the first apply after the boot makes its file")
	same(t, "after the apply, the builder", running, builder.PrintBuilder())
	image.Holds("/etc/hostname", "appliance\n")
	for _, file := range []string{
		"/etc/systemd/system/sysinit.target.wants/nftables.service", "/etc/systemd/system/multi-user.target.wants/worker.service",
		"/etc/systemd/system/timers.target.wants/nightly.timer", "/etc/systemd/system/fstrim.timer", "/etc/modules-load.d/zz-golem-dummy.conf",
		"/var/lib/systemd/linger/ada", "/home/ada/.config/systemd/user/default.target.wants/mine.service", "/srv/scratch",
	} {
		if !image.Exists(file) {
			t.Errorf("the image lacks %s", file)
		}
	}

	image.Destroy()
	same(t, "after the destroy, the builder", running, builder.PrintBuilder())
	same(t, "after the destroy, the image", files, image.Paths())
}

func TestALayerThatRemovesAPackageSaysWhereItsServiceCameFrom(t *testing.T) {
	t.Parallel()
	image, _ := machine.Chroot(t, "")
	image.Repo(machine.UnitPackage("daemon"))
	image.Declare("apt \"daemon\" {}\nservice \"daemon\" { enabled = true }\n")
	image.Apply()
	harness.Says(t, image.Plan("--destroy"), "its package set it up")
}

func TestADestroyAfterTheFirstBootIsAsExactAsOnABootedHost(t *testing.T) {
	t.Parallel()
	image, builder := machine.Chroot(t, "")
	builder.Must("sysctl", "net.ipv4.ip_default_ttl=55")
	image.Sh("echo original >/etc/hostname; systemctl add-wants sysinit.target systemd-sysctl.service; systemctl enable ssh; systemctl disable nftables")
	image.Repo(rudePackage())
	files := image.Paths()
	image.Declare(everyKind)
	image.Apply()

	image.LeaveChroot()
	image.Write("/run/booted", "")
	image.Is("nftables.service active", "worker.service active", "nightly.timer active", "rude.service active", "srv-scratch.mount active")
	harness.Says(t, image.Network(), "ip_default_ttl = 77")
	sshd := image.PID("ssh.service")
	image.Apply()
	image.Settled()

	image.Destroy()
	image.Is("nftables.service inactive", "worker.service inactive", "nightly.timer inactive", "dbus.service active")
	harness.Says(t, image.Network(), "ip_default_ttl = 64")
	if name := image.Must("hostname"); name != "original\n" {
		t.Errorf("the host's name is %q", name)
	}
	if image.PID("ssh.service") != sshd {
		t.Error("the destroy has stopped sshd")
	}
	isOutsideEtcAndSrv := func(line string) bool { return !strings.Contains(line, "/etc/") && !strings.Contains(line, "/srv/") }
	if machine.Suite == "bullseye" {
		image.Must("rm", "/etc/mtab") // its boot has made this link
	}
	same(t, "the image", slices.DeleteFunc(files, isOutsideEtcAndSrv), slices.DeleteFunc(image.Paths(), isOutsideEtcAndSrv))
}

func TestAChrootThatLacksSomethingStopsOnlyTheLeavesThatNeedIt(t *testing.T) {
	t.Parallel()
	image, _ := machine.Chroot(t, "")
	const scroll = `
scroll "units" {
  service "nftables" { enabled = true }
}
scroll "files" {
  file "/etc/motd" { content = "built\n" }
}
`
	image.Declare(`service "nosuch" { enabled = true }`)
	harness.Says(t, image.ApplyFails(1), "Unknown unit")

	image.Declare(scroll)
	image.Sh("systemctl disable nftables; mv /usr/bin/systemctl /root/systemctl")
	harness.Says(t, image.ApplyFails(3), `Declare apt "systemd" {}`)
	image.Holds("/etc/motd", "built\n")
	image.Destroy()

	image.Sh("mv /root/systemctl /usr/bin/systemctl")
	image.Unshare("/proc")
	image.Repo(machine.UnitPackage("plain"))
	files := image.Paths()
	image.Declare(scroll + `
scroll "more" {
  apt "plain" {}
  user "bob" { system = true }
  hostname "appliance" {}
  sysctl "net.ipv4.ip_default_ttl" { value = 77 }
  directory "/srv/data" { owner = "bob" }
  link "/srv/link" { target = "data" }
  process "worker" { command = ["/bin/sleep", "infinity"] }
}
`)
	image.Apply()
	image.Declare(scroll + `scroll "captured" {
  command "touch" {
    run     = ["touch", "/etc/touched"]
    capture = true
  }
}`)
	harness.Says(t, image.ApplyFails(3), "mount -t proc proc /proc")
	image.Destroy()
	same(t, "without /proc, the image", machine.WithoutTimes(files), machine.WithoutTimes(image.Paths()))
}

func TestWithRootAServiceAndAProcessSetTheirLinksInTheTree(t *testing.T) {
	t.Parallel()
	image, builder := machine.Chroot(t, "")
	image.Must("systemctl", "disable", "nftables")
	files, running := image.Paths(), builder.PrintBuilder()
	builder.Declare(`
service "nftables" {
  state   = "running"
  enabled = true
}
service "ssh" { enabled = false }
process "worker" { command = ["/bin/sleep", "infinity"] }
`)
	builder.Apply("--root", machine.ChrootDir)
	harness.Says(t, image.Run("systemctl", "is-enabled", "nftables", "ssh", "worker").Stdout, "enabled\ndisabled\nenabled\n")
	builder.Destroy("--root", machine.ChrootDir)
	builder.Must("rm", "-r", machine.Site)
	same(t, "the image", files, image.Paths())
	same(t, "the builder", running, builder.PrintBuilder())
}

func TestTheFlagProtectsTheBuilderOfAChrootWithItsOwnProcess1AndABootedHostRefusesIt(t *testing.T) {
	t.Parallel()
	image, builder := machine.Chroot(t, "", "/run")
	image.Declare(`hostname "appliance" {}`)
	builder.Must("unshare", "--fork", "--pid", "--mount-proc="+machine.ChrootDir+"/proc", "chroot", machine.ChrootDir,
		"golem", "apply", "--for-image", "--auto-approve", machine.Site)
	image.Holds("/etc/hostname", "appliance\n")
	if name := strings.TrimSpace(builder.Must("hostname")); name != "builder" {
		t.Errorf("the builder is called %s", name)
	}
	harness.Says(t, builder.Golem(1, "plan", "--for-image", machine.ChrootDir+machine.Site).Stderr, "systemd has booted it")
}
