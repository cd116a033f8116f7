#!/bin/bash
# Managed by golem. Helps an instance of the application to start and stop. It runs as the application's user.
#
#   instance find PROGRAM...                fails if a program or its interpreter is missing
#   instance free PORT                      fails if another program listens on the port
#   instance await PORT PATH HOST LIMIT     waits for an answer with a status below LIMIT, and then lets nginx send requests
#   instance drain PORT MAIN_PORT           has nginx use the other instance, and waits up to five seconds for open requests
set -eu
fail() { echo "Error: $*" >&2 && exit 1; }

find_program() {
  local path shebang='^#! *(/usr/bin/env +(-S +)?)?([^ ]+)'
  path=$(type -P "$1") && [ -x "$path" ] || fail "the program $1 is missing, or not executable. Does packages name its package?"
  if [[ $(head -c 200 "$path" | tr -d '\0' | head -n 1) =~ $shebang ]]; then find_program "${BASH_REMATCH[3]}"; fi
}

# status PORT PATH HOST prints the status of the answer, and fails if there is no answer.
status() (
  exec 3<>"/dev/tcp/127.0.0.1/$1" || exit
  printf 'GET %s HTTP/1.1\r\nHost: %s\r\nX-Forwarded-Proto: https\r\nConnection: close\r\n\r\n' "$2" "$3" >&3
  read -r _ code _ <&3 || exit
  timeout 1 cat <&3 >/dev/null
  echo "${code:0:3}"
) 2>/dev/null

# systemd ends this wait after 90 seconds. Status 503 means that the server is still starting.
await() {
  local code
  until code=$(status "$@") && [[ $code != 503 || $SECONDS -gt 30 ]]; do
    kill -0 "${MAINPID:-none}" 2>/dev/null || exit # the server's own last words explain why it ended
    sleep 0.05
  done
  [ "$code" -lt "$4" ] || fail "$2 answers with status $code"
  touch "$RUNTIME_DIRECTORY/ready"
}

drain() {
  local established
  printf -v established ' 0100007F:%04X 01 ' "$1"
  rm -f "$RUNTIME_DIRECTORY/ready"
  # nginx may have chosen this instance just now. It does not choose the spare while the main one is ready.
  [ -e "${RUNTIME_DIRECTORY%-*}-$2/ready" ] || sleep 0.1
  while grep -qF "$established" /proc/net/tcp && ((SECONDS < 5)); do sleep 0.1; done
}

case $1 in
find) for program in "${@:2}"; do find_program "$program"; done ;;
free) if (: <>"/dev/tcp/127.0.0.1/$2") 2>/dev/null; then fail "port $2 is taken by another program"; fi ;;
await) await "${@:2}" ;;
drain) drain "${@:2}" ;;
esac
