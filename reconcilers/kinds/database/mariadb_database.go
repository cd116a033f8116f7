package database

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/internal/pattern"
	"golem/reconcilers/host"
)

func (c *mariaClient) createDatabase(ctx context.Context, db Database) error {
	create := "CREATE DATABASE " + quoteMariaName(db.At.Name) + " COMMENT " + quoteMariaText(createdMark)
	if db.Encoding != "" {
		create += " CHARACTER SET " + quoteMariaText(db.Encoding)
	}
	if db.Collation != "" {
		create += " COLLATE " + quoteMariaText(db.Collation)
	}
	return c.change(ctx, create)
}

// errPostgreSQLOnly is returned by the methods that validation makes unreachable for MariaDB.
var errPostgreSQLOnly = errors.New("only PostgreSQL has owners and extensions, and renames databases")

func (*mariaClient) setOwner(context.Context, *databaseEntry, Database) error {
	return errPostgreSQLOnly
}

func (*mariaClient) setExtension(context.Context, string, string, bool) error {
	return errPostgreSQLOnly
}

// limitConnections does nothing: MariaDB has no limit for one database.
func (*mariaClient) limitConnections(context.Context, string, int) error { return nil }

func (*mariaClient) rename(context.Context, string, string) error { return errPostgreSQLOnly }

// dropDatabase drops a database, unless its rows differ from the given checksums. It checks and drops the tables under
// one lock, because MariaDB has no other way to keep clients from writing in between.
func (c *mariaClient) dropDatabase(ctx context.Context, name string, proved checksums) error {
	drop := "DROP DATABASE IF EXISTS " + quoteMariaName(name)
	if proved == nil {
		return c.change(ctx, drop)
	}
	const changed = "a client changed it after the dump"
	tables, others, err := c.inventory(ctx, name)
	if err != nil {
		return err
	}
	if len(lists.Without(others.objects(), proved.objects())) > 0 {
		return errors.New(changed)
	}
	tables = slices.DeleteFunc(tables, func(t *mariaTable) bool { return t.Type == mariaSequence })
	if len(tables) == 0 {
		return c.change(ctx, drop)
	}
	var names, comparisons []string
	for _, t := range tables {
		names = append(names, t.qualified())
		comparisons = append(comparisons, fmt.Sprintf("SET @changed = @changed OR (%s) <> %s", t.checksum(), quoteMariaText(proved[t.key()])))
	}
	refusal := "SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = " + quoteMariaText(changed)
	err = c.change(ctx, slices.Concat(
		[]string{mariaChecksumSession, "SET @changed = 0, foreign_key_checks = 0", "LOCK TABLES " + strings.Join(names, " WRITE, ") + " WRITE"},
		comparisons,
		[]string{executeIf("@changed", refusal), "DROP TABLE " + strings.Join(names, ", "), "UNLOCK TABLES", drop},
	)...)
	// MariaDB 10.5 cannot prepare SIGNAL, so the refusal stops the session with another message.
	if err != nil && strings.Contains(err.Error(), "not supported in the prepared statement protocol") {
		return errors.New(changed)
	}
	return err
}

// executeIf returns a statement that runs another one if a condition holds.
func executeIf(condition, statement string) string {
	return fmt.Sprintf("EXECUTE IMMEDIATE IF(%s, %s, 'DO 0')", condition, quoteMariaText(statement))
}

// mariaObstacles selects the database's directory, and the objects that block DROP DATABASE or that a dump cannot restore.
const mariaObstacles = `SELECT JSON_OBJECT(
  'dir', CONCAT(@@datadir, CONVERT(BINARY CONVERT(%s USING filename) USING ascii)),
  'obstacles', JSON_ARRAY(
    (SELECT MIN(CONCAT('the table ', CONSTRAINT_SCHEMA, '.', TABLE_NAME, ' has a foreign key to it'))
      FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE BINARY UNIQUE_CONSTRAINT_SCHEMA = %[1]s AND BINARY CONSTRAINT_SCHEMA <> %[1]s),
    (SELECT MIN(CONCAT('golem cannot prove a dump of the ', ENGINE, ' table ', TABLE_NAME))
      FROM information_schema.TABLES WHERE TABLE_SCHEMA = %[1]s AND ENGINE NOT IN ('InnoDB', 'MyISAM', 'Aria', 'MEMORY', 'CSV')),
    (SELECT MIN(CONCAT('a dump cannot hold its broken view ', TABLE_NAME))
      FROM information_schema.VIEWS WHERE TABLE_SCHEMA = %[1]s
        AND BINARY TABLE_NAME NOT IN (SELECT BINARY TABLE_NAME FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %[1]s)),
    (SELECT MIN(CONCAT('the server would not load its function ', name, ' again without log_bin_trust_function_creators'))
      FROM mysql.proc WHERE db = %[1]s AND type = 'FUNCTION' AND @@log_bin AND NOT @@log_bin_trust_function_creators
        AND is_deterministic = 'NO' AND sql_data_access IN ('CONTAINS_SQL', 'MODIFIES_SQL_DATA'))))`

func (c *mariaClient) examine(ctx context.Context, database string) (*examination, error) {
	var found struct {
		Dir       string
		Obstacles []string
	}
	if err := c.queryJSON(ctx, fmt.Sprintf(mariaObstacles, quoteMariaText(database)), &found); err != nil {
		return nil, err
	}
	files, err := os.ReadDir(found.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		found.Dir += "@@@" // MariaDB appends this to names that Windows reserves, like "aux"
		files, err = os.ReadDir(found.Dir)
	}
	if err != nil && !errors.Is(err, fs.ErrPermission) { // harmless: without root, golem drops no database that has data
		return nil, err
	}
	if stray := strayFile(files); stray != "" {
		found.Obstacles = append(found.Obstacles, "a dump cannot hold "+host.Quoted(path.Join(found.Dir, stray)))
	}
	return &examination{Obstacles: lists.Without(found.Obstacles, []string{""})}, nil
}

// queryJSON reads the JSON that a statement selects.
func (c *mariaClient) queryJSON(ctx context.Context, sql string, into any) error {
	out, err := c.query(ctx, sql)
	if err != nil {
		return err
	}
	return failed(json.Unmarshal(out, into), "read the answer of mariadb")
}

// mariaTableFiles are the extensions of the files that belong to a table.
var mariaTableFiles = []string{".frm", ".ibd", ".par", ".MYD", ".MYI", ".MAD", ".MAI", ".CSV", ".CSM", ".TRG"}

// fullTextFile matches the files of InnoDB's full-text indexes, which have their table's number in place of its name.
var fullTextFile = pattern.Of(`^FTS_[0-9a-f]{16}_\w+\.ibd$`)

// strayFile returns an entry of a database's directory that belongs to no table or trigger, or "". Examples are an export,
// or the link to a table in another directory.
func strayFile(files []fs.DirEntry) string {
	has := map[string]bool{}
	for _, f := range files {
		has[f.Name()] = true
	}
	for _, f := range files {
		extension := path.Ext(f.Name())
		table, _, _ := strings.Cut(strings.TrimSuffix(f.Name(), extension), "#") // "#" starts the name of a partition or an index
		isOfTable := slices.Contains(mariaTableFiles, extension) && has[table+".frm"]
		isMetadata := extension == ".TRN" || f.Name() == "db.opt"
		isOwn := isOfTable || isMetadata || fullTextFile().MatchString(f.Name())
		if !isOwn || !f.Type().IsRegular() {
			return f.Name()
		}
	}
	return ""
}
