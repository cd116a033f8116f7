package backup

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strings"

	"golem/reconcilers/kinds/database"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
)

// A serverClient dumps and loads the databases of one server. database.Server documents the methods.
type serverClient interface {
	Keys(name string) []scrolls.Key
	Tables(ctx context.Context, name string) (int, error)
	Definition(ctx context.Context, name string) (json.RawMessage, error)
	Dump(ctx context.Context, request database.Dump, to *os.File) (database.Dumped, error)
	DumpRoles(ctx context.Context, to *os.File) error
	Load(ctx context.Context, request database.Load) (database.Loaded, error)
	Verify(ctx context.Context, request database.Load, dir string) (database.Verified, error)
}

// A server is a database server of the host. Its fields are those of database.Server.
type server struct {
	serverClient
	Engine    string
	Port      int
	DataDir   string
	Databases []string
	Err       error
}

// A serverFinder lists the host's database servers.
type serverFinder func(context.Context) []server

func hostServers(w *port.World) serverFinder {
	return func(ctx context.Context) (all []server) {
		for _, s := range database.Servers(ctx, w) {
			all = append(all, server{s, s.Engine, s.Port, s.DataDir, s.Databases, s.Err})
		}
		return all
	}
}

// A hostDatabase is one database of a server on this host.
type hostDatabase struct {
	server server
	name   string
}

// addDatabase makes a database an item, unless a file of its name dumps and loads in a format of its own.
// The released modules postgresql and mariadb use golem's formats.
func (all items) addDatabase(db hostDatabase) {
	name := database.ItemName(db.server.Engine, db.server.Port, db.name)
	if all[name] == nil {
		all[name] = &item{name: name}
	}
	if all[name].database != nil && db.server.Err != nil {
		return // a stopped cluster has the port of a running one
	}
	load := all[name].command("load")
	if !all[name].has("dump") || strings.HasPrefix(load, "/usr/local/sbin/golem-"+db.server.Engine+"-restore ") {
		all[name].database = &db
	}
}

func (db hostDatabase) keys() []scrolls.Key { return db.server.Keys(db.name) }

// addDatabases adds an item for each database of the host, except for ignored ones that no scroll declares.
func (d *draft) addDatabases(ignore, accepted []string) {
	for _, s := range d.servers {
		for _, name := range d.databasesOf(s, accepted) {
			if !slices.Contains(ignore, "database:"+name) || d.declared.glyphOf(s.Keys(name)...) != nil {
				d.items.addDatabase(hostDatabase{s, name})
			}
		}
	}
	for name, last := range d.baselines {
		if d.items[name] == nil && d.declared.glyphOf(last.Keys...) != nil {
			d.items[name] = &item{name: name} // a declared database is gone; compareWithBaselines reports that
		}
	}
}

// databasesOf lists a server's databases. Of a server that does not answer, it lists the declared ones and those of the last
// backup, whose dumps then fail. If there are none, the server is not in use, and the search names its directory.
func (d *draft) databasesOf(s server, accepted []string) (names []string) {
	if s.Err == nil {
		return s.Databases
	}
	keys := slices.Collect(maps.Keys(d.declared.glyphs))
	for name, last := range d.baselines {
		if !slices.Contains(accepted, name) {
			keys = append(keys, last.Keys...)
		}
	}
	for _, key := range keys {
		if key.Kind() == "database" && slices.Contains(s.Keys(key.Parts()[0]), key) {
			names = append(names, key.Parts()[0])
		}
	}
	return names
}

// warnOfSilentServers names each server that does not answer, and whose databases no failed dump will name.
func (d *draft) warnOfSilentServers(ignore []string, out *output) {
	for _, s := range d.servers {
		isIgnored := changeset.Within(s.DataDir, slices.Concat(ignore, d.items.values("ignore"), d.items.values("path"))...)
		if s.Err != nil && !isIgnored && len(d.databasesOf(s, nil)) == 0 {
			out.warnf("No database of %s is dumped: %s.", s.Engine, causeOf(s.Err))
		}
	}
}

// addDatabaseOf adds the database that a job restores, if this host has its server.
func (all items) addDatabaseOf(ctx context.Context, j *job, findServers serverFinder) {
	if !strings.HasPrefix(j.name, "postgresql") && !strings.HasPrefix(j.name, "mariadb") {
		return
	}
	for _, s := range findServers(ctx) {
		names := s.Databases
		if j.Database != nil {
			names = []string{j.Database.Name} // the load creates a missing database
		}
		for _, name := range names {
			all.addDatabase(hostDatabase{s, name})
		}
	}
}
