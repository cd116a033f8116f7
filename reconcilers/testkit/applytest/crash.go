package applytest

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/e2e/steady"
	"golem/plan"
	"golem/scrolls"
)

// With these environment variables, the test binary applies a scroll, and kills itself at the N-th change to the host or
// the journal.
const (
	childDir = "GOLEM_TEST_CHILD_DIR"
	childAct = "GOLEM_TEST_CHILD_ACT"
	childN   = "GOLEM_TEST_CHILD_N"
)

// Main is the TestMain of a package that uses MustDie. In MustDie's child process, it applies a scroll instead of
// running tests. The callback gets a scenario's name, sets up the fake programs, and returns the scroll, or nil for a
// destroy.
func Main(m *testing.M, story func(h *TempHost, act string) *scrolls.Scroll) {
	if dir := os.Getenv(childDir); dir != "" {
		h := &TempHost{Dir: dir, RootDir: filepath.Join(dir, "root")}
		os.Exit(h.child(story(h, os.Getenv(childAct)), os.Getenv(childN))) //nolint:forbidigo // this is the child's main
	}
	m.Run()
}

// child applies a scroll, and kills its own process at the n-th write to the host or the journal; number is n in
// decimal. If the run ends before that write, child returns an exit code.
func (h *TempHost) child(scroll *scrolls.Scroll, number string) int {
	n, err := strconv.Atoi(number)
	if err != nil {
		return 2
	}
	calls := 0
	report, err := h.ApplyWith(scroll, "crash", func(string, string) error {
		if calls++; calls == n {
			_ = unix.Kill(os.Getpid(), unix.SIGKILL)
			select {} // the signal is on its way
		}
		return nil
	})
	if err != nil || report.Partial() {
		fmt.Fprintf(os.Stderr, "%v %+v\n", err, Failures(report))
		return 1
	}
	return 0
}

// StrangersEdit is the text with which tests simulate a manual edit of a managed file.
const StrangersEdit = "a stranger's\n"

// ChildCommand returns a child process that applies the scenario named act, and kills itself at its n-th change.
func (h *TempHost) ChildCommand(act string, n int) *exec.Cmd {
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), childDir+"="+h.Dir, childAct+"="+act, childN+"="+strconv.Itoa(n))
	return cmd
}

// MustDie runs ChildCommand, and fails the test unless the child is killed. The package's TestMain must call Main.
func (h *TempHost) MustDie(t *testing.T, act string, n int) {
	t.Helper()
	out, err := h.ChildCommand(act, n).CombinedOutput()
	if err == nil {
		t.Fatalf("%s has no change %d to be killed at", act, n)
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Fatalf("%s, to be killed at %d: %v\n%s", act, n, err, out)
	}
	t.Logf("killed at %d", n)
}

// SomeOf picks the calls at which a test injects a fault. With every = 10, it picks one of the calls 1 to 10 at
// random, one of 11 to 20, and so on. A soak run splits all calls among its shards, and adds this shard's share.
func SomeOf(t *testing.T, calls, every int) []int {
	t.Helper()
	seed, err := strconv.ParseUint(flag.Lookup("rapid.seed").Value.String(), 0, 64)
	must(t, err)
	name := fnv.New64a()
	name.Write([]byte(t.Name()))
	draw := rand.New(rand.NewPCG(seed, name.Sum64()))
	var some []int
	for first := 1; first <= calls; first += every {
		length := min(every, calls-first+1)
		drawn := first + draw.IntN(length)
		for n := first; n < first+length; n++ {
			if n == drawn || steady.InShard(t, n) {
				some = append(some, n)
			}
		}
	}
	t.Logf("of %d calls, disturbed at %v; -rapid.seed=%d draws the same", calls, some, seed)
	return some
}

// CallsOf applies a scroll, and counts the writes to the host or the journal that the filter accepts. A nil filter
// accepts all.
func (h *TempHost) CallsOf(t Tester, s *scrolls.Scroll, may func(op string) bool) int {
	calls := 0
	report, err := h.ApplyWith(s, "crash", func(op, _ string) error {
		if may == nil || may(op) {
			calls++
		}
		return nil
	})
	if err != nil || report.Partial() {
		t.Fatalf("undisturbed, it does not settle: %v %+v", err, Failures(report))
	}
	return calls
}

// A Death is the value of a panic that simulates a kill.
type Death struct{ At string }

// Dies calls run, and reports whether a Death ended it.
func Dies(run func()) (died bool) {
	defer func() {
		why := recover()
		if _, died = why.(Death); why != nil && !died {
			panic(why)
		}
	}()
	run()
	return false
}

// DiesAt applies a scroll, and simulates a kill at the n-th change after planning. It returns false if the run has fewer.
func (h *TempHost) DiesAt(t Tester, s *scrolls.Scroll, n int) (died bool) {
	left := -1
	approve := func(*plan.Plan) (bool, error) {
		left = n
		return true, nil
	}
	return Dies(func() {
		report, err := h.ApplyAs(context.Background(), apply.Options{Scroll: s, Lineage: "run", Approve: approve}, func(op, _ string) error {
			if left--; left == 0 {
				panic(Death{At: op})
			}
			return nil
		})
		if err != nil || report.Partial() {
			t.Fatalf("apply %s: %v %+v", Describe(s), err, Failures(report))
		}
	})
}
