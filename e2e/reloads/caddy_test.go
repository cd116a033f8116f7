package reloads

const caddyfile = `{
	auto_https disable_redirects
	skip_install_trust
	servers {
		protocols h1 h2
		# more servers
	}
	# more global
}
:8080 {
	root * /srv/site
	file_server
	log {
		output file /var/log/caddy/site.log {
			roll_size 100MiB
		}
	}
	@backend path /slow /stream
	reverse_proxy @backend 127.0.0.1:9001 {
		header_up -Upgrade
	}
	# more site
}
localhost:8443 {
	tls /etc/site/site.crt /etc/site/site.key
	reverse_proxy /slow 127.0.0.1:9001 {
		header_up -Upgrade
	}
}
`

const caddySetup = webSetup + "cat >/etc/caddy/Caddyfile <<'END'\n" + caddyfile + `END
chown caddy /etc/site/*; echo '{{ add 1 2 }}' >/srv/site/sum.html`

func caddyLine(block, line, shows string) change {
	return change{from: "# more " + block, to: line, shows: shows}
}

var (
	caddyNewSite = change{name: "site", add: ":8081 {\n\trespond shop\n}", isCommon: true}
	caddyAdmin   = caddyLine("global", "admin localhost:2020", "")
)

// caddyReloads is a state that fails once a reload has failed.
const caddyReloads = "! journalctl -u caddy | grep 'Reload failed'"

var _ = add(server{
	name: "Caddy", unit: "caddy", file: "/etc/caddy/Caddyfile", setup: caddySetup, ready: "curl -s http://127.0.0.1:8080/",
	says: "curl -s http://localhost:2019/config/",
	source: "the directives and global options that the source of 2.6 registers, shuffled: the first 20 that work without a network. " +
		"Then the common changes, and those of the admin address and of what the source keeps in a pool",
	settings: []change{
		caddyLine("global", "log {\noutput file /var/log/caddy/all.log\n}", ""),
		caddyLine("site", "respond /new new", "get /new"),
		caddyLine("site", "templates", "get /sum.html"),
		caddyLine("site", "header X-Site new", "get /"),
		caddyLine("site", "php_fastcgi /app/* 127.0.0.1:9000", "get /app/a.php"),
		caddyLine("site", "skip_log /dir", ""),
		caddyLine("site", "try_files {path} /index.html", "get /none"),
		caddyLine("site", "request_body {\nmax_size 10\n}", ""),
		caddyLine("site", "handle_errors {\nrespond sorry\n}", "get /none"),
		caddyLine("site", "method /a.new POST", "get /a.new"),
		caddyLine("site", "route /new {\nrespond routed\n}", "get /new"),
		caddyLine("site", "map {path} {kind} {\ndefault plain\n}\nheader X-Kind {kind}", "get /"),
		caddyLine("site", "error /a.new 410", "get /a.new"),
		caddyLine("global", "https_port 8443", ""),
		{name: "reverse_proxy", from: "@backend path", to: "@backend path /new", shows: "get /new"},
		caddyLine("site", "push /a.new", ""),
		caddyLine("global", "debug", ""),
		caddyLine("site", "handle_path /new/* {\nrespond {path}\n}", "get /new/a"),
		caddyLine("site", "abort /a.new", "get /a.new"),
		caddyLine("global", "ocsp_stapling off", ""),

		caddyNewSite, webCertificate, caddyAdmin,
		{name: "admin off", from: "# more global", to: "admin off"},
		caddyLine("site", "bind 127.0.0.1", ""),
		caddyLine("servers", "max_header_size 1KB", `get / -H "X-Long: $(printf %09000d 0)" | head -1`),
		{
			name: "roll_size", from: "100MiB", to: "1MiB",
			shows: `rm -f /var/log/caddy/site-*; curl -s -o /dev/null -H "X-Long: $(printf %090000d 0)" 'http://127.0.0.1:8080/?[1-15]' >/dev/null
ls /var/log/caddy | grep -m1 -o '^site-'`,
		},
	},
	// The row has no stream of new connections. A reload resets those that Caddy has not accepted yet, and no setting of Caddy avoids that.
	clients: clients{slow: webClients.slow},
	trials: []trial{
		{name: "in use", change: caddyNewSite},
		{
			name: "with WebSockets", setup: "sed -i /header_up/d /etc/caddy/Caddyfile", clients: clients{open: webClients.open},
			change: caddyNewSite, loss: "closes proxied WebSockets",
		},
		{
			name: "with admin off", setup: "sed -i 's/# more global/admin off/' /etc/caddy/Caddyfile", keeps: caddyReloads,
			change: caddyNewSite, loss: "restart_on",
		},
	},
})
