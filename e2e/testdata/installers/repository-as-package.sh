# Modelled on Netdata's: a package file adds the repository. It asks, installs a service with a user, and links a cron job.
# slow: quick scripts have its steps
# asks: Install monitor? => y
# shows: + package monitor-repo 1.0
# shows: + package monitor 1.0
# shows: cap_dac_read_search
# works: systemctl is-active monitor; getcap /usr/bin/monitor | grep cap_dac_read_search
set -e
work=$(mktemp -d)
curl -fsSL @VENDOR@/monitor-repo.deb -o "$work/repo.deb"
apt-get install -y "$work/repo.deb"
apt-get update
printf 'Install monitor? '
read -r answer </dev/tty
[ "$answer" = y ]
apt-get install -y monitor
mkdir -p /etc/cron.daily
ln -s /usr/bin/monitor /etc/cron.daily/monitor-updater
rm -r "$work"
