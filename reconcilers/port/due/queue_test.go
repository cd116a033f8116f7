package due

import (
	"errors"
	"slices"
	"testing"
)

var reloadA, reloadB, restartC, ofOtherUnit = ID{"a", "reload"}, ID{"b", "reload"}, ID{"c", "restart"}, ID{"d", "reload"}

func newQueue() *Queue {
	q := &Queue{}
	q.AddToUnit(reloadA, "web", Reload, false)
	q.AddToUnit(reloadB, "web", Reload, false)
	q.AddToUnit(restartC, "web", Restart, false)
	q.AddToUnit(ofOtherUnit, "db", Reload, false)
	return q
}

func requestAll(q *Queue, leaf string, step int64) {
	for _, id := range []ID{reloadA, reloadB, restartC, ofOtherUnit} {
		q.Request(id, Cause{Leaf: leaf, Step: step})
	}
}

func TestAnActionServesTheTriggersOfItsUnitThatAskForNoMore(t *testing.T) {
	for action, want := range map[string][]ID{Reload: {reloadA, reloadB}, Restart: {reloadA, reloadB, restartC}} {
		q := newQueue()
		requestAll(q, "a", 1)
		if got := q.Load(reloadA, action); !slices.Equal(got, want) || q.Waits(reloadB) || !q.IsDue(reloadB) {
			t.Errorf("a %s serves %v, want %v, which stay due until they are proven", action, got, want)
		}
		q.Prove(reloadA, action)
		if q.IsDue(reloadB) || q.IsDue(restartC) != (action == Reload) || !q.Waits(ofOtherUnit) {
			t.Errorf("after a %s, the queue has %+v", action, q.TakeChanges())
		}
	}
}

func TestARequestDuringTheWatchStaysDue(t *testing.T) {
	q := newQueue()
	requestAll(q, "a", 1)
	q.Load(reloadA, Restart)
	q.Request(reloadB, Cause{Leaf: "b", Step: 2})
	q.Prove(reloadA, Restart)
	if !q.Waits(reloadB) || !slices.Equal(q.FiredBy(reloadA, Reload), []string{"b"}) {
		t.Errorf("the later request is lost, or is charged to %v", q.FiredBy(reloadA, Reload))
	}
}

func TestOnlyARestartThatMayFireTurnsAReloadIntoOne(t *testing.T) {
	q := newQueue()
	q.AddToUnit(ID{"left", "restart"}, "web", Restart, true)
	q.Request(ID{"left", "restart"}, Cause{})
	if q.NeedsRestart(reloadA) {
		t.Error("an excluded trigger causes a restart")
	}
	requestAll(q, "a", 1)
	if !q.NeedsRestart(reloadA) || q.NeedsRestart(ofOtherUnit) {
		t.Error("the restart is not that of its own unit")
	}
	q.SetFailed("c", true)
	if q.NeedsRestart(reloadA) {
		t.Error("the trigger of a failed leaf causes a restart")
	}
}

func TestAnUndoRenewsOnlyTheTriggersThatHaveLoadedIt(t *testing.T) {
	q := newQueue()
	requestAll(q, "a", 1)
	q.Serve(reloadA, Reload)
	q.Request(ofOtherUnit, Cause{})
	q.Undo([]int64{1}, "b")
	if !q.Waits(reloadA) || q.IsDue(reloadB) || q.IsDue(restartC) || !q.Waits(ofOtherUnit) {
		t.Errorf("the queue has %+v", q.TakeChanges())
	}
}

func TestFiredByListsTheUnprovenLeavesNewestFirst(t *testing.T) {
	q := newQueue()
	requestAll(q, "proven", 1)
	q.Serve(reloadA, Restart)
	q.Request(restartC, Cause{Leaf: "old", Step: 2})
	q.Request(reloadA, Cause{})
	q.Request(reloadB, Cause{Leaf: "undone", Step: 3})
	q.Request(reloadA, Cause{Leaf: "new", Step: 4})
	q.Undo([]int64{3})
	if got := q.FiredBy(reloadA, Restart); !slices.Equal(got, []string{"new", "old"}) {
		t.Errorf("the trigger is fired by %v", got)
	}
}

func TestANoteKeepsTheUnitsThatAFailedActionTookDown(t *testing.T) {
	q, boot := &Queue{}, func() string { return "boot" }
	db := q.Unit("db")
	err := errors.Join(db.BeginAction(&Note{Unit: "db", Along: []string{"app", "job"}}), db.BeginAction(nil), db.BeginAction(&Note{Unit: "db"}))
	q.Forget("job")
	if err != nil || !q.Ran("app") || q.Ran("job") {
		t.Errorf("the note is %+v: %v", db.Note(), err)
	}

	for name, ran := range map[string]bool{"boot": true, "next boot": false} {
		later := &Queue{}
		if err := later.DecodeNotes(q.EncodeNotes(boot), func() string { return name }); err != nil || later.Ran("app") != ran {
			t.Errorf("in the %s, the journal's note is %+v: %v", name, later.Unit("db").Note(), err)
		}
	}
	db.Close()
	if q.EncodeNotes(boot) != "" || !q.Ran("db") {
		t.Errorf("the journal keeps %q of a unit that has stayed up", q.EncodeNotes(boot))
	}
}

func TestACountNamesTheActionsUnlessAllAreTheSame(t *testing.T) {
	for want, c := range map[string]Count{"3 times": {Restarts: 3}, "2 restarts and 1 reload": {2, 1}, "2 reloads": {Reloads: 2}} {
		if got := c.Text(Restart); got != want {
			t.Errorf("%+v is %q, want %q", c, got, want)
		}
	}
}
