package servers

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func bootInstalled(t *testing.T) *machine.Machine {
	steady.Servers.Only(t, "it installs thirty servers")
	t.Parallel()
	return machine.InstalledServersHost(t)
}

// bootServer boots a host on which one server of the table runs with its good text.
func bootServer(t *testing.T, name string) serverHost {
	s := servers[slices.IndexFunc(servers, func(s server) bool { return s.name == name })]
	h := startServer(bootInstalled(t), s, s.text)
	h.mustServe("at the start")
	return h
}

// listPaths prints the paths that a configuration test could create, remove or chown. It omits those that come and go with
// golem's runs and with clients.
const listPaths = `find /etc /run /var /tmp /root /srv /dev/shm \( -path /var/lib/golem -o -path /run/golem -o -path /root/site \
-o -path /run/systemd -o -path /var/lib/dpkg -o -name 'msg.*' \) -prune -o -printf '%p %u:%g %m\n'`

// leavesNoTrace wants the same paths after a function as before.
func leavesNoTrace(m *machine.Machine, run func()) {
	m.T.Helper()
	m.Sh(listPaths + " | sort >/opt/before")
	run()
	m.Sh(listPaths + " | sort | diff /opt/before -")
}

func TestARowFindsATypoWithoutATriggerAndDisturbsNothing(t *testing.T) {
	for name, cause := range map[string]string{
		"bind9": "missing ';'", "unbound": "local-date", "dnsmasq": "bad option at line 1", "dovecot-imapd": "login_greting",
		"exim4-daemon-light": "smtp_baner", "squid": "http_acess", "rsyslog": "app.conf", "fail2ban": "no section headers",
		"prometheus": "static_config", "caddy": "fileserver", "lighttpd": "50-site.conf", "samba": "gest ok",
	} {
		t.Run(name, func(t *testing.T) {
			h := bootServer(t, name)
			started := func() string { return h.Must("systemctl", "show", "--property=InvocationID,ExecReload", h.unit) }
			before := started()
			h.declare(h.edited(h.typo), false)
			leavesNoTrace(h.Machine, func() { wantFault(h.Machine, h.check, cause) })
			h.Holds(h.file, h.text)
			h.mustServe("after the tests")
			if after := started(); after != before {
				t.Errorf("the server was restarted or reloaded:\n%s%s", before, after)
			}
		})
	}
}

// wantFault applies the scroll, and wants a check to fail. It skips the plan, whose diff has the faulty words, too.
func wantFault(m *machine.Machine, check, cause string) {
	m.T.Helper()
	output := m.ApplyFails(3)
	_, fault, _ := strings.Cut(output, check)
	fault, _, _ = strings.Cut(fault, "\n")
	m.T.Log(check + fault)
	if !strings.Contains(fault, cause) {
		m.T.Errorf("%s does not fail with %q:\n%s", check, cause, output)
	}
}

func declareFile(m *machine.Machine, path, text string) {
	m.Declare(mayWait + fmt.Sprintf("file %q { content = %q }\n", path, text))
}

func TestLogrotateFailsForATypoAndNotForALogThatIsStillMissing(t *testing.T) {
	m := bootInstalled(t)
	m.Write("/var/log/app.log", "due for rotation\n")
	declareFile(m, "/etc/logrotate.d/app", "/var/log/app.log {\n  size 1\n  rotate 1\n  compres\n}\n")
	leavesNoTrace(m, func() { wantFault(m, "config:logrotate", "compres") })
	declareFile(m, "/etc/logrotate.d/app", "/var/log/later.log {\n  daily\n}\n")
	m.Apply()
}

func TestABrokenZoneBlocksOnlyTheRunThatBreaksIt(t *testing.T) {
	h := bootServer(t, "bind9")
	declareFile(h.Machine, "/etc/bind/db.new", strings.Replace(h.Read("/etc/bind/db.new"), "2.20", "2.320", 1))
	wantFault(h.Machine, h.check, "bad dotted quad")
	const broken = "zone \"gone.lan\" { type master; file \"/etc/bind/db.gone\"; };\n"
	h.declare(h.text+broken, true)
	wantFault(h.Machine, h.check, "so the server keeps running")
	h.restartWith(h.edited(h.before) + broken)
	h.Apply()
	h.mustServe("beside the broken zone")
}

func TestARowTestsTheFileThatTheUnitNames(t *testing.T) {
	h := bootServer(t, "prometheus")
	h.Write(h.file, "not: in use\n")
	h.file = "/etc/prometheus/other.yml"
	h.Write("/etc/default/prometheus", `ARGS="--config.file=`+h.file+`"`+"\n")
	h.restartWith(h.text)
	h.declare(h.edited(h.typo), false)
	wantFault(h.Machine, h.check, h.file)
}

func TestEximsOwnFileReplacesDebiansTemplate(t *testing.T) {
	h := bootServer(t, "exim4-daemon-light")
	h.Write(h.file, h.edited(h.typo))
	h.file, h.text = "/etc/exim4/exim4.conf", "keep_environment =\n"+h.text
	h.restartWith(h.edited(h.before))
	h.declare(h.text, true)
	h.Apply()
	h.declare(h.edited(h.typo), false)
	leavesNoTrace(h.Machine, func() { wantFault(h.Machine, h.check, "smtp_baner") })
}

func TestCaddyWithJSONIsNotTested(t *testing.T) {
	h := bootServer(t, "caddy")
	h.file, h.text, h.trigger = "/etc/caddy/caddy.json", h.Sh(h.test), "restart"
	h.Unit("caddy.service.d/json.conf", "[Service]\nExecStart=\nExecStart=/usr/bin/caddy run --config "+h.file+"\n")
	h.restartWith(h.edited(h.before))
	h.declare(h.text, true)
	harness.Says(t, h.ApplyFails(0), "could not check config:caddy")
	h.mustServe("after the change")
}

func TestAFaultWithoutAFileNameQuotesNoSensitiveFile(t *testing.T) {
	h := bootServer(t, "samba")
	h.Declare(mayWait + fmt.Sprintf("file %q {\n  content = %q\n  sensitive = true\n  mode = \"0644\"\n}\n", h.file, h.text+"read only = SEKRET\n"))
	if output := h.ApplyFails(3); strings.Contains(output, "SEKRET") || !strings.Contains(output, "may hold secrets") {
		t.Error(output)
	}
}
