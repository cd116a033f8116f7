package enginetest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// A timedServer answers by the clock of a clockHost, and notes the times of the requests.
type timedServer struct {
	*httptest.Server
	mu      sync.Mutex
	now     time.Duration
	askedAt []time.Duration
	// clients has the address of each request.
	clients []string
}

func newTimedServer(t *testing.T, h *clockHost, works func(now time.Duration) bool) *timedServer {
	s := &timedServer{}
	h.onStep = func(string) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.now = h.clock
	}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.askedAt, s.clients = append(s.askedAt, s.now), append(s.clients, r.RemoteAddr)
		if !works(s.now) {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(s.Close)
	return s
}

func (s *timedServer) checking(leaf *scrolls.Leaf) *scrolls.Leaf {
	attrs := scrolls.Attrs{"url": s.URL + "/" + leaf.Path}
	leaf.Checks = []*scrolls.Glyph{{Kind: "http", Leaf: leaf.Path, Attrs: attrs, Key: checks.Kinds[0].KeyOf(attrs)}}
	return leaf
}

func page(name string) *scrolls.Leaf {
	return withoutJitter(applytest.LeafOf(name, applytest.FileGlyph("/srv/"+name, "1")))
}

func TestAnAnswerFromBeforeTheEndOfTheWaitDoesNotCount(t *testing.T) {
	for name, leaves := range map[string]func() []*scrolls.Leaf{
		"a restart":                func() []*scrolls.Leaf { return workers(1, "/fake/run", "1") },
		"restarts in open leaves":  func() []*scrolls.Leaf { return workers(3, "/fake/run", "1") },
		"a file behind a cache":    func() []*scrolls.Leaf { return []*scrolls.Leaf{page("a")} },
		"such files in two leaves": func() []*scrolls.Leaf { return []*scrolls.Leaf{page("a"), page("b")} },
	} {
		for isNewGood, want := range map[bool]string{true: "settled", false: "rolled_back"} {
			t.Run(fmt.Sprint(name, ", ", want), func(t *testing.T) {
				h, all := newClockHost(t), leaves()
				server := newTimedServer(t, h, func(now time.Duration) bool { return (now >= oneWatch) == isNewGood })
				server.checking(all[0])
				r := h.run(all...)
				wantOutcomes(t, r, want)
				if isNewGood && r.Leaves[0].Attempts != 1 {
					t.Errorf("the old server's answers have used %d attempts", r.Leaves[0].Attempts)
				}
			})
		}
	}
}

func TestLeavesShareTheWaitForACache(t *testing.T) {
	h := newClockHost(t)
	server := newTimedServer(t, h, func(time.Duration) bool { return true })
	wantOutcomes(t, h.run(server.checking(page("a")), server.checking(page("b")), server.checking(page("c"))), "settled", "settled", "settled")
	h.took("three leaves", oneWatch)
	if len(slices.Compact(slices.Sorted(slices.Values(server.clients)))) != len(server.clients) {
		t.Errorf("a check reuses a connection, which an old worker would serve: %v", server.clients)
	}
}

func TestOnlyACheckOverTheNetworkWaitsForACache(t *testing.T) {
	h := newClockHost(t)
	wantOutcomes(t, h.run(probing(page("a"), "passes"), page("b")), "settled", "settled")
	h.took("a command's check", 0)
}

func TestAWatchAlsoServesAsTheWaitForACache(t *testing.T) {
	for _, onExhaust := range []string{"rollback", "keep"} {
		h := newClockHost(t)
		leaf := newTimedServer(t, h, func(time.Duration) bool { return true }).checking(restarted("site", "/fake/run", "1"))
		leaf.Policy.OnExhaust = onExhaust
		wantOutcomes(t, h.run(leaf), "settled")
		h.took("with on_exhaust "+onExhaust+", the leaf", oneWatch)
	}
}

func TestTheCheckOfAUnitRunsDuringTheWatch(t *testing.T) {
	for length, want := range map[string]time.Duration{"1s": oneWatch, "5s": 5 * time.Second} {
		h, leaf := newClockHost(t), restarted("site", "/fake/run", "1")
		leaf.Checks = []*scrolls.Glyph{{Kind: "unit", Leaf: "site", Attrs: scrolls.Attrs{"unit": "site", "for": length}, Key: "unit:site.service"}}
		wantOutcomes(t, h.run(leaf), "settled")
		h.took("a check for "+length, want)
	}
}

func TestALeafWhoseCheckFailsEarlyHoldsBackTheNextLeaf(t *testing.T) {
	for listensAt, nextBegins := range map[time.Duration]time.Duration{150 * time.Millisecond: 150 * time.Millisecond, oneWatch: oneWatch} {
		h, all := newClockHost(t), workers(2, "/fake/run", "1")
		newTimedServer(t, h, func(now time.Duration) bool { return now >= listensAt }).checking(all[0])
		wantOutcomes(t, h.run(all...), "settled", "settled")
		if began := h.when("w1", "leaf_started"); began != nextBegins {
			t.Errorf("if the first server answers after %s, the second leaf begins after %s", listensAt, began)
		}
	}
}

func TestTheEndOfARunAsksAgainAfterALaterLeafsWatch(t *testing.T) {
	h := newClockHost(t)
	release := func(version string) []*scrolls.Leaf {
		all := workers(2, "/fake/run", version)
		all[1].Policy.StaysUp = 2 * oneWatch
		return []*scrolls.Leaf{probing(all[0], "site"), all[1]}
	}
	h.run(release("1")...)
	h.probe = func(string) bool { return h.clock < 2*oneWatch } // the second leaf's server takes its change late
	if r := h.run(release("2")...); len(r.Worse) != 1 {
		t.Errorf("the run ends with %v:\n%s", r.Worse, applytest.ReportText(t, r))
	}
}
