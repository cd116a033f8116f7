package servers

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// A verdict is golem's answer to a change that a server may refuse.
type verdict string

const (
	fails   verdict = "fails"   // the leaf is rolled back
	refuses verdict = "refuses" // exit 1, before any change
	misses  verdict = "misses"  // exit 3, and the change stays without effect
	quotes  verdict = "quotes"  // exit 0, and the report quotes an error
	warns   verdict = "warns"   // exit 0, and the report says that the change is not in effect
	passes  verdict = "passes"  // exit 0 in silence, because the server does not mind
)

func (o outcome) verdict() verdict {
	switch {
	case o.code == 1:
		return refuses
	case o.code == 3 && strings.Contains(o.output, `"outcome":"rolled_back"`):
		return fails
	case o.code == 3:
		return misses
	case len(o.report.NotInEffect) > 0:
		return warns
	case len(o.report.LoggedErrors) > 0:
		return quotes
	}
	return passes
}

// A refusal has one server's ways to meet a taken port and an unreadable file.
type refusal struct {
	// listen makes the server listen on the port 7070. It is added to the server's text, or to the file listenIn. It is
	// "" for a server without a port.
	listen, listenIn string
	listenTrigger    string // replaces the server's trigger
	data             string // a file that the server's text names, or ""
	// These are the verdicts on the taken port, on a text that only root can read, and on such a data file.
	onPort, onText, onData verdict
}

const takePort = `printf '[Socket]\nListenStream=127.0.0.1:7070\nListenDatagram=127.0.0.1:7070\n' >/run/systemd/system/other.socket
printf '[Service]\nExecStart=/bin/sleep infinity\n' >/run/systemd/system/other.service
systemctl daemon-reload; systemctl start other.socket other.service`

// A server that reads its text as root and then gives up root for good gets the warning of a lock-out. With User=, and for BIND, golem refuses.
//
//nolint:misspell // mosquitto is a package
var refusals = map[string]refusal{
	"nginx":          {listen: "server { listen 127.0.0.1:7070; }\n", onPort: fails, onText: passes},
	"unbound":        {listen: "  interface: 127.0.0.1\n  interface: 127.0.0.1@7070\n", onPort: refuses, onText: fails},
	"redis-server":   {listen: "port 7070\n", onPort: fails, onText: refuses},
	"openssh-server": {listen: "Port 22\nPort 7070\n", onPort: fails, onText: passes},
	"apache2":        {listen: "Listen 127.0.0.1:7070\n", onPort: fails, onText: passes},
	"haproxy":        {listen: "  bind 127.0.0.1:7070\n", onPort: fails, onText: passes},
	"php-fpm":        {listen: "[other]\nuser = www-data\nlisten = 127.0.0.1:7070\npm = static\npm.max_children = 1\n", onPort: fails, onText: passes},
	"postgresql":     {listen: "port = 7070\n", onPort: refuses, onText: fails},
	"postfix":        {listen: "127.0.0.1:7070 inet n - y - - smtpd\n", listenIn: "/etc/postfix/master.cf", onPort: fails, onText: passes},
	"nftables":       {onText: passes},
	"dnsmasq":        {listen: "port=7070\n", onPort: fails, onText: warns},
	"bind9": {
		listen: "listen-on port 7070 { 127.0.0.1; };\n", listenIn: "/etc/bind/listen.conf", data: "/etc/bind/db.new",
		onPort: fails, onText: refuses, onData: refuses,
	},
	"exim4-daemon-light": {listen: "daemon_smtp_ports = 25 : 7070\n", onPort: fails, onText: warns},
	"dovecot-imapd":      {listen: "service imap-login {\n  inet_listener other {\n    port = 7070\n  }\n}\n", onPort: fails, onText: passes},
	"prometheus": {
		listen: "ARGS=--web.listen-address=127.0.0.1:7070\n", listenIn: "/etc/default/prometheus", listenTrigger: "restart",
		onPort: fails, onText: refuses,
	},
	"squid":    {listen: "http_port 127.0.0.1:7070\n", data: "/etc/squid/new.list", onPort: fails, onText: passes, onData: passes},
	"rsyslog":  {listen: "module(load=\"imtcp\")\ninput(type=\"imtcp\" address=\"127.0.0.1\" port=\"7070\")\n", onPort: fails, onText: passes},
	"fail2ban": {onText: passes},
	// After such a reload, Caddy 2.6 never tells systemd that it is ready, and the reload's job lasts until golem's timeout.
	"caddy":      {listen: ":7070 {\n\trespond other\n}\n", listenTrigger: "restart", onPort: fails, onText: refuses},
	"lighttpd":   {listen: "$SERVER[\"socket\"] == \"127.0.0.1:7070\" {}\n", onPort: fails, onText: warns},
	"samba":      {listen: "[global]\nsmb ports = 445 7070\n", onPort: refuses, onText: passes},
	"memcached":  {listen: "-p 7070\n", onPort: fails, onText: warns},
	"mosquitto":  {listen: "listener 7070 127.0.0.1\n", data: "/etc/mosquitto/new.passwd", onPort: refuses, onText: fails, onData: fails},
	"vsftpd":     {listen: "listen_port=7070\n", onPort: fails, onText: passes},
	"supervisor": {listen: "[inet_http_server]\nport=127.0.0.1:7070\n", onPort: fails, onText: passes},
	"pgbouncer":  {listen: "listen_port = 7070\n", data: "/etc/pgbouncer/userlist.txt", onPort: refuses, onText: refuses, onData: refuses},
	"snmpd":      {listen: "agentaddress tcp:127.0.0.1:7070\n", onPort: refuses, onText: misses},
	"nsd": {
		listen: "server:\n  ip-address: 127.0.0.1\n  ip-address: 127.0.0.1@7070\n", data: "/etc/nsd/db.new",
		onPort: fails, onText: warns, onData: fails,
	},
	"tinyproxy": {listen: "Port 7070\n", data: "/etc/tinyproxy/new.list", onPort: fails, onText: warns, onData: warns},
	"monit":     {listen: "set httpd port 7070 use address 127.0.0.1 allow 127.0.0.1\n", onPort: fails, onText: passes},
}

func TestNoneOfThirtyServersRefusesAChangeInSilence(t *testing.T) {
	steady.Servers.Only(t, "it installs thirty servers")
	for _, s := range servers {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			m, r := machine.InstalledServersHost(t), refusals[s.name]
			if s.name == "bind9" { // its ports are in a block that it admits only once
				m.Sh(`touch ` + r.listenIn + `; sed -i 's|^options {|& include "` + r.listenIn + `";|' /etc/bind/named.conf.options`)
			}
			h := startServer(m, s, s.edited(s.before))
			if r.listen != "" {
				h.meetTakenPort(r)
			}
			h.restartWith(h.edited(h.before))
			h.meetUnreadableFile(h.file, fmt.Sprintf("content = %q\n", h.text), r.onText)
			if r.data != "" {
				h.restartWith(h.text)
				h.meetUnreadableFile(r.data, "", r.onData)
			}
		})
	}
}

// applyToFile applies some arguments to a file, and wants a verdict. It then restores the file, and drops golem's journal.
func (h serverHost) applyToFile(file, arguments, trigger string, want verdict, examine func(outcome)) {
	h.Must("cp", "--archive", file, "/root/original")
	before := h.Read(file)
	h.Declare(fmt.Sprintf("policy {\nretry { max_attempts = 1 }\n}\nfile %q {\n%s}\nservice %q { %s_on = [%[1]q] }\n", file, arguments, h.unit, trigger))
	o := h.planAndApplyScroll()
	h.T.Logf("%s %s: %v", file, o.verdict(), o)
	if o.verdict() != want {
		h.T.Errorf("golem's answer to %s is %q, want %q:\n%s", arguments, o.verdict(), want, o.output)
	}
	if o.verdict() == fails || o.verdict() == refuses {
		h.Holds(file, before)
		h.Is(h.unit + ".service active")
	}
	examine(o)
	h.Sh("cp --archive /root/original " + file + "; rm -rf /var/lib/golem")
}

func (h serverHost) meetTakenPort(r refusal) {
	h.Sh(takePort)
	file, text := h.file, h.text
	if r.listenIn != "" {
		file, text = r.listenIn, strings.ReplaceAll(h.Read(r.listenIn), "${", "$${")
	}
	h.applyToFile(file, fmt.Sprintf("content = %q\n", text+r.listen), cmp.Or(r.listenTrigger, h.trigger), r.onPort, func(outcome) {})
}

func (h serverHost) meetUnreadableFile(file, content string, want verdict) {
	if want == warns || want == refuses {
		h.Until("the server has given up root", func() bool { return !h.succeeds("ps -U root -o unit | grep -x " + h.unit + ".service") })
	}
	h.applyToFile(file, content+"owner = \"root\"\ngroup = \"root\"\nmode = \"0600\"\n", h.trigger, want, func(o outcome) {
		switch o.verdict() {
		case passes:
			h.mustServe("after a change without a warning")
			if !h.restart() || len(o.plan.NotInEffect) > 0 {
				h.T.Errorf("the server does not start again, or the plan warns: %v", o)
			}
			h.mustServe("after that change and a restart")
		case warns:
			for _, w := range []warnings{o.plan, o.report} {
				if len(w.NotInEffect) != 1 || !strings.Contains(w.NotInEffect[0].Reason, "who cannot read "+file) {
					h.T.Errorf("want one warning of a lock-out in both the plan and the report: %v", o)
				}
			}
		}
	})
}
