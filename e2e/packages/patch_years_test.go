package packages

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAHostIsPatchedYearAfterYear(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "UnusedKernelsGoExceptTheRunningOneAndThatOfTheWayBack", Test: testAutoremoveKernels},
		machine.Rule{Name: "ARemovalOfKernelsThatWasKilledIsFinished", Test: testKilledKernelRemoval},
		machine.Rule{Name: "ADeadSourceStopsOnlyItsOwnPackages", Test: testDeadSource},
		machine.Rule{Name: "ASourceWithAnotherOriginStopsOnlyItsOwnPackages", Test: testRenamedSource},
		machine.Rule{Name: "VersionsAreNotBarredIfTheOldOnesFailAlike", Test: testHostsOwnFault},
		machine.Rule{Name: "APackageThatMovedOnStaysAndTheOthersGoBack", Test: testMovedOn},
		machine.Rule{Name: "AHostNamesItsOwnServersThatConvertData", Test: testOwnConverter},
		machine.Rule{Name: "SmallDataOfAServerGoesToTheBackupsFirst", Test: testSmallDataIsSaved},
		machine.Rule{Name: "AUnitThatAScriptDisabledGetsItsOwnLinkBack", Test: testDisabledByScript},
		machine.Rule{Name: "AServiceThatAScriptLeftStoppedIsStarted", Test: testLeftStopped},
		machine.Rule{Name: "AServerReloadsTheConfigurationThatARollbackRestores", Test: testReloadOnTheWayBack},
	)
}

func testAutoremoveKernels(t *testing.T, m *machine.Machine) {
	m.Must("mount", "-t", "tmpfs", "-o", "size=1100k", "tmpfs", "/boot") // for five kernels
	t.Cleanup(func() { m.Must("umount", "/boot") })
	withFile(t, m, "/etc/apt/apt.conf.d/no-protection", "APT::Protect-Kernels false;\n") // so that golem's own exceptions show
	running := strings.TrimSpace(m.Must("uname", "-r"))
	kernels := func(n int) []machine.Package {
		kernel, headers := fmt.Sprintf("1.0-%d-toy", n), fmt.Sprintf("linux-headers-1.0-%d-common", n)
		image := machine.Package{Name: "linux-image-" + kernel}
		if n == 1 {
			kernel = running
		}
		image.Files = map[string]string{"/boot/vmlinuz-" + kernel: strings.Repeat("k", 200<<10)}
		return []machine.Package{image, {Name: headers}, {Name: "linux-image-toy", Version: fmt.Sprint(n), Depends: image.Name + ", " + headers}}
	}
	for n := 1; n <= 4; n++ {
		m.Repo(kernels(n)...)
		byHand(m, "install linux-image-toy")
	}
	m.Must("apt-mark", "manual", "linux-image-1.0-3-toy")
	m.Repo(kernels(5)...)
	patch(m, 0)
	next := kernels(6)
	next[2].Postinst = "exit 1\n"
	m.Repo(next...)
	refusesUpgrade(t, m, "no room for /boot", "--autoremove-kernels")

	said := patch(m, 3, "--autoremove-kernels")
	harness.Says(t, machine.PlanSection(said, "Cannot be undone"), "apt:linux-image-1.0-2-toy")
	harness.Says(t, said, "the unused kernels stay removed")
	m.Has("linux-image-1.0-2-toy-", "linux-headers-1.0-2-common-", "linux-image-1.0-3-toy=1.0", "linux-image-toy=5")

	m.Must("apt-mark", "auto", "linux-image-1.0-3-toy")
	harness.Says(t, patch(m, 0, "--autoremove-kernels", "--exclude", "linux-image-toy"), "2 removed")
	unpatch(m, 0)
	m.Has("linux-image-1.0-1-toy=1.0", "linux-image-1.0-3-toy-", "linux-image-1.0-4-toy=1.0", "linux-image-toy=4")
}

func testKilledKernelRemoval(t *testing.T, m *machine.Machine) {
	for _, v := range []string{"1.1", "1.2", "1.3"} {
		m.Repo(machine.Package{
			Name: "linux-image-" + v, Version: v, Files: map[string]string{"/boot/vmlinuz-" + v: "kernel"},
			Postrm: "[ -e /run/removing ] || { touch /run/removing; sleep infinity; }\n",
		})
	}
	byHand(m, "install --mark-auto linux-image-1.1 linux-image-1.2 linux-image-1.3")
	m.Must("systemd-run", "--quiet", "--collect", "--unit=patch", "golem", "upgrade", "--auto-approve", "--autoremove-kernels")
	m.Until("dpkg removes a kernel", func() bool { return m.Exists("/run/removing") })
	m.Must("systemctl", "kill", "--signal=KILL", "patch")
	m.Until("all are dead", func() bool { return m.Active("patch.service") == "inactive" })
	harness.Says(t, patch(m, 0, "--autoremove-kernels"), "Recovered")
	m.Has("linux-image-1.1-", "linux-image-1.3=1.3")
}

func testDeadSource(t *testing.T, m *machine.Machine) {
	outdated(m, "tool", "vendor")
	m.Sh("mkdir -p /srv/vendor/dists/stable/main/binary-$(dpkg --print-architecture); cp /srv/repo/Packages /srv/vendor/dists/stable/main/*/")
	m.RepoDrop("vendor", "2")
	mirror := m.LoopbackServer(http.FileServerFS(os.DirFS(m.Inside("/srv/vendor"))).ServeHTTP)
	mirror.Start()
	withFile(t, m, "/etc/apt/sources.list.d/vendor.list", "deb [trusted=yes arch-=all] "+mirror.URL+" stable main\n")
	withFile(t, m, "/etc/apt/apt.conf.d/at-once", "Acquire::Retries 0;\n")
	byHand(m, "update")
	mirror.Close()

	refusesUpgrade := func(args ...string) { harness.SaysAll(t, patch(m, 1, args...), "refresh apt's lists", mirror.URL) }
	refusesUpgrade("--full")
	withFile(t, m, hostSettings, `on_failure = ["sh", "-c", "cat >>/run/heard"]`)
	failed := "the source " + mirror.URL + " stable failed"
	harness.SaysAll(t, patch(m, 3), failed, "vendor stays 1, not 2: its source does not answer")
	m.Has("tool=2", "vendor=1")
	if heard := m.Read("/run/heard"); strings.Count(heard, "\n") != 1 {
		t.Errorf("on_failure did not run once:\n%s", heard)
	}
	harness.NewValidator().Fits(t, "report.schema.json", m.Read("/run/heard"))
	harness.Says(t, m.Golem(3, "report", "/run/heard").Stdout, failed)
	refusesUpgrade()
}

func testRenamedSource(t *testing.T, m *machine.Machine) {
	outdated(m, "tool", "vendor")
	m.Sh(`mkdir /srv/sold; cd /srv/sold; cp /srv/repo/Packages .
printf 'Origin: old\nDate: %s\nSHA256:\n %s %s Packages\n' "$(date -Ru)" $(sha256sum <Packages | cut -c-64) $(wc -c <Packages) >Release`)
	m.RepoDrop("vendor", "2")
	withFile(t, m, "/etc/apt/sources.list.d/sold.list", "deb [trusted=yes] copy:/srv/sold ./\n")
	byHand(m, "update")
	m.Must("sed", "-i", "s/old/new/", "/srv/sold/Release")
	harness.SaysAll(t, patch(m, 3), "changed its 'Origin' value", "--allow-releaseinfo-change")
	m.Has("tool=2", "vendor=1")
}

func testHostsOwnFault(t *testing.T, m *machine.Machine) {
	withFile(t, m, hostSettings, briefWatch)
	m.Repo(worker("1", worksOn))
	byHand(m, "install worker")
	withFile(t, m, "/etc/shop.pem", "")
	withService(t, m, "shop.service", "ExecStartPre=/bin/cat /etc/shop.pem\nExecStart=/usr/bin/worker")
	m.Must("rm", "/etc/shop.pem")
	m.Repo(worker("2", worksOn))
	harness.Says(t, patch(m, 3), "The host fails alike with the old versions")
	m.Sh("touch /etc/shop.pem; systemctl reset-failed; systemctl start shop")
	patch(m, 0)
	m.Has("worker=2")
}

func testMovedOn(t *testing.T, m *machine.Machine) {
	outdated(m, "shopd", "zones")
	t.Cleanup(func() { m.Must("rm", "-f", "/etc/zones.conf", "/etc/area") })
	m.Repo(with(release("zones", "2"), func(p *machine.Package) { p.Postinst = "echo made | tee /etc/zones.conf >/etc/area\n" }))
	patch(m, 0)
	m.Repo(with(release("zones", "3"), func(p *machine.Package) { p.Depends = "shopd (>= 2)" }))
	byHand(m, "install zones")
	harness.SaysAll(t, unpatch(m, 1), "zones was upgraded again since", "zones needs shopd (>= 2)")
	m.Repo(with(release("zones", "4"), func(p *machine.Package) { p.Postinst = "test -s /etc/area\n" }))
	byHand(m, "install zones")
	harness.Says(t, unpatch(m, 0), "zones stays 4, not 1")
	m.Has("shopd=1", "zones=4")
	m.Holds("/usr/bin/zones", "#!/bin/sh\necho 4\n")
	m.Holds("/etc/zones.conf", "made\n")
	m.Holds("/etc/area", "made\n")

	harness.SaysAll(t, patch(m, 1), "these versions of shopd and was rolled back", "--again")
	patch(m, 0, "--again")
	m.Has("shopd=2")
}

func testOwnConverter(t *testing.T, m *machine.Machine) {
	outdated(m, "forge", "tool")
	withFile(t, m, hostSettings, `upgrade { converts_data = ["for*"] }`)
	m.Declare(checksVersion)
	m.Apply()
	said := patch(m, 3)
	harness.Says(t, machine.PlanSection(said, "Cannot be undone"), "apt:forge the new version may convert its data")
	harness.Says(t, said, "the upgrade stays")
	m.Has("forge=2", "tool=2")
}

func testSmallDataIsSaved(t *testing.T, m *machine.Machine) {
	const dump = "/var/lib/redis/dump.rdb"
	withFile(t, m, hostSettings, briefWatch)
	m.Repo(daemon("redis-server", "7.0", worksOn))
	byHand(m, "install redis-server")
	withFile(t, m, dump, "format 10\n")
	m.Repo(daemon("redis-server", "8.0", "trap 'echo format 12 >"+dump+"; exit' TERM\n"+worksOn))
	harness.Says(t, machine.PlanSection(patch(m, 0), "Saved to golem backups first"), dump)
	m.BackedUp(dump, "format 10\n")
	m.Write(dump, "format 10, with the last keys\n")
	harness.Says(t, machine.PlanSection(unpatch(m, 0), "Saved to golem backups first"), dump)
	m.Holds(dump, "format 12\n")
	m.BackedUp(dump, "format 10, with the last keys\n")
}

func testDisabledByScript(_ *testing.T, m *machine.Machine) {
	cart := machine.Package{Name: "cart", Version: "1", Files: map[string]string{
		"/lib/systemd/system/cart.service": "[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n",
	}}
	m.Repo(cart)
	byHand(m, "install cart")
	m.Must("systemctl", "add-wants", "basic.target", "cart.service")
	cart.Version, cart.Preinst = "2", "systemctl disable cart\n"
	m.Repo(cart)
	before := m.Print()
	patch(m, 0)
	unpatch(m, 0)
	m.Same("after the way back", before)
}

func testLeftStopped(t *testing.T, m *machine.Machine) {
	withFile(t, m, hostSettings, briefWatch)
	m.Repo(with(worker("1", worksOn), func(p *machine.Package) { p.Prerm = "systemctl stop fan || true\n" }))
	byHand(m, "install worker")
	withService(t, m, "fan.service", "ExecStart=/usr/bin/worker")
	m.Repo(worker("2", worksOn))
	harness.SaysAll(t, patch(m, 0, "--verbose"), "restart fan.service", "fan.service restarted")
	m.Is("fan.service active")
}

func testReloadOnTheWayBack(t *testing.T, m *machine.Machine) {
	withFile(t, m, hostSettings, briefWatch)
	outdated(m, "site")
	withFile(t, m, "/etc/proxy/site", "on\n")
	withService(t, m, "proxy.service", "ExecStart=/bin/sleep infinity\nExecReload=/bin/cp /etc/proxy/site /run/proxy.site")
	m.Repo(with(release("site", "2"), func(p *machine.Package) { p.Postinst = "echo off >/etc/proxy/site; systemctl reload proxy\n" }))
	patch(m, 0)
	harness.SaysAll(t, unpatch(m, 0, "--verbose"), "reload proxy.service", "proxy.service reloaded")
	m.Holds("/run/proxy.site", "on\n")
}
