package reloads

const (
	readSyslog  = "tail -300 /var/log/syslog"
	rsyslogPort = `printf 'module(load="imtcp")\ninput(type="imtcp" address="127.0.0.1" port="514")\n' >/etc/rsyslog.d/port.conf`
)

// rsyslogFile returns a new drop-in, whose effect shows in the file /var/log/app.log after a message.
func rsyslogFile(name, text, shows string) change {
	return change{
		name: name, files: map[string]string{"/etc/rsyslog.d/20-app.conf": text + "\n"}, isCommon: true,
		shows: `rm -f /var/log/app.log; pkill -HUP rsyslogd; sleep 0.2; logger -t app -p local5.info probe; sleep 0.5; ` + shows,
	}
}

var rsyslogRule = rsyslogFile("a rule", "local5.* /var/log/app.log", "grep -o probe /var/log/app.log")

var _ = add(server{
	name: "rsyslog", unit: "rsyslog", file: "/etc/rsyslog.conf",
	// A container has no log of the kernel. Debian's package enables the unit, whose alias systemd's socket needs.
	setup: `sed -i /imklog/d /etc/rsyslog.conf; systemctl enable rsyslog; systemctl start syslog.socket; systemctl restart systemd-journald`,
	ready: logAndFind(readSyslog), source: "rsyslog.conf(5), one of each kind of statement",
	settings: []change{
		rsyslogRule,
		rsyslogFile("a filter", `if $programname == "app" then action(type="omfile" file="/var/log/app.log")`, "grep -o probe /var/log/app.log"),
		rsyslogFile("a template", "$template short,\"%syslogtag%\\n\"\nlocal5.* /var/log/app.log;short", "cat /var/log/app.log"),
		rsyslogFile("a mode", "$FileCreateMode 0600\nlocal5.* /var/log/app.log", "stat -c %a /var/log/app.log"),
		rsyslogFile("a first port", "module(load=\"imudp\")\ninput(type=\"imudp\" address=\"127.0.0.1\" port=\"514\")", ""),
	},
	clients: clients{quick: logAndFind(readSyslog), open: streamAndFind(readSyslog)},
	trials: []trial{
		{name: "in use", change: rsyslogRule},
		{
			name: "with a port", setup: rsyslogPort, change: rsyslogRule, loss: "loses the messages of other hosts",
			clients: clients{open: `exec 3<>/dev/tcp/127.0.0.1/514; echo before >&3; hold; echo "<13>app: after $$." >&3; sleep 1; grep -F "after $$." /var/log/syslog`},
		},
	},
})
