package rpm

import (
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

func TestNoRPMCostsTheHostAFileOfItsOwnOnBothHosts(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testOwnFiles)
}

func testOwnFiles(_ *testing.T, m *machine.Machine) {
	const settings, unit, plain, later = "/opt/agent/settings.yml", "/usr/lib/systemd/system/agent.service", "/etc/agent.env", "/opt/agent/later"
	const kept, replaced = "/etc/app/kept.conf", "/etc/app/replaced.conf"
	const md5, sha512 = "%define _binary_filedigest_algorithm 1\n", "%define _binary_filedigest_algorithm 10\n"
	m.BuildRPM("agent", "1", toySpec("", "%dir /opt/agent", settings, unit, plain, "%config /opt/agent/agent.conf"))
	m.BuildRPM("agent", "2", toySpec("", "%dir /opt/agent", settings, later))
	m.BuildRPM("app", "1", md5+toySpec("", "%config(noreplace) "+kept, "%config "+replaced))
	m.BuildRPM("app", "2", sha512+toySpec("", "%config(noreplace) "+kept, "%config "+replaced))
	m.BuildRPM("app", "3", toySpec("Requires: app-conf"))
	m.BuildRPM("app-conf", "3", toySpec("", "%config(noreplace) "+kept, "%config "+replaced))
	m.BuildRPM("vendor-agent", "1", specHeader+strings.TrimPrefix(agentBody, "Requires: nodejs\n"))
	m.Publish("vendor-agent-1", "agent-1", "agent-2", "app-1", "app-2", "app-3", "app-conf-3")
	serveRepositoryByHTTP(m)
	m.Must("dnf", "-qy", "install", "app-1")
	list := func() string {
		return m.Sh(`find /opt /etc/app /etc/agent* ` + unit + `* -printf '%p %m\n' -type f -exec cat {} \; 2>/dev/null | sort`)
	}
	wantFiles := func(m *machine.Machine, found string) {
		m.T.Helper()
		if now := list(); now != found {
			m.T.Fatalf("the files are\n%s\nand not\n%s", now, found)
		}
	}

	step(m, "files that a package and its upgrade overwrite come back", func(_ *testing.T, m *machine.Machine) {
		m.Sh("mkdir -m 750 /opt/agent")
		own := []string{settings, unit, plain, later}
		for _, file := range append(own, "/opt/agent/agent.conf") {
			m.Write(file, "# mine in "+file+"\n")
		}
		found := list()
		m.Declare(`dnf "agent" { version = "1" }`)
		wantText(m, m.Plan(), settings, unit, plain, "already has /opt/agent/agent.conf")
		m.Apply()
		applyText(m, `dnf "agent" { version = "2" }`)
		for _, file := range own {
			m.BackedUp(file, "mine in "+file)
		}
		destroyText(m)
		wantFiles(m, found)
		if left := m.Sh("find /var/cache/dnf -name '*.rpm'"); left != "" {
			m.T.Errorf("dnf's cache keeps\n%s", left)
		}
		m.Sh("rm -r /opt/agent " + unit + " " + plain)
	})

	step(m, "a hand-made unit comes back as it was", testOwnUnit)

	step(m, "a file that the run has just written stays", func(_ *testing.T, m *machine.Machine) {
		applyText(m, `file "`+settings+`" { content = "golem" }`+"\n"+`dnf "agent" {}`)
		m.Holds(settings, "golem")
		destroyText(m)
	})

	step(m, "a package that comes back saves the file in its place", func(_ *testing.T, m *machine.Machine) {
		m.Sh("dnf -qy install agent-2")
		applyText(m, `dnf "agent" { ensure = "absent" }`)
		m.Write(later, "made since")
		destroyText(m)
		m.BackedUp(later, "made since")
	})

	step(m, "unedited files follow the version whatever their digest", func(_ *testing.T, m *machine.Machine) {
		found := list()
		wantNoText(m, applyText(m, `dnf "app" { version = "2" }`), "edited")
		wantNoText(m, destroyText(m), "edited")
		wantFiles(m, found)
	})

	step(m, "an edit stays when its file moves back from a subpackage", func(_ *testing.T, m *machine.Machine) {
		found := list()
		wantNoText(m, applyText(m, `dnf "app" { version = "3" }`), "already has")
		m.Write(kept, "later edit\n")
		wantNoText(m, destroyText(m), "backups")
		m.Holds(kept, "later edit\n")
		m.Write(kept, "1\n")
		wantFiles(m, found)
	})
}

func testOwnUnit(_ *testing.T, m *machine.Machine) {
	const id, agent = "vendor-agent.service", "dnf \"vendor-agent\" {}\n"
	const static = "[Service]\nExecStart=/bin/sleep infinity\n"
	want := func(state string) {
		m.T.Helper()
		if now := m.Sh("echo $(systemctl is-enabled " + id + ") $(systemctl is-active " + id + ")"); now != state+"\n" {
			m.T.Fatalf("the unit is %q, and not %q", now, state)
		}
	}
	for _, file := range []string{"/usr/lib/systemd/system/" + id, "/etc/systemd/system/" + id} {
		m.Write(file, static+"[Install]\nWantedBy=multi-user.target\n")
		m.Sh("systemctl daemon-reload; systemctl enable --now " + id)
		failingText(m, 3, hurried+agent+`command "fail" { run = "false" }`)
		want("enabled active")
		applyText(m, agent)
		wantText(m, destroyText(m), "restart "+id+" the host's own unit comes back")
		want("enabled active")
		m.Sh("systemctl disable --now " + id + "; rm " + file + "; systemctl daemon-reload")
	}

	m.T.Log("The package's unit can be enabled, although the hand-made one cannot. A command hides the package's files from the plan.")
	m.Write("/usr/lib/systemd/system/"+id, static)
	defer m.Sh("rm /usr/lib/systemd/system/" + id + "; systemctl daemon-reload")
	for _, above := range []string{"", "command \"above\" { run = \"true\" }\n"} {
		applyText(m, hurried+above+agent+`service "`+id+`" { enabled = true }`)
		want("enabled inactive")
		destroyText(m)
		want("static inactive")
	}
}
