# shellcheck shell=bash disable=SC2034,SC2154
# How an apply joins this host to the repository. These files in $state record it:
#
#   series            the series of snapshots that this host's data belongs to; a new host has none
#   key, fingerprint  the key for secrets that the data was written with, and a hash that the scroll derives from that key
#   restored          the snapshot that filled this host
#   writer            MACHINE EPOCH FOLLOWED-SERIES, if the host may write
#   read-only         other modules start no workers and order no certificate while this file exists
#   inputs, choice    the arguments of the last join that succeeded, and the last value of "restore"

is_new_host() { [ ! -e $state/series ]; }

# has_only_other_series: the repository has snapshots, and none is of this host's data, as after an apply with a mistyped repository.
has_only_other_series() { [[ -n $snapshots && $snapshots != *" $(<$state/series) "* ]]; }

# A cloned virtual machine often keeps its machine id, but gets another UUID.
machine() { cat /etc/machine-id /sys/class/dmi/id/product_uui[d] | sha256sum | cut -c -16; }

# open_repository RESTORE READ_ONLY tests the settings, and creates a missing repository, except for a restore.
open_repository() {
	! try_snapshots || return 0
	local why may_create=true
	why=$(cause)
	grep -Eq 'does not exist|no such file' "$errors" || may_create=false
	[ "$2" = false ] || may_create=false
	! is_new_host || [ "${1:-none}" = none ] || may_create=false
	[ -z "$directory" ] || ! has_files "$directory/keys" || may_create=false # only its file "config" is lost
	$may_create || fail "The repository does not open: $why. Check the inputs repository, password, env and ssh_key."
	! has_backup || fail "The repository with this host's backups is gone: $why. If its disk is not mounted, mount it. To start anew, delete $state/succeeded."
	restic init >/dev/null || fail "The repository cannot be created: $(cause)."
}

# The rest of $state outlasts the module, so that a later apply continues the series and restores nothing.
close_repository() { rm -rf $cache $state/{read-only,inputs}; }

has_joined() { [ "$(read_state inputs)" = "$*" ] && [ "$(read_state fingerprint)" = "$FINGERPRINT" ]; }

# join RESTORE TAKE_OVER READ_ONLY fails if the rest of this run was planned with another key or other data.
join() {
	local wanted=$1 may_take_over=$2 read_only=$3 news=
	lock
	if is_new_host && $read_only; then news="This host is now read-only."; fi
	if is_new_host || has_changed_choice "$wanted"; then
		choose_data
	elif [[ ${wanted:-none} != none && ! -e $state/choice ]]; then
		read_snapshots
		! has_only_other_series || fail "Nothing was restored: this host was set up without the repository's data." \
			"To keep the host's data, apply without restore. To replace it, run: golem-restic restore $wanted"
	fi
	[ -z "$wanted" ] || save $state/choice <<<"$wanted"
	keep_key
	if $read_only; then
		save $state/read-only <<<"this host is a read-only copy"
	else
		[ -e $state/writer ] || ask_to_write
		rm -f $state/read-only
	fi
	save $state/inputs <<<"$*"
	[ -z "$news" ] || fail "$news Apply again."
}

# An unfinished restore may change to another snapshot, as after damage.
has_changed_choice() { [ -e $state/restored ] && [ -n "$(pending_names)" ] && [[ -n $1 && $1 != "$(read_state choice)" ]]; }

choose_data() {
	local line name filled
	read_snapshots
	if [[ -z $wanted && -n $snapshots ]]; then
		fail "The repository has another host's data, up to $(describe "$(newest_snapshot)")." \
			'To load it, apply with restore = "latest". To go on without it, use another repository, or restore = "none".'
	fi
	if [ "${wanted:-none}" = none ]; then
		rm -f $state/{writer,restored}
		random_id | save $state/series
		for name in $(pending_names); do drop_job "$state/pending/$name"; done
		return
	fi
	line=$(find_snapshot "$wanted")
	$may_take_over || $read_only || [ -e $state/writer ] || ask_for_role
	fetch_meta "$line"
	if is_new_host; then
		for name in $(names_in "$tmp/meta/items"); do
			[ ! -e "$items/$name" ] || fail "Nothing was restored: this host already has the data $name." \
				"To keep that data, apply with restore = \"none\". To replace it, run: golem-restic restore $wanted"
		done
		adopt_snapshot "$line" merge
	else
		require_same_key
		for name in $(pending_names); do queue_job "$name" "$line" merge; done
	fi
	news="Ready to restore $(describe "$line"). The key for secrets is back."
	filled=$(names_in $state/filled | paste -sd' ')
	[ -z "$filled" ] || news+=" Data that is restored already stays. To replace that too, run \"golem-restic restore $wanted $filled\"."
	[ "$line" = "$(newest_snapshot)" ] || news+=" The repository has newer snapshots: see golem-restic list."
}

# adopt_snapshot LINE MODE gives a new host the key and the series of the fetched snapshot, and makes all its items pending.
adopt_snapshot() {
	local name
	rm -f $state/{writer,inputs,succeeded}
	save $state/key <"$tmp/meta/key"
	save $state/fingerprint <"$tmp/meta/fingerprint"
	for name in $(names_in "$tmp/meta/items"); do queue_job "$name" "$1" "$2"; done
	[ ! -e $state/pending/paths ] || prepare_paths
	save $state/restored <<<"$1"
	cut -d' ' -f4 <<<"$1" | save $state/series
}

# The input "paths" is restored before the leaves that declare its accounts, links and directories. Their plan must find these.
prepare_paths() {
	local job=$state/pending/paths path target owner bits type
	create_accounts
	while IFS=$'\t' read -r path target; do
		exists "$path" || awaits_mount "$path" || (umask 022 && mkdir -p "$(realpath -m "${path%/*}/")" && ln -sT -- "$target" "$path")
	done <"$job/links"
	while IFS=$'\t' read -r path _ owner bits _ type; do
		[[ $type = directory && (-d $path || ! -e $path) ]] || continue
		awaits_mount "$path" || install -d -o "${owner%:*}" -g "${owner#*:}" -m "$bits" "$(realpath -m "$path")"
	done <"$job/paths"
}

# awaits_mount PATH: the path lies below a mount of the old host that this host lacks. golem mounts only on an empty directory.
awaits_mount() {
	local real mount
	real=$(realpath -m "$1")
	while IFS= read -r mount; do
		[[ $real != "$mount"/* ]] || mountpoint -q "$mount" || return 0
	done <"$job/mounts"
	return 1
}

# keep_key records golem's key the first time. Later, it puts that key back if golem has another.
keep_key() {
	if [ ! -e $state/fingerprint ]; then
		save $state/key <"$key_file"
		save $state/fingerprint <<<"$FINGERPRINT"
	elif [ "$(<$state/fingerprint)" != "$FINGERPRINT" ]; then
		install_key
		: "${news:=This run had another key for secrets than the data, so the earlier key is back. To change it on purpose, see golem-restic help.}"
	fi
}

install_key() {
	! cmp -s $state/key "$key_file" || return 0
	[ ! -e "$key_file" ] || ln "$key_file" "$key_file.replaced-$(date --utc +%Y%m%dT%H%M%S.%3NZ)"
	save "$key_file" <$state/key
}

ask_for_role() {
	fail "A restored host needs a role. If it replaces the old server, apply with take_over = true. If it is a copy, apply with read_only = true."
}

# take_over = true counts once on each host. So it may stay in a scroll that the old server applies, too.
ask_to_write() {
	[ -v snapshots ] || read_snapshots
	if [ -e $state/restored ]; then
		$may_take_over || ask_for_role
		if [ -e $state/read-only ] && [ "$(<$state/restored)" != "$(find_snapshot latest)" ]; then
			fail "This copy is older than the latest snapshot. Apply with read_only = true. To let it replace the server anyway, run: golem-restic take-over"
		fi
	fi
	if $may_take_over || [ -z "$snapshots" ]; then take_over; fi
}

take_over() {
	local epoch series
	read -r epoch _ _ series _ <<<"$(newest_snapshot)"
	save $state/writer <<<"$(machine) $((epoch + 1)) $series"
}

print_key() {
	[ ! -t 1 ] || fail "The key for secrets does not go to a terminal. Write: golem-restic key | golem state key import -"
	if [ $# = 0 ] && [ -e $state/key ]; then
		cat $state/key
	else
		local line
		read_snapshots
		line=$(find_snapshot "${1:-latest}")
		fetch_meta "$line"
		cat "$tmp/meta/key"
	fi
}
