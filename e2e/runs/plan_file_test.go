package runs

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// savedScroll is a scroll whose plan rests on packages, units, accounts and files, over
// what lawHost has.
const savedScroll = `
scroll "base" {
  apt "law-d" {}
  apt "law-e" {}
  file "/etc/law.conf" {
    content   = "token=s3cr3t-of-golem\n"
    sensitive = true
    mode      = "0600"
  }
  line "hosts" {
    path = "/etc/hosts"
    line = "10.9.9.9 law"
  }
  user "dora" {
    shell = "/bin/sh"
  }
}
scroll "run" {
  service "law-idle" {
    state   = "running"
    enabled = true
  }
  service "law-busy" {
    restart_on = ["file:/etc/law.conf"]
  }
  process "law-own" {
    command = ["/bin/sleep", "infinity"]
  }
}
`

// aMove is something that moves on a host after a plan was saved, how that is put right
// again, and what of the plan it is named by.
type aMove struct{ name, does, undoes, told string }

// savedMoves are moves of every sort of thing that the plan of savedScroll rests on.
var savedMoves = []aMove{
	{"a package comes", "apt-get install -y -qq law-e >/dev/null 2>&1", "apt-get purge -y -qq law-e >/dev/null 2>&1", "apt:law-e: it changed on the host"},
	{"a package gets another mark", "apt-mark auto law-d >/dev/null", "apt-mark manual law-d >/dev/null", "apt:law-d: it changed on the host"},
	{"a package is held", "apt-mark hold law-d >/dev/null", "apt-mark unhold law-d >/dev/null", "apt:law-d: it changed on the host"},
	{"a unit starts", "systemctl start law-idle", "systemctl stop law-idle", "service:law-idle.service: it changed on the host"},
	{"a unit is enabled", "systemctl enable -q law-idle", "systemctl disable -q law-idle", "service:law-idle.service: it changed on the host"},
	{"a unit that runs stops", "systemctl stop law-busy", "systemctl start law-busy", "service:law-busy.service: the run would do something else"},
	{"a process's unit appears", "touch /etc/systemd/system/law-own.service", "rm /etc/systemd/system/law-own.service", "it no longer works: The unit law-own.service"},
	{"a file is changed", "cp -p /etc/law.conf /run/law; echo by hand > /etc/law.conf", "cp -p /run/law /etc/law.conf; rm /run/law", "file:/etc/law.conf: it changed on the host"},
	{"its mode is changed", "chmod 0600 /etc/law.conf", "chmod 0644 /etc/law.conf", "file:/etc/law.conf: it changed on the host"},
	{"another line of an edited file", "cp -p /etc/hosts /run/hosts; echo 10.1.1.1 other >> /etc/hosts", "cp -p /run/hosts /etc/hosts; rm /run/hosts", "line:/etc/hosts:10.9.9.9 law: it changed on the host"},
	{"a file becomes a directory", "mv /etc/law.conf /run/law; mkdir /etc/law.conf", "rmdir /etc/law.conf; mv /run/law /etc/law.conf", "it no longer works: "},
	{"the scroll is changed", "echo '# more' >> /root/site/main.hcl", "sed -i '$d' /root/site/main.hcl", "the scroll /root/site has changed"},
	{"the host is another", "cp -p /etc/machine-id /run/id; echo 0123456789abcdef0123456789abcdef > /etc/machine-id", "cp -p /run/id /etc/machine-id; rm /run/id", "it was made on another host: "},
}

// TestPlanFilesOnARealHost: a saved plan is refused, with the thing named and
// nothing touched, whatever moved; as long as nothing did it is done, once, also by a run
// that waits to be confirmed.
func TestPlanFilesOnARealHost(t *testing.T) {
	t.Parallel()
	m := lawHost(t)
	m.Sh("apt-get install -y -qq law-d >/dev/null 2>&1")
	found := m.Print()
	const file = "/root/web.plan"
	m.Declare(savedScroll)
	harness.SaysAll(t, m.Golem(0, "plan", "--out", file, machine.Site).Stdout, "Plan: 2 to create, 1 to add, 1 to install, 1 to start, 1 to change. 2 are already correct.", "Saved. To apply this plan, run: golem apply /root/web.plan")
	if got := m.Sh("stat -c %a " + file + "; grep -c s3cr3t-of-golem " + file + " || true"); got != "600\n0\n" {
		t.Errorf("its mode, and how often the secret is in it: %q", got)
	}
	before := m.Print()
	for _, move := range savedMoves {
		m.Sh(move.does)
		a := m.Golem(5, "apply", file)
		harness.Says(t, a.Stderr, move.told)
		if lines := strings.Count(a.Stderr, "\n  "); lines != 1 && !strings.HasPrefix(move.told, "apt:") { // one transaction has all
			t.Errorf("%s: it names %d things:\n%s", move.name, lines, a.Stderr)
		}
		if strings.Contains(move.told, "another host") {
			harness.SaysAll(t, m.Golem(1, "show", file).Stderr, "golem: read the plan file /root/web.plan: it was made on another host: ")
		}
		m.Sh(move.undoes)
	}
	m.Same("after plans that were stale", before)

	// What the archive now offers, and another lineage's line, make it stale, too.
	m.Repo(machine.Package{Name: "law-e", Version: "2.0"})
	harness.Says(t, m.Golem(5, "apply", file).Stderr, "apt:law-e: ")
	m.RepoDrop("law-e", "2.0")
	m.Write("/root/other/main.hcl", "name = \"other\"\nline \"x\" {\n  path = \"/etc/hosts\"\n  line = \"10.2.2.2 other\"\n}\n")
	m.Golem(0, "apply", "--auto-approve", "/root/other")
	harness.Says(t, m.Golem(5, "apply", file).Stderr, "line:/etc/hosts:10.9.9.9 law: its record in the journal changed")
	m.Golem(0, "destroy", "--auto-approve", "/root/other")

	// A run that waits to be confirmed does what was saved, without asking, though the host was
	// booted anew; and it was once.
	m.Golem(0, "plan", "--out", file, machine.Site)
	m.Reboot()
	harness.SaysAll(t, m.Golem(0, "apply", "--confirm-within", "5m", file).Stdout, ": 2 created, 1 added, 1 installed, 1 started, 1 changed, 1 trigger run; 2 already correct.", "Not confirmed yet: ")
	harness.SaysAll(t, m.Golem(5, "apply", file).Stderr, "web is at revision 1, but the plan was made at 0")
	m.Golem(0, "confirm")
	harness.SaysAll(t, m.Golem(5, "apply", file).Stderr, "web is at revision 1, but the plan was made at 0")
	m.Is("law-idle active", "law-own active")
	harness.SaysAll(t, m.Plan(), "No changes.")

	// One that nobody confirms is taken back, and its plan is as stale as any that was applied.
	m.Declare(strings.Replace(savedScroll, `state   = "running"`, `state   = "stopped"`, 1))
	m.Golem(0, "plan", "--out", file, machine.Site)
	settled := m.Print()
	m.Golem(0, "apply", "--confirm-within", "1s", file)
	returned(m)
	m.Same("after the run that nobody confirmed", settled)
	harness.SaysAll(t, m.Golem(5, "apply", file).Stderr, "web is at revision ")

	// A destroy is saved as well.
	m.Golem(0, "plan", "--destroy", "--out", file, machine.Site)
	harness.SaysAll(t, m.Golem(0, "apply", file).Stdout, ": 1 stopped, 1 restored, 4 removed; 2 left alone.")
	m.Sh("rm -rf /root/web.plan /root/other /root/site")
	m.Same("after the saved destroy", found)
}
