# Modelled on LAMP scripts: installs a web server and a database, asks for a password, sends it to the database, and restarts.
# slow: quick scripts have its steps
# flags: --live
# asks: Database password: => sesame
# shows: + package sqld 1.0
# shows: + start httpd.service
# works: systemctl is-active sqld; systemctl is-active httpd; grep sesame /var/lib/sqld/users
set -e
install -d -m 755 /etc/apt/keyrings
curl -fsSL @VENDOR@/key.asc -o /etc/apt/keyrings/stack.asc
echo 'deb [signed-by=/etc/apt/keyrings/stack.asc] @VENDOR@/apt ./' >/etc/apt/sources.list.d/stack.list
apt-get -qq update
apt-get install -y -qq httpd sqld
systemctl start sqld
printf 'Database password: '
read -r password </dev/tty
timeout 60 sh -c 'until test -s /run/sqld/socket; do sleep .1; done'
runuser -u sqld -- sh -c "echo 'app $password' >>/var/lib/sqld/users"
install -d -o www-data /var/www/app
echo "<?php \$password = '$password';" >/var/www/app/config.php
echo 'net.core.somaxconn = 1024' >/etc/sysctl.d/stack.conf
systemctl restart httpd
