package servers

// ownMistakes are twenty mistakes that were chosen against the rule of the early end, before that was built. They are keyed
// like studyMistakes.
var ownMistakes = map[string][]trial{
	"nginx": {
		{name: "RuntimeMaxSec", dies: true, verbs: restart, dropIn: "[Service]\nRuntimeMaxSec=2"},
		{name: "a watchdog that nobody feeds", dies: true, verbs: restart, dropIn: "[Service]\nWatchdogSec=2\nLimitCORE=0"},
		{name: "the reload leaves a job that stops it", verbs: reload, dropIn: "[Service]\nExecReload=" + stopsLater},
		{name: "the same under traffic", verbs: reload, dropIn: "[Service]\nExecReload=" + stopsLater, client: flood},
		{name: "a taken port, and no log", verbs: reload, add: "server { listen 127.0.0.1:7070; }", prepare: silenceNginx},
		{name: "the reload does nothing", verbs: reload, dropIn: "[Service]\nExecReload=\nExecReload=/bin/true"},
	},
	"apache2": {
		{name: "no threads, and no log", verbs: both, add: "ThreadStackSize 900000000000000\nErrorLog /dev/null"},
		{name: "the log program stops it", dies: true, verbs: reload, add: `CustomLog "|$sleep 1.5; kill $(cat /run/apache2/apache2.pid)" common`},
		{name: "a missing directory for its mutex", verbs: reload, add: "Mutex file:/nowhere default"},
	},
	"php-fpm": {
		{name: "the preload computes, and fails", dies: true, verbs: reload, prepare: preload("$t = microtime(true); while (microtime(true) < $t + 1.5);")},
		{name: "the preload waits for a silent database", dies: true, verbs: reload, prepare: preload(`$s = fsockopen("127.0.0.1", 7070); stream_set_timeout($s, 1); fgets($s);`)},
		{name: "a missing directory for its socket", verbs: reload, add: pool("www-data", "/nowhere/z", "static")},
	},
	"postgresql": {
		{name: "a recovery without its archive", verbs: restart, add: "restore_command = 'sleep 1.5; exit 200'", prepare: "cd /var/lib/postgresql/*/main; touch standby.signal"},
		{name: "a setting that needs a restart", verbs: reload, add: "shared_buffers = 64MB"},
	},
	"openssh-server": {
		{name: "bound to a unit that dies", dies: true, verbs: restart, dropIn: "[Unit]\nBindsTo=dies.service\nAfter=dies.service", prepare: writeDyingUnit},
		{name: "an alarm from its wrapper", dies: true, verbs: restart, dropIn: "[Service]\nRestart=no\nExecStart=\nExecStart=/usr/bin/perl -e 'alarm 2; exec qw(/usr/sbin/sshd -D)'"},
	},
	"bind9":   {{name: "stopped with a unit that dies", dies: true, verbs: restart, dropIn: "[Unit]\nWants=dies.service\nStopPropagatedFrom=dies.service", prepare: writeDyingUnit}},
	"unbound": {{name: "under timeout(1)", dies: true, verbs: restart, dropIn: "[Service]\nNotifyAccess=all\nExecStart=\nExecStart=/usr/bin/timeout 2 /usr/sbin/unbound -d -p"}},
	"dnsmasq": {{name: "it moves to another port", verbs: restart, add: "port=5353"}},
	"caddy":   {{name: "a log in a missing directory", verbs: restart, add: ":8201 {\n\tlog {\n\t\toutput file /usr/nowhere/a.log\n\t}\n}"}},
}

const (
	stopsLater     = `/bin/sh -c '(sleep 1.5; kill $MAINPID) &'`
	silenceNginx   = "sed -i 's,^error_log .*,error_log /dev/null;,' /etc/nginx/nginx.conf; systemctl restart nginx"
	writeDyingUnit = `printf '[Service]\nExecStart=/bin/sh -c "sleep 1.5; exit 1"\n' >/run/systemd/system/dies.service`
)
