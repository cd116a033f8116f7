package runs

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const partsServices = `
scroll "svc" {
  service "law-u" {
    state = "running"
  }
  service "law-busy" {
    state      = "running"
    restart_on = ["file:/etc/law.conf"]
  }
  check "unit" {
    unit = "law-busy.service"
    for  = "1s"
  }
}
`

const partsFirst = `
scroll "pkg" {
  apt "law-u" {}
}
scroll "conf" {
  file "/etc/law.conf" {
    content = "one\n"
  }
}
` + partsServices + `scroll "acct" {
  user "dora" {}
  process "law-own" {
    command = ["/bin/sleep", "infinity"]
  }
}
`

const partsNext = `
scroll "pkg" {
  apt "law-u" {}
  apt "law-a" {}
}
scroll "conf" {
  file "/etc/law.conf" {
    content = "two\n"
  }
}
` + partsServices

// testPartsOnARealHost: what --target and --exclude leave out stays as it is, running,
// installed and declared, and so do the triggers and checks that are its own, until a run
// takes them in; also of a plan file, and of a destroy.
func testPartsOnARealHost(t *testing.T, m *machine.Machine) {
	found := m.Print()
	m.Declare(partsFirst)
	m.Apply()
	pid := m.PID("law-busy")
	stays := func(when string, wants ...string) {
		t.Helper()
		m.Is("law-u active", "law-own active")
		for _, want := range wants {
			if m.Run("sh", "-c", want).Code != 0 {
				t.Errorf("%s: not so: %s", when, want)
			}
		}
	}
	restarted := func() bool { return m.PID("law-busy") != pid }

	// A plan file of a part: nothing else moves, and the restart stays due.
	m.Declare(partsNext)
	m.Golem(0, "plan", "--out", "/root/conf.plan", "--target", "conf", machine.Site)
	a := m.Golem(0, "apply", "/root/conf.plan")
	harness.SaysAll(t, a.Stdout, "Left out: ", "Still pending, for a run that includes it: service:law-busy.service restart")
	stays("only conf", "grep -qx two /etc/law.conf", "! dpkg -s law-a", "id dora")
	if restarted() {
		t.Error("law-busy was restarted by a run that left it out")
	}
	harness.SaysAll(t, m.Golem(5, "apply", "/root/conf.plan").Stderr, "web is at revision 2, but the plan was made at 1")

	// The leaf that it is due in takes it in, with its check.
	harness.SaysAll(t, m.Apply("--target", "svc").Stdout, "Applied as revision 3 in ")
	if !restarted() {
		t.Error("law-busy was not restarted by the run that took it in")
	}
	stays("svc", "! dpkg -s law-a", "id dora")

	// What is excluded is not removed, though the scroll does not declare it any more.
	m.Apply("--exclude", "acct")
	stays("all but acct", "dpkg -s law-a", "id dora")
	m.Apply("--target", "user:*")
	stays("only users", "! id dora")

	// A part is destroyed; what is left of it is in force, and goes with the rest.
	m.Destroy("--exclude", "service:*", "--exclude", "acct", "--exclude", "apt:law-u")
	stays("destroyed but for the services", "grep -qx found=1 /etc/law.conf", "! dpkg -s law-a")
	harness.SaysAll(t, m.Golem(0, "state", "list").Stdout, "service:law-u.service", "service:law-busy.service", "process:law-own", "apt:law-u")
	m.Golem(0, "state", "check")
	m.Destroy()
	m.Sh("rm -rf /root/conf.plan /root/site")
	m.Same("after the rest is destroyed", found)
}
