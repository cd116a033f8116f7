package manual

import (
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestRunningPageAndHelpWorkOnALiveHost runs the examples of help and docs/running.md that need
// systemd, the timer, and the line of cron as cron runs it.
func TestRunningPageAndHelpWorkOnALiveHost(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	page := harness.ReadPage(t, "../../docs/running.md")
	m.Repo(machine.Package{Name: "app"})
	m.Write("/etc/golem/host/web.hcl", "name = \"web\"\n\nscroll \"app\" {\n  apt \"app\" {}\n  process \"daemon\" {\n    command = [\"sleep\", \"1000\"]\n  }\n}\n\nscroll \"base\" {\n  user \"ann\" {\n    shell = \"/bin/sh\"\n  }\n  file \"/etc/motd\" {\n    content = \"hello\\n\"\n  }\n}\n")

	// Cron: no terminal, nothing to read, another PATH, and a mail for each output.
	layOutPackage(m)
	m.Must("mkdir", "-p", "/etc/cron.d") // cron's package has it
	m.Sh(harness.Snippet(t, page, "cron"))
	line := regexp.MustCompile(`(?m)^17 \* \* \* \* root (.*)$`).FindStringSubmatch(m.Read("/etc/cron.d/golem"))
	if line == nil {
		t.Fatal("there is no line for cron")
	}
	cron := func() string {
		t.Helper()
		return m.Must("setsid", "--wait", "env", "-i", "HOME=/root", "LOGNAME=root", "SHELL=/bin/sh", "PATH=/usr/bin:/bin",
			"sh", "-c", "cd; { "+line[1]+"; } </dev/null 2>&1")
	}
	harness.Says(t, cron(), "+ apt:app")
	if said := cron(); said != "" {
		t.Errorf("a run with nothing to do writes a mail:\n%s", said)
	}

	drift := "cd /root\n" + harness.Snippet(t, page, "drift")
	if said := m.Sh(drift); said != "" {
		t.Errorf("without drift, the line for drift writes a mail:\n%s", said)
	}
	driftOfALiveHost(t, m)
	harness.Says(t, m.Sh(drift), "changed by hand")

	// The timer, with the page's settings.
	from, to, err := harness.MarkedBlock(page, "<!-- file: golem.hcl -->")
	m.Check(err)
	m.Write("/etc/golem/golem.hcl", page[from:to])
	if said := m.Sh("systemd-analyze verify --man=no golem.timer golem.service 2>&1 | grep -a golem || true"); said != "" {
		t.Errorf("systemd-analyze verify says\n%s", said)
	}
	harness.Says(t, m.Sh(harness.Snippet(t, page, "timer")), "Applied as revision")
	if text := m.Read("/etc/motd"); text != "hello\n" {
		t.Errorf("after the timer's run the file holds %q", text)
	}
	harness.Says(t, m.Golem(0, "plan", "--drift", "--detailed-exitcode", "/etc/golem/host").Stdout, "No drift. 4 glyphs match revision")
	harness.Says(t, m.Must("systemctl", "list-timers", "--all", "--no-legend", "golem.timer"), "golem.service")
	m.Sh("systemctl disable --quiet --now golem.timer; rm /etc/golem/golem.hcl /etc/cron.d/golem")
	m.Golem(0, "destroy", "--auto-approve", "/etc/golem/host")

	// What help shows for a live host.
	m.Write("/root/web.hcl", exampleScroll)
	ran := 0
	for _, name := range []string{"apply", "confirm", "recover", "adopt"} {
		for _, line := range helpExamples(t, name) {
			if !needsSystemd(line) {
				continue
			}
			ran++
			if name == "recover" {
				m.Golem(0, "apply", "--auto-approve", "--confirm-within", "5m", "/root/web.hcl")
			}
			m.Sh("cd /root; golem() { case $1 in apply) set -- \"$@\" --auto-approve;; esac; command golem \"$@\"; }; " + line)
			if name != "recover" && strings.Contains(line, "--confirm-within") {
				m.Run("golem", "confirm")
				m.Golem(0, "destroy", "--auto-approve", "/root/web.hcl")
			}
		}
	}
	if ran != 5 {
		t.Errorf("%d examples for a live host", ran)
	}
}

// driftOfALiveHost moves a package, a unit, an account and a file by hand, and two of them in
// the scroll as well.
func driftOfALiveHost(t *testing.T, m *machine.Machine) {
	t.Helper()
	const scroll = "/etc/golem/host/web.hcl"
	as := m.Read(scroll)
	harness.Says(t, m.Golem(0, "plan", "--drift", "--detailed-exitcode", "/etc/golem/host").Stdout, "No drift. 4 glyphs match revision")
	m.Sh("dpkg --remove app >/dev/null; usermod --shell /bin/bash ann; systemctl stop daemon.service; echo by hand >/etc/motd")
	said := m.Golem(2, "plan", "--drift", "--detailed-exitcode", "/etc/golem/host").Stdout
	for _, key := range []string{"apt:app", "process:daemon", "user:ann", "file:/etc/motd"} {
		if !regexp.MustCompile(`(?m)^          !   ` + regexp.QuoteMeta(key) + ` +\S`).MatchString(said) {
			t.Errorf("the host moved %s, and it says\n%s", key, said)
		}
	}
	harness.Says(t, said, "Changed: 0 in the scroll, 4 on the host, 0 in both; 0 unchanged.")

	m.Write(scroll, strings.NewReplacer("hello", "hi", `"1000"`, `"2000"`, "user \"ann\" {\n    shell = \"/bin/sh\"\n  }", "file \"/etc/new\" {\n    content = \"\"\n  }").Replace(as))
	said = m.Golem(2, "plan", "--drift", "--detailed-exitcode", "/etc/golem/host").Stdout
	for _, row := range []string{`          !   apt:app`, `   ~      !   process:daemon`, `   ~      !   file:/etc/motd`, `   -      !   user:ann`, `   \+          file:/etc/new`} {
		if !regexp.MustCompile(`(?m)^` + row + ` +\S`).MatchString(said) {
			t.Errorf("%s is not a row of\n%s", row, said)
		}
	}
	harness.Says(t, said, "Changed: 1 in the scroll, 1 on the host, 3 in both; 0 unchanged.")
	m.Write(scroll, as)
}
