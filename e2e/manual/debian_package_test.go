package manual

import (
	"bytes"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// TestThePackage installs golem as an administrator does: apt, the manual, the timer's run with somebody who hears of a
// failure, an upgrade, removal and purge. The host is as it was then, but for the journal.
func TestThePackage(t *testing.T) {
	steady.Programs.Only(t, "it builds and installs the package")
	t.Parallel()
	old, now := machine.DebianPackage(t, 1), machine.DebianPackage(t, 0)
	one, err1 := os.ReadFile(now)
	two, err2 := os.ReadFile(machine.DebianPackage(t, 0))
	if err1 != nil || err2 != nil || !bytes.Equal(one, two) {
		t.Errorf("two builds of one commit are not the same bytes (%v, %v)", err1, err2)
	}
	m := machine.Boot(t)
	m.Must("rm", "/usr/local/bin/golem")
	found := m.Print()
	for from, to := range map[string]string{old: "/root/old.deb", now: "/root/new.deb"} {
		data, err := os.ReadFile(from)
		m.Check(err)
		m.Write(to, string(data))
	}
	install := func(deb string) string {
		return m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install -y " + deb + " 2>&1")
	}
	install("/root/old.deb")
	for file, has := range map[string]string{
		"/usr/share/bash-completion/completions/golem": "-F _golem golem", "/usr/share/zsh/vendor-completions/_golem": "golem",
		"/usr/share/fish/vendor_completions.d/golem.fish": "golem", "/etc/golem/golem.hcl": "retention {",
	} {
		harness.Says(t, m.Read(file), has)
	}
	harness.Says(t, m.Sh("ls /usr/lib/golem"), "golem_linux_arm64") // for --on
	harness.Says(t, m.Sh("zcat /usr/share/man/man1/golem-apply.1.gz"), `.TH "GOLEM\-APPLY" "1"`)
	if got := m.Enabled("golem.timer"); got != "disabled" {
		t.Errorf("the timer is %s after the installation", got)
	}

	// The timer applies the scroll in /etc/golem/host, and the system's log has what it did.
	m.Write("/etc/golem/host/host.hcl", "name = \"host\"\nfile \"/etc/motd\" {\n  content = \"by the timer\\n\"\n}\n")
	m.Must("systemctl", "enable", "--now", "golem.timer")
	m.Must("systemctl", "start", "golem.service")
	if got := m.Read("/etc/motd"); got != "by the timer\n" {
		t.Errorf("/etc/motd holds %q", got)
	}
	harness.Says(t, m.Must("journalctl", "-u", "golem.service", "--no-pager"), "Applied as revision 1")

	// Somebody hears of a run that fails, and of none that does not.
	settings := m.Read("/etc/golem/golem.hcl")
	m.Write("/etc/golem/golem.hcl", settings+"on_failure = [\"sh\", \"-c\", \"golem report - > /root/heard\"]\n")
	m.Must("systemctl", "start", "golem.service")
	if m.Exists("/root/heard") {
		t.Error("on_failure ran after a run that settled")
	}
	m.Write("/etc/golem/host/host.hcl", "name = \"host\"\npolicy {\n  retry {\n    max_attempts = 1\n  }\n}\ncommand \"no\" {\n  run = [\"sh\", \"-c\", \"echo the disk is on fire >&2; exit 1\"]\n}\n")
	if a := m.Run("systemctl", "start", "golem.service"); a.Code == 0 {
		t.Error("the unit is well, and its run failed")
	}
	harness.Says(t, m.Read("/root/heard"), "the disk is on fire")
	harness.Says(t, m.Read("/root/heard"), "Not done: 1 of 1 host.")

	// An upgrade keeps the journal, the timer and the settings.
	install("/root/new.deb")
	if got := m.Enabled("golem.timer"); got != "enabled" {
		t.Errorf("the timer is %s after the upgrade", got)
	}
	harness.Says(t, m.Must("/usr/bin/golem", "history"), "host@1")
	harness.Says(t, m.Read("/etc/golem/golem.hcl"), "/root/heard")

	// A purge leaves a journal with something to undo, and the next golem undoes it.
	harness.Says(t, m.Must("apt-get", "purge", "-y", "golem"), "golem's journal stays in /var/lib/golem")
	if got := m.Read("/etc/motd"); got != "by the timer\n" {
		t.Errorf("after a purge, /etc/motd holds %q", got)
	}
	install("/root/new.deb")
	m.Must("/usr/bin/golem", "destroy", "--auto-approve", "--name", "host")
	m.Must("rm", "/etc/golem/host/host.hcl", "/root/heard", "/root/old.deb", "/root/new.deb")
	m.Must("apt-get", "remove", "-y", "golem")
	harness.Says(t, m.Must("apt-get", "purge", "-y", "golem"), "golem's journal stays in /var/lib/golem")
	if !m.Exists("/var/lib/golem/planroom.db") {
		t.Error("the purge deleted the journal")
	}
	m.Must("rmdir", "/var/lib/systemd/timers") // systemd's own, and empty
	m.Same("after the purge", found)
}

// TestThePackagesUnitNeverKillsDpkg: a stop reaches golem alone, which waits for the program that runs.
func TestThePackagesUnitNeverKillsDpkg(t *testing.T) {
	unit := harness.ReadPage(t, "../../.ci/package/golem.service")
	for _, line := range []string{"KillMode=process", "TimeoutStopSec=infinity", "SendSIGKILL=no"} {
		if !strings.Contains(unit, "\n"+line+"\n") {
			t.Errorf("golem.service has no %s", line)
		}
	}
	if m := regexp.MustCompile(`(?m)^(Protect|Private|ReadOnly|NoNew|Restrict)\w+=`).FindString(unit); m != "" {
		t.Errorf("golem.service has a sandbox, which the scripts of packages would inherit: %s", m)
	}
}

// TestGoInstallKnowsItsVersion: in a clone, go install makes a golem that says which commit it is of.
func TestGoInstallKnowsItsVersion(t *testing.T) {
	steady.Programs.Only(t, "it links golem once more, in a clone")
	t.Parallel()
	dir := t.TempDir()
	run := func(in, name string, args ...string) string {
		t.Helper()
		cmd := exec.Command(name, args...)
		cmd.Dir, cmd.Env = in, append(os.Environ(), "GOBIN="+dir+"/bin", "GOFLAGS=-trimpath", "CGO_ENABLED=0")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %v: %v\n%s", name, args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	top := run(".", "git", "rev-parse", "--show-toplevel")
	run(dir, "git", "clone", "-q", "file://"+top, "clone")
	run(dir+"/clone", "go", "install", ".")
	harness.Says(t, run(dir, dir+"/bin/golem", "version"), run(dir+"/clone", "git", "rev-parse", "HEAD")[:12])
}

func TestTheTimersUnitsOutliveABuildThatIsKilledForMemory(t *testing.T) {
	for _, file := range []string{"../../.ci/package/golem.service", "../../commands/modules/pull/main.hcl"} {
		harness.Says(t, harness.ReadPage(t, file), "OOMPolicy=continue")
	}
}
