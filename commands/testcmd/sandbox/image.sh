# shellcheck shell=sh
# Turns a Debian image for containers into a minimal server.
export DEBIAN_FRONTEND=noninteractive
rm -f /etc/apt/apt.conf.d/docker-clean /etc/apt/apt.conf.d/docker-gzip-indexes /etc/apt/apt.conf.d/docker-autoremove-suggests
rm -f /etc/dpkg/dpkg.cfg.d/docker /etc/dpkg/dpkg.cfg.d/excludes

# This container shares the caller's network, so no package may start its server.
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d

# An image that has systemd needs no mirror, and gets the other packages only if its sources have them.
apt-get -qq update --error-on=any || test -e /sbin/init
apt-cache pkgnames | grep -xE 'ca-certificates|cron|dbus|iproute2|libpam-systemd|logrotate|netbase|openssh-server|procps|sudo|tzdata' |
  xargs apt-get -qq install --no-install-recommends systemd-sysv

# These timers would compete with a test for apt's lock.
systemctl --quiet disable apt-daily.timer apt-daily-upgrade.timer
apt-get clean
rm -rf /usr/sbin/policy-rc.d /var/lib/apt/lists/*
