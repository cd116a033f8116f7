# Modelled on Docker's: adds a repository, installs, enables the service, and asks it something that may fail.
# slow: quick scripts have its steps
# shows: + package engine 1.0
# shows: + start engine.service
# shows: /etc/apt/sources.list.d/engine.list
# works: systemctl is-active engine; getent group engine; engine
set -e
DEBIAN_FRONTEND=noninteractive apt-get -y -qq install ca-certificates curl >/dev/null
install -d -m 755 /etc/apt/keyrings
curl -fsSL @VENDOR@/key.asc -o /etc/apt/keyrings/engine.asc
echo 'deb [signed-by=/etc/apt/keyrings/engine.asc] @VENDOR@/apt ./' >/etc/apt/sources.list.d/engine.list
apt-get -qq update
DEBIAN_FRONTEND=noninteractive apt-get -y -qq install engine >/dev/null
systemctl enable --now engine.service
cat /run/engine/socket || true
