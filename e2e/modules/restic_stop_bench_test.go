package modules

import (
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// BenchmarkBackupStop measures first backups of 1 GB in 5,000 files, and of a database. It reports how long a service is stopped
// by golem 1.3.0 and by today's, and the time of a backup without stop beside that of pg_dump and restic.
func BenchmarkBackupStop(b *testing.B) {
	const logsTimes = "[Service]\nExecStartPre=/bin/sh -c 'date +%%s%%3N >/run/started'\nExecStart=/bin/sleep infinity\n" +
		"ExecStop=/bin/sh -c 'date +%%s%%3N >/run/stopped'\n"
	for b.Loop() {
		m := machine.BootWhole(b)
		m.CopyIn(machine.ReleasedGolem(b, "59baf30f"), "/root/released")
		m.Unit("mail.service", logsTimes)
		declare := func(arguments ...string) {
			declareWithBackup(m, use(m, "database", "postgresql", `name = "shop"`)+datasetLeaf("mail", arguments...))
			m.Apply()
		}
		declare(`stop = ["mail"]`)
		m.SQL("postgresql", "shop", "CREATE TABLE orders AS SELECT n, md5(n::text) FROM generate_series(1, 500000) n")
		m.Sh(`for n in $(seq 50); do mkdir -p /srv/mail/$n; head -c 20000000 /dev/urandom | split -b 200000 - /srv/mail/$n/; done
chmod +x /root/released; systemctl start mail
cp -a /mnt/store/prod /root/empty; cp -a /var/lib/golem-restic /root/state; sync -f /srv/mail`)
		// The backup's state is reset with the repository. Otherwise golem would report that snapshots have vanished.
		const emptyRepository = `rm -rf /mnt/store/prod /var/cache/golem-restic /var/lib/golem-restic
cp -a /root/empty /mnt/store/prod; cp -a /root/state /var/lib/golem-restic; sync -f /mnt/store`
		for _, golem := range [][2]string{{"stop-released-ms", "/root/released restic run"}, {"stop-golem-ms", "golem-restic run"}} {
			m.Sh(golem[1] + "; " + emptyRepository)
			stop, err := strconv.ParseFloat(strings.TrimSpace(m.Sh("echo $(($(cat /run/started) - $(cat /run/stopped)))")), 64)
			m.Check(err)
			b.ReportMetric(stop, golem[0])
		}
		declare()
		measure(b, "plain-golem-ms", func() { m.Must("golem-restic", "run") })
		m.Sh(emptyRepository)
		measure(b, "plain-hand-ms", func() {
			m.Sh(`export RESTIC_REPOSITORY=/mnt/store/prod RESTIC_PASSWORD_FILE=/etc/golem-restic/password; cd /
runuser -u postgres -- pg_dump --format=custom shop >/root/shop.dump; restic -q backup /srv/mail /root/shop.dump; restic -q check --read-data-subset 2/7`)
		})
	}
}
