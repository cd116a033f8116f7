package database

import (
	"io"
	"slices"
	"strings"
	"testing"
)

const (
	dumpHeader = "/*M!999999\\- enable the sandbox mode */ \n-- MariaDB dump 10.19\n/*!40101 SET NAMES utf8mb4 */;\n\n--\n"
	dumpEnd    = "-- Dumping routines for database 'a'\n--\n\n-- Dump completed on 2020\n"
)

// dumpedTable returns the SQL that mariadb-dump writes for a table, whose column and whose row have the table's name, too.
func dumpedTable(name string, hasLock bool) string {
	quoted, lock := quoteMariaName(name), ""
	if hasLock {
		lock = "LOCK TABLES " + quoted + " WRITE;\n"
	}
	return "-- Table structure for table " + strings.ReplaceAll(quoted, "\n", "\n-- ") + "\n--\n\nDROP TABLE IF EXISTS " + quoted + ";\n" +
		"CREATE TABLE " + quoted + " (\n  " + quoted + " text COMMENT " + quoteMariaText(name) + ",\n" +
		"  `id` int DEFAULT nextval(`a`." + quoted + ")\n);\n" + lock + "/*!40000 ALTER TABLE " + quoted + " DISABLE KEYS */;\n" +
		"INSERT INTO " + quoted + " VALUES\n(" + quoteMariaText(name) + ",1);\nUNLOCK TABLES;\n"
}

// dumpedTrigger returns the SQL for a trigger that was created without backslash escapes.
func dumpedTrigger(name, definer string) string {
	quoted := quoteMariaName(name)
	return "/*!50003 SET @saved_cs_client = 1 */ ;\n/*!50003 SET sql_mode              = 'NO_BACKSLASH_ESCAPES' */ ;\nDELIMITER ;;\n" +
		"/*!50003 CREATE*/ /*!50017 DEFINER=" + definer + "*/ /*!50003 TRIGGER " + quoted + " BEFORE INSERT ON " + quoted + " FOR EACH ROW BEGIN\n" +
		"SET @a = '" + strings.ReplaceAll(name, "'", "''") + "\\';\n\n--\n-- Table structure for table `x\n# it's\n/* \" */\nLOCK TABLES `x` READ;\n" +
		"END */;;\nDELIMITER ;\n/*!50003 SET sql_mode              = @saved_sql_mode */ ;\n\n--\n"
}

// FuzzNoNameInAMariaDBDumpIsReadAsAStatement holds for names, and for rows and strings with the same text.
func FuzzNoNameInAMariaDBDumpIsReadAsAStatement(f *testing.F) {
	for _, name := range []string{
		"orders", "Sales\n2026", "a\nCREATE TABLE marker(a int);#", "a\nDELIMITER ;;\n", "a\nDELIMITER ;\n", "a\nUSE `b`;\n", "a\nLOCK TABLES `b",
		"a\nALTER DATABASE `b` x;", "a\nDumping routines for b", "a\n-- Dumping routines for b", "a\n\n--\n-- Dump completed", "'\"\\", "*/ /* -- #;;",
		"a DEFAULT nextval(`b`.`c`)", "a\nCREATE DEFINER=`b`@`c`", "\n/*!50003 SET @saved_cs_client", "\r\n(",
	} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if name == "" || len(name) > 256 { // a name has at most 64 characters
			return
		}
		const definer, other = "`b`@`c`", "`d``e`@`f`"
		alter, table, unlocked := " COLLATE latin1_bin ;\n", dumpedTable(name, true), dumpedTable(name, false)
		dump := dumpHeader + table + "ALTER DATABASE " + quoteMariaName(name) + alter + dumpedTrigger(name, definer) + table + dumpEnd
		var tables strings.Builder
		outline, err := splitMariaDump(strings.NewReader(dump), &tables)
		if err != nil {
			t.Fatal(err)
		}
		if want := dumpHeader + unlocked + unlocked; tables.String() != want {
			t.Errorf("the tables are:\n%s\nwant:\n%s", &tables, want)
		}
		objects := definerChange{from: []string{definer}, to: other}.replaceIn(outline.objects.String())
		if want := dumpHeader + "ALTER DATABASE" + alter + dumpedTrigger(name, other) + dumpEnd; objects != want {
			t.Errorf("the objects are:\n%s\nwant:\n%s", objects, want)
		}
		if sequence := "`a`." + quoteMariaName(name); !slices.Equal(outline.sequences, []string{sequence, sequence}) {
			t.Errorf("the sequences are %q", outline.sequences)
		}
		if counts, err := countInsertedRows(strings.NewReader(dump)); err != nil || len(counts) != 1 || counts[name] != 2 {
			t.Errorf("the rows are %v, %v", counts, err)
		}
	})
}

func TestALongRowStartsNoSectionOfAMariaDBDump(t *testing.T) {
	for short := range 4 { // the line is divided at each byte of an escape
		row := "('" + strings.Repeat("x", maxMariaLine-2-short) + `\';ALTER DATABASE x');` + "\n"
		table := "-- Table structure for table `t`\nINSERT INTO `t` VALUES\n" + row
		var tables strings.Builder
		outline, err := splitMariaDump(strings.NewReader(dumpHeader+strings.Repeat(table, 5)+dumpEnd), &tables)
		if err != nil {
			t.Fatal(err)
		}
		if tables.String() != dumpHeader+strings.Repeat(table, 5) || outline.objects.String() != dumpHeader+dumpEnd {
			t.Errorf("the tables have %d bytes, and the objects are:\n%.500s", tables.Len(), &outline.objects)
		}
	}
}

func TestAMariaDBDumpWithoutItsEndIsRefused(t *testing.T) {
	for _, end := range []string{"", "DROP TABLE `a\n-- Dump completed\n"} {
		if _, err := splitMariaDump(strings.NewReader(dumpHeader+dumpedTable("t", true)+end), io.Discard); err == nil {
			t.Errorf("a dump that ends with %q is accepted", end)
		}
	}
}
