package checkpoint

import (
	"strings"
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
)

func TestABadEntryGetsOneProblem(t *testing.T) {
	const project, command = "/srv/photos", ""
	for _, c := range []struct{ dir, entries, want string }{
		{project, "db html !html/data ./config . !./config/cache /mnt/photos !/srv/photos/config/tmp", ""},
		{command, "database:shop database:shop:mariadb /var/lib/shop/ !/var/lib/shop/uploads", ""},
		{project, "database:shop", "Not a volume or a path"},
		{project, "~/data", "Not a volume or a path"},
		{project, "!", "Not a volume or a path"},
		{project, "./data/*.db", "Not a plain path"},
		{project, "./data !./dta/library", "Nothing to leave out"},
		{project, "db !db", "Nothing to leave out"},
		{project, "..", "Not an application's data"},
		{command, "/var/lib", "Not an application's data"},
		{command, "./data", "Not a path or a database"},
		{command, "postgres://db.example/shop", "Not a path or a database"},
		{command, "!database:shop", "Not a database's key"},
	} {
		var got []string
		for _, p := range Check(scrolls.Attrs{Argument: port.AnyList(strings.Fields(c.entries))}, c.dir) {
			got = append(got, p.Summary)
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, want %q", c.entries, got, c.want)
		}
	}
}
