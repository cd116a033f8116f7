package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
)

// A pacedFleet notes the hosts that change at the same time.
type pacedFleet struct {
	*simFleet
	rounds [][]*simHost
}

func (f *pacedFleet) Each(ctx context.Context, hosts []*simHost, mayStart func(*simHost) bool, do func(*simHost)) {
	if mayStart != nil {
		if hosts = filter(hosts, mayStart); len(hosts) > 0 {
			f.rounds = append(f.rounds, hosts)
		}
	}
	f.simFleet.Each(ctx, hosts, nil, do)
}

// Apply fails without a change on a host that is away.
func (f *pacedFleet) Apply(ctx context.Context, h *simHost) {
	if h.isAway {
		h.status = Failed
		return
	}
	f.simFleet.Apply(ctx, h)
}

func (*pacedFleet) CompareChecks(context.Context, *simHost, bool) {}

func (f *pacedFleet) rollOut(pace Pace, rollbackAll bool) {
	for _, h := range f.hosts {
		if h.isPaused {
			h.status = Paused
		} else if h.changes {
			h.status = Pending
		}
	}
	order := f.order()
	batches := order.Batches(BatchSize{}, func(h *simHost) bool { return h.status != Done })
	r := Rollout[*simHost]{Order: order, Hosts: f, Batches: batches, MaxFailures: -1, Pace: pace, RollbackAll: rollbackAll}
	r.Run(context.Background())
}

func TestTheHostsOfAGroupTakeTurns(t *testing.T) {
	first, reboots := Pace{OneFirst: true}, Pace{OneFirst: true, OneByOne: true}
	for _, c := range []struct {
		hosts       string // each is NAME:GROUPS:TRAIT
		pace        Pace
		rollbackAll bool
		want        string
	}{
		{"a:web: b:web: c:web: d:db: e:db:", first, false, "[[a d] [b c e]]"},
		{"a:: b:: c::", first, false, "[[a] [b c]]"},
		{"a:all,web: b:all,db:", first, false, "[[a b]]"},
		{"a:web:fails b:web: c:db: d:db:", first, false, "[[a c] [d]]"},
		{"a:web:idle b:web:paused c:web:away d:web:fails e:web:", first, false, "[[c] [d]]"},
		{"a:web: b:web:fails c:web:", first, false, "[[a] [b c]]"},
		{"a:web,live: b:web,live: c:db,live: d:db,live:", first, false, "[[a] [b c] [d]]"},
		{"a:web: b:web: c:web: d:db:", reboots, false, "[[a d] [b] [c]]"},
		{"a:web: b:web:fails c:web:", reboots, false, "[[a] [b]]"},
		{"a:web: b:web:fails c:web:", reboots, true, "[[a] [b] [b] [a]]"},
		{"a:web:fails b:web:", Pace{OneByOne: true}, false, "[[a] [b]]"},
	} {
		f := &pacedFleet{simFleet: &simFleet{}}
		for host := range strings.FieldsSeq(c.hosts) {
			parts := strings.Split(host, ":")
			h := &simHost{name: parts[0], changes: parts[2] != "idle", applyFails: parts[2] == "fails", isPaused: parts[2] == "paused", isAway: parts[2] == "away"}
			h.Groups = strings.FieldsFunc(parts[1], func(r rune) bool { return r == ',' })
			f.hosts = append(f.hosts, h)
		}
		if f.rollOut(c.pace, c.rollbackAll); fmt.Sprint(f.rounds) != c.want {
			t.Errorf("%s with %+v: the rounds are %s, want %s", c.hosts, c.pace, f.rounds, c.want)
		}
	}
}

func TestLawAChangeThatFailsEverywhereReachesOneHostOfEachGroup(t *testing.T) {
	t.Cleanup(steady.Cases(1000, 20000))
	rapid.Check(t, func(t *rapid.T) {
		f := &pacedFleet{simFleet: drawFleet(t, Forward)}
		for _, h := range f.hosts {
			h.applyFails = true
		}
		f.rollOut(Pace{OneFirst: true}, false)
		for _, h := range filter(f.hosts, f.WasTried) {
			for _, other := range filter(f.hosts, f.WasTried) {
				if other != h && slices.ContainsFunc(h.Groups, func(group string) bool { return slices.Contains(other.Groups, group) }) {
					t.Fatalf("%s and %s of one group both have the change", h, other)
				}
			}
		}
	})
}
