package modules

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// releasedBackups has an archive of /mnt/store for each release, with these entries:
//
//	prod       the repository that the release's module restic wrote; its password is resticPassword
//	files      the output of listWiki on the host that was backed up
//	secrets    the output of listSecrets there; golem's key is only in the repository
const releasedBackups = "../testdata/released-restic/"

const listSecrets = "golem secret wiki; golem secret shop-database"

var makeReleased = flag.String("make-released", "", "write a backup to testdata/released-restic with the golem of that `COMMIT`")

func TestTheBackupsOfReleasedGolemsAreRestoredWhole(t *testing.T) {
	if machine.Suite == "bullseye" {
		t.Skip("the backups were made on Debian 12, in a format that the restic of Debian 11 cannot read")
	}
	if *makeReleased != "" {
		recordBackup(t, *makeReleased)
	}
	t.Parallel()
	archives, err := filepath.Glob(releasedBackups + "*.tar.gz")
	if err != nil || len(archives) == 0 {
		t.Fatalf("there is no backup in %s: %v", releasedBackups, err)
	}
	for _, archive := range archives {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".tar.gz"), func(t *testing.T) {
			m := bootWikiWithDatabase(t, takingOver)
			m.CopyIn(archive, "/root/store.tar.gz")
			m.Must("tar", "-C", "/mnt", "-xzf", "/root/store.tar.gz")
			restoreByTwoApplies(m)
			wantOutput(m, listWiki, m.Read("/mnt/store/files"))
			wantOutput(m, listSecrets, m.Read("/mnt/store/secrets"))
			wantOutput(m, `psql -XAtc 'TABLE orders' "postgresql://shop:$(golem secret shop-database)@127.0.0.1/shop"`, "a row\n")
			harness.Says(t, m.SQL("postgresql", "shop", "SET ROLE reader; TABLE orders"), "a row")
			harness.SaysAll(t, m.Must("golem-restic", "verify"), "postgresql-shop restores whole: 1 table, 1 row.", "is verified")
		})
	}
}

func TestAHostGoesOnWithItsSeriesAfterAnUpdateOfItsModulesAndItsRollback(t *testing.T) {
	machine.NeedReleased(t)
	t.Parallel()
	m := bootWikiWithDatabase(t)
	applyWithRelease(m, "30cfcca3")
	m.Sh(writeWiki)
	m.SQL("postgresql", "shop", "SET ROLE shop; CREATE TABLE orders AS SELECT 'a row'")
	backUpAndRestore := func(number string) {
		t.Helper()
		m.Sh("golem-restic run | grep 'Backup " + number + " is whole'; echo lost >/srv/wiki/page")
		m.SQL("postgresql", "shop", "DELETE FROM orders")
		m.Must("golem-restic", "restore", "latest", "paths", "postgresql-shop")
		m.Holds("/srv/wiki/page", "saved\n")
		harness.Says(t, m.SQL("postgresql", "shop", "TABLE orders"), "a row")
	}
	m.Settled()
	m.Must("golem-restic", "run")

	m.Sh("cd " + machine.Site + "; cp -a modules /tmp/released; golem add --update postgresql")
	harness.Says(t, oneLine(m.ApplyFails(1)), "golem add --update restic")
	m.Sh("cd " + machine.Site + "; rm -r modules; mv /tmp/released modules; golem add --update restic")
	m.Apply()
	backUpAndRestore("2")
	m.Sh("cd " + machine.Site + "; golem add --update")
	m.Apply()
	m.Settled()
	backUpAndRestore("3")

	m.Golem(0, "rollback", "--auto-approve", "--to", "1", machine.Site)
	wantOutput(m, "head -n 1 /usr/local/sbin/golem-restic; find /usr/local/lib -name golem-restic", "#!/bin/bash\n")
	m.Sh("echo lost >/srv/wiki/page; golem-restic restore latest paths postgresql-shop") // the shell reads golem's snapshot
	backUpAndRestore("4")
	wantOutput(m, "golem-restic restic snapshots --json | grep -o 'series-[a-z0-9]*' | uniq | wc -l", "1\n")
}

const withRelease = "set -e; PATH=/root/release:$PATH; "

// applyWithRelease applies the scroll of bootWikiWithDatabase with a released golem and its own modules.
func applyWithRelease(m *machine.Machine, commit string) {
	m.T.Helper()
	m.CopyIn(machine.ReleasedGolem(m.T, commit), "/root/release/golem")
	m.Must("chmod", "+x", "/root/release/golem")
	m.Sh(withRelease + "cd " + machine.Site + "; rm -r modules; golem add postgresql; golem add restic; golem apply --auto-approve .")
}

// bootWikiWithDatabase boots a new host, and declares the wiki, the database shop and their backup.
func bootWikiWithDatabase(t *testing.T, inputs ...string) *machine.Machine {
	t.Helper()
	m := machine.BootWhole(t)
	m.NewMachineID()
	m.Declare(hurried + wiki + use(m, "database", "postgresql", `name = "shop"`) +
		use(m, "backup", "restic", append(inputs, inDirectory, withPassword, wikiPaths)...))
	return m
}

// recordBackup backs up a host with a released golem and its own modules, and writes the archive to releasedBackups.
func recordBackup(t *testing.T, commit string) {
	t.Helper()
	m := bootWikiWithDatabase(t)
	applyWithRelease(m, commit)
	m.Sh(writeWiki)
	m.SQL("postgresql", "shop", "CREATE ROLE reader; SET ROLE shop; CREATE TABLE orders AS SELECT 'a row'; GRANT SELECT ON orders TO reader")
	harness.Says(t, m.Sh(withRelease+"golem-restic run"), "Backup 1 is whole")
	m.Write("/mnt/store/files", m.Sh(listWiki))
	m.Write("/mnt/store/secrets", m.Sh(withRelease+listSecrets))
	m.Must("tar", "-C", "/mnt", "-czf", "/root/store.tar.gz", "store")
	m.Check(os.MkdirAll(releasedBackups, 0o755))
	m.Check(os.WriteFile(releasedBackups+commit+".tar.gz", []byte(m.Read("/root/store.tar.gz")), 0o644))
}
