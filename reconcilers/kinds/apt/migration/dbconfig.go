package migration

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os/exec"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/passwd"
	"golem/scrolls"
)

// dbconfig-common runs the migrations of all versions after the one that dpkg last set up. After a rollback that has left the
// data, that is too many: the database has had them already.

const dbconfigPackages = "dbconfig-*"

func usesDbconfig(p *dpkg.Package) bool {
	if p == nil || Matches(p.Name, dbconfigPackages) {
		return false
	}
	return slices.ContainsFunc(slices.Concat(p.Depends...), func(r dpkg.Relation) bool { return Matches(r.Name, dbconfigPackages) })
}

// dbconfigNames returns the names under which a package has databases at dbconfig-common, like "roundcube" for roundcube-core,
// or "redmine/instances/default". The package owns a debconf question for each. Without one, the name is the package's own.
func dbconfigNames(h *host.Host, resource string) (names []string) {
	name, _, _ := strings.Cut(resource, ":")
	for _, question := range installQuestion().FindAllStringSubmatch(rootfs.Root(h.Root).Read(debconfAnswers), -1) {
		if slices.ContainsFunc(strings.Split(question[2], ", "), func(owner string) bool { return Matches(owner, name) }) {
			names = append(names, question[1])
		}
	}
	if len(names) == 0 {
		return []string{name}
	}
	return slices.Sorted(slices.Values(names))
}

const debconfAnswers = "/var/cache/debconf/config.dat"

// installQuestion captures the database's name and the owners of a question in debconfAnswers.
var installQuestion = pattern.Of(`(?m)^Name: (\S+)/dbconfig-install\n(?:.+\n)*?Owners: (.+)$`)

// dumpsOf lists the dumps that dbconfig-common made of the older version's data. Their names are NAME_VERSION.TIME.
func dumpsOf(h *host.Host, u Update) (dumps []string) {
	for _, name := range dbconfigNames(h, u.Name) {
		dir, prefix := path.Split(path.Join(pathclass.DumpsDir, name+"_"+u.From+"."))
		files, _ := h.ReadDir(path.Clean(dir)) // only a hint depends on the names
		for _, file := range files {
			if rest, isOwn := strings.CutPrefix(file, prefix); isOwn && !strings.Contains(rest, "_") {
				dumps = append(dumps, dir+file)
			}
		}
	}
	return dumps
}

// A Migrated is the journal's entry for a database that is newer than its package.
type Migrated struct {
	Version string `json:"version"`
	// Tables is a hash of the database's tables. If that changes, somebody has restored or migrated the database.
	Tables string `json:"tables"`
}

// entrySuffix follows a package's name in the journal key of its Migrated. Package names cannot contain a slash.
const entrySuffix = "/migrated"

// Recall returns a package's entry, or nil if it has none, or if its database has changed since.
func Recall(ctx context.Context, w *port.World, name string) *Migrated {
	entry, m := w.Ledger[host.RecordKey(port.PackageSort, name+entrySuffix)], &Migrated{}
	if entry == nil || json.Unmarshal(entry.Body, m) != nil || hashTables(ctx, w, name) != m.Tables {
		return nil
	}
	return m
}

// Observe returns the entry for a package that is about to be downgraded from a version. It returns nil if golem cannot look
// into the database. A later update then runs all migrations, as with plain apt.
func Observe(ctx context.Context, w *port.World, name, version string) *Migrated {
	if earlier := Recall(ctx, w, name); earlier != nil && dpkg.CompareVersions(earlier.Version, version) > 0 {
		return earlier
	}
	if tables := hashTables(ctx, w, name); tables != "" {
		return &Migrated{version, tables}
	}
	return nil
}

// Store makes t journal a package's entry. A nil m deletes it.
func Store(t *port.Turn, w *port.World, name string, m *Migrated) {
	port.SetLedgerEntry(t, w, port.PackageSort, name+entrySuffix, m)
}

// After returns the entry that remains after an update to a version, or nil.
func (m *Migrated) After(version string) *Migrated {
	if dpkg.CompareVersions(version, m.Version) >= 0 {
		return nil
	}
	return m
}

// Describe returns the plan's remark on an update whose migration has run already.
func (m *Migrated) Describe() string {
	return "its database is migrated to " + m.Version + " already, so that migration does not run again"
}

// The queries for listTables. A table's id, or its time of creation, also changes if a dump of the same columns is loaded.
const (
	postgresTables = `SELECT c.oid, c.relname, a.attname, a.atttypid FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid
WHERE c.relkind = 'r' AND c.relpersistence <> 't' AND c.oid >= 16384 AND a.attnum > 0 ORDER BY 1, 3`
	mariaTables = `SELECT table_name, create_time FROM information_schema.tables WHERE table_schema = DATABASE() ORDER BY 1;
SELECT table_name, column_name, column_type FROM information_schema.columns WHERE table_schema = DATABASE() ORDER BY 1, 2`
)

// hashTables returns "" unless dbconfig-common manages databases for the package, and each of them is on this host and answers.
func hashTables(ctx context.Context, w *port.World, resource string) string {
	var all []byte
	for _, name := range dbconfigNames(w.Host, resource) {
		settings := settingsOf(w, name)
		if settings["dbc_install"] != "true" {
			continue
		}
		tables := listTables(ctx, w, settings)
		if len(tables) == 0 {
			return ""
		}
		all = append(all, tables...)
	}
	if all == nil {
		return ""
	}
	return host.FileNode(all).Hash
}

// listTables returns the tables of the database with the settings s. It returns nil if that is on another host, or does not answer.
func listTables(ctx context.Context, w *port.World, s map[string]string) []byte {
	if !isLocal(s) {
		return nil
	}
	var out host.Output
	var err error
	query := func(c host.Command) {
		c.Dir, c.Timeout = "/", host.QueryTimeout
		out, err = w.Host.Do(ctx, c)
	}
	switch s["dbc_dbtype"] {
	case "pgsql":
		c := host.Command{Argv: []string{"psql", "-XAtw", "-c", postgresTables}}
		if c.As, c.Env, err = passwd.RunAs(ctx, w, "postgres"); err == nil {
			c.Env = append(c.Env, "PGDATABASE="+s["dbc_dbname"], "PGPORT="+s["dbc_dbport"])
			query(c)
		}
	case "mysql":
		args := []string{"--batch", "--database=" + s["dbc_dbname"], "--execute=" + mariaTables}
		if query(host.Command{Argv: append([]string{"mariadb"}, args...)}); errors.Is(err, exec.ErrNotFound) {
			query(host.Command{Argv: append([]string{"mysql"}, args...)})
		}
	case "sqlite3":
		query(host.Command{Argv: []string{"sqlite3", "-readonly", path.Join("/", s["dbc_basepath"], s["dbc_dbname"]), ".schema"}})
	}
	if err != nil {
		return nil
	}
	return out.Stdout
}

// localDatabases returns the databases that dbconfig-common manages for a package, as far as a checkpoint can name them: the
// files of SQLite, and those of this host's PostgreSQL or MariaDB at its usual port.
func localDatabases(w *port.World, resource string) (items []port.DataItem) {
	addDatabase := func(parts ...string) {
		key := scrolls.MakeKey("database", parts...)
		items = append(items, port.DataItem{Name: string(key), Database: key})
	}
	for _, name := range dbconfigNames(w.Host, resource) {
		s := settingsOf(w, name)
		hasPort := func(usual string) bool { return cmp.Or(s["dbc_dbport"], usual) == usual }
		switch {
		case s["dbc_install"] != "true" || s["dbc_dbname"] == "" || !isLocal(s):
		case s["dbc_dbtype"] == "sqlite3":
			file := path.Join("/", s["dbc_basepath"], s["dbc_dbname"])
			items = append(items, port.DataItem{Name: file, Path: file})
		case s["dbc_dbtype"] == "pgsql" && hasPort("5432") && holdsData(w, "/var/lib/postgresql"):
			addDatabase(s["dbc_dbname"])
		case s["dbc_dbtype"] == "mysql" && hasPort("3306") && holdsData(w, "/etc/mysql/mariadb.conf.d"):
			addDatabase(s["dbc_dbname"], "mariadb")
		}
	}
	return items
}

func isLocal(settings map[string]string) bool {
	return slices.Contains([]string{"", "localhost", "127.0.0.1", "::1"}, settings["dbc_dbserver"])
}

func settingsOf(w *port.World, name string) map[string]string {
	return shell.Settings(port.ReadOrEmpty(w.Host, "/etc/dbconfig-common/"+name+".conf"))
}
