package enginetest

import (
	"strings"
	"syscall"
	"testing"

	"golem/apply"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
)

func TestAnUnfinishedUpgradeDowngradesNoServerThatDpkgHasSetUp(t *testing.T) {
	t.Parallel()
	unfinished := func() *doomedRun {
		d := doomedUpgrade(t, "redis-server")
		d.Fault = func(op, command string) error {
			if op == "ran" && strings.HasPrefix(command, "apt-get") && d.stands() {
				return syscall.EIO
			}
			return nil
		}
		r, err := d.Enact(applytest.Upgrade())
		if err != nil || r.UndoComplete {
			t.Fatalf("%v, undo_complete is %t", err, r.UndoComplete)
		}
		applytest.Says(t, applytest.ReportText(t, r), "converted", "Not rolled back")
		d.Fault = func(string, string) error { return nil }
		if _, err := d.Recover(); err == nil {
			t.Fatal("golem recover succeeds")
		}
		d.Content(t, "/usr/bin/server", "program 7")
		return d
	}

	d := unfinished()
	back := apply.Options{Scroll: upgrade.Scroll(upgrade.Wish{Back: true}, scrolls.BuiltinPolicy), Lineage: port.UpgradeLineage}
	back.Run.Command = apply.CommandRollbackUpgrade
	d.MustEnact(back)
	d.Same("after the rollback that a person asked for", d.found)

	d = unfinished()
	if err := forgetPending(d.UnitHost, scrolls.Key(d.Snapshot(t).Owed[0].Resource)); err != nil {
		t.Fatal(err)
	}
	d.MustEnact(applytest.Upgrade())
	d.Content(t, "/usr/bin/server", "program 7")
}
