package reloads

import "golem/e2e/internal/machine"

// webSetup gives a web server a backend, some pages and two certificates. Its function "get PATH [OPTION...]" prints an answer
// from port 8080, without the headers that depend on the time.
const webSetup = `backend 9001
make_certificate old /root; make_certificate new /root
mkdir -p /etc/site /srv/site/dir; cp /root/old.crt /etc/site/site.crt; cp /root/old.key /etc/site/site.key; cp /root/old.pem /etc/site/site.pem
echo served >/srv/site/index.html; seq 500 >/srv/site/long.html; seq 500 >/srv/site/a.new; ln -s index.html /srv/site/link.html
cat >>/root/functions.sh <<'END'
get() { curl -si -m 5 "${@:2}" "http://127.0.0.1:8080$1" | tr -cd '[:print:]\n' | grep -viE '^(date|last-modified|etag|expires):' | head -30; }
backlog() { ss -Hlnt "sport = $1" | awk '{ print $3 }' | sort -u; }
END
`

var (
	webCertificate = change{
		name: "renewed certificate", files: map[string]string{"/etc/site/site.crt": "< /root/new.crt", "/etc/site/site.key": "< /root/new.key"},
		shows: "certificate 8443 -servername localhost", isCommon: true,
	}
	webClients = clients{
		quick: "curl -fsS -m 20 http://127.0.0.1:8080/", slow: "curl -fsS -m 20 http://127.0.0.1:8080/slow | grep 9001", open: "websocket 8080",
	}
)

// withHTTP3 returns some trials if curl speaks HTTP/3, which it does not on Debian 12.
func withHTTP3(trials ...trial) []trial {
	if !machine.IsDebian13OrNewer {
		return nil
	}
	return trials
}

const slowHTTP3 = "curl -4 -fksS -m 8 --http3-only https://localhost:8443/slow"

const nginxSite = `limit_req_zone $binary_remote_addr zone=rate:1m rate=1r/m;
proxy_cache_path /var/cache/site levels=1 keys_zone=pages:1m;
server {
	listen 8080;
	listen 8443 ssl;
	listen 127.0.0.1:8082 so_keepalive=on;
	listen [::]:8083;
	ssl_certificate /etc/site/site.crt;
	ssl_certificate_key /etc/site/site.key;
	root /srv/site;
	# more
	location ~ ^/(slow|stream) {
		proxy_pass http://127.0.0.1:9001;
		proxy_http_version 1.1;
		proxy_set_header Upgrade $http_upgrade;
		proxy_set_header Connection $http_connection;
	}
	location /inner { proxy_pass http://127.0.0.1:8081; }
	location /cached { proxy_pass http://127.0.0.1:8081; proxy_cache pages; proxy_cache_valid 1m; }
	location /limited { limit_req zone=rate; }
	location /twice { error_page 404 /again; }
	location /again { error_page 404 /index.html; }
}
server {
	listen 127.0.0.1:8081;
	add_header X-Accel-Expires 60;
	return 200 $server_protocol;
}
`

func nginxLine(line, shows string) change { return change{from: "# more", to: line, shows: shows} }

var (
	nginxNewSite = change{
		name: "site", files: map[string]string{"/etc/nginx/conf.d/shop.conf": "server {\n\tlisten 127.0.0.1:8080;\n\treturn 200 shop;\n}\n"},
		shows: "get /", isCommon: true,
	}
	nginxHeader     = nginxLine("add_header X-Site new;", "get /")
	nginxOneAddress = change{name: "listen on one address", from: "listen 8080", to: "listen 127.0.0.1:8080"}
	nginxZoneKey    = change{
		name: "limit_req_zone", from: "$binary_remote_addr", to: "$http_x_user", shows: "get /limited >/dev/null; get /limited | head -1",
	}
)

// nginxReloads is a state that fails once nginx has dropped a reload, after which no later change is loaded either.
const nginxReloads = `! grep -F '[emerg]' /var/log/nginx/error.log`

var _ = add(server{
	name: "nginx", unit: "nginx", file: "/etc/nginx/conf.d/site.conf",
	setup: webSetup + "cat >/etc/nginx/conf.d/site.conf <<'END'\n" + nginxSite + "END\n" +
		"sed -i 's/worker_processes auto/worker_processes 2/' /etc/nginx/nginx.conf",
	ready: "curl -fs http://127.0.0.1:8080/",
	source: "the directives of nginx.c, ngx_event.c, ngx_http_core_module.c and six common modules of 1.22, shuffled: the first 20 that a " +
		"client can see. Then the common changes, and those of sockets and zones that ngx_init_cycle treats apart",
	settings: []change{
		nginxLine("location /a.new { internal; }", "get /a.new"),
		nginxLine("ssl_ciphers ECDHE-ECDSA-AES128-SHA;", "openssl s_client -tls1_2 -connect 127.0.0.1:8443 </dev/null 2>&1 | grep 'Cipher is'"),
		nginxLine("gzip_vary on;", "get /long.html"),
		nginxLine("ssl_early_data on;", "sleep 0.5 | openssl s_client -connect 127.0.0.1:8443 2>&1 | grep -m1 'Max Early'"),
		nginxLine("msie_refresh on;", "get /dir -A 'Mozilla/4.0 (compatible; MSIE 6.0; Windows)'"),
		nginxLine("gzip off;", "get /long.html --compressed"),
		{
			name: "proxy_cache_path", from: "levels=1", to: "levels=2",
			shows: "rm -rf /var/cache/site/*; get /cached$RANDOM >/dev/null; ls /var/cache/site | wc -L",
		},
		nginxLine("chunked_transfer_encoding off;", "get /long.html --compressed"),
		nginxLine("disable_symlinks on;", "get /link.html"),
		nginxLine("absolute_redirect off;", "get /dir"),
		nginxLine("recursive_error_pages on;", "get /twice"),
		nginxLine("limit_rate 100;", "curl -s -m 2 -o /dev/null http://127.0.0.1:8080/long.html; echo $?"),
		nginxLine("proxy_pass_header X-Accel-Expires;", "get /inner"),
		nginxLine("add_trailer X-End yes;", "get /"),
		nginxLine("proxy_http_version 1.1;", "get /inner"),
		nginxLine("keepalive_requests 1;", "get /"),
		nginxLine("proxy_read_timeout 200ms;", "get /slow | head -1"),
		nginxLine("types { text/x-new new; }", "get /a.new"),
		nginxLine("error_page 404 /index.html;", "get /none"),
		nginxHeader,

		nginxNewSite, webCertificate, nginxOneAddress, nginxZoneKey,
		{name: "listen on all addresses", from: "listen 127.0.0.1:8081", to: "listen 8081"},
		{name: "listen on another port", from: ":8082", to: ":8084"},
		{name: "backlog", from: "listen 8080", to: "listen 8080 backlog=77", shows: "backlog 8080"},
		{name: "ipv6only", from: "[::]:8083", to: "[::]:8083 ipv6only=off"},
		{name: "so_keepalive", from: " so_keepalive=on", shows: "exec 3<>/dev/tcp/127.0.0.1/8082; ss -Hnto 'sport = 8082' | grep -c keepalive"},
	},
	clients: webClients,
	trials: append([]trial{
		{name: "in use", change: nginxHeader},
		{
			name: "with worker_shutdown_timeout", setup: "echo 'worker_shutdown_timeout 1s;' >>/etc/nginx/nginx.conf", change: nginxHeader,
			loss: "ends long requests",
		},
		{name: "to one address", keeps: nginxReloads, change: nginxOneAddress, loss: "restart_on"},
		{name: "with another key of a zone", keeps: nginxReloads, change: nginxZoneKey, loss: "restart_on"},
	}, withHTTP3(trial{
		name: "with HTTP/3", setup: "sed -i 's/listen 8443 ssl;/& listen 8443 quic reuseport;/' /etc/nginx/conf.d/site.conf",
		clients: clients{slow: slowHTTP3}, change: nginxHeader, loss: "ends HTTP/3 connections",
	})...),
})
