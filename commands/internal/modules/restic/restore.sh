# shellcheck shell=bash disable=SC2034,SC2154
# The restore. A job is a directory that holds one item's part of the snapshot's $meta, and a file for each finished step.
# So a killed job goes on where it stopped. A job waits in $state/pending, and then stays in $state/filled until the next backup.
#
# Its mode is one of:
#   merge    for a new host: files join those that are there, and a database must be empty
#   replace  by hand: all present data moves aside
#   refill   after golem undid the item's leaf: only empty paths and databases are filled again

# fetch_meta LINE puts a snapshot's $meta into $tmp/meta.
fetch_meta() {
	restic --no-lock dump "$(cut -d' ' -f5 <<<"$1")" $meta >"$tmp/meta.tar" || fail "Nothing was restored: $(cause)."
	tar -xf "$tmp/meta.tar" -C "$tmp" 2>"$errors" || fail "Nothing was restored: $(cause)."
	mv "$tmp$meta" "$tmp/meta"
}

require_same_key() {
	cmp -s "$tmp/meta/key" $state/key || fail "Nothing was restored: the snapshot was made with another key for secrets. To change the key, see golem-restic help."
}

# make_job ITEM LINE MODE creates a job in $state/new-job.
make_job() {
	[ -d "$tmp/meta/items/$1" ] || fail "The snapshot has no data $1. It has: $(names_in "$tmp/meta/items" | paste -sd' ')"
	drop_job $state/new-job
	cp -r "$tmp/meta/items/$1" $state/new-job
	cut -d' ' -f5 <<<"$2" >$state/new-job/snapshot
	describe "$2" >$state/new-job/description
	echo "$3" >$state/new-job/mode
	date --utc +%Y%m%dT%H%M%S.%3NZ >$state/new-job/time
	sync $state/new-job/* $state/new-job
}

# make_pending ITEM puts the new job in the place of the item's pending one. The item stays pending meanwhile.
make_pending() {
	local old=$state/pending/$1
	if [ -e "$old" ]; then
		find "$old" -type f ! -name stopped ! -name loading -delete
		mv -t "$old" $state/new-job/*
		rmdir $state/new-job
	else
		mv -T $state/new-job "$old"
	fi
	sync $state/pending
}

queue_job() {
	make_job "$@"
	make_pending "$1"
}

# drop_downloads JOB deletes the job's fetched files.
drop_downloads() {
	rm -f "$1"/{fetched,dump,dump-roles}
	[ ! -e "$1/targets" ] || cut -f2 "$1/targets" | xargs -rd '\n' rm -rf --
	rm -f "$1/targets"
}

drop_job() {
	drop_downloads "$1"
	rm -rf "$1"
}

# fill ITEM does an item's pending job. The item's module calls it before any migration or start.
fill() {
	local name=$1 other
	job=$state/pending/$1 # not local, since the exit trap needs it
	lock
	[ -e "$job" ] || return 0
	[ -e "$items/$name" ] || fail "No scroll declares the data $name."
	cmp -s $state/key "$key_file" || fail "Nothing was restored: golem has another key for secrets than the snapshot. Apply the whole scroll."
	if is_database "$name"; then
		touch "$job/tried" # the item goes if golem rolls its leaf back
	elif [ -n "$(field "$name" unit)" ]; then
		for other in $(pending_names); do
			! is_unfilled_database "$other" || fail "$name waits for $other, which is not restored yet. To go on without it, run: golem-restic skip $other"
		done
	fi
	[ -e "$job/fetched" ] || fetch_job
	load_dumps
	place_files
	rm -rf "$state/filled/$name"
	mv "$job" $state/filled
	sync $state/pending
	drop_downloads "$state/filled/$name"
}

is_database() { [ -n "$(field "$1" load)" ]; }

is_unfilled_database() {
	[ "$(<"$state/pending/$1/mode")" != replace ] || return 1
	[ -e "$state/pending/$1/tried" ] || { [ -e "$items/$1" ] && is_database "$1"; }
}

# unfill ITEM is the undo of fill. The undo of a leaf may take a new database along, so the item is pending again.
unfill() {
	[[ -e $state/filled/$1 || -e $state/pending/$1 ]] || return 0
	lock
	if [ -e "$state/pending/$1" ]; then
		[ "$(<"$state/pending/$1/mode")" != merge ] || drop_downloads "$state/pending/$1" # the owners may get other numbers
	elif [ -e "$state/filled/$1" ]; then
		drop_downloads "$state/filled/$1"
		rm -f "$state/filled/$1/loading"
		save "$state/filled/$1/mode" <<<refill
		mv "$state/filled/$1" $state/pending
		sync $state/pending
	fi
}

# restore SNAPSHOT [ITEM...] replaces data by hand. An item is pending only while its files move, so no apply repeats a failed attempt.
# The jobs wait in $state/manual until all are fetched, so that old rows do not end up beside new uploads.
restore() {
	local line name names=("${@:2}")
	lock
	read_snapshots
	line=$(find_snapshot "$1")
	fetch_meta "$line"
	if is_new_host || { [ $# = 1 ] && has_only_other_series; }; then
		[ $# = 1 ] || fail "This host has not joined the repository. Run golem apply, or name no data, to replace all of it."
		adopt_snapshot "$line" replace
		save $state/choice <<<"$1"
		install_key
		echo "The next golem apply replaces this host's data with $(describe "$line")."
		return
	fi
	[ $# != 1 ] || fail "Name the data to replace. The snapshot has: $(names_in "$tmp/meta/items" | paste -sd' ')"
	require_same_key
	for name in "${names[@]}"; do
		[ -d "$tmp/meta/items/$name" ] || fail "The snapshot has no data $name. It has: $(names_in "$tmp/meta/items" | paste -sd' ')"
		[[ -e $items/$name || -e $state/pending/$name ]] || fail "No scroll declares the data $name."
	done
	drop_manual_jobs
	for name in "${names[@]}"; do
		job=$state/manual/$name
		[ ! -e "$job" ] || continue # named twice
		make_job "$name" "$line" replace
		mv -T $state/new-job "$job"
		[ ! -e "$state/pending/$name" ] || drop_downloads "$state/pending/$name"
		[ ! -e "$items/$name" ] || fetch_job
	done
	for name in "${names[@]}"; do
		[ -e "$state/manual/$name" ] || continue
		job=$state/new-job
		mv -T "$state/manual/$name" "$job"
		if [ ! -e "$items/$name" ]; then # its leaf has failed
			make_pending "$name"
			echo "The next golem apply restores $name from $(describe "$line")."
			continue
		fi
		load_dumps
		make_pending "$name"
		job=$state/pending/$name
		place_files
		mv -T "$job" $state/new-job
		drop_job $state/new-job
		echo "$name is restored from $(describe "$line")."
	done
}

skip() {
	lock
	names_in $state/pending | grep -xF -- "$1" >/dev/null || fail "$1 is not waiting for a restore. These are: $(pending_names)"
	start_units "$state/pending/$1/stopped"
	drop_job "$state/pending/$1"
}

drop_manual_jobs() { for each in "$state"/manual/*; do drop_job "$each"; done; }

discard_job_downloads() {
	drop_downloads "$job"
	drop_manual_jobs
}

fail_fetch() {
	[[ $* = "a disk is full"* ]] || touch $state/damaged # new snapshots would share a damaged file's blocks
	[[ $job = "$state"/pending/* ]] || fail "Nothing of $name was restored: $*."
	fail "Nothing of $name was restored: $*. Apply again. To take another snapshot for it, first run: golem-restic restore ID $name"
}

# fetch_job downloads all data of $job, and changes none of the host's.
fetch_job() {
	local snapshot mode declared path source owner bits time type
	snapshot=$(<"$job/snapshot") mode=$(<"$job/mode")
	on_exit=discard_job_downloads
	drop_downloads "$job"
	touch "$job/targets"
	! is_database "$name" || fetch_dumps
	call "$name" create-paths 2>"$errors" || fail_fetch "$(tail -n 1 "$errors")"
	declared=$(paths_of "$name")
	if [[ $name = paths && $mode = merge ]]; then prepare_paths; else create_accounts; fi # the disks are mounted by now
	while IFS=$'\t' read -r path source owner bits time type; do
		if ! grep -qxF -- "$path" <<<"$declared"; then
			echo "$path is in the snapshot $snapshot, but was not restored, since the scroll does not name it." | tee -a $state/left-out
		elif [ "$mode" != refill ] || ! has_files "$path"; then
			fetch_path
		fi
	done <"$job/paths"
	cut -f2 "$job/targets" | xargs -d '\n' sync --file-system "$job"
	touch "$job/fetched"
	sync "$job"
	on_exit=
}

fetch_dumps() {
	local part tables
	tables=$(call "$name" list-tables)
	if [[ -n $tables && $mode != replace && ! -e $job/loading ]]; then
		[ "$mode" != refill ] || return 0
		fail "$name has data already. To replace it, run: golem-restic restore $snapshot $name. To keep it: golem-restic skip $name"
	fi
	[ -e "$job/has-dump" ] || fail_fetch "the snapshot $snapshot has no dump of it"
	for part in dump-roles dump; do
		[ ! -e "$job/has-$part" ] || restic --no-lock dump "$snapshot" "$stage/$name.$part" >"$job/$part" || fail_fetch "$(cause)"
	done
}

# create_accounts adds the owners that this host lacks, since tar would give their files to whoever gets their numbers.
create_accounts() {
	local account id group home shell expires options
	while IFS=: read -r account id; do
		! getent group "$account" >/dev/null || continue
		options=()
		((id >= 1000)) || options+=(--system)
		getent group "$id" >/dev/null || options+=(--gid "$id")
		groupadd "${options[@]}" "$account"
	done <"$job/groups"
	while IFS=: read -r account id group home shell expires; do
		! getent passwd "$account" >/dev/null || continue
		options=(--gid "${group:-nogroup}" --home-dir "$home" --shell "$shell" --expiredate "$expires")
		((id >= 1000)) || options+=(--system)
		[[ $id -lt 1000 || -e $home ]] || options+=(--create-home)
		getent passwd "$id" >/dev/null || options+=(--uid "$id")
		useradd "${options[@]}" "$account"
	done <"$job/users"
}

# fetch_path downloads one path of the snapshot to SCRATCH/data, on the file system of its target.
fetch_path() {
	local target scratch numeric=()
	target=$(realpath -m "$path")
	scratch=$target.golem-restoring
	if mountpoint -q "$target"; then
		scratch=$target/.golem-restoring
		[ "$mode" != replace ] || (($(du -sk "$target" | cut -f1) < $(df -k --output=avail "${target%/*}/" | tail -n 1))) ||
			fail_fetch "the disk of ${target%/*}/ has no room for the present files of $target"
	fi
	printf '%s\t%s\t%s\n' "$target" "$scratch" "$path" >>"$job/targets"
	rm -rf "$scratch"
	{ (umask 022 && mkdir -p "${scratch%/*}/") && mkdir -p "$scratch/tar$source"; } 2>"$errors" || fail_fetch "$(cause)"
	if [ "$type" = directory ]; then
		! has_numeric_owners "$name" || numeric=(--numeric-owner)
		if ! restic --no-lock dump "$snapshot" "$source" | env -C "$scratch/tar" tar -xp --warning=none "${numeric[@]}" 2>&1 | sed -n 1,20p >"$tmp/tar"; then
			sed 's/Wrote only .*/No space left on device/; s/^tar: .*: No space/tar: No space/' "$tmp/tar" >>"$errors"
			fail_fetch "$(cause)"
		fi
		mv "$scratch/tar$source" "$scratch/data"
		keep_managed_files
	else
		restic --no-lock dump "$snapshot" "$source" >"$scratch/data" || fail_fetch "$(cause)"
	fi
	chown "$owner" "$scratch/data"
	chmod "00$bits" "$scratch/data"
	touch --date="@$time" "$scratch/data"
}

# keep_managed_files copies the present files that the scroll writes into the download. Old ssh keys could lock the admins out.
keep_managed_files() {
	local pattern file copy IFS=
	{ field "$name" exclude && printf '%s/.ssh/authorized_keys\n' /root '/home/*'; } | while read -r pattern; do
		for file in $pattern; do
			[[ -f $file && $file = "$path"/* ]] || continue
			file=${file#"$path"/} copy=$scratch/data/$file
			[ "$(realpath -m "$copy")" != "$copy" ] || env -C "$target" cp -a --parents --remove-destination -- "$file" "$scratch/data"
		done
	done
}

load_dumps() {
	[ -e "$job/dump" ] || return 0
	on_exit=discard_job_downloads
	touch "$job/loading"
	sync "$job"
	[ ! -e "$job/dump-roles" ] || call "$name" load-roles "$job/dump-roles"
	call "$name" load "$job/dump"
	[ -z "$(call "$name" list-tables)" ] || echo "$name" >>$state/nonempty
	on_exit=
}

# place_files moves the downloads of $job into place. Files that are in the way move aside, and only a person deletes them.
place_files() {
	local target scratch path aside
	[ ! -s "$job/targets" ] || field "$name" unit | stop_units "$job/stopped"
	while IFS=$'\t' read -r target scratch path; do
		aside=$target.before-restore-$(<"$job/time")
		if [[ $(<"$job/mode") = replace && -d $scratch/data && ! -e $scratch/cleared ]]; then
			clear_directory "$target" "$aside"
			touch "$scratch/cleared"
		fi
		[ ! -e "$scratch/data" ] || merge "$scratch/data" "$target" "$aside"
		[ ! -e "$aside" ] || echo "The earlier files are in $aside."
		! has_files "$path" || echo "$path" >>$state/nonempty
		sync --file-system "$target"
	done <"$job/targets"
	start_units "$job/stopped"
}

# clear_directory DIRECTORY ASIDE moves a directory's contents, since it may be a mount point. Mounts below it stay, and so does the repository.
clear_directory() {
	local staying entry
	[ -d "$1" ] || return 0
	staying=$'\n'$(findmnt --list --noheadings --output TARGET | sed 's|$|/|')
	[ -z "$directory" ] || staying+=$'\n'$(realpath -m "$directory")/
	mkdir -p "$2"
	for entry in "$1"/*; do
		[[ $entry = */@(.golem-restoring|lost+found) || $staying = *$'\n'"$entry"/* ]] || printf '%s\0' "$entry"
	done | xargs -0r mv --backup=numbered -t "$2"
	rmdir --ignore-fail-on-non-empty "$2"
}

is_directory() { [[ -d $1 && ! -L $1 ]]; }
exists() { [[ -e $1 || -L $1 ]]; }

# merge FROM TO ASIDE moves a file or a tree into place.
merge() {
	local entry
	if is_directory "$1" && is_directory "$2"; then
		for entry in "$1"/*; do exists "$2/${entry##*/}" || printf '%s\0' "$entry"; done | xargs -0r mv -t "$2"
		for entry in "$1"/*; do merge "$entry" "$2/${entry##*/}" "$3/${entry##*/}"; done
		chown --no-dereference --reference="$1" "$2"
		chmod --reference="$1" "$2"
		rmdir "$1"
		return
	fi
	if exists "$2" && ! { [[ -f $2 && ! -L $2 && ! -L $1 ]] && cmp -s "$1" "$2"; }; then
		mkdir -p "${3%/*}/"
		mv -T --backup=numbered "$2" "$3"
	fi
	mv -T "$1" "$2"
}
