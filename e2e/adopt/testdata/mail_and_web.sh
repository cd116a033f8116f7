# Sets up a server with a blog, mail and backups by hand. The arguments are its packages.
debconf-set-selections <<'END'
postfix postfix/main_mailer_type select Internet Site
postfix postfix/mailname string example.test
END
DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >/dev/null
sleep 1 # dpkg's log counts in seconds

# The blog
mariadb -e "CREATE DATABASE blog; CREATE USER blog@localhost IDENTIFIED BY 'Wp7kq2Zx9m'; GRANT ALL ON blog.* TO blog@localhost;
CREATE USER dumper@localhost IDENTIFIED BY 'Du4mp8Rv1c'; GRANT SELECT, SHOW VIEW ON blog.* TO dumper@localhost"
sed -i 's/^#max_connections .*/max_connections = 60/' /etc/mysql/mariadb.conf.d/50-server.cnf
sed -i 's/^upload_max_filesize.*/upload_max_filesize = 32M/' /etc/php/*/apache2/php.ini
cat >/etc/wordpress/config-default.php <<'END'
<?php
define('DB_NAME', 'blog');
define('DB_USER', 'blog');
define('DB_PASSWORD', 'Wp7kq2Zx9m');
define('DB_HOST', 'localhost');
define('WP_CONTENT_DIR', '/var/lib/wordpress/wp-content');
define('WP_HTTP_BLOCK_EXTERNAL', true);
END
chgrp www-data /etc/wordpress/config-default.php
chmod 0640 /etc/wordpress/config-default.php
mkdir -p /var/log/apache2/blog /var/www/staff/incoming
echo '<?php echo "uploads up to ", ini_get("upload_max_filesize"), PHP_EOL;' >/var/www/staff/index.php
chown www-data: /var/www/staff/incoming
setpriv --reuid www-data sh -c 'echo picture >/var/www/staff/incoming/first.png'
htpasswd -cb /etc/apache2/staff.users anna St4ffDoor
cat >/etc/apache2/sites-available/blog.conf <<'END'
<VirtualHost *:80>
	ServerName blog.example.test
	DocumentRoot /usr/share/wordpress
	Alias /wp-content /var/lib/wordpress/wp-content
	Alias /staff /var/www/staff
	ProxyPass /status http://127.0.0.1:8099/
	<Location /staff>
		AuthType Basic
		AuthName Staff
		AuthUserFile /etc/apache2/staff.users
		Require valid-user
	</Location>
	ErrorLog ${APACHE_LOG_DIR}/blog/error.log
	CustomLog ${APACHE_LOG_DIR}/blog/access.log combined
</VirtualHost>
END
a2enmod -q rewrite proxy_http
a2dissite -q 000-default
a2ensite -q blog
printf '/var/log/apache2/blog/*.log {\n\tweekly\n\trotate 4\n\tcompress\n\tcopytruncate\n}\n' >/etc/logrotate.d/blog

# Mail
useradd -r -m -d /srv/mail -s /usr/sbin/nologin vmail
echo 'info@example.test anna@example.test' >/etc/postfix/virtual
echo 'anna@example.test anna' >/etc/postfix/mailboxes
echo '[relay.example.test]:587 shop:Re1ayPa55x' >/etc/postfix/relay_passwords
echo 'root: anna@example.test' >>/etc/aliases
postconf -e 'myorigin = /etc/mailname' 'myhostname = mail.example.test' 'mydestination = localhost' 'inet_protocols = ipv4' \
	'smtpd_peername_lookup = no' 'default_transport = error' 'virtual_alias_maps = hash:/etc/postfix/virtual' \
	'virtual_mailbox_domains = example.test' 'virtual_mailbox_maps = btree:$config_directory/mailboxes' 'virtual_transport = dovecot' \
	'smtp_sasl_password_maps = hash:/etc/postfix/relay_passwords'
postconf -M 'dovecot/unix=dovecot unix - n n - - pipe user=vmail argv=/usr/lib/dovecot/dovecot-lda -d ${user}'
postmap hash:/etc/postfix/virtual btree:/etc/postfix/mailboxes hash:/etc/postfix/relay_passwords
newaliases
echo 'anna:{PLAIN}Im4pSecret:vmail:vmail::/srv/mail/anna' >/etc/dovecot/users
sed -i 's/^!include auth-system/#&/' /etc/dovecot/conf.d/10-auth.conf
if dovecot --version | grep -q '^2\.3'; then
	sed -i 's/^#\(!include auth-passwdfile\)/\1/' /etc/dovecot/conf.d/10-auth.conf
	echo 'mail_location = maildir:~/Maildir'
else
	printf '%s passwd-file {\n  passwd_file_path = /etc/dovecot/users\n}\n' passdb userdb
	printf 'mail_driver = maildir\nmail_path = ~/Maildir\nmail_inbox_path =\n'
fi >/etc/dovecot/local.conf
printf 'first_valid_uid = 100\nservice stats {\n  unix_listener stats-writer {\n    user = vmail\n  }\n}\n' >>/etc/dovecot/local.conf

printf '[sshd]\nenabled = false\n\n[apache-auth]\nenabled = true\nbackend = polling\nlogpath = /var/log/apache2/blog/error.log\n' >/etc/fail2ban/jail.local

# A service of no package
useradd -r -s /usr/sbin/nologin status
mkdir -p /opt/status/visits
chown status: /opt/status/visits
cat >/opt/status/index.php <<'END'
<?php
$monitor = 'q8Lw3ZtB6yNc1VhK';
file_put_contents(tempnam('/opt/status/visits', 'visit'), $monitor);
echo "all is well\n";
END
printf '[Service]\nUser=status\nExecStart=/usr/bin/php -S 127.0.0.1:8099 /opt/status/index.php\n\n[Install]\nWantedBy=multi-user.target\n' \
	>/etc/systemd/system/status.service

# Backups
mkdir /var/backups/blog
(umask 077; printf '[mysqldump]\nuser = dumper\npassword = Du4mp8Rv1c\n' >/root/.my.cnf; echo Rest1cKey77 >/etc/restic-password)
cat >/usr/local/sbin/backup <<'END'
#!/bin/sh -e
export RESTIC_REPOSITORY=/srv/restic RESTIC_PASSWORD_FILE=/etc/restic-password
test -e /srv/restic/config || restic -q init
mysqldump --single-transaction --no-tablespaces blog >/var/backups/blog/blog.sql
restic -q backup /var/backups/blog /srv/mail
END
chmod 0755 /usr/local/sbin/backup
echo '17 3 1 1 * root /usr/local/sbin/backup' >/etc/cron.d/backup

systemctl daemon-reload
systemctl enable -q --now status
systemctl restart mariadb apache2 postfix dovecot
systemctl restart fail2ban # it ends if Apache has not yet created the log of its jail
