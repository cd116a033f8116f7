package reloads

// alertmanagerSetup starts a receiver that takes a second for each notification, and records those whose sender has waited for it.
const alertmanagerSetup = `systemd-run --quiet python3 -c '
import http.server, select, time
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        time.sleep(1 if b"slow" in body else 0)
        if not select.select([self.connection], [], [], 0)[0]:
            with open("/run/received", "ab") as log:
                log.write(body + b"\n")
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\nok")
http.server.ThreadingHTTPServer(("127.0.0.1", 8081), Handler).serve_forever()'
make_certificate new /srv/tls; make_certificate old /etc/prometheus/tls; chown prometheus /etc/prometheus/tls/*
cd /etc/prometheus
echo 'ARGS="--cluster.listen-address= --web.config.file=/etc/prometheus/web.yml"' >/etc/default/prometheus-alertmanager
echo '# plain HTTP' >web.yml
echo '{{ define "title" }}old{{ end }}' >alertmanager_templates/site.tmpl
cat >alertmanager.yml <<'END'
templates:
  - /etc/prometheus/alertmanager_templates/*.tmpl
global:
  smtp_hello: localhost
route:
  receiver: hook
  group_by: [alertname]
  group_wait: 0s
  routes:
    - {receiver: chat, matchers: [to=chat]}
receivers:
  - name: chat
    slack_configs: [{api_url: "http://127.0.0.1:8081/", title: '{{ template "title" . }}', text: "{{ .CommonLabels.alertname }}"}]
  - name: hook
    webhook_configs:
      - url: http://127.0.0.1:8081/
END
touch /run/received
cat >>/root/functions.sh <<'END'
api() { curl -fsS -m 20 "http://127.0.0.1:9093/api/v2/$@" || curl -fsSk -m 20 "https://127.0.0.1:9093/api/v2/$@"; }
# notify NAME [LABELS] fires an alert, and prints its notification.
notify() {
	api alerts --json "[{\"labels\": {\"alertname\": \"$1\"$2}}]"
	for _ in {1..200}; do ! grep -m1 "\"$1\"" /run/received || return 0; sleep 0.1; done
	return 1
}
END
`

func alertmanagerRoute(line string) change {
	return change{name: change{add: line}.title(), from: "route:\n", to: "route:\n  " + line + "\n"}
}

var _ = add(server{
	name: "Alertmanager", unit: "prometheus-alertmanager", file: "/etc/prometheus/alertmanager.yml",
	setup: alertmanagerSetup, harmless: prometheusTLS, ready: "api status", says: `api status | sed 's/"uptime".*//'`,
	source: "docs/configuration.md of 0.25: the first three at random, the others by hand from each section; and its other files",
	settings: []change{
		prometheusGlobal("wechat_api_url: http://127.0.0.1:8081/"),
		prometheusGlobal("victorops_api_key: test"),
		{name: "match_re", from: "matchers: [to=chat]", to: "match_re: {to: chat.*}"},

		prometheusGlobal("smtp_from: alerts@localhost"),
		prometheusGlobal("smtp_auth_username: alerts"),
		prometheusGlobal("slack_api_url: http://127.0.0.1:8081/"),
		prometheusGlobal("wechat_api_corp_id: shop"),
		prometheusGlobal("resolve_timeout: 10m"),
		{from: "receiver: hook", to: "receiver: chat", isCommon: true},
		{from: "group_by: [alertname]", to: "group_by: [alertname, site]"},
		{from: "group_wait: 0s", to: "group_wait: 1s"},
		alertmanagerRoute("group_interval: 1m"),
		alertmanagerRoute("repeat_interval: 1h"),
		{name: "a route", from: "  routes:\n", to: "  routes:\n    - {receiver: chat, matchers: [site=shop], continue: true}\n", isCommon: true},
		{add: "        send_resolved: false"},
		{add: "        max_alerts: 5"},
		{add: "        http_config: {follow_redirects: false}"},
		{name: "a receiver", add: "  - name: nobody", shows: "api receivers", isCommon: true},
		{add: "inhibit_rules: [{source_matchers: [severity=high], target_matchers: [severity=low]}]"},
		{add: "time_intervals: [{name: weekend, time_intervals: [{weekdays: [saturday]}]}]"},
		{
			name: "a template", files: map[string]string{"/etc/prometheus/alertmanager_templates/site.tmpl": `{{ define "title" }}new{{ end }}` + "\n"},
			shows: `notify "A$SRANDOM" ', "to": "chat"' | grep -o '"title":"[a-z]*"'`, isCommon: true,
		},
		prometheusWithoutTLS,
		prometheusRenewal("9093"),
		{
			name:  "a flag",
			files: map[string]string{"/etc/default/prometheus-alertmanager": `+ ARGS="--cluster.listen-address= --web.listen-address=127.0.0.1:9093"`},
		},
	},
	clients: clients{quick: "api status", slow: `notify "slow$SRANDOM"`, open: prometheusConnection("9093")},
	trials: []trial{{
		name: "in use", change: alertmanagerRoute("repeat_interval: 1h"),
		state: "amtool --alertmanager.url=http://127.0.0.1:9093 silence add -c planned -a tester alertname=Silent; " +
			`api alerts --json '[{"labels": {"alertname": "Silent"}}]'; notify Firing`,
		keeps: `api silences | grep '"active"'; api alerts | grep Firing; api alerts | grep suppressed; ! grep Silent /run/received`,
	}},
})
