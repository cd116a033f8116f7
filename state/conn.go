package state

import (
	"context"
	"database/sql"
	"errors"
	"strings"

	"modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"
)

// A conn is an SQLite connection with its prepared statements. It translates errors into the types in errors.go.
type conn struct {
	path  string // the journal's path, for error messages
	db    *sql.DB
	c     *sql.Conn
	stmts map[string]*sql.Stmt
}

// connect opens the database in file with the URI parameters params. path names the journal in error messages.
func connect(path, file, params string) (*conn, error) {
	name := strings.NewReplacer("%", "%25", "?", "%3f", "#", "%23").Replace(file)
	db, err := sql.Open("sqlite", "file:"+name+"?"+params)
	if err != nil {
		return nil, translateError(path, err)
	}
	db.SetMaxOpenConns(1)
	c, err := db.Conn(context.Background())
	if err != nil {
		db.Close()
		return nil, translateError(path, err)
	}
	return &conn{path: path, db: db, c: c, stmts: map[string]*sql.Stmt{}}, nil
}

func (c *conn) close() error {
	var errs []error
	for _, s := range c.stmts {
		errs = append(errs, s.Close())
	}
	errs = append(errs, c.c.Close(), c.db.Close())
	return translateError(c.path, errors.Join(errs...))
}

// execScript runs several statements that take no arguments.
func (c *conn) execScript(text string) error {
	_, err := c.c.ExecContext(context.Background(), text)
	return translateError(c.path, err)
}

func (c *conn) prepare(text string) (*sql.Stmt, error) {
	if s := c.stmts[text]; s != nil {
		return s, nil
	}
	s, err := c.c.PrepareContext(context.Background(), text)
	if err != nil {
		return nil, c.queryError(err)
	}
	c.stmts[text] = s
	return s, nil
}

// insertRow runs a statement and returns the id of the inserted row.
func (c *conn) insertRow(text string, args ...any) (int64, error) {
	result, err := c.run(text, args...)
	return result.id, err
}

// exec runs a statement and returns the number of affected rows.
func (c *conn) exec(text string, args ...any) (int64, error) {
	result, err := c.run(text, args...)
	return result.rows, err
}

// execResult is the number of rows that a statement affected, and the id of the last inserted row.
type execResult struct{ rows, id int64 }

func (c *conn) run(text string, args ...any) (execResult, error) {
	s, err := c.prepare(text)
	if err != nil {
		return execResult{}, err
	}
	res, err := s.ExecContext(context.Background(), args...)
	if err != nil {
		return execResult{}, translateError(c.path, err)
	}
	rows, err1 := res.RowsAffected()
	id, err2 := res.LastInsertId()
	return execResult{rows, id}, errors.Join(err1, err2)
}

// insertBatchSizes are the row counts of multi-row inserts. They are few, because each needs a prepared statement.
var insertBatchSizes = []int{stepsPerInsert, 10, 1}

// insertRows inserts many rows. into is the statement up to VALUES, and values holds the columns of all rows in one
// flat list. It returns the id of the first new row and the number of new rows. If all rows are new, their ids are
// consecutive.
func (c *conn) insertRows(into string, columns int, values []any) (first, added int64, err error) {
	for _, n := range insertBatchSizes {
		for len(values) >= n*columns {
			row := ", (?" + strings.Repeat(", ?", columns-1) + ")"
			made, err := c.run(into+" VALUES"+strings.Repeat(row, n)[1:], values[:n*columns]...)
			if err != nil {
				return 0, 0, err
			}
			if added == 0 {
				first = made.id - made.rows + 1
			}
			added, values = added+made.rows, values[n*columns:]
		}
	}
	return first, added, nil
}

func (c *conn) query(each func(scan scanner) error, text string, args ...any) error {
	s, err := c.prepare(text)
	if err != nil {
		return err
	}
	rows, err := s.QueryContext(context.Background(), args...)
	if err != nil {
		return c.queryError(err)
	}
	defer rows.Close()
	scan := func(dest ...any) error { return c.queryError(rows.Scan(dest...)) }
	for rows.Next() {
		if err := each(scan); err != nil {
			return err
		}
	}
	return c.queryError(rows.Err())
}

// queryError translates the error of a query. The queries are fixed, so an unknown table or an unexpected value
// means that the journal is damaged.
func (c *conn) queryError(err error) error {
	var se *sqlite.Error
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &se):
		return c.damagedError("a row of it cannot be read", err)
	case se.Code()&0xff == lib.SQLITE_ERROR:
		return c.damagedError("its tables are not those that golem makes", err)
	}
	return translateError(c.path, err)
}

// queryRow reads the single row of a query and reports whether there was one.
func (c *conn) queryRow(dest []any, text string, args ...any) (bool, error) {
	s, err := c.prepare(text)
	if err != nil {
		return false, err
	}
	err = s.QueryRowContext(context.Background(), args...).Scan(dest...)
	if errors.Is(err, sql.ErrNoRows) {
		return false, nil
	}
	return err == nil, c.queryError(err)
}

// queryInt reads a single integer, 0 if there is no row.
func (c *conn) queryInt(text string, args ...any) (int64, error) {
	var n sql.NullInt64
	_, err := c.queryRow([]any{&n}, text, args...)
	return n.Int64, err
}

// querySet reads the one column of a query's rows, as a set.
func querySet[T comparable](c *conn, text string, args ...any) (map[T]bool, error) {
	all := map[T]bool{}
	err := c.query(func(scan scanner) error {
		var value T
		err := scan(&value)
		all[value] = true
		return err
	}, text, args...)
	return all, err
}

func (c *conn) damagedError(what string, err error) error {
	return &DamagedError{c.path, what, err}
}

// meta returns a value from the meta table, or "" if there is none.
func (c *conn) meta(name string) (string, error) {
	var v string
	_, err := c.queryRow([]any{&v}, "SELECT value FROM meta WHERE name = ?", name)
	return v, err
}

func (c *conn) setMeta(name, value string) error {
	_, err := c.insertRow("INSERT INTO meta (name, value) VALUES (?, ?) ON CONFLICT (name) DO UPDATE SET value = excluded.value", name, value)
	return wrap(err, "record %s", name)
}
