#!/bin/sh
# golem runs this on your machine, around each web server that changes or reboots. GOLEM_HOST is that server's name.
set -eu

# haproxy sends a command to the balancer, and prints the answer.
haproxy() { echo "$1" | ssh -o BatchMode=yes deploy@lb1 sudo socat stdio /run/haproxy/admin.sock; }

# change is for commands that answer only if they fail.
change() {
	answer=$(haproxy "$1")
	[ -z "$answer" ] || { echo "$answer" >&2; exit 1; }
}

server=web/$GOLEM_HOST
case $1 in
drain)
	change "set server $server state drain"
	# Wait for the open requests. golem gives up after ten minutes.
	while
		stats=$(haproxy "show stat") || exit
		[ "$(echo "$stats" | awk -F, -v name="$GOLEM_HOST" '$2 == name { print $5 }')" != 0 ]
	do sleep 1; done
	;;
ready)
	# golem's checks have just passed, so the next server need not wait for haproxy's.
	change "set server $server state ready; set server $server health up"
	;;
esac
