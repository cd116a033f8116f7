#!/bin/sh
# golem runs this on your machine, around each web server that changes or reboots. GOLEM_HOST is that server's name.
set -eu

# haproxy sends a command to the balancer, and prints the answer. Before the first apply, there is no haproxy to answer.
haproxy() {
	echo "$1" | ssh -o BatchMode=yes deploy@lb1 "sudo sh -c 'if systemctl -q is-active haproxy; then socat stdio /run/haproxy/admin.sock; fi'"
}

# column prints one of haproxy's figures for this server, or nothing if haproxy does not know the server.
column() {
	stats=$(haproxy "show stat") || exit
	echo "$stats" | awk -F, -v name="$GOLEM_HOST" -v n="$1" '$1 == "web" && $2 == name { print $n }'
}

# $1 is "drain" or "ready". A server that haproxy does not know yet gets no requests anyway.
answer=$(haproxy "set server web/$GOLEM_HOST state $1")
case $answer in
"" | "No such server."* | "No such backend."*) ;;
*) echo "$answer" >&2; exit 1 ;;
esac

case $1 in
drain)
	# Wait for the open requests. golem gives up after ten minutes.
	while
		sessions=$(column 5) || exit
		[ "${sessions:-0}" != 0 ]
	do sleep 1; done
	;;
ready)
	# Wait for haproxy's own check, so that golem drains the next server only when this one gets requests.
	for _ in $(seq 30); do
		state=$(column 18)
		case ${state:-UP} in UP*) exit 0 ;; esac
		sleep 1
	done
	echo "haproxy says that $GOLEM_HOST is $state" >&2
	exit 1
	;;
esac
