package modules

import (
	"strings"
	"testing"
)

// busyWriter fills a database with 50 MB, and then updates it 50 times a second. It does not wait for a lock, and ends at
// its first failure.
const busyWriter = `import os, random, sqlite3, time
db = sqlite3.connect("/srv/app/home/data", timeout=0, isolation_level=None)
db.executescript("""PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 50;
CREATE TABLE rows (id INTEGER PRIMARY KEY, word, body); CREATE INDEX words ON rows (word);
WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 25000) INSERT INTO rows SELECT i, random(), zeroblob(2000) FROM n""")
open("/tmp/filled", "w").close()
while True:
    db.execute("UPDATE rows SET word = random(), body = zeroblob(?) WHERE id = ?", (random.randint(1, 6000), random.randint(1, 25000)))
    time.sleep(0.018)
`

const checkSQLite = `python3 -c 'import sqlite3, sys
db = sqlite3.connect(sys.argv[1])
print(*db.execute("PRAGMA integrity_check").fetchone(), *db.execute("SELECT count(*) FROM rows").fetchone())' `

func TestTwentySnapshotsOfABusySQLiteFileAreSoundAndNoWriteFails(t *testing.T) {
	t.Parallel()
	m := bootWithStore(t, t.TempDir())
	installPython(m)
	m.Write("/run/writer.py", busyWriter)
	m.Sh("install -d -o nobody -m 700 /srv/app/home; systemd-run --unit=writer --uid=nobody -p UMask=077 python3 /run/writer.py 2>&1")
	declareWithBackup(m, datasetLeaf("app"), "keep_snapshots = null")
	m.Apply()
	m.Until("the database is filled", func() bool { return m.Run("test", "-e", "/tmp/filled").Code == 0 })
	m.Sh("chmod 700 /srv/app") // like /var/lib/docker, which a container's user cannot enter
	sums := map[string]bool{}
	for range 20 {
		m.Sh("golem-restic run; rm -rf /tmp/out; restic -r /mnt/store/prod -p /etc/golem-restic/password restore latest --target /tmp/out")
		sums[m.Must("md5sum", "/tmp/out/srv/app/home/data")] = true
		wantOutput(m, "cd /tmp/out/srv/app/home; stat -c '%n %U %a' *; "+checkSQLite+"data", "data nobody 600\nok 25000\n")
	}
	if len(sums) != 20 || strings.Contains(m.Must("findmnt"), "/srv/app") {
		t.Errorf("%d snapshots differ, and the mounts are:\n%s", len(sums), m.Must("findmnt"))
	}
	m.Is("writer.service active")

	m.Sh("systemctl stop writer; test -s /srv/app/home/data-wal; golem-restic restore latest app; golem-restic run")
	wantOutput(m, "cd /srv/app/home; ls; "+checkSQLite+"data", "data\nok 25000\n")
	m.Sh("dd if=/dev/urandom of=/srv/app/home/data bs=4096 seek=100 count=20 conv=notrunc 2>&1")
	resticRefuses(m, "SQLite cannot copy /srv/app/home/data", "run")
	m.Sh("golem-restic accept app; golem-restic run")
	backUpWhole(m)
}

// oddDatabases makes databases in both modes, each with another file or link under the name of a side file. Two more are
// as a crash leaves them: one in a transaction, and one whose committed rows are only in its log.
const oddDatabases = `import os, sqlite3
os.makedirs("/srv/app"); os.chdir("/srv/app")
def create(name, mode):
    db = sqlite3.connect(name, isolation_level=None)
    db.executescript("PRAGMA journal_mode = %s; PRAGMA cache_size = 1; CREATE TABLE rows (body); INSERT INTO rows VALUES (1), (2)" % mode)
    return db
for mode in "DELETE", "WAL":
    create(mode + ".db", mode).close()
    for suffix in "-journal", "-wal", "-shm":
        create(mode + suffix + ".db", mode).close()
        open(mode + suffix + ".db" + suffix, "w").write("an upload")
create("link.db", "DELETE").close()
os.symlink("DELETE-wal.db-wal", "link.db-journal")
crashed, logged = create("crashed.db", "DELETE"), create("logged.db", "WAL")
crashed.executescript("BEGIN; INSERT INTO rows SELECT zeroblob(900000) FROM rows")
os.remove("logged.db-shm")
os._exit(0)
`

func TestABackupChangesNoFileBesideASQLiteFile(t *testing.T) {
	t.Parallel()
	m := bootWithStore(t, t.TempDir())
	installPython(m)
	m.Must("python3", "-c", oddDatabases)
	declareWithBackup(m, datasetLeaf("app"))
	m.Apply()
	const fingerprint = "cd /srv/app; find . ! -type d -printf '%p %y %m %T@\\n' | sort; md5sum *"
	before := m.Sh(fingerprint)
	backUpWhole(m)
	wantOutput(m, fingerprint, before)

	m.Sh("golem-restic restore latest app")
	wantOutput(m, "cd /srv/app; cat *.db-* | wc -c; readlink link.db-journal; rm *.db-*", "63\nDELETE-wal.db-wal\n")
	wantOutput(m, "for db in /srv/app/*; do "+checkSQLite+"$db; done | uniq -c | xargs", "11 ok 2\n")
}
