package users

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
)

// TestLinksAndLingerOfUsers has one host for the rules of the links of users' units, and of what goes with a linger.
func TestLinksAndLingerOfUsers(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	m.Write("/etc/golem/golem.hcl", machine.OneAttempt)
	m.Sh(samples.WithLogind)
	m.Rules(
		machine.Rule{Name: "DisablingAUsersUnitKeepsTheLinkToItsFile", Test: testDisablingAUsersUnitKeepsTheLinkToItsFile},
		machine.Rule{Name: "TheUndoOfAnEndedLingerStartsWhatRan", Test: testTheUndoOfAnEndedLingerStartsWhatRan},
		machine.Rule{Name: "ARestartBringsVariablesAndThePlanWarnsOfGroups", Test: testARestartBringsVariablesAndThePlanWarnsOfGroups},
		machine.Rule{Name: "AUserWhoLingersCanBeAbsent", Test: testAUserWhoLingersCanBeAbsent},
		machine.Rule{Name: "ThePlanSeesWhatCannotBeLinked", Test: testThePlanSeesWhatCannotBeLinked},
		machine.Rule{Name: "LinksNeedNoRunningSystemd", Test: testLinksNeedNoRunningSystemd},
		machine.Rule{Name: "ThePlanSeesThatADeclaredUnitLosesItsFile", Test: testThePlanSeesThatADeclaredUnitLosesItsFile},
		machine.Rule{Name: "ADeclaredUnitMustNotLoseItsLinger", Test: testADeclaredUnitMustNotLoseItsLinger},
		machine.Rule{Name: "ATimersStampDoesNotKeepItsUser", Test: testATimersStampDoesNotKeepItsUser},
	)
}

const installable = samples.Sleeps + "[Install]\nWantedBy=default.target\n"

// serviceOf declares a user's unit with some arguments.
func serviceOf(user, unit string, arguments ...string) string {
	return fmt.Sprintf("service %q {\n user = %q\n %s\n}\n", unit, user, strings.Join(arguments, "\n "))
}

// userAnswers wants the words that a user's systemd has for a question.
func userAnswers(m *machine.Machine, when, user, question, want string) {
	m.T.Helper()
	if got := strings.Join(strings.Fields(ofUser(m, user, question)), " "); got != want {
		m.T.Errorf("%s, %s says %q, want %q", when, question, got, want)
	}
}

func testDisablingAUsersUnitKeepsTheLinkToItsFile(_ *testing.T, m *machine.Machine) {
	m.Write("/srv/app/w.service", installable)
	lingering(m, "ada", nil)
	ofUser(m, "ada", "enable /srv/app/w.service")
	m.Declare(serviceOf("ada", "w", "enabled = false"))
	m.Apply()
	userAnswers(m, "after the apply", "ada", "is-enabled w", "linked")
	m.Destroy()
	userAnswers(m, "after destroy", "ada", "is-enabled w", "enabled")
}

func testTheUndoOfAnEndedLingerStartsWhatRan(t *testing.T, m *machine.Machine) {
	lingering(m, "bob", map[string]string{"ran.service": samples.Sleeps, "idle.service": installable})
	ofUser(m, "bob", "enable idle")
	ofUser(m, "bob", "start ran")
	const first, ends = "file \"/srv/first\" { content = \"\" }\n", "user \"bob\" { linger = false }\n"
	m.Declare(first)
	m.Apply()
	m.Declare(first + ends + machine.FailingCheck)
	harness.Says(t, m.ApplyFails(3), "stop ran.service of bob it runs only while bob lingers")
	userAnswers(m, "after a failed leaf", "bob", "is-active ran idle", "active inactive")
	m.Declare(first + ends)
	m.Apply()
	harness.Says(t, m.Golem(0, "rollback", "--auto-approve", "--to", "1", "--name", "web").Stdout, "start ran.service of bob")
	userAnswers(m, "after a rollback", "bob", "is-active ran", "active")
}

func testARestartBringsVariablesAndThePlanWarnsOfGroups(t *testing.T, m *machine.Machine) {
	lingering(m, "cid", map[string]string{"w.service": samples.Sleeps})
	ofUser(m, "cid", "start w")
	m.Declare("user \"cid\" { groups = [\"adm\"] }\nfile \"/home/cid/.config/environment.d/w.conf\" { content = \"COLOUR=blue\\n\" }\n" +
		serviceOf("cid", "w", `state = "running"`, `restart_on = ["user:cid", "file:/home/cid/.config/**"]`))
	a := m.Apply()
	harness.Says(t, a.Stdout+a.Stderr, "systemctl restart user@"+strings.TrimSpace(m.Must("id", "-u", "cid"))+".service")
	harness.Says(t, m.Must("runuser", "-u", "cid", "--", "cat", "/proc/"+ofUser(m, "cid", "show -P MainPID w")+"/environ"), "COLOUR=blue")
}

func testAUserWhoLingersCanBeAbsent(t *testing.T, m *machine.Machine) {
	lingering(m, "dan", map[string]string{"w.service": installable})
	ofUser(m, "dan", "enable --now w")
	for _, beside := range []string{"", "linger = false"} {
		m.Declare("user \"dan\" {\n ensure = \"absent\"\n " + beside + "\n}\n")
		harness.Says(t, m.Apply().Stdout, "stop w.service of dan")
		if m.Exists("/var/lib/systemd/linger/dan") || m.Run("id", "dan").Code == 0 {
			t.Errorf("with %q, dan or his linger is left", beside)
		}
		m.Settled()
		m.Destroy()
		userAnswers(m, "after destroy", "dan", "is-active w", "active")
	}
}

func testThePlanSeesWhatCannotBeLinked(t *testing.T, m *machine.Machine) {
	refused := func(scroll, why string) {
		t.Helper()
		m.Declare(scroll)
		harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, why)
	}
	m.Write("/etc/systemd/user/all.service", installable)
	refused("user \"svc\" {\n system = true\n linger = true\n}\n"+serviceOf("svc", "all", "enabled = true"), "User has no home")
	lingering(m, "eve", map[string]string{"w.service": installable})
	refused(serviceOf("eve", "w", "masked = true"), "Unit cannot be masked")

	m.Sh("cd /home/eve; mv .config/systemd dotfiles; ln -s ../dotfiles .config/systemd")
	refused(serviceOf("eve", "w", "enabled = true"), "Symbolic link in a home directory")
	m.Declare(serviceOf("eve", "w", `state = "running"`))
	m.Apply()
	userAnswers(m, "behind a link", "eve", "is-active w", "active")
}

func testATimersStampDoesNotKeepItsUser(t *testing.T, m *machine.Machine) {
	m.Write("/etc/systemd/user/up.service", samples.Sleeps)
	m.Write("/etc/systemd/user/up.timer", "[Timer]\nOnCalendar=yearly\nPersistent=true\n")
	m.Declare("user \"fay\" { linger = true }\n" + serviceOf("fay", "up.timer", `state = "running"`))
	m.Apply()
	m.Must("test", "-e", "/home/fay/.local/share/systemd/timers/stamp-up.timer")
	if said := m.Destroy().Stdout; m.Exists("/home/fay") || m.Run("id", "fay").Code == 0 {
		t.Errorf("something of fay is left:\n%s", said)
	}
}

func testLinksNeedNoRunningSystemd(t *testing.T, m *machine.Machine) {
	m.Write("/etc/systemd/user/off.service", installable)
	m.Write("/etc/systemd/user/on.service", installable+"Also=along.service\n")
	m.Write("/etc/systemd/user/along.service", installable)
	const offline = "runuser -u gus -- env SYSTEMD_OFFLINE=1 systemctl --user "
	m.Sh("useradd -m gus; " + offline + "enable off")
	found := filesAndPackages(m)
	m.Declare(serviceOf("gus", "on", "enabled = true") + serviceOf("gus", "off", `ensure = "absent"`) + "user \"hal\" {}\n" + serviceOf("hal", "off", "masked = true"))
	m.Apply()
	harness.Says(t, m.Sh(offline+"is-enabled on along off | xargs"), "enabled enabled disabled")
	m.Settled()
	m.Destroy()
	sameFiles(m, "after destroy", found)
}

func testThePlanSeesThatADeclaredUnitLosesItsFile(t *testing.T, m *machine.Machine) {
	lingering(m, "ida", nil)
	fileIn := func(dir string) string {
		return fmt.Sprintf("file \"%s/job@.service\" { content = %q }\n", dir, installable)
	}
	unit := serviceOf("ida", "job@a", `state = "running"`)
	m.Declare(fileIn("/home/ida/.config/systemd/user") + unit)
	m.Apply()
	m.Declare(unit)
	harness.SaysAll(t, m.Golem(1, "plan", machine.Site).Stderr, "Unit is removed in this run", "removes /home/ida/.config/systemd/user/job@.service")
	m.Declare(fileIn("/etc/systemd/user") + unit)
	harness.Says(t, m.Plan(), "1 to create, 1 to remove")
}

func testADeclaredUnitMustNotLoseItsLinger(t *testing.T, m *machine.Machine) {
	const ends, harm = "user \"jon\" { linger = false }\n", "golem cannot keep service:w.service:jon running"
	lingering(m, "jon", map[string]string{"w.service": installable})
	ofUser(m, "jon", "start w")
	m.Declare(ends + serviceOf("jon", "w", `state = "running"`))
	said := m.ApplyFails(1)
	harness.Says(t, said, harm)
	m.Declare("user \"jon\" {\n" + harness.Cures(t, said)[0] + "\n}\n" + serviceOf("jon", "w", `state = "running"`))
	m.Plan()
	m.Declare(ends + serviceOf("jon", "w", "enabled = true"))
	if said := m.Plan(); strings.Contains(said, "cannot keep") {
		t.Errorf("it warns of a unit that is only enabled:\n%s", said)
	}
}
