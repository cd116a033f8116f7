package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

const (
	restoreProgram = "golem-postgresql-restore"
	shopDumps      = "/var/backups/postgresql/shop"
	goodDump       = "/root/good.dump"

	// What dumpedShop.has wants: the tables, the number of customers, and a setting.
	asDumped   = "customer|100|7MB"
	asMigrated = "customer,invoice|10|9MB"
)

// A dumpedShop has a database that was dumped to goodDump, and then migrated and damaged.
type dumpedShop struct {
	*machine.Machine
	url string
}

func bootDumpedShop(t *testing.T) dumpedShop {
	m := machine.BootServers(t)
	m.Declare(hurried + use(m, "db", "postgresql", `name = "shop"`, "private = true", `dump_schedule = "2020,2099-01-01"`))
	m.Apply()
	s := dumpedShop{m, "postgresql://shop:" + strings.TrimSpace(m.Golem(0, "secret", "shop-database").Stdout) + "@127.0.0.1/shop"}
	s.sql("CREATE TABLE customer (id serial PRIMARY KEY); INSERT INTO customer SELECT FROM generate_series(1, 100); ALTER DATABASE shop SET work_mem = '7MB'")
	m.Sh("systemctl start dump-shop; cp " + shopDumps + "/*.dump " + goodDump)
	s.migrate()
	return s
}

// sql runs statements as the application.
func (s dumpedShop) sql(text string) string {
	s.T.Helper()
	return strings.TrimSpace(s.Must("psql", "-XqAtc", text, s.url))
}

func (s dumpedShop) migrate() {
	s.T.Helper()
	s.sql("CREATE TABLE invoice (customer int REFERENCES customer); DELETE FROM customer WHERE id > 10; ALTER DATABASE shop SET work_mem = '9MB'")
}

const shopContents = "SELECT string_agg(tablename, ',' ORDER BY tablename), (SELECT count(*) FROM customer), current_setting('work_mem') " +
	"FROM pg_tables WHERE schemaname = 'public'"

// has wants the database to hold this, and no copy of it on the server.
func (s dumpedShop) has(want string) {
	s.T.Helper()
	if got, copies := s.sql(shopContents), s.databases("_"); got != want || copies != "" {
		s.T.Errorf("the database has %s, want %s; its copies are %q", got, want, copies)
	}
}

func (s dumpedShop) databases(pattern string) string {
	s.T.Helper()
	return s.sql("SELECT datname FROM pg_database WHERE datname ~ '" + pattern + "'")
}

// fails wants a script to exit with 1 and a message.
func (s dumpedShop) fails(script, message string) {
	s.T.Helper()
	a := s.Run("sh", "-c", script)
	if a.Code != 1 {
		s.T.Errorf("%s: exit %d", script, a.Code)
	}
	saysOnce(s.Machine, a.Stderr, message)
}

func (s dumpedShop) rule(name string, test func(dumpedShop)) {
	s.T.(*testing.T).Run(name, func(t *testing.T) {
		own := *s.Machine
		own.T = t
		test(dumpedShop{&own, s.url})
	})
}

func TestDumpsCanBeTrusted(t *testing.T) {
	t.Parallel()
	s := bootDumpedShop(t)
	s.rule("ADumpThatIsCutShortChangesNothing", func(s dumpedShop) {
		for _, size := range []int{100, -1} {
			s.fails(fmt.Sprintf("head -c %d %s >/root/cut; %s shop /root/cut", size, goodDump, restoreProgram), "Nothing was restored")
		}
		s.has(asMigrated)
	})
	s.rule("ARestoreGivesExactlyTheDumpAndSavesThePresentState", func(s dumpedShop) {
		s.Start("psql", "-Xc", "SELECT pg_sleep(1000)", s.url)
		s.Until("a client is connected", func() bool { return s.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'") != "" })
		_, wayBack, _ := strings.Cut(s.Must(restoreProgram, "shop", goodDump), "run:")
		s.has(asDumped)
		harness.Says(s.T, s.sql("CREATE TABLE invoice (); INSERT INTO customer DEFAULT VALUES RETURNING id"), "101")
		s.Settled()
		s.Sh(wayBack)
		s.has(asMigrated)
	})
	s.rule("AnotherUserCannotConnectToAPrivateDatabase", func(s dumpedShop) {
		s.SQL("postgresql", "postgres", "CREATE USER blog PASSWORD 'blog'")
		harness.Says(s.T, s.Run("psql", "-Xc", "SELECT", "postgresql://blog:blog@127.0.0.1/shop").Stderr, "permission denied for database")
	})
	s.rule("AnOverdueOrFailedDumpFailsTheCheckButNoApply", func(s dumpedShop) {
		s.Sh("touch -d 2019-06-01 /etc/systemd/system/dump-shop.timer")
		s.Golem(0, "check")
		s.Sh("touch -d 2019-06-01 " + shopDumps + "/2*.dump")
		harness.Says(s.T, s.Golem(3, "check").Stdout, "was due on Wed 2020-01-01")
		s.Sh("sed -i 's/private = true/private = false/' " + machine.Site + "/main.hcl")
		s.Apply()
		s.Must("psql", "-Xc", "SELECT", "postgresql://blog:blog@127.0.0.1/shop")

		s.Sh("systemctl start dump-shop; mkdir " + shopDumps + "/unfinished; ! systemctl start dump-shop")
		harness.Says(s.T, s.Golem(3, "check").Stdout, "The last dump of shop failed")
		s.Sh("rmdir " + shopDumps + "/unfinished; systemctl start dump-shop")
		s.Golem(0, "check")
	})
}

func TestARestoreThatGoesWrongLosesNothing(t *testing.T) {
	t.Parallel()
	s := bootDumpedShop(t)
	const restore = restoreProgram + " shop " + goodDump
	// takesEarlierData wants the data from before a restore on the server, drops it, and migrates again.
	takesEarlierData := func(s dumpedShop) {
		old := s.databases("^shop_before_")
		harness.SaysAll(s.T, s.sql(shopContents)+" after "+s.SQL("postgresql", old, shopContents), asDumped+" after "+asMigrated)
		s.sql("DROP DATABASE " + old)
		s.migrate()
	}
	s.rule("TheDumpOfAnotherDatabaseIsRefused", func(s dumpedShop) {
		s.fails("cd /; runuser -u postgres -- pg_dump -Fc postgres >/root/other; "+restoreProgram+" shop /root/other", "this is a dump of postgres")
		s.has(asMigrated)
	})
	s.rule("ADumpWithAnotherUsersTablesIsRefusedUntilItIsConverted", func(s dumpedShop) {
		s.SQL("postgresql", "shop", "REASSIGN OWNED BY shop TO postgres")
		s.Sh("cd /; runuser -u postgres -- pg_dump -Fc shop >/root/FILE")
		s.SQL("postgresql", "shop", "ALTER DATABASE shop OWNER TO shop; ALTER TABLE customer OWNER TO shop; ALTER TABLE invoice OWNER TO shop")
		s.fails(restoreProgram+" shop /root/FILE", "could not use the tables")
		s.has(asMigrated)

		for line := range strings.Lines(harness.ReadPage(s.T, "../../docs/modules/postgresql.md")) {
			if command, found := strings.CutPrefix(line, "sudo -iu postgres "); found {
				s.Sh("cd /root; runuser -u postgres -- env -C / " + command)
			}
		}
		s.Must(restoreProgram, "shop", "/root/converted.dump")
		s.sql("ALTER DATABASE shop SET work_mem = '9MB'")
		s.has(asMigrated)
	})
	s.rule("TwoRestoresDoNotRunAtOnce", func(s dumpedShop) {
		s.fails("flock "+shopDumps+" "+restore, "another restore of shop is running")
	})
	s.rule("WithoutRoomForItsDumpTheEarlierDatabaseStays", func(s dumpedShop) {
		s.Sh("mount -t tmpfs -o size=4k none " + shopDumps + "; echo >" + shopDumps + "/full")
		s.fails(restore, "Its earlier data stays on the server")
		s.Must("umount", shopDumps)
		takesEarlierData(s)
	})
	s.rule("AKillAtEachStepLeavesOneWholeDatabase", func(s dumpedShop) {
		// These wrappers of the server's programs have root kill the restore at its Nth call.
		s.Write("/run/killer", `#!/bin/sh
if test "$PGAPPNAME" = golem && echo >>/run/calls && test $(wc -l </run/calls) = $(cat /run/fatal); then
  echo $PPID >/run/victims
  while test -e /proc/$PPID; do sleep 0.1; done
  exit 1
fi
exec "$0.real" "$@"
`)
		s.Sh(`mkfifo -m 666 /run/victims; install -m 666 /dev/null /run/calls; cd /usr/lib/postgresql/*/bin
for program in psql pg_dump pg_restore; do mv $program $program.real; install /run/killer $program; done
systemd-run sh -c 'while xargs kill -9 </run/victims; do :; done'`)
		switched := 0
		for n := 1; s.Run("sh", "-c", fmt.Sprintf(": >/run/calls; echo %d >/run/fatal; exec %s", n, restore)).Code != 0; n += steady.Every(2) {
			switch {
			case n > 50:
				s.T.Fatal("the restore fails without a kill")
			case s.sql(shopContents) == asMigrated:
			case s.databases("^shop_before_") != "":
				switched++
				takesEarlierData(s)
			default: // the earlier data is in its file
				s.Sh("echo 0 >/run/fatal; " + restoreProgram + " shop $(ls " + shopDumps + "/before-* | tail -n 1)")
				s.has(asMigrated)
			}
		}
		s.has(asDumped)
		if switched == 0 {
			s.T.Error("no kill came after the switch")
		}
	})
}
