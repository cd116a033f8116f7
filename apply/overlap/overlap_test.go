package overlap

import (
	"slices"
	"testing"
	"time"

	"golem/reconcilers/port"
)

const watch = 3 * time.Second

// watching opens a leaf that has only its watch left.
func watching(s *Leaves, f Footprint, since time.Duration) *Leaf {
	l := s.Begin(f)
	l.Share()
	l.Watch(since, watch)
	return l
}

// advance follows the steps until a leaf may continue, and returns that leaf, the time, and the times of the looks.
func advance(t *testing.T, s *Leaves, now time.Duration, down ...*Leaf) (next *Leaf, at time.Duration, looks []time.Duration) {
	t.Helper()
	for {
		switch step := s.Next(now); {
		case step.Resume != nil:
			step.Resume.Continue()
			return step.Resume, now, looks
		case step.Look != nil:
			looks = append(looks, now)
			s.Looked(now, now, func(l *Leaf) bool { return slices.Contains(down, l) })
		case step.WakeAt <= now || step.WakeAt == never:
			t.Fatalf("at %s, it sleeps until %s", now, step.WakeAt)
		default:
			now = step.WakeAt
		}
	}
}

func TestALeafBeginsOnlyBesideLeavesThatItDoesNotTouch(t *testing.T) {
	server := func(unit, program string) []port.Server {
		return []port.Server{{Unit: unit, Sockets: []string{unit}, Programs: []string{program}}}
	}
	down, worker := []port.Server{{Unit: "down", IsDown: true}}, []port.Server{{Unit: "worker"}}
	x := []string{"x"}
	for name, c := range map[string]struct {
		open, next Footprint
		overlap    bool
	}{
		"other names":               {Footprint{Changes: x}, Footprint{Changes: []string{"y"}}, true},
		"both use":                  {Footprint{Uses: x}, Footprint{Uses: x}, true},
		"both change":               {Footprint{Changes: x}, Footprint{Changes: x}, false},
		"uses a change":             {Footprint{Changes: x}, Footprint{Uses: x}, false},
		"changes a use":             {Footprint{Uses: x}, Footprint{Changes: x}, false},
		"replicas":                  {Footprint{Servers: server("a", "/bin/app")}, Footprint{Servers: server("b", "/bin/app")}, false},
		"different servers":         {Footprint{Servers: server("a", "/bin/app")}, Footprint{Servers: server("b", "/bin/db")}, true},
		"a server after a start":    {Footprint{Servers: down}, Footprint{Servers: server("b", "/bin/app")}, false},
		"a start after a server":    {Footprint{Servers: server("b", "/bin/app")}, Footprint{Servers: down}, true},
		"a server after its worker": {Footprint{Servers: worker}, Footprint{Servers: server("b", "/bin/app")}, true},
	} {
		var s Leaves
		l := watching(&s, c.open, 0)
		if s.MayBegin(c.next) != c.overlap {
			t.Errorf("%s: the leaves overlap: %t", name, !c.overlap)
		}
		if s.End(l); !s.MayBegin(c.next) {
			t.Errorf("%s: the leaf waits for one that has ended", name)
		}
	}
}

func TestNoLeafBeginsBesideABusyOneOrAfterAFailure(t *testing.T) {
	var s Leaves
	first, busy := watching(&s, Footprint{}, 0), s.Begin(Footprint{})
	if s.MayBegin(Footprint{}) {
		t.Error("a leaf begins before the one above it shares its watch")
	}
	busy.Share()
	first.Fail()
	if s.End(first); s.MayBegin(Footprint{}) {
		t.Error("a leaf overlaps after a failure")
	}
	if s.End(busy); !s.MayBegin(Footprint{}) {
		t.Error("no leaf begins alone after a failure")
	}
}

func TestEachLookCoversAllWatchesAndNoWatchEndsEarly(t *testing.T) {
	var s Leaves
	var all []*Leaf
	for i := range 100 {
		all = append(all, watching(&s, Footprint{}, time.Duration(i)*time.Millisecond))
	}
	if step := s.Next(time.Second); !slices.Equal(step.Look, all) {
		t.Fatalf("a look covers %d leaves", len(step.Look))
	}
	now, looks := time.Duration(0), 0
	for i, want := range all {
		l, at, more := advance(t, &s, now)
		if now, looks = at, looks+len(more); l != want || at < want.since+watch || at > want.since+watch+firstLook {
			t.Fatalf("leaf %d continues at %s, or another does", i, at)
		}
		s.End(l)
	}
	if looks > 6 {
		t.Errorf("it looks %d times", looks)
	}
}

func TestALaterLeafLearnsAtOnceThatItsUnitIsDownButEndsInOrder(t *testing.T) {
	var s Leaves
	first, second := watching(&s, Footprint{}, 0), watching(&s, Footprint{}, 0)
	if l, at, _ := advance(t, &s, 0, second); l != second || at != firstLook {
		t.Fatalf("the first leaf continues, or the second at %s", at)
	}
	second.RecordUndo(firstLook)
	second.AwaitTurn()
	l, at, _ := advance(t, &s, firstLook)
	if _, followsUndo := first.EarlierUndo(); l != first || at != watch || followsUndo {
		t.Fatalf("the second leaf ends first, or the first at %s, after an undo: %t", at, followsUndo)
	}
	first.RecordUndo(at)
	s.End(first)
	l, _, _ = advance(t, &s, at)
	if undoneAt, _ := second.EarlierUndo(); l != second || undoneAt != watch {
		t.Errorf("the second leaf knows of an undo at %s", undoneAt)
	}
}

func TestARetryWaitsForEarlierLeavesUnlessTheyFailToo(t *testing.T) {
	for earlierFails, want := range map[bool]time.Duration{false: watch, true: time.Second} {
		var s Leaves
		first, second := watching(&s, Footprint{}, 0), s.Begin(Footprint{})
		if earlierFails {
			first.Fail()
		}
		second.Fail()
		second.Retry(time.Second)
		l, at, _ := advance(t, &s, 0)
		if !earlierFails && l == first {
			s.End(first)
			l, at, _ = advance(t, &s, at)
		}
		if l != second || at != want {
			t.Errorf("if the earlier leaf fails (%t), the retry comes at %s, want %s", earlierFails, at, want)
		}
	}
}
