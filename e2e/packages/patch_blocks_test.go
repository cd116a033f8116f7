package packages

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func TestPatchingGoesOnAroundOneBadPackage(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write(hostSettings, briefWatch)
	m.Rules(
		machine.Rule{Name: "AServiceGoesDownOnceForEachBadVersion", Test: testWeeksWithABadPackage},
		machine.Rule{Name: "AFailedScriptBlocksItsPackageAndWhatNeedsIt", Test: testBlockedByScript},
		machine.Rule{Name: "ARollbackBlocksItsWholeSetAndNoNewerVersion", Test: testBlockedByRollback},
		machine.Rule{Name: "AHookThatRefusesBlocksNothing", Test: testRefusingHook},
		machine.Rule{Name: "AHalfConfiguredPackageStopsNoUpgrade", Test: testHalfConfigured},
		machine.Rule{Name: "OnlyASecondTimeoutBlocksAndOnlyUntilTheSettingChanges", Test: testBlockedByTimeout},
	)
}

func testWeeksWithABadPackage(t *testing.T, m *machine.Machine) {
	m.Repo(worker("1", worksOn), release("fix", "0"))
	byHand(m, "install worker fix")
	withService(t, m, "shop.service", "ExecStart=/usr/bin/worker")
	badVersions, outages := map[int]string{1: "2", 3: "3"}, ""
	for week := 1; week <= steady.Pick(steady.Soak, 2, 26); week++ {
		m.Repo(release("fix", fmt.Sprint(week)))
		if version := badVersions[week]; version != "" {
			m.Repo(worker(version, "echo "+version+" >>/run/outages; exit 1"))
			harness.SaysAll(t, patch(m, 3, "--quiet"), "shop.service", "leaves out worker")
			outages += version + "\n"
		}
		harness.SaysAll(t, patch(m, 3, "--quiet", "--autoremove-kernels"), "these versions of worker and was rolled back", "--again")
		m.Has("worker=1", fmt.Sprint("fix=", week))
		m.Holds("/run/outages", outages)
		m.Is("shop.service active")
	}
	harness.Says(t, patch(m, 1), "an unattended run does not repeat it")
	harness.SaysAll(t, m.Golem(3, "status").Stdout, "1 upgrade is kept back", "worker stays 1", "it is blocked")
	saysNot(t, m.Golem(3, "status").Stdout, "1 upgrade waits")
	harness.NewValidator().Fits(t, "status.schema.json", m.Golem(3, "status", "--json").Stdout)
	m.Repo(worker("4", worksOn))
	patch(m, 0)
	m.Has("worker=4")
	saysNot(t, m.Golem(0, "status").Stdout, "blocked")
}

func testBlockedByScript(t *testing.T, m *machine.Machine) {
	outdated(m, "early", "late", "user", "fix")
	m.Repo(with(release("early", "3"), func(p *machine.Package) { p.Preinst = "exit 1\n" }),
		with(release("late", "2"), func(p *machine.Package) { p.Postinst = "exit 1\n" }),
		with(release("user", "2"), func(p *machine.Package) { p.Depends = "late (>= 2)" }))
	harness.Says(t, patch(m, 3), "leaves out early")
	harness.Says(t, patch(m, 3), "leaves out late")
	harness.Says(t, patch(m, 1, "user"), "these versions of late")
	harness.SaysAll(t, patch(m, 3), "late stays 1, not 2: it is blocked", "user stays 1, not 2: it needs a version that is blocked")
	m.Has("early=1", "late=1", "user=1", "fix=2")
	m.Repo(release("late", "3"))
	harness.ReportOf(t, harness.NewValidator(), m.Golem(3, "upgrade", "--auto-approve", "--json").Stdout)
	m.Has("early=1", "late=3", "user=2")
}

func testBlockedByRollback(t *testing.T, m *machine.Machine) {
	outdated(m, "tool", "fix")
	patch(m, 0)
	unpatch(m, 0)
	harness.Says(t, patch(m, 1), "these versions of fix, tool")
	harness.Says(t, m.Golem(0, "plan", "--upgrade").Stdout, "these versions of fix, tool")
	m.Repo(release("fix", "3"))
	harness.Says(t, patch(m, 3), "these versions of tool")
	m.Has("tool=1", "fix=3")
	patch(m, 0, "--again")
	m.Has("tool=2")
}

func testRefusingHook(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	withFile(t, m, "/etc/apt/apt.conf.d/refuse", `DPkg::Pre-Invoke { "false"; };`)
	saysNot(t, patch(m, 3), "leaves out")
	m.Must("rm", "/etc/apt/apt.conf.d/refuse")
	patch(m, 0)
	m.Has("tool=2")
}

func testHalfConfigured(t *testing.T, m *machine.Machine) {
	outdated(m, "agent", "fix")
	m.Repo(with(release("agent", "2"), func(p *machine.Package) { p.Postinst = "exit 1\n" }))
	m.Sh("! apt-get -y install agent")
	m.Repo(release("agent", "3"))
	before := m.Print()
	harness.Says(t, patch(m, 3, "--exclude", "agent", "--quiet"), "half done: agent")
	m.Has("fix=2")
	unpatch(m, 0)
	harness.Says(t, patch(m, 0, "--again"), "apt:agent upgrade 2 → 3")
	m.Has("agent=3", "fix=2")
	unpatch(m, 3)
	m.Same("after the way back", before)
}

func testBlockedByTimeout(t *testing.T, m *machine.Machine) {
	outdated(m, "slow", "fix")
	m.Repo(with(release("slow", "2"), func(p *machine.Package) { p.Postinst = "[ -e /run/fast ] || sleep infinity\n" }))
	m.Write(hostSettings, `policy { timeout = "20s" }`)
	t.Cleanup(func() { m.Write(hostSettings, briefWatch) })
	for range 2 {
		harness.SaysAll(t, patch(m, 3), "still running after 20s", "raise timeout")
	}
	harness.SaysAll(t, patch(m, 3), "these versions of slow", "raise timeout")
	m.Has("slow=1", "fix=2")
	m.Write(hostSettings, `policy { timeout = "1h" }`)
	withFile(t, m, "/run/fast", "")
	patch(m, 0)
}
