package checkpoint

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// The containers run Debian's own PostgreSQL, from the host's /usr.
const photosFile = `x-debian: &debian
  restart: always
  network_mode: none
services:
  database:
    <<: *debian
    image: "` + machine.StandIn + `"
    command: [sh, /scripts/database]
    stop_signal: SIGINT
    volumes: [db:/var/lib/postgresql/data, MOUNTS]
  server:
    <<: *debian
    image: "` + machine.Registry + `/photos:TAG"
    command: [sh, /scripts/server]
    restart: "no"
    depends_on: [database]
    volumes: [./data:/data, MOUNTS]
    healthcheck: { test: [CMD, test, -e, /serving], interval: 1s, retries: 120 }
volumes: { db: {}, socket: {} }
`

const debianMounts = `socket:/socket, "./scripts:/scripts:ro", "/usr:/usr:ro", "/lib:/lib:ro", "/lib64:/lib64:ro", "/etc/passwd:/etc/passwd:ro"`

const databaseScript = `export PATH=$(echo /usr/lib/postgresql/*/bin):/usr/bin PGDATA=/var/lib/postgresql/data
chown postgres $PGDATA /socket
as="/usr/bin/setpriv --reuid=postgres --regid=0 --clear-groups"
[ -e $PGDATA/PG_VERSION ] || $as initdb --no-sync --locale=C
exec $as postgres -k /socket -h '' -c fsync=off
`

// serverScript migrates its table to the schema in the image's version, and refuses a newer or a half-migrated one.
const serverScript = `trap 'exit 0' TERM
/usr/bin/rm -f /serving
sql() { /usr/lib/postgresql/*/bin/psql -h /socket -U postgres -XqAt -v ON_ERROR_STOP=1 -c "$1"; }
until sql 'CREATE TABLE IF NOT EXISTS photos (name text); CREATE TABLE IF NOT EXISTS version AS SELECT 1.0 AS n' 2>/dev/null; do sleep 0.2; done
version=$(cat /version); want=${version%%-*}
[ "$(sql "SELECT n <= $want AND n = round(n) FROM version")" = t ] || { echo "the data has another schema" >&2; exit 1; }
if [ "$(sql "SELECT n < $want FROM version")" = t ]; then
  sql "UPDATE version SET n = $want - 0.5; ALTER TABLE photos ADD added$want text" || exit
  case $version in *-halfway) echo "the migration failed" >&2; exit 1 ;; esac
  sql "UPDATE version SET n = $want"
fi
case $version in *-broken) echo "cannot start" >&2; exit 1 ;; esac
echo "$version" >/data/settings; echo "$version" >/serving
sleep 1000000 & wait
`

const photosCheckpoint = `checkpoint = ["db", "./data", "!./data/library"]`

// A photosHost has an application that migrates at its start, and its PostgreSQL.
type photosHost struct{ *machine.Machine }

func (h photosHost) declare(version string, arguments ...string) {
	h.T.Helper()
	h.Write(machine.Site+"/photos/compose.yaml", strings.NewReplacer("TAG", version, "MOUNTS", debianMounts).Replace(photosFile))
	h.Declare(patient + "compose \"photos\" {\nsource = \"photos\"\n" + strings.Join(arguments, "\n") + "\n}\n")
}

func (h photosHost) container(service string) string {
	h.T.Helper()
	return strings.TrimSpace(h.Must("docker", "ps", "--all", "--quiet", "--filter=label=com.docker.compose.service="+service))
}

func (h photosHost) sql(text string) string {
	h.T.Helper()
	return h.Must("docker", "exec", h.container("database"), "sh", "-c", `/usr/lib/postgresql/*/bin/psql -h /socket -U postgres -XqAt -c "$0"`, text)
}

// upload adds a photo, with its row.
func (h photosHost) upload(name string) {
	h.T.Helper()
	h.sql("INSERT INTO photos VALUES ('" + name + "')")
	h.Write("/srv/photos/data/library/"+name, name)
}

func (h photosHost) serves(version, rows string) {
	h.T.Helper()
	same(h.T, "the version", h.Must("docker", "exec", h.container("server"), "cat", "/serving"), version)
	same(h.T, "the rows", h.sql("SELECT name FROM photos ORDER BY 1"), rows)
}

func (h photosHost) starts() string {
	h.T.Helper()
	return h.Sh("docker inspect --format '{{.Id}} {{.State.StartedAt}}' $(docker ps --all --quiet)")
}

func TestOneCommandBringsAProjectsOldVersionWithItsRows(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	h := photosHost{machine.BootRegistry(t)}
	for _, version := range []string{"1", "2", "3-broken", "3-halfway"} {
		h.PushImage(machine.Registry+"/photos:"+version, version)
	}
	h.Write(machine.Site+"/photos/scripts/database", databaseScript)
	h.Write(machine.Site+"/photos/scripts/server", serverScript)
	h.Sh("mkdir -p /lib64")
	h.declare("1")
	h.Apply()
	h.upload("a")

	h.declare("2")
	harness.Says(t, h.Plan(), "takes a checkpoint first: volume db (")
	h.declare("1", `checkpoint = ["bd"]`)
	harness.Says(t, h.ApplyFails(1), "The project has no volume bd: it has the volumes db and socket")
	before := h.starts()
	h.declare("1", photosCheckpoint)
	harness.Says(t, h.Apply().Stdout, "No changes")
	same(t, "the containers after adding the checkpoint", h.starts(), before)

	h.declare("2", photosCheckpoint)
	update := h.Apply().Stdout
	t.Log(update)
	harness.SaysAll(t, update, "takes a checkpoint first: volume db (", "restart database: it stops for the checkpoint")
	h.upload("b")
	library := h.Sh("stat -c '%n %i %Z' /srv/photos/data/library/*")
	harness.SaysAll(t, rollBack(h.Machine, 0, "--data"), "data goes back to today", "data stays as it is: ./data/library",
		"the present data is kept: golem rollback --data-from 3 brings it back")
	h.serves("1", "a")
	same(t, "the photos", h.Sh("stat -c '%n %i %Z' /srv/photos/data/library/*"), library)
	same(t, "the restart policy", h.Must("docker", "inspect", "--format={{.HostConfig.RestartPolicy.Name}}", h.container("database")), "always")
	h.upload("c")
	harness.Says(t, rollBack(h.Machine, 0, "--data"), "already restored")
	h.serves("1", "a c")
	rollBack(h.Machine, 0, "--data-from", "3")
	h.serves("2", "a b")

	for _, update := range [][]string{{"3-broken", photosCheckpoint}, {"3-halfway"}} { // golem also finds the database by itself
		h.declare(update[0], update[1:]...)
		failure := h.ApplyFails(3)
		t.Log(failure)
		harness.Says(t, failure+"\n", "run: golem rollback --data\n")
		rollBack(h.Machine, 0, "--data")
		h.serves("2", "a b")
		same(t, "the schema", h.sql("SELECT n FROM version"), "2")
	}
	h.declare("2", photosCheckpoint)
	h.Settled()
}

// shopScroll has a project and a process, which both refuse newer data.
const shopScroll = patient + `scroll "project" {
  compose "shop" {
    content    = "services: { web: { image: '` + machine.Registry + `/shop:%[1]d', restart: always, network_mode: none, volumes: [./data:/data] } }"
    checkpoint = ["./data"]
  }
}
scroll "program" {
  directory "/srv/notes" {}
  file "/etc/notes" { content = "%[1]d" }
  command "migrate" {
    run          = ["cp", "/etc/notes", "/srv/notes/schema"]
    triggered_by = ["file:/etc/notes"]
    checkpoint   = ["/srv/notes"]
  }
  process "notes" {
    command    = ["sh", "-c", "cmp /etc/notes /srv/notes/schema && exec sleep infinity"]
    restart_on = ["command:migrate"]
  }
}
`

func TestARebootInTheMiddleOfTheMoveStartsNoServiceOnPartialData(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	m := machine.BootRegistry(t)
	const rows = "ls /srv/shop/data /srv/notes | grep row; cat /srv/shop/data/schema /srv/notes/schema"
	for version := 1; version <= 2; version++ {
		m.PushImage(fmt.Sprint(machine.Registry, "/shop:", version), fmt.Sprint("schema-", version))
		m.Declare(fmt.Sprintf(shopScroll, version))
		m.Apply()
		m.Sh(fmt.Sprintf("touch /srv/shop/data/row%d /srv/notes/row%[1]d", version))
	}

	earlier := strings.TrimSpace(m.Must("docker", "inspect", "--format={{.Id}}", machine.Registry+"/shop:1"))
	m.Sh("docker save -o /root/image.tar " + machine.Registry + "/shop:1; docker rmi --force " + earlier + "; systemctl stop docker-registry")
	running := m.PID("notes.service") + m.Must("docker", "ps", "--quiet")
	harness.Says(t, rollBack(m, 1, "--data"), "localhost:5000/shop")
	same(t, "the services after a pruned image", m.PID("notes.service")+m.Must("docker", "ps", "--quiet"), running)
	m.Must("docker", "load", "-i", "/root/image.tar")

	m.TraceUntil([]string{"rollback", "--auto-approve", "--data"}, func(call uint64) bool {
		return (call == unix.SYS_RENAMEAT || call == unix.SYS_RENAMEAT2) && !m.Exists("/srv/notes/row1")
	})
	m.Cut()
	m.PowerOn()
	same(t, "the containers after the reboot", m.Must("docker", "ps", "--quiet"), "")
	m.Must("systemctl", "start", "notes.service")
	m.Is("notes.service inactive")
	harness.Says(t, m.Golem(3, "status").Stdout, "golem recover")
	harness.Says(t, m.Plan(), "This run first finishes that rollback")

	harness.Says(t, m.Golem(0, "recover").Stdout, "is finished now")
	same(t, "the data", m.Sh(rows), "row1 row1 1 1")
	m.Declare(fmt.Sprintf(shopScroll, 1))
	m.Settled()
	m.Reboot()
	m.Is("notes.service active")
	m.Until("the container runs", func() bool { return m.Must("docker", "ps", "--quiet") != "" })
	rollBack(m, 0, "--data-from", newest(m))
	same(t, "the newer data", m.Sh(rows), "row1 row2 row1 row2 2 2")
}

func TestAProjectOfAReleasedGolemPlansNoChangeAndGetsACheckpointWithoutARestart(t *testing.T) {
	machine.NeedReleased(t)
	machine.NeedCompose(t)
	t.Parallel()
	h := photosHost{machine.BootRegistry(t)}
	declare := func(version int, arguments string) {
		h.Declare(patient + fmt.Sprintf(`compose "shop" {
  content = "services: { web: { image: '%s/shop:%d', network_mode: none, volumes: ['db:/data'] } }\nvolumes: { db: {} }"
  %s
}`, machine.Registry, version, arguments))
	}
	for version := 1; version <= 2; version++ {
		h.PushImage(fmt.Sprint(machine.Registry, "/shop:", version), fmt.Sprint("schema-", version))
	}
	declare(1, "")
	h.ApplyAsRelease("59baf30f")
	before := h.starts()
	h.Settled()
	declare(1, `checkpoint = ["db"]`)
	harness.Says(t, h.Apply().Stdout, "No changes")
	same(t, "the containers", h.starts(), before)

	declare(2, `checkpoint = ["db"]`)
	h.Apply()
	harness.SaysAll(t, rollBack(h.Machine, 3), "the data has the newer schema 2", "golem rollback --data")
	rollBack(h.Machine, 0, "--data")
	same(t, "the version and the schema", h.Must("docker", "exec", h.container("web"), "cat", "/version", "/data/schema"), "schema-1 1")
}
