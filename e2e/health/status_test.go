package health

import (
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestStatusOfALiveHost(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "AFailedScheduledProcessIsAFailedUnitOfItsScroll", Test: testFailedJob},
		machine.Rule{Name: "AFailedScheduledProcessReachesOnFailureOnce", Test: testFailedJobIsTold},
		machine.Rule{Name: "AptIsAskedOnlyIfItsAnswerMayHaveChanged", Test: testWaitingUpgrades},
		machine.Rule{Name: "APauseStopsUpgradesAndTriesButNoAutomaticRollback", Test: testPausedHost},
		machine.Rule{Name: "TheManualsCollectorWritesTheMetricsOfItsAlerts", Test: testCollector},
		machine.Rule{Name: "WithNothingSetAnEditAndALostSiteFailTheStatusAndAPauseKeepsTheEdit", Test: testStatusOfTheReadmesSite},
		machine.Rule{Name: "WithoutGitOnlyFFOnlyIsRefused", Test: testWithoutGit},
	)
}

func testFailedJob(t *testing.T, m *machine.Machine) {
	declare(m, "process \"backup\" {\n  command = [\"/usr/bin/test\", \"-e\", \"/run/disk\"]\n  schedule = \"yearly\"\n}")
	m.Apply()
	m.Unit("other.service", service("Type=oneshot", "ExecStart=/bin/false"))
	m.Run("systemctl", "start", "other")
	harness.Says(t, m.Golem(0, "status").Stdout, "host unit other.service: it failed")
	m.Run("systemctl", "start", "backup")
	said := m.Golem(3, "status").Stdout
	harness.Says(t, said, ": backup.service: it failed")
	harness.Says(t, said, "→ journalctl -e -u backup.service")
	m.Sh("touch /run/disk; systemctl start backup; systemctl reset-failed other")
	lacks(t, m.Golem(0, "status").Stdout, ".service")
}

func testFailedJobIsTold(t *testing.T, m *machine.Machine) {
	m.Write("/etc/golem/golem.hcl", `on_failure = ["sh", "-c", "tee /run/told.json | golem report - >>/run/told; true"]`)
	defer m.Sh("rm -f /etc/golem/golem.hcl /run/told*; systemctl reset-failed")
	declare(m, "process \"job\" {\n  command = [\"/bin/false\"]\n  schedule = \"yearly\"\n}")
	m.Run("systemd-run", "--wait", "--unit=foreign", "false")
	m.Apply()
	m.Apply()
	if m.Exists("/run/told") {
		t.Fatalf("on_failure ran for a sound scroll: %s", m.Read("/run/told"))
	}
	m.Run("systemctl", "start", "job")
	m.Apply()
	harness.NewValidator().Fits(t, "report.schema.json", m.Read("/run/told.json"))
	told := m.Read("/run/told")
	harness.SaysAll(t, told, "unit failed", "job.service: it failed", "journalctl -e -u job.service")
	if strings.Count(told, "journalctl") != 1 {
		t.Errorf("the message names the log more than once:\n%s", told)
	}
	m.Apply()
	m.Holds("/run/told", told)
}

func testWaitingUpgrades(t *testing.T, m *machine.Machine) {
	declare(m, file("/etc/note", "upgrades"))
	m.Apply()
	m.Repo(installToy(m, "toy", map[string]string{"/usr/bin/toy": runs}))
	const waits = "1 upgrade waits, 0 for security"
	harness.Says(t, m.Golem(0, "status").Stdout, waits)
	m.Sh("ln -s /bin/false /usr/local/bin/apt-cache; touch /run/reboot-required")
	said := m.Golem(0, "status", "--json").Stdout
	harness.NewValidator().Fits(t, "status.schema.json", said)
	harness.Says(t, said, waits)
	harness.Says(t, said, "golem upgrade --reboot")
	m.Must("apt-mark", "hold", "toy")
	harness.Says(t, m.Golem(0, "status").Stdout, "waiting upgrades are not known")
	m.Sh("rm /usr/local/bin/apt-cache /run/reboot-required")
	harness.Says(t, m.Golem(0, "status", "--prometheus").Stdout, "golem_upgrades_waiting 0")
}

func testPausedHost(t *testing.T, m *machine.Machine) {
	m.Write("/etc/golem/golem.hcl", `on_failure = ["touch", "/root/told"]`)
	declare(m, file("/etc/unconfirmed", "x"))
	golem(m, 0, "apply", "--confirm-within", "1h", machine.Site)
	forgot := m.Run("runuser", "-u", "nobody", "--", "golem", "pause", "without sudo")
	harness.Says(t, forgot.Stderr, "pause: you have no journal, but root has one")
	m.Golem(0, "pause", "night")
	golem(m, 4, "upgrade")
	m.Golem(4, "try", "--auto-approve", "--live", "--", "touch", "/root/tried")
	harness.Says(t, m.Golem(0, "status").Stdout, "confirm, paused")
	m.Golem(0, "recover", "--unconfirmed")
	m.Sh("test ! -e /root/told -a ! -e /root/tried -a ! -e /etc/unconfirmed")
	harness.Says(t, m.Golem(3, "status").Stdout, "the last run failed")
	m.Sh("rm /etc/golem/golem.hcl; golem resume")
}

func testCollector(t *testing.T, m *machine.Machine) {
	const dir = "/var/lib/prometheus/node-exporter"
	page := harness.ReadPage(t, "../../docs/status.md")
	m.Must("mkdir", "-p", dir)
	declare(m, harness.Snippet(t, page, "collector"))
	m.Apply()
	m.Sh("golem pause 'for its metric'; systemctl start golem-metrics")
	metrics := m.Must("runuser", "-u", "nobody", "cat", dir+"/golem.prom")
	harness.Says(t, metrics, "golem_ok 1")
	for _, name := range regexp.MustCompile(`golem_\w+`).FindAllString(harness.Snippet(t, page, "alerts"), -1) {
		harness.Says(t, metrics, "# TYPE "+name+" gauge")
	}
	m.Sh(harness.Snippet(t, page, "pause"))
}

func testStatusOfTheReadmesSite(t *testing.T, m *machine.Machine) {
	m.Write(machine.Site+"/main.hcl", harness.Snippet(t, harness.ReadPage(t, "../../README.md"), "scroll"))
	m.Apply()
	m.Golem(0, "status")

	pause, _, _ := strings.Cut(harness.Snippet(t, harness.ReadPage(t, "../../docs/status.md"), "pause"), "\n")
	m.Sh(pause + "; echo hotfix >/srv/www/index.html")
	harness.SaysAll(t, m.Golem(3, "status").Stdout, "drift, paused", "file:/srv/www/index.html")
	golem(m, 4, "apply", machine.Site)
	harness.Says(t, m.Page(8080), "hotfix")
	m.Golem(0, "resume")
	m.Apply()
	harness.Says(t, m.Page(8080), "Hello from")
	m.Golem(0, "status")

	// The scroll does not declare this file, so only the check can notice it.
	m.Write("/etc/nginx/conf.d/by-hand.conf", "deny all;\n")
	defer m.Must("rm", "/etc/nginx/conf.d/by-hand.conf")
	m.Must("systemctl", "restart", "nginx")
	harness.SaysAll(t, m.Golem(3, "status").Stdout, "http://127.0.0.1:8080/", "403")
	harness.Says(t, m.Golem(0, "status", "--prometheus").Stdout, "golem_ok 0")
}

func testWithoutGit(t *testing.T, m *machine.Machine) {
	declare(m, file("/etc/note", "no git"))
	m.Sh("mkdir " + machine.Site + "/.git; rm -f /usr/bin/git")
	harness.Says(t, golem(m, 1, "apply", "--ff-only", machine.Site), "git is not installed")
	lacks(t, golem(m, 0, "apply", machine.Site), "Warnings")
}
