#!/bin/sh
# cluster.sh DIRECTORY: prints the directory, the port and the setting ssl of the host's only cluster.
# Of several clusters, it takes the one in DIRECTORY, with the port 5432. Without a cluster, it prints nothing.
set -eu
usual=$1/postgresql.conf
set -- /etc/postgresql/*/*/postgresql.conf
port=
if [ $# -gt 1 ]; then
	port=5432
	set -- "$usual"
fi
[ -e "$1" ] || exit 0
conf=$1
version=${conf#/etc/postgresql/}

# setting NAME DEFAULT. The server prints nothing if any setting is wrong, or if the user may not read its data.
setting() {
	"/usr/lib/postgresql/${version%%/*}/bin/postgres" -C "$1" --config-file="$conf" 2>/dev/null ||
		pg_conftool --short "$conf" show "$1" || echo "$2"
}

# A package that was removed leaves its cluster's files.
[ -d "/usr/lib/postgresql/${version%%/*}/bin" ] || exit 0
[ -n "$port" ] || port=$(setting port 5432)
ssl=$(setting ssl off)
echo "${conf%/*} $port $ssl"
