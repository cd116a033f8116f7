package database

import (
	"strings"
	"testing"
)

// versionedDump is in the form of mariadb-dump 10.11. END stands for the end of a present row, and TIME for the same time in
// another column.
var versionedDump = strings.ReplaceAll(headerRule+`-- Server version	10.11.18-MariaDB-0+deb12u1
CREATE TABLE "named" (
  "id" int(11) NOT NULL,
  "note" text DEFAULT NULL,
  "s" timestamp(6) GENERATED ALWAYS AS ROW START,
  "the, end" timestamp(6) GENERATED ALWAYS AS ROW END,
  "expires" timestamp(6) NULL,
  PRIMARY KEY ("id","the, end"),
  PERIOD FOR SYSTEM_TIME ("s", "the, end")
) ENGINE=InnoDB WITH SYSTEM VERSIONING;
/*M!101100 SET @old_system_versioning_insert_history=@@session.system_versioning_insert_history, @@session.system_versioning_insert_history=1 */;
INSERT INTO "named" VALUES
(1,'a\',b);','2027-01-02 23:43:56.337705','2027-01-02 23:43:56.342469',TIME),
(2,'LONG','2027-01-02 23:43:56.342469',END,TIME);
-- Table structure for table "a
-- Server version	11.8"
CREATE TABLE "prices" (
  "id
CREATE TABLE " int(11) NOT NULL,
  "expires" timestamp(6) NULL
) ENGINE=InnoDB WITH SYSTEM VERSIONING;
/*M!101100 SET @old_system_versioning_insert_history=@@session.system_versioning_insert_history, @@session.system_versioning_insert_history=1 */;
INSERT INTO "prices" ("id
CREATE TABLE ", "expires", row_start, row_end) VALUES (1,TIME,'2027-01-02 23:43:56.317401',END),
(2,NULL,'2027-01-02 23:43:56.317401',END);
INSERT INTO "prices" ("id
CREATE TABLE ", "expires", row_start, row_end) VALUES (3,TIME,'2027-01-02 23:43:56.317401',END);
CREATE TABLE "plain" (
  "row_end" timestamp(6) NULL
) ENGINE=InnoDB;
INSERT INTO "plain" VALUES
(TIME);
`, `"`, "`")

func TestOnlyTheEndsOfPresentRowsMoveTo2106(t *testing.T) {
	const partSize = 256 << 10
	for _, c := range []struct {
		version, wantEnd string
		noteSize         int
	}{
		{"10.11.18", lateRowEnd, 1},
		{"10.11.18", lateRowEnd, partSize - 50}, // the row's end is divided between two parts
		{"11.8.3", earlyRowEnd, 1},
	} {
		dump := func(end string) string {
			return strings.NewReplacer("10.11.18", c.version, ",END", ","+end, "(TIME", "("+earlyRowEnd, ",TIME", ","+earlyRowEnd,
				"LONG", strings.Repeat("x", c.noteSize)).Replace(versionedDump)
		}
		var got strings.Builder
		if err := moveRowEnds(strings.NewReader(dump(earlyRowEnd)), &got); err != nil || got.String() != dump(c.wantEnd) {
			t.Errorf("%+v: %v\n%s", c, err, strings.ReplaceAll(got.String(), "xx", ""))
		}
	}
}
