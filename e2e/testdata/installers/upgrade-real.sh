# Debian's own apt, libc-bin, openssl, dbus and openssh-server get a higher version, so that an upgrade runs their real scripts.
# slow: it rewrites a thousand files
# once: after dpkg has worked, upgrades stay
# before: sh -e /srv/vendor/install.sh
# command: apt-get upgrade -y
# shows: ~ package apt
# shows: ~ package libc-bin
# shows: restart ssh.service
# works: dpkg-query -W openssl | grep +newer; openssl version; systemctl is-active ssh; test -e /usr/share/doc/apt/newer
# tidy: test ! -e /usr/share/doc/apt/newer; systemctl is-active ssh
mkdir /srv/vendor/newer
cd /srv/vendor/newer
for name in apt libc-bin openssl dbus openssh-server; do
	dpkg-deb --raw-extract /srv/repo/${name}_*.deb $name
	sed -i '/^Version:/s/$/+newer/' $name/DEBIAN/control
	[ $name != apt ] || echo newer >apt/usr/share/doc/apt/newer
	dpkg-deb -Znone --build $name $name.deb
	cat $name/DEBIAN/control
	printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' $name.deb "$(stat -c %s $name.deb)" "$(sha256sum <$name.deb | cut -c -64)"
	rm -r $name
done | grep -v '^dpkg-deb' >Packages
echo 'deb [trusted=yes] @VENDOR@/newer ./' >/etc/apt/sources.list.d/newer.list
apt-get -qq update
