package manual

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

const (
	lostServer     = "/root/lost-server"
	backupPassword = "correct-horse-of-the-backups"
	shopsData      = "found: order post photo.jpg\n"

	// mailLeaf takes the page's dataset. Its stand-in for a mail server fails without the mails.
	mailLeaf = `scroll "mail" {
  directory "/var/vmail" {}
  %s
  process "dovecot" { command = ["sh", "-c", "test -d /var/vmail/bob/cur && exec sleep infinity"] }
}
`
)

// rentHost boots a host that only root can log in to, from the desk. A script makes it differ from other hosts.
func rentHost(t *testing.T, desk *machine.Machine, suite, address, script string) *machine.Machine {
	t.Helper()
	m := machine.BootFresh(t, suite)
	machine.Cable(desk, "192.0.2.1", m, address)
	m.Write("/root/.ssh/authorized_keys", desk.Read("/root/.ssh/id_ed25519.pub"))
	m.Write("/usr/local/share/ca-certificates/pebble.crt", desk.Read(lostServer+"/pebble.crt"))
	m.Sh(`rm -f /run/nologin /usr/local/bin/golem; echo 192.0.2.1 store.example >>/etc/hosts
cat /usr/local/share/ca-certificates/pebble.crt >>/etc/ssl/certs/ca-certificates.crt
mv /srv/repo /var/cache/repo; ln -s /var/cache/repo /srv/repo
apt-get install -y -qq acl attr sqlite3 2>&1
` + script)
	m.InstallDocker()
	desk.Sh("rm -f /root/.ssh/known_hosts")
	return m
}

func TestThePageOnBackupsBringsALostServerBackAsPasted(t *testing.T) {
	steady.Debian12To13.Only(t, "it sets a whole server up three times")
	t.Parallel()
	page, restoring := openPage(t, "../../docs/backup.md"), openPage(t, "../../docs/restore.md")
	desk := machine.BootFresh(t, "bookworm")
	desk.CopyTree("../testdata/lost-server", lostServer)
	desk.Must("sh", "-e", lostServer+"/desk.sh")
	dir := lostServer + "/scroll"
	typeIn := func(lines string) string {
		t.Helper()
		shown := paste(desk, "cd "+dir+"\n"+lines, "GOLEM_IDENTITY=/root/age.key", "RESTIC_PASSWORD="+backupPassword)
		harness.Hides(t, backupPassword, shown)
		return strings.Join(strings.Fields(shown), " ")
	}
	wantSite := func(name string) {
		t.Helper()
		harness.Says(t, desk.Sh("curl -fsSk https://"+name+".example/ https://"+name+".example/media/photo.jpg"), shopsData+"a photo\n")
		if orders := strings.Count(desk.Read(lostServer+"/pebble.log"), "POST /order-plz"); orders != 1 {
			t.Errorf("the ACME server got %d orders", orders)
		}
	}
	const certificate = "openssl s_client -connect prod.example:443 </dev/null 2>/dev/null | openssl x509 -noout -issuer -serial"

	old := rentHost(t, desk, "bookworm", "192.0.2.10", "echo old >/etc/provider.conf")
	typeIn("golem --on root@prod apply --target admins; golem --on prod apply; curl -fsSk -X POST https://prod.example/")
	wantSite("prod")
	script := func(name string) string { return desk.Read(lostServer + "/" + name) }
	old.Sh(script("files.sh") + script("databases.sh") + "redis-cli set greeting hello; printf 'secret\\nsecret\\n' | smbpasswd -sa bob")
	listAll := script("list-files.sh") + script("list-databases.sh") + "redis-cli get greeting; pdbedit -Lw | cut -d: -f1,4"
	saved := strings.Split(old.Sh(listAll), "\n")
	typeIn(page.snippet("add"))
	desk.Write(dir+"/main.hcl", desk.Read(dir+"/main.hcl")+fmt.Sprintf(mailLeaf, page.snippet("dataset"))+page.snippet("block"))
	desk.Write("/dev/shm/vars", "backup_password = \""+backupPassword+"\"\nbackup_ssh_key = <<END\n"+desk.Read(lostServer+"/store-key")+"END\n")
	typeIn("age -e -a -i ~/age.key -o secrets.auto.vars.hcl /dev/shm/vars; git init -q; git add .; git commit -qm first")
	typeIn(page.snippet("first"))
	issued, uid := desk.Sh(certificate), old.Must("id", "-u", "shop")
	typeIn(restoring.snippet("move"))
	old.Cut()

	dir = "/root/clone"
	desk.Sh("git clone -q " + lostServer + "/scroll " + dir + "; rm -r " + lostServer + "/scroll " + lostServer + "/store-key")
	m := rentHost(t, desk, "trixie", "192.0.2.10", "echo new >/etc/provider.conf; useradd cloud; useradd --system agent --non-unique --uid "+uid)
	second := strings.TrimSpace(restoring.snippet("rebuild 2"))
	shown := typeIn(restoring.snippet("rebuild 1"))
	harness.SaysAll(t, shown, " old (", "done")
	if !strings.HasSuffix(shown, second) {
		t.Errorf("the first command does not end with %s", second)
	}
	harness.Says(t, typeIn(second), " old (")
	wantSite("prod")
	if diff := harness.Difference(saved, strings.Split(m.Sh(listAll), "\n")); diff != "" {
		t.Errorf("the rebuilt server's data differs:\n%s", diff)
	}
	m.SQL("mariadb", "blog", "CREATE TABLE migrated (name text); SELECT * FROM migrated JOIN tags USING (name)")
	m.Holds("/var/log/notes-starts", "found: in the volume\n")
	harness.Says(t, desk.Sh(certificate), issued)
	m.Sh("sort -uo /root/starts /var/tmp/shop-starts; test $(stat -c %U /var/lib/shop-uploads/photo.jpg) = shop")
	m.Holds("/root/starts", "mail "+shopsData+"migrate "+shopsData+"serve "+shopsData)
	harness.Says(t, m.Must("golem-restic", "run"), "Backup 3 is whole")
	typeIn("golem --on prod apply; golem --on prod status")

	m.Sh("rm /var/lib/shop-uploads/photo.jpg")
	paste(m, restoring.snippet("one file"))
	wantSite("prod")
	m.SQL("postgresql", "shop", "DELETE FROM orders")
	paste(m, restoring.snippet("one table"))
	wantSite("prod")
	paste(m, page.snippet("keep"))
	harness.Says(t, m.Must("golem-restic", "list"), "  keep\n")
	harness.Says(t, typeIn(page.snippet("copy")+"restic --repo ~/offsite snapshots"), "3 snapshots")
	m.Sh("rm /var/lib/shop-uploads/photo.jpg")
	m.SQL("postgresql", "shop", "DELETE FROM orders")
	paste(m, restoring.snippet("replace"))
	desk.Until("the application has started", func() bool { return desk.Run("curl", "-fsk", "https://prod.example/").Code == 0 })
	wantSite("prod")
	harness.SaysAll(t, typeIn(restoring.snippet("restic alone")), "postgresql-shop.dump", "mariadb-blog.dump")

	m.Write("/usr/local/bin/golem", desk.Read("/usr/local/bin/golem"))
	m.Sh("chmod 755 /usr/local/bin/golem")
	m.Golem(0, "destroy", "--auto-approve", "--name", "server")
	m.Holds("/etc/provider.conf", "new\n")
	m.Holds("/var/lib/shop-uploads/photo.jpg", "a photo\n")
	m.Sh("ls /var/lib/mysql/blog/posts.ibd /var/lib/postgresql/17/main/base /etc/letsencrypt/live/*/privkey.pem")
	m.Cut()

	staging := rentHost(t, desk, "trixie", "192.0.2.11", "")
	typeIn(restoring.snippet("staging") + "golem --on staging status")
	wantSite("staging")
	staging.SQL("postgresql", "shop", "DELETE FROM orders")
	typeIn(restoring.snippet("refresh"))
	wantSite("staging")
	staging.Is("shop-mail.service inactive", "shop-report.timer inactive", "golem-restic.timer inactive")
}
