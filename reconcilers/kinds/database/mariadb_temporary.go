package database

import (
	"bytes"
	"context"
	"errors"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// mariaProofFacts selects the paths and options that make a temporary server load a dump as the live server would.
const mariaProofFacts = `SELECT JSON_OBJECT('basedir', @@basedir, 'datadir', @@datadir, 'socket', @@socket, 'options', JSON_ARRAY(
  CONCAT('--lower-case-table-names=', @@lower_case_table_names), CONCAT('--secure-timestamp=', @@secure_timestamp),
  CONCAT('--innodb-page-size=', @@innodb_page_size), CONCAT('--innodb-strict-mode=', @@GLOBAL.innodb_strict_mode),
  CONCAT('--innodb-default-row-format=', @@innodb_default_row_format), CONCAT('--max-heap-table-size=', @@GLOBAL.max_heap_table_size),
  CONCAT('--explicit-defaults-for-timestamp=', @@GLOBAL.explicit_defaults_for_timestamp)))`

// mariaProofOptions disable the temporary server's network and events, and minimize its disk writes.
var mariaProofOptions = []string{
	"--datadir=" + sandboxData, "--skip-networking", "--event-scheduler=OFF", "--skip-symbolic-links", "--max-allowed-packet=1G",
	"--innodb-log-file-size=32M", "--innodb-buffer-pool-size=128M", "--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=0",
	"--loose-innodb-flush-method=nosync", "--loose-debug-no-sync", "--skip-sync-frm",
}

// A temporaryMaria describes a server for a sandbox. DataDir and Socket are those of the live server.
type temporaryMaria struct {
	BaseDir, DataDir, Socket string
	Options                  []string
}

// serve creates the server and runs it until use returns.
func (t temporaryMaria) serve(ctx context.Context, w *port.World, box *sandbox, use func(*mariaClient) error) error {
	box.hidden = append(box.hidden, path.Dir(t.Socket))
	options := slices.Concat([]string{"--no-defaults", "--basedir=" + t.BaseDir}, t.Options, mariaProofOptions)
	_, err := box.run(ctx, host.Command{ClipOutput: true, Argv: slices.Concat(
		[]string{path.Join(t.BaseDir, "bin/mariadb-install-db")}, options,
		[]string{"--auth-root-authentication-method=normal", "--skip-test-db", "--force"},
	)})
	if err != nil {
		return failed(err, "create a temporary server")
	}
	program := path.Join(t.BaseDir, "sbin/mariadbd")
	if len(glob(w, program)) == 0 {
		program = path.Join(t.BaseDir, "bin/mariadbd")
	}
	const socket = "mariadb.sock"
	c := &mariaClient{w: w, path: path.Join(sandboxRoot, socket), asRoot: true, box: box}
	server := host.Command{Argv: slices.Concat([]string{program}, options, []string{"--socket=" + c.path})}
	return box.serve(ctx, server, socket, c.session(), func() error { return use(c) })
}

func (c *mariaClient) prove(ctx context.Context, dir, database string, dump io.Reader) (proved checksums, err error) {
	var facts temporaryMaria
	if err := c.queryJSON(ctx, mariaProofFacts, &facts); err != nil {
		return nil, err
	}
	box, err := newSandbox(c.w.Host, filepath.Join(dir, "server"), c.w.Timeout)
	if err != nil {
		return nil, err
	}
	box.hidden = append(box.hidden, facts.DataDir)
	err = facts.serve(ctx, c.w, box, func(temporary *mariaClient) error {
		_, err := temporary.do(ctx, temporary.loader(dump))
		if err == nil {
			proved, err = temporary.checksums(ctx, database)
		}
		return loadError(err, explainMaria(err))
	})
	return proved, err
}

// serveMaria runs a temporary server that loads a dump as the live server would. Without a live client, the server has the
// default settings, and no other database.
func serveMaria(ctx context.Context, w *port.World, live *mariaClient, box *sandbox, request Load, use func(backupClient) error) error {
	facts := temporaryMaria{BaseDir: "/usr", Socket: mariaSockets}
	if live != nil {
		if err := live.queryJSON(ctx, mariaProofFacts, &facts); err != nil {
			return err
		}
	}
	return facts.serve(ctx, w, box, func(temporary *mariaClient) error {
		if live != nil {
			if err := live.copyOtherSchemas(ctx, request, temporary); err != nil {
				return failed(err, "copy the other databases' schemas")
			}
		}
		return use(temporary)
	})
}

// copyOtherSchemas gives a temporary server the other databases without their rows, if the dump's views or defaults use one.
func (c *mariaClient) copyOtherSchemas(ctx context.Context, request Load, to *mariaClient) error {
	outline, err := splitMariaFile(request.Dump, io.Discard)
	if err != nil {
		return nil // the load reports a damaged dump
	}
	now, err := c.catalog(ctx)
	if err != nil {
		return err
	}
	var others []string
	for _, db := range now.Databases {
		if db.Name != request.Name && !isOmitted(mariadb, db) {
			others = append(others, db.Name)
		}
	}
	references := outline.objects.String() + strings.Join(outline.sequences, " ")
	if !slices.ContainsFunc(others, func(name string) bool { return strings.Contains(references, quoteMariaName(name)+".") }) {
		return nil
	}
	// Both programs go on after an object that fails, like a view of the missing database. If the dump needs that object, its load says so.
	var schemas bytes.Buffer
	err = c.runDump(ctx, &schemas, slices.Concat([]string{"--force", "--no-data", "--routines", "--skip-triggers", "--databases", "--"}, others)...)
	if schemas.Len() == 0 {
		return err
	}
	cmd := to.loader(&schemas)
	cmd.Argv = append(cmd.Argv, "--force")
	if _, err := to.do(ctx, cmd); !errors.As(explainMaria(err), new(*statementError)) {
		return err
	}
	return nil
}
