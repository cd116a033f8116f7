package databases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"golem/scrolls/pattern"
)

// runProgram runs one of the server's own programs, which may take as long as a dump. from and to may be nil.
func (c *postgresClient) runProgram(ctx context.Context, database string, from io.Reader, to io.Writer, program string, args ...string) error {
	if c.bin == "" {
		if err := c.query(ctx, c.adminDatabase, "SELECT to_json("+postgresBinDir+")", &c.bin); err != nil {
			return err
		}
	}
	cmd := c.command(database, append([]string{path.Join(c.bin, program)}, args...)...)
	cmd.Source, cmd.Sink, cmd.Timeout = from, to, restoreTimeout
	_, err := c.w.Host.Do(ctx, cmd)
	return c.explain(ctx, err)
}

// backUp does not compress, so that restic stores unchanged rows only once.
func (c *postgresClient) backUp(ctx context.Context, database string, to io.Writer) error {
	return c.runProgram(ctx, database, nil, to, "pg_dump", "--format=custom", "--compress=0")
}

func (c *postgresClient) saveAside(ctx context.Context, l *loading) (string, error) {
	return l.save(l.savedPath(".dump"), c.as, func(f *os.File) error {
		if c.as != nil {
			if err := f.Chown(c.as.UID, c.as.GID); err != nil {
				return err
			}
		}
		return c.runProgram(ctx, l.aside(), nil, f, "pg_dump", "--format=custom")
	})
}

func (c *postgresClient) dropScratch(ctx context.Context, name string) error {
	return c.change(ctx, c.adminDatabase, "DROP DATABASE IF EXISTS "+quoteName(name)+" WITH (FORCE)")
}

// databaseProperties are the statements of a dump about the database itself, rewritten for the scratch database.
type databaseProperties struct {
	create, owner    string
	grants, settings []string // grants also has the comment
	roles            []string // that the statements name
}

var (
	// databaseStatement's groups are the text before the database's name, the role of a setting, and the text after the name.
	databaseStatement = pattern.Of(`(?s)^((?:CREATE|ALTER|COMMENT ON|ALTER ROLE (` + sqlName + `) IN|(?:GRANT|REVOKE) [A-Z, ]+ ON) DATABASE )` + sqlName + `(.*)$`)
	namedRole         = pattern.Of(`^ (OWNER TO|TO|FROM) (` + sqlName + `)`)
	createsEncoding   = pattern.Of(` ENCODING = '([^']*)'`)
	createsLocale     = pattern.Of(` (?:LOCALE|LC_COLLATE|LC_CTYPE) = '([^']*)'`)
)

func propertiesOf(script, scratch string) databaseProperties {
	var p databaseProperties
	for _, statement := range statementsOf(script) {
		found := databaseStatement().FindStringSubmatch(statement)
		if found == nil {
			continue
		}
		statement = found[1] + scratch + found[3]
		role := found[2]
		if named := namedRole().FindStringSubmatch(found[3]); named != nil {
			role = named[2]
		}
		if role != "" && role != "PUBLIC" {
			p.roles = append(p.roles, unquoteName(role))
		}
		switch {
		case strings.HasPrefix(statement, "CREATE"):
			p.create = statement
		case strings.HasPrefix(found[3], " OWNER TO "):
			p.owner = unquoteName(role)
		case strings.HasPrefix(statement, "ALTER"):
			p.settings = append(p.settings, statement)
		default:
			p.grants = append(p.grants, statement)
		}
	}
	return p
}

// restoreOptions returns the options of pg_restore. A server without tablespaces stores all tables in the default one.
func (c *postgresClient) restoreOptions(ctx context.Context) (options []string, err error) {
	err = c.query(ctx, c.adminDatabase, `SELECT CASE count(*) WHEN 0 THEN '["--no-tablespaces"]' ELSE '[]' END FROM pg_tablespace WHERE oid >= 16384`, &options)
	return options, err
}

// properties returns the dump's properties, with the changes that a scroll may have made to the present database.
func (c *postgresClient) properties(ctx context.Context, l *loading, options ...string) (databaseProperties, error) {
	var dumped, current strings.Builder
	err := l.withDump(func(dump *os.File) error { // no dump has objects in pg_toast
		return c.runProgram(ctx, c.adminDatabase, dump, &dumped, "pg_restore", append(options, "--create", "--schema-only", "--schema=pg_toast", "--file=-")...)
	})
	p, now := propertiesOf(dumped.String(), l.scratch), l.before.database(l.Name)
	if err != nil || now == nil {
		return p, err
	}
	if err := c.runProgram(ctx, l.Name, nil, &current, "pg_dump", "--create", "--schema-only", "--exclude-schema=*"); err != nil {
		return p, err
	}
	present, declared := propertiesOf(current.String(), l.scratch), databaseArgumentsOf(l.Declared)
	differs := func(want string, found []string) bool {
		return want != "" && (found == nil || !postgresEngine{}.sameSetting(want, found[1]))
	}
	if differs(declared.encoding, createsEncoding().FindStringSubmatch(p.create)) || differs(declared.collation, createsLocale().FindStringSubmatch(p.create)) {
		p.create = present.create
	}
	if declared.owner != "" || now.Owner != l.before.Admin {
		p.owner = now.Owner
	}
	p.grants = append(p.grants, present.grants...)
	if !l.HadData {
		p.settings = append(p.settings, present.settings...)
	}
	return p, nil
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
	if err := c.change(ctx, c.adminDatabase, createRoles(union(p.roles))+p.create+" CONNECTION LIMIT 0 OWNER "+quoteName(p.owner)); err != nil {
		return err
	}
	err = l.withDump(func(dump *os.File) error {
		return c.runProgram(ctx, l.scratch, dump, nil, "pg_restore", append(options, "--exit-on-error", "--dbname="+l.scratch)...)
	})
	if err != nil {
		return err
	}
	extensions := databaseArgumentsOf(l.Declared).extensions
	if !l.HadData || l.Declared == nil {
		extensions = without(l.inside.Extensions, []string{"plpgsql"})
	}
	for _, name := range extensions {
		if err := c.setExtension(ctx, l.scratch, name, true); err != nil {
			return failed(err, "create the extension %s", name)
		}
	}
	return c.runProgram(ctx, l.scratch, nil, nil, "psql", "--no-psqlrc", "--command=ANALYZE")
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
