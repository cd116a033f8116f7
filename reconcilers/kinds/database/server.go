package database

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// A client reads and changes one server. Each change is one call of the server's own client program.
type client interface {
	// socket returns a string that identifies the server on this host.
	socket() string
	catalog(ctx context.Context) (*catalog, error)
	contents(ctx context.Context, database string) (*contents, error)
	// hasCollation reports whether a new database can have a collation. encoding may be "".
	hasCollation(ctx context.Context, encoding, collation string) (bool, error)
	// requirements returns the extensions that each available extension requires.
	requirements(ctx context.Context) (map[string][]string, error)

	createDatabase(ctx context.Context, db Database) error
	// setOwner changes the owner, and grants the previous owner its rights in to.Rights.
	setOwner(ctx context.Context, now *databaseEntry, to Database) error
	setExtension(ctx context.Context, database, name string, there bool) error
	dropper

	// putUser sets a user's password and whether it may log in. It creates the user if the current entry is nil.
	putUser(ctx context.Context, now *userEntry, to User) error
	// restoreRow restores a MariaDB user's saved row of mysql.global_priv, which includes the password's age.
	restoreRow(ctx context.Context, user address, row string) error
	dropUser(ctx context.Context, at address) error
	grant(ctx context.Context, user address, database string, privileges []string) error
	revoke(ctx context.Context, user address, database string, privileges []string) error
	setMember(ctx context.Context, user address, role string, isMember bool) error
	// cover extends golem's grants on a database to all its objects, and removes golem's roles that are no longer used.
	cover(ctx context.Context, database string) error
}

// An engine holds the rules that differ between PostgreSQL and MariaDB. Only find() and beyond() query the host.
type engine interface {
	// find returns a client for the server on port. If port is 0, it picks the only server, or else the server on lastPort.
	find(ctx context.Context, w *port.World, port, lastPort int) (client, error)
	// withPassword returns the user's current login methods, updated to the password. If it already matches, they are
	// unchanged.
	withPassword(c *catalog, user address, now []method, password string, salt []byte) ([]method, error)
	// withoutPassword returns the login methods of a new user that has no password.
	withoutPassword() []method
	// held returns a user's privileges on a database, in the form that client.grant takes.
	held(u *userEntry, database string) []string
	// needed returns the privileges that a user must have for a grant level like "read". others are the privileges that
	// somebody other than golem gave the user.
	needed(c *catalog, u *userEntry, database, level string, others []string) []string
	// levelOf returns the highest of "read", "write" and "all" that the given privileges fully cover, or "".
	levelOf(held []string) string
	// given returns the privileges that golem granted to a user, by database. recorded holds the journal's list.
	given(c *catalog, u *userEntry, recorded map[string][]string) map[string][]string
	// beyond returns the rights in a database that will exceed the user's declared grant after the planned change.
	beyond(ctx context.Context, w *port.World, s *server, now, to User, database string) ([]access, error)
	// sameSetting reports whether a declared encoding or collation equals the server's, ignoring differences in spelling.
	sameSetting(declared, is string) bool
}

var engines = map[string]engine{postgresql: postgresEngine{}, mariadb: mariaEngine{}}

// A catalog holds a server's settings, databases and users, as read by one query.
type catalog struct {
	Port       int              `json:"port"`
	Version    int              `json:"version"`  // major × 10000 + minor × 100
	DataDir    string           `json:"data_dir"` // identifies the server, independent of its port
	Replica    bool             `json:"replica"`
	Admin      string           `json:"admin"`       // the user that golem connects as
	MD5        bool             `json:"md5"`         // PostgreSQL hashes new passwords with MD5
	Locale     string           `json:"locale"`      // of a new PostgreSQL database
	Limited    bool             `json:"limited"`     // MariaDB's Admin cannot create users
	Validates  bool             `json:"validates"`   // MariaDB checks new passwords, and refuses hashes
	FoldsNames bool             `json:"folds_names"` // MariaDB stores the names of databases in lower case
	HasTLS     bool             `json:"has_tls"`     // MariaDB offers TLS
	Encodings  []string         `json:"encodings"`
	Available  []string         `json:"available"` // extensions
	Databases  []*databaseEntry `json:"databases"`
	Users      []*userEntry     `json:"users"`
}

// A databaseEntry is a database in the catalog.
type databaseEntry struct {
	Name      string   `json:"name"`
	Owner     string   `json:"owner"`
	Encoding  string   `json:"encoding"`
	Collation string   `json:"collation"`
	ICU       bool     `json:"icu"` // PostgreSQL sorts by ICU's rules, and not by Collation
	Comment   string   `json:"comment"`
	Limit     int      `json:"limit"`
	Rights    []right  `json:"rights"`
	Clients   []string `json:"clients"` // the user of each open connection
}

// A right is one privilege that a role other than the owner has on a PostgreSQL database.
type right struct {
	Role      string `json:"role"` // "" for everybody
	Privilege string `json:"privilege"`
	Grantable bool   `json:"grantable,omitempty"`
}

// A userEntry is a user in the catalog.
type userEntry struct {
	Name string `json:"name"`
	Host string `json:"host"`
	credentials
	Login     bool   `json:"login"`
	Comment   string `json:"comment"`
	Expired   bool   `json:"expired"` // the password has expired
	NoInherit bool   `json:"no_inherit"`
	Super     bool   `json:"super"`
	// Privileges is keyed by the roles that the user belongs to (PostgreSQL), or by database name pattern (MariaDB).
	Privileges map[string][]string `json:"privileges"`
	Holds      []hold              `json:"holds"`

	// The remaining fields are set only for MariaDB.
	accesses []access // on the whole server, and on single objects
	roles    []string
	tls      string              // the account's ssl_type; "" if it needs no TLS
	kept     map[string][]string // golem's grants that a disabled user keeps
}

// credentials describe how a user logs in.
type credentials struct {
	Methods []method `json:"methods,omitempty"`
	// Row is the user's row in MariaDB, which also has the password's age.
	Row string `json:"row,omitempty"`
}

// A method is one way to log in, such as a password hash or a socket. Only MariaDB names an authentication plugin.
type method struct {
	Plugin string `json:"plugin,omitempty"`
	Hash   string `json:"hash,omitempty"`
}

func (m method) hasHash() bool { return m.Hash != "" }

// A hold is a reason not to drop a user, for example that it owns tables.
type hold struct {
	How      string `json:"how"`
	Database string `json:"database"`
	// Runs names the type of the user's objects, like "views", if they execute with the user's rights; otherwise "".
	Runs   string `json:"runs"`
	Member string `json:"member"` // set only for holdsMember
}

// The values of hold.How.
const (
	holdsDatabase = "database" // the user owns the database
	holdsObjects  = "objects"  // the user owns objects in the database
	holdsGrants   = "grants"   // somebody else granted the user rights
	holdsDefaults = "defaults" // the user has default privileges for new objects, possibly set by golem
	holdsSettings = "settings" // somebody else changed the user's settings
	holdsMember   = "member"   // another PostgreSQL role is a member of the user
)

// contents summarizes the objects and privileges inside a database, as read by one query.
type contents struct {
	Tables     int                 `json:"tables"`
	Others     int                 `json:"others"` // schemas, functions, types and so on
	Owners     []string            `json:"owners"` // of PostgreSQL's tables
	Extensions []string            `json:"extensions"`
	InUse      []string            `json:"in_use"`   // extensions that the user's objects depend on, or that keep data
	Requires   map[string][]string `json:"requires"` // the extensions that each extension depends on
	Gaps       []string            `json:"gaps"`     // the grant levels, like "read", that do not cover all objects
	Defaults   []string            `json:"defaults"` // users with default privileges that golem did not set
	Accesses   []access            `json:"accesses"` // the privileges of PostgreSQL roles, except superusers and the owner
	Definers   map[string][]string `json:"definers"` // by PostgreSQL role, the object types that run with its rights
}

// unused returns the extensions in names that no object and no remaining extension depends on.
func (c *contents) unused(names []string) []string {
	names = lists.Without(names, c.InUse)
	for count := -1; count != len(names); {
		count = len(names)
		for _, stays := range lists.Without(c.Extensions, names) {
			names = lists.Without(names, c.Requires[stays])
		}
	}
	return names
}

func (c *catalog) database(name string) *databaseEntry {
	if i := slices.IndexFunc(c.Databases, func(db *databaseEntry) bool { return db.Name == name }); i >= 0 {
		return c.Databases[i]
	}
	return nil
}

func (c *catalog) user(at address) *userEntry {
	if i := slices.IndexFunc(c.Users, func(u *userEntry) bool { return u.Name == at.Name && u.Host == at.Host }); i >= 0 {
		return c.Users[i]
	}
	return nil
}

// A server is a client with the cached catalog and database contents.
type server struct {
	client
	*catalog

	mu     sync.Mutex
	inside map[string]*contents
}

// contentsOf returns the contents of a database, and caches them.
func (s *server) contentsOf(ctx context.Context, database string) (*contents, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known := s.inside[database]; known != nil {
		return known, nil
	}
	found, err := s.contents(ctx, database)
	if err != nil {
		return nil, fmt.Errorf("read the database %s: %w", database, err)
	}
	s.inside[database] = found
	return found, nil
}

// servers caches each server's catalog or connection error until golem changes the host.
type servers struct {
	mu       sync.Mutex
	byPort   map[string]answer
	bySocket map[string]answer
}

type answer struct {
	server *server
	err    error
}

const serversCache = "database servers"

// connect returns the server of an address. Each server is asked once, however many glyphs it has.
func connect(ctx context.Context, w *port.World, at address, lastPort int) (*server, error) {
	all := port.Remember(w, serversCache, func() *servers { return &servers{byPort: map[string]answer{}, bySocket: map[string]answer{}} })
	all.mu.Lock()
	defer all.mu.Unlock()
	asked := fmt.Sprint(at.Engine, at.Port, lastPort)
	a, known := all.byPort[asked]
	if known {
		return a.server, a.err
	}
	a = all.ask(ctx, w, at, lastPort)
	if why := troubleOf(a.err); why != nil && why.trouble == down {
		if hasWaited, err := awaitQueuedStart(ctx, w, at.Engine); err != nil {
			return nil, err
		} else if hasWaited {
			clear(all.bySocket)
			a = all.ask(ctx, w, at, lastPort)
		}
	}
	all.byPort[asked] = a
	return a.server, a.err
}

// ask finds a server, and reads its catalog unless that is cached.
func (all *servers) ask(ctx context.Context, w *port.World, at address, lastPort int) answer {
	c, err := engines[at.Engine].find(ctx, w, at.Port, lastPort)
	if err != nil {
		return answer{err: err}
	}
	a, known := all.bySocket[c.socket()]
	if !known {
		read, err := c.catalog(ctx)
		a.err = err
		if err == nil {
			a.server = &server{client: c, catalog: read, inside: map[string]*contents{}}
		}
		all.bySocket[c.socket()] = a
	}
	return a
}

// awaitQueuedStart waits while systemd is about to start an engine's servers, as during a boot.
func awaitQueuedStart(ctx context.Context, w *port.World, engine string) (hasWaited bool, _ error) {
	if !w.Host.Systemd() {
		return false, nil
	}
	u, err := systemd.Find(ctx, w, engine+".service")
	if err != nil {
		return false, err
	}
	waited, err := systemd.AwaitQueuedStarts(ctx, w, w.Timeout, append([]string{u.Name}, u.Parts...)...)
	if waited > 0 {
		clear(w.Seen) // the server has made its socket
	}
	return waited > 0, err
}

// reconnect clears the cache and calls connect.
func reconnect(ctx context.Context, w *port.World, at address) (*server, error) {
	w.Cache.Forget(serversCache)
	return connect(ctx, w, at, 0)
}

// A trouble classifies the cause of a serverError.
type trouble int

const (
	notInstalled trouble = iota
	down
	denied
	ambiguous
	replica
	busy
)

// A serverError means that a server is unavailable. Only the parts of the scroll that need that server fail.
type serverError struct {
	trouble    trouble
	text, hint string
}

func (e *serverError) Error() string { return e.text }

func (e *serverError) isNotRunning() bool { return e.trouble == notInstalled || e.trouble == down }

// Hint returns advice for the user.
func (e *serverError) Hint() string { return e.hint }

// Retryable reports whether the error may be temporary.
func (e *serverError) Retryable() bool { return e.trouble == down || e.trouble == busy }

// troubleOf returns the serverError in err; nil if there is none.
func troubleOf(err error) *serverError {
	e, _ := errors.AsType[*serverError](err)
	return e
}

// refusesChanges returns an error if the server is a replica or read-only.
func (s *server) refusesChanges(engine string) *serverError {
	if !s.Replica {
		return nil
	}
	return &serverError{
		replica, fmt.Sprintf("%s on port %d is a replica or read-only", engineNames[engine], s.Port),
		"declare databases and their users on the primary server",
	}
}

// stderrOf returns the standard error of the failed program in err, or "".
func stderrOf(err error) string {
	if ran, ok := errors.AsType[*host.CommandError](err); ok {
		return ran.Message
	}
	return ""
}

// A statementError is the server's error message for a statement. It never quotes the statement, which may hold a hash.
type statementError struct {
	text   string
	passes bool
}

func (e *statementError) Error() string { return e.text }

// Retryable reports whether the statement failed only because of a lock or another client's connection.
func (e *statementError) Retryable() bool { return e.passes }
