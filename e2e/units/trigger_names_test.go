package units

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestATriggerFiresForAKeyAsPeopleTypeIt(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	more := `, "file:/etc/shop:8008.conf"`
	declare := func(release, conf string) {
		m.Sh("mkdir -p /tmp/r && cd /tmp/r && echo " + release + " >version && tar -czf /srv/shop-" + release + ".tar.gz version")
		m.Declare(`
archive "/opt/shop" { source = "/srv/shop-` + release + `.tar.gz" }
file "/etc/shop:8080.conf" { content = "` + conf + `" }
process "shop" {
  command    = ["/bin/sleep", "infinity"]
  restart_on = ["archive:/opt/shop", "file:/etc/shop:8080.conf"` + more + `]
}`)
	}
	pid := func() string { return m.Must("systemctl", "show", "-P", "MainPID", "shop.service") }
	declare("1.0", "a")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, `no glyph has the key "file:/etc/shop:8008.conf", so restart_on never fires for it`)
	more = ""
	declare("1.0", "a")
	m.Apply()
	for _, step := range []struct {
		name string
		do   func()
	}{
		{"a new configuration", func() { declare("1.0", "b"); m.Apply() }},
		{"a new release", func() { declare("1.1", "b"); m.Apply() }},
		{"its rollback", func() { m.Golem(0, "rollback", "--auto-approve", "--name", "web") }},
	} {
		before := pid()
		step.do()
		if pid() == before {
			t.Errorf("%s restarted nothing", step.name)
		}
	}

	m.Write("/srv/other.hcl", "name = \"other\"\nfile \"/etc/shop:8008.conf\" { content = \"\" }\n")
	m.Golem(0, "apply", "--auto-approve", "/srv/other.hcl")
	more = `, "file:/etc/shop:8008.conf"`
	declare("1.0", "b")
	if plan := m.Plan(); strings.Contains(plan, "never fires") {
		t.Errorf("another scroll has the key, and the plan warns:\n%s", plan)
	}
}

func TestAPathFiresWhenTheUnitOfAProcessChanges(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	declare := func(seconds string) {
		m.Declare(`
process "shop" { command = ["/bin/sleep", "` + seconds + `"] }
command "note" {
  run          = ["sh", "-c", "grep -o '9[0-9]*' /etc/systemd/system/shop.service >>/srv/notes"]
  triggered_by = ["/etc/systemd/system"]
}`)
	}
	declare("9001")
	if plan := m.Plan(); strings.Contains(plan, "never fires") {
		t.Errorf("the plan warns:\n%s", plan)
	}
	m.Apply()
	declare("9002")
	harness.Says(t, m.Plan(), "process:shop changes")
	m.Apply()
	m.Must("systemctl", "stop", "shop.service")
	m.Apply() // this repair changes no file
	m.Golem(0, "rollback", "--auto-approve", "--name", "web", "--to", "1")
	if got := strings.Join(strings.Fields(m.Must("cat", "/srv/notes")), " "); got != "9001 9002 9001" {
		t.Errorf("the command has seen %s", got)
	}
}
