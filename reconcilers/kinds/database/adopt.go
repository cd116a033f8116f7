package database

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// findByID returns the server and address of the database or user to adopt. id is a key, with or without the kind, or a
// plain name. A plain name is looked up in both engines, and a user's name may end in @HOST.
func findByID(ctx context.Context, w *port.World, kind, id string) (*server, address, error) {
	if err := port.RefuseTree(w); err != nil {
		return nil, address{}, err
	}
	why := port.Refuse("no server of this host has it")
	for _, at := range addressesOf(kind, id) {
		s, err := connect(ctx, w, at, 0)
		trouble := troubleOf(err)
		switch {
		case trouble != nil && trouble.trouble == notInstalled:
		case trouble != nil:
			why = port.Refuse("%s; %s", trouble.text, trouble.hint)
		case err != nil:
			return nil, at, err
		case kind == databaseKind && s.database(at.Name) != nil, kind == userKind && s.user(at) != nil:
			return s, at, nil
		}
	}
	return nil, address{}, why
}

// addressesOf returns the addresses that an id may mean.
func addressesOf(kind, id string) []address {
	plain, isKey := strings.CutPrefix(id, kind+":")
	parts := scrolls.Key(kind + ":" + plain).Parts()
	maria := address{Engine: mariadb, Name: plain}
	if kind == userKind {
		maria.Host = defaultHost
	}
	if len(parts) > 1 && engineNames[parts[1]] != "" {
		at := address{Engine: parts[1], Name: parts[0]}
		if at.Engine == mariadb {
			at.Host = maria.Host
		}
		for _, part := range parts[2:] {
			if number, err := strconv.Atoi(part); err == nil {
				at.Port = number
			} else {
				at.Host = strings.TrimPrefix(part, "@")
			}
		}
		return []address{at}
	}
	if isKey {
		return []address{{Engine: postgresql, Name: parts[0]}}
	}
	all := []address{{Engine: postgresql, Name: plain}, maria}
	if name, host, ok := strings.CutLast(plain, "@"); ok && kind == userKind {
		all = append(all, address{Engine: mariadb, Name: name, Host: host})
	}
	return all
}

func (at address) attrs() scrolls.Attrs {
	a := scrolls.Attrs{"name": at.Name, "engine": at.Engine}
	if at.Port != 0 {
		a["port"] = json.Number(strconv.Itoa(at.Port))
	}
	if at.Host != "" && at.Host != defaultHost {
		a["host"] = at.Host
	}
	return a
}

// Adopt returns the attributes that declare an existing database.
func (databases) Adopt(ctx context.Context, w *port.World, id string) (scrolls.Attrs, error) {
	s, at, err := findByID(ctx, w, databaseKind, id)
	if err != nil {
		return nil, err
	}
	db, a := s.database(at.Name), at.attrs()
	a["encoding"], a["collation"] = db.Encoding, db.Collation
	if at.Engine != postgresql {
		return a, nil
	}
	if db.ICU { // it ignores its collation
		delete(a, "collation")
	}
	inside, err := s.contentsOf(ctx, at.Name)
	if err != nil {
		return nil, err
	}
	if extensions := lists.Without(inside.Extensions, []string{"plpgsql"}); len(extensions) > 0 {
		a["extensions"] = port.AnyList(extensions)
	}
	a["owner"] = db.Owner
	return a, nil
}

// Adopt returns the attributes that declare an existing user. It omits the password, which the user then keeps, and
// privileges that do not add up to "read", "write" or "all".
func (users) Adopt(ctx context.Context, w *port.World, id string) (scrolls.Attrs, error) {
	s, at, err := findByID(ctx, w, userKind, id)
	if err != nil {
		return nil, err
	}
	u, a, grants := s.user(at), at.attrs(), map[string]any{}
	if !u.Login {
		return nil, port.Refuse("it cannot log in, and a declared user can")
	}
	for _, db := range s.Databases {
		held := engines[at.Engine].held(u, db.Name)
		for _, level := range levels {
			needed := engines[at.Engine].needed(s.catalog, u, db.Name, level, held)
			// In a MariaDB grant on my_shop.*, "_" is a wildcard. Count that grant for the database my_shop, as its author meant.
			hasGrant := len(held) > 0 || (at.Engine == mariadb && u.Privileges[db.Name] != nil)
			if hasGrant && len(lists.Without(needed, held)) == 0 {
				grants[db.Name] = level
			}
		}
	}
	if len(grants) > 0 {
		a["grants"] = grants
	}
	return a, nil
}
