# Installs the packages of a host in use into a tree that is not booted. The arguments name the kernel and GRUB.
umask 022
get() {
	apt-get install --yes --no-install-recommends -o APT::Cache-HashTableSize=196613 -o Dir::Cache::pkgcache=servers.bin "$@"
}
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d
debconf-set-selections <<END
postfix postfix/main_mailer_type select Local only
postfix postfix/mailname string host1.test
END
export INITRD=No # this kernel never boots
get nginx postgresql postfix cron sudo acl curl "$@"
rm /usr/sbin/policy-rc.d /var/cache/apt/archives/linux-image-*.deb

# These are only in the archive.
get --download-only apache2 haproxy php-fpm msmtp-mta zsh tree logrotate libpam-pwquality
