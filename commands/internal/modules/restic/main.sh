# shellcheck shell=bash disable=SC2034,SC2154
usage() {
	cat <<-END
		usage: golem-restic COMMAND

		  run [--accept-empty]      make a backup now
		  list                      list the snapshots, oldest first
		  check                     fail without a fresh, whole backup
		  uncovered                 list the data that no backup covers
		  restore SNAPSHOT NAME...  replace data; the present data is kept aside
		  skip NAME                 give up the restore of some data
		  take-over                 make this machine the one that writes backups
		  key [SNAPSHOT]            print the key for secrets
		  accept-key                let the next apply use another key for secrets
		  restic ARGUMENT...        run restic on the repository

		SNAPSHOT is "latest" or an id. NAME is a file's name in $items.
	END
}

list() {
	local id kind time host
	read_snapshots
	[ -z "$snapshots" ] || while read -r _ _ _ _ id kind time host; do
		printf '%s  %s  %-7s  %-15s  %s\n' "$id" "$(date --utc '+%F %R UTC' --date="$time")" "$kind" "$(age_of "$time")" "$host"
	done <<<"$snapshots"
}

case ${1-} in help | --help | -h) usage && exit ;; esac
[ "$EUID" = 0 ] || fail "Run this as root."
if [ "${1-}" = restic ]; then
	plain_restic "${@:2}"
	exit
fi
cd /
# shellcheck source=/dev/null
. $etc/settings
tmp=$(mktemp -dp /run golem-restic.XXXXXX) # in memory, since a disk may be full
errors=$tmp/errors exit_code=0 on_exit=
trap 'rm -rf "$tmp"; $on_exit' EXIT

case $#:$* in
1:run | "2:run --accept-empty") back_up "${@:2}" ;;
1:list | 1:check | "2:skip "* | *:"restore "*) "$@" ;;
1:uncovered) find_uncovered ;;
1:key | "2:key "*) print_key "${@:2}" ;;
1:accept-key) rm -f $state/fingerprint ;;
1:take-over)
	! is_new_host || fail "This host has not joined the repository. Run golem apply."
	lock
	read_snapshots
	take_over
	echo "This machine now writes the backups. Make one: golem-restic run"
	;;

# The modules call these.
1:open) open_repository "$RESTORE" "$READ_ONLY" ;;
"2:check "*) check ;;
1:close) close_repository ;;
1:join) join "$RESTORE" "$TAKE_OVER" "$READ_ONLY" ;;
1:has-joined) has_joined "$RESTORE" "$TAKE_OVER" "$READ_ONLY" ;;
1:start-stopped) start_units $state/stopped --no-block ;;
"2:fill "* | "2:unfill "*) "$@" ;;
*) usage >&2 && exit 2 ;;
esac
exit $exit_code
