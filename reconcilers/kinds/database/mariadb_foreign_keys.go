package database

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/port"
)

// A foreign key follows its parent table through RENAME TABLE. So after a swap, the foreign keys of other databases refer to
// the earlier tables, and would refuse each row whose parent is new.

// mariaInboundKeys selects the foreign keys that refer to a database from other databases.
const mariaInboundKeys = `SELECT JSON_OBJECT('database', CONSTRAINT_SCHEMA, 'table', TABLE_NAME, 'name', CONSTRAINT_NAME,
  'parent', REFERENCED_TABLE_NAME, 'onUpdate', UPDATE_RULE, 'onDelete', DELETE_RULE)
FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE BINARY UNIQUE_CONSTRAINT_SCHEMA = %s AND BINARY CONSTRAINT_SCHEMA <> %[1]s`

// mariaKeyColumns selects the columns of a foreign key, each paired with the parent's column.
const mariaKeyColumns = `SELECT JSON_ARRAYAGG(JSON_ARRAY(COLUMN_NAME, REFERENCED_COLUMN_NAME) ORDER BY ORDINAL_POSITION)
FROM information_schema.KEY_COLUMN_USAGE
WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND BINARY CONSTRAINT_NAME = %s AND REFERENCED_COLUMN_NAME IS NOT NULL`

// A foreignKey is a row of mariaInboundKeys.
type foreignKey struct{ Database, Table, Name, Parent, OnUpdate, OnDelete string }

func (c *mariaClient) relink(ctx context.Context, l *loading) (notes []string, stuck []Missing, err error) {
	out, err := c.queryRows(ctx, fmt.Sprintf(mariaInboundKeys, quoteMariaText(l.aside())))
	if err != nil {
		return nil, nil, failed(err, "list the foreign keys of other databases")
	}
	var tables []string
	for rows := json.NewDecoder(bytes.NewReader(out)); rows.More(); {
		var key foreignKey
		if err := rows.Decode(&key); err != nil {
			return nil, nil, failed(err, "read the answer of mariadb")
		}
		table := key.Database + "." + key.Table
		object := "the foreign key constraint " + key.Name + " on " + table
		switch err := c.redirect(ctx, key, l.Name); {
		case err == nil:
			tables = append(tables, table)
		case errors.As(err, new(*statementError)):
			stuck = append(stuck, Missing{object, err.Error()})
		default:
			return nil, nil, failed(err, "redirect %s", object)
		}
	}
	if len(tables) > 0 {
		notes = []string{fmt.Sprintf("Check %s for rows that refer to rows which the restored %s lacks.", named("table", lists.Union(tables)), printable(l.Name))}
	}
	return notes, stuck, nil
}

// redirect makes a foreign key refer to its parent's namesake in a database. The existing rows are not checked.
func (c *mariaClient) redirect(ctx context.Context, key foreignKey, database string) error {
	var pairs [][2]string
	query := fmt.Sprintf(mariaKeyColumns, quoteMariaText(key.Database), quoteMariaText(key.Table), quoteMariaText(key.Name))
	if err := c.queryJSON(ctx, query, &pairs); err != nil {
		return err
	}
	var columns, parentColumns []string
	for _, pair := range pairs {
		columns, parentColumns = append(columns, quoteMariaName(pair[0])), append(parentColumns, quoteMariaName(pair[1]))
	}
	parent, referred := quoteMariaName(database)+"."+quoteMariaName(key.Parent), strings.Join(parentColumns, ", ")
	definition := fmt.Sprintf("FOREIGN KEY (%s) REFERENCES %s (%s)", strings.Join(columns, ", "), parent, referred)
	for _, rule := range []string{" ON DELETE " + key.OnDelete, " ON UPDATE " + key.OnUpdate} {
		if !strings.HasSuffix(rule, " RESTRICT") { // the default, which ALTER TABLE would store as NO ACTION
			definition += rule
		}
	}
	replace := func(from, to string) string {
		return fmt.Sprintf("ALTER TABLE %s.%s DROP FOREIGN KEY %s, ADD CONSTRAINT %s %s",
			quoteMariaName(key.Database), quoteMariaName(key.Table), quoteMariaName(from), quoteMariaName(to), definition)
	}
	// One statement cannot drop and add the same name. With an interim name, not even a crash leaves the table without the key.
	interim := "golem_" + port.HashText(key.Name)[:16]
	return c.change(ctx, "SET foreign_key_checks = 0, lock_wait_timeout = 60",
		"SELECT "+referred+" FROM "+parent+" LIMIT 0", // without the checks, ALTER TABLE would accept a missing parent
		replace(key.Name, interim), replace(interim, key.Name))
}
