package backup

import (
	"cmp"
	"os"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/backup/hostunits"
	"golem/reconcilers/host/shell"
)

// runningInLast returns the units and containers that ran during the newest snapshot.
func (r *rig) runningInLast() string {
	return strings.Join(r.restic.snapshots[len(r.restic.snapshots)-1].running, " ")
}

func TestABackupStopsOnlyTheServersWhoseFilesItNeeds(t *testing.T) {
	for name, c := range map[string]struct {
		program, file, command, line string
		hasDump, stops               bool
	}{
		"PostgreSQL":                   {program: "postgres", file: "PG_VERSION", stops: true},
		"MariaDB":                      {program: "mariadbd", file: "ibdata1", stops: true},
		"Redis before its first save":  {program: "redis-server", stops: true},
		"Dovecot":                      {program: "dovecot", file: "ada/dovecot-uidlist", stops: true},
		"beside another unit in stop":  {program: "redis-server", line: "stop web", stops: true},
		"Redis with only its log":      {program: "redis-server", command: "redis-server /etc/off.conf --appendonly yes", stops: true},
		"Redis that saves after all":   {program: "redis-server", command: "redis-server /etc/off.conf --save 60 1", stops: true},
		"Redis without a disk":         {program: "redis-server", file: "dump.rdb", command: "redis-server --save  --appendonly no"},
		"Redis without one in a shell": {program: "redis-server", command: `sh -c redis-server --save "" --requirepass $X`},
		"Redis without one by a file":  {program: "redis-server", command: "redis-server /etc/redis.conf --daemonize no"},
		"a server that golem dumps":    {program: "postgres", file: "PG_VERSION", hasDump: true},
		"a dataset with a dump":        {program: "redis-server", line: "dump echo keys"},
		"an excluded directory":        {program: "postgres", file: "PG_VERSION", line: "exclude data"},
		"Dovecot without its mail":     {program: "dovecot", file: "page"},
		"a program that is no server":  {program: "bash", file: "PG_VERSION"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.write("/etc/redis.conf", "save 900 1\ninclude /etc/off.conf\n")
			r.write("/etc/off.conf", "# save 1 1\nsave \"\"\n")
			r.write("/srv/app/page", "saved")
			if c.file != "" {
				r.write("/srv/app/data/"+c.file, "15")
			}
			if c.hasDump {
				r.server.dataDir = r.root + "/srv/app/data"
			}
			r.declare("app", "path ROOT/srv/app", c.line)
			r.units.commands = map[string]string{"db.service": c.command}
			r.units.startServer(c.program, "/srv/app/data", "db.service")
			r.units.startServer("redis-server", "/opt/other", "other.service")
			said := r.run("run")
			r.says(said, "Backup 1 is whole")
			r.hides(said, "Warning")
			want := map[bool]string{true: "other.service", false: "db.service other.service"}[c.stops]
			if got := r.runningInLast(); got != want || !r.units.isRunning["db.service"] || strings.Contains(said, "so it stops") != c.stops {
				t.Errorf("%q ran during the backup, want %q; afterwards %v\n%s", got, want, r.units.running(), said)
			}
		})
	}
}

func TestABackupStopsTheContainersOfDatabasesAndNoOthers(t *testing.T) {
	r := newRig(t)
	r.declare("compose-shop", "path ROOT/srv/shop", "unit compose:shop")
	r.declare("queue", "path ROOT/srv/queue")
	r.write("/srv/shop/fork/dump.rdb", "keys")
	r.write("/srv/shop/uploads/ada/files/old/dump.rdb", "keys")
	add := func(k hostunits.Container, program, dir string) {
		k.PID, k.Writes = r.units.startServer(program, dir, k.Line()), []string{r.root + dir}
		r.units.containers = append(r.units.containers, k)
	}
	add(hostunits.Container{Engine: "docker", ID: "keys", Project: "shop"}, "redis-server", "/srv/shop/keys")
	add(hostunits.Container{Engine: "docker", ID: "fork", Project: "shop"}, "dragonfly", "/srv/shop/fork")
	add(hostunits.Container{Engine: "docker", ID: "cache", Project: "shop", Command: " --save "}, "redis-server", "/srv/shop/cache")
	add(hostunits.Container{Engine: "docker", ID: "web", Project: "shop"}, "php", "/srv/shop/uploads")
	add(hostunits.Container{Engine: "podman", ID: "queue"}, "valkey-server", "/srv/queue")
	r.run("run")
	if got := r.runningInLast(); got != "container:cache container:web" || len(r.units.running()) != 5 {
		t.Errorf("%q ran during the backup, and %v afterwards", got, r.units.running())
	}

	r.units.containers[4].IsRemovedAtStop = true
	r.refuses("its container was started with --rm. To accept such a copy, write stop = [] in the dataset queue.", "run")
	r.says(r.runningInLast(), "queue")
}

func TestNoSnapshotIsWholeWithTheFilesOfARunningServer(t *testing.T) {
	for name, owner := range map[string]string{"by hand": "", "by cron": "cron.service"} {
		t.Run("started "+name, func(t *testing.T) {
			r := newShop(t)
			r.restic.fails = map[string]error{"MarkPartial": resticError(1, "the repository is append-only")}
			r.units.startServer("redis-server", "/srv/shop", owner)
			r.refuses("redis-server ran while its files in /srv/shop were saved, and golem cannot stop it", "run")
			if len(r.restic.whole()) > 0 || r.runningInLast() != owner {
				t.Errorf("the snapshot is whole, or %q was stopped", owner)
			}
		})
	}
	t.Run("started during the upload", func(t *testing.T) {
		r := newRig(t)
		r.write("/srv/cluster/PG_VERSION", "15")
		r.declare("cluster", "path ROOT/srv/cluster")
		r.restic.beforeReading = func() { r.units.startServer("postgres", "/srv/cluster", "db.service") }
		if r.refuses("postgres ran while its files in /srv/cluster were saved.", "run"); len(r.restic.whole()) > 0 {
			t.Error("the snapshot is whole")
		}
	})
}

func TestACopyOfTheModuleWithoutStopLimitHasTenMinutes(t *testing.T) {
	for text, want := range map[string]time.Duration{"keep=()\n": 10 * time.Minute, "keep=()\nstop_limit=\n": 0, "stop_limit='1h'\n": time.Hour} {
		values, err := shell.Assignments(text)
		if got, limitErr := stopLimitIn(values); got != want || cmp.Or(err, limitErr) != nil {
			t.Errorf("%q has the limit %s, want %s: %v", text, got, want, err)
		}
	}
}

func TestALinkWhoseTargetResticWouldChangeIsNamed(t *testing.T) {
	r := newShop(t)
	r.must(os.Symlink("caf\xe9", r.root+"/srv/shop/menu"))
	r.hides(r.run("run"), "/srv/shop/menu")
	r.restic.isOld = true
	r.says(r.run("run"), "Warning: The target of the link /srv/shop/menu is not UTF-8")
}
