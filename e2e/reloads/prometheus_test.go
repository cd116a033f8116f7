package reloads

const prometheusSetup = `backend 8081
make_certificate new /srv/tls; make_certificate old /etc/prometheus/tls; chown prometheus /etc/prometheus/tls/*
cd /etc/prometheus
echo 'ARGS="--web.config.file=/etc/prometheus/web.yml"' >/etc/default/prometheus
echo '# plain HTTP' >web.yml
echo 'groups: [{name: site, interval: 1s, rules: [{alert: Waiting, expr: vector(1), for: 1h}]}]' >site.rules.yml
echo 'rule_files:
  - /etc/prometheus/*.rules.yml
global:
  scrape_interval: 15s
scrape_configs:
  - job_name: own
    static_configs:
      - targets: ["127.0.0.1:9090"]' >prometheus.yml
cat >>/root/functions.sh <<'END'
api() { curl -fsS -m 20 "http://127.0.0.1:9090/api/v1/$1" || curl -fsSk -m 20 "https://127.0.0.1:9090/api/v1/$1"; }
END
`

const (
	// prometheusTLS turns TLS on while the settings are tried.
	prometheusTLS = `echo 'tls_server_config:
  cert_file: /etc/prometheus/tls/old.crt
  key_file: /etc/prometheus/tls/old.key' >/etc/prometheus/web.yml`
	// prometheusPost is a slow request to a port and a path: its body comes 1.5 seconds after its head.
	prometheusPost = `post() {
	exec 3<>/dev/tcp/127.0.0.1/$1
	printf 'POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n' "$2" "$3" ${#4} >&3
	sleep 1.5; printf %s "$4" >&3; expect ' 200 '
}
`
)

// prometheusConnection asks twice on one connection.
func prometheusConnection(port string) string {
	const request = `printf 'GET /-/ready HTTP/1.1\r\nHost: localhost\r\n\r\n' >&3; expect ' 200 '`
	return "exec 3<>/dev/tcp/127.0.0.1/" + port + "\n" + request + "\nhold\n" + request
}

func prometheusGlobal(line string) change {
	return change{name: change{add: line}.title(), from: "global:\n", to: "global:\n  " + line + "\n"}
}

func prometheusJob(line string) change { return change{add: "    " + line} }

func prometheusRenewal(port string) change {
	return change{
		name: "a certificate", shows: "certificate " + port, isCommon: true,
		files: map[string]string{"/etc/prometheus/tls/old.crt": "< /srv/tls/new.crt", "/etc/prometheus/tls/old.key": "< /srv/tls/new.key"},
	}
}

var prometheusWithoutTLS = change{
	name: "no TLS", files: map[string]string{"/etc/prometheus/web.yml": "# plain HTTP\n"},
	shows: "curl -s $(listeners | sed 's/.*:/127.0.0.1:/')/-/ready",
}

// prometheusRemoteWrite starts a receiver that is out of order, and records the checksum of each batch that it gets.
const prometheusRemoteWrite = `systemd-run --quiet python3 -c '
import hashlib, http.server
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        with open("/run/batches", "a") as log:
            print(hashlib.sha256(self.rfile.read(int(self.headers["Content-Length"]))).hexdigest(), file=log)
        self.send_error(503)
http.server.HTTPServer(("127.0.0.1", 8082), Handler).serve_forever()'
echo 'ARGS=--storage.remote.flush-deadline=1s' >/etc/default/prometheus
echo 'remote_write:
  - url: http://127.0.0.1:8082/
    queue_config: {max_shards: 1, batch_send_deadline: 1s, max_backoff: 200ms}
    metadata_config: {send: false}' >>/etc/prometheus/prometheus.yml
cat >>/root/functions.sh <<'END'
next_batch() { api 'query?query=up' >/dev/null; : >/run/batches; timeout 60 sh -c 'until grep -m1 . /run/batches; do sleep 0.1; done'; }
END
`

var prometheusRule = change{
	name: "a rule", files: map[string]string{"/etc/prometheus/more.rules.yml": "groups: [{name: more, rules: [{record: two, expr: vector(2)}]}]\n"},
	shows: `api rules | grep -o '"name":"[a-z]*"' | sort`, isCommon: true,
}

var _ = add(server{
	name: "Prometheus", unit: "prometheus", file: "/etc/prometheus/prometheus.yml",
	setup: prometheusSetup, ready: "api 'query?query=1'", says: "api status/config; api status/flags", harmless: prometheusTLS,
	source: "docs/configuration/configuration.md of 2.42: the first four at random, the others by hand from each section; and its other files",
	settings: []change{
		prometheusJob("basic_auth: {username: tester}"),
		prometheusJob("honor_labels: true"),
		prometheusJob("enable_http2: false"),
		prometheusJob("label_value_length_limit: 500"),

		{from: "scrape_interval: 15s", to: "scrape_interval: 20s", isCommon: true},
		prometheusGlobal("scrape_timeout: 5s"),
		prometheusGlobal("evaluation_interval: 10s"),
		prometheusGlobal("external_labels: {site: shop}"),
		{
			name: "query_log_file", from: "global:\n", to: "global:\n  query_log_file: /tmp/asked\n",
			shows: "ls -l /proc/$(pids)/fd | grep -c asked",
		},
		prometheusJob("metrics_path: /federate"),
		prometheusJob("honor_timestamps: false"),
		prometheusJob("params: {site: [shop]}"),
		prometheusJob("authorization: {credentials: test}"),
		prometheusJob("tls_config: {server_name: localhost}"),
		prometheusJob("metric_relabel_configs: [{action: labeldrop, regex: version}]"),
		prometheusJob("sample_limit: 5000"),
		{name: "a job", add: "  - job_name: site\n    static_configs: [{targets: ['127.0.0.1:8081']}]", isCommon: true},
		{add: "alerting: {alertmanagers: [{static_configs: [{targets: ['127.0.0.1:8081']}]}]}"},
		{add: "remote_read: [{url: 'http://127.0.0.1:8081/'}]"},
		{add: "storage: {tsdb: {out_of_order_time_window: 1h}}"},
		prometheusRule,
		prometheusWithoutTLS,
		prometheusRenewal("9090"),
		{name: "a flag", files: map[string]string{"/etc/default/prometheus": `+ ARGS=--storage.tsdb.retention.time=30d`}},
	},
	clients: clients{
		quick: "api 'query?query=1'", slow: prometheusPost + "post 9090 /api/v1/query application/x-www-form-urlencoded query=1",
		open: prometheusConnection("9090"),
	},
	trials: []trial{
		{
			name: "in use", change: change{from: "scrape_interval: 15s", to: "scrape_interval: 20s", files: prometheusRule.files},
			setup: prometheusRemoteWrite,
			// A pending alert keeps the time at which it began, and the server keeps trying to send its oldest batch.
			state: `until api alerts | grep -o '"activeAt":"[^"]*"' >/run/since; do sleep 0.2; done; next_batch >/run/oldest`,
			keeps: "api alerts | grep -Ff /run/since; next_batch | cmp /run/oldest",
		},
		{
			name: "with unsent samples", setup: prometheusRemoteWrite, state: "next_batch >/run/oldest", keeps: "next_batch | cmp /run/oldest",
			change: prometheusGlobal("external_labels: {site: shop}"), loss: "drops the samples",
		},
	},
})
