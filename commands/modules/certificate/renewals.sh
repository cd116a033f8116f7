#!/bin/sh
# Managed by golem. It has certbot renew those of golem's certificates that are in use, and no others.
# With --without NAME, that certificate no longer counts as declared.
set -eu
leaving=${2-}

# is_used LINEAGE: a directory links to the lineage, and a scroll declares that directory, or a file in /etc names it.
is_used() {
  for dir in /etc/certificates/*; do
    [ "$(readlink "$dir/current")" = "/etc/letsencrypt/live/$1" ] || continue
    if [ -e "$dir/manage" ] && [ "${dir##*/}" != "$leaving" ]; then return 0; fi
    if grep -rqsIF "$dir/current" /etc || grep -RqsIF --devices=skip "$dir/current" /etc/nginx; then return 0; fi
  done
  return 1
}

for dir in /etc/certificates/*; do
  lineage=golem-${dir##*/}
  renewal=/etc/letsencrypt/renewal/$lineage.conf
  if [ -e "$renewal" ]; then
    is_used "$lineage" || mv "$renewal" "$renewal.stopped"
  elif [ -e "$renewal.stopped" ] && is_used "$lineage"; then
    mv "$renewal.stopped" "$renewal"
  fi
done
