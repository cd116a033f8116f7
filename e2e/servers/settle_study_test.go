package servers

import "fmt"

// settlingServers are the servers whose watch may end early, each with a good file. The keys of the mistakes are their names.
var settlingServers = []server{
	{name: "nginx", unit: "nginx", file: "/etc/nginx/conf.d/t.conf", text: "limit_req_zone $binary_remote_addr zone=a:1m rate=9r/s;\n"},
	{name: "libnginx-mod-http-lua", unit: "nginx", file: "/etc/nginx/conf.d/t.conf", setup: "apt-get install --yes nginx"},
	{name: "apache2", unit: "apache2", file: "/etc/apache2/conf-enabled/t.conf", text: "ServerName localhost\n"},
	{
		name: "libapache2-mod-wsgi-py3", unit: "apache2", file: "/etc/apache2/conf-enabled/t.conf", text: "ServerName localhost\n",
		setup: "apt-get install --yes apache2; a2enmod wsgi",
	},
	{name: "php-fpm", unit: "phpVERSION-fpm", versions: "/etc/php", file: "/etc/php/VERSION/fpm/pool.d/z.conf"},
	{name: "postgresql", unit: "postgresql@VERSION-main", versions: "/etc/postgresql", file: "/etc/postgresql/VERSION/main/conf.d/t.conf"},
	{name: "openssh-server", unit: "ssh", file: "/etc/ssh/sshd_config.d/t.conf"},
	{
		name: "bind9", unit: "named", file: "/etc/bind/named.conf.local", text: "zone \"t.test\" { type primary; file \"/etc/bind/db.old\"; };\n",
		setup: "cd /etc/bind; " + writeZones + "\necho '" + bindOptions("") + "' >named.conf.options",
	},
	{
		name: "unbound", unit: "unbound", file: "/etc/unbound/unbound.conf.d/t.conf", text: "server:\n interface: 127.0.0.1\n",
		setup: "rm /etc/unbound/unbound.conf.d/root-auto*; echo ROOT_TRUST_ANCHOR_UPDATE=false >/etc/default/unbound",
	},
	{name: "dnsmasq", unit: "dnsmasq", file: "/etc/dnsmasq.d/t.conf", text: "no-resolv\naddn-hosts=/etc/h\n", setup: "echo 127.0.0.1 a.test >/etc/h; chmod 644 /etc/h"},
	{name: "caddy", unit: "caddy", file: "/etc/caddy/Caddyfile", text: ":8200 {\n\trespond ok\n}\n"},
}

// studyMistakes are the mistakes from which the rule was derived. Port 7070 is taken and silent, and 7002 is closed.
var studyMistakes = map[string][]trial{
	"nginx": {
		{name: "taken port", verbs: both, add: nginxOnTakenPort},
		{name: "taken port, with clients", verbs: reload, add: nginxOnTakenPort, client: traffic},
		{name: "taken port, in a flood", verbs: reload, add: nginxOnTakenPort, client: flood},
		{name: "changed zone key", verbs: reload, edit: replace("$binary_remote_addr", "$host")},
		{name: "workers cannot start", verbs: both, prepare: "sed -i 's/worker_connections 768/worker_connections 90000000000/' /etc/nginx/nginx.conf"},
		{
			name: "the master is stopped", verbs: reload, add: nginxOnTakenPort,
			client: "p=$(cat /run/nginx.pid); trap 'kill -CONT $p' EXIT TERM; kill -STOP $p; sleep 1.5",
		},
		{
			name: "long configuration", verbs: reload, add: "include /etc/nginx/many; server_names_hash_max_size 65536;\n" + nginxOnTakenPort,
			prepare: "seq -f 'server { listen 80; server_name h%g.test; }' 9000 >/etc/nginx/many",
		},
		{name: "cache directory", verbs: reload, add: "proxy_cache_path /srv/c keys_zone=c:1m min_free=9000g;", prepare: "mkdir -p /srv/c; chmod 000 /srv/c"},
		{
			name: "few files", verbs: reload, prepare: "sed -i '1i worker_rlimit_nofile 30;' /etc/nginx/nginx.conf", needsClient: true,
			client: "sleep 2; for i in $(seq 90); do exec {fd}<>/dev/tcp/127.0.0.1/80; done; sleep 9",
		},
	},
	"libnginx-mod-http-lua": {
		{name: "timer", verbs: restart, add: luaTimer},
		{name: "timer, with clients", verbs: both, add: luaTimer, client: traffic},
	},
	"apache2": {
		{name: "taken port", verbs: both, add: "Listen 127.0.0.1:7070"},
		{name: "key is no key", verbs: both, add: apacheModules("ssl") + "Listen 8443\n<VirtualHost *:8443>\nSSLEngine on\nSSLCertificateFile /etc/passwd\n</VirtualHost>"},
		{name: "log is a directory", verbs: reload, add: "CustomLog /var/log common"},
		{name: "log program ends", verbs: reload, add: `CustomLog "|/usr/bin/rotatelogs /nowhere/a" common`},
		{name: "log program ends late", verbs: reload, add: `CustomLog "|$sleep 1.2; exit 1" common`},
		{name: "workers cannot start", verbs: restart, add: "ThreadStackSize 900000000000000"},
		{name: "small stacks", verbs: restart, add: "CoreDumpDirectory /tmp\nThreadStackSize 16384"},
		{name: "missing chroot", verbs: both, add: "ChrootDir /nowhere"},
		{
			name: "health check", verbs: reload,
			add: apacheModules("proxy", "proxy_http", "proxy_balancer", "slotmem_shm", "lbmethod_byrequests", "proxy_hcheck") +
				"<Proxy balancer://b>\nBalancerMember http://127.0.0.1:7002 hcmethod=TCP hcinterval=1\n</Proxy>",
		},
	},
	"libapache2-mod-wsgi-py3": {
		{
			name: "retries", verbs: restart, prepare: "echo 'import time; time.sleep(1); raise OSError()' >/srv/web.py",
			add: "WSGIDaemonProcess a\nWSGIImportScript /srv/web.py process-group=a application-group=main",
		},
		{
			name: "bad module", verbs: restart, prepare: "echo import nothing >/srv/web.py", client: lateClient(80, `GET / HTTP/1.0\r\n\r\n`), needsClient: true,
			add: "WSGIScriptAlias / /srv/web.py\n<Directory /srv>\nRequire all granted\n</Directory>",
		},
	},
	"php-fpm": {
		{name: "taken port", verbs: both, add: pool("www-data", "127.0.0.1:7070", "static")},
		{name: "wrong user", verbs: reload, add: pool("nothing", "/run/php/z", "static")},
		{name: "workers die in a loop", verbs: both, add: pool("www-data", "/run/php/z", "static") + "apparmor_hat = x"},
		{name: "bad module", verbs: reload, prepare: "cd /etc/php/*/fpm; echo extension=nothing.so >conf.d/99.ini"},
		{name: "the preload retries", verbs: reload, prepare: preload("sleep(1);")},
		{
			name: "on demand", verbs: reload, add: pool("www-data", "127.0.0.1:8500", "ondemand") + "apparmor_hat = x\ncatch_workers_output = yes",
			client: lateClient(8500, "x"), needsClient: true,
		},
	},
	"postgresql": {
		{name: "taken port", verbs: restart, add: "port = 7070\nlisten_addresses = '127.0.0.1'"},
		{name: "bad module", verbs: restart, add: "shared_preload_libraries = 'nothing'"},
		{name: "missing key", verbs: reload, add: "ssl = on\nssl_key_file = '/etc/nothing.key'"},
		{name: "bad rule", verbs: reload, prepare: "cd /etc/postgresql/*/main; echo host all all 127.0.0.1/32 cert >>pg_hba.conf"},
		{
			name: "archive command", verbs: reload, add: "archive_command = 'false'\narchive_timeout = 1",
			prepare: "cd /etc/postgresql/*/main; echo archive_mode = on >>postgresql.conf; systemctl restart 'postgresql@*'",
		},
		{name: "log directory", verbs: restart, add: "logging_collector = on\nlog_directory = '/usr'"},
		{name: "library", verbs: reload, add: "session_preload_libraries = 'nothing'", client: "sleep 2; runuser -u postgres -- psql -c select", needsClient: true},
		{name: "autovacuum each second", verbs: reload, add: "session_preload_libraries = 'nothing'\nautovacuum_naptime = 1"},
	},
	"openssh-server": {
		{name: "taken port", verbs: both, add: "ListenAddress 127.0.0.1:7070"},
		{name: "one of two ports taken", verbs: reload, add: "ListenAddress 127.0.0.1:22\nListenAddress 127.0.0.1:7070"},
		{
			name: "missing command", verbs: reload, add: "Banner /nowhere\nAuthorizedKeysCommand /nowhere\nAuthorizedKeysCommandUser nothing",
			client: lateClient(22, `SSH-2.0-x\r\n`), needsClient: true,
		},
	},
	"bind9": {
		{name: "unreadable zone", verbs: both, prepare: "touch /etc/bind/db.old; chown root: /etc/bind/db.old; chmod 600 /etc/bind/db.old"},
		{name: "taken port", verbs: reload, prepare: "echo '" + bindOptions("listen-on port 7070 { 127.0.0.1; };") + "' >/etc/bind/named.conf.options"},
		{name: "large zone, bad end", verbs: reload, prepare: "(seq -f 'h%g A 127.0.0.1' 200000; echo x A nonsense) >>/etc/bind/db.old"},
		{name: "closed primary", verbs: reload, add: `zone "s.test" { type secondary; primaries port 7002 { 127.0.0.1; }; };`},
		{name: "expired secondary", verbs: restart, add: `zone "s.test" { type secondary; file "/usr/s"; primaries port 7002 { 127.0.0.1; }; };`},
		{name: "key directory", verbs: reload, edit: replace("primary;", `primary; dnssec-policy default; inline-signing yes; key-directory "/usr";`)},
	},
	"unbound": {
		{name: "taken port", verbs: restart, add: " port: 7070"},
		{name: "unreadable hints", verbs: both, add: ` root-hints: "/etc/unbound/h"`, prepare: "echo '. 60 NS a.test.' >/etc/unbound/h; chmod 600 /etc/unbound/h"},
		{name: "closed primary", verbs: reload, add: "auth-zone:\n name: s.test\n primary: 127.0.0.1@7002"},
	},
	"dnsmasq": {
		{name: "taken port", verbs: restart, add: "port=7070"},
		{name: "unreadable hosts", verbs: restart, prepare: "chmod 600 /etc/h"},
		{name: "wrong group", verbs: restart, add: "group=nothing"},
		{
			name: "slow lease script", verbs: restart, add: "dhcp-range=127.0.0.50,127.0.0.60\nleasefile-ro\ndhcp-script=/srv/lease",
			prepare: `printf '#!/bin/sh\nsleep 1.5; exit 1\n' >/srv/lease; chmod +x /srv/lease`,
		},
	},
	"caddy": {
		{name: "taken port", verbs: restart, add: ":7070 {\n\trespond ok\n}"},
		{name: "closed upstream", verbs: reload, add: ":8201 {\n\treverse_proxy 127.0.0.1:7002 {\n\t\thealth_uri /\n\t}\n}"},
	},
}

const (
	nginxOnTakenPort = "server { listen 127.0.0.1:7070; }"
	luaTimer         = "init_worker_by_lua_block { ngx.timer.at(1.5, function() error('no database') end) }"

	request = `(exec 3<>/dev/tcp/127.0.0.1/80; printf 'GET / HTTP/1.0\r\n\r\n' >&3; read -r <&3)`
	traffic = "while :; do " + request + "; sleep 0.05; done"
	flood   = "while :; do " + request + "; done"
)

func lateClient(port int, text string) string {
	return fmt.Sprintf("sleep 2; exec 3<>/dev/tcp/127.0.0.1/%d; printf '%s' >&3; sleep 9", port, text)
}

func bindOptions(more string) string {
	return `options { directory "/var/cache/bind"; dnssec-validation no; recursion no; listen-on { 127.0.0.1; }; listen-on-v6 { none; }; ` + more + " };"
}

func apacheModules(names ...string) (text string) {
	for _, name := range names {
		text += fmt.Sprintf("LoadModule %s_module /usr/lib/apache2/modules/mod_%[1]s.so\n", name)
	}
	return text
}

func pool(user, listen, manager string) string {
	return fmt.Sprintf("[z]\nuser = %s\nlisten = %s\npm = %s\npm.max_children = 1\n", user, listen, manager)
}

// preload returns a script after which PHP-FPM runs some code when it loads its settings, and then fails.
func preload(code string) string {
	return "echo '<?php " + code + ` throw new Exception("no database");' >/srv/p.php; chmod 644 /srv/p.php
cd /etc/php/*/fpm; printf 'opcache.preload=/srv/p.php\nopcache.preload_user=www-data\n' >conf.d/99.ini`
}
