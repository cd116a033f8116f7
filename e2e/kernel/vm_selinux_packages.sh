# Installs a kernel, SELinux with Debian's policy, auditd and nginx into a tree that is not booted. Its archive gets memcached.
export DEBIAN_FRONTEND=noninteractive
umask 022
install="apt-get install --yes --no-install-recommends -o Dpkg::Options::=--force-confold"
$install linux-image-cloud-amd64 udev kmod zstd curl netbase nginx git sudo cron locales auditd selinux-utils policycoreutils-python-utils
$install selinux-policy-default # last, because it enables the modules of the packages that it finds
sed -i 's/^SELINUX=.*/SELINUX=enforcing/' /etc/selinux/config

apt-get clean
$install --download-only memcached
cd /srv/repo
rm ./*
for deb in /var/cache/apt/archives/*.deb; do
	name=$(basename "$deb" | sed s/%3a/./)
	mv "$deb" "$name"
	dpkg-deb -f "$name"
	printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "$name" "$(stat -c %s "$name")" "$(sha256sum <"$name" | cut -c-64)"
done >Packages
