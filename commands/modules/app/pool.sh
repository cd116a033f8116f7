#!/bin/bash
# Managed by golem. Runs the application's own PHP-FPM, as its user. Pools of one PHP-FPM would share their cache of compiled code.
#
#   pool serve SOCKET           serves the socket that systemd passes
#   pool try PATH HOST LIMIT    starts a temporary pool, and wants a status below LIMIT from the release in the working directory
set -eu
dir=${0%/*}
version=$(php -n -r 'echo PHP_MAJOR_VERSION, ".", PHP_MINOR_VERSION;')
fpm=("/usr/sbin/php-fpm$version" --nodaemonize --force-stderr --fpm-config "$dir/pool.conf")

[ "$1" != serve ] || POOL_SOCKET=$2 FPM_SOCKETS=$2=3 exec "${fpm[@]}"

if [[ ! -e ../public/index.php && -e ../public/public/index.php ]]; then
  echo 'index.php is in the directory public: write static = { "/" = "public" }' >&2
  exit 1
fi
temp=$(mktemp -d)
POOL_SOCKET=$temp/socket "${fpm[@]}" &
trap 'kill $! 2>/dev/null && wait; rm -r "$temp"' EXIT
until [ -S "$temp/socket" ]; do
  kill -0 $! 2>/dev/null
  sleep 0.02
done
"$dir/probe" "$temp/socket" "${@:2}" ../public
