#!/bin/sh
# Managed by golem. "golem-postgresql-check DATABASE SCHEDULE" fails if the last dump failed, or if one is overdue.
set -eu
export LC_ALL=C
unit=dump-$1

fail() {
	echo "$*" >&2
	exit 1
}

case $(systemctl show --property=ActiveState --value "$unit.service") in
failed) fail "The last dump of $1 failed. See why: journalctl -e -u $unit" ;;
activating) grace='1 day' ;;
*) grace='1 hour' ;;
esac

# No dump was due before the timer got its schedule.
since=$(find -H "/var/backups/postgresql/$1" "/etc/systemd/system/$unit.timer" -maxdepth 1 \
	\( -name '????-??-??T??????Z.dump' -o -name "$unit.timer" \) -size +0 -printf '%Ts\n' | sort -n | tail -n 1)
calendar=$(systemd-analyze calendar --base-time="@$since" "$2")
due=$(echo "$calendar" | sed -En 's/^ *(Next elapse|\(in UTC\)): //p' | tail -n 1)
if [ "$due" != never ] && [ "$(date --date="$due" +%s)" -lt "$(date --date="$grace ago" +%s)" ]; then
	fail "A dump of $1 was due on $due, and there is none. Make one: systemctl start $unit"
fi
