package reloads

const phpTimeout = `sed -i 's/^;process_control_timeout = 0/process_control_timeout = 30s/' /etc/php/VERSION/fpm/php-fpm.conf`

func phpRequest(script string) string {
	return "SCRIPT_FILENAME=/srv/" + script + " REQUEST_METHOD=GET cgi-fcgi -bind -connect /run/php/phpVERSION-fpm.sock"
}

var uploadLimit = change{files: map[string]string{"/etc/php/VERSION/fpm/conf.d/99-site.ini": "upload_max_filesize = 64M\n"}, name: "upload_max_filesize"}

var _ = add(server{
	name: "PHP-FPM", unit: "phpVERSION-fpm", versions: "/etc/php", file: "/etc/php/VERSION/fpm/pool.d/www.conf",
	setup: `echo '<?php echo "served";' >/srv/quick.php
echo '<?php for ($i = 0; $i < 15; $i++) usleep(100000); echo "served";' >/srv/slow.php
echo '<?php print_r(ini_get_all(null, false));' >/srv/settings.php`,
	ready: phpRequest("quick.php") + " | grep served", says: phpRequest("settings.php"),
	harmless: phpTimeout,
	settings: []change{uploadLimit},
	clients:  clients{quick: phpRequest("quick.php") + " | grep served", slow: phpRequest("slow.php") + " | grep served"},
	trials: []trial{
		{name: "by default", change: uploadLimit, loss: "ends every running request"},
		{name: "with a timeout", setup: phpTimeout, change: uploadLimit},
		{name: "with a timeout that is not loaded", state: phpTimeout, change: uploadLimit, loss: "ends every running request"},
	},
})
