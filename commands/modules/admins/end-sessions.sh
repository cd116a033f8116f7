#!/bin/sh
# Managed by golem. "golem-end-sessions USER" kills a user's programs, also those that the user started with sudo or su.
set -eu
uid=$(id -u "$1")

if [ "$uid" = 0 ]; then
	echo "$1 is another name of root, whose programs must go on" >&2
	exit 1
fi

# started prints the processes that descend from a login of the user, or from the user's sudo.
started() {
	for pid in $(pgrep --ns $$ --nslist pid); do # a container has other users with the same numbers
		echo "/proc/$pid/loginuid" "/proc/$pid/environ"
	done | xargs grep -lszxE "(SUDO_UID=)?$uid" | cut -d/ -f3
}

if started | grep -qx $$; then
	echo "$1 runs golem; another admin must lock $1 out" >&2
	exit 1
fi

# A program may start another just before it is killed.
for _ in 1 2 3; do
	started | xargs -r kill -KILL 2>/dev/null || true # some have ended by themselves
	pkill -KILL -u "$uid" || [ $? = 1 ]
done
