package database

import (
	"context"
	"fmt"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// A Listed is a database or user that List found. Built-in ones are never listed.
type Listed struct {
	Kind, Name string
	Key        scrolls.Key // an ID for Adopt
	// Hash is a user's password hash, or "" if a scroll cannot declare that type of hash. HasPassword is true for any type.
	Hash        string
	HasPassword bool
	// Grants counts a user's grants and roles. HasOtherRights is true if it also has rights on the server or on single objects.
	Grants         int
	HasOtherRights bool
}

// List returns the databases and users of the host's PostgreSQL or MariaDB server; there must be only one such server.
// Each item follows the items that it refers to, as a scroll requires.
func List(ctx context.Context, w *port.World, engine string) ([]Listed, error) {
	s, err := connect(ctx, w, address{Engine: engine}, 0)
	if trouble := troubleOf(err); trouble != nil && trouble.trouble == notInstalled {
		return nil, nil
	}
	if err == nil && s.Replica {
		err = s.refusesChanges(engine)
	}
	if err != nil {
		return nil, fmt.Errorf("list the databases of %s: %w", engineNames[engine], err)
	}
	builtIn := builtInDatabases[engine]
	if engine == mariadb {
		builtIn = append([]string{"root", "mariadb.sys", "debian-sys-maint", "PUBLIC", ""}, builtIn...)
	}
	listed := func(kind, name, host string) Listed {
		return Listed{Kind: kind, Name: name, Key: scrolls.MakeKey(kind, address{Engine: engine, Name: name, Host: host}.identity()...)}
	}
	var dbs, logins []Listed
	for _, db := range s.Databases {
		if !slices.Contains(builtIn, db.Name) {
			dbs = append(dbs, listed(databaseKind, db.Name, ""))
		}
	}
	for _, u := range s.Users {
		if !u.Login || slices.Contains(builtIn, u.Name) {
			continue
		}
		one := listed(userKind, u.Name, u.Host)
		one.Grants, one.HasOtherRights = len(u.Privileges)+len(u.roles), len(u.accesses) > 0
		if engine == postgresql {
			one.HasOtherRights = slices.ContainsFunc(u.Holds, func(h hold) bool { return h.How == holdsGrants || h.How == holdsSettings })
		}
		for _, m := range u.Methods {
			one.HasPassword = one.HasPassword || m.hasHash()
			if engine == postgresql || nativeForm().MatchString(m.Hash) {
				one.Hash = m.Hash
			}
		}
		logins = append(logins, one)
	}
	if engine == postgresql { // PostgreSQL's databases refer to their owners; MariaDB's users refer to their databases
		return append(logins, dbs...), nil
	}
	return append(dbs, logins...), nil
}
