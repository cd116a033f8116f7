package modules

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	resticByHand = "export RESTIC_REPOSITORY=/mnt/store/by-hand RESTIC_PASSWORD_FILE=/etc/golem-restic/password\n"
	backUpByHand = resticByHand + "restic -q backup /srv/wiki; restic -q check --read-data-subset 2/7"
	// The module syncs, too, before it calls the data restored.
	restoreByHand = resticByHand + "mkdir /srv/by-hand; restic dump latest /srv/wiki | tar -xp -C /srv/by-hand; sync -f /srv/by-hand"
)

// BenchmarkBackup measures a first backup of 2 GB in 20,000 files, and the apply that restores them on a new host.
func BenchmarkBackup(b *testing.B) {
	for b.Loop() {
		store := b.TempDir()
		measure := func(unit string, work func()) {
			began := time.Now()
			work()
			b.ReportMetric(float64(time.Since(began).Milliseconds()), unit)
		}
		old := bootWithStore(b, store)
		declareWiki(old)
		old.Apply()
		old.Sh(`for n in $(seq 100); do mkdir /srv/wiki/$n; head -c 20000000 /dev/urandom | split -b 100000 - /srv/wiki/$n/; done; chown -R wiki /srv/wiki`)
		old.Sh(resticByHand + "restic init; sync -f /mnt/store")
		measure("backup-golem-ms", func() { old.Must("golem-restic", "run") })
		measure("backup-hand-ms", func() { old.Sh(backUpByHand) })
		old.Sh("rm -r /srv/wiki")

		m := bootWithStore(b, store)
		declareWiki(m, takingOver)
		m.ApplyFails(3)
		measure("restore-hand-ms", func() { m.Sh(restoreByHand) })
		m.Sh("rm -r /srv/by-hand /mnt/store/by-hand")
		measure("restore-golem-ms", func() { m.Apply() })
		wantOutput(m, "find /srv/wiki -type f | wc -l", "20000\n")
		size, err := strconv.ParseFloat(strings.Fields(m.Must("du", "-sm", "/var/lib/golem"))[0], 64)
		m.Check(err)
		b.ReportMetric(size, "journal-MiB")
	}
}
