package reloads

const apacheSite = `Listen 8080
Listen 8443
ServerName host1
DocumentRoot /srv/site
<Directory /srv>
	Require all granted
	AllowOverride All
</Directory>
<VirtualHost *:8443>
	SSLEngine on
	SSLCertificateFile /etc/site/site.crt
	SSLCertificateKeyFile /etc/site/site.key
</VirtualHost>
ProxyPass /slow http://127.0.0.1:9001/slow disablereuse=on
ProxyPass /stream http://127.0.0.1:9001/stream upgrade=websocket
`

const apacheSetup = webSetup + "cat >/etc/apache2/conf-enabled/zz-site.conf <<'END'\n" + apacheSite + `END
a2enmod -q ssl proxy_http; ln -s ../mods-available/cgi.load /etc/apache2/mods-enabled
mkdir -p /usr/lib/cgi-bin /srv/other; echo other >/srv/other/index.html; echo 'Require all denied' >/srv/site/dir/.rules; touch /srv/site/dir/index.html
printf '#!/bin/sh\necho; id -un; echo "$HTTP_AUTHORIZATION $REMOTE_HOST $STAGE"\n' >/usr/lib/cgi-bin/env; chmod 755 /usr/lib/cgi-bin/env
echo PassEnv STAGE >/etc/apache2/conf-enabled/stage.conf`

const (
	apacheBalancer = `a2enmod -q proxy_balancer lbmethod_byrequests
printf '%s\n' '<Proxy balancer://app>' 'BalancerMember http://127.0.0.1:9001' 'ProxySet nonce=known' '</Proxy>' \
	'<Location /manager>' 'SetHandler balancer-manager' '</Location>' >/etc/apache2/conf-enabled/balancer.conf
`
	apacheDisable = "get /manager -e http://127.0.0.1/ -d 'b=app&w=http://127.0.0.1:9001&w_status_D=1&nonce=known'"
	apacheKeeps   = "curl -s http://127.0.0.1:8080/manager | grep 'Init Dis'"
	apacheSlots   = "curl -s 'http://127.0.0.1:8080/server-status?auto' | grep ^Scoreboard | wc -c"
)

var (
	apacheNewSite = change{
		name: "site", shows: "get / -H 'Host: shop'", isCommon: true,
		files: map[string]string{"/etc/apache2/sites-enabled/shop.conf": "<VirtualHost *:8080>\nServerName shop\nServerSignature Off\n" +
			"AddDefaultCharset koi8-r\n</VirtualHost>\n"},
	}
	apacheCharset = change{add: "AddDefaultCharset utf-8", shows: "get /"}
	apachePrefork = change{name: "MPM", shows: "curl -s 'http://127.0.0.1:8080/server-status?auto' | grep MPM", files: map[string]string{
		"/etc/apache2/mods-enabled/mpm_event.load": "", "/etc/apache2/mods-enabled/mpm_prefork.load": "-> ../mods-available/mpm_prefork.load",
		"/etc/apache2/mods-enabled/mpm_event.conf": "", "/etc/apache2/mods-enabled/mpm_prefork.conf": "-> ../mods-available/mpm_prefork.conf",
	}}
	apacheOneAddress = change{name: "Listen on one address", from: "Listen 8080", to: "Listen 127.0.0.1:8080"}
	apachePidFile    = change{add: "PidFile /run/apache2/other.pid", shows: "ls /run/apache2/*.pid"}
)

var _ = add(server{
	name: "Apache", unit: "apache2", file: "/etc/apache2/conf-enabled/zz-site.conf", setup: apacheSetup, ready: "curl -fs http://127.0.0.1:8080/",
	source: "the directives of core.c, mpm_common.h, ap_listen.h, event.c, http_core.c, mod_unixd, mod_alias, mod_dir and mod_mime of 2.4, " +
		"shuffled: the first 20 that a client can see. Then the common changes, and those that an MPM or listen.c keeps across a restart",
	settings: []change{
		apacheCharset, apachePidFile,
		{add: "MaxKeepAliveRequests 7", shows: "get / -H 'Connection: keep-alive'"},
		{add: "RedirectPermanent /old /new", shows: "get /old"},
		{add: "Redirect /old /new", shows: "get /old"},
		{add: "DefaultLanguage nl", shows: "get /"},
		{add: "HttpProtocolOptions Require1.0", shows: `printf 'GET /\r\n' | nc -w 3 127.0.0.1 8080 | head -1`},
		{add: "ListenBacklog 77", shows: "backlog 8080"},
		{add: "RedirectMatch ^/o /new", shows: "get /old"},
		{add: "AddOutputFilter DEFLATE new", shows: "get /a.new --compressed"},
		{name: "CGIPassAuth", add: "<Directory /usr/lib/cgi-bin>\nCGIPassAuth On\n</Directory>", shows: "get /cgi-bin/env -u a:b"},
		{add: "SendBufferSize 20000", shows: "ss -Hlntm 'sport = 8080' | grep -o 'tb[0-9]*'"},
		{add: "MaxRequestWorkers 50", shows: apacheSlots},
		{add: "MaxRangeReversals none", shows: "get /long.html -r 20-30,10-25 | head -1"},
		{add: "RedirectRelative On\nRedirect /dir /new", shows: "get /dir"},
		{add: "HostnameLookups On", shows: "get /cgi-bin/env"},
		{name: "DocumentRoot", from: "/srv/site", to: "/srv/other", shows: "get /"},
		{add: "UseCanonicalName On", shows: "get /dir"},
		{add: "User nobody", shows: `ps -o user= -p "$(pgrep -n -x apache2)"`},
		{add: "Listen 8081"},
		{add: "AccessFileName .rules", shows: "get /dir/"},

		apacheNewSite, webCertificate, apachePrefork, apacheOneAddress,
		{add: "ServerLimit 40\nMaxRequestWorkers 1000", shows: apacheSlots},
		{add: "ThreadLimit 100\nThreadsPerChild 75", shows: `ls "/proc/$(pgrep -n -x apache2)/task" | wc -l`},
		{name: "envvars", files: map[string]string{"/etc/apache2/envvars": "+ export STAGE=new"}, shows: "get /cgi-bin/env"},
		{
			name: "module", add: "Header set X-Site new", shows: "get /",
			files: map[string]string{"/etc/apache2/mods-enabled/headers.load": "-> ../mods-available/headers.load"},
		},
	},
	clients: webClients,
	trials: []trial{
		{
			name: "in use", setup: apacheBalancer + "echo BalancerPersist On >/etc/apache2/conf-enabled/persist.conf",
			state: apacheDisable, keeps: apacheKeeps, change: apacheNewSite,
		},
		{name: "without BalancerPersist", setup: apacheBalancer, state: apacheDisable, keeps: apacheKeeps, change: apacheCharset, loss: "balancer manager"},
		{name: "with another MPM", change: apachePrefork, loss: "restart_on"},
		{name: "to one address", change: apacheOneAddress, loss: "restart_on"},
		{name: "with another PidFile", change: apachePidFile, keeps: "test $(systemctl show --value -p ReloadResult apache2) = success", loss: "restart_on"},
	},
})
