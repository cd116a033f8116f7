package database

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strconv"

	"golem/internal/pattern"
)

// A row of a versioned table is present if its period ends at the server's last timestamp. MariaDB 11.5 has moved that
// timestamp from 2038 to 2106, and would load each row of an earlier server's dump as history.
const (
	earlyRowEnd     = "'2038-01-19 03:14:07.999999'"
	lateRowEnd      = "'2106-02-07 06:28:15.999999'"
	lateRowEndSince = 110500
)

// insertsHistory starts the line before the rows of a versioned table.
const insertsHistory = "/*M!101100 SET @old_system_versioning_insert_history="

// headerRule is the line before the server's version.
const headerRule = "-- ------------------------------------------------------\n"

// withOwnRowEnds returns a dump in which the present rows of versioned tables have this server's greatest row_end.
func (c *mariaClient) withOwnRowEnds(ctx context.Context, dump io.Reader) (io.ReadCloser, error) {
	isLate := false // on a 32-bit machine, no version has the late row end
	err := c.queryJSON(ctx, "SET time_zone = '+00:00'; SELECT IF(FROM_UNIXTIME(4294967295) IS NULL, 'false', 'true')", &isLate)
	if err != nil || !isLate {
		return io.NopCloser(dump), err
	}
	return readerOf(func(to io.Writer) error { return moveRowEnds(dump, to) }), nil
}

var (
	dumpedVersion = pattern.Of(`^-- Server version\s+([0-9]+)\.([0-9]+)`)
	definesColumn = pattern.Of("^  (" + mariaName + `) (timestamp\(6\) GENERATED ALWAYS AS ROW END)?`)
	listedColumn  = pattern.Of(mariaName + `|\w+`)
)

// A rowEndMover edits a dump. It changes only the column that ends a versioned table's period.
type rowEndMover struct {
	out          *bufio.Writer
	followsRule  bool     // the last line is the header's row of dashes, which is too long for a name to imitate
	isFromLate   bool     // the dump's server has the late row end already
	columns      []string // of the last CREATE TABLE, quoted
	endColumn    string
	hasHistory   bool // the rows of that table come with their periods
	endIndex     int  // of endColumn in the rows of the current INSERT; -1 outside of such an INSERT
	values       valuesScanner
	index        int    // of the current value in its row
	pendingValue []byte // the part of a row's end that has been read
}

// moveRowEnds copies a dump for a server with the late row end, so that its present rows stay present.
func moveRowEnds(dump io.Reader, to io.Writer) error {
	m := &rowEndMover{out: bufio.NewWriter(to), endIndex: -1}
	err := eachMariaLine(dump, func(line mariaLine) error {
		start := 0
		if m.endIndex < 0 && line.startsLine {
			start = m.readStatement(line)
		}
		m.write(line.text[:start])
		m.copyRows(line.text[start:], line.code[start:])
		return nil
	})
	return errors.Join(err, m.out.Flush())
}

func (m *rowEndMover) write(text []byte) { _, _ = m.out.Write(text) } // Flush returns the error

// readStatement reads a line outside the rows of a versioned table. It returns the offset at which such rows begin, or 0.
func (m *rowEndMover) readStatement(line mariaLine) int {
	if line.starts("CREATE TABLE ") {
		m.columns, m.endColumn, m.hasHistory = nil, "row_end", false
	} else if line.starts(insertsHistory) {
		m.hasHistory = !m.isFromLate
	} else if version := dumpedVersion().FindSubmatch(line.text); version != nil && m.followsRule {
		major, _ := strconv.Atoi(string(version[1])) // only digits
		minor, _ := strconv.Atoi(string(version[2]))
		m.isFromLate = major*10000+minor*100 >= lateRowEndSince
	} else if column := definesColumn().FindSubmatch(line.text); column != nil {
		m.columns = append(m.columns, string(column[1]))
		if len(column[2]) > 0 {
			m.endColumn = string(column[1])
		}
	}
	m.followsRule = line.startsStatement && string(line.text) == headerRule
	if !m.hasHistory || !line.startsStatement {
		return 0
	}
	insert := insertsRows().FindSubmatchIndex(line.code)
	if insert == nil {
		return 0
	}
	columns := m.columns
	if list := bytes.TrimSuffix(line.text[insert[3]:insert[1]], []byte(" VALUES")); len(list) > 0 {
		columns = listedColumn().FindAllString(string(list), -1)
	}
	m.endIndex = slices.Index(columns, m.endColumn)
	return insert[1]
}

// copyRows copies a part of a line, which comes with its mariaLine.code. A row's end may be divided between two parts.
func (m *rowEndMover) copyRows(part, code []byte) {
	copied := 0
	for i := 0; i < len(part) && m.endIndex >= 0; i++ {
		rows, hasEnded := m.values.scan(code[i : i+1])
		endsValue := m.values.depth == 0 || (m.values.depth == 1 && code[i] == ',')
		switch {
		case hasEnded:
			m.endIndex = -1
		case rows > 0:
			m.index = 0
		case endsValue:
			m.writeRowEnd()
			m.index++
		case m.index == m.endIndex:
			m.write(part[copied:i])
			m.pendingValue, copied = append(m.pendingValue, part[i]), i+1
		}
	}
	m.write(part[copied:])
}

func (m *rowEndMover) writeRowEnd() {
	if string(m.pendingValue) == earlyRowEnd {
		copy(m.pendingValue, lateRowEnd)
	}
	m.write(m.pendingValue)
	m.pendingValue = m.pendingValue[:0]
}
