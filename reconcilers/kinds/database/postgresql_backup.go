package database

import (
	"context"
	"errors"
	"io"
	"slices"

	"golem/internal/pattern"
)

// postgresTableFiles selects each table's storage. A rename also updates the table's row type, whose xmin therefore shows
// two renames that cancel each other.
const postgresTableFiles = `SELECT coalesce(json_object_agg(format('%I.%I', nspname, relname),
  json_build_object('oid', c.oid::text, 'file', relfilenode::text, 'renamed', t.xmin::text)), '{}')
FROM pg_class c JOIN pg_type t ON t.oid = reltype JOIN pg_namespace n ON n.oid = relnamespace
WHERE relkind = 'r' AND relpersistence <> 't' AND c.oid >= 16384`

// tableFiles maps the qualified names of a PostgreSQL database's tables to their storage.
type tableFiles map[string]struct{ OID, File, Renamed string }

// changedSince lists the tables that were rewritten, renamed or dropped. A table that was only created does not count.
func (now tableFiles) changedSince(before tableFiles) (changed []string) {
	existed := map[string]bool{}
	for name, table := range before {
		existed[table.OID] = true
		if now[name] != table {
			changed = append(changed, name)
		}
	}
	for name, table := range now {
		_, isKnown := before[name]
		if !isKnown && (existed[table.OID] || table.File != table.OID) {
			changed = append(changed, name)
		}
	}
	slices.Sort(changed)
	return changed
}

// postgresLostTable matches the errors of a pg_dump whose table was dropped or renamed before pg_dump had locked it.
var postgresLostTable = pattern.Of(`ERROR: +((relation|column|schema) .* does not exist|cache lookup failed|could not open relation|deadlock detected)`)

// quoteAllNames lets a dump load into a later version of PostgreSQL, which may reserve more words.
const quoteAllNames = "--quote-all-identifiers"

// attemptDump compares the tables before the dump and at its first byte. pg_dump writes nothing until it has locked all tables.
func (c *postgresClient) attemptDump(ctx context.Context, attempt dumpAttempt, to io.Writer) (changed []string, err error) {
	args := []string{"--format=custom", quoteAllNames}
	if !attempt.compress {
		args = append(args, "--compress=0")
	}
	cmd, err := c.program(ctx, attempt.database, "pg_dump", args...)
	if err != nil {
		return nil, err
	}
	var before, now tableFiles
	if err := c.query(ctx, attempt.database, postgresTableFiles, &before); err != nil {
		return nil, err
	}
	run := func(stdout io.Writer) error {
		cmd.Sink = stdout
		_, err := c.do(ctx, cmd)
		if postgresLostTable().MatchString(stderrOf(err)) {
			return changeError{c.explain(ctx, err)}
		}
		return c.explain(ctx, err)
	}
	err = throughPipe(run, func(dump io.Reader) error {
		if _, err := io.CopyN(to, dump, 1); errors.Is(err, io.EOF) {
			return nil // pg_dump has failed
		} else if err != nil {
			return err
		}
		if err := c.query(ctx, attempt.database, postgresTableFiles, &now); err != nil {
			return err
		}
		changed = now.changedSince(before)
		if !attempt.tolerates(changed) {
			return changeError{errors.New("a table has changed")}
		}
		_, err := io.Copy(to, dump)
		return err
	})
	return changed, err
}
