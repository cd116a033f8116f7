package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/steady"
)

// withLogind gives a lean host what the systemd of a user needs.
const withLogind = `ln -sf systemd-logind.service /lib/systemd/system/dbus-org.freedesktop.login1.service; systemctl daemon-reload
[ -e /usr/share/pam-configs/systemd ] || apt-get install -y -qq --no-install-recommends libpam-systemd >/dev/null 2>&1
systemctl start systemd-logind; mkdir -p /var/lib/systemd/linger /run/user
`

// TestUnitsOfUsers has one host for the rules of linger, and of services with a user.
func TestUnitsOfUsers(t *testing.T) {
	t.Parallel()
	m := bootServers(t)
	m.write("/etc/golem/golem.hcl", oneAttempt)
	m.declare("user \"daemon\" { linger = true }\n")
	says(t, m.golem(1, "plan", site).stderr, `Declare apt "libpam-systemd" {} before this user`)
	m.sh(withLogind)
	m.rules(
		rule{"AUsersUnitsFromBeforeComeBack", testAUsersUnitsFromBeforeComeBack},
		rule{"AUsersUnitStopsWithItsTriggersAndARollbackStartsThem", testAUsersUnitStopsWithItsTriggersAndARollbackStartsThem},
		rule{"AUsersSystemdReadsChangedFiles", testAUsersSystemdReadsChangedFiles},
		rule{"AUsersUnitSurvivesEveryKill", testAUsersUnitSurvivesEveryKill},
		rule{"ANewUsersServiceRunsWithoutALogin", testANewUsersServiceRunsWithoutALogin}, // last, since it reboots
	)
}

// ofUser asks a user's systemd.
func (m *machine) ofUser(user, question string) string {
	return strings.TrimSpace(m.run("sh", "-c", fmt.Sprintf("runuser -u %s -- env XDG_RUNTIME_DIR=/run/user/$(id -u %[1]s) systemctl --user %s", user, question)).stdout)
}

// filesAndPackages is the fingerprint without units, since logind loads and drops some by itself.
func (m *machine) filesAndPackages() []string { return append(m.paths(), m.packages()...) }

func (m *machine) sameFiles(when string, want []string) {
	m.t.Helper()
	if diff := difference(want, m.filesAndPackages()); diff != "" {
		m.t.Errorf("%s, the files are not as they were:\n%s", when, diff)
	}
}

func testANewUsersServiceRunsWithoutALogin(t *testing.T, m *machine) {
	found := m.filesAndPackages()
	scroll := func(command string) string {
		return `
user "ada" { linger = true }
file "/home/ada/.config/systemd/user/sync.service" {
  content = "[Service]\nExecStart=` + command + `\n[Install]\nWantedBy=default.target\n"
  owner   = "ada"
}
service "sync" {
  user       = "ada"
  state      = "running"
  enabled    = true
  restart_on = ["file:/home/ada/.config/systemd/user/sync.service"]
}
`
	}
	runs := func(when, command string) {
		t.Helper()
		m.until(when+", ada runs "+command, func() bool { return strings.Contains(m.run("ps", "-u", "ada", "-o", "args=").stdout, command) })
	}
	m.declare(scroll("/bin/ls /nothing"))
	saysAll(t, m.golem(3, applySite...).stdout, "sync.service of ada: it failed", "its changes were undone")
	m.sameFiles("after a failed leaf", found)

	m.declare(scroll("/bin/sleep 1000"))
	saysAll(t, m.apply().stdout, "user:ada:linger enable the user's units run without a login", "service:sync.service:ada start", "start sync.service of ada")
	runs("after the first run", "sleep 1000")
	says(t, m.must("loginctl", "show-user", "ada"), "Linger=yes")
	says(t, m.apply().stdout, "No changes.")
	m.ofUser("ada", "stop sync")
	says(t, m.apply().stdout, "1 repaired") // the run before it was not remembered

	m.declare(scroll("/bin/sleep 2000"))
	says(t, m.apply().stdout, "restart sync.service of ada")
	runs("after a change", "sleep 2000")

	m.declare("file \"/srv/other\" { content = \"\" }\n" + failingCheck)
	m.golem(3, applySite...)
	runs("after a failed removal", "sleep 2000")

	m.reboot()
	m.must("systemctl", "start", "systemd-logind") // as any host but these lean ones does
	runs("after a reboot", "sleep 2000")

	uid, said := strings.TrimSpace(m.must("id", "-u", "ada")), m.destroy().stdout
	saysAll(t, said, "stop user@"+uid+".service with all units of ada", "user:ada remove")
	if strings.Contains(said, "in use") || strings.Contains(said, "left as it is") {
		t.Errorf("the plan does not see what goes:\n%s", said)
	}
	if m.exists("/home/ada") || m.exists("/var/lib/systemd/linger/ada") || m.run("id", "ada").code == 0 {
		t.Error("something of ada is left")
	}
}

func testAUsersUnitsFromBeforeComeBack(t *testing.T, m *machine) {
	m.sh(`useradd -m bob; cd /home/bob; mkdir -p .config/systemd/user; cd .config/systemd/user
unit() { printf '[Service]\nExecStart=/bin/sleep infinity\n[Install]\n%b\n' "$2" >$1.service; }
unit old WantedBy=default.target; unit new 'WantedBy=basic.target\nAlias=fresh.service\nAlso=helper.service'; unit helper WantedBy=default.target
cp old.service /etc/systemd/user/everybody.service; chown -R bob: /home/bob`)
	const services = `
service "old" {
  user   = "bob"
  ensure = "absent"
}
service "new" {
  user    = "bob"
  enabled = true
}
service "everybody" {
  user   = "bob"
  masked = true
}
`
	m.declare(services)
	says(t, m.golem(1, "plan", site).stderr, `Declare user "bob" { linger = true } before this glyph`)
	m.sh("systemd-run --quiet --wait loginctl enable-linger bob; systemctl start user@$(id -u bob)")
	m.ofUser("bob", "enable --now old")
	found := m.filesAndPackages()
	saysAll(t, m.golem(0, "adopt", "--print-only", "service", "old.service:bob").stdout, `user = "bob"`, `state = "running"`, "enabled = true")
	states := func(when, want string) {
		t.Helper()
		if got := strings.Join(strings.Fields(m.ofUser("bob", "is-enabled old new helper everybody")+" "+m.ofUser("bob", "is-active old")), " "); got != want {
			t.Errorf("%s, the units are %q, want %q", when, got, want)
		}
	}

	m.declare("user \"bob\" { linger = true }\n" + services + failingCheck)
	m.golem(3, applySite...)
	m.sameFiles("after a failed leaf", found)
	states("after a failed leaf", "enabled disabled disabled disabled active")

	m.declare("user \"bob\" { linger = true }\n" + services)
	m.apply()
	states("after the apply", "disabled enabled enabled masked inactive")
	says(t, m.plan(), "No changes.")
	m.destroy()
	m.sameFiles("after destroy", found)
	states("after destroy", "enabled disabled disabled disabled inactive") // nothing starts on the way out

	m.declare("service \"nothing\" {\n user = \"bob\"\n state = \"running\"\n}\n")
	says(t, m.golem(1, "plan", site).stderr, "The systemd of bob has no nothing.service")
}

// lingering creates a user whose systemd runs, with unit files by name.
func (m *machine) lingering(user string, units map[string]string) {
	m.t.Helper()
	m.must("useradd", "-m", user)
	for name, text := range units {
		m.write("/home/"+user+"/.config/systemd/user/"+name, text)
	}
	m.sh(fmt.Sprintf("chown -R %s: /home/%[1]s; systemd-run --quiet --wait loginctl enable-linger %[1]s; systemctl start user@$(id -u %[1]s)", user))
}

const sleeps = "[Service]\nExecStart=/bin/sleep infinity\n"

func testAUsersUnitStopsWithItsTriggersAndARollbackStartsThem(t *testing.T, m *machine) {
	m.lingering("cid", map[string]string{
		"web.service": sleeps, "web.socket": "[Socket]\nListenStream=%t/web\n", "web.timer": "[Timer]\nOnCalendar=yearly\n",
		"front.service": "[Unit]\nRequires=web.service\n" + sleeps, "job.service": "[Unit]\nWants=helper.service\n" + sleeps, "helper.service": sleeps,
		"loop.service": "[Service]\nExecStart=/bin/false\nRestart=always\nRestartSec=1h\n",
	})
	m.ofUser("cid", "start web.socket web.timer")
	m.ofUser("cid", "start front loop")
	m.until("the unit waits for its next start", func() bool { return m.ofUser("cid", "is-active loop") == "activating" })
	states := func(when, web, job string) {
		t.Helper()
		want := strings.Fields(strings.Repeat(web+" ", 4) + strings.Repeat(job+" ", 2))
		if got := strings.Fields(m.ofUser("cid", "is-active web web.socket web.timer front job helper")); !slices.Equal(got, want) {
			t.Errorf("%s, the units are %v, want %v", when, got, want)
		}
		if loop := m.ofUser("cid", "is-active loop"); (loop == "inactive") != (web == "inactive") {
			t.Errorf("%s, the unit that fails again and again is %s", when, loop)
		}
	}
	const first = "file \"/srv/first\" { content = \"\" }\n"
	const service = "service %q {\n user = \"cid\"\n state = %q\n}\n"
	second := first + fmt.Sprintf(service+service+service, "web", "stopped", "loop", "stopped", "job", "running")
	m.declare(first)
	m.apply()
	m.declare(second)
	saysAll(t, m.apply().stdout, "stop web.socket of cid it would start web.service again", "stop front.service of cid it needs web.service",
		"start helper.service of cid job.service pulls it in")
	states("after the apply", "inactive", "active")
	says(t, m.plan(), "No changes.")
	saysAll(t, m.golem(0, "rollback", "--auto-approve", "--to", "1", "--name", "web").stdout,
		"start web.timer of cid it was running in the revision", "stop helper.service of cid started with job.service")
	states("after the rollback", "active", "inactive")
	m.golem(0, "state", "check")

	m.declare(second + failingCheck)
	m.golem(3, applySite...)
	states("after a failed leaf", "active", "inactive")
	m.destroy()
}

func testAUsersSystemdReadsChangedFiles(t *testing.T, m *machine) {
	m.lingering("dan", nil)
	declare := func(service, calendar, more string) {
		m.declare(fmt.Sprintf(`
file "/home/dan/.config/systemd/user/backup.service" { content = "[Service]\nType=oneshot\n%s\n" }
file "/home/dan/.config/systemd/user/backup.timer" { content = "[Timer]\nOnCalendar=%s\n" }
service "backup.timer" {
  user  = "dan"
  state = "running"
}
%s`, service, calendar, more))
	}
	loaded := func() string {
		return m.ofUser("dan", "show -p ExecStart -p TimersCalendar backup.service backup.timer")
	}
	declare("ExecStart=/bin/echo one", "daily", "")
	m.apply()
	declare("ExecStart=/bin/echo two", "Mon 03:00", "")
	m.apply()
	saysAll(t, loaded(), "/bin/echo two", "OnCalendar=Mon")

	declare("ExecStrt=/bin/echo three", "Mon 03:00", "")
	says(t, m.golem(3, applySite...).stdout, "load backup.service of dan: systemd cannot read its file")
	says(t, loaded(), "/bin/echo two")
	declare("ExecStart=/bin/echo two", "dayly", "")
	says(t, m.golem(1, "plan", site).stderr, "Not a schedule")
	declare("ExecStart=/bin/echo two", "Mon 03:00", "service \"backup\" {\n user = \"dan\"\n state = \"running\"\n}\n")
	says(t, m.golem(1, "plan", site).stderr, "Unit cannot stay running")

	declare("ExecStart=/bin/echo two", "Mon 03:00", "")
	m.sh("systemctl stop user@$(id -u dan)")
	says(t, m.golem(1, "plan", site).stderr, "Run: systemctl start user@")
	m.destroy()
}

// testAUsersUnitSurvivesEveryKill kills golem at a system call that changes the host or waits for a program, in a soak at every sixth.
func testAUsersUnitSurvivesEveryKill(t *testing.T, m *machine) {
	m.must("useradd", "-m", "eve")
	m.write("/etc/systemd/user/nap.service", sleeps+"[Install]\nWantedBy=default.target\n")
	m.declare("user \"eve\" { linger = true }\nservice \"nap\" {\n user = \"eve\"\n state = \"running\"\n enabled = true\n}\n")
	state := func() string {
		return m.sh("cd /home/eve; find . /var/lib/systemd/linger -not -type f -o -name eve | sort; pgrep -cu eve -x sleep || true")
	}
	found := state()
	m.apply()
	applied := state()
	m.destroy()
	const calls = 24 // fewer than either run has
	first := 1
	if !steady.Soaking {
		first += drawn(t, calls, 1)[0]
	}
	for _, act := range drawn(t, len(walks), 1) {
		for n, killed := first, true; killed && !t.Failed(); n += 6 { // most calls only wait for an answer
			if walks[act] == "destroy" {
				m.apply()
			}
			left := n
			m.traceUntil([]string{walks[act], "--auto-approve", site}, func(call uint64) bool {
				if call == unix.SYS_WAITID || call == unix.SYS_FSYNC || call == unix.SYS_UNLINKAT {
					left--
				}
				return left <= 0
			})
			m.golem(0, "recover")
			if now := state(); now != found && now != applied {
				t.Errorf("%s, killed at call %d, is neither as before nor as after:\n%s", walks[act], n, now)
			}
			m.destroyed()
			if now := state(); now != found {
				t.Errorf("%s, killed at call %d, leaves after destroy:\n%s", walks[act], n, now)
			}
			killed = left <= 0 && steady.Soaking
		}
	}
}
