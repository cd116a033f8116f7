package modules

import (
	"archive/zip"
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	sshdConfig = "/etc/ssh/sshd_config"
	sshGroups  = `groups = ["sudo", "sshusers"]`
)

// A pastHost is a host with a past, and the desk from which its people log in.
type pastHost struct {
	*machine.HostWithPast
	desk desk
	t    *testing.T
}

func TestTheBaseModulesSeeTheSettingsOfAHostWithAPast(t *testing.T) {
	t.Parallel()
	past := machine.BootWithPast(t)
	h := pastHost{past, desk{past.Outside, past.Machine}, t}
	h.AddModules("admins", "sshd", "firewall")
	config := h.Read(sshdConfig)
	for _, rule := range []struct {
		name string
		test func(pastHost)
	}{
		{"an admin whom AllowGroups refuses fails the leaf", pastHost.testAllowGroups},
		{"a new admin never expires, and status names an old one who will", pastHost.testAgeing},
		{"a new user has the host's ageing only while it has a password", pastHost.testAgeingFollowsPassword},
		{"a later rule of sudo that asks for a missing password is named", pastHost.testLaterSudoRule},
		{"no default of sshd loosens the host", pastHost.testSshdDefaults},
		{"users is the whole list", pastHost.testAllowUsers},
		{"the plan names who else is locked out, and a second factor stays", pastHost.testOtherLogins},
		{"a broken sshd gets one message, and a doubt refuses nothing", pastHost.testBrokenSshdAndDoubt},
		{"the plan names what the firewall and ufw close", pastHost.testFirewall},
		{"an update of the released copies keeps each login, and warns", pastHost.testUpdate},
	} {
		siteRule(t, h.Machine, rule.name, func(t *testing.T) {
			h.t = t
			rule.test(h)
		})
		h.Write(sshdConfig, config)
		h.Destroyed()
		h.Sh("rm -rf /var/lib/golem; systemctl reset-failed ssh; systemctl restart ssh")
	}
	h.StillWorks("after all rules")
}

// warnings returns the section Warnings of the scroll's plan, in one line.
func (h pastHost) warnings() string {
	h.T.Helper()
	plan := h.Plan()
	_, section, _ := strings.Cut(plan, "Warnings\n")
	section, _, _ = strings.Cut(section, "\n\n")
	h.T.Log(section)
	return oneLine(section)
}

// failure applies the scroll, wants a leaf to fail, and returns the report in one line.
func (h pastHost) failure(leaf string) string {
	h.T.Helper()
	_, report, _ := strings.Cut(h.Golem(3, machine.ApplySite...).Stdout, leaf+": failed:")
	h.T.Log(report)
	return oneLine(report)
}

func (h pastHost) testAllowGroups() {
	h.Declare(machine.OneAttempt + useModule("admins", h.desk.admins("ops")))
	harness.Says(h.T, h.failure("admins"), `sshd refuses ops: AllowGroups is "sshusers". Add one of these groups to the input groups`)
}

func (h pastHost) testAgeing() {
	h.Declare(useModule("admins", h.desk.admins("ops", "old"), sshGroups))
	h.Apply()
	h.Sh(`chage -d "$(date -d '-100 days' +%F)" ops`)
	h.desk.logsIn(login{user: "ops", key: "ops"})
	h.Settled()

	status := oneLine(h.Golem(3, "status").Stdout)
	harness.SaysAll(h.T, status, "old's login by key will expire on", "chage -M -1 -d -1 old")
	harness.Hides(h.t, "ops's login", status)
	h.Sh(`chage -d "$(date -d '-61 days' +%F)" old`)
	h.desk.isLockedOut(login{user: "old", key: "old"}, "expired")
	harness.SaysAll(h.T, oneLine(h.Golem(3, "check").Stdout), "old's login by key expired on", "sshd refuses old")

	h.Sh("chage -M -1 -d -1 old")
	h.desk.logsIn(login{user: "old", key: "old"})
	h.Golem(0, "check")
}

func (h pastHost) testAgeingFollowsPassword() {
	const password, aged, ageless = `password = "$6$salt$hash"`, "7:60:7:30\n", "::7:\n"
	for _, step := range [][2]string{{password, aged}, {"", ageless}, {password, aged}} {
		h.Declare(`user "dan" { ` + step[0] + " }")
		h.Apply()
		wantOutput(h.Machine, "getent shadow dan | cut -d: -f4-7", step[1])
	}
}

func (h pastHost) testLaterSudoRule() {
	h.Write("/etc/sudoers.d/99-hardening", "%sudo ALL=(ALL) ALL\n")
	defer h.Must("rm", "/etc/sudoers.d/99-hardening")
	h.Declare(useModule("admins", h.desk.admins("eve"), sshGroups))
	h.Apply()
	harness.Says(h.T, oneLine(h.Golem(3, "check").Stdout), `sudo asks eve for a password, and eve has none: the rule "(ALL) ALL"`)
	h.Sh("echo 'eve:" + loginPassword + "' | chpasswd")
	h.Golem(0, "check")
}

func (h pastHost) testSshdDefaults() {
	h.Sh("echo LoginGraceTime 20 >>" + sshdConfig)
	h.Declare(hurried + useModule("sshd"))
	h.Apply()
	h.Settled()
	awaitSshd(h.Machine, 22)
	h.desk.isLockedOut(login{user: "root", key: "root"}, "Permission denied")
	harness.SaysAll(h.T, h.SshdSettings(), "logingracetime 20", "passwordauthentication no")

	h.Declare(hurried + useModule("sshd", "root_login = true"))
	h.Apply()
	awaitSshd(h.Machine, 22)
	h.desk.logsIn(login{user: "root", key: "root"})
}

func (h pastHost) testAllowUsers() {
	const named = `sshd also admits old, because line 1 of /etc/ssh/sshd_config says "AllowUsers me old"`
	h.Sh("sed -i '1i AllowUsers me old' " + sshdConfig)
	admins := useModule("admins", h.desk.admins("ops"), sshGroups)
	h.Declare(hurried + admins + useModule("sshd", `users = ["me", "ops"]`))
	harness.Says(h.T, h.warnings(), named)
	harness.Says(h.T, h.failure("sshd"), named)
	harness.Says(h.T, oneLine(h.Golem(3, "check").Stdout), `sshd refuses ops: AllowUsers is "me old". Add ops to line 1 of`)

	h.Sh("sed -i '1s/ old//' " + sshdConfig)
	h.Apply()
	awaitSshd(h.Machine, 22)
	h.desk.logsIn(login{user: "ops", key: "ops"})
	h.desk.isLockedOut(login{user: "old", key: "old"}, "Permission denied")
}

func (h pastHost) testOtherLogins() {
	h.Sh("useradd --groups sshusers scanner; echo 'scanner:" + loginPassword + "' | chpasswd")
	defer h.Must("userdel", "scanner")
	h.Sh("printf 'AllowUsers me@192.0.2.* old scanner\\nMatch User me\\nPasswordAuthentication yes\\n' >>" + sshdConfig)
	h.Declare(hurried + useModule("sshd", `users = ["me", "scanner"]`))
	harness.SaysAll(h.T, h.warnings(), "lock out scanner: they log in with a password", "in a Match block.")
	harness.Hides(h.t, "from every address", h.warnings())

	h.Sh("sed -Ei '/^AllowUsers/d; s/^(KbdInteractive|ChallengeResponse)Authentication no/AuthenticationMethods publickey,keyboard-interactive/' " + sshdConfig)
	h.Apply()
	harness.SaysAll(h.T, h.SshdSettings(), "kbdinteractiveauthentication yes", "passwordauthentication no")
}

func (h pastHost) testBrokenSshdAndDoubt() {
	pid := h.PID("ssh")
	h.Sh("sed -i '1i Nonsense yes' " + sshdConfig)
	h.Declare(hurried + useModule("sshd"))
	harness.Says(h.T, h.failure("sshd"), "sshd rejects its configuration as it is: /etc/ssh/sshd_config: line 1: Bad configuration option: Nonsense")
	h.desk.logsIn(login{user: "me", key: "me"})
	harness.Says(h.T, h.PID("ssh"), pid)

	h.Sh("useradd --groups sshusers guest; sed -i '1c AuthorizedKeysCommand /bin/true\\nAuthorizedKeysCommandUser nobody' " + sshdConfig)
	said := h.Sh("SUDO_USER=guest golem " + strings.Join(machine.ApplySite, " ") + "; userdel guest")
	saysOnce(h.Machine, said, "golem cannot tell whether guest can log in afterwards")
	harness.Says(h.T, h.Read(sshdDropIn), "PasswordAuthentication no")
}

func (h pastHost) testFirewall() {
	h.Declare(hurried + useModule("firewall", "tcp = [22, 80, 81]", `rules = [{ tcp = [443], from = ["192.0.2.0/24"] }]`))
	warnings := h.warnings()
	harness.SaysAll(h.T, warnings, "listen: 443/tcp (nginx), except from 192.0.2.0/24; 8443/tcp (busybox).", "ufw closes ports that this module opens: 81/tcp.")
	harness.Hides(h.t, "9090", warnings) // ufw has closed it already
	h.Apply()
	h.Outside.IsRefused(machine.HostAddress, 8443)
	h.Settled()
	harness.Hides(h.t, "8443", h.warnings())

	h.Declare(hurried + useModule("firewall", "tcp = [22, 443]"))
	harness.Says(h.T, h.warnings(), "listen: 80/tcp (nginx).")
}

func (h pastHost) testUpdate() {
	copies, err := zip.OpenReader("../testdata/released/59baf30f/modules.zip")
	h.Check(err)
	defer copies.Close()
	h.Must("rm", "-r", machine.Site+"/modules")
	h.Check(os.CopyFS(h.Inside(machine.Site+"/modules"), copies))
	h.Sh("echo AllowUsers me old >>" + sshdConfig)
	h.Declare(hurried + useModule("admins", h.desk.admins("ops"), sshGroups) + useModule("sshd", `users = ["me", "ops", "root"]`) +
		useModule("firewall", "tcp = [22, 80, 443, 8443]"))
	allLogIn := func() {
		awaitSshd(h.Machine, 22)
		for _, name := range []string{"me", "old", "ops", "root"} {
			h.desk.logsIn(login{user: name, key: name})
		}
	}
	h.Apply()
	allLogIn()

	h.Must("env", "-C", machine.Site, "golem", "add", "--update")
	warnings := h.warnings()
	harness.SaysAll(h.T, warnings, "Root may log in with a key, although line", "sshd also admits old")
	if n := strings.Count(warnings, "sshd Root") + strings.Count(warnings, "sshd sshd"); n != 2 || strings.Contains(warnings, "firewall") {
		h.T.Errorf("want two warnings, both of sshd: %s", warnings)
	}
	h.Apply()
	h.Settled()
	allLogIn()
	statusFails(h.Machine, "sshd also admits old")

	h.Golem(0, "rollback", "--auto-approve", machine.Site)
	h.Must("golem-sshd-check")
}
