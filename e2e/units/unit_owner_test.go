package units

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// killedAfter applies the scroll, and kills golem after its first call of systemctl with a verb.
func killedAfter(m *machine.Machine, verb, golem string) {
	m.T.Helper()
	m.Write("/usr/local/bin/systemctl", "#!/bin/sh\n/usr/bin/systemctl \"$@\"\ncode=$?\n"+
		"case \" $* \" in *' "+verb+" '*) kill -9 $PPID ;; esac\nexit $code\n")
	m.Must("chmod", "+x", "/usr/local/bin/systemctl")
	a := m.Run(golem, "apply", "--auto-approve", machine.Site)
	m.Must("rm", "/usr/local/bin/systemctl")
	if a.Code == 0 || a.Code == 3 {
		m.T.Fatalf("golem has no %s, and exits %d:\n%s", verb, a.Code, a.Stdout)
	}
}

func TestSshdComesBackAfterAKillInItsRetries(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	const ssh = "service \"ssh\" { reload_on = [\"/etc/ssh\"] }\n"
	m.Must("systemctl", "start", "ssh")
	m.Declare(ssh)
	m.Apply()
	m.Declare("file \"/etc/ssh/sshd_config.d/l.conf\" { content = \"ListenAddress 192.0.2.77\\n\" }\n" + ssh)
	killedAfter(m, "reset-failed", "golem")
	m.Is("ssh.service inactive")
	m.Declare(ssh)
	m.Apply()
	harness.Says(t, m.Sh("ssh-keyscan localhost 2>&1"), "ssh-ed25519")
}

func TestARecoveryTellsAStopByHandFromAProgramsExit(t *testing.T) {
	t.Parallel()
	m, s := bootReaders(t), readerScroll{{"a", "a", "restart_on"}}
	applyHealthy(m, s, "1")

	s.declare(m, "", 0, "ends")
	killedAfter(m, "restart", "golem")
	m.Until("a has exited", func() bool { return m.Active("a") == "inactive" })
	m.Golem(0, "recover")
	wantInEffect(m, "after the recovery")

	s.declare(m, "2", -1, "")
	killedAfter(m, "restart", "golem")
	m.Until("b runs again", func() bool { return m.Active("b") == "active" })
	m.Must("systemctl", "stop", "a")
	harness.Says(t, m.Golem(0, "recover").Stdout, "a.service ran before the interrupted run")
	m.Is("a.service inactive", "b.service inactive")
}

func TestAReleasedJournalWithDueTriggersOrACrashGoesOn(t *testing.T) {
	t.Parallel()
	machine.NeedReleased(t)
	m, s := bootReaders(t), readerScroll{{"a", "a", "restart_on"}, {"a", "a", "reload_on"}, {"a", "a", "restart_on"}}
	m.CopyIn(machine.ReleasedGolem(t, "552d565e"), "/root/released")
	m.Must("chmod", "+x", "/root/released")
	s.declare(m, "1", -1, "")
	m.Must("/root/released", "apply", "--auto-approve", machine.Site)

	s.declare(m, "2", -1, "")
	m.Must("/root/released", "apply", "--auto-approve", "--target", "file:/etc/a.d/w0", machine.Site)
	applyHealthy(m, s, "2")

	s.declare(m, "3", -1, "")
	killedAfter(m, "restart", "/root/released")
	harness.Says(t, m.Apply().Stdout, "Recovered")
	wantInEffect(m, "after the crash")
	m.Settled()
}

// siteLeaves returns a leaf for each answer. Its file makes nginx give that answer on a port from 8001 on.
func siteLeaves(answers ...string) (text string) {
	for i, answer := range answers {
		text += fmt.Sprintf(`scroll "s%d" {
  file "/etc/nginx/conf.d/s%[1]d.conf" { content = "server { listen %d; return 200 %s; }\n" }
  service "nginx" { reload_on = ["/etc/nginx"] }
}
`, i+1, 8001+i, answer)
	}
	return text
}

func wantAnswers(m *machine.Machine, answers ...string) {
	m.T.Helper()
	for i, answer := range answers {
		m.Until(fmt.Sprintf("s%d answers %s", i+1, answer), func() bool {
			script := fmt.Sprintf(`exec 3<>/dev/tcp/127.0.0.1/%d; printf 'GET / HTTP/1.0\r\nHost: s%d.test\r\n\r\n' >&3; cat <&3`, 8001+i, i+1)
			return strings.HasSuffix(m.Run("bash", "-c", script).Stdout, "\r\n"+answer)
		})
	}
}

func TestRealServersWhoseFilesSpanLeaves(t *testing.T) {
	t.Parallel()
	m := machine.ServerHost(t)
	m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends nginx redis-server >/dev/null; systemctl start nginx redis-server")
	const quick = "policy { stays_up = \"1s\" }\n"
	reloads := func() int {
		return strings.Count(m.Sh("journalctl --sync; journalctl --unit nginx --output cat"), "Reloaded ")
	}

	t.Log("sites share one reload, and a typo is undone alone")
	m.Declare(quick + siteLeaves("a", "a", "a", "a"))
	m.Apply()
	m.Declare(quick + siteLeaves("b", "typo }", "b", "b"))
	harness.SaysAll(t, m.ApplyFails(3), "config:nginx fails", "s2: it failed; its changes were undone")
	wantAnswers(m, "b", "a", "b", "b")
	if n := reloads(); n != 2 {
		t.Errorf("two runs reload nginx %d times", n)
	}
	m.Destroy()

	t.Log("more sites cost no more queries of systemd")
	m.Write("/usr/local/bin/systemctl", "#!/bin/sh\necho \"$1\" >>/run/calls\nexec /usr/bin/systemctl \"$@\"\n")
	m.Must("chmod", "+x", "/usr/local/bin/systemctl")
	queries := func(sites int) int {
		m.Declare("policy { stays_up = \"0s\" }\n" + siteLeaves(slices.Repeat([]string{"a"}, sites)...))
		m.Write("/run/calls", "")
		m.Apply()
		defer m.Destroy()
		return strings.Count(m.Read("/run/calls"), "show\n")
	}
	if few, many := queries(2), queries(6); few == 0 || many > few {
		t.Errorf("%d queries for two sites, and %d for six", few, many)
	}

	t.Log("a bad line in one leaf does not stay, nor take another leaf's Redis down")
	app := func(value string) string {
		return fmt.Sprintf("scroll \"app\" {\n  line \"mem\" {\n    path = \"/etc/redis/redis.conf\"\n    match = \"^maxmemory\\\\s\"\n    line = \"maxmemory %s\"\n  }\n}\n", value)
	}
	const redis = "scroll \"redis\" {\n  service \"redis-server\" {\n    state = \"running\"\n    restart_on = [\"/etc/redis\"]\n  }\n}\n"
	m.Declare(quick + app("64mb") + redis)
	m.Apply()
	for _, leaves := range []string{app("64mib") + redis, redis + app("64mib")} {
		m.Declare(quick + leaves)
		harness.SaysAll(t, m.ApplyFails(3), "app: it failed; its changes were undone", "it failed with the change of app, and works again without it",
			"Rolled back in")
		harness.Says(t, m.Must("redis-cli", "config", "get", "maxmemory"), "67108864")
	}
}
