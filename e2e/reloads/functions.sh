# The functions of each script in a server's row. UNIT is the server's unit.

# pids prints the processes of the unit, and of the units that are a part of it.
pids() {
	for unit in $UNIT $(systemctl show --value --property=ConsistsOf $UNIT); do
		group=$(systemctl show --value --property=ControlGroup $unit)
		[ -z "$group" ] || cat /sys/fs/cgroup{,/systemd}$group/cgroup.procs 2>/dev/null || true
	done | sort -nu
}

# listeners prints the server's ports, and the owner and mode of its sockets' files. It omits the ports that the kernel chooses.
listeners() {
	ss -Hlnptux | grep -E "pid=($(pids | paste -sd'|'))," | while read -r protocol _ _ _ address _; do
		case $address in
		/*) stat -c "%n %U:%G %a" "$address" 2>/dev/null || true ;;
		*:[0-9]*) [ "${address##*:}" -ge 32768 ] || echo "$protocol $address" ;;
		esac
	done | sort -u
}

# credentials prints the distinct users, groups, root directories and limits of some processes.
credentials() {
	for pid; do
		{ grep -E '^(Uid|Gid):' /proc/$pid/status && grep -E 'open files|core file' /proc/$pid/limits && readlink /proc/$pid/root; } 2>/dev/null | xargs
	done | sort -u
}

# observe prints what is compared of every server: its listeners, and the credentials of its oldest process.
observe() {
	listeners
	credentials $(ps -o pid= --sort=start_time,pid -p "$(pids | paste -sd,)" | head -1)
}

# make_certificate NAME DIR writes DIR/NAME.key, DIR/NAME.crt and DIR/NAME.pem, which has both.
make_certificate() {
	mkdir -p "$2"
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -subj "/O=$1/CN=localhost" \
		-addext subjectAltName=DNS:localhost -keyout "$2/$1.key" -out "$2/$1.crt" 2>/dev/null
	cat "$2/$1.crt" "$2/$1.key" >"$2/$1.pem"
	chmod 600 "$2/$1.pem"
}

# certificate PORT [OPTION...] prints the subject of the certificate that a port serves.
certificate() {
	timeout 5 openssl s_client -connect "127.0.0.1:$1" "${@:2}" </dev/null 2>/dev/null | grep '^subject'
}

# backend PORT starts a web server that answers with its port. /slow takes 1.5 seconds, and /stream upgrades to an echo of lines.
backend() {
	systemd-run --quiet --unit="backend-$1" python3 -c '
import http.server, sys, time
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_GET(self):
        if self.path == "/stream":
            self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
            for line in self.rfile:
                self.wfile.write(line)
            return
        time.sleep(1.5 if self.path == "/slow" else 0)
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(sys.argv[1]), sys.argv[1].encode()))
    def log_message(self, *arguments): pass
http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()' "$1"
	until curl -fs "http://127.0.0.1:$1/" >/dev/null; do sleep 0.1; done
}

# hold returns once golem's run is over. A client with an open connection calls it between two uses of that connection.
hold() {
	touch /run/clients/holding
	until [ -e /run/clients/done ]; do sleep 0.1; done
}

# expect TEXT reads lines from the descriptor 3 until one has the text.
expect() {
	while read -r -t 10 -u 3 line; do
		case $line in *"$1"*) return ;; esac
	done
	echo "the connection has ended without: $1" >&2
	return 1
}

# websocket PORT keeps a connection to the /stream of a backend open, through a proxy's port.
websocket() {
	exec 3<>"/dev/tcp/127.0.0.1/$1"
	printf 'GET /stream HTTP/1.1\r\nHost: localhost:%s\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n' "$1" >&3
	expect ' 101 '
	echo before >&3
	expect before
	hold
	echo after >&3
	expect after
}
