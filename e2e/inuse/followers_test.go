package inuse

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// unitsAlone turns the look at the whole host off, so that only the kind service can notice a failure and repair it.
const unitsAlone = `
policy {
  on_worse      = "ignore"
  ignore_checks = ["config:*"]
  stays_up      = "300ms"
  retry { max_attempts = 2 }
}
`

// clusterOf returns the version, the unit and the configuration directory of the host's PostgreSQL cluster.
func clusterOf(m *machine.Machine) (version, unit, dir string) {
	version = strings.TrimSpace(m.Must("ls", "/etc/postgresql"))
	return version, "postgresql@" + version + "-main.service", "/etc/postgresql/" + version + "/main"
}

// declareBuffers declares PostgreSQL with a value of shared_buffers. With "1G" it does not start.
func declareBuffers(m *machine.Machine, size, more string) {
	_, _, dir := clusterOf(m)
	m.Declare(unitsAlone + fmt.Sprintf(`
file "%s/conf.d/buffers.conf" { content = "shared_buffers = %s\n" }
service "postgresql" {
  state      = "running"
  restart_on = ["file:/etc/postgresql/**"]
}
`, dir, size) + more)
}

// failsCleanly applies a scroll whose leaf fails, and whose undo does not. It returns the output.
func failsCleanly(t *testing.T, m *machine.Machine, says ...string) string {
	t.Helper()
	said := m.ApplyFails(3)
	harness.SaysAll(t, said, says...)
	if strings.Contains(said, "after undoing it") {
		t.Errorf("the undo is reported as failed:\n%s", said)
	}
	return said
}

func TestUnitsThatFollowADeclaredUnitAreWatchedWithIt(t *testing.T) {
	t.Parallel()
	m := machine.BootInUse(t)
	for _, unit := range []string{"postgresql", "postgresql@"} { // on a fast machine, the rules would use up their start limits
		m.Write("/etc/systemd/system/"+unit+".service.d/limit.conf", "[Unit]\nStartLimitIntervalSec=0\n")
	}
	m.Must("systemctl", "daemon-reload")
	m.Rules(
		machine.Rule{Name: "AClusterThatFailsAtARestartFailsTheLeafAndComesBack", Test: clusterFailsAtRestart},
		machine.Rule{Name: "ARollbackDoesNotRestartAServerWhoseRestartWasRefused", Test: refusedRestart},
		machine.Rule{Name: "ACorrectedScrollMendsAFailedClusterBeforeItsUsers", Test: correctedScrollMendsCluster},
		machine.Rule{Name: "AStoppedClusterIsDriftUnlessItIsManual", Test: stoppedClusterIsDrift},
		machine.Rule{Name: "AStoppedClusterIsStartedBeforeItsDatabases", Test: stoppedClusterWithDatabase},
		machine.Rule{Name: "AClusterRunsAfterEachWayBack", Test: clusterAfterWaysBack},
		machine.Rule{Name: "AFailedReloadOfPostfixFailsTheLeaf", Test: postfixReloadFails},
		machine.Rule{Name: "AFollowerThatIsSkippedOrEndsWellIsNoDrift", Test: idleFollowers},
		machine.Rule{Name: "ARollbackRestartsNoUnitWhosePackageItRemoved", Test: rollbackOfAPackage},
		machine.Rule{Name: "AUnitThatStaysDownIsNotToldAsRestored", Test: unitStaysDown},
		machine.Rule{Name: "ASensitiveProcessShowsItsLogMaskedOrTheCommand", Test: sensitiveLog},
	)
	m.Works("at the end")
}

func clusterFailsAtRestart(t *testing.T, m *machine.Machine) {
	_, unit, _ := clusterOf(m)
	declareBuffers(m, "1G", "")
	failsCleanly(t, m, `invalid value for parameter "shared_buffers": "1G" service:postgresql.service: restart `+unit+": it failed")
	m.Is(unit + " active")
}

func refusedRestart(t *testing.T, m *machine.Machine) {
	_, unit, _ := clusterOf(m)
	pid := m.PID(unit)
	declareBuffers(m, "1G", "")
	m.Sh("sed -i '/ignore/d' " + machine.Site + "/*.hcl")
	failsCleanly(t, m, "config:postgresql fails")
	m.Declare(`service "postgresql" { restart_on = ["file:/etc/postgresql/**"] }`)
	m.Apply() // no restart is pending either
	if m.PID(unit) != pid {
		t.Error("the server was restarted")
	}
}

func correctedScrollMendsCluster(t *testing.T, m *machine.Machine) {
	_, unit, dir := clusterOf(m)
	declareBuffers(m, "16MB", "")
	m.Apply()
	m.Sh("echo 'shared_buffers = 1G' >" + dir + "/conf.d/buffers.conf; systemctl restart postgresql")
	m.Is(unit+" failed", "postgresql.service active")
	declareBuffers(m, "2G", "")
	failsCleanly(t, m, "half done", `"2G"`, "it was down before this run")
	declareBuffers(m, "20MB", `database_user "reports" {}`)
	harness.SaysAll(t, m.Apply().Stdout, unit+" is failed, but should run")
	m.Is(unit + " active")
	m.Settled()
}

func stoppedClusterIsDrift(t *testing.T, m *machine.Machine) {
	version, unit, dir := clusterOf(m)
	m.Declare(unitsAlone + `service "postgresql" { state = "running" }`)
	m.Until("golem remembers that there is nothing to do", func() bool {
		m.Apply()
		return m.Run("sh", "-c", "ls /var/lib/golem/*.unchanged/*").Code == 0
	})
	m.Apply()
	m.Must("pg_ctlcluster", version, "main", "stop")
	harness.SaysAll(t, m.Apply().Stdout, unit+" is inactive, but should run")
	m.Is(unit + " active")

	auto := m.Read(dir + "/start.conf")
	m.Write(dir+"/start.conf", "manual\n") // and nobody runs daemon-reload
	m.Must("pg_ctlcluster", version, "main", "stop")
	m.Must("golem", "apply", "--auto-approve", machine.Site)
	m.Is(unit + " inactive")
	m.Settled()
	m.Write(dir+"/start.conf", auto)
	m.Must("systemctl", "daemon-reload")
	m.Apply()
	m.Is(unit + " active")
}

func stoppedClusterWithDatabase(t *testing.T, m *machine.Machine) {
	version, unit, _ := clusterOf(m)
	m.Declare(unitsAlone + `
scroll "db" {
  source = "./modules/postgresql"
  name   = "blog"
}`)
	m.AddModules("postgresql")
	m.Apply()
	m.Must("pg_ctlcluster", version, "main", "stop")
	harness.SaysAll(t, m.Apply().Stdout, unit+" is inactive, but should run")
	m.Settled()
}

func clusterAfterWaysBack(t *testing.T, m *machine.Machine) {
	_, unit, _ := clusterOf(m)
	isBack := func(after string) {
		t.Helper()
		if got := m.Sh("cd /; runuser -u postgres -- psql -XAtc 'SHOW shared_buffers'"); strings.TrimSpace(got) != "16MB" {
			t.Errorf("after %s, the server runs with %s", after, got)
		}
	}
	declareBuffers(m, "16MB", "")
	m.Apply()
	declareBuffers(m, "20MB", "")
	m.Apply()
	m.Must("systemctl", "stop", unit)
	m.Golem(0, "rollback", "--auto-approve")
	isBack("a rollback")

	m.Apply("--confirm-within", "1h")
	m.Must("systemctl", "kill", "--signal=KILL", unit)
	m.Until("the cluster has failed", func() bool { return m.Active(unit) == "failed" })
	m.Golem(0, "recover", "--unconfirmed")
	isBack("an unconfirmed run")

	declareBuffers(m, "1G", "")
	m.Sh(`sed -i 's/retry {.*/retry {\nbase_delay = "20s"\nmax_delay = "20s"\n}/' ` + machine.Site + "/*.hcl")
	run := m.Start("golem", "apply", "--auto-approve", machine.Site)
	m.Until("the cluster has failed", func() bool { return m.Active(unit) == "failed" })
	m.Signal(run, syscall.SIGKILL)
	m.Golem(0, "recover")
	isBack("a kill")
}

func postfixReloadFails(t *testing.T, m *machine.Machine) {
	const service = "service \"postfix\" {\n  state = \"running\"\n  reload_on = [\"file:/etc/postfix/*\"]\n}\n"
	unit := "postfix@-.service"
	if m.Active(unit) != "active" { // since Debian 13 the main instance is postfix.service itself
		unit = "postfix.service"
	}
	m.Write(machine.Site+"/main.cf", m.Read("/etc/postfix/main.cf")+"no equals sign\n")
	m.Declare(unitsAlone + `file "/etc/postfix/main.cf" { source = "main.cf" }` + "\n" + service)
	failsCleanly(t, m, "missing '=' after attribute name", "reload "+unit+": it failed")
	m.Works("after the rollback")
	m.Declare(unitsAlone + service)
	m.Apply()
	m.Must("systemctl", "stop", unit)
	harness.SaysAll(t, m.Apply().Stdout, "is inactive, but should run")
	m.Is(unit + " active")
}

func idleFollowers(t *testing.T, m *machine.Machine) {
	const part = "[Unit]\nPartOf=head.service\nAfter=head.service\n"
	m.Unit("skipped.service", part+"ConditionPathExists=/nowhere\n"+machine.Sleeper)
	m.Unit("ends.service", part+"[Service]\nExecStart=/bin/true\n")
	m.Unit("polite.service", part+"[Service]\nExecStartPre=/bin/sleep 0.5\nExecStart=/bin/sh -c 'trap \"exit 0\" TERM; sleep infinity & wait'\n")
	m.Unit("head.service", "[Unit]\nWants=skipped.service ends.service polite.service\n"+machine.Sleeper)
	m.Declare(unitsAlone + `service "head" { state = "running" }`)
	m.Apply()
	m.Is("polite.service active")
	m.Must("systemctl", "daemon-reload")
	m.Settled()
	harness.SaysAll(t, m.Plan("--destroy"), "stop polite.service")
	m.Must("systemctl", "stop", "polite.service")
	harness.SaysAll(t, m.Plan(), "polite.service is inactive, but should run")
}

func rollbackOfAPackage(t *testing.T, m *machine.Machine) {
	m.Repo(machine.UnitPackage("daemon"))
	m.Declare(unitsAlone + `
apt "daemon" {}
file "/etc/daemon.conf" { content = "1" }
service "daemon" {
  state      = "running"
  restart_on = ["file:/etc/daemon.conf"]
}
` + machine.FailingCheck)
	failsCleanly(t, m, "its changes were undone")
	m.Has("daemon-")
}

func unitStaysDown(t *testing.T, m *machine.Machine) {
	const app = `
process "app" {
  command  = ["/bin/sleep", "%dd"]
  settings = { ExecStartPre = "/usr/bin/test ! -e /run/new-password" }
}`
	m.Declare(unitsAlone + fmt.Sprintf(app, 1))
	m.Apply()
	m.Write("/run/new-password", "")
	m.Declare(unitsAlone + fmt.Sprintf(app, 2))
	failsCleanly(t, m, "app.service restart failed; it is not running now")
	m.Must("rm", "/run/new-password")
	m.Apply()
}

func sensitiveLog(t *testing.T, m *machine.Machine) {
	for _, c := range []struct{ secret, says string }{
		{"first phrase", "read it with: journalctl -e -u leaky.service"},
		{"Zq81xw0Pl4nT", "leaky.service: error: no login with (sensitive value)"},
	} {
		m.Declare(unitsAlone + fmt.Sprintf(`
process "leaky" {
  command  = ["/bin/sleep", "infinity"]
  settings = { ExecStartPre = "/bin/sh -c 'echo error: no login with $URL; sleep 0.3; false'" }
  env      = { URL = "postgresql://shop:${sensitive(%q)}@127.0.0.1/shop" }
}`, c.secret))
		said := failsCleanly(t, m, c.says)
		harness.Hides(t, c.secret, said)
		harness.Hides(t, "first phrase", said) // the log still has it
	}
}
