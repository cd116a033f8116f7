# Modelled on Coolify's: installs an engine, configures and restarts it, adds a key for root, and waits until the engine answers.
# slow: quick scripts have its steps
# flags: --live
# shows: + package engine 1.0
# shows: /root/.ssh/authorized_keys
# works: systemctl is-active engine; grep platform /root/.ssh/authorized_keys; test -s /data/platform/source/.env
set -e
install -d -m 755 /etc/apt/keyrings
curl -fsSL @VENDOR@/key.asc -o /etc/apt/keyrings/engine.asc
echo 'deb [signed-by=/etc/apt/keyrings/engine.asc] @VENDOR@/apt ./' >/etc/apt/sources.list.d/engine.list
apt-get -qq update
apt-get install -y -qq engine
mkdir -p /etc/engine /data/platform/source /data/platform/keys
echo '{"log-driver": "json-file"}' >/etc/engine/daemon.json
systemctl restart engine
echo "KEY=$(head -c 16 /dev/urandom | base64)" >/data/platform/source/.env
ssh-keygen -q -t ed25519 -N '' -C platform -f /data/platform/keys/id
install -d -m 700 ~/.ssh
cat /data/platform/keys/id.pub >>~/.ssh/authorized_keys
chown -R 9999:root /data/platform
timeout 60 sh -c 'until test -s /run/engine/socket; do sleep .1; done'
