package packages

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestOneUndoForPackages has one host for the rules that the undo of a try and of an upgrade share with that of an apt glyph.
func TestOneUndoForPackages(t *testing.T) {
	t.Parallel()
	bootForToys(t).Rules(
		machine.Rule{Name: "TheCABundleIsGeneratedAnewAndNeverMerged", Test: testTheBundleIsGeneratedAnew},
		machine.Rule{Name: "ATriggerRunsIfItsFileWasWrittenAgain", Test: testATriggerRunsAgain},
		machine.Rule{Name: "AnOldFileComesBackUnderTheGlyphsOfToday", Test: testAnOldFileComesBackUnderTodaysGlyphs},
		machine.Rule{Name: "AnAccountAndAPackageOfAnUpgradeStayWhileInUse", Test: testWhatAnUpgradeBroughtStaysWhileInUse},
		machine.Rule{Name: "ATrysOverrideGoesWithItsGroupAndItsKeyComesBack", Test: testATrysOverrideAndKey},
		machine.Rule{Name: "ATrysPackageThatAScrollDeclaresStaysAndWorks", Test: testATrysDeclaredPackageStays},
		machine.Rule{Name: "ATrysDependencyStaysWhileInUse", Test: testATrysDependencyStaysWhileInUse},
		machine.Rule{Name: "ANewVersionRenewsTheUneditedFilesOfUcf", Test: testANewVersionRenewsUcfFiles},
		machine.Rule{Name: "AServiceOfGolemsPackageDidNotRunBeforeGolem", Test: testAPackagesServiceDidNotRunBefore},
		machine.Rule{Name: "AStaleCacheOfAptIsNotRead", Test: testAStaleCacheIsNotRead},
	)
}

const caBundle = "/etc/ssl/certs/ca-certificates.crt"

// trusts wants the CA bundle to be readable, and to have a certificate or not.
func trusts(m *machine.Machine, want map[string]bool) {
	m.T.Helper()
	m.Must("openssl", "crl2pkcs7", "-nocrl", "-certfile", caBundle)
	for name, isTrusted := range want {
		if strings.Contains(m.Read(caBundle), certificate(name)) != isTrusted {
			m.T.Errorf("the bundle has the certificate %s: %v", name, !isTrusted)
		}
	}
}

func testTheBundleIsGeneratedAnew(t *testing.T, m *machine.Machine) {
	const local = "/usr/local/share/ca-certificates/"
	roots := func(version string) machine.Package {
		files := map[string]string{local + version + ".crt": certificate(version)}
		return machine.Package{Name: "roots", Version: version, Files: files, Postinst: "update-ca-certificates\n"}
	}
	m.Repo(roots("1"))
	byHand(m, "install roots")
	m.Repo(roots("2"))
	patch(m, 0, "roots")
	m.Write("/root/own.crt", certificate("own"))
	m.Declare(captured("cp /root/own.crt " + local + "; update-ca-certificates"))
	m.Apply()
	harness.Says(t, unpatch(m, 0), "update-ca-certificates generates "+caBundle+" anew")
	trusts(m, map[string]bool{"1": true, "2": false, "own": true})

	harness.Says(t, m.Destroy().Stdout, "update-ca-certificates generates")
	trusts(m, map[string]bool{"1": true, "2": false, "own": false})
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	trusts(m, map[string]bool{"own": true})
	m.Destroy()
	trusts(m, map[string]bool{"own": false})
}

func testATriggerRunsAgain(t *testing.T, m *machine.Machine) {
	plugin := toy{name: "raid", traits: []string{"trigger"}}
	m.Repo(plugin.version(1))
	byHand(m, "install raid")
	m.Repo(plugin.version(2))
	patch(m, 0, "raid")
	withFile(t, m, "/usr/share/base/plugins/mine", "7\n")
	m.Sh("update-index plugins /var/lib/base/plugins")
	harness.Says(t, unpatch(m, 0), "triggers run")
	harness.SaysAll(t, m.Read("/var/lib/base/plugins"), "name = raid version = 1", "name = mine version = 7")
}

func testAnOldFileComesBackUnderTodaysGlyphs(t *testing.T, m *machine.Machine) {
	names := []string{"gone", "covered", "edited", "linked"}
	kit := func(version string) machine.Package {
		p := machine.Package{Name: "kit", Version: version, Files: map[string]string{}}
		for _, name := range names {
			p.Files["/usr/share/kit/"+name] = name + version + "\n"
		}
		return p
	}
	m.Repo(kit("1"))
	byHand(m, "install kit")
	m.Repo(kit("2"))
	isAsShipped := func() {
		t.Helper()
		for _, name := range names {
			m.Holds("/usr/share/kit/"+name, name+"1\n")
		}
	}
	const glyphs = `file "/usr/share/kit/gone" { ensure = "absent" }
file "/usr/share/kit/covered" { content = "mine" }
line "edit" {
  path = "/usr/share/kit/edited"
  line = "mine"
}
`
	m.Declare(glyphs)
	m.Apply()
	patch(m, 0, "kit")
	unpatch(m, 0)
	harness.Says(t, m.Plan(), "No changes")

	m.Repo(kit("3"))
	patch(m, 0, "kit")
	m.Destroy()
	unpatch(m, 0)
	isAsShipped()

	m.Repo(kit("4"))
	patch(m, 0, "kit")
	m.Declare(glyphs + `link "/usr/share/kit/linked" { target = "covered" }`)
	m.Apply()
	harness.Says(t, unpatch(m, 0), "golem apply restores line:")
	m.Holds("/usr/share/kit/linked", "mine")
	m.Sh("test ! -e /usr/share/kit/gone")
	m.Destroy()
	isAsShipped()
}

func testANewVersionRenewsUcfFiles(_ *testing.T, m *machine.Machine) {
	y := toy{name: "renewed", traits: []string{"ucf"}}
	upgradeByGolem(m, y.version(1), y.version(2), func() {})
	m.Holds("/etc/renewed.ini", "; renewed 2\n")
}

func testAStaleCacheIsNotRead(t *testing.T, m *machine.Machine) {
	withFile(t, m, "/etc/apt/apt.conf.d/zz-cache", "Dir::Cache::pkgcache \"pkgcache.bin\";\n")
	outdated(m, "quick")
	m.Sh(fmt.Sprintf(`cd /tmp; apt-get -q download quick=2; apt-cache gencaches; touch -r %[1]s stamp
dpkg -i quick_2*.deb; touch -r stamp %[1]s; rm stamp quick_2*.deb`, "/var/lib/dpkg/status"))
	harness.Says(t, m.Must("apt-cache", "policy", "quick"), "Installed: 1")
	m.Declare("apt \"quick\" {\n  version         = \"1\"\n  allow_downgrade = true\n}\n")
	m.Apply()
	m.Has("quick=1")
}

func testAPackagesServiceDidNotRunBefore(t *testing.T, m *machine.Machine) {
	m.Repo(toy{name: "eager", traits: []string{"service"}}.version(1))
	m.Declare(aptBlock("eager", false) + `service "eager" { state = "running" }`)
	m.Apply()
	m.Destroy()
	said := m.Golem(0, "show", "web@2").Stdout
	harness.Says(t, said, "its package started it")
	saysNot(t, said, "before golem")
}

func testWhatAnUpgradeBroughtStaysWhileInUse(t *testing.T, m *machine.Machine) {
	m.Repo(release("shop", "1"))
	byHand(m, "install shop")
	m.Repo(toy{name: "helper", traits: []string{"key"}}.version(1), release("spare", "1"), with(release("shop", "2"), func(p *machine.Package) {
		p.Depends, p.Postinst = "helper, spare", "useradd --system clerk; useradd --system idle\n"
	}))
	patch(m, 0, "shop")
	key := m.Read("/etc/helper/key")
	withFile(t, m, "/etc/systemd/system/report.service", "[Service]\nType=oneshot\nUser=clerk\nExecStart=/usr/bin/helper\n")
	harness.SaysAll(t, unpatch(m, 0), "user clerk stays", "The package helper stays", "The user idle came with the upgrade, and goes")
	m.Has("shop=1", "helper=1", "spare-")
	m.Holds("/etc/helper/key", key)
	m.Sh("systemctl daemon-reload; systemctl start report.service")
}

func testATrysOverrideAndKey(t *testing.T, m *machine.Machine) {
	const file = "/etc/vault/key"
	vault := toy{name: "vault", traits: []string{"key", "account"}}.version(1)
	vault.Postinst += "dpkg-statoverride --list /srv || dpkg-statoverride --add root vault 755 /srv\n"
	m.Repo(vault, release("later", "1"))
	m.Try("vault", aptGet+"install vault")
	key := m.Read(file)
	byHand(m, "install later")
	harness.Says(t, machine.PlanSection(m.Untry("vault"), "Saved to golem backups first"), file)
	m.BackedUp(file, key)
	saysNot(t, m.Sh("getent group; dpkg-statoverride --list || true"), "vault")
	byHand(m, "reinstall later")

	m.Sh("cp -p /var/lib/dpkg/statoverride /root; echo root lost 755 /mnt >>/var/lib/dpkg/statoverride")
	failed := m.Golem(1, "rollback", "--auto-approve", "--name", "vault")
	harness.Says(t, failed.Stdout+failed.Stderr, "unknown system group")
	m.Sh("mv /root/statoverride /var/lib/dpkg")

	harness.Says(t, m.Golem(0, "rollback", "--auto-approve", "--name", "vault").Stdout, "restores "+file)
	m.Holds(file, key)
	m.Untry("vault")
}

func testATrysDeclaredPackageStays(t *testing.T, m *machine.Machine) {
	m.Repo(toy{name: "cache", traits: []string{"service", "ucf", "key", "account"}}.version(1), release("extra", "1"))
	m.Try("cache", aptGet+"install cache extra; echo own >/etc/own")
	m.Declare(`apt "cache" {}`)
	m.Apply()
	const look = "systemctl show -p MainPID -p UnitFileState cache; cat /etc/cache.ini /etc/cache/key; id cache; grep cache /var/lib/ucf/hashfile"
	was := m.Sh(look)
	harness.SaysAll(t, m.Untry("cache"), "apt:cache manages it", "user cache stays")
	harness.Says(t, m.Sh(look), was)
	m.Has("cache=1", "extra-")
	m.Sh("test ! -e /etc/own")
	harness.Says(t, m.Plan(), "No changes")
}

func testATrysDependencyStaysWhileInUse(t *testing.T, m *machine.Machine) {
	m.Repo(release("runtime", "1"), with(release("report", "1"), func(p *machine.Package) { p.Depends = "runtime" }))
	m.Try("report", aptGet+"install report; useradd -m guest")
	withFile(t, m, "/etc/cron.d/mine", "17 * * * * root runtime; report\n")
	said := m.Golem(0, "destroy", "--auto-approve", "--name", "report")
	harness.SaysAll(t, said.Stdout+said.Stderr, "the package runtime stays", "report goes although it is in use", "/etc/cron.d/mine")
	m.Has("runtime=1", "report-")
	saysNot(t, m.Sh("getent passwd; ls /home"), "guest")
}
