#!/bin/sh
# dump.sh DATABASE DIRECTORY KEEP [TABLE...]: dumps a database, then deletes all but the newest dumps that this script made.
# Each block of the module has a link to the same golem, so the first one does.
for golem in /usr/local/lib/golem-postgresql-*/golem; do
	# shellcheck disable=SC2093 # the loop only picks the first match
	exec "$golem" for-module dump postgresql "$@"
done
