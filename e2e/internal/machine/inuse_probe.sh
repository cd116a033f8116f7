# Uses a host in use as its people do, without golem, and prints a line for each use that fails.
cd /

is() { [ "$1" = "$2" ] || { echo "got '$1', want '$2'"; false; }; }
get() { curl --silent --show-error --fail --max-time 60 "$@"; }
web() { get --resolve shop.test:80:127.0.0.1 --resolve shop.test:443:127.0.0.1 "$@"; }

site() { is "$(web http://shop.test/)" 'the shop'; }
tls() { is "$(web https://shop.test/)" 'the shop'; }
uploads() { is "$(web http://shop.test/uploads/picture.txt)" 'a picture'; }
orders() { is "$(web --retry 2 --retry-delay 1 http://shop.test/orders)" 'orders: 1000'; } # the shop is active before it listens
row() { timeout 60 setpriv --reuid=shop --regid=shop --clear-groups "$(ls /usr/lib/postgresql/*/bin/psql | head -1)" -Xwqc 'INSERT INTO visits DEFAULT VALUES'; }
mail() { printf 'Subject: probe\r\n\r\n' | get smtp://127.0.0.1/host1.test --mail-from alice@host1.test --mail-rcpt orders@host1.test --upload-file -; }
package() {
	timeout 120 apt-get install -qq --yes /root/probe/probe_1.0_all.deb >/dev/null && test -e /usr/share/probe/file
	installed=$?
	dpkg --purge probe >/dev/null && return $installed
}
login() {
	is "$(timeout 60 ssh -n -F none -i /root/probe/key -o BatchMode=yes -o LogLevel=error -o KexAlgorithms=curve25519-sha256 \
		-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null alice@127.0.0.1 sudo -n id -un)" root
}
cron() { is "$(systemctl is-active cron.service)" active; }
disks() { is "$(systemctl is-active local-fs.target)" active; } # otherwise a real host boots into the emergency shell

for use in site tls uploads row orders mail package login cron disks; do
	said=$($use 2>&1) || printf '%s: %s\n' "$use" "$(printf %s "$said" | tr '\r\n' '  ')"
done
