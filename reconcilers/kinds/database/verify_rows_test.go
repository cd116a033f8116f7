package database

import (
	"maps"
	"strings"
	"testing"
)

// longValue fills the buffer of eachLinePart.
var longValue = strings.Repeat("x", 256<<10)

func TestNoRowOfAPostgreSQLDumpCountsAsAStatement(t *testing.T) {
	script := "-- Data for Name: orders\nCOPY public.orders (note) FROM stdin;\nCOPY public.other (a) FROM stdin;\n\n\\\\.\n" + longValue + "\\.\n\\.\n" +
		"COPY \"A\".\"two\nlines\" (n) FROM stdin;\n1\n\\.\nCOPY public.empty  FROM stdin;\n\\.\n" +
		"-- Name: it's\nCOPY public.odd (\"a FROM stdin;\nb\") FROM stdin;\n1\n\\.\nSELECT setval('\"s\nCOPY a.b FROM stdin;\n\"', 1);\n"
	got, err := countCopyLines(strings.NewReader(script))
	if want := (rowCounts{"public.orders": 4, "A.two\nlines": 1, "public.odd": 1}); err != nil || !maps.Equal(got, want) {
		t.Errorf("the counts are %v, %v", got, err)
	}
}

func TestTheRowsOfAMariaDBDumpAreCountedInEachLayout(t *testing.T) {
	dump := "INSERT INTO `lines` VALUES\n(1,'),(;'),\n(2,'\\'\\\\');\nINSERT INTO `lines` VALUES\n(3,'" + longValue + "');\n" +
		"INSERT INTO `one``line` (`a) VALUES`, row_start) VALUES (1,NULL),(2,0x00);\n" +
		"INSERT INTO `a\nDELIMITER ;;\n'(` VALUES\n(1);\n" +
		"DELIMITER ;;\nCREATE PROCEDURE p()\nINSERT INTO `lines` VALUES (9);;\nDELIMITER ;\n"
	got, err := countInsertedRows(strings.NewReader(dump))
	if want := (rowCounts{"lines": 3, "one`line": 2, "a\nDELIMITER ;;\n'(": 1}); err != nil || !maps.Equal(got, want) {
		t.Errorf("the counts are %v, %v", got, err)
	}
}
