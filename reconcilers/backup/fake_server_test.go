package backup

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"slices"

	"golem/reconcilers/kinds/database"
	"golem/scrolls"
)

// A fakeServer simulates PostgreSQL. A database is a text, with one table unless it is empty.
type fakeServer struct {
	rig   *rig
	rows  map[string]string // by database
	aside []string          // the rows that loads have replaced
	// changing are the tables that change under each dump, and missing the objects that no load brings back.
	changing []string
	missing  []database.Missing
	// unloadable is the database whose dump does not load.
	unloadable string
	dataDir    string
}

func (s *fakeServer) find(context.Context) []server {
	return []server{{serverClient: s, Engine: "postgresql", DataDir: s.dataDir, Databases: slices.Sorted(maps.Keys(s.rows))}}
}

func (s *fakeServer) Keys(name string) []scrolls.Key {
	return []scrolls.Key{scrolls.MakeKey("database", name)}
}

func (s *fakeServer) Tables(_ context.Context, name string) (int, error) {
	return min(1, len(s.rows[name])), nil
}

func (s *fakeServer) Definition(context.Context, string) (json.RawMessage, error) { return nil, nil }

func (s *fakeServer) Dump(ctx context.Context, request database.Dump, to *os.File) (database.Dumped, error) {
	return database.Dumped{Changed: slices.Clone(s.changing)}, s.rig.call(ctx, func() error {
		_, err := to.WriteString(s.rows[request.Name])
		return err
	})
}

func (s *fakeServer) DumpRoles(context.Context, *os.File) error { return nil }

func (s *fakeServer) Load(ctx context.Context, request database.Load) (database.Loaded, error) {
	return database.Loaded{Missing: s.missing}, s.rig.call(ctx, func() error {
		if request.Name == s.unloadable {
			return errors.New("syntax error")
		}
		dump, err := os.ReadFile(request.Dump)
		if err == nil {
			s.aside, s.rows[request.Name] = append(s.aside, s.rows[request.Name]), string(dump)
		}
		return err
	})
}

// Verify counts each byte of the dump as a row.
func (s *fakeServer) Verify(ctx context.Context, request database.Load, _ string) (verified database.Verified, err error) {
	err = s.rig.call(ctx, func() error {
		dump, err := os.ReadFile(request.Dump)
		verified = database.Verified{Tables: min(1, len(dump)), Rows: int64(len(dump)), Missing: s.missing}
		return err
	})
	return verified, err
}
