#!/bin/sh
# Managed by golem.
#
#   golem-sshd-check        succeeds if the drop-in is in effect, and its port is open
#   golem-sshd-check FILE   succeeds if FILE can replace the drop-in without locking you out
#   golem-sshd-check --foresee TEXT
#                           for a plan: prints why a new drop-in with this TEXT would be refused, and changes nothing
set -eu
export LC_ALL=C
main=/etc/ssh/sshd_config
drop_ins=/etc/ssh/sshd_config.d
drop_in=$drop_ins/00-golem.conf
include='^[[:space:]]*[Ii]nclude[[:space:]].*sshd_config\.d/\*\.conf.*'

foresees=false

# refuse MESSAGE ends with an objection to the module's own inputs.
refuse() {
	if $foresees; then
		echo "$*"
		exit 0
	fi
	echo "$*" >&2
	exit 1
}

# fail MESSAGE ends with an objection that a leaf above may still remove.
fail() {
	if $foresees; then
		refuse "Unless a leaf above changes that, this one fails. $*"
	fi
	refuse "$@"
}

# settings [OPTION...] prints sshd's settings as they are with the $new text in place of the drop-in, which line $at includes.
settings() {
	{
		head -n $((at - 1)) "$main"
		printf '%s\n' "$drop_ins"/*.conf "$drop_in" | sort -u | while read -r file; do
			if [ "$file" = "$drop_in" ]; then printf '%s\n' "$new"; else printf 'Include "%s"\n' "$file"; fi
		done
		sed "1,${at}d; \\|$include|d" "$main"
	} | sshd -T -f /dev/stdin "$@"
}

# value KEY prints the words of a setting in $config.
value() { printf '%s\n' "$config" | sed -n "s/^$1 //p" | tr '\n' ' ' | sed 's/ $//'; }

# matches KEY NAME... reports whether a pattern of a setting matches one of the names.
matches() (
	set -f
	patterns=$(value "$1")
	shift
	for pattern in $patterns; do
		for name; do
			case $name in ${pattern%@*}) return 0 ;; esac
		done
	done
	return 1
)

is_admitted() {
	! matches denyusers "$user" && ! matches denygroups $(id -Gn "$user") &&
		{ [ -z "$(value allowusers)" ] || matches allowusers "$user"; } &&
		{ [ -z "$(value allowgroups)" ] || matches allowgroups $(id -Gn "$user"); } &&
		{ [ "$user" != root ] || [ "$(value permitrootlogin)" != no ]; }
}

# is_private PATH... reports whether StrictModes accepts the paths.
is_private() {
	[ "$(value strictmodes)" = no ] ||
		[ -z "$(find -L "$@" -maxdepth 0 \( -perm -o+w -o -perm -g+w ! -gid "$(id -g "$user")" -o ! -user root ! -user "$user" \))" ]
}

# has_key ignores keys with a forced command, like those that cloud-init gives to root.
has_key() {
	[ "$(value pubkeyauthentication)" = yes ] || return 1
	[ "$(value authorizedkeyscommand) $(value trustedusercakeys)" = "none none" ] || return 0
	home=$(getent passwd "$user" | cut -d: -f6)
	for keys in $(value authorizedkeysfile | sed "s|%h|$home|g; s|%u|$user|g; s|%U|$(id -u "$user")|g"); do
		case $keys in /*) ;; *) keys=$home/$keys ;; esac
		if [ -f "$keys" ] && is_private "$keys" "${keys%/*}" "$home" && grep -v 'command=' "$keys" | ssh-keygen -l -f - >/dev/null 2>&1; then
			return 0
		fi
	done
	return 1
}

may_type() { [ "$user" != root ] || [ "$(value permitrootlogin)" = yes ]; }

# has_password assumes that a user of a directory service has one.
has_password() { ! grep -q "^$user:[!*:]" /etc/shadow; }

has_method() {
	case ${1%:*} in
	publickey) has_key ;;
	password) [ "$(value passwordauthentication)" = yes ] && may_type && has_password ;;
	keyboard-interactive) [ "$(value kbdinteractiveauthentication)" = yes ] && may_type ;; # PAM may ask for a code instead
	gssapi-with-mic) [ "$(value gssapiauthentication)" = yes ] ;;
	*) return 1 ;;
	esac
}

can_authenticate() {
	lists=$(value authenticationmethods)
	[ "${lists:-any}" != any ] || lists="publickey password keyboard-interactive gssapi-with-mic"
	for list in $lists; do
		for method in $(echo "$list" | tr , ' '); do
			has_method "$method" || continue 2
		done
		return 0
	done
	return 1
}

# client prints the address that this login came from. sudo drops it from the environment, so ask the parents.
client() {
	pid=$$
	while [ "$pid" -gt 1 ]; do
		tr '\0' '\n' <"/proc/$pid/environ" | sed -n 's/^SSH_CONNECTION=\([^ ]*\).*/\1/p' | grep . && return
		pid=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$pid/status")
	done
	echo 127.0.0.1
}

# keeps_login fails if $user can log in now, and could not with the $new text.
keeps_login() {
	connection="user=$user,host=$address,addr=$address"
	if config=$(sshd -T -C "$connection" 2>/dev/null); then
		is_admitted && can_authenticate || return 0
	fi
	config=$(settings -C "$connection")
	is_admitted || refuse "This would lock $user out: sshd would not admit that user. Change users or root_login, or apply it as another user."
	can_authenticate || fail "This would lock $user out: that user has no SSH key that sshd accepts. Add a key above this module, or apply it as a user who has one."
}

is_listening() { [ -n "$(ss -Htln "sport = :$1")" ]; }

# is_port_of_sshd PORT reports whether sshd or its socket listens there.
is_port_of_sshd() {
	ss -Htlnp "sport = :$1" | grep -q '"sshd"' ||
		{ systemctl is-active --quiet ssh.socket && systemctl show --property=Listen --value ssh.socket | grep -q ":$1 "; }
}

# ufw_closes PORT reports whether ufw is on, and opens a TCP port to nobody.
ufw_closes() {
	ufw status verbose 2>/dev/null | grep -qE '^Default: (deny|reject) \(incoming\)' || return 1
	! awk -v port="$1" '$2 == "tuple" && $4 ~ /^(allow|limit)/ && $5 ~ /^(tcp|any)$/ && $0 ~ / in(_[^ ]+)?( comment=[^ ]*)?$/ {
		for (i = split($6, ports, ","); i > 0; i--) {
			n = split(ports[i], range, ":")
			if ($6 == "any" || (port >= range[1] + 0 && port <= range[n] + 0)) print
		}
	}' /etc/ufw/user.rules /etc/ufw/user6.rules | grep -q .
}

if [ "${1:-}" = --foresee ]; then
	foresees=true new=$2
	if printf %s "$new" | cmp -s - "$drop_in" || ! sshd -T >/dev/null 2>&1; then
		exit 0 # nothing changes, or only the apply can tell
	fi
else
	new=$(cat "${1:-$drop_in}")
	[ -d /run/sshd ] || mkdir -p -m 755 /run/sshd # under ssh.socket it is missing until the first login
fi

command -v sshd >/dev/null || fail 'sshd is not installed. Declare apt "openssh-server" above this module.'
at=$(grep -n -m1 "$include" "$main") || fail "$main does not read drop-ins. Make this its first line: Include $drop_ins/*.conf"
at=${at%%:*}

config=$(settings)
config=$(printf '%s\n' "$config" | sed 's/without-password/prohibit-password/')
while read -r line; do
	case $line in '#'* | '') continue ;; esac
	fail "An earlier line in $main or $drop_ins overrides \"$line\". Remove that line."
done <<EOF
$(printf '%s\n' "$new" | grep -vixF "$config")
EOF
port=$(printf '%s\n' "$new" | sed -n 's/^Port //p')

# Port lines add up. The module removes those of the main file, after the drop-in is in place.
if [ -n "$port" ] && ! systemctl is-enabled --quiet ssh.socket 2>/dev/null; then
	files=$drop_ins/*.conf
	[ $# != 0 ] || files="$main $files"
	other=$(grep -HisE '^\s*Port\b' $files | grep -v "^$drop_in:" | grep -viE ":\s*Port\W+$port\b" | head -n 1)
	[ -z "$other" ] || fail "${other%%:*} gives sshd a second port. Remove its line \"${other#*:}\"."
fi

if [ $# = 0 ]; then
	if [ -n "$port" ] && systemctl is-active --quiet ssh.service ssh.socket; then
		is_port_of_sshd "$port" || fail "sshd does not listen on port $port. Look for ListenAddress in $main."
	fi
	exit 0
fi

if [ -n "$port" ] && is_listening "$port" && ! is_port_of_sshd "$port"; then
	fail "Another program listens on port $port, so sshd could not start. Choose another port."
fi
if [ -n "$port" ] && ! is_port_of_sshd "$port" && ufw_closes "$port"; then
	fail "ufw closes port $port, so this would lock you out. First run: ufw allow $port/tcp"
fi
address=$(client 2>/dev/null)
users="${SUDO_USER:-} $(logname 2>/dev/null || true)"
[ "$users" != " " ] || users=root
for user in $users; do
	keeps_login
done
