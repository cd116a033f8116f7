package reloads

// squidSetup starts a second backend, which answers with the headers of the request.
const squidSetup = `backend 9001
systemd-run --quiet python3 -c '
import http.server
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(b"HTTP/1.0 200 OK\r\nX-Long: %s\r\n\r\n%s" % (b"x" * 3000, self.headers.as_bytes()))
http.server.HTTPServer(("127.0.0.1", 9002), Handler).serve_forever()'
printf '%s\n' 'shutdown_lifetime 0 seconds' 'pinger_enable off' 'dns_nameservers 127.0.0.1' 'dns_timeout 1 second' >/etc/squid/conf.d/site.conf
echo '127.0.0.1 shop.test' >/etc/squid/hosts; echo '/* our style */' >/etc/squid/our.css; install -d -o proxy -g proxy /srv/cores
echo '# These come before the rules of Debian.' >/etc/squid/rules.conf; sed -i '1i include /etc/squid/rules.conf' /etc/squid/squid.conf
cat >>/root/functions.sh <<'END'
report() { curl -s -m 5 "http://127.0.0.1:3128/squid-internal-mgr/$1"; }
through() { curl -si -m 20 -H 'Cache-Control: no-store' -x 127.0.0.1:3128 "$@"; }
status() { through "$@" | head -1; }
error_page() { through "$@" http://127.0.0.1:1/; }
worker() { pgrep -f '^.squid-1'; }
END
until curl -s http://127.0.0.1:9002/ >/dev/null; do sleep 0.1; done`

var squidRule = change{
	name: "http_access", files: map[string]string{"/etc/squid/rules.conf": "+ acl blocked urlpath_regex ^/blocked\nhttp_access deny blocked"},
	shows: "status http://127.0.0.1:9001/blocked",
}

var _ = add(server{
	name: "Squid", unit: "squid", file: "/etc/squid/conf.d/site.conf", setup: squidSetup, isNeverUnasked: true,
	ready: "through -f http://127.0.0.1:9001/",
	// The report "config" would show each setting, but Squid 5.7 crashes on it.
	source: "the names in cf.data.pre of 5.7, shuffled: 23 of the first 135, which a client or an operator can see without a helper or a peer",
	settings: []change{
		{add: "hosts_file /etc/squid/hosts", shows: "report ipcache | grep -c shop.test"},
		{add: "client_db off", shows: "through http://127.0.0.1:9001/ >/dev/null; report client_list | grep -c '^Address'"},
		{add: "via off", shows: "through http://127.0.0.1:9001/ | grep -c ^Via"},
		{add: "err_page_stylesheet /etc/squid/our.css", shows: "error_page | grep -c 'our style'"},
		{add: "append_domain .test", shows: "through http://shop:1/ | grep -c -m1 shop.test"},
		{add: "request_header_replace Accept new\nrequest_header_access Accept deny all", shows: "through http://127.0.0.1:9002/ | grep ^Accept"},
		{add: "reply_header_access Via deny all", shows: "through http://127.0.0.1:9001/ | grep -c ^Via"},
		{add: "cache_dir ufs /var/spool/squid 10 1 1", shows: "ls -l /proc/$(worker)/fd | grep -c swap.state$; ls /var/spool/squid/00"},
		{add: "cache_log /var/log/squid/other.log", shows: "ls -l /proc/$(worker)/fd | grep -c -m1 other.log"},
		{add: "htcp_port 4827"},
		{add: "acl far urlpath_regex far\nhttp_reply_access deny far", name: "http_reply_access", shows: "status http://127.0.0.1:9001/far"},
		{add: "reply_header_max_size 2 KB", shows: "status http://127.0.0.1:9002/"},
		{add: "acl far urlpath_regex far\nmiss_access deny far", name: "miss_access", shows: "status http://127.0.0.1:9001/far"},
		{add: "unique_hostname other", shows: "through http://127.0.0.1:9001/ | grep ^Via"},
		{
			name: "coredump_dir", files: map[string]string{"/etc/squid/squid.conf": "+ coredump_dir /srv/cores"},
			shows: "readlink /proc/$(worker)/cwd",
		},
		squidRule,
		{add: "acl far urlpath_regex far\nnever_direct allow far", name: "never_direct", shows: "status http://127.0.0.1:9001/far"},
		{add: "access_log stdio:/var/log/squid/more.log", shows: "ls -l /proc/$(worker)/fd | grep -c more.log"},
		{add: "uri_whitespace deny", shows: `printf 'GET http://127.0.0.1:9001/a b HTTP/1.0\r\n\r\n' | nc -w 3 127.0.0.1 3128 | head -1`},
		{add: "error_default_language de", shows: "error_page | grep ^Content-Language"},
		{add: "max_filedescriptors 512", shows: "report info | grep 'Maximum number of file'"},
		{add: "httpd_suppress_version_string on", shows: "error_page | grep ^Server"},
		{add: "request_header_add X-New yes all", shows: "through http://127.0.0.1:9002/ | grep ^X-New"},
	},
	clients: clients{quick: "through -fS http://127.0.0.1:9001/", slow: "through -fS http://127.0.0.1:9001/slow"},
	trials:  []trial{{name: "in use", change: squidRule, loss: "closes its ports"}},
})
