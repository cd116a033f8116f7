package rpm

import (
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/machine"
)

const (
	specHeader      = "Name: %{n}\nVersion: %{v}\nRelease: 1%{?dist}\nSummary: toy\nLicense: MIT\n"
	moreReleaseSpec = specHeader + `%description
%install
mkdir -p %{buildroot}/etc/yum.repos.d
sed 's/^.toys./[more]/; s|/srv/repo|/srv/more|' /etc/yum.repos.d/toys.repo >%{buildroot}/etc/yum.repos.d/more.repo
%files
%config(noreplace) /etc/yum.repos.d/more.repo
`
)

// besideAFile returns a scroll with the given glyphs in one leaf, and a leaf that writes a text to /etc/other.
func besideAFile(glyphs, text string) string {
	return "scroll \"packages\" {\n" + glyphs + "\n}\nscroll \"other\" {\n  file \"/etc/other\" { content = \"" + text + "\" }\n}\n"
}

func TestBadInputForDnfStopsOnlyItsLeafWithTheNextStep(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testBadInput)
}

func testBadInput(t *testing.T, m *machine.Machine) {
	m.BuildRPM("legacy", "1.0", specHeader+"Requires: epochy = 0:2.0\n%description\n%files\n")
	m.Publish()
	m.Sh("dnf -qy install shop-1.0 addon epochy; rpm -U /srv/rpms/oldtool-1.0.rpm 2>/dev/null; dnf -q versionlock add shop")
	found := promised(m)
	stops := func(name, glyphs string, parts ...string) {
		t.Helper()
		wantText(m, failingText(m, 3, besideAFile(glyphs, name)), parts...)
		m.Holds("/etc/other", name)
	}
	stops("unknown", "dnf \"nothing\" {}\nservice \"nothing.service\" { state = \"running\" }", "No repository has a package nothing", "dnf search")
	stops("version", `dnf "slow" { version = "3.0" }`, "there is 1.0-1.el9 and 2.0-1.el9")
	stops("versionlock", `dnf "shop" { version = "2.0" }`, "dnf versionlock list")
	stops("conflict", `dnf "clash" {}`, "dnf would remove addon and shop, which no glyph asks for")
	stops("obsoletes", `dnf "newtool" {}`, "dnf would remove oldtool", `dnf "oldtool" { ensure = "absent" }`)
	stops("downgrade", `dnf "legacy" {}`, "dnf would downgrade epochy from 1:1.0-1.el9 to 2.0-1.el9")
	stops("dependant", `dnf "shop" { ensure = "absent" }`, "addon needs it", `dnf "addon" { ensure = "absent" }`)
	protected := m.Sh("if rpm -q --quiet toy-release; then printf toy-release; else printf dnf; fi") // the latter on a real Enterprise Linux
	stops("protected", `dnf "`+protected+`" { ensure = "absent" }`, "dnf protects it")
	stops("unsigned", `dnf "unsigned" {}`, "is not signed", "get a signed package")
	stops("post", `dnf "badpost" {}`, "POSTIN scriptlet", "%post(badpost-1.0-1.el9.noarch) scriptlet failed")
	stops("pre", `dnf "badpre" {}`, "PREIN scriptlet")
	wantAsFound(m, "after the refusals and failures", found)

	t.Log("An ordinary user gets the same plan.")
	m.Write("/srv/site/main.hcl", `dnf "slow" {}`)
	m.Sh("useradd -m reader")
	wantText(m, m.Must("runuser", "-u", "reader", "--", "golem", "plan", "/srv/site"), "dnf:slow install version 2.0-1.el9")
	wantText(m, m.Run("runuser", "-u", "reader", "--", "golem", "apply", "--auto-approve", "/srv/site").Stdout, "only root can change packages")

	t.Log("A dead repository stops the package that may be in it, and no other.")
	m.Write("/etc/yum.repos.d/dead.repo", "[dead]\nname=Dead\nbaseurl=file:///srv/dead\n")
	output := failingText(m, 3, "scroll \"lacking\" {\n  dnf \"nothing\" {}\n}\n"+besideAFile(`dnf "shop-extra" {}`, "dead"))
	wantText(m, output, "the repository dead cannot be read", "dnf makecache --repo dead")
	m.Must("rpm", "-q", "shop-extra")
	m.Sh("rm /etc/yum.repos.d/dead.repo")

	t.Log("Another dnf holds the lock.")
	m.Write("/run/slow", "")
	other := m.Start("dnf", "-qy", "install", "slow")
	m.Until("the other dnf is in its scriptlet", func() bool { return m.Exists("/run/slow.began") })
	output = failingText(m, 3, "policy { timeout = \"8s\" }\n"+besideAFile(`dnf "toy-kernel" {}`, "locked"))
	wantText(m, output, "holds dnf's lock", "until that dnf has ended")
	m.Holds("/etc/other", "locked")
	m.Sh("rm /run/slow")
	m.Check(other.Wait())

	t.Log("apt names dnf, and dnf5 is refused once.")
	wantText(m, failingText(m, 1, `apt "shop" {}`), "Declare the package with the kind dnf")
	m.Sh("cp /bin/true /usr/bin/dnf5; ln -sf dnf5 /usr/bin/dnf")
	if output := failingText(m, 1, `dnf "x" { name = ["shop", "addon"] }`); strings.Count(output, "dnf5 is not supported") != 1 {
		t.Errorf("dnf5 is not refused once:\n%s", output)
	}
}

func TestDnfsReplacementsKernelsAndInterruptedTransactionsAreUndoneOnBothHosts(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testReplacementsAndKills)
}

func testReplacementsAndKills(t *testing.T, m *machine.Machine) {
	m.Sh("dnf -qy install slow-1.0 badpreun toy-kernel-1 toy-kernel-2 toy-kernel-3; rpm -U /srv/rpms/oldtool-1.0.rpm 2>/dev/null")
	found := promised(m)

	t.Log("A replacement that a glyph asks for, a fourth kernel, and a version with a lower epoch.")
	output := applyText(m, `dnf "newtool" {}
dnf "toy-kernel" { version = "4" }
dnf "epochy" { version = "0:2.0" }
dnf "oldto*" { ensure = "absent" }`)
	wantText(m, output, "also removes oldtool 1.0-1.el9", "4-1.el9 is added, 1-1.el9 is removed")
	m.Settled()
	wantText(m, applyText(m, "dnf \"oldtool\" {}\ndnf \"newtool\" {}"), "newtool provides it")
	m.Publish("slow-1.0")
	destroyText(m)
	wantAsFound(m, "after destroy", found)
	m.Publish()

	t.Log("A package from a repository that another package brings is resolved during the run.")
	m.Sh("mkdir /srv/more; cp /srv/rpms/shop-extra-1.0.rpm /srv/more; createrepo_c -q /srv/more")
	m.BuildRPM("more-release", "1", moreReleaseSpec)
	m.Publish("more-release-1")
	wantText(m, applyText(m, `dnf "x" { name = ["more-release", "shop-extra"] }`), "version known during the run, after dnf:more-release")
	m.Must("rpm", "-q", "shop-extra")
	destroyText(m)
	wantAsFound(m, "after the second destroy", found)
	m.Publish()

	t.Log("A removal that its scriptlet refuses brings back the packages that went before it.")
	m.Write("/run/refuse", "")
	wantText(m, failingText(m, 3, "dnf \"x\" {\n  name = [\"slow\", \"badpreun\", \"oldtool\"]\n  ensure = \"absent\"\n}"), "PREUN scriptlet")
	wantAsFound(m, "after the refused removal", found)

	t.Log("golem and dnf are killed in an upgrade, which leaves both versions listed. The next run undoes that.")
	killInScriptlet(m, `dnf "slow" { version = "2.0" }`)
	if listed := m.Must("rpm", "-q", "slow"); strings.Count(listed, "slow-") != 2 {
		t.Fatalf("after the kill, rpm lists %s", listed)
	}
	applyText(m, "")
	wantAsFound(m, "after the killed upgrade", found)
	m.Must("dnf", "-q", "check", "--duplicates")

	t.Log("A kill while rpm unpacks leaves the old version listed, with damaged files.")
	killInScriptlet(m, `dnf "slow" { version = "2.0" }`)
	m.Sh("rpm -e --noscripts slow-2.0 2>/dev/null; echo torn >/usr/share/toys/slow-1.0")
	applyText(m, "")
	wantAsFound(m, "after the killed unpacking", found)

	t.Log("After a kill in the scriptlet after a first installation, rpm lists the package as installed. The next run installs it again.")
	m.Sh("dnf -qy remove slow")
	killInScriptlet(m, `dnf "slow" {}`)
	m.Sh("rm /run/slow.began")
	m.Apply()
	if !m.Exists("/run/slow.began") {
		t.Error("the interrupted scriptlet did not run again")
	}
	wantText(m, strings.Join(m.Packages(), " "), "reason slow-2.0-1.el9 user")
}

// killInScriptlet applies a scroll, and kills golem, dnf and the scriptlet of slow.
func killInScriptlet(m *machine.Machine, scroll string) {
	m.T.Helper()
	m.Declare(scroll)
	m.Sh("rm -f /run/slow.began; touch /run/slow")
	golem := m.Start(append([]string{"golem"}, machine.ApplySite...)...)
	m.Until("the scriptlet runs", func() bool { return m.Exists("/run/slow.began") })
	m.Signal(golem, syscall.SIGKILL)
	m.Sh(`pid=$(cat /var/lib/dnf/rpmdb_lock.pid); kill -s KILL -- -$pid; while [ -e /proc/$pid ]; do sleep 0.1; done; rm /run/slow`)
}
