package manual

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// A patchedHost is a host that only the manual's timer touches. The version of each package is the week in which it came.
type patchedHost struct {
	*machine.Machine
	newest map[string]string // the newest good version of each package
}

// The events of a week.
const (
	newKernel     = "a new kernel"
	newRuntime    = "a new program of a spared service"
	badAtOnce     = "a version that does not start"
	badAfterBoot  = "a version that does not start after a boot"
	deadSource    = "a source is gone"
	deadAndKernel = "a new kernel, and a source is gone"
)

const (
	toyKernelSize = 1 << 20
	runsForever   = "while sleep 1000; do :; done"
)

func TestTwentyWeeksWithOnlyTheTimer(t *testing.T) {
	t.Parallel()
	h := bootPatchedHost(t)
	var events []string
	for range 2 { // both halves have the same events, so that their growth can be compared
		half := []string{newKernel, newKernel, newKernel, newRuntime, badAtOnce, badAtOnce, badAfterBoot, deadSource, deadAndKernel}
		steady.Rand(t, uint64(len(events))).Shuffle(len(half), func(i, j int) { half[i], half[j] = half[j], half[i] })
		events = append(append(events, half...), newKernel)
	}
	var boot, journal [21]int
	for i, event := range events {
		week := i + 1
		h.live(week, event)
		_, err := fmt.Sscan(h.Sh("du -sk --apparent-size /boot /var/lib/golem | cut -f1"), &boot[week], &journal[week])
		h.Check(err)
		t.Logf("week %d, %s: /boot has %d kB, and the journal %d kB", week, event, boot[week], journal[week])
	}
	for name, version := range h.newest {
		h.Has(name + "=" + version)
	}
	const history = 200 // kB, for the rows of ten weeks, which retention drops only after months
	if boot[20] > boot[10] || journal[20] > journal[10]+history {
		t.Errorf("the host goes on growing: /boot %v, the journal %v", boot[1:], journal[1:])
	}
	h.Golem(0, "state", "check")
}

// bootPatchedHost boots a host with the timer, a second source, and room for three kernels.
func bootPatchedHost(t *testing.T) patchedHost {
	machine.Need(t)
	disk := t.TempDir()
	if err := unix.Mount("tmpfs", disk, "tmpfs", 0, fmt.Sprint("mode=755,size=", toyKernelSize*7/2)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Unmount(disk, unix.MNT_DETACH) })
	h := patchedHost{machine.Boot(t, "--bind="+disk+":/boot"), map[string]string{}}
	layOutPackage(h.Machine)
	h.Write("/etc/golem/golem.hcl", h.Read("/etc/golem/golem.hcl")+`on_failure = ["sh", "-c", "cat >>/root/heard"]`+"\n")
	h.Write("/etc/apt/sources.list.d/vendor.list", "deb [trusted=yes] copy:/srv/vendor ./\n")
	h.publishKernel("0")
	h.publish(toyProgram("app", "0", runsForever))
	h.publish(toyProgram("runtime", "0", runsForever))
	h.publishAtVendor("0")
	h.Sh("apt-get update -q; apt-get install -qy linux-image-toy app runtime vendor")
	for unit, program := range map[string]string{"app.service": "app", "docker.service": "runtime"} {
		h.Unit(unit, "[Service]\nExecStart=/usr/bin/"+program+"\n[Install]\nWantedBy=multi-user.target\n")
		h.Must("systemctl", "enable", unit)
	}
	paste(h.Machine, harness.Snippet(t, harness.ReadPage(t, "../../docs/patching.md"), "timer"))
	h.Must("systemctl", "disable", "patch.timer") // the test starts its service, whatever day it is
	h.Reboot()
	return h
}

func toyProgram(name, version, script string) machine.Package {
	return machine.Package{Name: name, Version: version, Files: map[string]string{"/usr/bin/" + name: "#!/bin/sh\n# " + version + "\n" + script + "\n"}}
}

// publish publishes a good version.
func (h patchedHost) publish(p machine.Package) {
	h.Repo(p)
	h.newest[p.Name] = p.Version
}

func (h patchedHost) publishKernel(version string) {
	release := "1.0-" + version + "-toy"
	h.Repo(machine.Package{
		Name: "linux-image-" + release, Version: version, // apt orders kernels by the versions of their packages
		Files:    map[string]string{"/boot/vmlinuz-" + release: strings.Repeat("k", toyKernelSize)},
		Postinst: "touch /run/reboot-required\n",
	})
	h.publish(machine.Package{Name: "linux-image-toy", Version: version, Depends: "linux-image-" + release})
}

// publishAtVendor publishes a version that only the second source has.
func (h patchedHost) publishAtVendor(version string) {
	p := toyProgram("vendor", version, "")
	h.publish(p)
	h.Write("/srv/vendor/Packages", h.Index()[p.File()]+"\n")
	h.Must("cp", "/srv/repo/"+p.File(), "/srv/vendor/")
	h.RepoDrop(p.Name, version)
}

// live publishes the versions of a week, starts the timer's service, and waits for all that follows.
func (h patchedHost) live(week int, event string) {
	version, reboots, heard := fmt.Sprint(week), 0, ""
	h.publishAtVendor(version)
	switch event {
	case badAtOnce:
		h.Repo(toyProgram("app", version, "exit 1"))
		heard = "app.service"
	case badAfterBoot:
		bad := toyProgram("app", version, "[ -e /run/reboot-required ] || exit 1\n"+runsForever)
		bad.Postinst = "touch /run/reboot-required\n"
		h.Repo(bad)
		reboots, heard = 2, "app.service"
	default:
		h.publish(toyProgram("app", version, runsForever))
	}
	switch event {
	case newKernel, deadAndKernel:
		h.publishKernel(version)
		reboots = 1
	case newRuntime:
		h.publish(toyProgram("runtime", version, runsForever))
		reboots = 1
	}
	if event == deadSource || event == deadAndKernel {
		h.Sh("apt-get update -q; rm -r /srv/vendor")
		heard = "/srv/vendor"
	}
	h.Write("/root/heard", "")
	h.Run("systemctl", "start", "patch.service") // it fails in a bad week, and a reboot may cut it off
	switch reboots {
	case 1:
		h.ComeBack()
	case 2:
		h.ComeBackTwice()
	}
	h.Until("the checks are over", func() bool {
		return h.Sh("{ ls /etc/systemd/system; systemctl list-units --all; } | grep golem-reboot || true") == ""
	})
	if got := h.Read("/root/heard"); !strings.Contains(got, heard) || (got == "") != (heard == "") {
		h.T.Fatalf("week %d, %s: on_failure should hear %q, and heard:\n%s", week, event, heard, got)
	}
	h.Has("app=" + h.newest["app"])
	h.Is("app.service active", "docker.service active")
}
