# Modelled on Pi-hole's: builds a package of its dependencies, adds a user, and needs the database that its daemon's first start creates.
# flags: --live
# asks: Upstream server: => 127.0.0.53
# shows: + package filter-meta 1.0
# shows: + start filter.service
# works: systemctl is-active filter; grep 127.0.0.53 /etc/filter/filter.db
# stays: Data that stays /etc/filter
# stays: user filter stays
# tidy: grep 127.0.0.53 /etc/filter/filter.db; userdel filter; rm -r /etc/filter
set -e
printf 'Upstream server: '
read -r upstream </dev/tty
work=$(mktemp -d)
mkdir -p "$work/meta/DEBIAN"
printf 'Package: filter-meta\nVersion: 1.0\nArchitecture: all\nMaintainer: Nobody <nobody@localhost>\nDepends: prerequisite\nDescription: dependencies\n' >"$work/meta/DEBIAN/control"
dpkg-deb --build "$work/meta" "$work/meta.deb"
apt-get install -y -qq "$work/meta.deb"
rm -r "$work"
useradd --system --no-create-home filter
install -d -o filter -g filter /etc/filter
curl -fsSL @VENDOR@/program -o /usr/bin/filter
chmod 755 /usr/bin/filter
printf '[Service]\nUser=filter\nExecStart=/usr/bin/filter serve /etc/filter/filter.db\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/filter.service
systemctl enable filter
systemctl restart filter
timeout 60 sh -c 'until test -s /etc/filter/filter.db; do sleep .1; done'
echo "$upstream" >>/etc/filter/filter.db
