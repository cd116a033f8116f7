package history

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

var firstRun = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

// historyOf reads one word for each revision. Revision 1 is a release without a checkpoint, and is not written.
//
//	ok, failed  a release, which takes the checkpoint with its revision's number
//	auto        the automatic rollback of the revision before
//	back        a plain rollback of the revision before
//	dataN       a rollback with the data of checkpoint N, which takes a checkpoint of the displaced data
func historyOf(t *testing.T, words string) *History {
	h := &History{Scroll: "web"}
	for i, word := range strings.Fields("first " + words) {
		number, started := i+1, firstRun.Add(time.Duration(i)*time.Hour)
		rev := &state.Revision{Number: number, Run: state.Run{Command: "apply", Started: started}}
		rev.Leaves = []state.LeafOutcome{{Leaf: "app", Outcome: state.Settled}}
		h.Revisions = append(h.Revisions, rev)
		c := &Checkpoint{ID: strconv.Itoa(number), Scroll: "web", Leaf: "app", Key: "compose:app", Revision: number, RunStarted: started, TakenAt: started}
		switch word {
		case "first":
		case "ok":
			h.Checkpoints = append(h.Checkpoints, c)
		case "failed":
			h.Checkpoints, rev.Leaves[0].Outcome = append(h.Checkpoints, c), "rolled_back"
		case "auto":
			rev.Run.Command, rev.Run.Target = state.CommandReturn, number-2
		case "back":
			rev.Run.Command, rev.Run.Target = state.CommandRollback, number-2
		default:
			source := h.Named(strings.TrimPrefix(word, "data"), -1)
			if len(source) != 1 {
				t.Fatalf("%s names no checkpoint", word)
			}
			source[0].RestoredBy, source[0].RestoreStarted, c.IsDisplaced = number, started, true
			rev.Run.Command, rev.Run.Target, h.Checkpoints = state.CommandRollback, source[0].Revision-1, append(h.Checkpoints, c)
		}
	}
	return h
}

func idsOf(all []*Checkpoint) string {
	var ids []string
	for _, c := range all {
		ids = append(ids, c.ID)
	}
	return strings.Join(ids, " ")
}

func TestWhichCheckpointsLeadBackAndWhichMayGo(t *testing.T) {
	for _, c := range []struct{ rule, history, openRow, extras string }{
		{"the last two releases keep their checkpoints", "ok ok ok ok", "", "2 3"},
		{"a failure does not count as a release", "ok ok failed", "4", ""},
		{"a row keeps its first and its newest failure", "ok failed failed failed failed", "3 4 5 6", "4 5"},
		{"a success ends a row", "failed failed ok", "", ""},
		{"two later releases free a row", "failed failed ok ok", "", "2 3"},
		{"an automatic rollback makes a release an attempt", "ok auto failed", "2 4", ""},
		{"a plain rollback leaves the migrated data", "ok back", "2", ""},
		{"a restore ends a row", "failed data2", "", ""},
		{"a row after a restore keeps its own first failure", "failed data2 failed failed failed", "4 5 6", "5"},
		{"a restore of the displaced data opens the row again", "failed data2 data3", "2", ""},
		{"displaced data never goes", "failed data2 ok ok ok", "", "2 4"},
		{"an old checkpoint stays while it is the last one restored", "ok ok ok ok data2", "", "3"},
	} {
		t.Run(c.rule, func(t *testing.T) {
			h := historyOf(t, c.history)
			if got := idsOf(slices.Concat(h.OpenRows()...)); got != c.openRow {
				t.Errorf("the open row is %q, want %q", got, c.openRow)
			}
			if got := idsOf(h.Extras()); got != c.extras {
				t.Errorf("the extras are %q, want %q", got, c.extras)
			}
		})
	}
}

func TestTheWayBackFromARowIsItsFirstCheckpoint(t *testing.T) {
	h := historyOf(t, "ok failed failed failed")
	if first := h.FirstAttempt(h.Checkpoints[3]); first.ID != "3" || h.CodeOf(first) != 2 {
		t.Errorf("the way back is checkpoint %s, with the code of revision %d", first.ID, h.CodeOf(first))
	}
}

func TestACheckpointOfARunThatTheJournalLostIsNamedByItsID(t *testing.T) {
	h := historyOf(t, "failed")
	own, lost := h.Checkpoints[0], *h.Checkpoints[0]
	lost.ID, lost.RunStarted = "lost", firstRun.Add(time.Minute)
	h.Checkpoints = []*Checkpoint{&lost, own}
	if got := fmt.Sprintf("%s %s %s", h.NameOf(&lost), h.NameOf(own), idsOf(h.Named("", 2))); got != "lost 2 2" {
		t.Errorf("the two names, and the checkpoints of revision 2: %s", got)
	}
	if !h.HasSucceeded(&lost) || h.HasSucceeded(own) {
		t.Error("the lost run has the outcome of the journal's run with its number")
	}
}

func TestDataIsSharedIfOnePlaceHoldsTheOther(t *testing.T) {
	c := &Checkpoint{Key: "compose:app", Parts: []Part{
		{DataItem: port.DataItem{Name: "files", Path: "/srv/app"}, Except: []string{"/srv/app/cache"}},
		{DataItem: port.DataItem{Name: "rows", Database: "database:shop"}},
	}}
	for entries, want := range map[string]string{
		"/srv/app": "files", "/srv/app/uploads": "files", "/srv": "files", "database:shop": "rows",
		"/srv/app2": "", "/srv/app/cache/a": "", "/srv !/srv/app": "", "database:blog": "",
	} {
		other := &scrolls.Glyph{Key: "command:migrate", Attrs: scrolls.Attrs{"checkpoint": port.AnyList(strings.Fields(entries))}}
		if got := new(History).SharedData(c, other); got != want {
			t.Errorf("%s shares %q, want %q", entries, got, want)
		}
	}
}
