package reloads

const (
	phpMain = "/etc/php/VERSION/fpm/php-fpm.conf"
	phpPool = "/etc/php/VERSION/fpm/pool.d/www.conf"

	phpTimeout = `sed -i 's/^;process_control_timeout = 0/process_control_timeout = 30s/' ` + phpMain
)

const phpSetup = `echo '<?php echo "served";' | tee /srv/quick.php >/srv/quick.inc
echo '<?php for ($i = 0; $i < 15; $i++) usleep(100000); echo "served";' >/srv/slow.php
echo '<?php print_r(ini_get_all(null, false));' >/srv/settings.php
printf '%s\n' '[port]' 'user = www-data' 'listen = 9000' 'pm = ondemand' 'pm.max_children = 1' >/etc/php/VERSION/fpm/pool.d/port.conf
printf '%s\n' 'ping.path = /ping' 'pm.status_path = /status' >>` + phpPool + `
sed -i 's/^;rlimit_core = 0/rlimit_core = 4096/' ` + phpMain + `
cat >>/root/functions.sh <<'END'
page() { SCRIPT_NAME=$1 SCRIPT_FILENAME=$1 REQUEST_METHOD=GET timeout 40 cgi-fcgi -bind -connect /run/php/phpVERSION-fpm.sock; }
main() { systemctl show --value --property=MainPID $UNIT; }
workers() { pgrep -f 'php-fpm: pool www'; }
logs() { readlink /proc/$(main)/fd/* | grep '\.log$' | sort -u; }
END`

func phpIni(name, value string) change {
	return change{name: name, files: map[string]string{"/etc/php/VERSION/fpm/conf.d/99-site.ini": name + " = " + value + "\n"}}
}

func phpGlobal(name, value, shows string) change {
	return change{name: name, files: map[string]string{"/etc/php/VERSION/fpm/pool.d/zz.conf": "[global]\n" + name + " = " + value + "\n"}, shows: shows}
}

var (
	uploadLimit   = phpIni("upload_max_filesize", "64M")
	phpOneAddress = change{name: "listen on one address", files: map[string]string{
		"/etc/php/VERSION/fpm/pool.d/port.conf": "[port]\nuser = www-data\nlisten = 127.0.0.1:9000\npm = ondemand\npm.max_children = 1\n",
	}}
)

var _ = add(server{
	name: "PHP-FPM", unit: "phpVERSION-fpm", versions: "/etc/php", file: phpPool, setup: phpSetup, harmless: phpTimeout,
	ready: "page /srv/quick.php | grep served", says: "page /srv/settings.php; logs",
	source: "the directives of fpm_conf.c and of Debian's php.ini in 8.2, shuffled: the first 16 and 5 that can be seen. Then the common " +
		"changes, and those of the sockets and limits that the main process inherits",
	settings: []change{
		{add: "listen.backlog = 77", shows: "ss -Hlnx src /run/php/phpVERSION-fpm.sock | awk '{ print $4 }'"},
		{add: "listen.acl_users = nobody", shows: `python3 -c 'import os; print(os.listxattr("/run/php/phpVERSION-fpm.sock"))'`},
		{add: "security.limit_extensions = .php .inc", shows: "page /srv/quick.inc"},
		{add: "access.log = /var/log/access.log"},
		phpGlobal("pid", "/run/php/other.pid", "ls -t /run/php/*.pid | head -1"),
		{add: "ping.response = new", shows: "page /ping"},
		phpGlobal("error_log", "/var/log/other.log", ""),
		{add: "process.priority = 5", shows: "ps -o ni= -p $(workers | head -1)"},
		{add: "pm.status_path = /other", shows: "page /other | grep ^pool"},
		{add: "catch_workers_output = yes", shows: "readlink /proc/$(workers | head -1)/fd/2 | cut -d: -f1"},
		{add: "group = nogroup", shows: "credentials $(workers)"},
		phpGlobal("rlimit_core", "8192", ""),
		{add: "user = nobody", shows: "credentials $(workers)"},
		{add: "listen.group = nogroup"},
		{add: "pm.status_listen = 127.0.0.1:9001"},
		{add: "pm = static", shows: "workers | wc -l"},
		phpIni("session.gc_divisor", "77"),
		phpIni("opcache.error_log", "/var/log/opcache"),
		phpIni("session.cookie_domain", "shop.test"),
		phpIni("max_input_vars", "77"),
		phpIni("phar.require_hash", "0"),

		uploadLimit, phpOneAddress,
		phpIni("opcache.memory_consumption", "77"),
		{name: "pool", isCommon: true, add: "[shop]\nuser = nobody\nlisten = /run/php/shop.sock\nlisten.owner = www-data\n" +
			"pm = ondemand\npm.max_children = 1"},
		{add: "listen.mode = 0666"},
		{add: "rlimit_files = 777", shows: "credentials $(workers)"},
	},
	clients: clients{quick: "page /srv/quick.php | grep served", slow: "page /srv/slow.php | grep served"},
	trials: []trial{
		{name: "by default", change: uploadLimit, loss: "ends every running request"},
		{name: "with a timeout", setup: phpTimeout, change: uploadLimit},
		{name: "with a timeout that is not loaded", state: phpTimeout, change: uploadLimit, loss: "ends every running request"},
		{name: "to one address", setup: phpTimeout, change: phpOneAddress, loss: "restart_on"},
	},
})
