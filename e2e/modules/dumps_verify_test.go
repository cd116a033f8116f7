package modules

import (
	"archive/zip"
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// pausesInVerification makes the load of a temporary server wait while /srv/pause exists. Only that server has no TCP port.
const pausesInVerification = `CREATE FUNCTION pauses() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
  WHILE current_setting('listen_addresses') = '' AND pg_stat_file('/srv/pause', true) IS DISTINCT FROM NULL LOOP PERFORM pg_sleep(0.1); END LOOP;
  RETURN true;
END $$;
CREATE TABLE slow (n int CHECK (pauses())); INSERT INTO slow VALUES (1)`

func TestVerifyTriesEachDumpInATemporaryServer(t *testing.T) {
	t.Parallel()
	m := bootDataServer(t, t.TempDir())
	declare := func(inputs ...string) {
		m.Declare(hurried + use(m, "orders", "postgresql", `name = "shop"`) +
			use(m, "backup", "restic", append(inputs, inDirectory, withPassword, `ignore = ["/srv/repo", "/srv/pause", "/var/lib/mysql"]`)...))
	}
	declare()
	m.Apply()
	m.SQL("postgresql", "shop", createOrders+"; "+pausesInVerification)
	status := func(code int) string { return oneLine(m.Golem(code, "status").Stdout) }
	night := func() string {
		return m.Sh("systemctl start golem-restic; journalctl --sync; journalctl -q -o cat -u golem-restic | grep -c 'restores whole' || true")
	}

	siteRule(t, m, "the timer verifies its first backup, and then one a week", func(t *testing.T) {
		harness.Says(t, night()+night(), "1\n1\n")
		harness.SaysAll(t, status(0), "was verified on", "each dump restores whole (postgresql-shop)")
		m.Must("touch", "-d", "7 days ago", "/var/lib/golem-restic/verified")
		harness.Says(t, night(), "2\n")
	})
	siteRule(t, m, "verify = false ends that", func(t *testing.T) {
		declare("verify = false")
		m.Apply()
		m.Must("touch", "-d", "7 days ago", "/var/lib/golem-restic/verified")
		harness.Says(t, night(), "2\n")
	})
	for _, signal := range []string{"KILL", "TERM"} {
		siteRule(t, m, "the server owns nothing, has no network, and ends with SIG"+signal, func(t *testing.T) {
			m.Write("/srv/pause", "")
			defer m.Must("rm", "-f", "/srv/pause")
			verify := m.Start("golem-restic", "verify")
			m.Until("the load pauses", func() bool { return m.Run("pgrep", "-f", "^postgres: .*golem_restoring.*COPY").Code == 0 })
			server := strings.TrimSpace(m.Must("pgrep", "-f", "^postgres: .*golem_restoring.*COPY"))
			wantOutput(m, "uid=$(stat -c %u /proc/"+server+"); getent passwd $uid || true; find /etc /var /home -xdev -uid $uid -prune", "/var/lib/golem-restic/verify/scratch/server\n")
			m.Sh("cd /proc/" + server + "; test $(readlink ns/net) != $(readlink /proc/1/ns/net); test -d root/tmp/data; test ! -e root/run/postgresql")
			harness.Says(t, status(0), "has been running since")
			m.SQL("postgresql", "shop", "UPDATE orders SET id = id + 1")
			m.Sh("kill -" + signal + " $(pgrep -xf '/usr/local/lib/golem-restic/golem restic verify'); rm /srv/pause")
			if verify.Wait() == nil {
				t.Error("the killed verification has succeeded")
			}
			m.Until("the temporary server has ended", func() bool { return m.Run("pgrep", "-u", "65529").Code == 1 })
			harness.Says(t, status(0), "ended early")
			if signal == "KILL" {
				m.Must("golem-restic", "run")
			}
			wantNoScratch(m)
		})
	}
	siteRule(t, m, "a stopped server is not needed", func(t *testing.T) {
		m.Must("systemctl", "stop", "postgresql", machine.ServerUnit("postgresql"))
		defer m.Must("systemctl", "start", "postgresql")
		harness.SaysAll(t, m.Must("golem-restic", "verify"), "restores whole: 2 tables, 101 rows", "is verified")
	})
	siteRule(t, m, "a cut dump fails the verification and the status", func(t *testing.T) {
		good := strings.Fields(m.Must("golem-restic", "list"))[0]
		m.SQL("postgresql", "postgres", "CREATE DATABASE cut")
		m.SQL("postgresql", "cut", createOrders)
		m.Write("/etc/golem-restic.d/postgresql-cut", "dump "+asPostgres+"pg_dump -Fc -Z0 cut | head -c -50\nload /usr/local/sbin/golem-postgresql-restore cut\n")
		m.Must("golem-restic", "run")
		resticRefuses(m, "does not restore: could not read from input file: end of file", "verify")
		wantNoScratch(m)
		statusFails(m, "The dump of postgresql-cut")

		t.Log("a lack of room or memory is only named, and hides no earlier failure")
		m.Sh("mount -t tmpfs -o size=50M none /var/lib/golem-restic/verify")
		harness.Says(t, m.Must("golem-restic", "verify"), "The dump of postgresql-shop was not verified: there is no room")
		harness.SaysAll(t, status(3), "The dump of postgresql-cut in the snapshot", "there is no room")
		m.Sh("umount /var/lib/golem-restic/verify; golem-restic accept postgresql-cut; echo 'MemAvailable: 150000 kB' >/root/meminfo")
		harness.Says(t, m.Must("unshare", "--mount", "sh", "-c", "mount --bind /root/meminfo /proc/meminfo && golem-restic verify "+good), "of memory available")
		harness.Says(t, status(0), "was not verified: the host has 153.6 MB of memory available")
	})
	siteRule(t, m, "bad input gets one message", func(*testing.T) {
		resticRefuses(m, "The repository has no snapshot 0123abcd", "verify", "0123abcd")
		m.Sh("echo wrong >/etc/golem-restic/password")
		resticRefuses(m, "The repository does not open", "verify")
	})
}

func TestTheModulesShareOneLastingGolem(t *testing.T) {
	t.Parallel()
	m := bootDataServer(t, t.TempDir())
	const countGolems = "stat -c %i /usr/local/lib/golem-*/golem | uniq -c | awk '{ print $1 }'"
	shop := use(m, "orders", "postgresql", `name = "shop"`)
	declareDataServer(m, "")
	m.Apply()
	m.Write("/root/other/main.hcl", "name = \"other\"\n"+strings.Replace(shop, `"shop"`, `"wiki"`, 1))
	m.Sh("cp -a " + machine.Site + "/modules /root/other; golem apply --auto-approve /root/other")
	wantOutput(m, countGolems, "4\n")

	t.Log("the scripts work after the other modules are gone, and without an installed golem")
	m.Destroy()
	wantOutput(m, countGolems, "1\n")
	m.SQL("postgresql", "wiki", "SET ROLE wiki; "+createOrders)
	m.Sh("mv /usr/local/bin/golem /root/golem; systemctl start dump-wiki")
	m.SQL("postgresql", "wiki", "DELETE FROM orders")
	m.Sh("cd /var/backups/postgresql/wiki; PGPORT=1 golem-postgresql-restore wiki *Z.dump")
	harness.Says(t, m.SQL("postgresql", "wiki", "SELECT count(*) FROM orders"), "100")
	wantOutput(m, "/root/golem destroy --auto-approve --name other >&2; find /usr/local/lib /usr/local/sbin -name 'golem-*'", "")
}

func TestReleasedCopiesOfTheDatabaseModulesWorkBesideNewOnesAndAreUpdated(t *testing.T) {
	t.Parallel()
	m := bootDataServer(t, t.TempDir())
	declareDataServer(m, "")
	m.CopyTree(releasedModules(t, "59baf30f"), "/root/released")
	m.Sh("cd " + machine.Site + "; rm -r modules; mkdir modules; cp -a /root/released/postgresql /root/released/mariadb /root/released/restic modules")
	m.Apply()
	names := map[string]string{"postgresql": "shop", "mariadb": "blog"}
	m.SQL("postgresql", "shop", "SET ROLE shop; "+createOrders)
	m.SQL("mariadb", "blog", mariaSetup+"; CREATE VIEW notes AS SELECT note FROM orders; CREATE TRIGGER t BEFORE INSERT ON spare FOR EACH ROW SET NEW.id = 1")
	// restoreAll restores the newest file with a prefix, which the other release's script may have written.
	restoreAll := func(prefix, rows string) {
		t.Helper()
		for engine, name := range names {
			m.SQL(engine, name, "DELETE FROM orders WHERE id > 7")
			m.Sh("golem-" + engine + "-restore " + name + " $(ls /var/backups/" + engine + "/" + name + "/" + prefix + "* | tail -n 1)")
			if got := m.SQL(engine, name, "SELECT count(*) FROM orders"); got != rows {
				t.Errorf("%s has %s rows, want %s", name, got, rows)
			}
		}
	}
	m.Sh("systemctl start dump-shop dump-blog golem-restic; ! test -e /var/lib/golem-restic/verified")
	restoreAll("2", "100")

	m.Sh("cd " + machine.Site + "; golem add --update postgresql; golem add --update mariadb")
	m.Apply()
	m.Settled()
	restoreAll("before", "7")
	restoreAll("2", "100")
	m.Sh("systemctl start dump-shop dump-blog; golem-restic run")

	m.Golem(0, "rollback", "--auto-approve", "--to", "1", machine.Site)
	wantOutput(m, "ls -d /usr/local/lib/golem-*", "/usr/local/lib/golem-restic\n")
	restoreAll("before", "7")
	restoreAll("2", "100")
}

// releasedModules unpacks the copies of a release's modules, and returns their directory.
func releasedModules(t *testing.T, commit string) string {
	t.Helper()
	archive, err := zip.OpenReader("../testdata/released/" + commit + "/modules.zip")
	harness.NoError(t, err)
	defer archive.Close()
	dir := t.TempDir()
	harness.NoError(t, os.CopyFS(dir, archive))
	return dir
}
