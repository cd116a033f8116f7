package rpm

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAnRPMComesAndGoesWithItsDependenciesAndItsKey(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testInstallAndRemoval)
}

func testInstallAndRemoval(t *testing.T, m *machine.Machine) {
	m.Publish(append(firstShop, "addon-1.0")...)
	repository, key := m.Read("/etc/yum.repos.d/toys.repo"), m.Read(machine.ToyKey)
	m.Sh("rm /etc/yum.repos.d/toys.repo " + machine.ToyKey)
	m.Write(machine.Site+"/toys.repo", repository)
	m.Write(machine.Site+"/key", key)
	found := promised(m)
	const sources = `file "` + machine.ToyKey + `" { source = "key" }
file "/etc/yum.repos.d/toys.repo" { source = "toys.repo" }
`
	const shop = `scroll "shop" {
  dnf "shop" {}
  file "/etc/shop/shop.conf" { content = "port=8080\n" }
  service "shop.service" { state = "running" }
}
`
	const addon = `scroll "addon" {
  dnf "addon" {}
}
`
	scroll := "scroll \"sources\" {\n" + sources + "}\n"

	t.Log("The plan reads a repository that the run has yet to write, and imports nothing.")
	m.Declare(scroll + shop + addon)
	wantText(m, m.Plan(), "dnf:shop install version 1.0-1.el9; imports the signing key 0x", "toys@example.invalid",
		"dnf:addon install version 1.0-1.el9", "2 to install: shop-doc, shop-libs", "Users and data that they make stay")
	wantAsFound(m, "after the plan", found)
	applyText(m, scroll+shop+addon)
	wantPackages(m, "addon-1.0:user shop-1.0:user shop-doc-1.0:weak-dependency shop-libs-1.0:dependency")
	m.Is("shop.service active")

	t.Log("With nothing to do, golem starts no dnf, although there is a newer version.")
	m.Publish()
	python := strings.TrimSpace(m.Must("realpath", "/usr/bin/python3"))
	m.Must("mv", python, python+".away")
	wantText(m, m.Apply().Stdout, "No changes.")
	m.Settled()
	m.Must("mv", python+".away", python)

	t.Log("A package that another one needs stays as its dependency, and goes with it.")
	m.Must("dnf", "-q", "mark", "remove", "addon")
	output := applyText(m, scroll+addon)
	wantText(m, output, "stays for now: addon needs it", "it was marked as a dependency")
	wantPackages(m, "addon-1.0:user shop-1.0:dependency shop-doc-1.0:weak-dependency shop-libs-1.0:dependency")
	m.Sh("echo mine >>/etc/shop/defaults.conf")
	wantText(m, destroyText(m), "3 to remove: shop, shop-doc, shop-libs", "removes the signing key", "Users and data that they make stay")
	wantAsFound(m, "after destroy", found)
	m.BackedUp("/etc/shop/defaults.conf", "mine")
	m.Must("id", "shop")

	t.Log("A package that an administrator's package needs stays until that one is gone.")
	applyText(m, sources+`dnf "shop" {}`)
	m.Must("dnf", "-qy", "install", "addon")
	wantText(m, applyText(m, sources), "stays for now: addon needs it")
	m.Must("rpm", "-e", "addon")
	wantText(m, applyText(m, sources), "4 to remove: shop, shop-doc, shop-extra, shop-libs")
	wantPackages(m, "")

	t.Log("A list, without weak dependencies. The higher epoch is the newer version.")
	applyText(m, sources+`dnf "all" {
  name       = ["shop", "epochy"]
  recommends = false
}`)
	wantPackages(m, "epochy-1:1.0:user shop-2.0:user shop-extra-1.0:dependency shop-libs-2.0:dependency")
	destroyText(m)
	wantAsFound(m, "after the second destroy", found)
}

func TestAnRPMFromBeforeGolemComesBackAsItWasFoundWithoutItsRepositoryOnEL9AndEL10(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testFoundPackages)
}

func testFoundPackages(t *testing.T, m *machine.Machine) {
	serveRepositoryByHTTP(m)
	// With this drop-in, the story's restarts reach systemd's limit of five starts on a slow machine, too.
	m.Sh(`mkdir -p /run/systemd/system/shop.service.d; printf '[Unit]\nStartLimitIntervalSec=1h\n' >/run/systemd/system/shop.service.d/limit.conf`)
	m.Sh(`dnf -qy install shop-1.0; systemctl enable -q --now shop.service
echo mine | tee -a /etc/shop/shop.conf /etc/shop/defaults.conf; echo patched >>/usr/share/shop/lib`)
	found := promised(m)
	const upgraded = "shop-2.0:user shop-doc-1.0:weak-dependency shop-extra-1.0:dependency shop-libs-2.0:dependency"
	onlyNew := []string{"shop-2.0", "shop-libs-2.0", "shop-extra-1.0", "shop-doc-1.0"}

	t.Log("dnf install would upgrade shop, and would not mark shop-doc.")
	wantText(m, applyText(m, `dnf "x" { name = ["shop", "shop-doc"] }`), "already installed (version 1.0-1.el9)", "weak-dependency → user")
	wantPackages(m, "shop-1.0:user shop-doc-1.0:user shop-libs-1.0:dependency")

	t.Log("An upgrade and its rollback, after the repository has dropped the old version. dnf mark cannot give the weak reason back.")
	applyText(m, `dnf "shop" {}`)
	wantAsFound(m, "after the mark's undo", found)
	output := applyText(m, `dnf "shop" { version = "latest" }`)
	wantText(m, output, "version 1.0-1.el9 → 2.0-1.el9; also upgrades shop-libs", "rpm moves yours to /etc/shop/defaults.conf.rpmsave", "shop.service")
	wantNoText(m, output, "Cannot be undone")
	wantPackages(m, upgraded)
	m.BackedUp("/usr/share/shop/lib", "patched")
	m.Publish(onlyNew...)
	t.Log(m.Golem(0, "rollback", "--auto-approve", "--name", "web").Stdout)
	wantAsFound(m, "after the rollback", found)

	t.Log("A failed leaf undoes its upgrade, and destroy undoes one that succeeded.")
	m.Publish()
	failingText(m, 3, `policy {
  retry { max_attempts = 1 }
}
dnf "shop" { version = "2.0" }
command "drop" { run = ["sh", "-c", "/srv/toys/publish `+strings.Join(onlyNew, " ")+`; exit 1"] }`)
	wantAsFound(m, "after the failed leaf", found)
	m.Publish()
	applyText(m, `dnf "shop" { version = "2.*" }`)
	m.Publish(onlyNew...)
	output = destroyText(m)
	wantText(m, output, "version 1.0-1.el9 comes back")
	wantNoText(m, output, "backups")
	wantAsFound(m, "after the upgrade's undo", found)

	t.Log("Without the old version in a repository, the plan says so.")
	m.Declare(`dnf "shop" { version = "2.0" }`)
	wantText(m, machine.PlanSection(m.Plan(), "Cannot be undone"), "no repository has shop 1.0-1.el9", "shop-libs 1.0-1.el9")

	t.Log("A removal's undo brings back the configuration, the generated key, the reason and the running unit.")
	m.Publish()
	applyText(m, `dnf "shop" { ensure = "absent" }`)
	wantPackages(m, "shop-doc-1.0:weak-dependency shop-libs-1.0:dependency")
	m.Is("shop.service inactive")
	m.Sh("rm -r /srv/repo /var/cache/dnf/toys*")
	destroyText(m)
	wantAsFound(m, "after the removal's undo", found)

	t.Log("A file of the scroll stays in place when rpm would move it aside, and a glyph's version may ask for a downgrade.")
	m.Publish()
	const file = "\nfile \"/etc/shop/defaults.conf\" { content = \"golem\\n\" }\n"
	applyText(m, `dnf "shop" {}`+file)
	applyText(m, `dnf "shop" { version = "2.0" }`+file)
	m.Holds("/etc/shop/defaults.conf", "golem\n")
	m.Settled()
	m.Declare(`dnf "shop" { version = "1.0" }` + file)
	harness.NewValidator().Fits(t, "plan.schema.json", m.Plan("--json"))
	wantText(m, applyText(m, `dnf "shop" { version = "1.0" }`+file), "a downgrade", "also downgrades shop-libs")
	m.Holds("/etc/shop/defaults.conf", "golem\n")
	wantPackages(m, "shop-1.0:user shop-doc-1.0:weak-dependency shop-libs-1.0:dependency")
}
