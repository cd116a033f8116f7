package enginetest

import (
	"context"
	"errors"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/admin"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

func confirmRun(h *applytest.UnitHost, fault func(op, path string) error) error {
	return h.On(fault, func(o apply.Options) error {
		_, err := apply.ConfirmRun(context.Background(), o)
		return err
	})
}

// isArmed lists what stands ready to take a run back.
func isArmed(h *applytest.UnitHost) []string {
	var all []string
	for _, pattern := range []string{"root/etc/systemd/system/*golem-return-*", "root/etc/systemd/system/*/*golem-return-*", "journal/*.golem*"} {
		found, err := filepath.Glob(filepath.Join(h.Dir, pattern))
		if err != nil {
			h.T.Fatal(err)
		}
		all = append(all, found...)
	}
	return all
}

func TestAnAutomaticRollbackUndoesTheJournaledSteps(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "web.service")
	h.Declare(applytest.Service("filter.service", "state", "running"))
	was := h.Print()
	s := applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("filter.service", "state", "running"), applytest.Service("web", "state", "stopped"), applytest.Service("plain.service", "state", "running", "masked", false)))
	r, err := h.Unconfirmed(s, nil)
	if err != nil || r.Partial() || r.Pending == nil || r.Pending.Revision != 2 {
		t.Fatalf("%v %+v %+v", err, applytest.Failures(r), r.Pending)
	}
	if len(isArmed(h)) != 4 {
		t.Errorf("what stands ready is %q", isArmed(h))
	}
	h.Is("web.service", "inactive")
	back, err := h.TakenBack(nil)
	if err != nil || back == nil || back.Revision != 2 || back.As != 3 {
		t.Fatalf("%+v %v", back, err)
	}
	h.Same("taken back", was) // the unit that the run stopped runs again
	if len(isArmed(h)) != 0 {
		t.Errorf("afterwards there still is %q", isArmed(h))
	}
	if back, err := h.TakenBack(nil); back != nil || err != nil {
		t.Errorf("a second time: %+v %v", back, err)
	}

	// The same scroll is refused unattended, until somebody says yes or arms it again.
	o := h.UnconfirmedOptions(s)
	o.Confirm, o.Unattended = nil, true
	var returned *apply.ReturnedError
	if _, err := h.ApplyAs(context.Background(), o, nil); !errors.As(err, &returned) {
		t.Errorf("unattended: %v", err)
	}
	h.Same("refused", was)
	o.Unattended = false
	if r, err := h.ApplyAs(context.Background(), o, nil); err != nil || r.Partial() {
		t.Errorf("with a yes: %v", err)
	}
	o.Unattended = true
	if r, err := h.ApplyAs(context.Background(), o, nil); err != nil || !r.Plan.Empty() {
		t.Errorf("unattended after the yes: %v", err)
	}
}

func TestAnUnconfirmedRunBlocksEveryOtherChange(t *testing.T) {
	h := applytest.NewUnitHost(t)
	s := applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("plain.service", "state", "running")))
	if _, err := h.Unconfirmed(s, nil); err != nil {
		t.Fatal(err)
	}
	was := h.Print()
	var waits *apply.PendingError
	if r, err := h.Apply(s, "run"); err != nil || !r.Plan.Empty() {
		t.Errorf("a run that changes nothing: %v", err)
	}
	other := applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("web.service", "state", "running")))
	for name, run := range map[string]func() error{
		"apply":        func() error { _, err := h.Apply(other, "run"); return err },
		"a lineage":    func() error { _, err := h.Apply(other, "other"); return err },
		"destroy":      func() error { _, err := h.Apply(nil, "run"); return err },
		"armed, too":   func() error { _, err := h.Unconfirmed(other, nil); return err },
		"state forget": func() error { return forgetPending(h, "service:plain.service") },
	} {
		if err := run(); !errors.As(err, &waits) {
			t.Errorf("%s: %v", name, err)
		}
	}
	h.Same("refused", was)
	if err := confirmRun(h, nil); err != nil {
		t.Fatal(err)
	}
	if len(isArmed(h)) != 0 {
		t.Errorf("confirmed, there still is %q", isArmed(h))
	}
	if err := confirmRun(h, nil); !errors.Is(err, apply.ErrNothingPending) {
		t.Errorf("a second confirmation: %v", err)
	}
	if r, err := h.Apply(other, "run"); err != nil || r.Partial() {
		t.Errorf("after the confirmation: %v", err)
	}
}

func forgetPending(h *applytest.UnitHost, key scrolls.Key) error {
	return h.On(nil, func(o apply.Options) error {
		_, err := admin.Forget(context.Background(), o, key, false)
		return err
	})
}

// The wait counts from the run's end, on a clock that nobody sets.
func TestTheTimeToConfirmCountsFromTheRunsEnd(t *testing.T) {
	h := applytest.NewUnitHost(t)
	var up time.Duration
	arrange := h.Arrange
	h.Arrange = func(host *host.Host) {
		arrange(host)
		host.Clock = func() time.Duration { return up }
		host.Sleep = func(_ context.Context, d time.Duration) error { up += d; return nil }
	}
	if _, err := h.Unconfirmed(applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("plain.service", "enabled", false, "state", "running"))), func(string, string) error {
		up += time.Second // every change takes its time
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	end := up
	err := h.On(nil, func(o apply.Options) error {
		if err := o.Journal.Close(); err != nil {
			return err
		}
		j, err := apply.Wait(context.Background(), o.Host, func() (*state.Journal, error) {
			return state.Open(filepath.Join(h.Dir, "journal", "planroom.db"), state.Options{Root: h.RootDir, LockTimeout: 10 * time.Second})
		})
		return errors.Join(err, j.Close())
	})
	if err != nil {
		t.Fatal(err)
	}
	if waited := up - end; waited > time.Hour || waited < time.Hour-time.Minute {
		t.Errorf("it is due %s after the run's end", waited)
	}
}

// TestLawAnAutomaticRollbackRestoresTheHost: whatever an unconfirmed run did, taking it back leaves the host as the
// run found it, units that it stopped running, and the keys in force those before it.
func TestLawAnAutomaticRollbackRestoresTheHost(t *testing.T) {
	applytest.TryLawIn(t, 3, func(t *rapid.T, met *applytest.UnitDiff) {
		h := applytest.LawUnitHost(t, applytest.DrawFound(t))
		first := applytest.DrawUnitScroll(t)
		if !h.RunChecked(t, first, map[string]bool{}) {
			t.Skip("refused")
		}
		was := h.Print()
		second := applytest.DrawUnitScroll(t)
		t.Logf("unconfirmed %s", applytest.Describe(second))
		r, err := h.Unconfirmed(second, nil)
		var wrong *scrolls.Diagnostics
		if errors.As(err, &wrong) {
			t.Skip("refused")
		}
		if err != nil {
			t.Fatal(err)
		}
		if r.Plan.Empty() || r.Outcome == apply.RolledBack {
			if len(isArmed(h)) != 0 {
				t.Fatalf("nothing stands of it, but %q does", isArmed(h))
			}
			return
		}
		*met = applytest.DiffUnits(was, h.Print())
		if back, err := h.TakenBack(nil); err != nil || back == nil && !r.Partial() { // a run whose only changes failed is back already
			t.Fatalf("take back: %+v %v", back, err)
		}
		applytest.SameBut(t, was, h.Print(), nil)
		h.InForce(t, first, "run")
		if len(isArmed(h)) != 0 {
			t.Fatalf("afterwards there still is %q", isArmed(h))
		}
		h.CheckJournal(t)
	})
}

func TestAnAutomaticRollbackStartsASocketWhoseServiceRunsMasked(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "web.socket")
	h.Ctl("start", "web.service")
	h.Ctl("mask", "web.service")
	was := h.Print()
	if r, err := h.Unconfirmed(applytest.ScrollOf(applytest.LeafOf("one", applytest.Service("web.socket", "state", "stopped"))), nil); err != nil || r.Partial() {
		t.Fatalf("%v %+v", err, applytest.Failures(r))
	}
	if back, err := h.TakenBack(nil); err != nil || back == nil {
		t.Fatalf("%+v %v", back, err)
	}
	h.Same("taken back", was)
}

// The first step on the file changes only the journal. The second one has to know the file's time all the same.
func TestAFileThatTwoStepsShareIsRestoredWithItsMtime(t *testing.T) {
	h := applytest.NewUnitHost(t)
	line := func(attrs scrolls.Attrs) *scrolls.Glyph {
		attrs["path"] = "/etc/list"
		return applytest.Glyph("line", attrs)
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("b", line(scrolls.Attrs{"line": "one"})), applytest.LeafOf("a", line(scrolls.Attrs{"line": "two", "ensure": "absent"}))))
	was := h.Fingerprint(t, true)
	if _, err := h.Unconfirmed(applytest.ScrollOf(applytest.LeafOf("b", applytest.FileGlyph("/etc/other", "x"))), nil); err != nil {
		t.Fatal(err)
	}
	if _, err := h.TakenBack(nil); err != nil {
		t.Fatal(err)
	}
	if diff := applytest.Compare(was, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("the run shows after it was taken back:\n%s", diff)
	}
}

// TestLawAnAutomaticRollbackRestoresPathsExactly is the same over files, lines, links and directories, to the last
// byte and time.
func TestLawAnAutomaticRollbackRestoresPathsExactly(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ changesPaths bool }) {
		h := applytest.NewUnitHost(t)
		if err := applytest.DrawTree(t).Build(h.RootDir); err != nil {
			t.Fatal(err)
		}
		first, second := applytest.DrawScroll(t, "law", applytest.Everything), applytest.DrawScroll(t, "law", applytest.Everything)
		h.TempHost.RunChecked(t, first, "run")
		was := h.Fingerprint(t, true)
		t.Logf("unconfirmed %s", applytest.Describe(second))
		r, err := h.Unconfirmed(second, nil)
		var wrong *scrolls.Diagnostics
		if errors.As(err, &wrong) || err == nil && r.Plan.Empty() {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		now := h.Fingerprint(t, true)
		met.changesPaths = slices.ContainsFunc(applytest.LawFiles, func(file string) bool { return was[file] != now[file] })
		if _, err := h.TakenBack(nil); err != nil {
			t.Fatal(err)
		}
		if diff := applytest.Compare(was, h.Fingerprint(t, true)); diff != "" {
			t.Fatalf("the run shows after it was taken back:\n%s", diff)
		}
		h.CheckJournal(t)
	})
}

// TestAnUnconfirmedRunSurvivesACrashAtAnyStep: golem dies at any change of an unconfirmed run, of
// its confirmation, or of its return. As soon as the host is touched everything stands
// ready to take it back; the next call comes to the same end; and nothing stays behind.
func TestAnUnconfirmedRunSurvivesACrashAtAnyStep(t *testing.T) {
	t.Parallel()
	scroll := applytest.ScrollOf(applytest.LeafOf("one", applytest.Service("web", "state", "stopped"), applytest.FileGlyph("/etc/a", "new")), applytest.LeafOf("two", applytest.Service("plain.service", "state", "running", "masked", false)))
	for _, act := range []string{"apply", "confirm", "return"} {
		t.Run(act, func(t *testing.T) {
			t.Parallel()
			// dieAt lets golem die at its n-th call, and says how many there were.
			dieAt := func(n int) int {
				h := applytest.NewUnitHost(t)
				h.WriteFile(t, "/etc/a", "old")
				h.Ctl("start", "web.service")
				was := printAll(h, t)
				died := &dying{at: n}
				var err error
				if act == "apply" {
					_, err = h.Unconfirmed(scroll, died.fault)
				} else if _, err = h.Unconfirmed(scroll, nil); err == nil {
					applied := printAll(h, t)
					if act == "confirm" {
						err = confirmRun(h, died.fault)
						was = applied
					} else {
						_, err = h.TakenBack(died.fault)
					}
				}
				if died.calls < n {
					if err != nil || died.calls < 4 {
						t.Fatalf("%d calls: %v", died.calls, err)
					}
					return died.calls
				}
				if act == "apply" && !slices.Equal(printAll(h, t), was) && len(isArmed(h)) != 4 {
					t.Fatalf("dead at %s: the host is touched, and %q stands ready", died.where, isArmed(h))
				}
				if act == "confirm" {
					if err := confirmRun(h, nil); err != nil && !errors.Is(err, apply.ErrNothingPending) {
						t.Fatalf("dead at %s: confirm: %v", died.where, err)
					}
				}
				if _, err := h.TakenBack(nil); err != nil {
					t.Fatalf("dead at %s: take back: %v", died.where, err)
				}
				if now := printAll(h, t); !slices.Equal(now, was) {
					t.Fatalf("dead at %s: the host is\n%s\nand was\n%s", died.where, strings.Join(now, "\n"), strings.Join(was, "\n"))
				}
				if len(isArmed(h)) != 0 {
					t.Fatalf("dead at %s: there still is %q", died.where, isArmed(h))
				}
				h.CheckJournal(t)
				return n
			}
			for _, n := range applytest.SomeOf(t, dieAt(math.MaxInt), 8) {
				if calls := dieAt(n); calls < n {
					t.Fatalf("there is no call %d to die at", n)
				}
			}
		})
	}
}

// printAll is a host's files and units, but for what takes a run back.
func printAll(h *applytest.UnitHost, t applytest.Tester) []string {
	var all []string
	for name, is := range h.Fingerprint(t, false) {
		if !strings.Contains(name, "golem-return-") && !strings.HasSuffix(name, "multi-user.target.wants") {
			all = append(all, name+" "+is)
		}
	}
	for _, line := range strings.Split(h.Print(), "\n") {
		if !strings.Contains(line, "golem-return-") && !strings.HasSuffix(line, "multi-user.target.wants") {
			all = append(all, line)
		}
	}
	slices.Sort(all)
	return all
}

// A dying golem goes no further than one of its changes: from there on every one fails.
type dying struct {
	at, calls int
	where     string
}

var errDead = errors.New("dead")

func (d *dying) fault(op, path string) error {
	d.calls++
	if d.calls == d.at {
		d.where = op + " " + path
	}
	if d.calls >= d.at {
		return errDead
	}
	return nil
}

// An overdue run is taken back by the next one, whose scroll is another: it is the first
// one's that must not come back by itself.
func TestAnotherScrollAppliesAfterRollingBackAnOverdueRun(t *testing.T) {
	h := applytest.NewUnitHost(t)
	var up time.Duration
	arrange := h.Arrange
	h.Arrange = func(host *host.Host) {
		arrange(host)
		host.Clock = func() time.Duration { return up }
	}
	if _, err := h.Unconfirmed(applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("plain.service", "state", "running"))), nil); err != nil {
		t.Fatal(err)
	}
	was := isArmed(h)
	up = 2 * time.Hour
	o := h.UnconfirmedOptions(applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("web.service", "state", "running"))))
	o.Confirm, o.Unattended = nil, true
	if r, err := h.ApplyAs(context.Background(), o, nil); err != nil || r.Partial() {
		t.Fatalf("the next scroll: %v", err)
	}
	if len(was) != 4 || len(isArmed(h)) != 0 {
		t.Errorf("what stood ready is %q, and then %q", was, isArmed(h))
	}
	h.Is("plain.service", "inactive")
	h.Is("web.service", "active")
}

func TestAnAutomaticRollbackReloadsAUnitWhoseFilesItRestored(t *testing.T) {
	h := applytest.NewUnitHost(t)
	site := func(text string) *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("site", applytest.FileGlyph("/a", text), applytest.Service("web.service", "state", "running", "reload_on", []any{"file:/a"})))
	}
	h.MustApply(t, site("good"))
	if _, err := h.Unconfirmed(site("locks everybody out"), nil); err != nil {
		t.Fatal(err)
	}
	reloads := 0
	err := h.On(nil, func(o apply.Options) error {
		o.Tell = func(e apply.Event) {
			if e.Type == "triggered" {
				reloads++
			}
		}
		_, err := apply.Return(t.Context(), o, true)
		return err
	})
	if err != nil || reloads != 1 {
		t.Errorf("%d reloads: %v", reloads, err)
	}
}

func TestHistoryCountsTheChangesOfAnAutomaticRollback(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Declare(applytest.FileGlyph("/etc/a", "old"), applytest.FileGlyph("/etc/gone", "old"))
	if _, err := h.Unconfirmed(applytest.ScrollOf(applytest.LeafOf("units", applytest.FileGlyph("/etc/a", "new"), applytest.FileGlyph("/etc/b", "new"), applytest.FileGlyph("/etc/c", "new"))), nil); err != nil {
		t.Fatal(err)
	}
	back, err := h.TakenBack(nil)
	if err != nil {
		t.Fatal(err)
	}
	journal := h.Reader(t)
	defer journal.Close()
	rev, err := journal.Revision(back.Lineage, back.As)
	if err != nil {
		t.Fatal(err)
	}
	if counts := rev.Counts; counts[state.Install] != 1 || counts[state.Replace] != 1 || counts[state.Remove] != 2 {
		t.Errorf("the return counts %v", counts)
	}
}
