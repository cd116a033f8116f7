package reloads

import "golem/e2e/internal/machine"

const unboundSetup = dnsSetup + `cd /etc/unbound
rm unbound.conf.d/root-auto-trust-anchor-file.conf; echo ROOT_TRUST_ANCHOR_UPDATE=false >/etc/default/unbound
install -o unbound -m 600 /srv/tls/old.key server.key; install -m 644 /srv/tls/old.crt server.crt
cat >unbound.conf.d/site.conf <<'END'
forward-zone:
	name: "."
	forward-addr: 127.0.0.1@5301
stub-zone: name: Branch.Lan stub-addr: 127.0.0.2@5301
view:
	name: guests
	local-zone: "office.lan" refuse
	local-data: "portal.lan A 192.0.2.80"
server:
	interface: 127.0.0.1
	interface: 127.0.0.1@853
	tls-service-key: /etc/unbound/server.key
	tls-service-pem: /etc/unbound/server.crt
	do-not-query-localhost: no
	domain-insecure: "branch.lan"
	insecure-lan-zones: yes
	local-zone: "10.in-addr.arpa." nodefault
	local-zone: "ads.lan" always_null
	local-zone: office.lan. static
	local-data: "www.office.lan. A 192.0.2.10"
	local-data: "WWW.office.lan 60 IN AAAA 2001:DB8:0::10" # a comment
	local-data: 'office.lan TXT "v=spf1 -all"'
	local-data: "office.lan MX 10 mail.office.lan"
	local-data: "printer.lan A 192.0.2.11"
	local-data-ptr: "192.0.2.10 www.office.lan"
	local-data-ptr: "2001:db8::10 60 www.office.lan"
END
`

const (
	unboundRootKey = "chown root: /etc/unbound/server.key"
	unboundSockets = `ss -Hlunm 'src 127.0.0.1:53' | grep -oE '[rt]b[0-9]+'`
)

// unboundOption is for a setting that the server reads anew for each use. unbound-control also shows those that it has only parsed.
func unboundOption(line string) change {
	c := change{add: line}
	c.shows = "unbound-control get_option " + c.title()
	return c
}

var (
	unboundRecord  = change{add: `local-data: "mail.office.lan. A 192.0.2.25"`, shows: "ask +short mail.office.lan", isCommon: true}
	unboundRenewal = change{
		name: "a certificate", add: "# renewed", shows: "certificate 853", isCommon: machine.IsDebian13OrNewer,
		files: map[string]string{"/etc/unbound/server.crt": "< /srv/tls/new.crt", "/etc/unbound/server.key": "< /srv/tls/new.key"},
	}
)

func unboundTrials() []trial {
	const (
		loss = "forgets the records, zones and forwarders"
		// systemd restarts a server that has exited so soon that a client may miss the gap.
		notePID, samePID = "pids >/run/first-pid", "pids | cmp /run/first-pid"
	)
	trials := []trial{
		{name: "in use", change: unboundRecord},
		{name: "without remote control", setup: "rm /etc/unbound/unbound.conf.d/remote-control.conf", change: unboundRecord},
		{
			name: "with an operator's record", state: "unbound-control local_data pc.office.lan A 192.0.2.7",
			keeps:  "ask +short pc.office.lan | grep 2.7",
			change: unboundRecord, loss: loss,
		},
		{
			name: "with an operator's forwarder", state: "unbound-control forward 127.0.0.2@5301", keeps: "unbound-control forward | grep 127.0.0.2",
			change: unboundRecord, loss: loss,
		},
		{name: "with another port", state: notePID, keeps: samePID, change: change{add: "port: 54"}, loss: "restart_on"},
	}
	if machine.IsDebian13OrNewer {
		trials = append(trials, trial{
			name: "with a key for root", setup: unboundRootKey, state: notePID, keeps: samePID, change: unboundRenewal, loss: "restart_on",
		})
	}
	return trials
}

var _ = add(server{
	name: "Unbound", unit: "unbound", file: "/etc/unbound/unbound.conf.d/site.conf",
	setup: unboundSetup, ready: "ask +short +time=1 www.office.lan -p $(listeners | sed -n 's/^udp 127.0.0.1:\\(5.\\)$/\\1/p') | grep 192.0.2.10",
	says:   "unbound-control status | grep -E '^(threads|modules|options)'",
	source: "config_get_option in util/config_file.c of 1.17, shuffled: sixteen of the first 45; then common ones, and those for a start",
	settings: []change{
		unboundOption("infra-cache-max-rtt: 60000"),
		unboundOption("infra-keep-probing: yes"),
		unboundOption("qname-minimisation: no"),
		unboundOption("infra-cache-numhosts: 5000"),
		unboundOption("trust-anchor-signaling: no"),
		unboundOption("hide-http-user-agent: yes"),
		unboundOption("jostle-timeout: 300"),
		unboundOption(`target-fetch-policy: "2 1 0 0 0"`),
		unboundOption("log-servfail: yes"),
		{add: "incoming-num-tcp: 100"},
		unboundOption("serve-expired-ttl: 600"),
		unboundOption("ede-serve-expired: yes"),
		unboundOption("unknown-server-time-limit: 500"),
		{add: "private-address: 127.0.0.0/8", shows: "ask +short www.far.lan"},
		{add: "outgoing-range: 8000"},
		{add: "cache-min-ttl: 100000", shows: "ask +noall +answer +ttlunits www.far.lan | grep -c '0s'"},

		unboundRecord, unboundRenewal,
		{add: `local-zone: "www.far.lan" always_nxdomain`, shows: "ask +short www.far.lan", isCommon: true},
		{from: "forward-addr: 127.0.0.1", to: "forward-addr: 127.0.0.2", shows: "ask +short www.far.lan", isCommon: true},
		{add: "access-control: 127.0.0.9 refuse", shows: "ask +short -b 127.0.0.9 www.office.lan", isCommon: true},
		{
			name: "written defaults", add: "port: 53\ndo-udp: yes\nnum-threads: 1\nhide-version: yes", isCommon: true,
			shows: "ask +short version.bind CH TXT",
		},
		{add: `module-config: "iterator"`},
		{add: "interface: 127.0.0.3"},
		{add: "port: 54"},
		{add: "num-threads: 2"},
		{add: "do-tcp: no"},
		{add: "so-rcvbuf: 64k", shows: unboundSockets},
		{add: `username: ""`},
		{add: `chroot: "/var/lib/unbound"`},
		{add: "tls-ciphersuites: TLS_AES_128_GCM_SHA256", shows: ": | openssl s_client -connect 127.0.0.1:853 2>&1 | grep 'Cipher is'"},
		{name: "control-interface", add: "remote-control: control-interface: /run/unbound-2.ctl"},
	},
	// Each reload drops the queries that wait for another server, and closes the TCP connections. So there is no slow or open client.
	clients: clients{quick: "ask +short www.office.lan | grep 192.0.2.10"},
	trials:  unboundTrials(),
})
