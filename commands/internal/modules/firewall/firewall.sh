#!/bin/sh
# Managed by golem. It touches no table but "inet golem".
#
#   golem-firewall load            load the table, with sshd's ports
#   golem-firewall refresh         the same, if golem-firewall.service is active
#   golem-firewall unload          remove the table
#   golem-firewall check           succeed if the table is loaded
#   golem-firewall validate FILE   succeed if nft accepts FILE, and its rules keep ssh open
set -eu
export LC_ALL=C
rules=/etc/golem-firewall.nft

fail() {
	echo "$*" >&2
	exit 1
}

# is_used UNIT reports whether a unit runs, is starting, or will start at boot.
is_used() {
	systemctl show --property=ActiveState,UnitFileState "$1" | grep -qE '=(active|activating|reloading|enabled)$'
}

# ssh_addresses prints where sshd listens now, and where it will after its next start.
ssh_addresses() {
	if is_used ssh.socket; then
		systemctl show --property=Listen --value ssh.socket | cut -d' ' -f1
	elif is_used ssh.service; then
		mkdir -p -m 755 /run/sshd
		sshd -T | sed -n 's/^listenaddress //p'
		ss -Htlnp | awk -v pid="pid=$(systemctl show --property=MainPID --value ssh.service)," 'index($0, pid) { print $4 }'
	fi
}

ssh_ports() { ssh_addresses | grep -vE '^(127\.|\[::1\])' | sed -n 's/.*:\([0-9][0-9]*\).*/\1/p' | sort -u; }

load() {
	elements=$(ssh_ports | sed 's/.*/add element inet golem ssh { & }/')
	printf 'include "%s"\n%s\n' "$rules" "$elements" | nft --file -
}

# sources FILE PORT prints the sources to which the rules open a TCP port, or "everybody".
sources() {
	awk -v port="$2" '/meta l4proto tcp ct original proto-dst/ {
		n = split($(NF - 1), range, "-")
		if (port >= range[1] + 0 && port <= range[n] + 0) print $2 == "saddr" ? $3 : "everybody"
	}' "$1"
}

# connection prints SSH_CONNECTION of this login. sudo drops it from the environment, so ask the parents.
connection() {
	pid=$$
	while [ "$pid" -gt 1 ]; do
		tr '\0' '\n' <"/proc/$pid/environ" | sed -n 's/^SSH_CONNECTION=//p' | grep . && return
		pid=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$pid/status")
	done
}

# is_trusted FILE ADDRESS reports whether the route to an address is over loopback or a trusted interface.
is_trusted() {
	interface=$(ip -o route get "${2%\%*}" | sed -n 's/.* dev \([^ ]*\).*/\1/p')
	[ "$interface" != lo ] || return 0
	set -f
	for pattern in $(sed -n '/chain listed/,/}/s/.*iifname "\(.*\)" accept/\1/p' "$1"); do
		case $interface in $pattern) return 0 ;; esac
	done
	return 1
}

# keeps_login FILE CLIENT CLIENT_PORT SERVER PORT fails if the client of this login could not come back.
keeps_login() {
	session="sport = :$5 and dport = :$3"
	if [ -z "$(ss -Htn "$session")" ] || is_trusted "$1" "$2"; then
		return 0
	fi
	for source in $(for port in $(ssh_ports); do sources "$1" "$port"; done); do
		case $source in
		everybody) return 0 ;;
		*:*) source="[$source]" ;;
		esac
		[ -z "$(ss -Htn "$session and dst $source")" ] || return 0
	done
	fail "These rules would close ssh to $2, where you are logged in from. Add that address to the rule for sshd's port."
}

validate() {
	nft --check --file "$1"
	for port in $(ssh_ports); do
		[ -n "$(sources "$1" "$port")" ] || fail "These rules would close ssh: sshd listens on port $port. Add $port to tcp, or to a rule."
	done
	login=$(connection 2>/dev/null)
	if [ -n "$login" ] && [ -n "$(ssh_ports)" ]; then
		keeps_login "$1" $login
	fi
}

case ${1:-} in
load) load ;;
refresh) if systemctl is-active --quiet golem-firewall.service; then load; fi ;;
unload) printf 'table inet golem\ndelete table inet golem\n' | nft --file - ;;
check) nft list chain inet golem input | grep -q 'jump listed' ;;
validate) validate "$2" ;;
*) fail "usage: golem-firewall load | refresh | unload | check | validate FILE" ;;
esac
