package effect

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func TestTheBaseSystem(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Must("apt-get", "install", "-y", "cron")
	m.Rules(
		machine.Rule{Name: "ALineThatPAMOrCronRejectsIsRolledBack", Test: testRejectedLines},
		machine.Rule{Name: "ACronJobDoesNotKeepAnAbsentUser", Test: testJobOfAbsentUser},
		machine.Rule{Name: "ASettingThatDoesNothingIsRefused", Test: testIdleSettings},
		machine.Rule{Name: "AHostsLineThatCloudInitWillDropIsRefused", Test: testHostsOfCloudInit},
		machine.Rule{Name: "AFileWaitsForItsCommand", Test: testFilesThatWait},
		machine.Rule{Name: "TheKernelsValuesDecideAboutASysctlFile", Test: testSysctlValues},
		machine.Rule{Name: "PAMAgreesWithItsCheck", Test: testPAMAgrees},
		machine.Rule{Name: "CronAgreesWithItsCheck", Test: testCronAgrees},
	)
}

func line(path, text string) string {
	return fmt.Sprintf("line %q {\n path = %[1]q\n line = %q\n}", path, text)
}

func testRejectedLines(t *testing.T, m *machine.Machine) {
	m.Write("/etc/cron.d/old", "an old mistake hides no new one\n")
	before := m.Paths()
	for glyph, says := range map[string][]string{
		line("/etc/pam.d/common-account", "account requird pam_access.so"): {"config:pam", "common-account:", "requird"},
		file("/etc/cron.d/job", "0 24 * * * root true\n"):                  {"config:cron", "job:1:", "bad hour"},
		file("/etc/cron.d/job", "0 3 * * * /bin/true now\n"):               {"config:cron", "unknown user"},
	} {
		declare(m, "", glyph)
		harness.SaysAll(t, apply(m, 3).text, says...)
	}
	if diff := harness.Difference(before, m.Paths()); diff != "" {
		t.Errorf("the mistakes were not rolled back:\n%s", diff)
	}
	declare(m, "", file("/etc/cron.d/job", "0 3 * * * late true\n"), `user "late" {}`)
	apply(m, 0).warns()
	m.Must("rm", "/etc/cron.d/old")
}

func testJobOfAbsentUser(t *testing.T, m *machine.Machine) {
	m.Sh("useradd leaver; echo '@yearly leaver true' >/etc/cron.d/leaver")
	declare(m, "", `user "leaver" { ensure = "absent" }`)
	harness.Says(t, m.Apply().Stdout, "/etc/cron.d/leaver names it")
	m.Sh("! id leaver")
}

func testHostsOfCloudInit(_ *testing.T, m *machine.Machine) {
	const userData, template = "/var/lib/cloud/instances/one/cloud-config.txt", "/etc/cloud/templates/hosts.debian.tmpl"
	defer m.Sh("rm -r /etc/cloud /var/lib/cloud /usr/bin/cloud-init")
	m.Write("/usr/bin/cloud-init", "")
	m.Write("/etc/cloud/cloud.cfg", "cloud_init_modules:\n - update_etc_hosts\n")
	m.Write("/etc/cloud/cloud.cfg.d/01_image.cfg", "manage_etc_hosts: true\n")
	m.Write(template, "127.0.0.1 localhost\n")
	hosts, turnsOff := line("/etc/hosts", "10.0.0.5 db"), file("/etc/cloud/cloud.cfg.d/99_own.cfg", "manage_etc_hosts: false\n")
	planOf := func(glyphs ...string) document {
		declare(m, "", glyphs...)
		return plan(m)
	}
	declare(m, "", hosts)
	refused(m, "01_image.cfg sets manage_etc_hosts")
	planOf(hosts, turnsOff).warns()

	m.Write(userData, "#cloud-config\nmanage_etc_hosts: localhost\n")
	m.Must("ln", "-s", "/var/lib/cloud/instances/one", "/var/lib/cloud/instance")
	planOf(hosts).warns()
	m.Write(userData, "#cloud-config\nmanage_etc_hosts: true\n")
	declare(m, "", hosts, turnsOff)
	refused(m, userData+" sets manage_etc_hosts")
	planOf(hosts, line(template, "10.0.0.5 db")).warns()
	planOf(hosts, file("/etc/cloud/cloud-init.disabled", "")).warns()
}

func testIdleSettings(_ *testing.T, m *machine.Machine) {
	const crontab = "/var/spool/cron/crontabs/daemon"
	zone := func(name string) string {
		return `link "/etc/localtime" { target = "/usr/share/zoneinfo/` + name + `" }` + "\n" + file("/etc/timezone", name+"\n")
	}
	m.Sh("mkdir -p /usr/share/zoneinfo/Europe; touch /usr/share/zoneinfo/Europe/Berlin")
	both := line(crontab, "@yearly true") + "\n" + `hostname "web9" {}`
	declare(m, "", both, zone("Europe/Berln"), file("/etc/cron.d/job", "@yearly root date +%F\n"),
		file("/etc/security/limits.d/app", ""), file("/etc/security/limits.d/b.conf", "daemon - nofiles 99\n"),
		file("/usr/local/share/ca-certificates/office.pem", ""))
	refused(m, `first "%"`, "must end in .conf", "nofiles", `path = "/usr/local/share/ca-certificates/office.crt"`, `mode = "0600"`, "Berln does not exist")

	// The mistakes that an older golem has applied fail the status, and stop no run.
	m.ApplyAsRelease(released)
	apply(m, 0).warns()
	harness.SaysAll(m.T, failingStatus(m).text, `first \"%\"`, "must end in .conf", "nofiles", "must end in .crt")
	ask(m, 0, "report", machine.DestroySite...).warns()
	declare(m, "", `hostname "web9" {}`)
	apply(m, 0).warns("127.0.1.1 web9")
	ask(m, 0, "report", machine.DestroySite...).warns()

	declare(m, "", `file "`+crontab+`" {`+"\n mode = \"0600\"\n owner = \"daemon\"\n}", both, line("/etc/hosts", "127.0.1.1 web9"),
		zone("Europe/Berlin"), file("/etc/cron.d/job", "@yearly root date +\\%F\n"), file("/etc/security/limits.d/b.conf", "daemon - nofile 99\n"))
	plan(m).warns()
	apply(m, 0).warns()
}

// A waitingFile takes effect only with a command. Its text and its probe, a shell condition, have a version in place of <N>.
type waitingFile struct{ path, text, byHand, probe string }

// waits changes the file twice without a trigger. A person loads the first version, which an older golem has applied, and the block
// from the refusal the second.
func (f waitingFile) waits(m *machine.Machine) {
	for _, n := range []string{"1", "2"} {
		fill := strings.NewReplacer("<N>", n).Replace
		isInEffect := func() bool { return m.Run("sh", "-c", fill(f.probe)).Code == 0 }
		glyph := fmt.Sprintf("file %q { content = %s }", f.path, fill(f.text))
		declare(m, noWatch, glyph)
		if n == "1" {
			m.ApplyAsRelease(released)
			failingStatus(m).warns(f.path)
			if isInEffect() {
				m.T.Fatalf("%s is in effect in spite of the status", f.path)
			}
			m.Sh(f.byHand)
		} else {
			declare(m, noWatch, glyph, refused(m, f.path))
			plan(m).warns()
			apply(m, 0).warns()
		}
		m.Until(f.path+" is in effect", isInEffect)
		m.Until("status drops "+f.path, func() bool { return m.Run("golem", "status").Code == 0 })
	}
	m.Destroy()
	m.Sh(f.byHand + " || true; rm -r /var/lib/golem")
}

func testFilesThatWait(_ *testing.T, m *machine.Machine) {
	for _, f := range []waitingFile{
		{"/etc/sysctl.d/a.conf", `"net.core.somaxconn = 60<N>\n"`, "sysctl -p /etc/sysctl.d/a.conf", "grep 60<N> /proc/sys/net/core/somaxconn"},
		{"/etc/tmpfiles.d/a.conf", `"d /run/a 070<N> daemon\n"`, "systemd-tmpfiles --create a.conf", "stat -c %a /run/a | grep 70<N>"},
		{
			"/etc/systemd/system.conf.d/a.conf", `"[Manager]\nDefaultTasksMax=90<N>\n"`,
			"systemctl daemon-reload", "systemctl show | grep DefaultTasksMax=90<N>",
		},
	} {
		f.waits(m)
	}
	const rule = "d /run/later 0755 root root\n"
	declare(m, "", `command "other" { run = ["true"] }`, file("/etc/tmpfiles.d/later.conf", rule))
	refused(m, "systemd-tmpfiles --create")
	declare(m, "", `directory "/run/later" {}`, file("/etc/tmpfiles.d/later.conf", rule))
	apply(m, 0).warns()
}

func testSysctlValues(_ *testing.T, m *machine.Machine) {
	m.Sh("sysctl net.core.somaxconn=512; echo net.ipv4.tcp_syn_retries=6 >/etc/sysctl.d/z.conf")
	const text = "net/core/somaxconn = 0x200\nnet.ipv4.tcp_syn_retries = 3\n# net.ipv4.ip_default_ttl = 9\n"
	for _, name := range []string{"first", "renamed"} {
		declare(m, "", file("/etc/sysctl.d/"+name+".conf", text))
		plan(m).warns()
		apply(m, 0).warns()
	}
	ask(m, 0, "report", "rollback", "--auto-approve").warns()
	ask(m, 0, "report", machine.DestroySite...).warns("keeps the removed value of net.core.somaxconn until")
}

func TestTheNetworksFilesWaitForTheirCommandAndATypoIsRolledBack(t *testing.T) {
	steady.Chores.Only(t, "it needs three network managers")
	const probe = "ip address show lan | grep 192.0.2.<N>/"
	for name, c := range map[string]struct {
		unit, typo string
		waitingFile
	}{
		"networkd": {"systemd-networkd", "", waitingFile{
			"/etc/systemd/network/lan.network", `"[Match]\nName=lan\n[Network]\nAddress=192.0.2.<N>/24\n"`, "networkctl reload", probe,
		}},
		"ifupdown": {"networking", "iface lan inet statc\n", waitingFile{
			"/etc/network/interfaces.d/lan", `"auto lan\niface lan inet static\n address 192.0.2.<N>/24\n"`, "ifup lan", probe,
		}},
		"netplan": {"systemd-networkd", "network: {ethernet: {}}\n", waitingFile{
			"/etc/netplan/lan.yaml", `"network: {ethernets: {lan: {addresses: [192.0.2.<N>/24]}}}\n"`, "netplan apply", probe,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			m := machine.BootForChores(t)
			m.Must("systemctl", "enable", "--now", c.unit)
			declare(m, noWatch, file(c.path, c.typo))
			refused(m, c.path)
			if c.typo != "" {
				declare(m, noWatch+`ignore_checks = ["effect:*"]`, file(c.path, c.typo))
				harness.SaysAll(t, apply(m, 3).warns().text, "config:"+name, c.path+":1")
				m.Sh("test ! -e " + c.path)
			}
			c.waits(m)
		})
	}
}
