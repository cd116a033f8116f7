# Does by hand what an administrator did on a host in use. It runs in a tree that is not booted.
umask 022
cd /

# Disks. The test mounts /var and /srv.
mv /home /srv/home
ln -s srv/home /home
mkdir -p /srv/uploads /var/www/uploads
echo 'a picture' >/srv/uploads/picture.txt
echo '/srv/uploads /var/www/uploads none bind 0 0' >>/etc/fstab

# alice logs in with a key, and may use sudo.
groupadd admins
useradd --create-home --shell /bin/bash --groups admins --password '*' alice
ssh-keygen -q -t ed25519 -N '' -C alice -f /root/probe/key
install -d -m 700 -o alice -g alice /home/alice/.ssh
install -m 600 -o alice -g alice /root/probe/key.pub /home/alice/.ssh/authorized_keys
echo '%admins ALL=(ALL:ALL) NOPASSWD: ALL' >/etc/sudoers.d/admins
chmod 440 /etc/sudoers.d/admins

# The shop's database.
version=$(ls /etc/postgresql)
pg_conftool set port 5432
pg_conftool set shared_buffers 16MB
sql() { # Debian 11's setpriv needs /proc
	chroot --userspec=postgres:postgres / "/usr/lib/postgresql/$version/bin/postgres" \
		--single -D "/etc/postgresql/$version/main" -c exit_on_error=on -c dynamic_shared_memory_type=mmap "$1"
}
sql postgres <<END
CREATE ROLE shop LOGIN PASSWORD 'first-password'
CREATE DATABASE shop OWNER shop
END
sql shop <<END
SET ROLE shop
CREATE TABLE orders (id serial PRIMARY KEY, item text NOT NULL)
INSERT INTO orders (item) SELECT 'item ' || n FROM generate_series(1, 1000) n
CREATE TABLE visits (at timestamptz NOT NULL DEFAULT now())
END

# The shop counts its orders for every request.
useradd --system --home-dir /srv/shop --shell /usr/sbin/nologin shop
mkdir -p /etc/shop /opt/shop /srv/shop/public
printf '%s\n' PGHOST=127.0.0.1 PGUSER=shop PGDATABASE=shop PGPASSWORD=first-password >/etc/shop/env
chmod 600 /etc/shop/env
cat >/opt/shop/serve <<'END'
#!/usr/bin/perl
use IO::Socket::INET;
$SIG{PIPE} = 'IGNORE';
my $server = IO::Socket::INET->new(LocalAddr => '127.0.0.1:8100', Listen => 16, ReuseAddr => 1) or die "listen: $!\n";
while (my $client = $server->accept) {
	while (<$client>) { last if /^\r?$/ }
	my $orders = `/usr/lib/postgresql/*/bin/psql -XwAtc 'SELECT count(item) FROM orders'`;
	print $client $? ? "HTTP/1.0 500 No database\r\n\r\n" : "HTTP/1.0 200 OK\r\n\r\norders: $orders";
	close $client;
}
END
chmod 755 /opt/shop/serve
cat >/etc/systemd/system/shop.service <<END
[Unit]
Description=The shop
After=postgresql.service

[Service]
User=shop
WorkingDirectory=/srv/shop
EnvironmentFile=/etc/shop/env
ExecStart=/opt/shop/serve
Restart=on-failure

[Install]
WantedBy=multi-user.target
END
systemctl enable shop.service

# The site. Only an ACL lets nginx into the shop's directory.
echo 'the shop' >/srv/shop/public/index.html
chown -R shop:shop /srv/shop
chmod 750 /srv/shop
setfacl -m u:www-data:rx /srv/shop
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 3650 -subj /CN=shop.test \
	-addext subjectAltName=DNS:shop.test -keyout /etc/shop/tls.key -out /etc/shop/tls.crt
cp /etc/shop/tls.crt /usr/local/share/ca-certificates/shop.crt
update-ca-certificates
printf '127.0.0.1\tshop.test\n' >>/etc/hosts
cat >/etc/nginx/sites-available/shop <<END
server {
	listen 80;
	listen 443 ssl;
	server_name shop.test;
	ssl_certificate /etc/shop/tls.crt;
	ssl_certificate_key /etc/shop/tls.key;
	root /srv/shop/public;
	location /uploads/ { root /var/www; }
	location /orders { proxy_pass http://127.0.0.1:8100; }
}
END
ln -s ../sites-available/shop /etc/nginx/sites-enabled/shop

# Mail. With a CApath, every start would copy all certificates into postfix's chroot.
postconf myhostname=host1.test 'mydestination=host1.test, localhost' smtp_tls_CApath= alias_maps=hash:/etc/aliases
postconf inet_protocols=ipv4 # without /proc, the package found none
echo 'postfix postfix/protocols select ipv4' | debconf-set-selections
echo 'orders: /dev/null' >>/etc/aliases
newaliases

# One job runs every minute. Debian's own jobs would change files in the middle of a test.
sed -i '/run-parts/s/^/#/' /etc/crontab
cat >/etc/cron.d/shop <<END
MAILTO=orders
* * * * * shop psql -Xqc "DELETE FROM visits WHERE at < now() - interval '1 day'"
END

apt-get check
