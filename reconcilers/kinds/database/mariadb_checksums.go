package database

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"
)

// golem computes checksums from the rows' values. CHECKSUM TABLE uses the storage format, which can differ between equal tables.

const mariaSequence = "SEQUENCE"

// A mariaTable is a table or a sequence.
type mariaTable struct {
	Database, Name, Type string
	columns              []mariaColumn
}

type mariaColumn struct {
	Table, Name, Type string
	Expression        string // of a generated column
}

// mariaChecksumSession sets the session variables that make a checksum query return the same result on every server.
const mariaChecksumSession = "SET SESSION time_zone = '+00:00', max_statement_time = 0, sql_big_selects = 1"

// mariaInventory selects the tables of a database, their columns, and its other objects with their definers.
const mariaInventory = `
SELECT JSON_OBJECT('table', JSON_OBJECT('database', TABLE_SCHEMA, 'name', TABLE_NAME, 'type', TABLE_TYPE))
FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_TYPE <> 'VIEW';
SELECT JSON_OBJECT('column', JSON_OBJECT('table', TABLE_NAME, 'name', COLUMN_NAME, 'type', DATA_TYPE, 'expression', GENERATION_EXPRESSION))
FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %[1]s ORDER BY ORDINAL_POSITION;
SELECT JSON_OBJECT('object', CONCAT('view ', TABLE_NAME), 'definer', DEFINER) FROM information_schema.VIEWS WHERE TABLE_SCHEMA = %[1]s;
SELECT JSON_OBJECT('object', CONCAT('trigger ', TRIGGER_NAME), 'definer', DEFINER) FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = %[1]s;
SELECT JSON_OBJECT('object', CONCAT(LOWER(type), ' ', name), 'definer', definer) FROM mysql.proc WHERE db = %[1]s;
SELECT JSON_OBJECT('object', CONCAT('event ', name), 'definer', definer) FROM mysql.event WHERE db = %[1]s`

// inventory returns the tables of a database, and the checksums of its other objects.
func (c *mariaClient) inventory(ctx context.Context, database string) ([]*mariaTable, checksums, error) {
	out, err := c.queryRows(ctx, fmt.Sprintf(mariaInventory, quoteMariaText(database)))
	if err != nil {
		return nil, nil, err
	}
	var tables []*mariaTable
	byName, others := map[string]*mariaTable{}, checksums{}
	for rows := json.NewDecoder(bytes.NewReader(out)); rows.More(); {
		var row struct {
			Table           *mariaTable
			Column          *mariaColumn
			Object, Definer string
		}
		switch err := rows.Decode(&row); {
		case err != nil:
			return nil, nil, failed(err, "read the answer of mariadb")
		case row.Table != nil:
			tables, byName[row.Table.Name] = append(tables, row.Table), row.Table
		case row.Column == nil:
			others[row.Object] = "definer " + row.Definer
		case byName[row.Column.Table] != nil: // otherwise the column belongs to a view
			t := byName[row.Column.Table]
			t.columns = append(t.columns, *row.Column)
		}
	}
	return tables, others, nil
}

// queryRows runs a query whose result no setting of the server may limit or change.
func (c *mariaClient) queryRows(ctx context.Context, sql string) ([]byte, error) {
	cmd := c.session()
	cmd.Stdin = []byte(mariaSession + mariaChecksumSession + ";\n" + sql)
	out, err := c.do(ctx, cmd)
	return out.Stdout, explainMaria(err)
}

// queryGroups runs a query that selects JSON pairs, and groups the second values by the first.
func (c *mariaClient) queryGroups(ctx context.Context, sql string) (map[string][]string, error) {
	out, err := c.queryRows(ctx, sql)
	groups := map[string][]string{}
	for rows := json.NewDecoder(bytes.NewReader(out)); err == nil && rows.More(); {
		var row [2]string
		err = failed(rows.Decode(&row), "read the answer of mariadb")
		groups[row[0]] = append(groups[row[0]], row[1])
	}
	return groups, err
}

func (t *mariaTable) key() string { return "table " + t.Name }

func (t *mariaTable) qualified() string {
	return quoteMariaName(t.Database) + "." + quoteMariaName(t.Name)
}

// checksum returns the statement that selects the checksum of all rows, including the history of a versioned table.
func (t *mariaTable) checksum() string {
	if t.Type == mariaSequence {
		return "SELECT CONCAT(next_not_cached_value) FROM " + t.qualified()
	}
	var values []string
	namesPeriod := false
	for _, column := range t.columns {
		isPeriod := column.Expression == "ROW START" || column.Expression == "ROW END"
		namesPeriod = namesPeriod || isPeriod
		switch {
		case column.Expression != "" && !isPeriod: // a generated column depends on other columns, or on the time
		case column.Type == "float": // a FLOAT prints with only six digits
			values = append(values, "CAST("+quoteMariaName(column.Name)+" AS DOUBLE)")
		default:
			values = append(values, quoteMariaName(column.Name))
		}
	}
	source := t.qualified()
	if t.Type == "SYSTEM VERSIONED" {
		source += " FOR SYSTEM_TIME ALL"
		if !namesPeriod {
			values = append(values, "row_start", "row_end")
		}
	}
	var row strings.Builder
	for _, value := range values {
		row.WriteString(", IFNULL(MD5(" + value + "), '-')")
	}
	return fmt.Sprintf("SELECT CONCAT(COUNT(*), ':', IFNULL(SUM(CAST(CONV(LEFT(MD5(CONCAT(''%s)), 15), 16, 10) AS UNSIGNED)), 0)) FROM %s",
		row.String(), source)
}

func (c *mariaClient) checksums(ctx context.Context, database string) (checksums, error) {
	tables, sums, err := c.inventory(ctx, database)
	if err != nil {
		return nil, err
	}
	var statements strings.Builder
	for _, t := range tables {
		statements.WriteString(t.checksum() + ";\n")
	}
	out, err := c.queryRows(ctx, statements.String())
	if err != nil {
		return nil, err
	}
	lines := strings.Fields(string(out))
	if len(lines) != len(tables) {
		return nil, fmt.Errorf("read the answer of mariadb: it has %d checksums for %d tables", len(lines), len(tables))
	}
	for i, t := range tables {
		sums[t.key()] = lines[i]
	}
	return sums, nil
}
