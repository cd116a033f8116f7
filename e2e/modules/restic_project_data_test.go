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

// busyDatabase has a PostgreSQL whose 60,000 rows change all the time, with a checkpoint after each change.
const busyDatabase = `scroll "photos" {
  compose "photos" {
    %s
    content = <<-EOT
      services:
        db:
          image: "postgres:host"
          network_mode: none
          volumes: ["rows:/var/lib/postgresql/data"]
          stop_grace_period: 2m
        app:
          image: "postgres:host"
          network_mode: "service:db"
          environment: [PGHOST=127.0.0.1]
          tmpfs: [/var/lib/postgresql/data]
          depends_on: [db]
          stop_grace_period: 2m
          command:
            - sh
            - -c
            - |
              trap exit TERM
              while :; do
                psql -qc 'CREATE TABLE photos (id int PRIMARY KEY, stars int); INSERT INTO photos SELECT generate_series(1, 60000), 0' 2>/dev/null
                psql -qc 'UPDATE photos SET stars = stars + 1 WHERE random() < 0.02' -c CHECKPOINT
                sleep 0.2
              done
      volumes: { rows: {} }
    EOT
  }
}
`

// checkSavedRows starts a server on the newest snapshot's files, checks its tables and indexes, and counts the rows.
const checkSavedRows = `cd /var/tmp; rm -rf copy data; bin=$(echo /usr/lib/postgresql/*/bin); volume=/var/lib/docker/volumes/photos_rows/_data
golem-restic restic restore -q --tag whole latest --target copy --include $volume >/dev/null; mv copy$volume data
runuser -u postgres -- sh -ec "$bin/pg_ctl -sw -t 300 -D data -l data/log -o '-p 5544 -k /var/tmp -c fsync=off' start; export PGPORT=5544 PGHOST=/var/tmp
test ! -e $bin/pg_amcheck || $bin/pg_amcheck --install-missing --heapallindexed --table photos postgres
$bin/psql -XAtc 'SELECT count(*) FROM photos'; $bin/pg_ctl -s -m immediate -D data stop"`

func TestAProjectsRunningDatabaseIsNamedUntilItsOwnerChooses(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	m, declare := bootProjectHost(t, t.TempDir())
	m.ImportPostgreSQL()
	const advice, warning = "Write stop_for_backup = true for a short stop", "the last backup warned: a database runs while its files"
	declare(fmt.Sprintf(busyDatabase, ""))
	harness.Says(t, oneLine(m.Apply().Stdout), advice)
	m.Until("the table is there", func() bool {
		return m.Run("sh", "-c", "docker exec $(docker ps -qf name=photos.db) psql -c 'TABLE photos LIMIT 1'").Code == 0
	})
	const listStarts = "docker inspect --format '{{.State.StartedAt}}' $(docker ps -q)"
	starts := m.Sh(listStarts)

	said := m.Must("golem-restic", "run")
	harness.Says(t, said, "may be unusable")
	wantNoMention(t, said, "whole")
	status := m.Golem(3, "status").Stdout
	harness.SaysAll(t, oneLine(status), "a database of the project photos", advice, warning)
	plan := m.Plan()
	harness.SaysAll(t, oneLine(plan), "The service db has a database", advice)
	t.Log(said, status, plan)
	harness.Says(t, m.Golem(0, "adopt", "compose", "photos", "--print-only", "--state", "/root/other/planroom.db").Stdout, "stop_for_backup = true")

	declare(fmt.Sprintf(busyDatabase, "stop_for_backup = false"))
	wantNoMention(t, m.Apply().Stdout, advice)
	harness.Says(t, oneLine(m.Golem(0, "status").Stdout), warning)
	wantOutput(m, listStarts, starts)

	declare(fmt.Sprintf(busyDatabase, "stop_for_backup = true"))
	m.Apply()
	for range steady.Some(t, 20, 2) {
		harness.Says(t, m.Must("golem-restic", "run"), " is whole")
		wantOutput(m, checkSavedRows, "60000\n")
	}
	wantNoMention(t, m.Golem(0, "status").Stdout, "warned")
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
