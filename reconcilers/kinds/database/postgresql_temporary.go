package database

import (
	"context"
	"errors"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// postgresProofFacts selects the settings, roles and tablespaces that make a temporary server load a dump as the live
// server would.
const postgresProofFacts = `SELECT json_build_object(
  'bin', ` + postgresBinDir + `, 'admin', current_user, 'datadir', current_setting('data_directory'),
  'settings', json_build_array(
    'lc_monetary=' || current_setting('lc_monetary'),
    'max_locks_per_transaction=' || current_setting('max_locks_per_transaction'),
    'shared_preload_libraries=' || (
      SELECT coalesce(string_agg(extname, ','), '') FROM pg_extension
      WHERE extname = ANY (regexp_split_to_array(current_setting('shared_preload_libraries'), '[\s,"/]+')))),
  'setup', (SELECT string_agg(statement || E';\n', '' ORDER BY step) FROM (
    SELECT 1, concat('CREATE ROLE ', quote_ident(rolname), CASE WHEN rolsuper THEN ' SUPERUSER' END,
      CASE WHEN rolbypassrls THEN ' BYPASSRLS' END)
    FROM pg_roles WHERE rolname !~ '^pg_' AND rolname <> current_user
    UNION SELECT 2, format('GRANT %s TO %s', roleid::regrole, member::regrole) FROM pg_auth_members WHERE member >= 16384
    UNION SELECT 3, format('SET allow_in_place_tablespaces = on; CREATE TABLESPACE %I LOCATION %L', spcname, '')
    FROM pg_tablespace WHERE oid >= 16384) setup(step, statement)))`

// postgresProofSettings disable the temporary server's network and background workers, and minimize its disk writes.
var postgresProofSettings = []string{
	"listen_addresses=", "unix_socket_directories=" + sandboxRoot, "max_worker_processes=0", "max_logical_replication_workers=0",
	"autovacuum=off", "wal_level=minimal", "max_wal_senders=0", "max_wal_size=128MB", "fsync=off", "full_page_writes=off",
	"shared_buffers=32MB", "dynamic_shared_memory_type=mmap", "log_min_messages=fatal", "log_min_error_statement=panic",
}

// A temporaryPostgres describes a server for a sandbox.
type temporaryPostgres struct {
	Bin, Admin string
	Settings   []string
}

// serve creates the server and runs it until use returns.
func (t temporaryPostgres) serve(ctx context.Context, w *port.World, box *sandbox, use func(*postgresClient) error) error {
	box.env = []string{"PGUSER=" + t.Admin}
	c := &postgresClient{w: w, port: defaultPorts[postgresql], dir: sandboxRoot, as: box.as, adminDatabase: "postgres", bin: t.Bin, box: box}
	_, err := box.run(ctx, host.Command{Argv: []string{
		path.Join(t.Bin, "initdb"), "--pgdata=" + sandboxData, "--username=" + t.Admin, "--auth=trust",
		"--encoding=UTF8", "--locale=C", "--no-sync",
	}})
	if err != nil {
		return failed(err, "create a temporary server")
	}
	server := host.Command{Argv: []string{path.Join(t.Bin, "postgres"), "-D", sandboxData, "-p", strconv.Itoa(c.port)}}
	for _, setting := range slices.Concat(t.Settings, postgresProofSettings) {
		server.Argv = append(server.Argv, "-c", setting)
	}
	return box.serve(ctx, server, path.Base(c.socket()), c.psql(c.adminDatabase), func() error { return use(c) })
}

func (c *postgresClient) prove(ctx context.Context, dir, database string, dump io.Reader) (proved checksums, err error) {
	var facts struct {
		temporaryPostgres
		DataDir, Setup string
	}
	if err := c.query(ctx, database, postgresProofFacts, &facts); err != nil {
		return nil, err
	}
	box, err := newSandbox(c.w.Host, filepath.Join(dir, "server"), c.w.Timeout)
	if err != nil {
		return nil, err
	}
	box.hidden = append(box.hidden, facts.DataDir, c.dir)
	err = facts.serve(ctx, c.w, box, func(temporary *postgresClient) error {
		_, err := temporary.do(ctx, temporary.loader(facts.Bin, io.MultiReader(strings.NewReader(facts.Setup), dump)))
		if err != nil {
			return loadError(err, temporary.explain(ctx, err))
		}
		proved, err = temporary.checksums(ctx, database)
		return loadError(err, err)
	})
	return proved, err
}

// postgresVerifyFacts selects the settings of the live server on which the outcome of a restore depends.
const postgresVerifyFacts = `SELECT json_build_object('bin', ` + postgresBinDir + `, 'admin', current_user,
  'libraries', regexp_split_to_array(current_setting('shared_preload_libraries'), '[\s,"/]+'),
  'settings', (SELECT json_agg(name || '=' || setting) FROM pg_settings
    WHERE name IN ('lc_monetary', 'max_locks_per_transaction', 'max_connections', 'cron.database_name')))`

// servePostgres runs a temporary server that loads a dump as the live server would. Without a live client, the server has
// the newest installed version and the default settings.
func servePostgres(ctx context.Context, w *port.World, live *postgresClient, box *sandbox, request Load, use func(backupClient) error) error {
	var facts struct {
		temporaryPostgres
		Libraries []string
	}
	if live != nil {
		if err := live.query(ctx, live.adminDatabase, postgresVerifyFacts, &facts); err != nil {
			return err
		}
		box.hidden = append(box.hidden, live.dir)
	} else if programs := glob(w, postgresPrograms); len(programs) > 0 {
		facts.Bin, facts.Admin = path.Dir(slices.MaxFunc(programs, dpkg.CompareVersions)), "postgres"
		facts.Settings, facts.Libraries = []string{"cron.database_name=" + request.Name}, []string{"pg_cron", "timescaledb"}
	} else {
		return errors.New("PostgreSQL is not installed")
	}
	reader := &postgresClient{w: w, port: defaultPorts[postgresql], dir: sandboxRoot, bin: facts.Bin, box: box}
	entries, _ := reader.listEntries(ctx, request.Dump) // the load reports a damaged dump
	libraries := slices.DeleteFunc(facts.Libraries, func(library string) bool {
		return !slices.ContainsFunc(entries, func(e tocEntry) bool { return e.isExtension(library) })
	})
	facts.Settings = append(facts.Settings, "shared_preload_libraries="+strings.Join(libraries, ","))
	return facts.serve(ctx, w, box, func(c *postgresClient) error { return use(c) })
}
