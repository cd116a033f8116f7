package adopt

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// closingList returns the places that a scan asks its user to check.
func closingList(said string) string {
	_, list, _ := strings.Cut(said, "has them in clear text:\n")
	return list
}

// jobWithData has a job that names the directories of people and of programs.
const jobWithData = `
echo 'tool tool/colour string green' | debconf-set-selections
apt-get install -y -qq --no-install-recommends mailer tool; sleep 1 # dpkg's log counts in seconds
put() { for p; do mkdir -p "${p%/*}"; echo text > "$p"; done; }
put /srv/vault/config /srv/vault/keys/a /srv/vault/snapshots/b /srv/odd/store.conf /srv/odd/a/1 /srv/odd/a/2 /srv/copies/2026-01-31/index.php
put /srv/site/index.php /srv/site/img/logo.png /srv/site/avatars/ada.png /srv/site/orders.json /srv/site/terms.pdf /srv/site/old/a.php /srv/site/old/b.php
put /usr/local/shop/data/rows /root/.my.cnf /root/bin/tidy /etc/own/a.pem /etc/own/table /etc/own/a.conf.bak /etc/mailer/b
chown -R www-data /srv/site; printf '\0' > /etc/own/table.db; mkdir -p /var/log/job /mnt/far /etc/cron.daily; ln -s /mnt/far/a /etc/own/far
cat > /etc/cron.daily/job <<'END'
#!/bin/sh
LOGS=/var/log
SOURCE=/
mysqldump shop 2> "$LOGS"/job/errors
save /srv/vault/config /srv/odd /srv/copies /srv/site /mnt/far/dumps /var/www/far /etc /home
notify q8Lw3ZtB6yNc1VhK --token=Zb4Rk9Wm2Xq7
END
`

func TestTheScanDeclaresWhatPeopleWroteAndNamesTheRest(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t, "--bind=/dev/fuse")
	m.Repo(machine.Package{Name: "tool", Depends: "extra | mail-transport-agent", Recommends: "extra"}, machine.Package{Name: "extra"},
		machine.Package{Name: "mailer", Provides: "mail-transport-agent", Files: map[string]string{"/usr/sbin/sendmail": "", "/etc/mailer/a": ""}})
	m.Sh(jobWithData)
	// No daemon ever answers for this file system, like NFS without its server.
	said := m.Sh(`exec 7<>/dev/fuse 8<>/dev/fuse; mkdir -p /var/www
mount -ic -t fuse.sshfs -o fd=7,rootmode=40000,user_id=0,group_id=0 server: /mnt/far
mount -ic -t fuse.sshfs -o fd=8,rootmode=40000,user_id=0,group_id=0 server: /var/www
trap 'umount -cl /mnt/far /var/www' EXIT
timeout -s KILL 120 golem adopt --scan --out /root/site --exclude '/etc/**/*.pem' --exclude /srv/site/old --exclude /srv/typo --include /srv/site/old/b.php \
	--include /srv/site/terms.pdf --include /root/bin --include /etc/own/a.conf.bak --include /srv/none --include / 7>&- 8>&-`)
	scroll := m.Read(machine.Site + "/main.hcl")
	harness.Says(t, m.Plan(), "nothing changes on the host")
	for _, rule := range []struct {
		name, declared, leftOut, note string
	}{
		{"a repository is left out whole", "", "/srv/vault", "/srv/vault: it is a repository of restic"},
		{"so are the files of an unknown store", "/srv/odd", "/srv/odd/", "the files in /srv/odd: they do not look like"},
		{"dated copies are data", "/srv/copies", "/srv/copies/", "the files in /srv/copies: their names are dates"},
		{"uploads are data", "/srv/site/avatars /srv/site/img/logo.png", "/srv/site/avatars/", "the files in /srv/site/avatars: a service may write"},
		{"data in /usr/local is data", "/usr/local/shop/data", "/usr/local/shop/data/", "/usr/local/shop/data: a program seems to write"},
		{"a doubtful file is named", "/srv/site/index.php", "/srv/site/orders.json", "orders.json in /srv/site:"},
		{"a compiled file is named", "/etc/own/table", "/etc/own/table.db", "/etc/own/table.db: it is compiled from table"},
		{"a job gets its directory and its login", "/var/log/job /root/.my.cnf", "", ""},
		{"the root directory is not searched", "", "", "/ (/etc/cron.daily/job names it)"},
		{"a network file system is not touched", "", "/mnt/far /var/www", "/mnt/far: it is a network file system"},
		{"a pattern excludes", "", "/etc/own/a.pem", "/etc/**/*.pem: --exclude leaves it out"},
		{"the deeper flag decides", "/srv/site/old/b.php", "/srv/site/old/a.php", "/srv/site/old: --exclude leaves it out"},
		{"an exclusion without a match is named", "", "", "/srv/typo: this --exclude matches nothing"},
		{"an inclusion overrules the guesses", "/srv/site/terms.pdf /root/bin/tidy /etc/own/a.conf.bak", "", "/srv/none (--include names it): there is no such path"},
		{"the root directory cannot be included", "", "", "/ (--include names it): it belongs to the system"},
	} {
		t.Run(rule.name, func(t *testing.T) {
			for p := range strings.FieldsSeq(rule.declared) {
				harness.Says(t, scroll, ` "`+p+`" {`)
			}
			for p := range strings.FieldsSeq(rule.leftOut) {
				if strings.Contains(scroll, `file "`+p) || strings.Contains(scroll, `directory "`+p) {
					t.Errorf("the scroll declares %s", p)
				}
			}
			if rule.note != "" {
				harness.Says(t, strings.Join(strings.Fields(said), " "), "Not proposed: "+rule.note)
			}
		})
	}
	t.Run("a package comes after its answers, and without what it recommends", func(t *testing.T) {
		_, after, _ := strings.Cut(leafOf(t, scroll, "packages"), `debconf "tool/colour" { type = "string" value = "green" }`)
		harness.Says(t, after, `apt "tool" { recommends = false }`)
	})
	t.Run("the mail server comes before a package that wants any", func(t *testing.T) {
		before, _, _ := strings.Cut(leafOf(t, scroll, "packages"), `apt "tool"`)
		harness.Says(t, before, `apt "mailer"`)
	})
	t.Run("the scan ends with the places to check, without their values", func(t *testing.T) {
		if closingList(said) != "  /etc/cron.daily/job: line 6\n" || strings.Contains(said, "q8Lw") {
			t.Error(said)
		}
	})
	t.Run("a flag without a path is refused", func(t *testing.T) {
		for _, flag := range []string{"--exclude=srv", "--exclude=/srv/[", "--exclude=", "--include=srv"} {
			harness.Says(t, m.Golem(1, "adopt", "--scan", flag).Stderr, "takes an absolute path")
		}
	})
}

func TestTheScanNamesAHugeDirectory(t *testing.T) {
	t.Parallel()
	files := steady.Pick(steady.Soak, 6000, 1_000_000)
	m := scanHost(t)
	m.Write("/etc/own.conf", "pages = /srv/many\nqueue = /var/many\n")
	m.Sh("mkdir /srv/many; mount -t tmpfs -o nr_inodes=0,mode=755 tmpfs /srv/many; touch /srv/many/first")
	dir, err := os.OpenRoot(m.Inside("/srv/many"))
	m.Check(err)
	defer dir.Close()
	for i := range files {
		m.Check(dir.Link("first", fmt.Sprint(i, ".html")))
	}
	m.Sh("for p in /var/many /etc/many /usr/local/share/many /root/many; do mkdir $p; mount --bind /srv/many $p; done")
	scroll := m.Golem(0, "adopt", "--scan", "--include", "/root/many").Stdout
	harness.SaysAll(t, scroll, "the files in /srv/many: they are more than 5000", "the files in /var/many: they are more than 5000",
		"/etc/many (no package has it): it has more than 5000 files", "/usr/local/share/many (no package has it): it has more than 5000 files",
		"/root/many (--include names it): it has more than 1000 files")
	if strings.Contains(scroll, ".html") {
		t.Error("the scroll names single files")
	}
}

func TestTheScanDeclaresDatabasesAndPostgreSQLReadsEntries(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	m.StartServer("postgresql")
	sql := func(text string) string { return m.SQL("postgresql", "postgres", text) }
	sql("CREATE USER shop PASSWORD 'hunter2'; CREATE USER boss CREATEDB; CREATE DATABASE shop OWNER shop;")
	const query = "SELECT rolname, rolpassword FROM pg_database JOIN pg_authid a ON a.oid = datdba WHERE datname = 'shop'"
	owner := sql(query)
	said, scroll := scanInto(m)
	onlyInTheSecretsFile(m, said, strings.TrimPrefix(owner, "shop|"))
	harness.Says(t, scroll, "Not proposed: some rights of database_user:boss")
	sql("DROP DATABASE shop; DROP USER shop;")
	m.Write(machine.Site+"/settings.hcl", `scroll "settings" {
  entry "setting" {
    for_each = { listen_addresses = "localhost,127.0.0.12", work_mem = "1.5MB", cluster_name = "a.b", log_line_prefix = "it's #\\1 " }
    path     = "`+sql("SHOW config_file")+`"
    key      = each.key
    value    = each.value
  }
  service "`+machine.ServerUnit("postgresql")+`" { restart_on = ["/etc/postgresql"] }
}`)
	m.Apply()
	harness.Says(t, sql("SHOW cluster_name"), "a.b")
	harness.Says(t, sql(query), owner)
	harness.SaysAll(t, sql("SELECT name, setting, '' FROM pg_file_settings"),
		"listen_addresses|localhost,127.0.0.12|", "work_mem|1.5MB|", "cluster_name|a.b|", `log_line_prefix|it's #\1 |`)
}

func TestAScannedPostgreSQLGetsSettingsThatNeedARestart(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	m.StartServer("postgresql")
	sql := func(text string) string { return m.SQL("postgresql", "postgres", text) }
	conf := sql("SHOW config_file")
	m.Sh("cp " + conf + " /root/fresh.conf; echo 'max_connections = 37' >> " + conf)
	m.Must("systemctl", "enable", "--now", "postgresql") // as the package leaves it
	scanInto(m)
	m.Must("cp", "/root/fresh.conf", conf)
	m.Apply()
	harness.Says(t, sql("SHOW max_connections"), "37")
}
