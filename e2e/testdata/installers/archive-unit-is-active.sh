# Modelled on Xray's: installs a missing tool, unpacks an archive, adds a unit with a drop-in and logs, starts it and checks that.
# slow: quick scripts have its steps
# shell: bash
# shows: + start relay.service
# works: systemctl is-active relay; systemctl show -P User relay | grep nobody
set -e
[[ -d /run/systemd/system ]] || grep -q systemd <(ls -l /sbin/init)
apt -y --no-install-recommends install prerequisite
work=$(mktemp -d)
curl -fsSL @VENDOR@/tool.tar.gz | tar xz -C "$work"
install -m 755 "$work/tool/bin/tool" /usr/local/bin/relay
rm -r "$work"
install -d /usr/local/etc/relay /etc/systemd/system/relay.service.d
echo '{}' >/usr/local/etc/relay/config.json
install -d -m 700 -o nobody /var/log/relay
install -m 600 -o nobody /dev/null /var/log/relay/access.log
printf '[Service]\nExecStart=/usr/local/bin/relay serve /var/log/relay/access.log\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/relay.service
printf '[Service]\nUser=nobody\n' >/etc/systemd/system/relay.service.d/10-user.conf
systemctl daemon-reload
systemctl list-unit-files | grep -qw relay
systemctl start relay
systemctl enable relay
systemctl -q is-active relay
