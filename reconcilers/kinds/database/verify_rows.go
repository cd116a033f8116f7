package database

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"golem/internal/pattern"
)

// rowCounts maps the names of tables to their numbers of rows.
type rowCounts map[string]int64

// A rowCounter is the part of a client that counts the rows in a dump and in a database, under the same names.
type rowCounter interface {
	countDumpedRows(ctx context.Context, file string) (rowCounts, error)
	countRows(ctx context.Context, database string) (rowCounts, error)
}

// eachLinePart calls use with each line of a dump. A long line comes in several parts, of which only the first starts the line.
func eachLinePart(dump io.Reader, use func(part []byte, startsLine bool)) error {
	in := bufio.NewReaderSize(dump, 256<<10)
	for startsLine := true; ; {
		part, err := in.ReadSlice('\n')
		if len(part) > 0 {
			use(part, startsLine)
		}
		startsLine = !errors.Is(err, bufio.ErrBufferFull)
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil && startsLine {
			return err
		}
	}
}

func (c *postgresClient) countDumpedRows(ctx context.Context, file string) (counts rowCounts, err error) {
	err = withFile(file, func(dump *os.File) error {
		counts, err = c.countOutput(ctx, c.adminDatabase, dump, "pg_restore", "--data-only", "--file=-")
		return err
	})
	return counts, err
}

// countRows counts the rows of a new dump. count(*) could fail on an index whose function needs a search path, and would
// include the rows that an extension brings.
func (c *postgresClient) countRows(ctx context.Context, database string) (rowCounts, error) {
	return c.countOutput(ctx, database, nil, "pg_dump", "--data-only")
}

func (c *postgresClient) countOutput(ctx context.Context, database string, from io.Reader, program string, args ...string) (counts rowCounts, err error) {
	run := func(stdout io.Writer) error { return c.runProgram(ctx, database, from, stdout, program, args...) }
	err = throughPipe(run, func(script io.Reader) (err error) {
		counts, err = countCopyLines(script)
		return err
	})
	return counts, err
}

var (
	copiedTable = pattern.Of(`^COPY (` + sqlName + `\.` + sqlName + `) `)
	startsWord  = pattern.Of(`^\w`)
	// wholeStatement matches a text that leaves no name and no string open.
	wholeStatement = pattern.Of(`^(?:"[^"]*"|'[^']*'|[^"'])*$`)
)

// countCopyLines counts the rows of each COPY in a script of pg_dump. The names have no quotes, which depend on the version.
func countCopyLines(script io.Reader) (rowCounts, error) {
	counts := rowCounts{}
	var statement []byte // so far; a name may have a line break
	table := ""          // whose rows follow
	err := eachLinePart(script, func(part []byte, startsLine bool) {
		switch {
		case table != "" && !startsLine:
		case table != "" && string(part) == "\\.\n":
			table = ""
		case table != "":
			counts[table]++
		case statement == nil && !startsWord().Match(part): // a comment, or a command of psql
		default:
			statement = append(statement, part...)
			if !bytes.HasSuffix(part, []byte(";\n")) || !wholeStatement().Match(statement) {
				return
			}
			if found := copiedTable().FindSubmatch(statement); found != nil {
				table = strings.ReplaceAll(string(found[1]), `"`, "")
			}
			statement = nil
		}
	})
	return counts, err
}

func (*mariaClient) countDumpedRows(_ context.Context, file string) (counts rowCounts, err error) {
	err = withMariaDump(file, func(dump io.Reader) (err error) {
		counts, err = countInsertedRows(dump)
		return err
	})
	return counts, err
}

func (c *mariaClient) countRows(ctx context.Context, database string) (rowCounts, error) {
	tables, _, err := c.inventory(ctx, database)
	if err != nil {
		return nil, err
	}
	cmd := c.session()
	cmd.Stdin, cmd.Timeout = []byte(mariaDumpSession), restoreTimeout
	var counted []string
	for _, t := range tables {
		history := ""
		if t.Type == "SYSTEM VERSIONED" {
			history = " FOR SYSTEM_TIME ALL"
		}
		counted = append(counted, t.Name)
		cmd.Stdin = fmt.Appendf(cmd.Stdin, "SELECT COUNT(*) FROM %s%s;\n", t.qualified(), history)
	}
	out, err := c.do(ctx, cmd)
	if err != nil {
		return nil, explainMaria(err)
	}
	counts, numbers := rowCounts{}, strings.Fields(string(out.Stdout))
	if len(numbers) != len(counted) {
		return nil, fmt.Errorf("read the answer of mariadb: it has %d counts for %d tables", len(numbers), len(counted))
	}
	for i, name := range counted {
		if counts[name], err = strconv.ParseInt(numbers[i], 10, 64); err != nil {
			return nil, failed(err, "read the answer of mariadb")
		}
	}
	return counts, nil
}

// insertsRows matches an INSERT of mariadb-dump up to its rows. Its group is the quoted table.
var insertsRows = pattern.Of("^INSERT INTO (" + mariaName + `) (?:\([^)]*\) )?VALUES`)

// countInsertedRows counts the rows of each table in the output of mariadb-dump. Before MariaDB 10.7, rows share a line.
func countInsertedRows(dump io.Reader) (rowCounts, error) {
	counts := rowCounts{}
	var values valuesScanner
	table := "" // whose rows follow
	err := eachMariaLine(dump, func(line mariaLine) error {
		code := line.code
		if line.startsStatement {
			table = ""
			if at := insertsRows().FindSubmatchIndex(code); at != nil {
				table, code = unquoteMariaName(string(line.text[at[2]:at[3]])), code[at[1]:]
			}
		}
		if table != "" {
			rows, _ := values.scan(code)
			counts[table] += rows
		}
		return nil
	})
	return counts, err
}

// A valuesScanner reads the rows of an INSERT, in parts.
type valuesScanner struct {
	depth int // of parentheses
}

// scan returns the number of rows that begin in a part of mariaLine.code, and reports whether the statement ends there.
func (v *valuesScanner) scan(code []byte) (rows int64, hasEnded bool) {
	for _, b := range code {
		switch b {
		case '(':
			if v.depth == 0 {
				rows++
			}
			v.depth++
		case ')':
			v.depth--
		case ';':
			return rows, true
		}
	}
	return rows, false
}
