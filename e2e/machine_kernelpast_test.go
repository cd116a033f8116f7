package e2e

import (
	"fmt"
	"strings"
	"testing"
)

func sysctlOf(name, value string) string {
	return fmt.Sprintf("sysctl %q { value = %q }\n", name, value)
}

// TestParametersAndLocalesOnAHostWithAPast has one host, whose network parameters are its own.
func TestParametersAndLocalesOnAHostWithAPast(t *testing.T) {
	t.Parallel()
	boot(t).rules(
		rule{"ParametersAreSetAtBootInAnOrderThatGivesTheDeclaredValues", testParametersBootInOrder},
		rule{"AReleasedGolemsFilesMoveOnlyIfTheBootIsWrong", testReleasedParameterFiles},
		rule{"ThePlanNamesSysctlConfIfItSaysOtherwise", testSysctlConfIsNamed},
		rule{"AValueThatTheKernelTakesIsTaken", testValuesByMeaning},
		rule{"AWriteOnlyParameterHoldsNoValue", testWriteOnlyParameter},
		rule{"AParameterThatTheKernelKeepsIsStillUndoneForTheNextBoot", testAKeptParameterIsUndone},
		rule{"AnOldValueThatTheKernelRefusesStopsNoDestroy", testARefusedOldValue},
		rule{"ADeviceMayHaveADotInItsName", testADottedDevice},
		rule{"AManagedParameterThatHasGoneStopsOnlyItsLeaf", testAGoneParameter},
		rule{"ALocaleWhoseLineSomebodyAppendedIsTaken", testAnAppendedLocale},
		rule{"ALocaleDoesNotTakeTheCallersUmask", testALocaleIgnoresTheUmask},
		rule{"EveryUTF8LocaleCanBeDeclared", testEveryUTF8Locale},
	)
}

const (
	forwardAll = `sysctl "net.ipv4.ip_forward" { value = 1 }` + "\n"
	forwardNot = `sysctl "net.ipv4.conf.lo.forwarding" { value = 0 }` + "\n"
	// asAtBoot prints the two parameters after systemd has set them as it does at boot.
	asAtBoot = `sysctl -q net.ipv4.ip_forward=0; /lib/systemd/systemd-sysctl --prefix=/net/ipv4; sysctl -n net.ipv4.ip_forward net.ipv4.conf.lo.forwarding`
)

func testParametersBootInOrder(t *testing.T, m *machine) {
	found, network := m.print(), m.network()
	for _, scrolls := range [][]string{{forwardAll + forwardNot}, {forwardNot + forwardAll}, {forwardNot, forwardNot + forwardAll}} {
		for _, scroll := range scrolls {
			m.declare(scroll)
			m.apply()
			says(t, m.plan(), "No changes.")
		}
		says(t, m.sh(asAtBoot), "1 0")
		m.declare(forwardNot)
		m.apply()
		says(t, m.plan(), "No changes.")
		says(t, m.sh("cd /etc/sysctl.d; echo [ zz-* ]"), "[ zz-golem-net.ipv4.conf.lo.forwarding.conf ]")
		m.destroy()
	}
	m.same("after destroy", found)
	if diff := difference(strings.Split(network, "\n"), strings.Split(m.network(), "\n")); diff != "" {
		t.Errorf("the parameters are not as they were:\n%s", diff)
	}
}

func testReleasedParameterFiles(t *testing.T, m *machine) {
	m.declare(forwardAll + sysctlOf("net.ipv4.conf.lo.forwarding", "1"))
	m.applyAsReleased()
	says(t, m.plan(), "No changes.")
	m.declare(forwardAll + forwardNot)
	m.applyAsReleased()
	says(t, m.apply().stdout, "! sysctl:net.ipv4.conf.lo.forwarding repair 1 → 0 at boot")
	says(t, m.sh(asAtBoot), "1 0")
	m.destroy()
	m.sh("! ls /etc/sysctl.d/zz-*")
}

func testSysctlConfIsNamed(t *testing.T, m *machine) {
	m.sh("echo net.core.somaxconn=111 >>/etc/sysctl.conf")
	defer m.sh("sed -i /somaxconn=111/d /etc/sysctl.conf")
	m.declare(sysctlOf("net.core.somaxconn", "2222"))
	says(t, m.plan(), "/etc/sysctl.conf sets it to 111, and sysctl --system reads that file last")
}

func testValuesByMeaning(t *testing.T, m *machine) {
	const show = "sysctl -n net.ipv4.ip_local_reserved_ports net.ipv4.tcp_fastopen"
	found := m.sh(show)
	m.declare(sysctlOf("net.ipv4.ip_local_reserved_ports", "9100,8080,8081") + sysctlOf("net.ipv4.tcp_fastopen", "0x403"))
	m.apply()
	says(t, m.sh(show), "8080-8081,9100 1027")
	says(t, m.plan(), "No changes.")
	m.destroy()
	if now := m.sh(show); now != found {
		t.Errorf("the values are %q, and were %q", now, found)
	}
}

func testWriteOnlyParameter(t *testing.T, m *machine) {
	m.declare(sysctlOf("net.ipv4.route.flush", "1"))
	says(t, m.applyFails(1), "holds no value")
}

// withDevice gives the machine a network device for the time of a test.
func (m *machine) withDevice() (remove func()) {
	m.must("ip", "link", "add", "past0", "type", "bridge")
	return func() { m.run("ip", "link", "delete", "past0") }
}

// A device's stable_secret cannot be unset. Unlike the other such parameters, it is the machine's own.
func testAKeptParameterIsUndone(t *testing.T, m *machine) {
	glyphs := sysctlOf("net.ipv6.conf.past0.stable_secret", "1::2") + "file \"/etc/hard\" { content = \"x\" }\n"
	const kept = "the kernel keeps the value until the next boot"
	remove := m.withDevice()
	m.declare(glyphs + failsLast)
	saysAll(t, m.applyFails(3), "the kernel keeps this value until the next boot", kept)
	m.sh("! ls /etc/sysctl.d/zz-*")
	remove()

	defer m.withDevice()()
	m.declare(glyphs)
	m.apply()
	says(t, m.plan(), "No changes.")
	says(t, planSection(m.destroy().stdout, "Cannot be undone"), kept)
	m.sh("! ls /etc/sysctl.d/zz-* && test ! -e /etc/hard")
}

// The range of local ports may not reach into the privileged ones. No table of golem's knows that.
func testARefusedOldValue(t *testing.T, m *machine) {
	const ports, privileged = "net.ipv4.ip_local_port_range", "net.ipv4.ip_unprivileged_port_start"
	defer m.sh("sysctl -q " + privileged + "=1024 " + ports + "='32768 60999'")
	m.declare(sysctlOf(ports, "50000 60999") + "file \"/etc/hard\" { content = \"x\" }\n")
	m.apply()
	m.sh("sysctl -q " + privileged + "=40000")
	saysAll(t, m.destroy().stdout, "the kernel keeps the value until the next boot", "invalid argument")
	m.sh("! ls /etc/sysctl.d/zz-* && test ! -e /etc/hard")
}

func testADottedDevice(t *testing.T, m *machine) {
	m.must("ip", "link", "add", "past0.10", "type", "bridge")
	defer m.must("ip", "link", "delete", "past0.10")
	const name = "net.ipv4.conf.past0/10.arp_ignore"
	m.declare(sysctlOf("net.ipv4.conf.past0.10.arp_ignore", "1"))
	says(t, m.applyFails(1), "as a slash: "+name)
	m.declare(sysctlOf(name, "1"))
	m.apply()
	says(t, m.sh("sysctl -q "+name+"=0; /lib/systemd/systemd-sysctl --prefix=/net/ipv4; sysctl "+name), "= 1")
}

func testAGoneParameter(t *testing.T, m *machine) {
	remove := m.withDevice()
	declare := func(content string) {
		m.declare("scroll \"a\" {\n" + sysctlOf("net.ipv4.conf.past0.arp_ignore", "1") + "}\nscroll \"b\" {\n file \"/etc/other\" { content = \"" + content + "\" }\n}\n")
	}
	declare("old")
	m.apply()
	remove()
	declare("new")
	says(t, m.applyFails(3), "no longer has the parameter net.ipv4.conf.past0.arp_ignore")
	says(t, m.read("/etc/other"), "new")
}

// quickLocales installs the package, with descriptions for which localedef takes no time.
func (m *machine) quickLocales(names ...string) {
	m.sh("apt-get install -y -qq locales")
	for _, name := range names {
		m.must("cp", "/usr/share/i18n/locales/C", "/usr/share/i18n/locales/"+name)
	}
}

func testAnAppendedLocale(t *testing.T, m *machine) {
	m.quickLocales("en_US", "fr_FR")
	m.sh("echo 'en_US.UTF-8 UTF-8' >>/etc/locale.gen; echo '# fr_FR.UTF-8 UTF-8' >>/etc/locale.gen")
	found := m.read("/etc/locale.gen")
	m.declare("locale \"en_US.UTF-8\" {}\nlocale \"fr_FR.UTF-8\" {}\n")
	m.apply()
	says(t, m.sh("echo [ $(grep ^[a-z] /etc/locale.gen) ]"), "[ en_US.UTF-8 UTF-8 fr_FR.UTF-8 UTF-8 ]")
	says(t, m.plan(), "No changes.")
	m.destroy()
	if m.read("/etc/locale.gen") != found {
		t.Error("the file is not as it was")
	}
}

func testALocaleIgnoresTheUmask(t *testing.T, m *machine) {
	m.quickLocales("de_DE")
	m.declare("locale \"de_DE.UTF-8\" {}\n")
	m.sh("umask 077; golem apply --auto-approve " + site)
	says(t, m.must("setpriv", "--reuid=nobody", "env", "LC_ALL=de_DE.UTF-8", "locale", "charmap"), "UTF-8")
}

func testEveryUTF8Locale(t *testing.T, m *machine) {
	m.quickLocales("en_US", "en_IN", "sr_RS@latin")
	found := m.print()
	names := []string{"en_US.utf8", "en_IN", "sr_RS.UTF-8@latin"}
	scroll := "locale \"C.UTF-8\" { default = true }\n"
	for _, name := range names {
		scroll += fmt.Sprintf("locale %q {}\n", name)
	}
	m.declare(scroll)
	m.apply()
	for _, name := range names {
		says(t, m.must("env", "LC_ALL="+name, "locale", "charmap"), "UTF-8")
	}
	saysAll(t, m.sh("grep ^[a-z] /etc/locale.gen; cat /etc/default/locale"), "en_IN UTF-8 en_US.UTF-8 UTF-8 sr_RS@latin UTF-8", "LANG=C.UTF-8")
	says(t, m.plan(), "No changes.")
	m.destroy()
	m.same("after destroy", found)
}
