package servers

import "golem/e2e/internal/machine"

// A server is one of Debian's servers with a good change of one file, and two mistakes in that file.
type server struct {
	name    string // of its package
	unit    string
	trigger string // "reload" or "restart"
	// versions is a directory with one entry, which replaces VERSION in the unit, the file and the test.
	versions string
	setup    string // a shell script that runs before the server's first start
	file     string
	text     string // of the file, after the good change
	before   edit   // gives the text before the good change
	probe    string // a shell script with a real client, which succeeds only after the good change
	// check is golem's built-in check, and test the program's own test. Both are "" for a server without a row.
	check, test      string
	typo, wrongValue edit
}

// An edit replaces a part of a server's text.
type edit struct {
	from, to string
	// isAccepted marks a mistake that the server loads without a complaint. Only a check block can catch it.
	isAccepted bool
}

func replace(from, to string) edit { return edit{from: from, to: to} }

func accepted(from, to string) edit { return edit{from: from, to: to, isAccepted: true} }

const (
	writePages = "mkdir -p /srv/old /srv/new; echo old >/srv/old/index.html; echo new >/srv/new/index.html\n"
	getPage    = "curl -fsS http://127.0.0.1:8080/index.html | grep new"
	resolve    = "dig +short +tries=1 +time=1 @127.0.0.1 www.office.lan | grep 192.0.2.20"
	// writeZones writes db.old and db.new into the current directory.
	writeZones = `printf '$TTL 60\n@ SOA ns root 1 60 60 60 60\n@ NS ns\nns A 192.0.2.1\nwww A 192.0.2.10\n' >db.old
sed 's/root 1/root 2/; s/2.10/2.20/' db.old >db.new`
	greetSMTP = `(sleep 0.3; printf 'QUIT\r\n') | nc -w 3 127.0.0.1 25 | grep '^220 .*new'`
)

// dovecotCertificate returns the beginning of a setting that dovecot 2.4 renamed.
func dovecotCertificate() string {
	if machine.Suite == "trixie" {
		return "ssl_server_cert_file = "
	}
	return "ssl_cert = <"
}

//nolint:misspell // the typos are meant, and mosquitto is a package
var servers = []server{
	{
		name: "nginx", unit: "nginx", trigger: "reload", check: "config:nginx", test: "nginx -t", setup: writePages,
		file: "/etc/nginx/conf.d/site.conf", text: "server {\n  listen 8080;\n  root /srv/new;\n}\n", before: replace("new", "old"),
		probe: "rm -f /tmp/page; /usr/lib/apt/apt-helper download-file http://127.0.0.1:8080/index.html /tmp/page; grep new /tmp/page",
		typo:  replace("listen", "lisen"), wrongValue: accepted("/srv/new", "/srv/www"),
	},
	{
		name: "unbound", unit: "unbound", trigger: "reload", check: "config:unbound", test: "unbound-checkconf",
		setup: "echo nameserver 127.0.0.1 >/etc/resolv.conf; rm /etc/unbound/unbound.conf.d/root-auto-trust-anchor-file.conf",
		file:  "/etc/unbound/unbound.conf.d/office.conf", text: "server:\n  local-data: \"www.office.lan. A 192.0.2.20\"\n",
		before: replace("2.20", "2.10"), probe: "getent hosts www.office.lan | grep 192.0.2.20",
		typo: replace("local-data", "local-date"), wrongValue: replace("2.20", "2.320"),
	},
	{
		name: "redis-server", unit: "redis-server", trigger: "restart", setup: "echo include /etc/redis/local.conf >>/etc/redis/redis.conf",
		file: "/etc/redis/local.conf", text: "maxmemory-policy allkeys-lru\ndir /var/lib/redis\n", before: replace("lru", "lfu"),
		probe: "redis-cli config get maxmemory-policy | grep allkeys-lru",
		typo:  replace("policy", "polcy"), wrongValue: replace("/var/lib/redis", "/srv/redis"),
	},
	{
		name: "openssh-server", unit: "ssh", trigger: "reload", check: "config:sshd", test: "sshd -t",
		file: "/etc/ssh/sshd_config.d/hard.conf", text: "PasswordAuthentication no\n", before: replace(" no", " yes"),
		probe: "ssh -o BatchMode=yes -o StrictHostKeyChecking=no 127.0.0.1 true 2>&1 | grep -F '(publickey)'",
		typo:  replace("Authentication", "Authentification"), wrongValue: replace(" no", " off"),
	},
	{
		name: "apache2", unit: "apache2", trigger: "reload", check: "config:apache", test: "apache2ctl -t", setup: writePages,
		file:   "/etc/apache2/sites-enabled/site.conf",
		text:   "Listen 8080\n<VirtualHost *:8080>\n  DocumentRoot /srv/new\n  <Location />\n    Require all granted\n  </Location>\n</VirtualHost>\n",
		before: replace("new", "old"), probe: getPage,
		typo: replace("DocumentRoot", "DocumentRot"), wrongValue: accepted("Listen 8080", "Listen 8008"),
	},
	{
		name: "haproxy", unit: "haproxy", trigger: "reload", check: "config:haproxy", test: "haproxy -c -f /etc/haproxy/haproxy.cfg",
		file: "/etc/haproxy/haproxy.cfg",
		text: "global\n  maxconn 100\ndefaults\n  mode http\n  timeout client 5s\nfrontend site\n  bind 127.0.0.1:8080\n" +
			"  http-request return status 200 content-type text/plain string new\n",
		before: replace("new", "old"), probe: getPage,
		typo: replace("frontend", "fronted"), wrongValue: replace("127.0.0.1", "192.0.2.9"),
	},
	{
		name: "php-fpm", unit: "phpVERSION-fpm", trigger: "reload", versions: "/etc/php", check: "config:php-fpm", test: "php-fpmVERSION -t",
		file:   "/etc/php/VERSION/fpm/pool.d/site.conf",
		text:   "[site]\nuser = www-data\nlisten = 127.0.0.1:9000\npm = static\npm.max_children = 1\nping.path = /ping\nping.response = new\n",
		before: replace("new", "old"),
		probe:  "SCRIPT_NAME=/ping SCRIPT_FILENAME=/ping REQUEST_METHOD=GET cgi-fcgi -bind -connect 127.0.0.1:9000 | grep new",
		typo:   replace("max_children", "max_childs"), wrongValue: replace("www-data", "www"),
	},
	{
		name: "postgresql", unit: "postgresql", trigger: "reload", versions: "/etc/postgresql", check: "config:postgresql",
		test: "runuser -u postgres -- /usr/lib/postgresql/VERSION/bin/postgres -C port -D /etc/postgresql/VERSION/main",
		file: "/etc/postgresql/VERSION/main/conf.d/site.conf", text: "work_mem = 16MB\n", before: replace("16", "8"),
		probe: "runuser -u postgres -- psql -Atc 'show work_mem' | grep 16MB",
		typo:  replace("work_mem", "work_men"), wrongValue: replace("MB", "M"),
	},
	{
		name: "postfix", unit: "postfix", trigger: "reload", check: "config:postfix", test: "postmap -q x static:x",
		file:   "/etc/postfix/main.cf",
		text:   "compatibility_level = 3.6\nmyhostname = host1.test\nalias_maps =\nsmtpd_banner = host1.test new\nmessage_size_limit = 25000000\n",
		before: replace("new", "old"), probe: greetSMTP,
		typo: replace("smtpd_banner", "smtpd_baner"), wrongValue: replace("25000000", "25M"),
	},
	{
		name: "nftables", unit: "nftables", trigger: "reload", check: "config:nftables", test: "nft -c -f /etc/nftables.conf",
		file:   "/etc/nftables.conf",
		text:   "flush ruleset\ntable inet filter {\n  chain input {\n    type filter hook input priority 0\n    tcp dport 22 drop\n  }\n}\n",
		before: replace("drop", "accept"), probe: "nc -vz -w 1 127.0.0.1 22 2>&1 | grep 'timed out'",
		typo: replace("dport", "dprot"), wrongValue: accepted("22", "222"),
	},
	{
		name: "dnsmasq", unit: "dnsmasq", trigger: "restart", check: "config:dnsmasq", test: "dnsmasq --test -7 /etc/dnsmasq.d",
		file: "/etc/dnsmasq.d/office.conf", text: "address=/www.office.lan/192.0.2.20\n", before: replace("2.20", "2.10"), probe: resolve,
		typo: replace("address", "adress"), wrongValue: replace("2.20", "2.320"),
	},
	{
		name: "bind9", unit: "named", trigger: "reload", check: "config:bind", test: "named-checkconf -z", setup: "cd /etc/bind\n" + writeZones,
		file: "/etc/bind/named.conf.local", text: "zone \"office.lan\" {\n  type master;\n  file \"/etc/bind/db.new\";\n};\n",
		before: replace("new", "old"), probe: resolve,
		typo: replace("master;", "master"), wrongValue: replace("bind/db", "bind/zones/db"),
	},
	{
		name: "exim4-daemon-light", unit: "exim4", trigger: "reload", check: "config:exim", test: "update-exim4.conf -o /tmp/exim; exim4 -C /tmp/exim -bV",
		file: "/etc/exim4/exim4.conf.localmacros", text: "smtp_banner = host1.test new\nsmtp_accept_max = 50\n",
		before: replace("new", "old"), probe: greetSMTP,
		typo: replace("smtp_banner", "smtp_baner"), wrongValue: replace("50", "unlimited"),
	},
	{
		name: "dovecot-imapd", unit: "dovecot", trigger: "reload", check: "config:dovecot", test: "doveconf -x",
		file: "/etc/dovecot/conf.d/99-site.conf", text: "login_greeting = new\n" + dovecotCertificate() + "/etc/dovecot/private/dovecot.pem\n",
		before: replace("new", "old"), probe: `printf 'a LOGOUT\r\n' | nc -w 3 127.0.0.1 143 | grep '] new'`,
		typo: replace("greeting", "greting"), wrongValue: replace("private/", "ssl/"),
	},
	{
		name: "prometheus", unit: "prometheus", trigger: "reload", check: "config:prometheus", test: "promtool check config /etc/prometheus/prometheus.yml",
		file:   "/etc/prometheus/prometheus.yml",
		text:   "scrape_configs:\n  - job_name: new\n    static_configs:\n      - targets: ['localhost:9090']\n",
		before: replace("new", "old"), probe: "curl -fsS http://127.0.0.1:9090/api/v1/status/config | grep 'job_name: new.*localhost:9090'",
		typo: replace("static_configs", "static_config"), wrongValue: accepted("9090", "9009"),
	},
	{
		name: "squid", unit: "squid", trigger: "reload", check: "config:squid", test: "squid -k parse 2>/tmp/said; ! grep ERROR /tmp/said",
		setup: "cd /etc/squid; echo 127.0.0.3 >old.list; echo 127.0.0.2 >new.list\n" +
			`printf 'http_port 3128\nshutdown_lifetime 0 seconds\ninclude /etc/squid/conf.d/*.conf\nhttp_access allow localhost\n' >squid.conf`,
		file: "/etc/squid/conf.d/blocked.conf", text: "acl blocked dst \"/etc/squid/new.list\"\nhttp_access deny blocked\n",
		before: replace("new", "old"), probe: "curl -sI -x 127.0.0.1:3128 http://127.0.0.2/ | grep ' 403 '",
		typo: replace("http_access", "http_acess"), wrongValue: replace("new.list", "new.txt"),
	},
	{
		name: "rsyslog", unit: "rsyslog", trigger: "restart", check: "config:rsyslog", test: "rsyslogd -N1",
		setup: `sed -i /imklog/d /etc/rsyslog.conf; echo 'input(type="imuxsock" socket="/run/app.log")' >/etc/rsyslog.d/input.conf`,
		file:  "/etc/rsyslog.d/app.conf", text: "local3.info action(type=\"omfile\" file=\"/var/log/new.log\")\n", before: replace("new", "old"),
		probe: `logger -u /run/app.log -p local3.info "probe $$."; sleep 0.3; grep -F "probe $$." /var/log/new.log`,
		typo:  replace("file=", "fiel="), wrongValue: replace("local3", "local8"),
	},
	{
		name: "fail2ban", unit: "fail2ban", trigger: "reload", check: "config:fail2ban", test: "fail2ban-client -t", setup: "touch /var/log/auth.log",
		file: "/etc/fail2ban/jail.local", text: "[sshd]\nbackend = polling\nbanaction = nftables\nlogpath = /var/log/auth.log\nmaxretry = 3\n",
		before: replace("3", "4"), probe: "fail2ban-client get sshd maxretry | grep -x 3",
		typo: replace("[sshd]", "[sshd"), wrongValue: replace("auth.log", "secure"),
	},
	{
		name: "caddy", unit: "caddy", trigger: "reload", check: "config:caddy", test: "caddy adapt --config /etc/caddy/Caddyfile", setup: writePages,
		file: "/etc/caddy/Caddyfile", text: ":8080 {\n\troot * /srv/new\n\tfile_server\n}\n", before: replace("new", "old"), probe: getPage,
		typo: replace("file_server", "fileserver"), wrongValue: accepted("8080", "8008"),
	},
	{
		name: "lighttpd", unit: "lighttpd", trigger: "restart", check: "config:lighttpd", test: "lighttpd -tt -f /etc/lighttpd/lighttpd.conf",
		setup: writePages, file: "/etc/lighttpd/conf-enabled/50-site.conf",
		text:   "$SERVER[\"socket\"] == \"127.0.0.1:8080\" {\n  server.document-root = \"/srv/new\"\n}\n",
		before: replace("new", "old"), probe: getPage,
		typo: replace("new\"", "new"), wrongValue: replace("127.0.0.1", "192.0.2.9"),
	},
	{
		name: "samba", unit: "smbd", trigger: "reload", check: "config:samba", test: "testparm -s 2>/tmp/said; ! grep Unknown /tmp/said",
		setup: writePages, file: "/etc/samba/smb.conf",
		text:   "[global]\nmap to guest = bad user\nload printers = no\n[site]\npath = /srv/new\nguest ok = yes\n",
		before: replace("new", "old"), probe: "smbclient -N //127.0.0.1/site -c 'get index.html -' | grep -x new",
		typo: replace("guest ok", "gest ok"), wrongValue: accepted("/srv/new", "/srv/www"),
	},
	{
		name: "memcached", unit: "memcached", trigger: "restart",
		file: "/etc/memcached.conf", text: "-u memcache\n-l 127.0.0.1\n--conn-limit=200\n", before: replace("200", "100"),
		probe: `printf 'stats settings\r\nquit\r\n' | nc -w 3 127.0.0.1 11211 | grep 'maxconns 200'`,
		typo:  replace("conn-limit", "con-limit"), wrongValue: replace("memcache", "memcached"),
	},
	{
		name: "mosquitto", unit: "mosquitto", trigger: "reload",
		setup: "cd /etc/mosquitto; for p in old new; do mosquitto_passwd -b -c $p.passwd sensor $p; chown mosquitto: $p.passwd; done",
		file:  "/etc/mosquitto/conf.d/site.conf", text: "listener 1883 127.0.0.1\npassword_file /etc/mosquitto/new.passwd\n",
		before: replace("new", "old"), probe: "mosquitto_pub -h 127.0.0.1 -u sensor -P new -t room -m 20",
		typo: replace("password_file", "pasword_file"), wrongValue: replace("new.passwd", "passwd"),
	},
	{
		name: "vsftpd", unit: "vsftpd", trigger: "restart", setup: writePages,
		file: "/etc/vsftpd.conf", text: "listen=YES\nanonymous_enable=YES\nanon_root=/srv/new\n", before: replace("new", "old"),
		probe: "curl -fsS ftp://127.0.0.1/index.html | grep new",
		typo:  replace("anonymous_enable", "anonymous_enabled"), wrongValue: replace("enable=YES", "enable=ON"),
	},
	{
		name: "supervisor", unit: "supervisor", trigger: "restart",
		file: "/etc/supervisor/conf.d/worker.conf", text: "[program:new]\ncommand=/bin/sleep infinity\nstartsecs=0\n",
		before: replace("new", "old"), probe: "supervisorctl status new | grep RUNNING",
		typo: replace("command", "comand"), wrongValue: replace("/bin/", "/opt/"),
	},
	{
		name: "pgbouncer", unit: "pgbouncer", trigger: "reload", setup: `echo '"admin" ""' >/etc/pgbouncer/userlist.txt`,
		file: "/etc/pgbouncer/pgbouncer.ini",
		text: "[pgbouncer]\nlogfile = /var/log/postgresql/pgbouncer.log\nlisten_addr = 127.0.0.1\nauth_type = trust\n" +
			"auth_file = /etc/pgbouncer/userlist.txt\nadmin_users = admin\npool_mode = transaction\n",
		before: replace("transaction", "session"),
		probe:  "psql -h 127.0.0.1 -p 6432 -U admin -Atc 'show config' pgbouncer | grep '^pool_mode|transaction'",
		typo:   replace("pool_mode", "poolmode"), wrongValue: replace("transaction", "query"),
	},
	{
		name: "snmpd", unit: "snmpd", trigger: "reload",
		file: "/etc/snmp/snmpd.conf", text: "agentaddress 127.0.0.1\nrocommunity office 127.0.0.1\nsysLocation new\n",
		before: replace("new", "old"), probe: "snmpget -v2c -r 0 -c office 127.0.0.1 1.3.6.1.2.1.1.6.0 | grep new",
		typo: replace("rocommunity", "rocomunity"), wrongValue: accepted("office 127.0.0.1", "office 192.0.2.9"),
	},
	{
		name: "nsd", unit: "nsd", trigger: "restart",
		setup: `cd /etc/nsd; echo 'server: database: ""' >nsd.conf.d/no-cache.conf; ` + writeZones,
		file:  "/etc/nsd/nsd.conf.d/office.conf", text: "zone:\n  name: office.lan\n  zonefile: /etc/nsd/db.new\n",
		before: replace("new", "old"), probe: resolve,
		typo: replace("zonefile", "zone-file"), wrongValue: replace("nsd/db", "nsd/zones/db"),
	},
	{
		name: "tinyproxy", unit: "tinyproxy", trigger: "restart", setup: "cd /etc/tinyproxy; echo 127.0.0.3 >old.list; echo 127.0.0.2 >new.list",
		file: "/etc/tinyproxy/tinyproxy.conf",
		text: "User tinyproxy\nGroup tinyproxy\nPort 8888\nPidFile \"/run/tinyproxy/tinyproxy.pid\"\n" +
			"LogFile \"/var/log/tinyproxy/tinyproxy.log\"\nFilter \"/etc/tinyproxy/new.list\"\n",
		before: replace("new", "old"), probe: "curl -sI -x 127.0.0.1:8888 http://127.0.0.2/ | grep ' 403 '",
		typo: replace("Filter", "Fliter"), wrongValue: replace("new.list", "new.txt"),
	},
	{
		name: "monit", unit: "monit", trigger: "reload",
		file:   "/etc/monit/conf.d/site",
		text:   "set httpd port 2812 use address 127.0.0.1 allow 127.0.0.1\ncheck program new with path /bin/true\n  if status != 0 then alert\n",
		before: replace("new", "old"), probe: `curl -fsS http://127.0.0.1:2812/_status | grep "Program 'new'"`,
		typo: replace("check", "chek"), wrongValue: replace("/bin/", "/opt/"),
	},
}
