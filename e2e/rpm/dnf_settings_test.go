package rpm

import (
	"fmt"
	"testing"

	"golem/e2e/internal/machine"
)

func TestDnfChoosesAfterTheGlyphsAboveAndKeepsToLocksAndStreamsOnBothHosts(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testSettings)
}

func testSettings(_ *testing.T, m *machine.Machine) {
	for _, p := range [][3]string{{"db", "1"}, {"db", "2"}, {"db", "3"}, {"node", "16"}, {"node", "20", "node:20"}, {"web", "1", "web:1"}, {"web", "2", "web:2"}} {
		tags := ""
		if p[2] != "" {
			tags = "ModularityLabel: " + p[2] + ":1:c0ffee00"
		}
		m.BuildRPM(p[0], p[1], toySpec(tags))
	}
	m.Publish("db-1", "db-2", "node-16", "node-20", "web-1", "web-2")
	toyModules(m, "node:20", "web:1*", "web:2")
	m.Sh(`mkdir -p /srv/more; cp /srv/rpms/db-3.rpm /srv/more; createrepo_c -q /srv/more; rpm --import ` + machine.ToyKey + `
printf '[extra]\nname=Extra\nbaseurl=file:///srv/more\nenabled=0\n' >/etc/yum.repos.d/extra.repo`)
	m.T.Cleanup(func() { m.Sh("rm -f /etc/yum.repos.d/extra.repo /etc/dnf/modules.d/node.module") })
	command := func(name, run, undo string) string {
		return fmt.Sprintf("command %q {\n  run = %q\n  undo = %q\n}\n", name, run, undo)
	}
	lock := func(version string) string {
		return command("lock", "dnf -q versionlock add db-"+version, "dnf -q versionlock clear")
	}
	extra := command("extra", "dnf config-manager --set-enabled extra", "dnf config-manager --set-disabled extra")
	const latest, second = "dnf \"db\" { version = \"latest\" }\n", "dnf \"db\" { version = \"2\" }\n"

	step(m, "a stream and a lock that commands set count", func(_ *testing.T, m *machine.Machine) {
		stream := command("stream", "dnf -qy module enable node:20", "dnf -qy module reset node")
		wantText(m, applyText(m, stream+lock("1")+`dnf "x" { name = ["node", "db"] }`), "version known during the run, after command:stream and command:lock")
		wantRPMs(m, "node db", "db-1 node-20")
		m.Settled()
		destroyText(m)
		wantRPMs(m, "node db", "")
	})

	step(m, "a default stream goes with its package", func(_ *testing.T, m *machine.Machine) {
		const file = "/etc/dnf/modules.d/web.module"
		wantText(m, failingText(m, 3, hurried+"dnf \"web\" {}\ncommand \"fail\" { run = \"false\" }"), "enables the module stream web:1")
		if m.Exists(file) {
			m.T.Fatalf("the failed leaf leaves\n%s", m.Read(file))
		}
		applyText(m, `dnf "web" {}`)
		wantText(m, m.Must("dnf", "-q", "module", "list", "--enabled", "web"), "web 1 [d][e]")
		wantText(m, destroyText(m), "resets the module stream web:1")
		if m.Exists(file) {
			m.T.Fatalf("the destroy leaves\n%s", m.Read(file))
		}
	})

	m.Sh("dnf -qy install db-1")
	step(m, "latest is the newest after the commands", func(_ *testing.T, m *machine.Machine) {
		applyText(m, lock("1")+latest)
		wantRPMs(m, "db", "db-1")
		applyText(m, latest)
		wantRPMs(m, "db", "db-2")
		wantText(m, applyText(m, extra+latest), "there may be a newer version")
		wantRPMs(m, "db", "db-3")
		destroyText(m)
		wantRPMs(m, "db", "db-1")
	})

	step(m, "the scroll's own lock does not hold its undo", func(_ *testing.T, m *machine.Machine) {
		const above = "line \"lock\" {\n  path = \"/etc/dnf/plugins/versionlock.list\"\n  line = \"db-0:2-*\"\n}\n" + second
		for _, life := range [][]string{{second + lock("2")}, {above}, {second, above}} {
			for _, scroll := range life {
				applyText(m, scroll)
			}
			wantRPMs(m, "db", "db-2")
			wantText(m, destroyText(m), "version 1-1.el9", "comes back")
			wantRPMs(m, "db", "db-1")
		}
		wantText(m, failingText(m, 3, hurried+above+`command "fail" { run = "false" }`), "dnf:db change version known during the run")
		wantRPMs(m, "db", "db-1")
	})

	step(m, "an exclude keeps a package", func(_ *testing.T, m *machine.Machine) {
		defer m.Write("/etc/dnf/dnf.conf", m.Read("/etc/dnf/dnf.conf"))
		m.Sh("echo exclude=db >>/etc/dnf/dnf.conf")
		wantText(m, failingText(m, 1, `dnf "db" { ensure = "absent" }`), "dnf's settings exclude it")
	})

	step(m, "a lock that comes after the plan counts", func(_ *testing.T, m *machine.Machine) {
		m.Write(machine.Site+"/lock.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/usr/bin/dnf -q versionlock add db-1\n")
		m.Sh("cp " + machine.Site + "/lock.service /run/systemd/system; systemctl daemon-reload")
		defer m.Sh("dnf -q versionlock clear; rm /run/systemd/system/lock.service")
		wantText(m, failingText(m, 3, hurried+"service \"lock.service\" { state = \"running\" }\n"+second), "a versionlock, an exclude or a module stream hides")
		wantRPMs(m, "db", "db-1")
	})
}
