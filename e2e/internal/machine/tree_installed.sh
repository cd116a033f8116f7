# Installs servers and their clients into a tree that is not booted, and disables the servers.
umask 022
get() {
	apt-get install --yes --no-install-recommends -o APT::Cache-HashTableSize=196613 -o Dir::Cache::pkgcache=servers.bin "$@"
}
enabled() {
	find /etc/systemd/system/*.wants /etc/rc[2-5S].d -type l
}
before=$(enabled)
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d
get nginx apache2 haproxy php-fpm postgresql bind9 unbound dnsmasq dovecot-imapd exim4-daemon-light squid rsyslog logrotate \
	fail2ban prometheus prometheus-alertmanager caddy lighttpd samba redis-server memcached mosquitto vsftpd supervisor snmpd pgbouncer tinyproxy nsd monit \
	sudo cron curl bind9-dnsutils smbclient mosquitto-clients snmp libfcgi-bin netcat-openbsd python3 python3-systemd dns-root-data
enabled | grep -vxF "$before" | xargs rm
rm /usr/sbin/policy-rc.d /var/cache/apt/archives/*.deb

# postfix conflicts with exim, so it is only in the archive.
get --download-only postfix
