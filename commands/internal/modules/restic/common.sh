#!/bin/bash
# Managed by golem. golem-restic backs up this host's data, and restores it. The module joins its scripts into this program.
#
# An item is a file in /etc/golem-restic.d that names some data. The module's README describes its lines.
# shellcheck disable=SC2034,SC2154 # the scripts share their variables, and the file "settings" sets the inputs
set -euo pipefail
shopt -s nullglob dotglob inherit_errexit lastpipe
umask 077
export LC_ALL=C.UTF-8 PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

etc=/etc/golem-restic items=/etc/golem-restic.d state=/var/lib/golem-restic cache=/var/cache/golem-restic
stage=$state/stage # the dumps of a running backup
meta=$stage/meta   # the key for secrets, and each item's paths and accounts

fail() {
	echo "$*" >&2
	exit 1
}

# lock waits for a running backup or restore. Programs inherit the lock, so it outlasts a killed script until they end.
lock() {
	mkdir -p $state/{pending,filled,manual}
	exec 9<$state
	flock 9
}

# save FILE replaces a file with the standard input, durably.
save() {
	cat >"$1.new"
	sync "$1.new"
	mv "$1.new" "$1"
	sync "${1%/*}"
}

read_state() { [ ! -e "$state/$1" ] || cat "$state/$1"; }
random_id() { od -An -N4 -tx4 /dev/urandom | tr -d ' '; }

# names_in DIRECTORY prints the names of the items in a directory, without the files that editors leave.
names_in() { [ ! -d "$1" ] || find "$1" -mindepth 1 -maxdepth 1 -regex '.*/[A-Za-z0-9][A-Za-z0-9._-]*' -printf '%f\n' | sort; }
pending_names() { names_in $state/pending | paste -sd' '; }

# whole_lines drops empty lines, and ends the last line.
whole_lines() { awk NF; }

# field ITEM WORD prints the values of the item's lines that begin with that word.
field() { sed -En "s/\r$//; s/^(\xef\xbb\xbf)?$2 //p" "$items/$1" | whole_lines; }
all_fields() { for each in $(names_in $items); do field "$each" "$1"; done; }

# call ITEM WORD [ARGUMENT] runs the item's command of that name, if it has one.
call() {
	local line
	line=$(field "$1" "$2")
	[ -z "$line" ] || bash -eo pipefail -c "$line${3:+ \"\$1\"}" "$1" "${@:3}" </dev/null
}

paths_of() { field "$1" path && call "$1" list-paths | whole_lines; }
has_files() { [ -e "$1" ] && [ -n "$(find -H "$1" ! -type d -print -quit)" ]; }

repository_hash() { sha256sum <$etc/repository; }
has_backup() { [ "$(read_state succeeded)" = "$(repository_hash)" ]; }

# plain_restic runs restic on the repository. No other program gets the repository's secrets.
plain_restic() (
	local options=() ssh="ssh -o BatchMode=yes -o ConnectTimeout=30 -o ServerAliveInterval=30 -o LogLevel=error"
	export RESTIC_REPOSITORY RESTIC_PASSWORD_FILE=$etc/password RESTIC_CACHE_DIR=$cache
	unset RESTIC_PASSWORD RESTIC_PASSWORD_COMMAND RESTIC_REPOSITORY_FILE
	# shellcheck source=/dev/null
	. $etc/env
	RESTIC_REPOSITORY=$(<$etc/repository)
	[ ! -e $etc/ssh_key ] || ssh+=" -i $etc/ssh_key -o IdentitiesOnly=yes"
	if [ -e $etc/known_hosts ]; then
		ssh+=" -o StrictHostKeyChecking=yes -o UpdateHostKeys=no -o UserKnownHostsFile=$etc/known_hosts"
	else
		ssh+=" -o StrictHostKeyChecking=accept-new"
	fi
	if [[ $RESTIC_REPOSITORY =~ ^sftp://([^/]+) ]]; then
		options=(-o "sftp.command=$ssh ssh://${BASH_REMATCH[1]} -s sftp")
	elif [[ $RESTIC_REPOSITORY =~ ^sftp:([^:]+) ]]; then
		options=(-o "sftp.command=$ssh ${BASH_REMATCH[1]} -s sftp")
	fi
	exec ${time_limit:+timeout --foreground --verbose "$time_limit"} restic "${options[@]}" "$@"
)

# restic keeps restic's errors for cause. If the repository is locked, it removes the stale locks, and tries again.
restic() {
	local code=0
	plain_restic --quiet "$@" 2>"$errors" </dev/null || code=$?
	grep -q 'repository is already locked' "$errors" || return $code
	{ plain_restic --quiet unlock >/dev/null && plain_restic --quiet "$@"; } 2>"$errors" </dev/null
}

# cause prints the reason for the last failure of restic, in one line.
cause() {
	if grep -qi 'no space left' "$errors"; then
		echo "a disk is full ($(grep -iom 1 '[^ ]* no space left on device' "$errors"))"
	else
		sed -En '/./{s/^(Fatal|subprocess ssh): //; s/\.?\r?$//; p; q}' "$errors" | cut -c -300
	fi
}

# try_snapshots sets $snapshots to one line for each snapshot of this program: EPOCH SERIAL MARK SERIES ID KIND TIME HOST.
# Each take-over begins an epoch. Epochs and serial numbers order the snapshots, so a wrong clock cannot.
# Reading takes no lock, since a dead host may have left one.
try_snapshots() {
	snapshots=$(time_limit=2m restic --no-lock snapshots --json | jq -r '.[]?
		| def tag(name): .tags[]? | select(startswith(name + "-")) | ltrimstr(name + "-");
		[tag("epoch")] + (tag("serial") | split("-")) + [tag("series"), .id[:8], (.tags[] | select(. == "whole" or . == "partial")), .time, .hostname]
		| select(length == 8) | join(" ")' | sort -k1,1n -k2,2n)
}

read_snapshots() { try_snapshots || fail "The repository does not open: $(cause)."; }
newest_snapshot() { tail -n 1 <<<"$snapshots"; }

# find_snapshot WANTED prints the line of a snapshot, which is "latest" or an id. Call it right after read_snapshots.
find_snapshot() {
	if [ "$1" = latest ] && grep -Eqi 'ignoring|could not load' "$errors"; then
		fail "The repository has a damaged snapshot, which may be the latest. Name a snapshot by its id: golem-restic list"
	fi
	awk -v wanted="${1:0:8}" '$5 "" == wanted "" || (wanted == "latest" && $6 == "whole") { line = $0 } END { print line }' <<<"$snapshots" | grep . ||
		fail "The repository has no ${1/latest/whole} snapshot. See its snapshots: golem-restic list"
}

age_of() {
	local count=$((($(date +%s) - $(date +%s --date="$1")) / 60)) unit=minute
	if ((count >= 2880)); then
		count=$((count / 1440)) unit=day
	elif ((count >= 120)); then
		count=$((count / 60)) unit=hour
	fi
	((count == 1)) || unit+=s
	echo "$((count > 0 ? count : 0)) $unit old"
}

# describe LINE prints a snapshot for people.
describe() {
	local id time host
	read -r _ _ _ _ id _ time host <<<"$1"
	echo "snapshot $id, $(age_of "$time") ($(date --utc '+%F %R UTC' --date="$time"), $host)"
}
