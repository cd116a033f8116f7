#!/bin/bash
# dump.sh DATABASE DIRECTORY KEEP: dumps a database, then deletes all but the newest dumps that this script made.
set -euo pipefail
umask 077
cd "$2"
exec 9<.
flock 9 # a restore may be running
trap 'rm -f unfinished' EXIT
mariadb-dump --single-transaction --routines --events --hex-blob --comments --max-allowed-packet=1G "$1" | gzip >unfinished
sync unfinished
new=$(date --utc +%Y-%m-%dT%H%M%SZ).sql.gz
mv unfinished "$new"
sync .
printf '%s\n' ????-??-??T??????Z.sql.gz | sed "/^$new$/d" | sort -r | tail -n "+$3" | xargs -r rm --
