package database

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// The values of the argument engine.
const (
	postgresql = "postgresql"
	mariadb    = "mariadb"
)

const defaultHost = "localhost"

var (
	engineNames  = map[string]string{postgresql: "PostgreSQL", mariadb: "MariaDB"}
	defaultPorts = map[string]int{postgresql: 5432, mariadb: 3306}
)

// An address names a database or a user on one server.
type address struct {
	Engine string `json:"engine"`
	Port   int    `json:"port,omitempty"` // 0: the host's only server of the engine
	Name   string `json:"name"`
	Host   string `json:"host,omitempty"` // where a MariaDB user connects from
}

func databaseAt(a scrolls.Attrs) address {
	return address{Engine: cmp.Or(port.Str(a, "engine"), postgresql), Port: port.Int(a, "port", 0), Name: port.Str(a, "name")}
}

func userAt(a scrolls.Attrs) address {
	at := databaseAt(a)
	if at.Engine == mariadb {
		at.Host = strings.ToLower(cmp.Or(port.Str(a, "host"), defaultHost)) // as the server stores it
	}
	return at
}

// identity returns the parts of the glyph's key. It omits defaults, so that declaring a default does not change the key.
func (at address) identity() []string {
	var more []string
	if at.Port != 0 && at.Port != defaultPorts[at.Engine] {
		more = append(more, strconv.Itoa(at.Port))
	}
	if at.Host != "" && at.Host != defaultHost {
		more = append(more, "@"+at.Host)
	}
	if at.Engine == postgresql && len(more) == 0 {
		return []string{at.Name}
	}
	return slices.Concat([]string{at.Name, at.Engine}, more)
}

// resource returns the journal's name for the address.
func (at address) resource() string {
	return strings.TrimPrefix(string(scrolls.MakeKey("", at.identity()...)), ":")
}

// sibling returns the address of a database, or of a PostgreSQL user, on the same server.
func (at address) sibling(name string) address {
	return address{Engine: at.Engine, Port: at.Port, Name: name}
}

// spellings returns the address with its port and without: a scroll may write either.
func (at address) spellings() []address { return []address{at, at.withoutPort()} }

func (at address) withoutPort() address {
	at.Port = 0
	return at
}

// declared returns the glyph of the given kind that manages an address after the run, or nil.
func declared(w *port.World, kind string, at address) *scrolls.Glyph {
	for _, one := range at.spellings() {
		if g := w.InForce(scrolls.MakeKey(kind, one.identity()...)); g != nil {
			return g
		}
	}
	return nil
}

// A place identifies the server of a database or user. Database and User embed it.
type place struct {
	// At is the address of the database or user, with the port on which its server actually answered.
	At address `json:"at"`
	// DataDir is the server's data directory, which identifies the server if its port changes. Older journals lack it.
	DataDir string `json:"data_dir,omitempty"`
	// Unknown is true if the server did not answer. Such a state occurs only in a plan.
	Unknown bool `json:"unknown,omitempty"`

	blocked *serverError // why the server cannot apply this state now
}

func (p place) placed() place { return p }
