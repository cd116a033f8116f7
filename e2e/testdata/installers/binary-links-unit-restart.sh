# Modelled on k3s's: a binary with links, a script to uninstall it, and a unit that it enables by its path and restarts.
# shows: + start cluster.service
# works: systemctl is-active cluster; systemctl is-enabled cluster; clusterctl | grep 'clusterctl 1.0'
set -e
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
curl -fsSL @VENDOR@/program -o "$work/cluster"
chmod 755 "$work/cluster"
mv -f "$work/cluster" /usr/local/bin/cluster
for name in clusterctl ctr; do ln -sf cluster /usr/local/bin/$name; done
printf '#!/bin/sh\nsystemctl disable --now cluster\n' | install -m 755 /dev/stdin /usr/local/bin/cluster-uninstall.sh
systemctl disable cluster >/dev/null 2>&1 || true
install -m 600 /dev/null /etc/systemd/system/cluster.service.env
cat >/etc/systemd/system/cluster.service <<END
[Service]
EnvironmentFile=-/etc/systemd/system/cluster.service.env
ExecStartPre=-/bin/false
ExecStart=/usr/local/bin/cluster serve
[Install]
WantedBy=multi-user.target
END
systemctl enable /etc/systemd/system/cluster.service >/dev/null
systemctl daemon-reload
systemctl restart cluster
