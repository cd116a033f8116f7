#!/bin/sh
# Managed by golem. "golem-mariadb-restore DATABASE FILE" replaces a database with a dump, and saves its present data.
# Each block of the module has a link to the same golem, so the first one does. The caller's variables must not choose another server.
for golem in /usr/local/lib/golem-mariadb-*/golem; do
	# shellcheck disable=SC2093 # the loop only picks the first match
	exec env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin "$golem" for-module restore mariadb "$@"
done
