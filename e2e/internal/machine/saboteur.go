package machine

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// A Saboteur stands before programs in the machine's PATH. It counts golem's calls of
// them, and at one of them kills golem or the program.
type Saboteur struct{ M *Machine }

// The ways in which the n-th call goes wrong.
const (
	KilledAtStart = "start" // golem dies as the program starts; the program goes on without it
	KilledAtEnd   = "end"   // the program has ended, and golem dies before it knows
	KilledUnder   = "under" // the program dies under golem, before it does anything
	KilledMidway  = "mid"   // the program dies under golem while it works; what it started goes on
)

// killsGolem is a kill that is root's, whichever user of the test's machine runs it. Debian 11's works under no other name.
const killsGolem = "/usr/local/lib/kill"

func NewSaboteur(m *Machine, programs ...string) Saboteur {
	m.T.Helper()
	// golem calls systemctl --user as that user. Such a call is counted, too, and has to be able to kill golem.
	m.Sh("cd /dev/shm; touch calls killed; chmod 666 calls killed; install -m 4755 /bin/kill " + killsGolem)
	m.T.Cleanup(func() { m.Run("rm", "-f", killsGolem) })
	for _, name := range programs {
		real := strings.TrimSpace(m.Must("sh", "-c", "command -v "+name))
		// What only reads is left out of the count, but for a soak: a golem that dies then
		// dies between two changes all the same.
		reads := "*' show '*|*' is-enabled '*|*' list-units '*|*' -s '*|*' --print-'*|*' --assert-'*|*' --compare-'*|*' ps '*|*' ls '*|*' version '*|*' inspect '*|*' logs '*|*' --help '*"
		if steady.Soak.Runs() {
			reads = "nothing"
		}
		m.Write("/usr/local/bin/"+name, `#!/bin/sh
case " $* " in `+reads+`) exec `+real+` "$@" ;; esac
n=$(($(cat /dev/shm/calls 2>/dev/null || echo 0) + 1))
echo $n >/dev/shm/calls
if [ "$n" = "$(cat /dev/shm/kill-at 2>/dev/null)" ]; then
	echo "$0 $*" >/dev/shm/killed
	case $(cat /dev/shm/kill-how) in
	start) `+killsGolem+` -9 $PPID; sleep 0.2 ;;
	end) `+real+` "$@"; `+killsGolem+` -9 $PPID; exit 0 ;;
	under) kill -9 $$ ;;
	mid) `+real+` "$@" & sleep 0.25; kill -9 $! 2>/dev/null; wait $!; exit $? ;;
	esac
fi
exec `+real+` "$@"
`)
		m.Must("chmod", "755", "/usr/local/bin/"+name)
		m.T.Cleanup(func() { m.Run("rm", "/usr/local/bin/"+name) })
	}
	return Saboteur{m}
}

// At arms the saboteur for one run of golem. It says which call it struck at, "" if the
// run had fewer.
func (s Saboteur) At(n int, how string, run func()) string {
	s.M.T.Helper()
	s.M.Sh(fmt.Sprintf(": >/dev/shm/killed; echo 0 >/dev/shm/calls; echo %d >/dev/shm/kill-at; echo %s >/dev/shm/kill-how", n, how))
	run()
	struck := s.M.Sh("cat /dev/shm/killed 2>/dev/null || true; rm -f /dev/shm/kill-at")
	return strings.TrimSpace(struck)
}

// Walk kills golem and its programs at a call of an apply or of a destroy that is drawn, in a soak at
// those of its shard. After each, recovery leaves the host as it was
// before or as it is after (the scroll must be one leaf), the next apply settles, and destroy
// gives the host back.
func (s Saboteur) Walk(act, scroll string) {
	m := s.M
	m.T.Helper()
	m.Declare(scroll)
	found := m.Print()
	if !steady.Soak.Runs() {
		const early = 5 // a call that nearly every run has: to count them first costs as much as all else
		i := steady.Some(m.T, early*len(killWays), 1)[0]
		n, how := i/len(killWays), killWays[i%len(killWays)]
		if calls := s.strike(act, how, 1+n, found, nil); calls > 0 && s.strike(act, how, 1+n%calls, found, nil) > 0 { // there were fewer
			m.T.Errorf("%s calls less than before", act)
		}
		return
	}
	m.Apply()
	applied := WithoutTimes(m.Print())
	m.Destroy()
	m.Same("before the walk, after destroy", found)
	for n, how := range KillsOfShard(m.T) {
		if m.T.Failed() || s.strike(act, how, n, found, applied) > 0 {
			return
		}
	}
}

var killWays = []string{KilledAtStart, KilledAtEnd, KilledUnder, KilledMidway}

// KillsOfShard yields the calls and ways of the kills in this shard of a soak, and outside a soak one kill at the first call.
// The loop stops at a call that the run does not have.
func KillsOfShard(t testing.TB) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		if !steady.Soak.Runs() {
			yield(1, killWays[steady.Some(t, len(killWays), 1)[0]])
			return
		}
		for n := 1; ; n++ {
			for i, how := range killWays {
				if steady.InShard(t, n+2*i) && !yield(n, how) { // each shard has all ways, at different calls
					return
				}
			}
		}
	}
}

// Called is how many calls were made.
func (s Saboteur) Called() int {
	s.M.T.Helper()
	n, err := strconv.Atoi(strings.TrimSpace(s.M.Read("/dev/shm/calls")))
	s.M.Check(err)
	return n
}

// Walks are the commands in which a walk can kill.
var Walks = []string{"apply", "destroy"}

// Acts runs a test of an apply or of a destroy, as chance has it, and in a soak of both, each on a machine of
// its own.
func Acts(t *testing.T, test func(t *testing.T, act string)) {
	for _, i := range steady.Outer(t, len(Walks), 1) {
		act := Walks[i]
		t.Run(act, func(t *testing.T) {
			t.Parallel()
			test(t, act)
		})
	}
}

// strike is one step of the walk. If there was no n-th call, it says how many there were. The host that an apply without a kill
// leaves may be left out: then the next apply's has to do.
func (s Saboteur) strike(act, how string, n int, found, applied []string) (calls int) {
	m := s.M
	m.T.Helper()
	if act == "destroy" {
		m.Apply()
		applied = WithoutTimes(m.Print())
	}
	struck := s.At(n, how, func() { m.Run("golem", act, "--auto-approve", Site) })
	if struck == "" {
		if calls = s.Called(); calls == 0 {
			m.T.Fatalf("%s called nothing", act)
		}
		m.Destroyed()
		m.Same(act+" without a kill, after destroy", found)
		return calls
	}
	at := fmt.Sprintf("%s, %s at call %d (%s)", act, how, n, strings.Fields(struck))
	m.T.Log(at)
	if a := m.Run("golem", "recover"); a.Code != 0 {
		m.T.Fatalf("%s: recover: exit %d\n%s%s", at, a.Code, a.Stdout, a.Stderr)
	}
	now := m.Print()
	m.Apply()
	settled := WithoutTimes(m.Print())
	if applied == nil {
		m.Settled()
		applied = settled
	}
	// A destroy may have settled its leaf and died in the last wave: then it is between.
	if act == "apply" && !slices.Equal(now, found) && !slices.Equal(WithoutTimes(now), applied) {
		m.T.Errorf("%s: the host is neither as before nor as after. To before:\n%sTo after:\n%s", at, harness.Difference(found, now), harness.Difference(applied, WithoutTimes(now)))
	}
	if diff := harness.Difference(applied, settled); diff != "" {
		m.T.Errorf("%s, and after the next apply:\n%s", at, diff)
	}
	m.Destroy()
	m.Same(at+", and after destroy", found)
	return 0
}

// Destroyed takes back what is applied, if anything is.
func (m *Machine) Destroyed() {
	m.T.Helper()
	if strings.Contains(m.Golem(0, "state", "list", "--json").Stdout, `"key"`) {
		m.Destroy()
	}
}
