#!/bin/sh
# server.sh OWN: prints the version of MariaDB's server, if the host has one, and "certificate" if its settings name one.
# The file OWN has the module's settings. It does not count, because this run may change it.
[ ! -x /usr/sbin/mariadbd ] || /usr/sbin/mariadbd --no-defaults --version
if grep -RsqE --include='*.cnf' --exclude="${1##*/}" '^\s*(loose[-_])?ssl[-_]cert\s*=' /etc/mysql /etc/my.cnf; then echo certificate; fi
