package reloads

const (
	monitPage = "curl -fsS http://127.0.0.1:2812/"
	// monitRuntime prints Monit's own page of its settings, without its pid.
	monitRuntime = monitPage + `_runtime | sed 's/<tr>/\n/g' | grep '^<td>' | grep -v 'Process id\|securitytoken'`
	// withoutHTTPD pauses a check through the web interface, and then turns that off.
	withoutHTTPD = `monit unmonitor paused; until monit summary | grep 'paused.*Not monitored'; do sleep 0.1; done
rm /etc/monit/conf.d/httpd; systemctl reload monit; while nc -z 127.0.0.1 2812; do sleep 0.1; done`
)

// monitCheck adds a check named site, whose page lists its rules.
func monitCheck(kind, rest string) change {
	return change{name: "check " + kind, add: "check " + kind + " site " + rest, shows: monitPage + `site | sed 's,</tr>,\n,g' | grep -o "class='rule'.*"`}
}

func monitSet(name, rest string) change { return change{name: name, add: "set " + name + " " + rest} }

var _ = add(server{
	name: "Monit", unit: "monit", file: "/etc/monit/conf.d/site",
	setup: `cd /etc/monit/conf.d; echo 'set httpd port 2812 use address 127.0.0.1 allow 127.0.0.1' >httpd; mkfifo /srv/fifo
printf 'set daemon 1\nset ssl { verify: enable }\ncheck program paused with path "/usr/bin/touch /run/paused"\n  if status != 0 then alert\n' >site`,
	ready: "[ ! -e /etc/monit/conf.d/httpd ] || " + monitPage + "_ping", says: monitRuntime,
	// Only the web interface shows the settings, and a reload closes it.
	isNeverUnasked: true,
	source:         "monit(1): each statement SET that the web interface shows, and each kind of CHECK",
	settings: []change{
		{name: "daemon", from: "set daemon 1", to: "set daemon 2"},
		monitSet("log", "/var/log/other.log"),
		monitSet("statefile", "/var/lib/monit/other"),
		monitSet("alert", "root@localhost only on { timeout }"),
		monitSet("mailserver", "127.0.0.1 port 2525"),
		monitSet("mail-format", "{ subject: news }"),
		monitSet("eventqueue", "basedir /var/lib/monit/queue slots 7"),
		monitSet("limits", "{ programOutput: 1024 B }"),
		monitSet("onreboot", "nostart"),
		{name: "ssl", from: "verify: enable", to: "verify: disable"},
		{name: "no ssl", from: "set ssl { verify: enable }"},
		{name: "httpd port", files: map[string]string{"/etc/monit/conf.d/httpd": "set httpd port 2812 allow 127.0.0.1\n"}},
		{name: "httpd unixsocket", files: map[string]string{"/etc/monit/conf.d/httpd": "+ unixsocket /run/monit.sock"}},
		monitCheck("process", "matching systemd\n  if children > 500 then alert"),
		monitCheck("file", "path /etc/hostname\n  if size > 1 MB then alert"),
		monitCheck("fifo", "path /srv/fifo\n  if failed uid root then alert"),
		monitCheck("filesystem", "path /run\n  if space usage > 99% then alert"),
		monitCheck("directory", "path /srv\n  if failed uid root then alert"),
		monitCheck("host", "address 127.0.0.1\n  if failed port 2812 then alert"),
		monitCheck("system", "\n  if memory usage > 99% then alert"),
		monitCheck("program", "path /bin/true\n  if status != 0 then alert"),
		monitCheck("network", "interface lo\n  if upload > 1 GB/s then alert"),
	},
	trials: []trial{
		{
			name: "with a paused check", state: withoutHTTPD, keeps: "rm -f /run/paused; sleep 2.5; test ! -e /run/paused",
			change: change{
				add:   "check program site with path \"/usr/bin/touch /run/site\"\n  if status != 0 then alert",
				shows: "rm -f /run/site; sleep 2.5; ls /run/site",
			},
		},
		{
			// Monit serves one request at a time, so the second of these clients waits in the socket's queue.
			name: "with its web interface", change: monitSet("onreboot", "nostart"), loss: "closes its web interface",
			clients: clients{slow: `exec 3<>/dev/tcp/127.0.0.1/2812; printf 'GET /_ping HTTP/1.0\r\n' >&3; sleep 1; printf '\r\n' >&3; expect ' 200 '`},
		},
	},
})
