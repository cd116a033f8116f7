package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golem/internal/lists"
)

func (c *postgresClient) saveAside(ctx context.Context, l *loading) (string, error) {
	return l.save(ctx, l.savedPath(".dump"), c.as, func(ctx context.Context, f *os.File) error {
		if c.as != nil {
			if err := f.Chown(c.as.UID, c.as.GID); err != nil {
				return err
			}
		}
		return c.runProgram(ctx, l.aside(), nil, f, "pg_dump", "--format=custom", quoteAllNames)
	})
}

func (c *postgresClient) dropScratch(ctx context.Context, name string) error {
	drop := "DROP DATABASE IF EXISTS " + quoteName(name) + " WITH (FORCE)"
	err := c.change(ctx, c.adminDatabase, drop)
	hasSubscription := err != nil && strings.Contains(err.Error(), "logical replication subscription")
	if !hasSubscription || !strings.HasPrefix(name, scratchPrefix) { // a subscription of the earlier data may be in use
		return err
	}
	if err := c.change(ctx, name, postgresDropSubscriptions); err != nil {
		return err
	}
	return c.change(ctx, c.adminDatabase, drop)
}

// restoreOptions returns the options of pg_restore. A server without tablespaces stores all tables in the default one.
func (c *postgresClient) restoreOptions(ctx context.Context) (options []string, err error) {
	err = c.query(ctx, c.adminDatabase, `SELECT CASE count(*) WHEN 0 THEN '["--no-tablespaces"]' ELSE '[]' END FROM pg_tablespace WHERE oid >= 16384`, &options)
	return options, err
}

func (c *postgresClient) fillScratch(ctx context.Context, l *loading) error {
	options, err := c.restoreOptions(ctx)
	if err != nil {
		return err
	}
	p, err := c.properties(ctx, l, options...)
	if err != nil {
		return err
	}
	for _, locale := range createsLocale().FindAllStringSubmatch(p.create, -1) {
		if has, err := c.hasCollation(ctx, "", locale[1]); !has {
			return cmp.Or(err, fmt.Errorf("it needs a locale that PostgreSQL lacks: declare locale %q {} before the server, or restart the server if the host has it", locale[1]))
		}
	}
	create := createRoles(lists.Union(p.roles)) + p.create + " CONNECTION LIMIT 0 OWNER " + quoteName(p.owner)
	if err := c.loadScratch(ctx, l, create, options); err != nil {
		return err
	}
	if p.hasOtherOwner {
		if err := c.refuseForeignTables(ctx, l, p.owner); err != nil {
			return err
		}
	}
	extensions := databaseArgumentsOf(l.Declared).extensions
	if !l.HadData || l.Declared == nil {
		extensions = lists.Without(l.inside.Extensions, []string{"plpgsql"})
	}
	for _, name := range extensions {
		if err := c.setExtension(ctx, l.scratch, name, true); errors.As(err, new(*statementError)) {
			l.Extensions = append(l.Extensions, name)
		} else if err != nil {
			return failed(err, "create the extension %s", name)
		}
	}
	return nil
}

// loadScratch runs the statements in create, and loads the dump. If the server refuses a part of the dump, it starts anew
// with a tolerantLoad.
func (c *postgresClient) loadScratch(ctx context.Context, l *loading, create string, options []string) error {
	cmd, err := c.program(ctx, l.scratch, "pg_restore", append(options, "--exit-on-error", "--dbname="+l.scratch)...)
	if err := cmp.Or(err, c.change(ctx, c.adminDatabase, create)); err != nil {
		return err
	}
	err = withFile(l.Dump, func(dump *os.File) error {
		cmd.Source = dump
		_, err := c.do(ctx, cmd)
		return err
	})
	if err == nil {
		if _, err := c.runScript(ctx, l.scratch, "ANALYZE"); !errors.As(err, new(*statementError)) {
			return err
		}
	} else if !strings.Contains(stderrOf(err), "ERROR:") {
		return c.explain(ctx, err)
	}
	if err := cmp.Or(c.dropScratch(ctx, l.scratch), c.change(ctx, c.adminDatabase, create)); err != nil {
		return err
	}
	l.Missing, l.Postponed, err = tolerantLoad{client: c, dump: l.Dump, database: l.scratch, options: options}.fill(ctx)
	return err
}

func (c *postgresClient) loadPostponed(ctx context.Context, l *loading) (missing []Missing, err error) {
	if len(l.Postponed) > 0 {
		options, err := c.restoreOptions(ctx)
		if err != nil {
			return nil, err
		}
		if missing, err = (tolerantLoad{client: c, dump: l.Dump, database: l.Name, options: options}).retry(ctx, l.Postponed); err != nil {
			return nil, err
		}
	}
	for _, name := range l.Extensions {
		if err := c.setExtension(ctx, l.Name, name, true); errors.As(err, new(*statementError)) {
			missing = append(missing, Missing{"the extension " + name, err.Error()})
		} else if err != nil {
			return nil, err
		}
	}
	return missing, nil
}

// postgresLacksPgCron selects whether the server should run pg_cron in a database, and does not.
const postgresLacksPgCron = `SELECT to_json(coalesce(current_setting('cron.database_name', true) = %s, false)
  AND current_setting('shared_preload_libraries') ~ 'pg_cron' AND current_setting('max_worker_processes') <> '0'
  AND NOT EXISTS (SELECT FROM pg_stat_activity WHERE backend_type ~ 'pg_cron'))`

// hasStoppedPgCron waits a few seconds, because the server starts pg_cron again from its version 1.5 on.
func (c *postgresClient) hasStoppedPgCron(ctx context.Context, database string) (isStopped bool, err error) {
	for range 3 {
		if err := c.query(ctx, c.adminDatabase, fmt.Sprintf(postgresLacksPgCron, quoteText(database)), &isStopped); err != nil || !isStopped {
			return false, err
		}
		if err := c.w.Host.Wait(ctx, time.Second); err != nil {
			return false, err
		}
	}
	return true, nil
}

// postgresSwap is the body of a DO block that disconnects the clients of two databases, and runs renames. A client may
// connect again just before the rename locks it out, so there are several attempts.
const postgresSwap = `BEGIN
  FOR attempt IN 1..12 LOOP
    BEGIN
      PERFORM pg_stat_clear_snapshot();
      PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname IN (%s, %s);
      %s;
      RETURN;
    EXCEPTION WHEN object_in_use THEN
      IF attempt = 12 THEN RAISE; END IF;
    END;
  END LOOP;
END`

// swap is one transaction. It also applies the settings, since one like default_transaction_read_only would disturb the load.
func (c *postgresClient) swap(ctx context.Context, l *loading) (unchanged bool, err error) {
	p, err := c.properties(ctx, l)
	if err != nil {
		return true, err
	}
	renames := renameStatement(l.scratch, l.Name)
	if l.before.database(l.Name) != nil {
		renames = renameStatement(l.Name, l.aside()) + "; " + renames
	}
	from := c.adminDatabase
	if from == l.Name {
		from = "template1"
	}
	err = c.change(ctx, from, slices.Concat(
		[]string{"BEGIN", limitStatement(l.scratch, -1)}, p.grants, p.settings,
		[]string{"DO " + quoteText(fmt.Sprintf(postgresSwap, quoteText(l.Name), quoteText(l.scratch), renames)), "COMMIT"},
	)...)
	return errors.As(err, new(*statementError)), err
}
