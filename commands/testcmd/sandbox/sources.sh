# shellcheck shell=sh
# Offers the downloaded packages to apt: sources.sh DIRECTORY HAS_NETWORK
[ ! -e "$1/Packages" ] || echo "deb [trusted=yes lang=none] file:$1 ./" >/etc/apt/sources.list.d/00-golem-test.list

# Without a network, every apt-get update would wait for the image's mirrors, and then complain of them.
if [ "$2" = false ]; then
  find /etc/apt -name '*.list' -exec sed -Ei '/^deb.* (https?|ftp|mirror[+a-z]*):/s/^/# /' {} +
  find /etc/apt -name '*.sources' -exec sed -Ei '/^Enabled: *yes/d; /^URIs: *(https?|ftp|mirror[+a-z]*):/a Enabled: no' {} +
fi
apt-get -qq update
