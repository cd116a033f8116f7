#!/bin/bash
# Managed by golem. Asks the application for a path as the site does, and follows redirects within the application.
#
#   probe PORT PATH HOST LIMIT
#   probe SOCKET PATH HOST LIMIT ROOT    asks PHP-FPM, with this document root
#
# The status must be below LIMIT. Exit code 75 means no answer, and 69 the status 503; the server may still be starting then.
set -eu
target=$1 path=$2 host=$3 limit=$4 root=${5-}
scheme=https cookies='' trail=$path domain=$host
is_local() { [[ $1 =~ ^(localhost|127\.0\.0\.1)(:[0-9]+)?$ ]]; }
! is_local "$domain" || domain=

# A site of golem without a certificate, trusted proxies or headers of its own always tells the application "http".
has_only_plain_sites() {
  local site sites backend="(server |://)127\.0\.0\.1:${target}[ ;/]"
  local sets_scheme='ssl_certificate|x.forwarded.proto|fastcgi_param +HTTPS|include ' plain='X-Forwarded-Proto \$scheme;|include fastcgi_params;'
  [ -z "$root" ] || backend="root \"${0%/*}/current/"
  mapfile -t sites < <(grep -lsE "$backend" /etc/nginx/{conf.d,sites-enabled}/*)
  for site in "${sites[@]}"; do
    grep -q golem-site "$site" || return
    ! grep -iE "$sets_scheme" "$site" | grep -qvE "$plain" || return
  done
  ((${#sites[@]} > 0))
}
! has_only_plain_sites || scheme=http

fail() { echo "Error: $trail $2" >&2 && exit "$1"; }

ask_http() {
  local line status=100
  { exec 3<>"/dev/tcp/127.0.0.1/$target"; } 2>/dev/null || return
  printf '%s\r\n' "GET $path HTTP/1.1" "Host: $host" "X-Forwarded-Proto: $scheme" {X-Forwarded-For,X-Real-IP}": 127.0.0.1" \
    "User-Agent: golem" "Accept: */*" ${cookies:+"Cookie: $cookies"} "Connection: close" "" >&3
  while [[ $status = 1* ]]; do # early hints precede the answer
    read -r _ status _ <&3 || return
    while read -r line <&3 && [ -n "${line%$'\r'}" ]; do echo "$line"; done
  done
  echo "Status: $status"
  timeout 1 cat <&3 >/dev/null || true # some servers log an error if the client leaves early
}

# ask prints the headers of the answer, with its status as a header.
ask() {
  if [ -n "$root" ]; then php -n "${0%/*}/request.php" "$target" "$root" "$path" "$host" "$scheme" "$cookies"; else ask_http; fi
}

read_headers() {
  local name value
  status='' location=''
  while IFS=$': \r' read -r name value; do
    value=${value%$'\r'}
    case ${name,,} in
    status) status=${value:0:3} ;;
    location) location=${value%%#*} ;;
    set-cookie) cookies=${value%%;*}${cookies:+; $cookies} ;;
    esac
  done <<<"$1"
}

# follow_host HOST fails for a host that is not the application's, like that of a login service.
follow_host() {
  local name=${1%:*} own=${domain%:*}
  if [[ $name = "${host%:*}" && -n $domain ]] || [[ $1 =~ ^(localhost|127\.0\.0\.1)(:$target)?$ ]]; then
    host=$1
  elif [[ -z $domain || ${name#www.} = "${own#www.}" ]]; then
    host=$1 limit=500 is_guess=true # the name may be another server's, so the application need not have the page
  else
    return 1
  fi
}

follow() {
  local base=${path%%\?*}
  if [[ $location =~ ^((https?):)?//([^/?]+)/?(.*)$ ]]; then
    scheme=${BASH_REMATCH[2]:-$scheme} path=/${BASH_REMATCH[4]}
    follow_host "${BASH_REMATCH[3],,}" || return
  elif [[ $location =~ ^[a-zA-Z][a-zA-Z0-9+.-]*: ]]; then
    return 1
  elif [[ $location = /* ]]; then
    path=$location
  elif [[ $location = \?* ]]; then
    path=$base$location
  else
    base=${base%/*} location=${location#./}
    while [[ $location = ../* ]]; do base=${base%/*} location=${location#../}; done
    path=$base/$location
  fi
  path=${path// /%20}
}

is_guess=false
for _ in {0..10}; do
  headers=$(ask) || fail 75 "gets no answer at $target"
  read_headers "$headers"
  [[ $status =~ ^[2-9][0-9][0-9]$ ]] || fail 1 "gets an answer that is not HTTP"
  if [[ $status = 3* && -n $location ]]; then
    asked=$path
    follow || exit 0
    [ "$path" = "$asked" ] || trail="$2 redirects to ${path%%\?*}, which" # a query may hold a token
    continue
  fi
  ((status >= limit)) || exit 0
  [ "$status" != 503 ] || fail 69 "answers with status 503"
  [[ -n $domain || ! $status =~ 400|403|421 ]] || fail 1 "answers with status $status. If the application wants its site's name, set domain"
  fail 1 "answers with status $status"
done
$is_guess || fail 1 "is the eleventh redirect in a row"
