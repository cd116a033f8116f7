package reloads

const haproxySite = `global
	presetenv STAGE old
	setenv ZONE old
	# more global
frontend site
	bind :8080
	bind :8443 ssl crt /etc/site/site.pem
	acl blocked src -f /etc/haproxy/blocked.acl
	acl private path -i /private
	http-request deny if blocked || private
	http-response set-header X-Seen "%[env(STAGE)] %[env(ZONE)] %[str(a),map(/etc/haproxy/names.map)] %[be_id] %[srv_name]"
	default_backend app
	# more frontend
backend app
	server one 127.0.0.1:9001 check
	server spare 127.0.0.1:9001 backup weight 5
	server off 127.0.0.1:9001 disabled
	# more backend
listen plain
	mode tcp
	option tcplog
	bind 127.0.0.1:8085
	server one 127.0.0.1:9001
listen stats
	bind 127.0.0.1:8404
	stats uri /
	# more stats
`

const haproxySetup = webSetup + "cat >>/etc/haproxy/haproxy.cfg <<'END'\n" + haproxySite + `END
printf '# names\na  one\n' >/etc/haproxy/names.map; echo 192.0.2.1 >/etc/haproxy/blocked.acl
cat >>/root/functions.sh <<'END'
tell() { echo "@1 $*" | nc -NU /run/haproxy-master.sock; }
worker() { tell show info | sed -n 's/^Pid: //p'; }
# HAProxy 3.0 computes its soft limit of files, and gets one more after any reload.
observe() { listeners; credentials $(worker) | sed 's/open files [0-9]*/open files/'; }
END`

func haproxyLine(section, line, shows string) change {
	return change{from: "# more " + section, to: line, shows: shows}
}

func haproxyWith(section, lines string) string {
	return "sed -i 's/# more " + section + "/" + lines + `\n&/' /etc/haproxy/haproxy.cfg` + "\n"
}

const (
	haproxyTable = "stick-table type ip size 1k store gpc0"
	haproxyBan   = "tell set table site key 192.0.2.7 data.gpc0 1"
	haproxyKeeps = "tell show table site | grep 192.0.2.7"
	haproxyPage  = "curl -s http://127.0.0.1:8404/"
)

var haproxyBackend = change{
	name: "backend", add: "backend shop\n\tserver one 127.0.0.1:9001", shows: "tell show backend", isCommon: true,
}

var _ = add(server{
	name: "HAProxy", unit: "haproxy", file: "/etc/haproxy/haproxy.cfg", setup: haproxySetup, ready: "curl -fs http://127.0.0.1:8080/",
	says: "get /; tell show info | grep -E '^(node|description|ConnRateLimit|Maxpipes|Nbthread):'",
	source: "the global keywords and the keyword matrix in configuration.txt of 2.6, shuffled: the first 20 that a client or an operator " +
		"can see. Then the common changes, and those of the sockets and the environment that a new worker inherits",
	settings: []change{
		haproxyLine("frontend", "timeout http-keep-alive 100",
			`exec 3<>/dev/tcp/127.0.0.1/8080; printf 'GET / HTTP/1.1\r\nHost: a\r\n\r\n' >&3; timeout 1.5 cat <&3 >/dev/null; echo $?`),
		haproxyLine("stats", "stats show-legends", haproxyPage+" | grep -c 'cap: '"),
		haproxyLine("frontend", "option tcpka", "exec 3<>/dev/tcp/127.0.0.1/8080; sleep 0.2; ss -Hnto 'sport = 8080' | grep -c keepalive"),
		haproxyLine("backend", "id 77", ""),
		haproxyLine("global", "description new", ""),
		haproxyLine("frontend", "monitor-uri /alive", "get /alive"),
		haproxyLine("frontend", "option httpclose", ""),
		haproxyLine("frontend", "errorloc303 403 /sorry", "get /private"),
		haproxyLine("global", "maxconnrate 900", ""),
		haproxyLine("frontend", "option socket-stats", "tell show stat | grep -c sock-"),
		haproxyLine("global", "node new", ""),
		haproxyLine("global", "profiling.tasks on", "tell show profiling status | head -1"),
		haproxyLine("global", "cpu-map 1/all 0", `grep Cpus_allowed_list /proc/$(worker)/status`),
		haproxyLine("backend", "balance leastconn", "tell show stat | grep -c leastconn"),
		haproxyLine("global", "maxpipes 77\nmaxconn 1000", ""),
		{name: "chroot", from: "chroot /var/lib/haproxy", to: "chroot /srv/site"},
		{name: "group", from: "group haproxy", to: "group nogroup"},
		haproxyLine("global", "tune.bufsize 32768", `get / -H "X-Long: $(printf %020000d 0)" | head -1`),
		haproxyLine("frontend", haproxyTable+" peers local\npeers local\n\tpeer host1 127.0.0.1:10000", "tell show table"),
		haproxyLine("frontend", "redirect location /new if { path /old }", "get /old"),
		haproxyLine("backend", "server-template more 2 127.0.0.1:9001 backup", "tell show servers state | grep -c more"),

		haproxyBackend,
		{name: "renewed certificate", files: map[string]string{"/etc/site/site.pem": "< /root/new.pem"}, shows: "certificate 8443", isCommon: true},
		{name: "map", files: map[string]string{"/etc/haproxy/names.map": "a two\n"}},
		{name: "bind", from: "bind :8080", to: "bind 127.0.0.1:8080"},
		{name: "stats socket", from: "mode 660", to: "mode 600", shows: "stat -c %a /run/haproxy/admin.sock"},
		haproxyLine("frontend", "backlog 77", "backlog 8080"),
		{name: "presetenv", from: "STAGE old", to: "STAGE new"},
		{name: "setenv", from: "ZONE old", to: "ZONE new"},
	},
	clients: clients{quick: webClients.quick, slow: webClients.slow, open: "websocket 8085"},
	trials: []trial{
		{
			name: "in use", change: haproxyBackend, keeps: haproxyKeeps,
			setup: haproxyWith("frontend", haproxyTable+" peers local") + `printf 'peers local\n\tpeer host1 127.0.0.1:10000\n' >>/etc/haproxy/haproxy.cfg`,
			state: haproxyBan,
		},
		{
			name: "with a table without peers", setup: haproxyWith("frontend", haproxyTable), state: haproxyBan, keeps: haproxyKeeps,
			change: haproxyBackend, loss: "empties a stick table",
		},
		{name: "with hard-stop-after", setup: haproxyWith("global", "hard-stop-after 1s"), change: haproxyBackend, loss: "ends long connections"},
		{
			name: "with a drained server", setup: "sed -i '/stats socket/d' /etc/haproxy/haproxy.cfg",
			state: "tell set server app/spare state drain", keeps: "tell show stat | grep DRAIN", change: haproxyBackend, loss: "is drained",
		},
		{
			name: "with a blocked address", state: "tell add acl /etc/haproxy/blocked.acl 192.0.2.7",
			keeps: "tell show acl /etc/haproxy/blocked.acl | grep 192.0.2.7", change: haproxyBackend, loss: "differs from its file",
		},
	},
})
