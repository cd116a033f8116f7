package users

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

// TestUnitsOfUsers has one host for the rules of linger, and of services with a user.
func TestUnitsOfUsers(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	m.Write("/etc/golem/golem.hcl", machine.OneAttempt)
	m.Declare("user \"daemon\" { linger = true }\n")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, `Declare apt "libpam-systemd" {} before this user`)
	m.Sh(samples.WithLogind)
	m.Rules(
		machine.Rule{Name: "AUsersUnitsFromBeforeComeBack", Test: testAUsersUnitsFromBeforeComeBack},
		machine.Rule{Name: "AUsersUnitStopsWithItsTriggersAndARollbackStartsThem", Test: testAUsersUnitStopsWithItsTriggersAndARollbackStartsThem},
		machine.Rule{Name: "AUsersSystemdReadsChangedFiles", Test: testAUsersSystemdReadsChangedFiles},
		machine.Rule{Name: "AUsersSocketRestartsWithItsService", Test: testAUsersSocketRestartsWithItsService},
		machine.Rule{Name: "AnUndoThatTheUsersSystemdIgnoresIsNotCalledComplete", Test: testAnUndoThatTheUsersSystemdIgnoresIsNotCalledComplete},
		machine.Rule{Name: "AUsersUnitSurvivesEveryKill", Test: testAUsersUnitSurvivesEveryKill},
		machine.Rule{Name: "AUsersServiceStopsForACheckpointAndItsRollback", Test: testAUsersServiceStopsForACheckpointAndItsRollback},
		machine.Rule{Name: "ANewUsersServiceRunsWithoutALogin", Test: testANewUsersServiceRunsWithoutALogin}, // last, since it reboots
	)
}

// ofUser asks a user's systemd.
func ofUser(m *machine.Machine, user, question string) string {
	return strings.TrimSpace(m.Run("sh", "-c", fmt.Sprintf("runuser -u %s -- env XDG_RUNTIME_DIR=/run/user/$(id -u %[1]s) systemctl --user %s", user, question)).Stdout)
}

// filesAndPackages is the fingerprint without units, since logind loads and drops some by itself.
func filesAndPackages(m *machine.Machine) []string { return append(m.Paths(), m.Packages()...) }

func sameFiles(m *machine.Machine, when string, want []string) {
	m.T.Helper()
	if diff := harness.Difference(want, filesAndPackages(m)); diff != "" {
		m.T.Errorf("%s, the files are not as they were:\n%s", when, diff)
	}
}

func testANewUsersServiceRunsWithoutALogin(t *testing.T, m *machine.Machine) {
	found := filesAndPackages(m)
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
		m.Until(when+", ada runs "+command, func() bool { return strings.Contains(m.Run("ps", "-u", "ada", "-o", "args=").Stdout, command) })
	}
	m.Declare(scroll("/bin/ls /nothing"))
	harness.SaysAll(t, m.Golem(3, machine.ApplySite...).Stdout, "sync.service of ada: it failed", "its changes were undone")
	sameFiles(m, "after a failed leaf", found)

	m.Declare(scroll("/bin/sleep 1000"))
	harness.SaysAll(t, m.Apply().Stdout, "user:ada:linger enable the user's units run without a login", "service:sync.service:ada start", "start sync.service of ada")
	runs("after the first run", "sleep 1000")
	harness.Says(t, m.Must("loginctl", "show-user", "ada"), "Linger=yes")
	harness.Says(t, m.Apply().Stdout, "No changes.")
	ofUser(m, "ada", "stop sync")
	harness.Says(t, m.Apply().Stdout, "1 repaired") // the run before it was not remembered

	m.Declare(scroll("/bin/sleep 2000"))
	harness.Says(t, m.Apply().Stdout, "restart sync.service of ada")
	runs("after a change", "sleep 2000")

	m.Declare("file \"/srv/other\" { content = \"\" }\n" + machine.FailingCheck)
	m.Golem(3, machine.ApplySite...)
	runs("after a failed removal", "sleep 2000")

	m.Reboot()
	m.Must("systemctl", "start", "systemd-logind") // as any host but these lean ones does
	runs("after a reboot", "sleep 2000")

	uid, said := strings.TrimSpace(m.Must("id", "-u", "ada")), m.Destroy().Stdout
	harness.SaysAll(t, said, "stop user@"+uid+".service with all units of ada", "user:ada remove")
	if strings.Contains(said, "in use") || strings.Contains(said, "left as it is") {
		t.Errorf("the plan does not see what goes:\n%s", said)
	}
	if m.Exists("/home/ada") || m.Exists("/var/lib/systemd/linger/ada") || m.Run("id", "ada").Code == 0 {
		t.Error("something of ada is left")
	}
}

func testAUsersUnitsFromBeforeComeBack(t *testing.T, m *machine.Machine) {
	m.Sh(`useradd -m bob; cd /home/bob; mkdir -p .config/systemd/user; cd .config/systemd/user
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
	m.Declare(serviceOf("bob", "old", `state = "running"`))
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, `Declare user "bob" { linger = true } before this glyph`)
	m.Sh("systemd-run --quiet --wait loginctl enable-linger bob; systemctl start user@$(id -u bob)")
	ofUser(m, "bob", "enable --now old")
	found := filesAndPackages(m)
	harness.SaysAll(t, m.Golem(0, "adopt", "--print-only", "service", "old.service:bob").Stdout, `user = "bob"`, `state = "running"`, "enabled = true")
	states := func(when, want string) {
		t.Helper()
		if got := strings.Join(strings.Fields(ofUser(m, "bob", "is-enabled old new helper everybody")+" "+ofUser(m, "bob", "is-active old")), " "); got != want {
			t.Errorf("%s, the units are %q, want %q", when, got, want)
		}
	}

	m.Declare("user \"bob\" { linger = true }\n" + services + machine.FailingCheck)
	m.Golem(3, machine.ApplySite...)
	sameFiles(m, "after a failed leaf", found)
	states("after a failed leaf", "enabled disabled disabled disabled active")

	m.Declare("user \"bob\" { linger = true }\n" + services)
	m.Apply()
	states("after the apply", "disabled enabled enabled masked inactive")
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	sameFiles(m, "after destroy", found)
	states("after destroy", "enabled disabled disabled disabled inactive") // nothing starts on the way out

	m.Declare("service \"nothing\" {\n user = \"bob\"\n state = \"running\"\n}\n")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "The systemd of bob has no nothing.service")
}

// lingering creates a user whose systemd runs, with unit files by name.
func lingering(m *machine.Machine, user string, units map[string]string) {
	m.T.Helper()
	m.Must("useradd", "-m", user)
	for name, text := range units {
		m.Write("/home/"+user+"/.config/systemd/user/"+name, text)
	}
	m.Sh(fmt.Sprintf("chown -R %s: /home/%[1]s; systemd-run --quiet --wait loginctl enable-linger %[1]s; systemctl start user@$(id -u %[1]s)", user))
}

func testAUsersUnitStopsWithItsTriggersAndARollbackStartsThem(t *testing.T, m *machine.Machine) {
	lingering(m, "cid", map[string]string{
		"web.service": samples.Sleeps, "web.socket": "[Socket]\nListenStream=%t/web\n", "web.timer": "[Timer]\nOnCalendar=yearly\n",
		"front.service": "[Unit]\nRequires=web.service\n" + samples.Sleeps, "job.service": "[Unit]\nWants=helper.service\n" + samples.Sleeps, "helper.service": samples.Sleeps,
		"loop.service": "[Service]\nExecStart=/bin/false\nRestart=always\nRestartSec=1h\n",
	})
	ofUser(m, "cid", "start web.socket web.timer")
	ofUser(m, "cid", "start front loop")
	m.Until("the unit waits for its next start", func() bool { return ofUser(m, "cid", "is-active loop") == "activating" })
	states := func(when, web, job string) {
		t.Helper()
		want := strings.Fields(strings.Repeat(web+" ", 4) + strings.Repeat(job+" ", 2))
		if got := strings.Fields(ofUser(m, "cid", "is-active web web.socket web.timer front job helper")); !slices.Equal(got, want) {
			t.Errorf("%s, the units are %v, want %v", when, got, want)
		}
		if loop := ofUser(m, "cid", "is-active loop"); (loop == "inactive") != (web == "inactive") {
			t.Errorf("%s, the unit that fails again and again is %s", when, loop)
		}
	}
	const first = "file \"/srv/first\" { content = \"\" }\n"
	const service = "service %q {\n user = \"cid\"\n state = %q\n}\n"
	second := first + fmt.Sprintf(service+service+service, "web", "stopped", "loop", "stopped", "job", "running")
	m.Declare(first)
	m.Apply()
	m.Declare(second)
	harness.SaysAll(t, m.Apply().Stdout, "stop web.socket of cid it would start web.service again", "stop front.service of cid it needs web.service",
		"start helper.service of cid job.service pulls it in")
	states("after the apply", "inactive", "active")
	harness.Says(t, m.Plan(), "No changes.")
	harness.SaysAll(t, m.Golem(0, "rollback", "--auto-approve", "--to", "1", "--name", "web").Stdout,
		"start web.timer of cid it was running in the revision", "stop helper.service of cid started with job.service")
	states("after the rollback", "active", "inactive")
	m.Golem(0, "state", "check")

	m.Declare(second + machine.FailingCheck)
	m.Golem(3, machine.ApplySite...)
	states("after a failed leaf", "active", "inactive")
	m.Destroy()
}

func testAUsersSystemdReadsChangedFiles(t *testing.T, m *machine.Machine) {
	lingering(m, "dan", nil)
	declare := func(service, calendar, more string) {
		m.Declare(fmt.Sprintf(`
file "/home/dan/.config/systemd/user/backup.service" { content = "[Service]\nType=oneshot\n%s\n" }
file "/home/dan/.config/systemd/user/backup.timer" { content = "[Timer]\nOnCalendar=%s\n" }
service "backup.timer" {
  user  = "dan"
  state = "running"
}
%s`, service, calendar, more))
	}
	loaded := func() string {
		return ofUser(m, "dan", "show -p ExecStart -p TimersCalendar backup.service backup.timer")
	}
	declare("ExecStart=/bin/echo one", "daily", "")
	m.Apply()
	declare("ExecStart=/bin/echo two", "Mon 03:00", "")
	m.Apply()
	harness.SaysAll(t, loaded(), "/bin/echo two", "OnCalendar=Mon")

	declare("ExecStrt=/bin/echo three", "Mon 03:00", "")
	harness.Says(t, m.Golem(3, machine.ApplySite...).Stdout, "load backup.service of dan: systemd cannot read its file")
	harness.Says(t, loaded(), "/bin/echo two")
	declare("ExecStart=/bin/echo two", "dayly", "")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "Not a schedule")
	declare("ExecStart=/bin/echo two", "Mon 03:00", "service \"backup\" {\n user = \"dan\"\n state = \"running\"\n}\n")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "Unit cannot stay running")

	declare("ExecStart=/bin/echo two", "Mon 03:00", "")
	m.Sh("systemctl stop user@$(id -u dan)")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "Run: systemctl start user@")
	m.Destroy()
}

// testAUsersUnitSurvivesEveryKill kills golem at a system call that changes the host or waits for a program, in a soak at every sixth.
func testAUsersUnitSurvivesEveryKill(t *testing.T, m *machine.Machine) {
	m.Must("useradd", "-m", "eve")
	m.Write("/etc/systemd/user/nap.service", samples.Sleeps+"[Install]\nWantedBy=default.target\n")
	m.Declare("user \"eve\" { linger = true }\nservice \"nap\" {\n user = \"eve\"\n state = \"running\"\n enabled = true\n}\n")
	state := func() string {
		return m.Sh("cd /home/eve; find . /var/lib/systemd/linger -not -type f -o -name eve | sort; pgrep -cu eve -x sleep || true")
	}
	found := state()
	m.Apply()
	applied := state()
	m.Destroy()
	const calls = 24 // fewer than either run has
	first := 1
	if !steady.Soak.Runs() {
		first += steady.Some(t, calls, 1)[0]
	}
	for _, act := range steady.Outer(t, len(machine.Walks), 1) {
		for n, killed := first, true; killed && !t.Failed(); n += 6 { // most calls only wait for an answer
			if steady.Soak.Runs() && !steady.InShard(t, act+n/6) {
				continue
			}
			if machine.Walks[act] == "destroy" {
				m.Apply()
			}
			left := n
			m.TraceUntil([]string{machine.Walks[act], "--auto-approve", machine.Site}, func(call uint64) bool {
				if call == unix.SYS_WAITID || call == unix.SYS_FSYNC || call == unix.SYS_UNLINKAT {
					left--
				}
				return left <= 0
			})
			m.Golem(0, "recover")
			if now := state(); now != found && now != applied {
				t.Errorf("%s, killed at call %d, is neither as before nor as after:\n%s", machine.Walks[act], n, now)
			}
			m.Destroyed()
			if now := state(); now != found {
				t.Errorf("%s, killed at call %d, leaves after destroy:\n%s", machine.Walks[act], n, now)
			}
			killed = left <= 0 && steady.Soak.Runs()
		}
	}
}
