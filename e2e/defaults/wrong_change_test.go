package defaults

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// A wrongChange is an edit of one file that every configuration test accepts, and that breaks the page on a port.
type wrongChange struct {
	name              string
	port              int
	path, good, wrong string // wrong has an old and a new text, with "|" between them
	unit              string // the unit to reload; "" for none
}

// slowReloader reads its status from a file, and takes a second for a reload.
const slowReloader = `import http.server, signal, threading
status = 0
def load():
    global status
    status = int(open("/etc/slow.conf").read())
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(status)
        self.end_headers()
    def log_message(self, *args): pass
load()
signal.signal(signal.SIGHUP, lambda *args: threading.Timer(1, load).start())
http.server.HTTPServer(("127.0.0.1", 8086), Handler).serve_forever()
`

const phpSite = `server { listen %d; location / { include fastcgi_params; fastcgi_param SCRIPT_FILENAME %s; fastcgi_pass %s; } }
`

func wrongChanges(php string) []wrongChange {
	const site = "server { listen 8080; root /srv/www; }\n"
	return []wrongChange{
		{"nginx with a wrong root", 8080, "/etc/nginx/conf.d/site.conf", site, "/srv/www|/srv/ww", "nginx"},
		{"nginx with a wrong port", 8080, "/etc/nginx/conf.d/site.conf", site, "8080|8079", "nginx"},
		{
			"Apache", 8082, "/etc/apache2/sites-enabled/site.conf",
			"Listen 8082\n<VirtualHost *:8082>\nDocumentRoot /var/www/html\n</VirtualHost>\n", "/var/www/html|/usr/lib", "apache2",
		},
		{
			"HAProxy", 8083, "/etc/haproxy/haproxy.cfg",
			"defaults\n mode http\n timeout client 1m\n timeout server 1m\n timeout connect 5s\nfrontend site\n bind :8083\n http-request return status 200\n",
			"status 200|status 503", "haproxy",
		},
		{
			"PHP-FPM", 8084, "/etc/php/" + php + "/fpm/pool.d/site.conf",
			"[site]\nuser = www-data\nlisten = 127.0.0.1:9084\npm = static\npm.max_children = 1\nsecurity.limit_extensions = .php\n",
			".php|.html", "php" + php + "-fpm",
		},
		{"PHP's cached code", 8085, "/srv/blog/index.php", "<?php echo 'hello';\n", "echo 'hello'|nosuch()", ""},
		{"a slow reload", 8086, "/etc/slow.conf", "200\n", "200|503", "slow"},
	}
}

func TestAValidButWrongChangeFailsItsCheckAndIsUndone(t *testing.T) {
	t.Parallel()
	m := serversHost(t, "nginx", "haproxy", "php-fpm", "python3")
	php := strings.TrimSpace(m.Must("ls", "/etc/php"))
	m.Write("/srv/www/index.html", "hello\n")
	m.Write("/srv/www/index.php", "<?php echo 'hello';\n")
	m.Write("/etc/nginx/conf.d/php.conf", fmt.Sprintf(phpSite, 8084, "/srv/www/index.php", "127.0.0.1:9084")+
		fmt.Sprintf(phpSite, 8085, "/srv/blog/index.php", "unix:/run/php/php"+php+"-fpm.sock"))
	m.Write("/srv/slow.py", slowReloader)
	m.Unit("slow.service", "[Service]\nExecStart=/usr/bin/python3 /srv/slow.py\nExecReload=/bin/kill -HUP $MAINPID\n")
	m.Sh("rm /etc/nginx/sites-enabled/default; systemctl restart nginx")
	m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install --yes --quiet --no-install-recommends apache2")

	for i, c := range wrongChanges(php) {
		declare := func(content string) {
			blocks := file(c.path, content) + checkPort(c.port)
			if c.unit != "" {
				blocks += service(c.unit, "reload", c.path)
			}
			m.Declare(blocks)
		}
		declare(c.good)
		m.Apply()
		old, changed, _ := strings.Cut(c.wrong, "|")
		declare(strings.Replace(c.good, old, changed, 1))
		for round := range steady.Pick(steady.Soak, 1, 20) {
			withLoad(m, (i+round)%2 == 1, func() {
				wantAnswer(m, c.port, c.name+": before the change") // this also fills PHP's cache
				harness.SaysAll(t, m.ApplyFails(3), "rolled back", "check http")
			})
			m.Holds(c.path, c.good)
			wantAnswer(m, c.port, fmt.Sprintf("%s: after undo %d", c.name, round+1))
		}
		m.Must("golem", "state", "forget", "--name", "web", "file:"+c.path)
	}
}

// withLoad keeps the processors busy during run, if isBusy is set.
func withLoad(m *machine.Machine, isBusy bool, run func()) {
	for range map[bool]int{true: 2}[isBusy] {
		defer m.Signal(m.Start("sh", "-c", "while :; do :; done"), syscall.SIGKILL)
	}
	run()
}
