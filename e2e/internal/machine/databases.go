package machine

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// postgresSocket is where PostgreSQL listens by default.
const postgresSocket = "/run/postgresql/.s.PGSQL.5432"

// databaseServers returns the server packages that the tree with podman has, and their units, which are disabled.
func databaseServers() (packages, units []string) {
	return []string{"postgresql", "mariadb-server"}, []string{"postgresql.service", "mariadb.service"}
}

// applicationPackages are in the archive of the tree with the servers, for the tests of whole applications.
var applicationPackages = []string{"python3-psycopg2", "libpam-systemd", "wireguard-tools"}

// installDatabases installs the servers into a tree without starting them. PostgreSQL's own packages also go into the
// tree's archive, so that a test can remove the server and let golem install it.
func installDatabases(tree string, packages []string) error {
	policy, repo := filepath.Join(tree, "usr/sbin/policy-rc.d"), filepath.Join(tree, "srv/repo")
	if err := os.WriteFile(policy, []byte("#!/bin/sh\nexit 101\n"), 0o755); err != nil {
		return err
	}
	if HasRustTools && !IsTesting { // MariaDB's preinst would use mkdir -Z, which Debian 13's Rust coreutils lack
		if err := InTree(tree)("mkdir", "-p", "/var/lib/mysql"); err != nil {
			return err
		}
	}
	err := InTree(tree)(append([]string{"apt-get", "install", "--yes", "--no-install-recommends"}, packages...)...)
	if err := errors.Join(err, os.Remove(policy)); err != nil {
		return err
	}
	err = InTree(tree)("sh", "-ec", `cd /var/cache/apt/archives; mv postgresql*.deb /srv/repo; apt-get clean
apt-get install --yes --download-only --no-install-recommends `+strings.Join(applicationPackages, " ")+`
for deb in *.deb; do mv -n "$deb" "/srv/repo/$(echo "$deb" | sed s/%3a/~/)"; done`)
	if err != nil {
		return err
	}
	index, err := archiveIndex(repo)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(repo, "Packages"), []byte(index), 0o644)
}

// BootServers boots a host on which the database servers are installed, and stopped.
func BootServers(t testing.TB) *Machine {
	t.Helper()
	Need(t)
	tree, err := podmanTree()
	if err != nil {
		t.Fatalf("no tree with database servers: %v", err)
	}
	return BootOver(t, tree)
}

// Psql returns the path of psql itself. Debian's /usr/bin/psql is a Perl script, which takes longer than a query.
// With several versions or another port, that script is needed to find the server.
func (m *Machine) Psql() string {
	m.T.Helper()
	programs, err := filepath.Glob(m.Inside("/usr/lib/postgresql/*/bin/psql"))
	m.Check(err)
	if len(programs) != 1 || !m.Exists(postgresSocket) {
		return "psql"
	}
	return strings.TrimPrefix(programs[0], m.Inside("/"))
}

// SQL runs statements as the administrator of a server, and returns the rows.
func (m *Machine) SQL(engine, database, text string) string {
	m.T.Helper()
	argv := []string{"mariadb", "--batch", "--skip-column-names", "--raw", "--binary-mode", "--default-character-set=utf8mb4", "--database=" + database}
	if engine == "postgresql" {
		argv = []string{"setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "env", "-C", "/", "PGDATABASE=" + database, m.Psql(), "-XqAt", "-v", "ON_ERROR_STOP=1"}
	}
	cmd := m.Command(argv...)
	cmd.Stdin = strings.NewReader(text)
	a := m.Finish(cmd)
	if a.Code != 0 {
		m.T.Fatalf("%s: exit %d\n%s", text, a.Code, a.Stderr)
	}
	return strings.TrimSpace(a.Stdout)
}

// PostgreSQLVersion returns the major version of PostgreSQL in the hosts' suite.
func PostgreSQLVersion() string {
	versions := map[string]string{"bullseye": "13", "bookworm": "15", "trixie": "17", "testing": "18", "jammy": "14", "noble": "16", "resolute": "18"}
	return versions[Suite]
}

// MariaDBData returns the data directory of a new MariaDB in the hosts' suite.
func MariaDBData() string {
	if IsTesting {
		return "/var/lib/mariadb"
	}
	return "/var/lib/mysql"
}

// ServerUnit returns the unit of an engine's own process.
func ServerUnit(engine string) string {
	if engine == "postgresql" {
		return "postgresql@" + PostgreSQLVersion() + "-main.service"
	}
	return "mariadb.service"
}

// ReleaseServers has the part of a release's host that needs a database server. A release appends each file to its namesake.
const ReleaseServers = "../testdata/release-servers"

// StartServer starts an engine's server; "" is none.
func (m *Machine) StartServer(engine string) {
	m.T.Helper()
	if engine != "" {
		m.Must("systemctl", "start", ServerUnit(engine))
	}
}

// Catalogs returns a dump of each running server: its users with their hashes, its grants, and its databases without their
// rows. Each line names the one before it, so that their order counts.
func (m *Machine) Catalogs() []string {
	m.T.Helper()
	dump := ""
	if m.Exists(postgresSocket) {
		dump += m.Sh(`cd /; setpriv --reuid=postgres --regid=postgres --clear-groups $(ls -d /usr/lib/postgresql/*/bin)/pg_dumpall --schema-only | grep -v '^\\\(un\)\?restrict\|^--\|^$'`)
	}
	if m.Exists("/run/mysqld/mysqld.pid") {
		dump += m.Sh(`mariadb -BN mysql -e 'SELECT * FROM global_priv ORDER BY 1, 2; SELECT * FROM db ORDER BY 1, 2, 3; SELECT Host, Db, User, Table_name, Table_priv FROM tables_priv ORDER BY 1, 2, 3, 4;
SELECT * FROM information_schema.SCHEMATA ORDER BY 2; SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA NOT LIKE "%_schema" ORDER BY 1, 2'`)
	}
	var lines []string
	previous := ""
	for line := range strings.Lines(dump) {
		if line = strings.TrimSpace(line); strings.Contains(line, "golem_") { // golem's own roles come in any order
			lines = append(lines, "catalog "+line)
			continue
		}
		lines, previous = append(lines, "catalog "+line+" after "+previous), line[:min(len(line), 60)]
	}
	slices.Sort(lines)
	return lines
}

// postgresImage packs the host's PostgreSQL, so that it behaves like the official image without a password.
const postgresImage = `dir=$(mktemp -d -p /var/tmp); cd $dir; chmod 755 .; bin=$(echo /usr/lib/postgresql/*/bin)
mkdir -p bin etc run/postgresql var/lib/postgresql/data var/run; mkdir -m 1777 tmp; ln -s /run/postgresql var/run
chown postgres: run/postgresql var/lib/postgresql/data; cp /etc/passwd /etc/group etc; cp /bin/busybox bin/sh; ln -s sh bin/sleep
printf '#!/bin/sh\ntest -s $PGDATA/PG_VERSION || initdb --auth=trust --no-sync --locale=C\nexec postgres "$@"\n' >bin/start; chmod 755 bin/start
set -- $bin/postgres $bin/initdb $bin/psql $bin/pg_dump $bin/pg_dumpall $bin/pg_isready $bin/../lib/plpgsql.so $bin/../lib/dict_snowball.so
tar -chf - $(realpath "$@") $(ldd "$@" | grep -o '/[^ ]* (' | tr -d '(' | sort -u) /usr/share/postgresql /usr/share/zoneinfo/UTC 2>/dev/null | tar -xf -
tar -cf - . | docker import --change "ENV PATH=$bin:/bin PGDATA=/var/lib/postgresql/data" --change 'USER postgres' \
  --change 'VOLUME /var/lib/postgresql/data' --change 'CMD ["start"]' - postgres:host
cd /; rm -r $dir`

// ImportPostgreSQL gives docker an image with the host's PostgreSQL, under some names. Its command is "start".
func (m *Machine) ImportPostgreSQL(names ...string) {
	m.T.Helper()
	m.Sh(postgresImage)
	for _, name := range names {
		m.Must("docker", "tag", "postgres:host", name)
	}
}
