package database

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

func TestEachDatabaseHasAnItemNameOfItsOwn(t *testing.T) {
	for _, number := range []int{0, 5432} {
		if got := ItemName(postgresql, number, "my-shop_2"); got != "postgresql-my-shop_2" {
			t.Errorf("on port %d, the released name became %s", number, got)
		}
	}
	fileName, long := regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,200}$`), strings.Repeat("店", 63)
	seen := map[string]bool{}
	for _, number := range []int{0, 5433} {
		for _, name := range []string{"a", "5433-a", "a b", "a.20b", "../a", "a\n", "\xe9", "\xe8", "é", long + "a", long + "b"} {
			item := ItemName(postgresql, number, name)
			if seen[item] || !fileName.MatchString(item) {
				t.Errorf("%q on port %d has the name %q", name, number, item)
			}
			seen[item] = true
		}
	}
}

func TestRestoredRolesLeaveTheScrollsSettingsAndAdministratorsAlone(t *testing.T) {
	const script = `-- it's a dump;
\restrict key
CREATE ROLE "a;b";
COMMENT ON ROLE "a;b" IS 'x;
-- y';
CREATE ROLE admin;
ALTER ROLE admin WITH NOSUPERUSER NOLOGIN;
CREATE ROLE shop;
ALTER ROLE shop WITH CREATEDB NOLOGIN PASSWORD 'old' VALID UNTIL 'infinity';
COMMENT ON ROLE shop IS 'Closed by golem.';
GRANT golem_all_blog TO shop GRANTED BY postgres;
GRANT "a;b" TO shop GRANTED BY admin;
DO 'BEGIN CREATE ROLE released; END';
`
	now := &catalog{Users: []*userEntry{{Name: "admin", Super: true}, {Name: "shop", credentials: credentials{Methods: []method{{Hash: "new"}}}}}}
	ofExisting := []string{"ALTER ROLE shop WITH CREATEDB VALID UNTIL 'infinity'", `GRANT "a;b" TO shop`}
	all := slices.Concat([]string{`CREATE ROLE "a;b"`, "COMMENT ON ROLE \"a;b\" IS 'x;\n-- y'"}, ofExisting, []string{"DO 'BEGIN CREATE ROLE released; END'"})
	for onlyMissing, want := range map[bool][]string{false: all, true: lists.Without(all, ofExisting)} {
		if got := roleStatements(script, now, onlyMissing); !slices.Equal(got, want) {
			t.Errorf("onlyMissing = %v:\n%q\nwant:\n%q", onlyMissing, got, want)
		}
	}
}

func TestAStoppedMariaDBHasTheDataDirectoryOfItsInstallation(t *testing.T) {
	for _, dir := range []string{"/var/lib/mysql", "/var/lib/mariadb"} {
		root := t.TempDir()
		if err := os.MkdirAll(root+dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if got := usualMariaData(&port.World{Host: &host.Host{Root: root}}); got != dir {
			t.Errorf("the data in %s is looked for in %s", dir, got)
		}
	}
}
