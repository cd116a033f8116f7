package command

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/files"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// These prefixes begin the entries of `checkpoint` that name a place in which golem looks for data.
const (
	sqliteIn    = "sqlite-in:"    // a directory or a file
	databasesIn = "databases-in:" // a declared file of environment variables
)

// A search has the paths of those entries.
type search struct{ dirs, envFiles []string }

// splitSearch returns the search in a command's `checkpoint`, and the attributes with only the other entries.
func splitSearch(a scrolls.Attrs) (s search, named scrolls.Attrs) {
	var rest []string
	for _, entry := range port.Strings(a, checkpoint.Argument) {
		if dir, isDir := strings.CutPrefix(entry, sqliteIn); isDir {
			s.dirs = append(s.dirs, dir)
		} else if file, isEnv := strings.CutPrefix(entry, databasesIn); isEnv {
			s.envFiles = append(s.envFiles, file)
		} else {
			rest = append(rest, entry)
		}
	}
	return s, scrolls.Attrs{checkpoint.Argument: port.AnyList(rest)}
}

// checkCheckpoint validates the argument `checkpoint`.
func checkCheckpoint(a scrolls.Attrs) port.Problems {
	s, named := splitSearch(a)
	problems := checkpoint.Check(named, "")
	for _, place := range slices.Concat(s.dirs, s.envFiles) {
		if !strings.HasPrefix(place, "/") {
			problems.Addf(checkpoint.Argument, "Not an absolute path", "%q, after %s or %s, must be written from the root.", place, sqliteIn, databasesIn)
		}
	}
	return problems
}

// migratedData returns the data that a command's `checkpoint` names, and the data that its search finds.
func migratedData(ctx context.Context, w *port.World, g *scrolls.Glyph) (port.DataSet, error) {
	s, named := splitSearch(g.Attrs)
	set := checkpoint.DataSetOf(&scrolls.Glyph{Key: g.Key, Attrs: named})
	for _, file := range s.envFiles {
		for _, key := range declaredDatabasesIn(w, file) {
			set.Items = append(set.Items, port.DataItem{Name: string(key), Database: key})
		}
	}
	for _, dir := range s.dirs {
		found, err := findSQLite(ctx, w, dir)
		if err != nil {
			return set, fmt.Errorf("look for SQLite files in %s: %w", dir, err)
		}
		for _, file := range found {
			set.Items = append(set.Items, port.DataItem{Name: file, Path: file})
		}
	}
	set.FoundNothing = len(set.Items) == 0 && len(s.dirs)+len(s.envFiles) > 0
	return set, nil
}

// hasCheckpoint reports whether the run copies any data before it runs g. It is true if the search fails, which DataOf reports.
func hasCheckpoint(ctx context.Context, w *port.World, g *scrolls.Glyph) bool {
	if !checkpoint.IsWanted(w, g) {
		return false
	}
	set, err := migratedData(ctx, w, g)
	return err != nil || !set.FoundNothing
}

// harmOfFindingNothing returns the harm of a migration without a checkpoint, unless this is the application's first release.
// That release creates the file of variables, and has no earlier code to return to.
func harmOfFindingNothing(w *port.World, g *scrolls.Glyph) []port.Harm {
	s, _ := splitSearch(g.Attrs)
	keys := []scrolls.Key{g.Key}
	for _, file := range s.envFiles {
		keys = append(keys, scrolls.MakeKey("file", file))
	}
	if !slices.ContainsFunc(keys, func(key scrolls.Key) bool { return w.ResourceOf(key) != "" }) {
		return nil
	}
	return []port.Harm{{
		Argument: checkpoint.Argument, Where: port.InModuleBlock, ComesWithRun: true,
		What: "golem finds no data to copy before this migration, so no rollback could undo it",
		Cures: []string{
			checkpoint.Argument + " = [] # migrate without a way back",
			checkpoint.Argument + ` = ["database:NAME", "/PATH"] # copy this data first`,
		},
	}}
}

// cacheNames are the directories of a home whose SQLite files belong to the tools of a build.
var cacheNames = []string{".cache", ".npm", "node_modules"}

// findSQLite returns the real paths of the SQLite files at or below a path, sorted. It follows no link below that path.
func findSQLite(ctx context.Context, w *port.World, top string) (found []string, _ error) {
	at, err := w.Resolve(top, true)
	if err != nil {
		return nil, err
	}
	err = files.Walker{Visit: func(e files.Entry) error {
		if e.IsDir() && slices.Contains(cacheNames, e.Name) {
			return fs.SkipDir
		}
		if e.IsSQLite() {
			found = append(found, e.Path)
		}
		return ctx.Err()
	}}.Walk(w.Host, at.Real)
	slices.Sort(found)
	return found, err
}

// declaredDatabasesIn returns the keys of the declared databases that a declared file of variables names.
func declaredDatabasesIn(w *port.World, file string) (keys []scrolls.Key) {
	env := w.InForce(scrolls.MakeKey("file", file))
	if env == nil {
		return nil
	}
	for _, named := range databasesNamedBy(port.Str(env.Attrs, "content")) {
		for _, key := range named.keys() {
			if w.InForce(key) != nil && !slices.Contains(keys, key) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// A namedDatabase is a database of this host, as a variable names it. Its engine and its port may be "".
type namedDatabase struct{ name, engine, port string }

// keys returns the keys under which a scroll may declare the database.
func (d namedDatabase) keys() (all []scrolls.Key) {
	if d.engine != "mariadb" {
		all = append(all, scrolls.MakeKey("database", d.name), scrolls.MakeKey("database", d.name, "postgresql", cmp.Or(d.port, "5432")))
	}
	if d.engine != "postgresql" {
		all = append(all, scrolls.MakeKey("database", d.name, "mariadb"), scrolls.MakeKey("database", d.name, "mariadb", cmp.Or(d.port, "3306")))
	}
	return all
}

var (
	variableLine = pattern.Of(`(?m)^(?:export )?(\w+)=["']?(.*?)["']?$`)
	databaseURL  = pattern.Of(`^(?:jdbc:)?(?:(postg\w+|pgsql|psql)|mysql2?|mariadb|trilogy)(?:\+\w+)?://(?:.*@)?(\[[^\]]*\]|[^:/]*)(?::(\d+))?/([^?/]+)`)
	// goAddress matches the form of Go's driver for MySQL.
	goAddress = pattern.Of(`@(?:tcp|unix)\((\[[^\]]*\]|[^:)]*)(?::(\d+))?\)/([^?/]+)`)
	// nameVariable matches a variable like DB_NAME or PGDATABASE. Its group is the start of that of the host, like DB_HOST.
	nameVariable = pattern.Of(`^(\w*?(?:DB|DATABASE|PG|POSTGRES(?:QL)?|MYSQL|MARIADB)_?)(?:NAME|DATABASE|DBNAME|DB)?$`)
	settingInDSN = pattern.Of(`(?i)(?:^|[ ;:?&])(dbname|database|host|server|port)=([^ ;&]+)`)
)

// databasesNamedBy returns the databases on this host that some lines of NAME=VALUE name: by a URL, by a connection string, or by
// a variable like DB_NAME.
func databasesNamedBy(text string) (all []namedDatabase) {
	env := map[string]string{}
	for _, line := range variableLine().FindAllStringSubmatch(text, -1) {
		env[strings.ToUpper(line[1])] = line[2]
	}
	for _, variable := range slices.Sorted(maps.Keys(env)) {
		value, settings := env[variable], map[string]string{}
		for _, setting := range settingInDSN().FindAllStringSubmatch(value, -1) {
			settings[strings.ToLower(setting[1])] = setting[2]
		}
		d, server := namedDatabase{name: cmp.Or(settings["dbname"], settings["database"]), port: settings["port"]}, cmp.Or(settings["host"], settings["server"])
		if url := databaseURL().FindStringSubmatch(value); url != nil {
			d, server = namedDatabase{url[4], "mariadb", url[3]}, cmp.Or(server, url[2])
			if url[1] != "" {
				d.engine = "postgresql"
			}
		} else if address := goAddress().FindStringSubmatch(value); address != nil {
			d, server = namedDatabase{address[3], "mariadb", address[2]}, address[1]
		} else if start := nameVariable().FindStringSubmatch(variable); start != nil && d.name == "" {
			d, server = namedDatabase{name: value, port: env[start[1]+"PORT"]}, cmp.Or(env[start[1]+"HOST"], env[start[1]+"HOSTNAME"], env[start[1]+"SERVER"])
		}
		if d.name != "" && isThisHost(server) {
			all = append(all, d)
		}
	}
	return all
}

// isThisHost reports whether a server, with or without a port, is the default, a socket or the loopback.
func isThisHost(server string) bool {
	name, _, _ := strings.Cut(server, ":")
	if address, err := netip.ParseAddr(strings.Trim(server, "[]")); err == nil {
		return address.IsLoopback()
	}
	isSocket := strings.HasPrefix(name, "/") || strings.HasPrefix(strings.ToUpper(name), "%2F")
	return isSocket || slices.Contains([]string{"", "localhost", "127.0.0.1"}, name)
}
