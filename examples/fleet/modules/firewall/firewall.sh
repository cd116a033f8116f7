#!/bin/sh
# Managed by golem. It touches no table but "inet golem".
#
#   golem-firewall load            load the table, with sshd's ports and those of the module open-port
#   golem-firewall refresh         the same, if golem-firewall.service is active
#   golem-firewall unload          remove the table
#   golem-firewall check           succeed if the table has exactly the rules that were loaded
#   golem-firewall validate FILE   succeed if nft accepts FILE, and its rules keep ssh open
#   golem-firewall foresee RULES [PORT]
#                                  for a plan: print why new RULES would close ssh, if sshd listens as now, or on PORT
set -eu
export LC_ALL=C
rules=/etc/golem-firewall.nft
opened=/etc/golem-open-port
loaded=/run/golem-firewall.nft
list='nft --stateless list table inet golem'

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
		sshd -T 2>/dev/null | sed -n 's/^listenaddress //Ip' # with a broken configuration, only the running sshd counts
		ss -Htlnp | awk -v pid="pid=$(systemctl show --property=MainPID --value ssh.service)," 'index($0, pid) { print $4 }'
	fi
}

ssh_ports() { ssh_addresses | grep -vE '^(127\.|\[::1\])' | sed -n 's/.*:\([0-9][0-9]*\).*/\1/p' | sort -u; }

# checksum prints a comment that identifies the table as it is now. It fails without a table.
checksum() { listing=$($list 2>/dev/null) && echo "# $(printf %s "$listing" | sha256sum)"; }

# opened_rules prints the rules of the module open-port.
opened_rules() {
	for file in "$opened"/*.nft; do
		[ ! -f "$file" ] || grep '^add rule inet golem listed ' "$file" || true
	done
}

load() {
	umask 077
	exec 9>>"$loaded"
	flock 9 # sshd's units load the table, too
	mkdir -p -m 755 /run/sshd # sshd -T needs it
	elements=$(ssh_ports | sed 's/.*/add element inet golem ssh { & }/'; opened_rules)
	printf 'include "%s"\n%s\n' "$rules" "$elements" | nft --file -
	printf '%s\n' "$(checksum)" "$(cat "$rules")" "$elements" >"$loaded"
}

# Each version of nft prints rules in its own way. So check loads them into an empty network namespace, and compares two listings.
# That is not needed while the table has the checksum of its last load.
check() {
	if [ -s "$loaded" ] && read -r first <"$loaded" && now=$(checksum) && [ "$now" = "$first" ]; then return 0; fi
	if [ -s "$loaded" ]; then
		exec 9<"$loaded"
		flock --shared 9
	else
		loaded=$rules list="$list | sed '/set ssh/,/^.}/d'" # the module of golem 1.0.0 kept no copy
	fi
	nft list tables | grep -qx 'table inet golem' || fail "The table inet golem is gone, so all ports are open. golem apply loads it."
	expected=$(unshare --net sh -ec "nft --file $loaded; $list")
	actual=$(sh -c "$list")
	[ "$actual" = "$expected" ] || fail "Somebody changed the table inet golem; golem apply loads it again.
$(printf '%s\n' "$actual" | grep -vxF "$expected" | sed 's/^[[:space:]]*/added: /'
		printf '%s\n' "$expected" | grep -vxF "$actual" | sed 's/^[[:space:]]*/missing: /')"
}

unload() {
	printf 'table inet golem\ndelete table inet golem\n' | nft --file -
	rm -f "$loaded"
}

# sources PORT prints the sources to which the $new rules open a TCP port, or "everybody".
sources() {
	printf '%s\n' "$new" | awk -v port="$1" '/meta l4proto tcp ct original proto-dst/ {
		n = split($(NF - 1), range, "-")
		if (port >= range[1] + 0 && port <= range[n] + 0) print $2 == "saddr" ? $3 : "everybody"
	}'
}

# connection prints SSH_CONNECTION of this login. sudo drops it from the environment, so ask the parents.
connection() {
	pid=$$
	while [ "$pid" -gt 1 ]; do
		tr '\0' '\n' <"/proc/$pid/environ" | sed -n 's/^SSH_CONNECTION=//p' | grep . && return
		pid=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$pid/status")
	done
}

# is_trusted ADDRESS reports whether the route to an address is over loopback or a trusted interface.
is_trusted() {
	interface=$(ip -o route get "${1%\%*}" | sed -n 's/.* dev \([^ ]*\).*/\1/p')
	[ "$interface" != lo ] || return 0
	set -f
	for pattern in $(printf '%s\n' "$new" | sed -n '/chain listed/,/}/s/.*iifname "\(.*\)" accept/\1/p'); do
		case $interface in $pattern) return 0 ;; esac
	done
	return 1
}

# keeps_login CLIENT CLIENT_PORT SERVER PORT reports whether the client of this login could come back to one of the $ports.
keeps_login() {
	session="sport = :$4 and dport = :$2"
	if [ -z "$(ss -Htn "$session")" ] || is_trusted "$1"; then
		return 0
	fi
	for source in $(for port in $ports; do sources "$port"; done); do
		case $source in
		everybody) return 0 ;;
		*:*) source="[$source]" ;;
		esac
		[ -z "$(ss -Htn "$session and dst $source")" ] || return 0
	done
	return 1
}

# objection RULES PORTS ADVICE prints why the rules would close ssh on those ports; nothing if they keep it open.
objection() {
	new=$1 ports=$2
	for port in $ports; do
		if [ -z "$(sources "$port")" ]; then
			echo "These rules would close ssh: sshd listens on port $port. Add $port to tcp, or to a rule.$3"
			return
		fi
	done
	login=$(connection 2>/dev/null)
	if [ -n "$login" ] && [ -n "$ports" ] && ! keeps_login $login; then
		echo "These rules would close ssh to ${login%% *}, where you are logged in from. Add that address to the rule for sshd's port."
	fi
}

validate() {
	nft --check --file "$1"
	mkdir -p -m 755 /run/sshd
	message=$(objection "$(cat "$1")" "$(ssh_ports)" "")
	[ -z "$message" ] || fail "$message"
}

# foresee changes nothing. Rules that are in place get no objection: the table has sshd's port, wherever that has moved.
foresee() {
	if printf %s "$1" | cmp -s - "$rules"; then
		return
	elif [ -n "$2" ]; then
		objection "$1" "$2" ""
	else
		objection "$1" "$(ssh_ports)" " If this run moves sshd, write its new port as ssh_port."
	fi
}

case ${1:-} in
load) load ;;
refresh) if systemctl is-active --quiet golem-firewall.service; then load; fi ;;
unload) unload ;;
check) check ;;
validate) validate "$2" ;;
foresee) foresee "$2" "${3:-}" ;;
*) fail "usage: golem-firewall load | refresh | unload | check | validate FILE | foresee RULES [PORT]" ;;
esac
