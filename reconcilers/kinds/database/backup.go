package database

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/internal/lists"
	"golem/internal/pattern"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A Server is a database server of the host, as `golem restic` backs it up.
type Server struct {
	Engine string
	// Port is 0 for the host's only server of an engine if that has an unusual port: a rebuilt host may have the default port,
	// and the names of the items must not change.
	Port    int
	DataDir string
	// Databases omits the built-in databases and golem's temporary ones. It has "postgres" if a user has put anything there.
	Databases []string
	// Err is set if the server does not answer. All methods that need the server then return it.
	Err error

	w      *port.World
	client backupClient
	ports  []int // the values of the argument port that lead to the server
}

// A backupClient is a client that also saves, loads and verifies the dumps of `golem restic` and of the modules.
type backupClient interface {
	client
	dumpClient
	loadClient
	rowCounter
}

// Servers returns the host's installed PostgreSQL clusters and MariaDB servers, without those in containers.
func Servers(ctx context.Context, w *port.World) []Server {
	return slices.Concat(serversOf(ctx, w, postgresql), serversOf(ctx, w, mariadb))
}

// DefaultServer returns the host's only server of an engine, or else the server on the default port.
func DefaultServer(ctx context.Context, w *port.World, engine string) Server {
	if engines[engine] == nil {
		return Server{Err: fmt.Errorf("there is no engine %s", engine)}
	}
	found := Server{Engine: engine, Err: fmt.Errorf("%s is not running on port %d", engineNames[engine], defaultPorts[engine])}
	for _, s := range serversOf(ctx, w, engine) {
		isDefault := s.Port == defaultPorts[engine] || slices.Contains(s.ports[1:], 0)
		if isDefault && found.Err != nil { // a stopped cluster may have the port of a running one
			found = s
		}
	}
	return found
}

func serversOf(ctx context.Context, w *port.World, engine string) []Server {
	find := postgresServers
	if engine == mariadb {
		find = mariaServers
	}
	all := find(ctx, w)
	for i := range all {
		s := &all[i]
		if s.Err == nil {
			s.Err = s.readCatalog(ctx)
		}
		s.w, s.Err, s.ports = w, inOneLine(s.Err), []int{s.Port}
		if len(all) == 1 && s.Port != defaultPorts[engine] {
			s.Port, s.ports = 0, append(s.ports, 0)
		}
	}
	return all
}

var builtInDatabases = map[string][]string{
	postgresql: {"postgres", "template0", "template1"},
	mariadb:    {"mysql", "sys", "information_schema", "performance_schema"},
}

// temporaryDatabase matches the databases of a purge or a restore, and the directories like lost+found that MariaDB lists.
var temporaryDatabase = pattern.Of(`^(` + asidePrefix + `|` + scratchPrefix + `|#mysql50#)|_before_[0-9]{8}_[0-9]{6}_[0-9]{3}$`)

// isOmitted reports whether a database is a built-in or a temporary one, which no backup has.
func isOmitted(engine string, db *databaseEntry) bool {
	return slices.Contains(builtInDatabases[engine], db.Name) || temporaryDatabase().MatchString(db.Name) || db.Limit == halfDropped
}

func (s *Server) readCatalog(ctx context.Context) error {
	read, err := s.client.catalog(ctx)
	if err != nil {
		return err
	}
	s.Port, s.DataDir = read.Port, path.Clean(read.DataDir)
	for _, db := range read.Databases {
		isLeftOut := isOmitted(s.Engine, db)
		if c, isPostgres := s.client.(*postgresClient); isPostgres && db.Name == "postgres" && c.adminDatabase == db.Name {
			inside, err := s.contents(ctx, db.Name) // the dump reports the error
			isLeftOut = err == nil && inside.Tables+inside.Others+len(lists.Without(inside.Extensions, []string{"plpgsql"})) == 0
		}
		if !isLeftOut {
			s.Databases = append(s.Databases, db.Name)
		}
	}
	slices.Sort(s.Databases)
	return nil
}

var escapedInItems = pattern.Of(`[^A-Za-z0-9_-]`)

// ItemName returns a database's name in a backup, like "postgresql-shop" or "postgresql.5433-shop". It is a valid file name.
func ItemName(engine string, number int, name string) string {
	if number != 0 && number != defaultPorts[engine] {
		engine += "." + strconv.Itoa(number)
	}
	escaped := escapedInItems().ReplaceAllStringFunc(name, func(character string) string {
		return "." + strings.ReplaceAll(fmt.Sprintf("% x", character), " ", ".")
	})
	const maxLength = 128
	if len(escaped) > maxLength {
		escaped = escaped[:maxLength] + port.HashText(name)[:32]
	}
	return engine + "-" + escaped
}

// Keys returns the keys by which a scroll may declare a database of the server.
func (s Server) Keys(name string) []scrolls.Key {
	var keys []scrolls.Key
	for _, number := range s.ports {
		keys = append(keys, scrolls.MakeKey(databaseKind, address{Engine: s.Engine, Port: number, Name: name}.identity()...))
	}
	return slices.Compact(keys)
}

// Tables counts a database's tables, without those of extensions. A missing database has none.
func (s Server) Tables(ctx context.Context, name string) (int, error) {
	if s.Err != nil {
		return 0, s.Err
	}
	inside, err := s.contents(ctx, name)
	if err != nil {
		return 0, inOneLine(failed(err, "count the tables of %s", name))
	}
	return inside.Tables, nil
}

// contents reads a database's present contents. A missing database is empty.
func (s Server) contents(ctx context.Context, name string) (*contents, error) {
	inside, err := s.client.contents(ctx, name)
	if err != nil {
		if read, readErr := s.client.catalog(ctx); readErr == nil && read.database(name) == nil {
			return &contents{}, nil
		}
	}
	return inside, err
}

// DumpRoles writes the server's users and roles as SQL, with their passwords, settings and grants.
func (s Server) DumpRoles(ctx context.Context, to *os.File) error {
	if s.Err != nil {
		return s.Err
	}
	return inOneLine(failed(s.client.backUpRoles(ctx, to), "dump the roles of %s", engineNames[s.Engine]))
}

// A mariaDefinition has the defaults of a MariaDB database. Snapshots store it.
type mariaDefinition struct {
	Encoding  string `json:"encoding"`
	Collation string `json:"collation"`
	Comment   string `json:"comment,omitempty"`
}

// Definition returns the properties of a database that its dump lacks, for Load. PostgreSQL's dump lacks none.
func (s Server) Definition(ctx context.Context, name string) (json.RawMessage, error) {
	c, isMaria := s.client.(*mariaClient)
	if s.Err != nil || !isMaria {
		return nil, s.Err
	}
	var definition json.RawMessage
	err := c.queryJSON(ctx, `SELECT IFNULL((
  SELECT JSON_OBJECT('encoding', DEFAULT_CHARACTER_SET_NAME, 'collation', DEFAULT_COLLATION_NAME, 'comment', SCHEMA_COMMENT)
  FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = `+quoteMariaText(name)+"), 'null')", &definition)
	return definition, inOneLine(failed(err, "read the defaults of the database %s", name))
}

// A oneLineError joins the lines of an error's message.
type oneLineError struct{ error }

func (e oneLineError) Error() string { return strings.Join(strings.Fields(e.error.Error()), " ") }
func (e oneLineError) Unwrap() error { return e.error }

func inOneLine(err error) error {
	if err == nil {
		return nil
	}
	return oneLineError{err}
}

// clusterLine matches a line of pg_lsclusters: version, name, port, status, owner, data directory and log file.
var clusterLine = pattern.Of(`(?m)^(\S+) +(\S+) +([0-9]+) +(\S+) +\S+ +(.*?) +\S+ *$`)

// postgresServers returns the running clusters, and the stopped ones whose programs are installed.
func postgresServers(ctx context.Context, w *port.World) []Server {
	var all []Server
	running := runningClusters(w)
	if len(glob(w, postgresPrograms)) > 0 && len(glob(w, postgresClusters)) > 0 {
		out, err := w.Host.Query(ctx, w.Timeout, "pg_lsclusters", "--no-header")
		if err != nil {
			return []Server{{Engine: postgresql, Err: failed(err, "list the clusters of PostgreSQL")}}
		}
		for _, line := range clusterLine().FindAllStringSubmatch(string(out.Stdout), -1) {
			s, status := Server{Engine: postgresql, DataDir: line[5]}, line[4]
			s.Port, _ = strconv.Atoi(line[3]) // only digits
			switch {
			case strings.HasPrefix(status, "online"):
				delete(running, s.Port)
			case strings.Contains(status, "binaries_missing"):
				continue
			default:
				s.Err = fmt.Errorf("the cluster %s/%s of PostgreSQL is not running", line[1], line[2])
			}
			all = append(all, s)
		}
	}
	for number := range running {
		if !slices.ContainsFunc(all, func(s Server) bool { return s.Port == number }) {
			all = append(all, Server{Engine: postgresql, Port: number})
		}
	}
	for i, s := range all {
		if s.Err == nil {
			c, err := postgresEngine{}.find(ctx, w, s.Port, 0)
			all[i].client, _ = c.(backupClient) // nil after an error
			all[i].Err = err
		}
	}
	slices.SortStableFunc(all, func(a, b Server) int { return cmp.Compare(a.Port, b.Port) })
	return all
}

// mariaServers returns a server for each socket, or the installed server if there is none.
func mariaServers(ctx context.Context, w *port.World) []Server {
	if len(glob(w, mariaProgram)) == 0 {
		return nil
	}
	login, err := readMariaLogin(ctx, w)
	sockets := glob(w, mariaSockets)
	if len(sockets) <= 1 {
		return []Server{{Engine: mariadb, Port: defaultPorts[mariadb], DataDir: usualMariaData(w), Err: err, client: &mariaClient{w: w, login: login}}}
	}
	var all []Server
	for _, socket := range sockets {
		all = append(all, Server{Engine: mariadb, Err: err, client: &mariaClient{w: w, path: socket, login: login}})
	}
	return all
}

// usualMariaData returns the data directory of Debian's package, for a server that does not answer. Installations since
// 11.8.6-5 have /var/lib/mariadb.
func usualMariaData(w *port.World) string {
	if dirs := glob(w, "/var/lib/mariadb"); len(dirs) > 0 {
		return dirs[0]
	}
	return "/var/lib/mysql"
}
