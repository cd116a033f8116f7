package kernel

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func sysctlOf(name, value string) string {
	return fmt.Sprintf("sysctl %q { value = %q }\n", name, value)
}

// TestParametersAndLocalesOnAHostWithAPast has one host, whose network parameters are its own.
func TestParametersAndLocalesOnAHostWithAPast(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "ParametersAreSetAtBootInAnOrderThatGivesTheDeclaredValues", Test: testParametersBootInOrder},
		machine.Rule{Name: "AReleasedGolemsFilesMoveOnlyIfTheBootIsWrong", Test: testReleasedParameterFiles},
		machine.Rule{Name: "ThePlanNamesSysctlConfIfItSaysOtherwise", Test: testSysctlConfIsNamed},
		machine.Rule{Name: "AValueThatTheKernelTakesIsTaken", Test: testValuesByMeaning},
		machine.Rule{Name: "AWriteOnlyParameterHoldsNoValue", Test: testWriteOnlyParameter},
		machine.Rule{Name: "AParameterThatTheKernelKeepsIsStillUndoneForTheNextBoot", Test: testAKeptParameterIsUndone},
		machine.Rule{Name: "AnOldValueThatTheKernelRefusesStopsNoDestroy", Test: testARefusedOldValue},
		machine.Rule{Name: "ADeviceMayHaveADotInItsName", Test: testADottedDevice},
		machine.Rule{Name: "AManagedParameterThatHasGoneStopsOnlyItsLeaf", Test: testAGoneParameter},
		machine.Rule{Name: "ALocaleWhoseLineSomebodyAppendedIsTaken", Test: testAnAppendedLocale},
		machine.Rule{Name: "ALocaleDoesNotTakeTheCallersUmask", Test: testALocaleIgnoresTheUmask},
		machine.Rule{Name: "EveryUTF8LocaleCanBeDeclared", Test: testEveryUTF8Locale},
	)
}

const (
	forwardAll = `sysctl "net.ipv4.ip_forward" { value = 1 }` + "\n"
	forwardNot = `sysctl "net.ipv4.conf.lo.forwarding" { value = 0 }` + "\n"
	// asAtBoot prints the two parameters after systemd has set them as it does at boot.
	asAtBoot = `sysctl -q net.ipv4.ip_forward=0; /lib/systemd/systemd-sysctl --prefix=/net/ipv4; sysctl -n net.ipv4.ip_forward net.ipv4.conf.lo.forwarding`
)

func testParametersBootInOrder(t *testing.T, m *machine.Machine) {
	found, network := m.Print(), m.Network()
	for _, scrolls := range [][]string{{forwardAll + forwardNot}, {forwardNot + forwardAll}, {forwardNot, forwardNot + forwardAll}} {
		for _, scroll := range scrolls {
			m.Declare(scroll)
			m.Apply()
			harness.Says(t, m.Plan(), "No changes.")
		}
		harness.Says(t, m.Sh(asAtBoot), "1 0")
		m.Declare(forwardNot)
		m.Apply()
		harness.Says(t, m.Plan(), "No changes.")
		harness.Says(t, m.Sh("cd /etc/sysctl.d; echo [ zz-* ]"), "[ zz-golem-net.ipv4.conf.lo.forwarding.conf ]")
		m.Destroy()
	}
	m.Same("after destroy", found)
	if diff := harness.Difference(strings.Split(network, "\n"), strings.Split(m.Network(), "\n")); diff != "" {
		t.Errorf("the parameters are not as they were:\n%s", diff)
	}
}

func testReleasedParameterFiles(t *testing.T, m *machine.Machine) {
	machine.NeedReleased(t)
	m.Declare(forwardAll + sysctlOf("net.ipv4.conf.lo.forwarding", "1"))
	m.ApplyAsRelease("8174dc2")
	harness.Says(t, m.Plan(), "No changes.")
	m.Declare(forwardAll + forwardNot)
	m.ApplyAsRelease("8174dc2")
	harness.Says(t, m.Apply().Stdout, "! sysctl:net.ipv4.conf.lo.forwarding repair 1 → 0 at boot")
	harness.Says(t, m.Sh(asAtBoot), "1 0")
	m.Destroy()
	m.Sh("! ls /etc/sysctl.d/zz-*")
}

func testSysctlConfIsNamed(t *testing.T, m *machine.Machine) {
	m.Sh("echo net.core.somaxconn=111 >>/etc/sysctl.conf")
	defer m.Sh("sed -i /somaxconn=111/d /etc/sysctl.conf")
	m.Declare(sysctlOf("net.core.somaxconn", "2222"))
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "/etc/sysctl.conf sets net.core.somaxconn to 111, and sysctl --system reads that file last")
}

func testValuesByMeaning(t *testing.T, m *machine.Machine) {
	const show = "sysctl -n net.ipv4.ip_local_reserved_ports net.ipv4.tcp_fastopen"
	found := m.Sh(show)
	m.Declare(sysctlOf("net.ipv4.ip_local_reserved_ports", "9100,8080,8081") + sysctlOf("net.ipv4.tcp_fastopen", "0x403"))
	m.Apply()
	harness.Says(t, m.Sh(show), "8080-8081,9100 1027")
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	if now := m.Sh(show); now != found {
		t.Errorf("the values are %q, and were %q", now, found)
	}
}

func testWriteOnlyParameter(t *testing.T, m *machine.Machine) {
	m.Declare(sysctlOf("net.ipv4.route.flush", "1"))
	harness.Says(t, m.ApplyFails(1), "holds no value")
}

// withDevice gives the machine a network device for the time of a test.
func withDevice(m *machine.Machine) (remove func()) {
	m.Must("ip", "link", "add", "past0", "type", "bridge")
	return func() { m.Run("ip", "link", "delete", "past0") }
}

// A device's stable_secret cannot be unset. Unlike the other such parameters, it is the machine's own.
func testAKeptParameterIsUndone(t *testing.T, m *machine.Machine) {
	glyphs := sysctlOf("net.ipv6.conf.past0.stable_secret", "1::2") + "file \"/etc/hard\" { content = \"x\" }\n"
	const kept = "the kernel keeps the value until the next boot"
	remove := withDevice(m)
	m.Declare(glyphs + machine.FailsLast)
	harness.SaysAll(t, m.ApplyFails(3), "the kernel keeps this value until the next boot", kept)
	m.Sh("! ls /etc/sysctl.d/zz-*")
	remove()

	defer withDevice(m)()
	m.Declare(glyphs)
	m.Apply()
	harness.Says(t, m.Plan(), "No changes.")
	harness.Says(t, machine.PlanSection(m.Destroy().Stdout, "Cannot be undone"), kept)
	m.Sh("! ls /etc/sysctl.d/zz-* && test ! -e /etc/hard")
}

// The range of local ports may not reach into the privileged ones. No table of golem's knows that.
func testARefusedOldValue(t *testing.T, m *machine.Machine) {
	const ports, privileged = "net.ipv4.ip_local_port_range", "net.ipv4.ip_unprivileged_port_start"
	defer m.Sh("sysctl -q " + privileged + "=1024 " + ports + "='32768 60999'")
	m.Declare(sysctlOf(ports, "50000 60999") + "file \"/etc/hard\" { content = \"x\" }\n")
	m.Apply()
	m.Sh("sysctl -q " + privileged + "=40000")
	harness.SaysAll(t, m.Destroy().Stdout, "the kernel keeps the value until the next boot", "invalid argument")
	m.Sh("! ls /etc/sysctl.d/zz-* && test ! -e /etc/hard")
}

func testADottedDevice(t *testing.T, m *machine.Machine) {
	m.Must("ip", "link", "add", "past0.10", "type", "bridge")
	defer m.Must("ip", "link", "delete", "past0.10")
	const name = "net.ipv4.conf.past0/10.arp_ignore"
	m.Declare(sysctlOf("net.ipv4.conf.past0.10.arp_ignore", "1"))
	harness.Says(t, m.ApplyFails(1), "as a slash: "+name)
	m.Declare(sysctlOf(name, "1"))
	m.Apply()
	harness.Says(t, m.Sh("sysctl -q "+name+"=0; /lib/systemd/systemd-sysctl --prefix=/net/ipv4; sysctl "+name), "= 1")
}

func testAGoneParameter(t *testing.T, m *machine.Machine) {
	remove := withDevice(m)
	declare := func(content string) {
		m.Declare("scroll \"a\" {\n" + sysctlOf("net.ipv4.conf.past0.arp_ignore", "1") + "}\nscroll \"b\" {\n file \"/etc/other\" { content = \"" + content + "\" }\n}\n")
	}
	declare("old")
	m.Apply()
	remove()
	declare("new")
	harness.Says(t, m.ApplyFails(3), "no longer has the parameter net.ipv4.conf.past0.arp_ignore")
	harness.Says(t, m.Read("/etc/other"), "new")
}

// quickLocales installs the package, with descriptions for which localedef takes no time.
func quickLocales(m *machine.Machine, names ...string) {
	m.Sh("apt-get install -y -qq locales")
	for _, name := range names {
		m.Must("cp", "/usr/share/i18n/locales/C", "/usr/share/i18n/locales/"+name)
	}
}

func testAnAppendedLocale(t *testing.T, m *machine.Machine) {
	quickLocales(m, "en_US", "fr_FR")
	m.Sh("echo 'en_US.UTF-8 UTF-8' >>/etc/locale.gen; echo '# fr_FR.UTF-8 UTF-8' >>/etc/locale.gen")
	found := m.Read("/etc/locale.gen")
	m.Declare("locale \"en_US.UTF-8\" {}\nlocale \"fr_FR.UTF-8\" {}\n")
	m.Apply()
	harness.Says(t, m.Sh("echo [ $(grep ^[a-z] /etc/locale.gen) ]"), "[ en_US.UTF-8 UTF-8 fr_FR.UTF-8 UTF-8 ]")
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	if m.Read("/etc/locale.gen") != found {
		t.Error("the file is not as it was")
	}
}

func testALocaleIgnoresTheUmask(t *testing.T, m *machine.Machine) {
	quickLocales(m, "de_DE")
	m.Declare("locale \"de_DE.UTF-8\" {}\n")
	m.Sh("umask 077; golem apply --auto-approve " + machine.Site)
	harness.Says(t, m.Must("setpriv", "--reuid=nobody", "env", "LC_ALL=de_DE.UTF-8", "locale", "charmap"), "UTF-8")
}

func testEveryUTF8Locale(t *testing.T, m *machine.Machine) {
	quickLocales(m, "en_US", "en_IN", "sr_RS@latin")
	found := m.Print()
	names := []string{"en_US.utf8", "en_IN", "sr_RS.UTF-8@latin"}
	scroll := "locale \"C.UTF-8\" { default = true }\n"
	for _, name := range names {
		scroll += fmt.Sprintf("locale %q {}\n", name)
	}
	m.Declare(scroll)
	m.Apply()
	for _, name := range names {
		harness.Says(t, m.Must("env", "LC_ALL="+name, "locale", "charmap"), "UTF-8")
	}
	harness.SaysAll(t, m.Sh("grep ^[a-z] /etc/locale.gen; cat /etc/default/locale"), "en_IN UTF-8 en_US.UTF-8 UTF-8 sr_RS@latin UTF-8", "LANG=C.UTF-8")
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	m.Same("after destroy", found)
}
