package packages

import (
	"errors"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// TestAnUpgradeIsWholeOrNotAtAll: whatever goes wrong, the host is as before or wholly upgraded.
func TestAnUpgradeIsWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "AMirrorIsAwayOrGoesAway", Test: testUpgradeWithoutMirror},
		machine.Rule{Name: "ADiskHasNoRoom", Test: testUpgradeWithoutRoom},
		machine.Rule{Name: "AptIsAtWork", Test: testUpgradeBesideApt},
		machine.Rule{Name: "DpkgHasWorkLeft", Test: testUpgradeOfAHalfDoneHost},
		machine.Rule{Name: "AScriptFailsAsksOrHangs", Test: testUpgradeWithABadScript},
		machine.Rule{Name: "GolemCannotWatch", Test: testUnwatchedUpgrade},
	)
}

// refusesUpgrade wants an upgrade to end with exit 1 and some words, and the host as it was.
func refusesUpgrade(t *testing.T, m *machine.Machine, parts ...string) {
	t.Helper()
	before := m.Packages()
	harness.SaysAll(t, patch(m, 1), parts...)
	if diff := harness.Difference(before, m.Packages()); diff != "" {
		t.Errorf("the refused upgrade has changed packages:\n%s", diff)
	}
}

func testUpgradeWithoutMirror(t *testing.T, m *machine.Machine) {
	outdated(m, "tool", "other")
	var refused atomic.Value
	mirror := m.LoopbackServer(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, refused.Load().(string)) {
			http.Error(w, "away", http.StatusForbidden)
			return
		}
		w.Header().Set("Cache-Control", "no-cache")
		http.FileServerFS(os.DirFS(m.Inside("/srv/repo"))).ServeHTTP(w, r)
	})
	refused.Store("/")
	mirror.Start()
	sources := m.Read("/etc/apt/sources.list")
	t.Cleanup(func() {
		m.Write("/etc/apt/sources.list", sources)
		byHand(m, "update")
	})
	m.Write("/etc/apt/sources.list", "deb [trusted=yes] "+mirror.URL+" ./\n")
	refusesUpgrade(t, m, "refresh apt's lists", "403")
	refused.Store("tool_2")
	refusesUpgrade(t, m, "download the packages", "tool_2", "--exclude")
	refused.Store("nothing")
	patch(m, 0)
	m.Has("tool=2", "other=2")
}

func testUpgradeWithoutRoom(t *testing.T, m *machine.Machine) {
	large := func(name, version, file string) machine.Package {
		return machine.Package{Name: name, Version: version, Files: map[string]string{file: strings.Repeat(version, 6<<20)}}
	}
	m.Repo(large("linux-image-toy", "1", "/usr/share/toy"))
	byHand(m, "install linux-image-toy")
	m.Repo(large("linux-image-toy", "2", "/boot/vmlinuz-2"))
	leave := onASmallDisk(t, m)
	leave(5000)
	refusesUpgrade(t, m, "no room for /var/lib/golem", "hint: make room")
	leave(20000)

	m.Must("mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", "/boot")
	t.Cleanup(func() { m.Must("umount", "/boot") })
	refusesUpgrade(t, m, "no room for /boot: it needs 6.3 MB")
	m.Must("mount", "-o", "remount,size=8m", "/boot")

	index := m.Index()
	index["linux-image-toy_2_all.deb"] = strings.Replace(index["linux-image-toy_2_all.deb"], "Version:", "Installed-Size: 900000000000\nVersion:", 1)
	m.SetIndex(index)
	refusesUpgrade(t, m, "no room for /usr")
	m.Repo(large("linux-image-toy", "2", "/boot/vmlinuz-2"))
	patch(m, 0)
}

func testUpgradeBesideApt(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	m.Repo(with(release("slow", "1"), func(p *machine.Package) { p.Postinst = "touch /run/slow; while [ -e /run/slow ]; do sleep 0.1; done\n" }))
	other := m.Start("sh", "-c", aptGet+"install slow")
	m.Until("apt is at work", func() bool { return m.Exists("/run/slow") })
	withFile(t, m, "/etc/golem/golem.hcl", "policy { timeout = \"1s\" }\n")
	harness.SaysAll(t, patch(m, 1), "the packages are locked", "apt-get")

	m.Write("/etc/golem/golem.hcl", "")
	waiting := m.Start("golem", "upgrade", "--auto-approve")
	m.Until("golem waits", func() bool {
		return strings.Contains(waiting.Stdout.(*machine.SyncBuffer).String()+waiting.Stderr.(*machine.SyncBuffer).String(), "waiting for the packages")
	})
	m.Must("rm", "/run/slow")
	if err := errors.Join(other.Wait(), waiting.Wait()); err != nil {
		t.Fatalf("%v\n%s%s", err, waiting.Stdout, waiting.Stderr)
	}
	unpatch(m, 0)
	m.Has("tool=1", "slow=1")
}

func testUpgradeOfAHalfDoneHost(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	m.Repo(release("half", "1"))
	m.Must("dpkg", "--unpack", "/srv/repo/half_1_all.deb")
	harness.SaysAll(t, patch(m, 1, "--exclude", "tool"), "half done: half", "dpkg --configure -a")
	before := m.Print()
	harness.Says(t, patch(m, 0), "dpkg has not set up half")
	m.Has("tool=2", "half=1")
	harness.Says(t, unpatch(m, 3), "That state comes back")
	m.Same("after the way back", before)
	m.Must("sed", "-i", "s/install ok unpacked/install reinstreq half-installed/", "/var/lib/dpkg/status")
	refusesUpgrade(t, m, "half done: half", "dpkg --configure -a")
	m.Must("dpkg", "--install", "/srv/repo/half_1_all.deb")
}

func testUpgradeWithABadScript(t *testing.T, m *machine.Machine) {
	outdated(m, "another", "tool", "zoo")
	withFile(t, m, "/etc/golem/golem.hcl", "policy { timeout = \"20s\" }\n")
	const writes = "echo made >/etc/tool.state; adduser --quiet --system --no-create-home tool\n"
	for _, bad := range []struct {
		version, says string
		change        func(*machine.Package)
	}{
		{"3", "it is no good", func(p *machine.Package) { p.Preinst = "echo it is no good >&2; exit 1\n" }},
		{"4", "it is no good", func(p *machine.Package) { p.Postinst = writes + "echo it is no good >&2; exit 1\n" }},
		{"5", "Go on?", func(p *machine.Package) { p.Postinst = writes + "echo 'Go on?'; read answer\n" }},
		{"6", "still running after 20s", func(p *machine.Package) { p.Postinst = writes + "sleep infinity\n" }},
	}[:steady.Pick(steady.Soak, 3, 4)] {
		m.Repo(with(release("tool", bad.version), bad.change))
		before := m.Print()
		harness.SaysAll(t, patch(m, 3), bad.says, "its changes were undone")
		m.Same("after the bad script of version "+bad.version, before)
	}
}

func testUnwatchedUpgrade(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	m.Declare(checksVersion)
	m.Apply()
	a := m.Run("setpriv", "--bounding-set", "-sys_ptrace", "golem", "upgrade", "--auto-approve")
	if a.Code != 3 {
		t.Fatalf("exit %d, want 3\n%s%s", a.Code, a.Stdout, a.Stderr)
	}
	harness.Says(t, machine.PlanSection(a.Stdout, "Cannot be undone"), "the whole upgrade, since golem cannot watch apt here")
	m.Has("tool=2")
	harness.Says(t, unpatch(m, 1), "golem could not watch it")
}
