package servers

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// An example is one of the examples mail, dns and monitoring on a host of its own.
type example struct {
	*machine.Machine
	dir string
}

func bootExample(t *testing.T, name string) example {
	steady.Examples.Only(t, "it needs a Debian tree with mail, DNS and monitoring servers")
	t.Parallel()
	m := machine.ServerExamplesHost(t)
	m.Sh("apt-get install --yes --no-install-recommends curl 2>&1")
	return example{m, m.Example(name)}
}

// apply applies the example with some variables, and returns golem's output.
func (e example) apply(code int, variables ...string) string {
	e.T.Helper()
	args := []string{e.dir}
	for _, v := range variables {
		args = append(args, "--var", v)
	}
	a := e.Golem(code, append([]string{"apply", "--auto-approve"}, args...)...)
	if code == 0 {
		e.Golem(0, append([]string{"plan", "--detailed-exitcode"}, args...)...)
	}
	return a.Stdout
}

func (e example) destroy() { e.Golem(0, "destroy", "--auto-approve", e.dir) }

// awaitOutput waits until a script prints a text.
func (e example) awaitOutput(script, text string) {
	e.T.Helper()
	e.Until(script+" prints "+text, func() bool { return strings.Contains(e.Run("sh", "-c", script).Stdout, text) })
}

func TestTheExampleMailDeliversToItsUsersAndForgetsALeaver(t *testing.T) {
	e := bootExample(t, "mail")
	send := func(to, subject string) int {
		return e.Run("sh", "-c", `printf 'Subject: `+subject+`\r\n\r\nHi\r\n' | curl -sS smtp://127.0.0.1 --mail-from me@example.test -T - --mail-rcpt `+to+"@example.test").Code
	}
	e.apply(0)
	passwords := map[string]string{"ann": e.Must("golem", "secret", "ann"), "bob": e.Must("golem", "secret", "bob")}
	fetch := func(user, uid string) string {
		return "curl -sS -u " + user + "@example.test:" + strings.TrimSpace(passwords[user]) + " 'imap://127.0.0.1/INBOX;UID=" + uid + "'"
	}
	delivers := func(to, user, uid string) {
		t.Helper()
		if code := send(to, "number "+uid); code != 0 {
			t.Fatalf("the mail to %s is refused: exit %d\n%s", to, code, e.Must("journalctl", "--lines=20"))
		}
		e.awaitOutput(fetch(user, uid), "Subject: number "+uid)
	}
	delivers("info", "ann", "1")
	e.apply(0, `aliases={ info = "bob" }`)
	delivers("info", "bob", "1")
	e.Golem(0, "rollback", "--auto-approve")
	delivers("info", "ann", "2")

	const loginDenied = 67
	e.Sh(`sed -i '/bob/d' ` + e.dir + "/scroll.hcl")
	e.apply(0)
	e.Until("bob's login is denied", func() bool { return e.Run("sh", "-c", fetch("bob", "1")).Code == loginDenied })
	if send("bob", "late") == 0 {
		t.Error("the mail to a removed user is accepted")
	}
	delivers("ann", "ann", "3")
	e.Golem(0, "rollback", "--auto-approve")
	e.awaitOutput(fetch("bob", "1"), "Subject: number 1")
	e.Golem(0, "status")

	e.destroy()
	e.Sh("grep -r 'Subject: number 3' /var/vmail/example.test/ann; test ! -e /usr/sbin/postfix")
}

// startSecondary starts a second BIND, which copies the example's zone.
const startSecondary = `install -d -o bind /var/lib/secondary
cat >/etc/secondary.conf <<EOF
options { directory "/var/lib/secondary"; pid-file none; session-keyfile none; listen-on { 127.0.0.2; }; listen-on-v6 { none; };
  recursion no; dnssec-validation no; notify no; transfer-source 127.0.0.2; };
controls { };
zone "example.test" { type secondary; primaries { 127.0.0.1; }; file "db"; };
EOF
ip address add 127.0.0.2/8 dev lo
systemd-run --unit=secondary named -f -u bind -c /etc/secondary.conf`

func TestTheExampleDNSGoesBackOnItsSecondaryOnlyWithAHigherSerial(t *testing.T) {
	e := bootExample(t, "dns")
	const secondaries = `secondaries=["127.0.0.2"]`
	const primary, secondary = "dig +short +tries=1 @127.0.0.1 www.example.test", "dig +short +tries=1 @127.0.0.2 www.example.test"
	e.apply(0)
	harness.Says(t, e.Sh(primary), "192.0.2.10")
	e.apply(0, secondaries)
	e.Sh(startSecondary)
	e.awaitOutput(secondary, "192.0.2.10")
	e.apply(0, secondaries, "serial=2", "www=192.0.2.20")
	e.awaitOutput(secondary, "192.0.2.20")

	e.Golem(0, "rollback", "--auto-approve")
	e.awaitOutput(primary, "192.0.2.10")
	e.awaitOutput("journalctl -u secondary", "zone is up to date")
	harness.Says(t, e.Sh(secondary), "192.0.2.20")
	e.apply(0, secondaries, "serial=3", "www=192.0.2.10")
	e.awaitOutput(secondary, "192.0.2.10")

	e.apply(3, secondaries, "serial=4", "www=192.0.2.320")
	harness.Says(t, e.Sh(primary), "192.0.2.10")
	e.Must("systemctl", "stop", "secondary")
	e.destroy()
	e.Sh("test ! -e /usr/sbin/named")
}

func TestTheExampleMonitoringRaisesAnAlertAndKeepsItsRulesAfterATypo(t *testing.T) {
	e := bootExample(t, "monitoring")
	e.Must("mkdir", "-p", "/run/udev/data") // a test's host has no udev, which the exporter logs as an error
	e.apply(0)
	e.Must("systemctl", "start", "golem-metrics")
	const query = "promtool query instant http://127.0.0.1:9090 "
	e.awaitOutput(query+"'sum(up)'", "=> 3 ")
	e.awaitOutput(query+"golem_ok", "=> 1 ")

	const rule = "groups:\n  - name: own\n    rules:\n      - alert: Always\n        expr: vector(1)\n"
	const webhook = "webhook=http://127.0.0.1:5001/"
	e.Write(e.dir+"/rules/own.yml", rule)
	e.Unit("hook@.service", "[Service]\nExecStart=/bin/cat\nStandardInput=socket\nStandardOutput=append:/run/posted\n")
	e.Unit("hook.socket", "[Socket]\nListenStream=127.0.0.1:5001\nAccept=yes\n")
	e.Must("systemctl", "start", "hook.socket")
	e.apply(0, webhook)
	e.awaitOutput("amtool --alertmanager.url=http://127.0.0.1:9093 alert", "Always")
	e.awaitOutput("cat /run/posted", `"alertname":"Always"`)

	e.Write(e.dir+"/rules/own.yml", strings.Replace(rule, "vector", "vektor", 1))
	harness.Says(t, e.apply(3, webhook), "unknown function")
	harness.SaysAll(t, e.Sh("curl -fsS http://127.0.0.1:9090/api/v1/rules"), "Always", "GolemNotOK", "TargetDown")

	e.destroy()
	e.Sh("test ! -e /usr/bin/prometheus; ls /var/lib/prometheus/metrics2/wal/*")
}
