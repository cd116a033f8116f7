package modules

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/machine"
)

const (
	resticByHand = "export RESTIC_REPOSITORY=/mnt/store/by-hand RESTIC_PASSWORD_FILE=/etc/golem-restic/password\n"
	backUpByHand = resticByHand + "restic -q backup /srv/wiki; restic -q check --read-data-subset 2/7"
	// golem syncs, too, before it calls the data restored.
	restoreByHand = resticByHand + "restic -q restore latest --target /srv/by-hand; sync -f /srv/by-hand"
)

// BenchmarkBackup measures a first backup of 2 GB in 20,000 files, and the apply that restores them on a new host,
// without the watch and with it.
func BenchmarkBackup(b *testing.B) {
	for b.Loop() {
		store := b.TempDir()
		old := bootWithStore(b, store)
		declareWiki(old)
		old.Apply()
		old.Sh(`for n in $(seq 100); do mkdir /srv/wiki/$n; head -c 20000000 /dev/urandom | split -b 100000 - /srv/wiki/$n/; done; chown -R wiki /srv/wiki`)
		old.Sh(resticByHand + "restic init; sync -f /mnt/store")
		measure(b, "backup-golem-ms", func() { old.Must("golem-restic", "run") })
		measure(b, "backup-hand-ms", func() { old.Sh(backUpByHand) })
		old.Sh("rm -r /srv/wiki")

		m := bootWithStore(b, store)
		declareWiki(m, takingOver)
		m.ApplyFails(3)
		measure(b, "restore-hand-ms", func() { m.Sh(restoreByHand) })
		m.Sh("rm -r /srv/by-hand /mnt/store/by-hand")
		measure(b, "restore-unwatched-ms", func() { m.Apply() })
		m.Sh("rm -r /srv/wiki")
		m.Cut()

		m = bootWithStore(b, store)
		declareWiki(m, takingOver)
		m.Write(machine.Site+"/main.hcl", strings.Replace(m.Read(machine.Site+"/main.hcl"), hurried, "", 1))
		m.ApplyFails(3)
		measure(b, "restore-golem-ms", func() { m.Apply() })
		wantOutput(m, "find /srv/wiki -type f | wc -l", "20000\n")
		size, err := strconv.ParseFloat(strings.Fields(m.Must("du", "-sm", "/var/lib/golem"))[0], 64)
		m.Check(err)
		b.ReportMetric(size, "journal-MiB")
	}
}

func measure(b *testing.B, unit string, work func()) {
	began := time.Now()
	work()
	b.ReportMetric(float64(time.Since(began).Milliseconds()), unit)
}

// slowLine is a ProxyCommand for ssh that delays each direction by 10 ms.
const slowLine = `import os, queue, socket, threading, time
server = socket.create_connection(("127.0.0.1", 22))
server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
def read(fd, line):
    while data := os.read(fd, 65536):
        line.put((time.monotonic() + 0.01, data))
    os._exit(0)
def write(fd, line):
    for due, data in iter(line.get, None):
        time.sleep(max(0, due - time.monotonic()))
        os.write(fd, data)
for source, sink in (0, server.fileno()), (server.fileno(), 1):
    line = queue.Queue()
    threading.Thread(target=read, args=(source, line)).start()
    threading.Thread(target=write, args=(sink, line)).start()
`

// BenchmarkBackupBySftp measures the restore of 1,000 small files with an empty cache, as the step of a rebuild and by hand.
func BenchmarkBackupBySftp(b *testing.B) {
	for b.Loop() {
		m := bootWithStore(b, b.TempDir())
		installPython(m)
		m.Write("/run/slow.py", slowLine)
		m.Write("/root/.ssh/config", "ProxyCommand python3 /run/slow.py\n")
		m.Sh(`cd /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f id_ed25519; cp id_ed25519.pub authorized_keys; systemctl start ssh
for n in $(seq 40); do mkdir -p /srv/mail/$n; head -c 100000 /dev/urandom | split -b 4000 - /srv/mail/$n/; done`)
		declare := func(inputs ...string) {
			m.Declare(hurried + datasetLeaf("mail") + use(m, "backup", "restic", append(inputs, `repository = "sftp:localhost:/mnt/store/prod"`, withPassword)...))
		}
		declare()
		m.Apply()
		m.Sh("golem-restic run; rm -r /var/lib/golem-restic /etc/golem-restic.d")
		declare(takingOver)
		fetchKey(m)
		m.Write("/etc/golem-restic.d/mail", "path /srv/mail\n")
		for _, way := range [][2]string{
			{"sftp-golem-ms", "golem-restic fill mail"},
			{"sftp-hand-ms", "golem-restic restic restore latest --include /srv/mail --target /"},
			{"replace-golem-ms", "golem-restic restore latest mail"},
			{"replace-hand-ms", "golem-restic restic restore latest --include /srv/mail --target /"},
		} {
			m.Sh("rm -r /srv/mail /var/cache/golem-restic; sync")
			measure(b, way[0], func() { m.Sh(way[1]) })
			wantOutput(m, "find /srv/mail -type f | wc -l", "1000\n")
		}
	}
}

// BenchmarkBackupMemory measures golem's peak memory with a million files, half of them in one directory.
func BenchmarkBackupMemory(b *testing.B) {
	for b.Loop() {
		m := bootWithStore(b, b.TempDir())
		m.Sh(`mkdir /srv/many; mount -t tmpfs -o nr_inodes=3m none /srv/many; cd /srv/many; mkdir $(seq 0 999)
perl -e 'open F, ">", ($_ % 2 ? $_ % 1000 : 0) . "/$_" or die $! for 1 .. 1e6'`)
		declareWithBackup(m, datasetLeaf("many"))
		m.Apply()
		b.ReportMetric(peakMiB(m, "golem-restic run"), "backup-MiB")
		b.ReportMetric(peakMiB(m, "golem-restic restore latest many"), "restore-MiB")
	}
}

// peakMiB returns the peak memory of a command's own process, without that of restic.
func peakMiB(m *machine.Machine, command string) float64 {
	said := m.Sh(command + ` >/dev/null & while grep -s VmHWM /proc/$!/status; do sleep 0.2; done | tail -n 1; wait $!`)
	size, err := strconv.ParseFloat(strings.Fields(said)[1], 64)
	m.Check(err)
	return size / 1024
}
