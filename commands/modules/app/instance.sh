#!/bin/bash
# Managed by golem. Helps an instance of the application to start and stop. It runs as the application's user.
#
#   instance find PROGRAM...                fails if a program or its interpreter is missing
#   instance free PORT                      fails if another program listens on the port
#   instance await PORT PATH HOST LIMIT     waits until the probe passes, and then lets nginx send requests
#   instance drain PORT MAIN_PORT SECONDS   has nginx use the other instance, and waits for open requests
#   instance recall PORT UNIT SECONDS       as root: restarts the spare if clients stay connected to it
set -eu
fail() { echo "Error: $*" >&2 && exit 1; }

find_program() {
  local path shebang='^#! *(/usr/bin/env +(-S +)?)?([^ ]+)'
  path=$(type -P "$1") && [ -x "$path" ] || fail "the program $1 is missing, or not executable. Does packages name its package?"
  if [[ $(head -c 200 "$path" | tr -d '\0' | head -n 1) =~ $shebang ]]; then find_program "${BASH_REMATCH[3]}"; fi
}

# systemd limits this wait. Status 503 means that the server is still starting.
await() {
  local error no_answer=75 unavailable=69
  until error=$("${0%/*}/probe" "$@" 2>&1); do
    (($? == no_answer || ($? == unavailable && SECONDS <= 30))) || fail "${error#Error: }"
    kill -0 "${MAINPID:-none}" 2>/dev/null || exit # the server's own last words explain why it ended
    sleep 0.05
  done
  touch "$(ready_file "$1")"
}

ready_file() {
  local dir=${0%/*}
  echo "/run/app-${dir##*/}-$1/ready"
}

# await_idle PORT SECONDS fails if the port still has a connection after that time.
await_idle() {
  local established
  printf -v established ' 0100007F:%04X 01 ' "$1"
  while grep -qF "$established" /proc/net/tcp; do
    ((SECONDS < $2)) || return
    sleep 0.1
  done
}

drain() {
  rm "$(ready_file "$1")" 2>/dev/null || return 0 # "recall" has waited already
  # nginx may have chosen this instance just now. It does not choose the spare while the main one is ready.
  [ -e "$(ready_file "$2")" ] || sleep 0.1
  await_idle "$1" "${3:-5}" || true
}

# A WebSocket that moved to the spare during the main instance's restart would stay there, apart from all new clients.
recall() {
  [ -e "$(ready_file "$1")" ] || return 0
  sleep 0.1 # nginx may have chosen the spare just now
  ! await_idle "$1" "$3" || return 0
  echo "$2 still has connections; restarting it, so that its clients return"
  rm "$(ready_file "$1")"
  systemctl try-restart "$2"
}

case $1 in
find) for program in "${@:2}"; do find_program "$program"; done ;;
free) if (: <>"/dev/tcp/127.0.0.1/$2") 2>/dev/null; then fail "port $2 is taken by another program"; fi ;;
await | drain | recall) "$@" ;;
esac
