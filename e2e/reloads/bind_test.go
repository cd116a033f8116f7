package reloads

// dnsSetup starts a name server on port 5301 of 127.0.0.1 and 127.0.0.2. It answers each query with its own address, and takes a second
// for a name that begins with "slow". ask sends one query to the server under test, and does not try again.
const dnsSetup = `cat >>/root/functions.sh <<'END'
ask() { dig +tries=1 +time=5 +nocmd +nostats @127.0.0.1 "$@" | sed 's/, id: .*//; s/COOKIE: .*/COOKIE/'; }
END
for address in 127.0.0.1 127.0.0.2; do systemd-run --quiet python3 -c '
import socket, sys, threading, time
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.bind((sys.argv[1], 5301))
def answer(query, client):
    time.sleep(1 if query[13:17].lower() == b"slow" else 0)
    record = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4" + socket.inet_aton(sys.argv[1])
    s.sendto(query[:2] + b"\x81\x80\0\1\0\1\0\0\0\0" + query[12:query.index(0, 12) + 5] + record, client)
while True:
    threading.Thread(target=answer, args=s.recvfrom(999)).start()' $address
	until dig +tries=1 +time=1 -p 5301 @$address ready.lan >/dev/null; do sleep 0.1; done
done
make_certificate old /srv/tls; make_certificate new /srv/tls
`

// bindSetup gives the server a root zone of its own, so that it asks only the forwarder, and only for far.lan.
const bindSetup = dnsSetup + `cd /etc/bind
printf '$TTL 60\n@ SOA ns root 1 60 60 60 60\n@ NS ns\nns A 127.0.0.1\nwww A 192.0.2.10\n' >db.office
printf '$TTL 60\n@ SOA ns. root. 1 60 60 60 60\n@ NS ns.\nns. A 127.0.0.1\nfar.lan. NS ns.\n' >db.top
install -o bind db.office /var/lib/bind/db.dynamic
install -o bind -m 600 /srv/tls/old.key server.key; install -m 644 /srv/tls/old.crt server.crt
sed -i '/default-zones\|root-hints/d' named.conf
echo 'zone "." { type primary; file "/etc/bind/db.top"; };
zone "office.lan" { type primary; file "/etc/bind/db.office"; };
zone "spare.lan" { type primary; file "/etc/bind/db.office"; allow-query { any; }; };
zone "dynamic.lan" { type primary; file "/var/lib/bind/db.dynamic"; allow-update { localhost; }; };' >named.conf.local
echo 'tls own { key-file "/etc/bind/server.key"; cert-file "/etc/bind/server.crt"; };
options {
	directory "/var/cache/bind";
	dnssec-validation no;
	notify no;
	forwarders { 127.0.0.1 port 5301; };
	listen-on { any; };
	listen-on tls own { any; };
	listen-on-v6 { any; };
};' >named.conf.options
tsig-keygen rndc-key >/srv/rndc.key
`

const (
	bindNewZones = `sed -i 's/^options {/& allow-new-zones yes;/' /etc/bind/named.conf.options`
	bindBuffers  = `ss -Hltnm 'src 127.0.0.1:53' | grep -oE '[rt]b[0-9]+' | sort -u`
)

// bindOption adds a statement to the options.
func bindOption(statement, shows string) change {
	return change{name: change{add: statement}.title(), from: "options {", to: "options {\n\t" + statement, shows: shows}
}

var bindRecord = change{
	name: "a record", files: map[string]string{"/etc/bind/db.office": "+ mail A 192.0.2.25"}, shows: "ask +short mail.office.lan", isCommon: true,
}

var _ = add(server{
	name: "BIND", unit: "named", file: "/etc/bind/named.conf.options",
	setup: bindSetup, ready: "ask +short www.office.lan | grep 192.0.2.10",
	says:   `rndc status | grep -E 'zones|logging|threads'; rndc status | sed -n 's/clients: [0-9]*//p'; rndc tcp-timeouts`,
	source: "doc/misc/options of 9.18 and 9.20, shuffled: twenty of the first 55, which show; then common ones, and those for a start",
	settings: []change{
		bindOption("tcp-clients 77;", ""),
		{from: "listen-on-v6 { any; }", to: "listen-on-v6 { none; }"},
		{from: "forwarders { 127.0.0.1", to: "forwarders { 127.0.0.2", shows: "ask +short www.far.lan", isCommon: true},
		bindOption("recursive-clients 500;", ""),
		bindOption("empty-zones-enable no;", ""),
		bindOption("blackhole { 127.0.0.9; };", "ask +short +time=1 -b 127.0.0.9 www.office.lan"),
		bindOption(`server-id "shop";`, "ask +short id.server CH TXT"),
		bindOption("minimal-responses no;", "ask www.office.lan"),
		bindOption("stale-answer-enable yes; stale-cache-enable yes;", "rndc serve-stale status"),
		bindOption(`empty-server "ns.office.lan";`, "ask +short 10.in-addr.arpa SOA"),
		bindOption("tcp-receive-buffer 32768;", bindBuffers),
		bindOption(`version "none";`, "ask +short version.bind CH TXT"),
		bindOption("minimal-any yes;", "ask +short +notcp office.lan ANY | wc -l"),
		bindOption(`recursing-file "waiting";`, "rndc recursing; rm -v /var/cache/bind/{waiting,named.recursing}"),
		bindOption("answer-cookie no;", "ask www.office.lan"),
		bindOption("tcp-advertised-timeout 100;", ""),
		bindOption("tcp-send-buffer 32768;", bindBuffers),
		bindOption("tcp-idle-timeout 5000;", ""),
		bindOption("allow-query-on { 127.0.0.1; };", "dig +short +tries=1 @::1 www.office.lan"),
		bindOption(`empty-contact "admin.office.lan";`, "ask +short 10.in-addr.arpa SOA"),

		bindRecord,
		{
			name: "a zone", shows: "ask +short www.new.lan", isCommon: true,
			files: map[string]string{
				"/etc/bind/named.conf.local": `+ zone "new.lan" { type primary; file "/etc/bind/db.new"; };`,
				"/etc/bind/db.new":           "< /etc/bind/db.office",
			},
		},
		{
			name: "a certificate", shows: "certificate 853 -alpn dot", isCommon: true,
			files: map[string]string{"/etc/bind/server.crt": "< /srv/tls/new.crt", "/etc/bind/server.key": "< /srv/tls/new.key"},
		},
		{name: "another port", from: "listen-on { any; };", to: "listen-on { any; }; listen-on port 54 { 127.0.0.1; };"},
		bindOption("querylog yes;", ""),
		{name: "the category queries", add: "logging { category queries { default_syslog; }; };"},
		bindOption("reuseport no;", "ss -Hlun 'src 127.0.0.1:53' | wc -l; ss -Hlune 'src 127.0.0.1:53' | grep -o 'ino:[0-9]*' | sort -u | wc -l"),
		bindOption("tcp-listen-queue 50;", `ss -Hltn 'src 127.0.0.1:53' | awk '{print $3}' | sort -u`),
		{name: "rndc.key", files: map[string]string{"/etc/bind/rndc.key": "< /srv/rndc.key"}, shows: "rndc -k /srv/rndc.key status | tail -1"},
		{name: "OPTIONS", files: map[string]string{"/etc/default/named": `+ OPTIONS="-u bind -4"`}},
	},
	clients: clients{
		quick: "ask +short www.office.lan | grep 192.0.2.10; ask +short +tcp www.office.lan | grep 192.0.2.10",
		slow:  "ask +short slow$RANDOM.far.lan | grep -x 127.0.0.1; ask +short +tcp slow$RANDOM.far.lan | grep -x 127.0.0.1",
		// The client asks once a second, since the server closes a connection that is idle.
		open: `python3 -c '
import os, socket, time
s = socket.create_connection(("127.0.0.1", 53), 10)
isDone = False
while not isDone:
    isDone = os.path.exists("/run/clients/done")
    s.send(b"\0\x20\0\1\1\0\0\1\0\0\0\0\0\0\3www\6office\3lan\0\0\1\0\1")
    assert s.recv(999), "closed"
    open("/run/clients/holding", "w").close()
    time.sleep(1)'`,
	},
	trials: []trial{
		{
			name: "in use", setup: bindNewZones, change: bindRecord,
			state: `rndc addzone added.lan '{ type primary; file "/etc/bind/db.office"; };'; rndc nta -force broken.lan; rndc querylog on
printf 'server 127.0.0.1\nzone dynamic.lan\nupdate add pc.dynamic.lan 60 A 192.0.2.7\nsend\n' | nsupdate; rndc freeze dynamic.lan`,
			keeps: `ask +short www.added.lan | grep 2.10; rndc nta -dump | grep broken; rndc status | grep 'query logging is ON'
ask +short pc.dynamic.lan | grep 2.7; rndc zonestatus dynamic.lan | grep 'frozen: yes'`,
		},
		{
			name: "with other timeouts", state: "rndc tcp-timeouts 100 100 100 100", keeps: "rndc tcp-timeouts | grep =100",
			change: bindRecord, loss: "undoes rndc tcp-timeouts",
		},
		{
			name: "with other validation", state: "rndc validation on", keeps: "rndc validation status | grep 'enabled (view _default)'",
			clients: clients{slow: "sleep 1"}, // the forwarder signs nothing
			change:  bindRecord, loss: "undoes rndc validation",
		},
		{
			name: "with a deleted zone", setup: bindNewZones, state: "rndc delzone spare.lan",
			keeps:  "rndc zonestatus spare.lan 2>&1 | grep 'not found'",
			change: bindRecord, loss: "undoes rndc delzone",
		},
	},
})
