# Modelled on wireguard-install: asks, installs, writes keys and a sysctl file, starts an instance, and warns if that does not run.
# slow: quick scripts have its steps
# shell: bash
# asks: Interface name: => tun7
# shows: + start tunnel@tun7.service
# shows: The tunnel runs.
# works: systemctl is-active tunnel@tun7; systemctl is-enabled tunnel@tun7; test -s /root/tun7-client.conf
read -rp 'Interface name: ' name </dev/tty
install -d -m 755 /etc/apt/keyrings
curl -fsSL @VENDOR@/key.asc -o /etc/apt/keyrings/tunnel.asc
echo 'deb [signed-by=/etc/apt/keyrings/tunnel.asc] @VENDOR@/apt ./' >/etc/apt/sources.list.d/tunnel.list
apt-get -qq update
apt-get install -y tunnel
mkdir /etc/tunnel
echo "PrivateKey = $(head -c 32 /dev/urandom | base64)" | tee "/etc/tunnel/$name.conf" >"$HOME/$name-client.conf"
chmod -R 600 /etc/tunnel
echo 'net.ipv4.ip_forward = 1' >/etc/sysctl.d/tunnel.conf
sysctl -p /etc/sysctl.d/tunnel.conf
systemctl start "tunnel@$name"
systemctl enable "tunnel@$name"
if systemctl is-active --quiet "tunnel@$name"; then echo 'The tunnel runs.'; else echo 'WARNING: the tunnel does not run.'; fi
