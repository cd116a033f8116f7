package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// mapper keeps copying /run/word into two files through mmap(2). Its pages stay dirty, so few of the writes set a time.
const mapper = `import mmap, os, time
maps = []
for name in "/srv/mapped/file", "/srv/mapped/memory/file":
    fd = os.open(name, os.O_RDWR | os.O_CREAT)
    os.ftruncate(fd, 3)
    maps.append(mmap.mmap(fd, 3))
while True:
    for m in maps:
        m[:] = open("/run/word", "rb").read().ljust(3)
    time.sleep(0.05)
`

func TestAWriteThroughMmapBetweenThePassesIsInTheSnapshotAndTheFirstPassIsNoBackup(t *testing.T) {
	t.Parallel()
	m := bootMailHost(t, "")
	installPython(m.Machine)
	m.Write("/run/mapper.py", mapper)
	m.Sh("printf one >/run/word; mkdir -p /srv/mapped/memory; mount -t tmpfs none /srv/mapped/memory")
	m.Unit("mapper.service", "[Service]\nExecStart=/usr/bin/python3 /run/mapper.py\n")
	m.declare(datasetLeaf("mapped", `stop = ["mapper"]`))
	m.Apply()
	m.Must("systemctl", "start", "mapper")
	write := func(word string) {
		m.Write("/run/word", word)
		m.Until("the service has written "+word, func() bool {
			return m.Run("cat", "/srv/mapped/file", "/srv/mapped/memory/file").Stdout == word+word
		})
	}
	const saved = "golem-restic restic dump latest /srv/mapped/file; golem-restic restic dump latest /srv/mapped/memory/file"
	write("one")
	backUpWhole(m.Machine)

	write("two")
	m.Write("/srv/mail/later", "later\n")
	before := m.PID("mail.service")
	backup := m.beginAt("between", backUpMail)
	if m.PID("mail.service") != before {
		t.Error("the service has stopped for the first pass")
	}
	wantOutput(m.Machine, "ls /mnt/store/prod/snapshots | wc -l; golem-restic list | wc -l", "2\n1\n")
	wantOutput(m.Machine, saved, "oneone")
	wantOutput(m.Machine, `cd /tmp; export RESTIC_REPOSITORY=/mnt/store/prod RESTIC_PASSWORD_FILE=/etc/golem-restic/password
restic -q restore latest --tag whole --target tagged >/dev/null; restic -q restore latest --include /srv/mail --target any >/dev/null
ls tagged/srv/mail any/srv/mail | grep -v :; restic find --tag whole later`, "letter\n\nletter\n")

	write("new")
	m.openGate("between")
	backup.ends(0, "while the services run", "Stopping mail.service and mapper.service", " is whole")
	wantOutput(m.Machine, saved, "newnew")
	wantOutput(m.Machine, "ls /mnt/store/prod/snapshots | wc -l", "2\n")
	m.isSound()
}

func TestAfterTheStopLimitTheServicesRunAndTheSnapshotIsPartial(t *testing.T) {
	t.Parallel()
	m := bootMailHost(t, "")
	harness.Says(t, m.Read("/etc/golem-restic/settings"), "stop_limit='10m'")
	m.declare("", `stop_limit = "soon"`)
	harness.Says(t, oneLine(m.ApplyFails(1)), `Write a duration like "90s"`)

	m.declare("", `stop_limit = "1s"`, "keep_snapshots = null")
	m.Apply()
	before := m.PID("mail.service")
	backup := m.beginAt("stopped", backUpMail) // the repository does not answer
	backup.waits("The stop has lasted 1s, so the services run again")
	if m.Is("mail.service active"); m.PID("mail.service") == before {
		t.Error("the service has not stopped")
	}
	m.openGate("stopped")
	backup.ends(1, "The backup is not whole", `Write stop_limit = "`)
	statusFails(m.Machine, `Write stop_limit = "`)
	wantOutput(m.Machine, "golem-restic list | grep -o -e whole -e partial; golem-restic restic snapshots --json --tag whole", "partial\n[]\n")

	m.declare("", "stop_limit = null")
	m.Apply()
	backUpWhole(m.Machine)
	wantOutput(m.Machine, "golem-restic restic snapshots --json --tag first-pass", "[]\n")
}

func TestSocketsTimersAndPathsStopWithTheirServiceAndAUnitThatRanMakesTheSnapshotPartial(t *testing.T) {
	t.Parallel()
	const extra = "scroll \"extra\" {\ndataset \"extra\" {\npaths = [\"/srv/mail\"]\nstop = [\"job\", \"deaf\"]\n}\n}\n"
	m := bootMailHost(t, extra)
	m.Unit("mail.socket", "[Socket]\nListenStream=/run/mail.socket\n")
	m.Unit("job.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n")
	m.Unit("job.timer", "[Timer]\nOnActiveSec=1d\n")
	m.Unit("job.path", "[Path]\nPathChanged=/run/job\n")
	m.Unit("deaf.service", "[Service]\nExecStart=/bin/sh -c 'trap \"\" TERM; exec sleep infinity'\nTimeoutStopSec=1\n")
	m.Sh("systemctl stop mail; systemctl start mail.socket; systemctl start mail job.timer job.path deaf")
	units := []string{"mail.service", "mail.socket", "job.timer", "job.path"}
	allAre := func(state string) {
		t.Helper()
		for _, unit := range units {
			m.Is(unit + " " + state)
		}
	}
	m.Must("golem-restic", "run")

	backup := m.beginAt("stopped", backUpMail)
	allAre("inactive")
	m.Golem(0, "status") // deaf.service has failed
	m.openGate("stopped")
	backup.ends(0, "deaf.service did not stop in time, and was killed", " is whole")
	allAre("active")
	m.Is("deaf.service active", "job.service inactive")

	m.Sh("systemctl stop job.timer job.path deaf; systemctl reset-failed") // systemd now forgets job.service after each run
	units = units[:2]
	for unit, script := range map[string]string{"mail.service": "systemctl start mail", "job.service": "systemctl start job; journalctl --sync"} {
		backup = m.beginAt("stopped", backUpMail)
		m.Sh(script)
		m.openGate("stopped")
		backup.ends(1, "not whole", unit+" ran during the backup")
		harness.Says(t, m.Sh("golem-restic list | tail -n 1"), "partial")
		allAre("active")
	}
	m.isSound()
}

func TestAProjectStopsAndStartsInComposesOrder(t *testing.T) {
	t.Parallel()
	m := &mailHost{Machine: bootCompose(t)}
	m.installGates()
	m.Write(machine.Site+"/shop/compose.yaml", fmt.Sprintf(`version: "2.4"
services:
  app: { image: %[1]q, command: [linger, "80", app], stop_grace_period: 1s, depends_on: { db: { condition: service_healthy } } }
  db:
    image: %[1]q
    command: [serve, "80", db]
    volumes: ["rows:/rows"]
    healthcheck: { test: [CMD, /pod, ask, "127.0.0.1:80"], interval: 2s, retries: 30 }
volumes: { rows: {} }
`, machine.PodImage))
	m.Declare(hurried + "scroll \"shop\" {\ncompose \"shop\" {\nsource = \"shop\"\nstop_for_backup = true\n}\n}\n" +
		use(m.Machine, "backup", "restic", inDirectory, withPassword, `ignore = ["/srv/repo", "/var/lib/postgresql", "/var/lib/mysql"]`))
	m.Apply()
	m.Must("golem-restic", "run")

	since := strings.TrimSpace(m.Must("date", "+%s.%N"))
	backup := m.beginAt("stopped", backUpMail)
	wantOutput(m.Machine, "docker ps --quiet", "")
	harness.Says(t, oneLine(m.Golem(0, "status").Stdout), "has stopped 2 containers")
	harness.Says(t, m.Apply().Stdout, "No changes")
	m.openGate("stopped")
	backup.ends(0, "app", "did not stop in time, and was killed", "stop_grace_period", " is whole")
	wantOutput(m.Machine, `docker events --since `+since+` --until $(date +%s.%N) --filter type=container \
--format '{{.Action}} {{index .Actor.Attributes "com.docker.compose.service"}}' | grep -e ^die -e ^start -e ' healthy'`,
		"die app\ndie db\nstart db\nhealth_status: healthy db\nstart app\n")

	backup = m.beginAt("stopped", backUpMail)
	m.Sh("docker start $(docker ps --all --quiet --filter name=shop.db)")
	m.openGate("stopped")
	backup.ends(1, "not whole", "ran during the backup")
	wantOutput(m.Machine, "docker ps --quiet | wc -l", "2\n")
}
