package database

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"golem/internal/pattern"
	"golem/reconcilers/system/room"
)

// Verified is the outcome of a dump's load into a temporary server.
type Verified struct {
	Tables int
	Rows   int64
	// Missing has the objects that did not load, and the tables whose rows differ from the dump's.
	Missing []Missing
}

// An untriedError means that no temporary server ran, so nothing is known about the dump.
type untriedError struct{ error }

func (e untriedError) Unwrap() error { return e.error }

// IsUntried reports whether Verify failed before it tried the dump.
func IsUntried(err error) bool { return errors.As(err, new(untriedError)) }

// temporaryMemory returns the memory, in bytes, that a temporary server needs with its clients.
func temporaryMemory(engine string) int64 {
	return map[string]int64{postgresql: 150_000_000, mariadb: 250_000_000}[engine]
}

// failedAllocation matches the messages of both servers for memory that the system did not give.
var failedAllocation = pattern.Of(`(?i)out of memory|cannot allocate memory`)

// Verify loads a dump into a temporary server, as Load would into this one, and compares the rows of each table. The
// temporary server has no network, and runs under an account that owns nothing. Its files go to dir, which the
// caller deletes. Verify also works if this server is down. If room or memory runs out, the error is a *room.Error.
func (s Server) Verify(ctx context.Context, request Load, dir string) (verified Verified, err error) {
	isTried := false
	kills := room.CountOOMKills()
	err = room.WatchMemory(ctx, temporaryMemory(s.Engine), func(ctx context.Context) error {
		return room.Watch(ctx, dir, func(ctx context.Context) error {
			return s.withTemporary(ctx, &request, dir, func(temporary Server) (err error) {
				isTried = true
				verified, err = temporary.loadAndCount(ctx, request)
				return err
			})
		})
	})
	hasFailed := err != nil || len(verified.Missing) > 0
	lackedMemory := room.CountOOMKills() > kills || failedAllocation().MatchString(fmt.Sprint(err, verified.Missing))
	switch {
	case !hasFailed || room.IsLacking(err) || ctx.Err() != nil:
	case lackedMemory:
		err = &room.Error{}
	case !isTried:
		err = untriedError{err}
	case troubleOf(err) != nil: // a serverError's text would describe the live server
		err = errTemporaryStopped
	}
	return verified, inOneLine(err)
}

// withTemporary runs a temporary server like s until use returns. If the request has no roles, it gets those of s.
func (s Server) withTemporary(ctx context.Context, request *Load, dir string, use func(Server) error) error {
	box, err := newSandbox(s.w.Host, filepath.Join(dir, "server"), s.w.Timeout)
	if err != nil {
		return err
	}
	var live backupClient
	if s.Err == nil {
		live = s.client
	}
	if live != nil && request.Roles == "" {
		request.Roles = filepath.Join(dir, "live-roles.sql")
		if err := writeWhole(request.Roles, func(f *os.File) error { return s.DumpRoles(ctx, f) }); err != nil {
			return err
		}
	}
	useClient := func(c backupClient) error { return use(Server{Engine: s.Engine, DataDir: box.dir, w: s.w, client: c}) }
	if s.Engine == mariadb {
		c, _ := live.(*mariaClient)
		return serveMaria(ctx, s.w, c, box, *request, useClient)
	}
	c, _ := live.(*postgresClient)
	return servePostgres(ctx, s.w, c, box, *request, useClient)
}

func (s Server) loadAndCount(ctx context.Context, request Load) (verified Verified, err error) {
	request.Replace = true // so the server's administrator keeps its login
	staged, err := s.Stage(ctx, request)
	if err != nil {
		return verified, err
	}
	loaded, err := staged.Swap(ctx)
	if err != nil {
		return verified, err
	}
	if verified.Tables, err = s.Tables(ctx, request.Name); err != nil {
		return verified, err
	}
	dumped, err := s.client.countDumpedRows(ctx, request.Dump)
	if err != nil {
		return verified, failed(err, "count the rows of the dump")
	}
	present, err := s.client.countRows(ctx, request.Name)
	if err != nil {
		return verified, failed(err, "count the loaded rows")
	}
	verified.Missing = loaded.Missing
	for _, table := range slices.Sorted(maps.Keys(dumped)) {
		verified.Rows += present[table]
		if present[table] != dumped[table] {
			cause := fmt.Sprintf("it has %d, and the dump has %d", present[table], dumped[table])
			verified.Missing = append(verified.Missing, Missing{"the rows of the table " + table, cause})
		}
	}
	return verified, nil
}
