package backup

import (
	"testing"

	"golem/reconcilers/kinds/database"
	"golem/reconcilers/system/room"
)

// newShopWithRoom skips a test if a verification would refuse the disk of the temporary root.
func newShopWithRoom(t *testing.T) *rig {
	t.Helper()
	r := newShop(t)
	if err := room.Check(r.root, 2*emptyServerSize); err != nil {
		t.Skip(err)
	}
	return r
}

func TestAcceptingAChangingTableAcceptsNoOtherTableAndNoLoss(t *testing.T) {
	r := newShop(t)
	r.run("run")
	r.server.changing = []string{"public.cache"}
	r.refuses("may lack the rows of the table public.cache", "run")
	r.run("accept", "postgresql-shop")
	r.says(r.run("run"), "Warning: The dump of postgresql-shop may lack the rows of the table public.cache")
	r.run("check")

	r.server.changing = []string{"public.cache", "public.orders"}
	r.refuses("may lack the rows of the table public.orders", "run")
	r.run("accept", "postgresql-shop")
	r.server.rows["shop"] = ""
	r.refuses("The backup is not whole", "run")
}

func TestAMissingObjectFailsTheCheckUntilItIsAccepted(t *testing.T) {
	for command, args := range map[string][]string{"verify": nil, "verify-if-due": nil, "restore": {"latest", "postgresql-shop"}} {
		r := newShopWithRoom(t)
		r.run("run")
		r.server.missing = []database.Missing{{Object: "the index public.names", Cause: "it fails"}}
		if _, err := r.try(append([]string{command}, args...)...); (err != nil) != (command == "verify") {
			t.Errorf("%s ends with %v", command, err)
		}
		r.run("run")
		r.refuses("the index public.names (it fails)", "check")
		r.run("accept", "postgresql-shop")
		r.run("check")
	}
}

func TestAVerificationByHandDoesNotPostponeTheFirstWeeklyOne(t *testing.T) {
	r := newShopWithRoom(t)
	r.refuses("no whole snapshot", "verify")
	r.run("run")
	r.says(r.run("verify"), "postgresql-shop restores whole: 1 table, 5 rows")
	r.says(r.run("verify-if-due"), "restores whole")
	r.hides(r.run("verify-if-due"), "restores whole")
	if left := r.glob("/var/lib/golem-restic/verify/*"); len(left) > 0 {
		t.Errorf("%s stays", left)
	}
}
