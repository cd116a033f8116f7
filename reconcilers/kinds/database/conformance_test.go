package database

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// A memoryServer is a server without SQL, with PostgreSQL's rules for hashes and grants. Each change can fail before it
// happens and after, as a call of a client program can.
type memoryServer struct {
	postgresEngine
	h      *host.Host
	Tables catalog
	Inside map[string]*contents
}

func clone[T any](value *T) (*T, error) {
	var copied T
	return &copied, json.Unmarshal(host.Encode(value), &copied)
}

func (m *memoryServer) change(do func()) error {
	if err := m.h.MayChange("exec", "client"); err != nil {
		return err
	}
	do()
	return m.h.MayChange("ran", "client")
}

func (m *memoryServer) find(context.Context, *port.World, int, int) (client, error) { return m, nil }

func (*memoryServer) socket() string { return "memory" }

func (m *memoryServer) catalog(context.Context) (*catalog, error) { return clone(&m.Tables) }

func (m *memoryServer) cover(context.Context, string) error             { return m.change(func() {}) }
func (*memoryServer) restoreRow(context.Context, address, string) error { return nil }

func (*memoryServer) hasCollation(context.Context, string, string) (bool, error) { return true, nil }

func (*memoryServer) requirements(context.Context) (map[string][]string, error) {
	return map[string][]string{}, nil
}

func (m *memoryServer) contents(_ context.Context, name string) (*contents, error) {
	if m.Inside[name] == nil {
		return nil, errors.New("no such database")
	}
	return clone(m.Inside[name])
}

func (m *memoryServer) createDatabase(_ context.Context, db Database) error {
	return m.change(func() {
		m.Tables.Databases = append(m.Tables.Databases, &databaseEntry{Name: db.At.Name, Owner: db.Owner, Comment: createdMark, Limit: -1})
		m.Inside[db.At.Name] = &contents{}
	})
}

func (m *memoryServer) setOwner(_ context.Context, now *databaseEntry, to Database) error {
	return m.change(func() { m.Tables.database(now.Name).Owner = to.Owner })
}

func (m *memoryServer) setExtension(_ context.Context, database, name string, there bool) error {
	return m.change(func() {
		inside := m.Inside[database]
		if inside.Extensions = lists.Union(lists.Without(inside.Extensions, []string{name})); there {
			inside.Extensions = lists.Union(inside.Extensions, []string{name})
		}
	})
}

func (m *memoryServer) limitConnections(_ context.Context, name string, limit int) error {
	return m.change(func() { m.Tables.database(name).Limit = limit })
}

type memoryDump struct {
	Entry  databaseEntry
	Inside *contents
}

func (m *memoryServer) dump(_ context.Context, db databaseEntry, to io.Writer) error {
	return json.NewEncoder(to).Encode(memoryDump{db, m.Inside[db.Name]})
}

func (m *memoryServer) restore(_ context.Context, from io.Reader, _ int64) error {
	var dump memoryDump
	if err := json.NewDecoder(from).Decode(&dump); err != nil {
		return err
	}
	loaded := dump.Entry
	err := m.change(func() {
		loaded.Limit = 0
		m.Tables.Databases, m.Inside[loaded.Name] = append(m.Tables.Databases, &loaded), &contents{}
	})
	if err != nil {
		return err
	}
	return m.change(func() { loaded.Limit, m.Inside[loaded.Name] = dump.Entry.Limit, dump.Inside })
}

func (*memoryServer) examine(_ context.Context, name string) (*examination, error) {
	return &examination{Aside: asidePrefix + name}, nil
}

func (m *memoryServer) checksums(_ context.Context, name string) (checksums, error) {
	return checksums{"contents": string(host.Encode(m.Inside[name]))}, nil
}

func (*memoryServer) prove(_ context.Context, _, _ string, from io.Reader) (checksums, error) {
	var dump memoryDump
	err := json.NewDecoder(from).Decode(&dump)
	return checksums{"contents": string(host.Encode(dump.Inside))}, err
}

func (m *memoryServer) rename(_ context.Context, from, to string) error {
	return m.change(func() {
		m.Tables.database(from).Name, m.Inside[to] = to, m.Inside[from]
		delete(m.Inside, from)
	})
}

func (m *memoryServer) dropDatabase(_ context.Context, name string, _ checksums) error {
	return m.change(func() {
		m.Tables.Databases = slices.DeleteFunc(m.Tables.Databases, func(db *databaseEntry) bool { return db.Name == name })
		delete(m.Inside, name)
	})
}

func (m *memoryServer) putUser(_ context.Context, now *userEntry, to User) error {
	return m.change(func() {
		if now == nil {
			m.Tables.Users = append(m.Tables.Users, &userEntry{Name: to.At.Name, Privileges: map[string][]string{}})
		}
		u := m.Tables.user(to.At)
		u.Methods, u.Login, u.Comment = to.Methods, to.Login, map[bool]string{true: closedMark}[to.Closed]
	})
}

func (m *memoryServer) dropUser(_ context.Context, at address) error {
	return m.change(func() {
		m.Tables.Users = slices.DeleteFunc(m.Tables.Users, func(u *userEntry) bool { return u.Name == at.Name })
	})
}

func (m *memoryServer) grant(_ context.Context, user address, database string, granted []string) error {
	return m.change(func() { m.Tables.user(user).Privileges[groupOf(database, granted[0])] = []string{"member"} })
}

func (m *memoryServer) revoke(_ context.Context, user address, database string, revoked []string) error {
	return m.change(func() { delete(m.Tables.user(user).Privileges, groupOf(database, revoked[0])) })
}

func (m *memoryServer) setMember(_ context.Context, user address, role string, isMember bool) error {
	return m.change(func() {
		roles := m.Tables.user(user).Privileges
		if delete(roles, role); isMember {
			roles[role] = []string{plainMember}
		}
	})
}

// drawServer gives the bench a server with a database and a user from before.
func drawServer(b *laws.Bench) *memoryServer {
	m := &memoryServer{h: b.World.Host, Inside: map[string]*contents{
		"old": {Tables: rapid.IntRange(0, 1).Draw(b.T, "tables"), Extensions: rapid.SampledFrom([][]string{nil, {"citext"}}).Draw(b.T, "extensions")},
	}}
	owner := rapid.SampledFrom([]string{"postgres", "old"}).Draw(b.T, "found owner")
	m.Tables = catalog{Port: 5432, Admin: "postgres", Available: []string{"citext", "hstore"}, Databases: []*databaseEntry{{Name: "old", Owner: owner, Limit: -1}}}
	m.Tables.Users = []*userEntry{{Name: "postgres"}, {Name: "staff"}, {Name: "pg_monitor"}, {
		Name: "old", Login: rapid.Bool().Draw(b.T, "login"),
		credentials: credentials{Methods: rapid.SampledFrom([][]method{nil, {{Hash: "md5old"}}}).Draw(b.T, "methods")},
		Privileges:  maps.Clone(rapid.SampledFrom([]map[string][]string{{}, {"golem_read_old": {"other"}}, {"staff": {"member"}}, {"staff": {"other"}}}).Draw(b.T, "roles")),
	}}
	engines[postgresql] = m
	b.T.Cleanup(func() { engines[postgresql] = postgresEngine{} })
	laws.Programs(b.World.Host, nil)
	b.World.Host.Exec = func(context.Context, host.Command) (host.Output, error) { // the suite's "lose" alone runs a program
		m.Tables.Databases, m.Tables.Users = nil, m.Tables.Users[:3]
		clear(m.Inside)
		return host.Output{}, nil
	}
	return m
}

func drawHost(b *laws.Bench) func() string {
	m := drawServer(b)
	return func() string { return string(host.Encode(m)) }
}

// changeDatabase changes the declared owner of a database, or drops a declared extension.
func changeDatabase(b *laws.Bench) string {
	m, name := engines[postgresql].(*memoryServer), port.Str(b.Glyph.Attrs, "name")
	switch attr := b.OneOf("owner", "extensions"); {
	case b.Glyph.Attrs[attr] == nil:
		b.Skip("the glyph does not declare its " + attr)
	case attr == "owner":
		m.Tables.database(name).Owner = "staff"
	default:
		b.Must(m.setExtension(b.Context(), name, b.OneOf("citext", "hstore"), false))
	}
	return ""
}

// changeUser changes the declared password of a user, or revokes its declared grant or roles.
func changeUser(b *laws.Bench) string {
	user := engines[postgresql].(*memoryServer).Tables.user(address{Name: port.Str(b.Glyph.Attrs, "name")})
	switch attr := b.OneOf("password", "grants", "member_of"); {
	case b.Glyph.Attrs[attr] == nil:
		b.Skip("the glyph does not declare its " + attr)
	case strings.Contains(fmt.Sprint(user.Privileges), "other"):
		b.Skip("golem cannot repeat a grant of another grantor")
	case attr == "password":
		user.Methods = []method{{Hash: "md5byhand"}}
	case attr == "grants":
		maps.DeleteFunc(user.Privileges, func(role string, _ []string) bool { return strings.HasPrefix(role, "golem_") })
	default:
		delete(user.Privileges, port.Strings(b.Glyph.Attrs, "member_of")[0])
	}
	return ""
}

// some draws which of the optional arguments a glyph has.
func some(t *rapid.T, optional scrolls.Attrs) scrolls.Attrs {
	a := scrolls.Attrs{"name": rapid.SampledFrom([]string{"old", "new"}).Draw(t, "name")}
	for _, name := range slices.Sorted(maps.Keys(optional)) {
		if rapid.Bool().Draw(t, name) {
			a[name] = optional[name]
		}
	}
	return a
}

var (
	databaseSubject = laws.Subject{
		Type: DatabaseType(), InMemory: true, Host: drawHost, Lose: []string{"drop"}, Drift: changeDatabase,
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"database": func(t *rapid.T) scrolls.Attrs {
				return some(t, scrolls.Attrs{"owner": "old", "extensions": []any{"hstore", "citext"}, "purge": true})
			},
		},
	}
	userSubject = laws.Subject{
		Type: UserType(), InMemory: true, Host: drawHost, Lose: []string{"drop"}, Drift: changeUser,
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"database_user": func(t *rapid.T) scrolls.Attrs {
				return some(t, scrolls.Attrs{
					"password": "pw", "grants": map[string]any{"old": rapid.SampledFrom(levels).Draw(t, "level")},
					"member_of": rapid.SampledFrom([][]any{{"staff"}, {"pg_monitor"}, {"staff", "pg_monitor"}}).Draw(t, "member_of"),
				})
			},
		},
	}
)

func TestConformance(t *testing.T) {
	laws.Run(t, databaseSubject)
	laws.Run(t, userSubject)
}

// failAt lets the n-th change of the host and all later ones fail while do runs. It reports whether there were so many.
func failAt(b *laws.Bench, n int, do func() error) bool {
	b.World.Host.Fault = func(string, string) error {
		if n--; n <= 0 {
			return errors.New("the host died here")
		}
		return nil
	}
	defer func() { b.World.Host.Fault = nil }()
	return do() != nil
}

func TestAPurgeIsUndoneAfterAFailureAtAnyPointOfPurgeOrUndo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var m *memoryServer
		subject := databaseSubject
		subject.Host = func(b *laws.Bench) func() string {
			m = drawServer(b)
			return func() string { return string(host.Encode(m)) }
		}
		b := laws.New(t, subject, &DatabaseKind)
		defer b.Close()
		b.Declare(scrolls.Attrs{"name": "new", "purge": true})
		made := b.Turn(nil, false)
		b.Enact(made)
		m.Inside["new"].Tables = rapid.IntRange(0, 2).Draw(t, "written")
		was, purge := b.Print(), b.Turn(made.Step.After, true)
		failAt(b, rapid.IntRange(1, 8).Draw(t, "purge fails at"), func() error {
			_, err := DatabaseReconciler.Enact(t.Context(), b.World, b.Store, []*port.Turn{purge})
			if err != nil || !rapid.Bool().Draw(t, "the last wave has run") {
				return err
			}
			swept, err := AsideReconciler.Sweep(t.Context(), b.World)
			if err == nil {
				_, err = AsideReconciler.Enact(t.Context(), b.World, b.Store, swept)
			}
			return err
		})
		failAt(b, rapid.IntRange(1, 5).Draw(t, "undo fails at"), func() error { return DatabaseReconciler.Undo(t.Context(), b.World, b.Store, purge.Step) })
		b.Undo(purge.Step)
		b.Same("the database is not as it was", was)
	})
}

func TestAnApplyDropsNoMoreDataThanItsPlanShowed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var m *memoryServer
		subject := databaseSubject
		subject.Host = func(b *laws.Bench) func() string { m = drawServer(b); return nil }
		b := laws.New(t, subject, &DatabaseKind)
		defer b.Close()
		purge, atPlan := rapid.Bool().Draw(t, "purge"), 0
		b.Declare(scrolls.Attrs{"name": "new", "purge": purge})
		made := b.Turn(nil, false)
		b.Enact(made)
		if !purge {
			atPlan = rapid.IntRange(0, 1).Draw(t, "tables at the plan")
		}
		m.Inside["new"].Tables = atPlan
		planned := b.Turn(made.Step.After, true)
		m.Inside["new"].Tables = 1 - atPlan
		request := planned.Request
		request.Planned, b.World.Applying = planned, true
		b.World.Forget()
		turn, err := DatabaseReconciler.Turn(t.Context(), b.World, request)
		b.Must(err)
		b.Must(DatabaseReconciler.Prepare(context.Background(), b.World, turn))
		if b.Enact(turn); m.Inside["new"] == nil {
			t.Fatalf("it was dropped: %+v", turn.Changes)
		}
	})
}
