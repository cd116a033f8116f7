package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// bootProjectHost boots a host with docker, and returns a function that declares a leaf and the backup.
func bootProjectHost(t *testing.T, store string, inputs ...string) (_ *machine.Machine, declare func(leaf string)) {
	t.Helper()
	createCheapRepository(t, store+"/prod")
	m := machine.BootWithData(t, "--bind="+store+":/mnt/store")
	inputs = append(inputs, inDirectory, withPassword, `ignore = ["/srv/repo", "/var/lib/postgresql", "/var/lib/mysql"]`)
	return m, func(leaf string) { m.Declare(hurried + leaf + use(m, "backup", "restic", inputs...)) }
}

func wantNoMention(t *testing.T, output, text string) {
	t.Helper()
	if strings.Contains(oneLine(output), text) {
		t.Errorf("%q is in:\n%s", text, output)
	}
}

// busyDatabases has a PostgreSQL under pgbench with a checkpoint each second, a Redis whose shell passes no signal on, and a Redis with
// a password that saves nothing.
const busyDatabases = `scroll "photos" {
  compose "photos" {
    %s
    content = <<-EOT
      services:
        db:
          image: "postgres:host"
          network_mode: none
          volumes: ["rows:/var/lib/postgresql/data"]
          command: [start, -c, fsync=off]
        app:
          image: "postgres:host"
          network_mode: "service:db"
          environment: [PGHOST=127.0.0.1]
          tmpfs: [/var/lib/postgresql/data]
          volumes: ["/usr:/host:ro"]
          depends_on: [db]
          command:
            - sh
            - -c
            - |
              trap exit TERM
              bench=$$(echo /host/lib/postgresql/*/bin/pgbench)
              until psql -qc 'TABLE pgbench_branches' || $$bench -qi; do sleep 1; done
              $$bench -n -R 100 -T 9999 &
              while :; do psql -qc CHECKPOINT; sleep 1; done
        keys:
          image: redis
          network_mode: none
          volumes: ["keys:/data"]
          command: [/bin/busybox, sh, -c, "redis-server; true"]
        cache:
          image: redis
          network_mode: none
          volumes: ["cache:/data"]
          command: [redis-server, --requirepass, secret, --save, ""]
      volumes: { rows: {}, keys: {}, cache: {} }
    EOT
  }
}
scroll "queue" {
  directory "/srv/queue" {}
  dataset "queue" { paths = ["/srv/queue"] }
  container "queue" {
    engine  = "podman"
    image   = "localhost/redis"
    command = ["redis-server"]
    mounts  = [{ source = "/srv/queue", target = "/data" }]
  }
}
`

// importRedis packs the host's Redis for both engines.
const importRedis = `set -- /usr/bin/redis-server /usr/bin/redis-cli
tar -chf /var/tmp/redis.tar /bin/busybox "$@" $(ldd "$@" | grep -o '/[^ ]* (' | tr -d '(' | sort -u) 2>/dev/null
for engine in docker podman; do $engine import --change 'WORKDIR /data' --change 'ENV PATH=/usr/bin' /var/tmp/redis.tar redis 2>&1; done`

// checkSaved starts servers on the newest snapshot's files. It checks PostgreSQL's indexes and pgbench's sums, and wants at least $1
// transactions. Then it prints the accounts, and the keys of each Redis.
const checkSaved = `cd /var/tmp; rm -rf copy data; bin=$(echo /usr/lib/postgresql/*/bin); volumes=/var/lib/docker/volumes
golem-restic restic restore -q --tag whole latest --target copy --include $volumes --include /srv/queue >/dev/null; mv copy$volumes/photos_rows/_data data
runuser -u postgres -- sh -ec "$bin/pg_ctl -sw -t 300 -D data -l data/log -o '-p 5544 -k /var/tmp -c fsync=off' start; export PGPORT=5544 PGHOST=/var/tmp
test ! -e $bin/pg_amcheck || $bin/pg_amcheck --install-missing --heapallindexed --table 'pgbench_*' postgres
$bin/psql -XAtc 'SELECT count(*), sum(abalance) = (SELECT sum(delta) FROM pgbench_history), (SELECT count(*) >= $1 FROM pgbench_history) FROM pgbench_accounts'
$bin/pg_ctl -s -m immediate -D data stop"
for dir in copy$volumes/photos_keys/_data copy/srv/queue; do redis-check-rdb $dir/dump.rdb | grep -o '[0-9]* keys read'; done`

func TestWithNothingSetABackupHasEveryRowAndKeyOfRunningContainers(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	m, declare := bootProjectHost(t, t.TempDir(), "verify = false")
	m.ImportPostgreSQL()
	m.InstallFromDebian("libatomic1", "libjemalloc2", "liblzf1", "redis-tools")
	m.Sh("rm /root/*.deb; ln -s redis-check-rdb /usr/bin/redis-server; " + importRedis)
	declare(fmt.Sprintf(busyDatabases, ""))
	harness.Says(t, oneLine(m.Apply().Stdout), "each backup stops its databases for a moment")
	in := func(service string) string { return "docker exec $(docker ps -qf name=photos." + service + ") " }
	committed := func() string {
		return strings.TrimSpace(m.Run("sh", "-c", in("db")+"psql -XAtc 'SELECT count(*) FROM pgbench_history HAVING count(*) > 0'").Stdout)
	}
	m.Until("pgbench runs", func() bool { return committed() != "" })
	cache := in("cache") + "redis-cli --no-auth-warning -a secret "
	m.Sh(cache + "set key cached")

	for _, round := range steady.Some(t, 20, 2) {
		t.Log("round", round)
		keys := strings.Fields(m.Sh(`for cli in "` + in("keys") + `" "podman exec queue"; do
$cli redis-cli eval 'local n = redis.call("dbsize") for i = 1, 50 do redis.call("set", n + i, i) end return n + 50' 0; done
rm -f /var/lib/docker/volumes/photos_keys/_data/dump.rdb /srv/queue/dump.rdb`))
		before := committed()
		m.Must("systemctl", "start", "golem-restic")
		wantOutput(m, "set -- "+before+"; "+checkSaved, fmt.Sprintf("100000|t|t\n%s keys read\n%s keys read\n", keys[0], keys[1]))
		wantOutput(m, in("keys")+"redis-cli dbsize; podman exec queue redis-cli dbsize; "+cache+"get key", keys[0]+"\n"+keys[1]+"\ncached\n")
	}
	log := m.Must("journalctl", "-u", "golem-restic")
	harness.Says(t, log, " is whole")
	wantNoMention(t, log, "killed")
	wantNoMention(t, m.Golem(0, "status").Stdout, "warned")
	m.Settled()

	t.Log("the stopped containers are no drift, and start again after a kill")
	m.Write("/usr/local/bin/restic", faultyProgram)
	m.Write("/run/fault", "restic backup*whole*\ngolem plan --detailed-exitcode "+machine.Site+" >/run/plan 2>&1; echo $? $(docker ps -q | wc -l) $(podman ps -q) >/run/seen; kill -9 $PPID\n")
	m.Sh("chmod +x /usr/local/bin/restic; ! systemctl start golem-restic 2>&1; rm /usr/local/bin/restic")
	t.Log(m.Read("/run/plan"))
	wantOutput(m, "cat /run/seen; docker ps -q | wc -l; podman ps -q | wc -l", "0 1\n4\n1\n")

	const listStarts = "docker inspect --format '{{.State.StartedAt}}' $(docker ps -q)"
	starts := m.Sh(listStarts)
	declare(fmt.Sprintf(busyDatabases, "stop_for_backup = false"))
	m.Apply()
	backUpWhole(m)
	wantOutput(m, listStarts, starts)
}

// anonymousProject has two anonymous volumes at one mount point. Each has the file "running" for as long as its service runs.
const anonymousProject = `scroll "shop" {
  compose "shop" {
    stop_for_backup = true
    content         = <<-EOT
      x-service: &service
        image: store
        network_mode: none
        command: [/busybox, sh, -c, 'trap "/busybox rm /store/running; exit" TERM; : >/store/running; /busybox sleep 9999 & wait']
      services:
        db: *service
        web: { <<: *service, volumes: ["named:/named"] }
      volumes: { named: {} }
    EOT
  }
}
`

func bootAnonymousProject(t *testing.T, store string, inputs ...string) *machine.Machine {
	t.Helper()
	m, declare := bootProjectHost(t, store, inputs...)
	m.Sh("tar -C /bin -cf - busybox | docker import --change 'VOLUME /store' - store")
	declare(anonymousProject)
	return m
}

// inService returns a script that runs a line in a service of the project shop.
func inService(service, line string) string {
	return "docker exec $(docker ps -qf name=shop." + service + ") /busybox sh -c '" + line + "'\n"
}

var writeVolumes = inService("db", "echo rows >/store/file") + inService("web", "echo photos >/store/file; echo named >/named/file")

func TestAProjectsAnonymousVolumesSurviveARebuild(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	store := t.TempDir()
	old := bootAnonymousProject(t, store)
	old.Apply()
	old.Sh(writeVolumes)
	backUpWhole(old)
	old.Cut()

	m := bootAnonymousProject(t, store, takingOver)
	restoreByTwoApplies(m)
	list := inService("db", "/busybox cat /store/file") + inService("web", "/busybox cat /store/file /named/file")
	wantOutput(m, list, "rows\nphotos\nnamed\n")
	backUpWhole(m)
	m.Sh(inService("db", "echo wrong >/store/file") + "golem-restic restore latest compose-shop")
	wantOutput(m, list, "rows\nphotos\nnamed\n")

	m.Sh("cd /srv/shop; docker-compose down 2>&1") // the next apply would attach the volumes again
	m.Must("golem-restic", "run")
	wantOutput(m, "golem-restic restic ls --tag whole latest | grep -c _data/file$", "3\n")
}

// faultyProgram stands in for restic and docker. /run/fault has a pattern for a command line, and a line of shell for such a call.
const faultyProgram = `#!/bin/sh
{ read -r pattern; read -r fault; } </run/fault
case "${0##*/} $*" in $pattern) touch /run/reached; eval "$fault" ;; esac
exec /usr/bin/${0##*/} "$@"
`

func TestNoBackupIsCalledWholeWithoutTheAnswersOfResticAndDocker(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	m := bootAnonymousProject(t, t.TempDir())
	m.Apply()
	m.Sh(writeVolumes)
	backUpWhole(m)
	m.Write("/usr/local/bin/restic", faultyProgram)
	m.Sh("cd /usr/local/bin; chmod +x restic; cp restic docker")
	const slow, silent, killed = "sleep 1", "exit 0", "kill -9 $$"
	table := []struct{ call, how, want string }{
		{"restic *", slow, " is whole"},
		{"docker stop *", slow, " is whole"},
		{"restic * snapshots *", silent, "The repository does not open"},
		{"restic * snapshots *", killed, "The repository does not open"},
		{"restic * snapshots *", "echo could not load snapshots: EOF >&2; echo []; exit", "could not load snapshots"},
		{"restic backup *", silent, "without naming a snapshot"},
		{"restic backup *", killed, "No backup was made"},
		{"restic * check *", killed, "could not be checked"},
		{"docker *", silent, "The paths of compose-shop cannot be listed"},
		{"docker *", killed, "The paths of compose-shop cannot be listed"},
		{"docker ps *", silent, "docker lists no container of shop"},
		{"docker container inspect *", silent, "list the containers of shop"},
		{"docker volume ls *", silent, "not whole"},
		{"docker stop *", silent, "ran during the backup"},
		{"docker stop *", killed, "A program did not stop"},
	}
	for _, f := range table {
		m.Write("/run/fault", f.call+"\n"+f.how+"\n")
		a := m.Run("sh", "-c", "rm -f /run/reached; golem-restic run 2>&1")
		m.Write("/run/fault", "none\n\n")
		isWhole := strings.Contains(a.Stdout, " is whole")
		if !m.Exists("/run/reached") || !strings.Contains(a.Stdout, f.want) || isWhole != (f.how == slow) || isWhole != (a.Code == 0) {
			t.Errorf("%+v: exit %d\n%s", f, a.Code, a.Stdout)
		}
		if isOK := m.Run("golem-restic", "check").Code == 0; isOK != isWhole {
			t.Errorf("%+v: the status is OK: %t", f, isOK)
		}
		wantOutput(m, "golem-restic restic ls --tag whole latest | grep -o -e _data/file$ -e _data/running$ | xargs; docker ps -q | wc -l",
			"_data/file _data/file _data/file\n2\n")
	}
}
