package packages

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestFilesThatToolsWriteAnew has one host for rules of files that a tool wrote for golem's package, and later for another.
func TestFilesThatToolsWriteAnew(t *testing.T) {
	t.Parallel()
	bootForToys(t, "site").Rules(
		machine.Rule{Name: "AnIndexKeepsTheBlocksOfOthers", Test: testAnIndexKeepsTheBlocksOfOthers},
		machine.Rule{Name: "TheCABundleKeepsTheCertificatesOfOthers", Test: testTheCABundleKeepsTheCertificatesOfOthers},
		machine.Rule{Name: "ADivertedConffileComesBackInItsNewVersion", Test: testADivertedConffileComesBackInItsNewVersion},
		machine.Rule{Name: "PAMStillTakesCorrectPasswords", Test: testPAMStillTakesCorrectPasswords},
		machine.Rule{Name: "TheStateOfPAMIsNoData", Test: testTheStateOfPAMIsNoData},
		machine.Rule{Name: "DpkgKeepsTheDiversionsOfOthers", Test: testDpkgKeepsTheDiversionsOfOthers},
		machine.Rule{Name: "NoOriginalBringsBackTheEntryOfAPurgedPackage", Test: testNoOriginalBringsBackTheEntryOfAPurgedPackage},
		machine.Rule{Name: "AScriptThatKeepsATextOwnsNoLineOfOthers", Test: testAScriptThatKeepsATextOwnsNoLineOfOthers},
		machine.Rule{Name: "AnUpgradeMakesNoOriginalOfPAMsStack", Test: testAnUpgradeMakesNoOriginalOfPAMsStack},
	)
}

// destroyBesideALaterOne has golem install a package, installs another by hand, and destroys. It wants the host to work, and
// files to be as they are with only the later package. It returns the output of the destroy.
func destroyBesideALaterOne(m *machine.Machine, own, later machine.Package, purge bool, files ...string) string {
	m.T.Helper()
	return destroyBeside(m, aptBlock(own.Name, purge), own, later, files...)
}

// destroyBeside is destroyBesideALaterOne for any scroll that installs the package.
func destroyBeside(m *machine.Machine, scroll string, own, later machine.Package, files ...string) string {
	m.T.Helper()
	m.Repo(own, later)
	byHand(m, "install "+later.Name)
	twin := map[string]string{}
	for _, file := range files {
		twin[file] = m.Read(file)
	}
	byHand(m, "purge "+later.Name)

	m.Declare(scroll)
	m.Apply()
	byHand(m, "install "+later.Name)
	works(m, "before destroy")
	said := m.Destroy().Stdout
	works(m, "after destroy")
	for file, text := range twin {
		m.Holds(file, text)
	}
	m.Has(own.Name+"-", later.Name+"="+later.Version)
	return said
}

// twoToys returns two packages with the same traits.
func twoToys(name string, traits ...string) (own, later machine.Package) {
	return toy{name: name + "-one", traits: traits}.version(1), toy{name: name + "-two", traits: traits}.version(1)
}

func testDpkgKeepsTheDiversionsOfOthers(_ *testing.T, m *machine.Machine) {
	own, later := twoToys("quiet", "local diversion")
	destroyBesideALaterOne(m, own, later, false, "/var/lib/dpkg/diversions")
}

func testPAMStillTakesCorrectPasswords(_ *testing.T, m *machine.Machine) {
	own, later := twoToys("pam", "pam")
	destroyBesideALaterOne(m, own, later, false, "/etc/pam.d/common-auth", "/var/lib/pam/auth")
}

func testTheCABundleKeepsTheCertificatesOfOthers(t *testing.T, m *machine.Machine) {
	own, later := twoToys("ca", "certificate")
	destroyBesideALaterOne(m, own, later, false, "/etc/ssl/certs/ca-certificates.crt")
}

func testAnIndexKeepsTheBlocksOfOthers(_ *testing.T, m *machine.Machine) {
	own, later := twoToys("menu", "index", "trigger")
	destroyBesideALaterOne(m, own, later, false, "/etc/base/menu", "/var/lib/base/plugins")
}

// testTheStateOfPAMIsNoData has profiles like those of libpam-sss and libpam-ldapd: only the later one is for all sessions.
func testTheStateOfPAMIsNoData(t *testing.T, m *machine.Machine) {
	const session = "Session-Type: Additional\nSession:\n\toptional\tpam_echo.so "
	own, later := twoToys("directory", "pam")
	own.Files["/usr/share/pam-configs/"+own.Name] += "Session-Interactive-Only: yes\n" + session + "one\n"
	later.Files["/usr/share/pam-configs/"+later.Name] += session + "two\n"
	for _, purge := range []bool{false, true} {
		said := destroyBesideALaterOne(m, own, later, purge,
			"/etc/pam.d/common-auth", "/etc/pam.d/common-session", "/var/lib/pam/session", "/var/lib/pam/session-noninteractive")
		saysNot(t, said, "its data")
		saysNot(t, m.Sh("DEBIAN_FRONTEND=noninteractive pam-auth-update --package 2>&1"), "Local modifications")
		byHand(m, "purge "+later.Name)
	}
}

func testADivertedConffileComesBackInItsNewVersion(t *testing.T, m *machine.Machine) {
	m.Repo(toy{name: "site", traits: []string{"diverted conffile", "diverted program"}}.version(1))
	m.Declare(aptBlock("site", false))
	m.Apply()
	m.Repo(basePackage(2, "site"))
	byHand(m, "install base")
	m.Holds("/etc/base/site.conf.orig", "version = 2\n")
	m.Destroy()
	m.Holds("/etc/base/site.conf", "version = 2\n")
	harness.Says(t, m.Must("base-site"), "base 2")
	if left := strings.TrimSpace(m.Sh("dpkg --verify base; find /etc/base /usr/bin -name '*site*.orig'")); left != "" {
		t.Errorf("base is not as its version 2 ships it:\n%s", left)
	}
}

// rewritesAlike is a line of a script that writes two shared files anew, as they are.
const rewritesAlike = "sed -i /no-such-line/d /etc/hosts /var/lib/ucf/hashfile\n"

// testNoOriginalBringsBackTheEntryOfAPurgedPackage has packages like libsensors5, sysstat and postgresql-common. The first two
// go and come again while the third stays.
func testNoOriginalBringsBackTheEntryOfAPurgedPackage(t *testing.T, m *machine.Machine) {
	traits := []string{"ucf", "line"}
	m.Repo(machine.Package{Name: "sensors", Postinst: rewritesAlike}, toy{name: "first", traits: []string{"ucf"}}.version(1),
		toy{name: "stats", traits: traits, depends: "sensors"}.version(1), toy{name: "server", traits: traits}.version(1))
	byHand(m, "install first")
	found := m.Print()
	two, server := aptBlock("sensors", false)+aptBlock("stats", false), aptBlock("server", false)
	for _, scroll := range []string{two, two + server, server} {
		m.Declare(scroll)
		m.Apply()
	}
	saysNot(t, m.Plan("--destroy"), "may stay")
	m.Declare(two + server)
	m.Apply()
	m.Destroy()
	m.Same("after destroy", found)
}

// upgradeByGolem has golem install the first version of a package and then the second. Others work in between.
func upgradeByGolem(m *machine.Machine, first, second machine.Package, between func()) {
	m.T.Helper()
	m.Repo(first, second)
	m.Declare(fmt.Sprintf("apt %q { version = %q }\n", first.Name, first.Version))
	m.Apply()
	between()
	m.Declare(fmt.Sprintf("apt %q { version = %q }\n", second.Name, second.Version))
	m.Apply()
}

func testAScriptThatKeepsATextOwnsNoLineOfOthers(_ *testing.T, m *machine.Machine) {
	y, hosts := toy{name: "namer", traits: []string{"line"}, sloppy: true}, m.Read("/etc/hosts")
	second := y.version(2)
	second.Postinst += "sed -i /no-such-line/d /etc/hosts\n"
	upgradeByGolem(m, y.version(1), second, func() { m.Sh("echo 192.0.2.1 earlier >>/etc/hosts") })
	m.Sh("sed -i '1i 192.0.2.2 later' /etc/hosts; echo 192.0.2.3 last >>/etc/hosts")
	m.Destroy()
	m.Holds("/etc/hosts", "192.0.2.2 later\n"+hosts+"192.0.2.1 earlier\n192.0.2.3 last\n")
}

func testAnUpgradeMakesNoOriginalOfPAMsStack(t *testing.T, m *machine.Machine) {
	own, later := twoToys("stack", "pam")
	second := toy{name: own.Name, traits: []string{"pam"}}.version(2)
	second.Files["/usr/share/pam-configs/"+own.Name] += "\toptional\tpam_echo.so new\n"
	m.Repo(later)
	upgradeByGolem(m, own, second, func() { byHand(m, "install "+later.Name) })
	m.Destroy()
	works(m, "after destroy")
	stack := m.Read("/etc/pam.d/common-auth") + m.Read("/var/lib/pam/auth")
	saysNot(t, stack, own.Name)
	harness.Says(t, stack, later.Name)
}
