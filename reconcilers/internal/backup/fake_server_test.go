package backup

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"slices"

	"golem/reconcilers/internal/kinds/databases"
	"golem/scrolls"
)

// A fakeServer simulates PostgreSQL. A database is a text, with one table unless it is empty.
type fakeServer struct {
	rig   *rig
	rows  map[string]string // by database
	aside []string          // the rows that loads have replaced
}

func (s *fakeServer) find(context.Context) []server {
	return []server{{serverClient: s, Engine: "postgresql", Databases: slices.Sorted(maps.Keys(s.rows))}}
}

func (s *fakeServer) Keys(name string) []scrolls.Key {
	return []scrolls.Key{scrolls.MakeKey("database", name)}
}

func (s *fakeServer) Tables(_ context.Context, name string) (int, error) {
	return min(1, len(s.rows[name])), nil
}

func (s *fakeServer) Definition(context.Context, string) (json.RawMessage, error) { return nil, nil }

func (s *fakeServer) Dump(ctx context.Context, name string, to *os.File) error {
	return s.rig.call(ctx, func() error {
		_, err := to.WriteString(s.rows[name])
		return err
	})
}

func (s *fakeServer) DumpRoles(context.Context, *os.File) error { return nil }

func (s *fakeServer) Load(ctx context.Context, request databases.Load) (aside string, err error) {
	return "", s.rig.call(ctx, func() error {
		dump, err := os.ReadFile(request.Dump)
		if err == nil {
			s.aside, s.rows[request.Name] = append(s.aside, s.rows[request.Name]), string(dump)
		}
		return err
	})
}
