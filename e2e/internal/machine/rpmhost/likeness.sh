# Turns a Debian tree that has dnf into a likeness of Enterprise Linux $el. No program in it is that family's own build.
umask 022

# Debian's rpm keeps its database in the home, and its dnf.conf lacks the family's settings.
mkdir -p /etc/rpm /etc/dnf/protected.d /etc/dnf/plugins
database=/var/lib/rpm
if [ "$el" -ge 10 ]; then
	database=/usr/lib/sysimage/rpm
	mkdir -p $database
	rm -rf /var/lib/rpm
	ln -s ../..$database /var/lib/rpm
fi
printf '%%_dbpath %s\n' $database >/etc/rpm/macros
# Debian 13's rpm gives scriptlets namespaces of their own, which the family's does not. It also warns if there is no logind.
printf '%%__transaction_%s %%{nil}\n' unshare systemd_inhibit >>/etc/rpm/macros
printf '[main]\ngpgcheck=1\ninstallonly_limit=3\nclean_requirements_on_remove=True\nbest=True\nskip_if_unavailable=False\n' >/etc/dnf/dnf.conf
printf '[main]\nenabled=1\nlocklist=/etc/dnf/plugins/versionlock.list\n' >/etc/dnf/plugins/versionlock.conf
: >/etc/dnf/plugins/versionlock.list
printf '[main]\nenabled=0\n' >/etc/dnf/plugins/local.conf # Debian turns it on. It keeps every package, so every undo would work.
rm -f /usr/lib/python3/dist-packages/dnf-plugins/show_leaves.py # the family does not install it by default
echo toy-release >/etc/dnf/protected.d/toy-release.conf
[ -e /usr/bin/dnf ] || ln -s dnf-3 /usr/bin/dnf
rpm --initdb

/srv/toys/toy toy-release toy-release "$el" "el $el"
bash -e /srv/toys/toys.sh
rpm -U --replacefiles --notriggers "/srv/rpms/toy-release-$el.rpm"

# The family's names: sshd.service without an alias, wheel, closed shadow files, and a mailbox for each new user.
units=/usr/lib/systemd/system
systemctl disable ssh.service firewalld.service
sed '/^Alias=/d' $units/ssh.service >$units/sshd.service
rm -f $units/{ssh.service,ssh@.service,ssh.socket,apt-daily*,dpkg-db-backup.*} /etc/init.d/ssh /etc/rc?.d/*ssh
printf 'SyslogFacility AUTHPRIV\nUsePAM yes\nX11Forwarding yes\n' >/etc/ssh/sshd_config.d/50-redhat.conf
chmod 600 /etc/ssh/sshd_config{,.d/*}
systemctl enable sshd.service
groupmod -n wheel sudo
sed -i 's/^%sudo/%wheel/' /etc/sudoers
userdel www-data
printf 'SHELL=/bin/bash\nCREATE_MAIL_SPOOL=yes\n' >>/etc/default/useradd
chown root:root /etc/{,g}shadow{,-}
chmod 0 /etc/{,g}shadow{,-}

rm -rf /usr/{bin,sbin}/{apt,apt-*,dpkg,dpkg-*,debconf*,deb-systemd-*,ucf*,update-rc.d,invoke-rc.d,adduser,deluser} \
	/var/{lib,cache,log}/{apt,dpkg,dpkg.log,debconf,ucf} /etc/{apt,dpkg,debian_version}

# dnf creates its history and its logs at the first call, which would show in a story's fingerprint.
dnf -q history list
dnf -q makecache
