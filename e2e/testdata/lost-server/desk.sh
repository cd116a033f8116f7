# Sets up an administrator's machine. As store.example, it also has the backups, the application's repository and an ACME server.
apt-get install -y -qq --no-install-recommends age curl git pebble restic
rm -f /run/nologin
printf '%s\n' '192.0.2.10 prod.example' '192.0.2.11 staging.example' '127.0.0.1 store.example' >>/etc/hosts
cd /root/lost-server
mkdir -p ~/.ssh
ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
ssh-keygen -q -t ed25519 -N '' -f store-key
printf '%s\n' 'User ops' 'StrictHostKeyChecking accept-new' 'LogLevel error' >~/.ssh/config
useradd --create-home store
cat store-key.pub ~/.ssh/id_ed25519.pub | install -D /dev/stdin ~store/.ssh/authorized_keys

git config --global user.name ops
git config --global user.email ops@prod.example
(cd app && git init -q && git add . && git commit -qm first)
systemd-run git daemon --export-all --base-path="$PWD"

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble -addext subjectAltName=DNS:store.example -keyout pebble.key -out pebble.crt
echo '{"pebble": {"listenAddress": ":14000", "managementListenAddress": ":15000", "certificate": "pebble.crt", "privateKey": "pebble.key", "httpPort": 80, "tlsPort": 443}}' >pebble.json
systemd-run --same-dir -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 -p StandardOutput=append:"$PWD/pebble.log" pebble -config pebble.json

age-keygen -o ~/age.key
cd scroll
cp ~/.ssh/id_ed25519.pub ops.pub
for module in admins sshd firewall postgresql mariadb app certificate site compose; do golem add $module; done
