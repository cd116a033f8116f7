package database

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

var (
	//go:embed postgresql_tolerant_begin.sql
	tolerantBegin string
	//go:embed postgresql_tolerant_drop_checks.sql
	tolerantDropChecks string
	//go:embed postgresql_tolerant_add_checks.sql
	tolerantAddChecks string
	//go:embed postgresql_tolerant_end.sql
	tolerantEnd string
)

// A tolerantLoad loads a dump that a plain pg_restore refuses. It brings all rows back, or fails. Only pg_cron and
// the objects of tocFailure.isDispensable may be missing afterwards (docs/design/databases.md).
type tolerantLoad struct {
	client   *postgresClient
	dump     string // the file
	database string
	options  []string // of pg_restore
}

// fill loads an empty database. It returns the objects that are missing for good, and the entries that deserve another
// attempt once the database has its real name and its settings.
func (t tolerantLoad) fill(ctx context.Context) (missing []Missing, postponed []tocFailure, err error) {
	all, err := t.client.listEntries(ctx, t.dump)
	if err != nil {
		return nil, nil, err
	}
	entries, ofPgCron := splitPgCron(all)
	if _, err := t.client.runScript(ctx, t.database, tolerantBegin); err != nil {
		return nil, nil, err
	}
	early, err := t.loadSection(ctx, entries, "pre-data")
	if err != nil {
		return nil, nil, err
	}
	if missing, err = t.loadRows(ctx, entries); err != nil {
		return nil, nil, err
	}
	late, err := t.loadSection(ctx, entries, "post-data")
	if err != nil {
		return nil, nil, err
	}
	// ANALYZE calls the functions of indexes, so it needs their search paths.
	if _, err := t.client.runScript(ctx, t.database, "ANALYZE"); errors.As(err, new(*statementError)) {
		missing = append(missing, Missing{"the statistics of ANALYZE", err.Error()})
	} else if err != nil {
		return nil, nil, err
	}
	for _, failure := range slices.Concat(early, late) {
		if rowsViolate().MatchString(failure.Cause) { // another attempt would only lock the table
			missing = append(missing, failure.missing())
		} else {
			postponed = append(postponed, failure)
		}
	}
	for _, entry := range ofPgCron {
		postponed = append(postponed, tocFailure{Entry: entry})
	}
	_, err = t.client.runScript(ctx, t.database, tolerantEnd)
	return missing, postponed, err
}

var rowsViolate = pattern.Of(`violates foreign key constraint|could not create (unique index|exclusion constraint)`)

// loadSection returns the entries that failed. It fails if one of them is not dispensable.
func (t tolerantLoad) loadSection(ctx context.Context, entries []tocEntry, section string) ([]tocFailure, error) {
	failures, err := t.restore(ctx, entries, "--section="+section)
	var causes []string // an extension that the server lacks may be the cause of a later failure
	for _, failure := range failures {
		if !failure.isDispensable() {
			return nil, fmt.Errorf("load %s: %s", failure.missing().Object, strings.Join(append(causes, failure.Cause), "; "))
		}
		if strings.HasPrefix(failure.Entry.text(), "EXTENSION ") {
			causes = append(causes, failure.Cause)
		}
	}
	return slices.DeleteFunc(failures, tocFailure.isOnMissingExtension), err
}

// loadRows loads the tables without their CHECKs, and returns the CHECKs that the rows violate.
func (t tolerantLoad) loadRows(ctx context.Context, entries []tocEntry) (violated []Missing, err error) {
	if _, err := t.client.runScript(ctx, t.database, tolerantDropChecks); err != nil {
		return nil, err
	}
	if _, err := t.loadSection(ctx, entries, "data"); err != nil {
		return nil, err
	}
	out, err := t.client.runScript(ctx, t.database, tolerantAddChecks)
	if err != nil || strings.TrimSpace(string(out)) == "" {
		return nil, err
	}
	err = json.Unmarshal(out, &violated)
	return violated, failed(err, "read the answer of psql")
}

// retry loads the postponed entries, and returns the objects that are still missing.
func (t tolerantLoad) retry(ctx context.Context, postponed []tocFailure) (missing []Missing, err error) {
	var entries []tocEntry
	for _, failure := range postponed {
		entries = append(entries, failure.Entry)
	}
	failures, err := t.restore(ctx, entries)
	lacksPgCron := false
	for _, failure := range failures {
		firstCause := postponed[slices.Index(entries, failure.Entry)].Cause
		switch {
		case strings.HasSuffix(failure.Cause, "already exists"): // by an extension's script, or by an attempt that was killed
		case firstCause != "": // the functions had their search paths then
			missing = append(missing, tocFailure{failure.Entry, firstCause}.missing())
		case !lacksPgCron:
			missing, lacksPgCron = append(missing, failure.missing()), failure.Entry.isExtension("pg_cron")
		}
	}
	return missing, err
}

// maxRestoreLog limits the messages of one pg_restore, which has a line for each object.
const maxRestoreLog = 512 << 20

// restore runs pg_restore for some entries, and returns those that failed.
func (t tolerantLoad) restore(ctx context.Context, entries []tocEntry, args ...string) (failures []tocFailure, err error) {
	dir, seenAs := "/run", "/run"
	if box := t.client.box; box != nil {
		dir, seenAs = box.dir, sandboxRoot
	}
	list, err := writeList(dir, entries)
	if err != nil {
		return nil, err
	}
	defer os.Remove(list)
	args = slices.Concat(t.options, args, []string{"--verbose", "--use-list=" + filepath.Join(seenAs, filepath.Base(list)), "--dbname=" + connectionTo(t.database)})
	cmd, err := t.client.program(ctx, t.database, "pg_restore", args...)
	if err != nil {
		return nil, err
	}
	err = withFile(t.dump, func(dump *os.File) error {
		cmd.Source, cmd.MaxOutput = dump, maxRestoreLog
		out, err := t.client.do(ctx, cmd)
		if ran, ok := errors.AsType[*host.CommandError](err); ok && ran.Code == 1 {
			failures, err = parseFailures(string(out.Stderr), entries)
		}
		return err
	})
	return failures, err
}

// writeList writes entries to a new file in dir, for pg_restore. Its standard input is taken by the dump.
func writeList(dir string, entries []tocEntry) (string, error) {
	f, err := os.CreateTemp(dir, "golem-entries-")
	if err != nil {
		return "", err
	}
	var list strings.Builder
	for _, entry := range entries {
		list.WriteString(entry.id() + "\n")
	}
	_, err = f.WriteString(list.String())
	if err := errors.Join(err, f.Chmod(0o644), f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	return f.Name(), nil
}

// connectionTo returns a value for --dbname. A plain name with "=" would be read as a connection string.
func connectionTo(database string) string {
	return "dbname='" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(database) + "'"
}

// listEntries returns the table of contents of a dump.
func (c *postgresClient) listEntries(ctx context.Context, file string) ([]tocEntry, error) {
	var list strings.Builder
	err := withFile(file, func(dump *os.File) error {
		return c.runProgram(ctx, c.adminDatabase, dump, &list, "pg_restore", "--list")
	})
	return parseTOC(list.String()), err
}

// runScript runs SQL that may take as long as a load, and returns its output. An interrupt ends it.
func (c *postgresClient) runScript(ctx context.Context, database, sql string) ([]byte, error) {
	cmd := c.psql(database)
	cmd.Stdin, cmd.Timeout = []byte(sql), restoreTimeout
	out, err := c.do(ctx, cmd)
	return out.Stdout, c.explain(ctx, err)
}
