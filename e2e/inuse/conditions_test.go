package inuse

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestGlyphsCopeWithTheConditionsOfAHostInUse(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh("mkdir -p /data/linked; ln -s data/linked /linked; ln -s /data/missing /dangling")
	m.Rules(
		machine.Rule{Name: "a checkout, a mount and an undo work below a link", Test: testBelowALink},
		machine.Rule{Name: "a user's command gets a TMPDIR that it can use", Test: testPrivateTempDir},
		machine.Rule{Name: "a port that is taken names its program", Test: testTakenPort},
		machine.Rule{Name: "a package is not in use by a script that the run replaces", Test: testReplacedScript},
		machine.Rule{Name: "a package that stays stops no unit in the report", Test: testPackageThatStays},
	)
}

func testBelowALink(t *testing.T, m *machine.Machine) {
	m.Sh(`command -v git >/dev/null || apt-get install -y -qq --no-install-recommends git >/dev/null 2>&1
git init -q /root/code; cd /root/code; echo a >a; git add a; git -c user.name=a -c user.email=a@b commit -qm a`)
	m.Declare(`git "/dangling/app" { source = "/root/code" }`)
	harness.Says(t, m.ApplyFails(1), "/dangling is a link to /data/missing, which does not exist")

	m.Declare(`git "/linked/apps/shop" { source = "/root/code" }
mount "/linked/cache" {
  source = "tmpfs"
  type   = "tmpfs"
}
file "/linked/t/tool" {
  content = "#!/bin/sh\n"
  mode    = "0755"
}
command "t" {
  run          = ["/linked/t/tool", "on"]
  undo         = ["/linked/t/tool", "off"]
  triggered_by = ["file:/linked/t/*"]
}`)
	m.Apply()
	m.Settled()
	m.Holds("/data/linked/apps/shop/a", "a\n")
	m.Must("mountpoint", "/data/linked/cache")
	m.Destroy()
	if left := m.Must("ls", "-A", "/data/linked"); left != "" {
		t.Errorf("destroy left %s", left)
	}
}

func testPrivateTempDir(t *testing.T, m *machine.Machine) {
	m.Sh("mkdir -p -m 700 /tmp/user/0; mkdir -m 1777 /data/scratch")
	for dir, want := range map[string]string{"/tmp/user/0": "/tmp/tmp.", "/data/scratch": "/data/scratch/tmp."} {
		m.Declare(`command "a" {
  run  = ["sh", "-c", "mktemp >/data/scratch/name"]
  undo = ["true"]
  user = "nobody"
}`)
		m.Sh("TMPDIR=" + dir + " golem " + strings.Join(machine.ApplySite, " "))
		harness.Says(t, m.Read("/data/scratch/name"), want)
		m.Destroy()
	}
}

func testTakenPort(t *testing.T, m *machine.Machine) {
	m.Must("systemd-run", "--unit=first", "perl", "-MIO::Socket::INET", "-e", "@s = IO::Socket::INET->new(LocalPort => 8080, Listen => 1); sleep")
	m.Until("the first server listens", func() bool { return m.Must("ss", "-Htln", "sport = :8080") != "" })
	// nginx logs this line.
	m.Write("/usr/local/bin/second", "echo 'nginx: [emerg] bind() to 0.0.0.0:8080 failed (98: Address already in use)' >&2; sleep 1; exit 1\n")
	m.Unit("second.service", "[Service]\nType=forking\nExecStart=/bin/sh /usr/local/bin/second\n")
	m.Declare(machine.OneAttempt + `service "second.service" { state = "running" }`)
	harness.Says(t, m.ApplyFails(3), "port 8080/tcp is in use by perl")
	m.Sh("systemctl stop first; systemctl reset-failed")
}

func testReplacedScript(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "parser", Files: map[string]string{"/usr/bin/parser": "#!/bin/sh\n"}})
	m.Must("ln", "-s", "/bin/true", "/usr/sbin/cron")
	defer m.Must("rm", "/usr/sbin/cron")
	job := func(command string) string {
		return `file "/etc/cron.d/job" { content = "@daily root /usr/local/bin/job\n" }
file "/usr/local/bin/job" {
  content = "#!/bin/sh\n` + command + `\n"
  mode    = "0755"
}`
	}
	m.Declare("apt \"parser\" {}\n" + job("parser"))
	m.Apply()
	m.Declare(job("parser --still"))
	harness.Says(t, m.Plan(), "goes although it is in use")
	m.Declare(job("true"))
	harness.Hides(t, "in use", m.Plan())
}

func testPackageThatStays(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "top", Depends: "daemon"}, machine.Package{
		Name: "daemon", Files: map[string]string{"/usr/lib/systemd/system/daemon.service": "[Service]\nExecStart=/bin/sleep infinity\n"},
		Postinst: "systemctl daemon-reload; systemctl start daemon", Prerm: "systemctl stop daemon",
	})
	m.Declare(machine.OneAttempt + `scroll "stuck" {
  apt "top" {}
  command "a" {
    run  = ["true"]
    undo = ["test", "-e", "/run/may-undo"]
  }
}
scroll "other" {
  file "/etc/made/for/it" { content = "a" }
}`)
	m.Apply()
	said := m.Golem(3, append([]string{"--verbose"}, machine.DestroySite...)...).Stdout
	m.Is("daemon.service active")
	harness.Says(t, said, "stop daemon.service")
	harness.Hides(t, "stopped: its package is removed", said)
	m.Write("/run/may-undo", "")
}
