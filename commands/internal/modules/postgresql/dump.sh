#!/bin/sh
# dump.sh DATABASE DIRECTORY KEEP: dumps a database, then deletes all but the newest dumps that this script made.
set -eu
umask 077
cd "$2"
exec 9<.
flock 9 # a restore may be running
trap 'rm -f unfinished' EXIT
pg_dump --format=custom --file=unfinished --dbname="$1"
sync unfinished
new=$(date --utc +%Y-%m-%dT%H%M%SZ).dump
mv unfinished "$new"
sync .
printf '%s\n' ????-??-??T??????Z.dump | grep -vxF "$new" | sort -r | tail -n "+$3" | xargs -r rm --
