#!/bin/sh
# cluster.sh DIRECTORY OWN: prints the directory, the port and the setting ssl of the host's only cluster.
# Of several clusters, it takes the one in DIRECTORY, with the port 5432. Without a cluster, it prints nothing.
# OWN.conf and OWN.start.conf have the module's settings. Their ssl does not count, because this run may remove it.
set -eu
own=$2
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
if grep -qs '^ssl = ' "$own.conf" "$own.start.conf"; then
	ssl=$(for file in "$conf" "${conf%/*}"/conf.d/*.conf; do
		[ "$file" = "$own.conf" ] || [ "$file" = "$own.start.conf" ] || sed -En "s/^\s*ssl[ \t=]+'?(\w+).*/\1/p" "$file"
	done | tail -n 1)
else
	ssl=$(setting ssl off)
fi
echo "${conf%/*} $port ${ssl:-off}"
