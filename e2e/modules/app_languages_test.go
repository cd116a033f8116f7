package modules

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func bootLanguages(t *testing.T) *machine.Machine {
	t.Helper()
	steady.Programs.Only(t, "its host is large")
	t.Parallel()
	return machine.BootLanguages(t)
}

func TestPumaIsReleasedOnASocket(t *testing.T) {
	h := newAppHost(bootLanguages(t), "puma")
	h.declare(fromGit, "build = ["+checkBuild+"]", `command = ["puma", "--bind", "tcp://127.0.0.1:3000"]`, "port = 3000", "socket = true")
	h.release()
	h.testReleases(h.fails, "check command")
}

func TestAGoProgramIsReleasedFromAnArchive(t *testing.T) {
	h := newAppHost(bootLanguages(t), "go")
	program := filepath.Join(t.TempDir(), "server")
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", program, "../testdata/apps/go/main.go")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	h.Check(harness.Quiet(build))
	h.CopyIn(program, shopRepository+"/server")
	h.afterCommit = "cd " + shopRepository + "; chmod 755 server; tar -cf " + machine.Site + "/shop.tar server public fault"
	h.declare(`archive = { source = "shop.tar" }`, "build = ["+checkBuild+"]", `command = ["./server"]`, withSpare)
	h.release()
	h.testReleases(h.failsUnseen, "planted crash")
	h.Destroy()
	h.Sh("test ! -e /opt/app; test ! -e /srv/shop; test -s /var/lib/shop/posts")
}

// installAndUpload uses WordPress's own forms, and prints the URL path of the uploaded file.
const installAndUpload = `cd /root; ask() { path=$1; shift; curl -fsS -b jar -c jar --resolve shop.test:80:127.0.0.1 "http://shop.test/$path" "$@"; }
ask 'wp-admin/install.php?step=2' -o page -d 'weblog_title=Shop&user_name=ada&admin_password=pw&admin_password2=pw&admin_email=a@shop.test'
ask wp-login.php -o page -d 'log=ada&pwd=pw'
nonce=$(ask 'wp-admin/admin-ajax.php?action=rest-nonce')
yes 'a long text' | head -c 3M >text.txt
ask '?rest_route=/wp/v2/media' -o page -H "X-WP-Nonce: $nonce" -F file=@text.txt
find /var/lib/shop-shared -name text.txt -printf /%P`

func TestWordPressIsReleasedWithItsUploads(t *testing.T) {
	m := bootLanguages(t)
	m.Sh("cp -rL /usr/share/wordpress " + shopRepository + "; echo KEY=secret >" + shopRepository + "/.env")
	h := newAppHost(m, "wordpress")
	commit(m, "/srv/repo/wiki", map[string]string{
		"public/index.php": `<?php echo "wiki $_SERVER[REQUEST_URI] $_SERVER[PATH_INFO].";`, "storage/public/a.txt": "from the code",
	})
	h.path = "/visit.php"
	h.above = use(m, "database", "mariadb", `name = "shop"`) +
		use(m, "wiki", "app", `name = "wiki"`, `repository = "/srv/repo/wiki"`, "php = true", `static = { "/" = "public" }`, `uploads = "/media/"`,
			`shared = { storage = "/var/lib/wiki-shared/storage" }`, `build = [["ln", "-s", "../storage/public", "public/storage"]]`) +
		use(m, "wiki-site", "site", `domains = ["wiki.test"]`, "app = scroll.wiki.site")
	h.declare(fromGit, "build = ["+checkBuild+"]", "php = true", `packages = ["php-mysql"]`, `shared = ["wp-content/uploads", ".env"]`,
		`env = { DB_PASSWORD = scroll.database.password, TOKEN = "plain-token" }`, `after = ["mariadb"]`)
	h.release()
	upload := h.Sh(installAndUpload)
	wiki := func(path string) string { return ask(m, 80, "wiki.test", path) }

	h.rule("index.php gets the paths that are no files", func(t *testing.T) {
		harness.Says(t, wiki("/a/b?c"), "wiki /a/b?c .")
		harness.Says(t, wiki("/index.php/a"), "wiki /index.php/a /a.")
	})
	h.rule("shared data begins as a copy of the code", func(t *testing.T) { harness.Says(t, wiki("/storage/a.txt"), "from the code") })
	h.rule("no uploaded file is run as PHP", func(t *testing.T) {
		h.Must("shop-run", "sh", "-ec", "cd wp-content/uploads; echo '<?php echo 6*7;' | tee a.php index.php a.jpg")
		h.Must("wiki-run", "sh", "-ec", "echo '<?php echo 6*7;' | tee storage/public/a.php $UPLOADS/a.php $UPLOADS/a.jpg")
		for _, path := range []string{"a.php", "a.php/b", "a.jpg/b.php", ""} {
			harness.Says(t, h.get("/wp-content/uploads/"+path), "404 Not Found")
		}
		harness.Says(t, wiki("/storage/a.php"), "404 Not Found")
		harness.Says(t, wiki("/media/a.php"), "404 Not Found")
		harness.Says(t, wiki("/media/a.jpg"), "6*7")
		harness.Says(t, h.Run("shop-run", "touch", "a.php").Stderr, "Permission denied")
	})
	h.rule("dot files are not served", func(t *testing.T) {
		harness.Says(t, h.get("/.env"), "404 Not Found")
		harness.Says(t, h.get("/.git/HEAD"), "404 Not Found")
	})
	h.rule("one application cannot read the secrets of another", func(t *testing.T) {
		h.wantUnreadable("wiki", "/srv/shop/.env", "/opt/app/shop/env", "/opt/app/shop/current/code/wp-config.php", "/var/lib/shop-shared/.env",
			"/run/app-shop.sock", "/proc/"+strings.TrimSpace(h.Sh("systemctl show -P MainPID shop"))+"/environ")
		if strings.Contains(h.Must("systemctl", "show", "shop"), "plain-token") {
			t.Error("systemd shows the env to every user")
		}
		h.Must("wiki-run", "sh", "-c", "ln -s /var/lib/shop-shared/.env $UPLOADS/link")
		harness.Says(t, wiki("/media/link"), "403 Forbidden")
	})
	h.testReleases(h.failsUnseen, "planted crash")
	harness.Says(t, h.get(upload), "a long text")
	harness.Says(t, h.get("/wp-login.php"), "Shop")

	h.Destroy()
	h.Must("test", "-s", "/var/lib/shop-shared"+upload)
	h.Sh("test ! -e /opt/app; test ! -e /srv/shop; test ! -e /run/app-shop.sock")
}
