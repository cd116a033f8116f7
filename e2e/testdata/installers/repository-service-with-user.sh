# Modelled on Caddy's: adds a repository, and the package adds a user and starts a daemon that logs.
# slow: quick scripts have its steps
# shows: + package proxy 1.0
# shows: + start proxy.service
# works: systemctl is-active proxy; id proxyd | grep www-data; until test -s /var/log/proxy/access.log; do sleep .1; done
set -e
install -d -m 755 /etc/apt/keyrings
curl -fsSL @VENDOR@/key.asc -o /etc/apt/keyrings/proxy.asc
echo 'deb [signed-by=/etc/apt/keyrings/proxy.asc] @VENDOR@/apt ./' >/etc/apt/sources.list.d/proxy.list
apt-get -qq update
apt-get install -y proxy
