# Modelled on Tailscale's: adds a repository, and the package starts a daemon that writes its state.
# shows: + package mesh 1.0
# shows: + start mesh.service
# works: systemctl is-active mesh; until test -s /var/lib/mesh/state; do sleep .1; done
# stays: Data that stays /var/lib/mesh
# tidy: grep ready /var/lib/mesh/state; rm -r /var/lib/mesh
set -eu
. /etc/os-release
echo "Installing for $ID"
install -d -m 755 /etc/apt/keyrings
curl -fsSL @VENDOR@/key.asc -o /etc/apt/keyrings/mesh.asc
echo 'deb [signed-by=/etc/apt/keyrings/mesh.asc] @VENDOR@/apt ./' >/etc/apt/sources.list.d/mesh.list
apt-get -qq update
apt-get install -y mesh
