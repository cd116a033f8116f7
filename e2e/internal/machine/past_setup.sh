# Does by hand what people did to a server before golem came. The arguments are ufw's package, the proxy's URL and the keys' directory.
export DEBIAN_FRONTEND=noninteractive
ufw=$1 proxy=$2 keys=$3
umask 022
apt-get install -y -qq --no-install-recommends nginx curl sudo git "$ufw" 2>&1
rm "$ufw"

# A data disk. The links are relative, so that Machine.Inside stays inside the machine.
mkdir /data
for dir in srv opt; do
	mv /$dir /data/$dir
	ln -s data/$dir /$dir
done

# Logins, hardened as guides advise. Root has an old key, which sshd refuses.
rm -f /run/nologin # the unit that removes it does not start on these hosts
sed -i 's/^PASS_MAX_DAYS.*/PASS_MAX_DAYS\t60/; s/^PASS_MIN_DAYS.*/PASS_MIN_DAYS\t7/; s/^UMASK.*/UMASK\t077/' /etc/login.defs
useradd --defaults --inactive 30
groupadd sshusers
useradd --create-home --shell /bin/bash --groups sshusers,sudo me
useradd --create-home --shell /bin/bash --groups sshusers old
usermod --append --groups sshusers root
echo 'me ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/90-me
mkdir -p "$keys" /run/sshd
for user in me old root; do
	home=$(getent passwd $user | cut -d: -f6)
	ssh-keygen -q -t ed25519 -N '' -C $user -f "$keys/$user"
	install -d -m 700 -o $user -g $user "$home/.ssh"
	install -m 600 -o $user -g $user "$keys/$user.pub" "$home/.ssh/authorized_keys"
done
printf 'PermitRootLogin no\nAllowGroups sshusers\n' >>/etc/ssh/sshd_config
if sshd -T -o PerSourcePenalties=no >/dev/null 2>&1; then # newer versions shut out an address after failed logins
	echo PerSourcePenalties no >>/etc/ssh/sshd_config
fi
systemctl restart ssh

printf 'http_proxy=%s\nhttps_proxy=%s\nno_proxy=localhost,127.0.0.1\n' "$proxy" "$proxy" >>/etc/environment

# The wiki is nginx's only server, so it also answers for every other name.
mkdir /srv/wiki /srv/tool
echo 'the wiki' >/srv/wiki/index.html
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj /CN=wiki.test -addext subjectAltName=DNS:wiki.test \
	-keyout /etc/ssl/private/wiki.key -out /etc/ssl/certs/wiki.crt 2>&1
cat >/etc/nginx/sites-available/wiki <<END
server {
	listen 80;
	listen 443 ssl;
	server_name wiki.test;
	ssl_certificate /etc/ssl/certs/wiki.crt;
	ssl_certificate_key /etc/ssl/private/wiki.key;
	root /srv/wiki;
}
END
ln -s ../sites-available/wiki /etc/nginx/sites-enabled/wiki
rm /etc/nginx/sites-enabled/default
systemctl restart nginx

# Two more servers. ufw admits only the first.
echo 'the tool' >/srv/tool/index.html
for server in tool:8443 intranet:9090; do
	printf '[Service]\nExecStart=/bin/busybox httpd -f -p %s -h /srv/tool\n[Install]\nWantedBy=multi-user.target\n' "${server#*:}" \
		>"/etc/systemd/system/${server%:*}.service"
done
systemctl enable --quiet --now tool intranet postgresql
ufw logging off
ufw allow 22,80,443,8443/tcp
ufw --force enable
