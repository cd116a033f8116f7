package interlock

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/system/stopped"
	"golem/state"
)

// A rig is a host with a backup's state directory. Its runs and locks are all in this process, under the clock of synctest.
type rig struct {
	*testing.T
	host      *host.Host
	isAwaited atomic.Bool // a run waits for the backups

	mu   sync.Mutex
	said []string
}

func newRig(t *testing.T) *rig {
	h, err := host.OpenHost(t.TempDir())
	r := &rig{T: t, host: h}
	r.check(err)
	t.Cleanup(func() { r.check(h.Close()) })
	h.Booted = true
	r.check(os.MkdirAll(stateDirOf(h), 0o700))
	return r
}

func withRig(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) { test(newRig(t)) })
}

func (r *rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) say(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.said = append(r.said, text)
}

func (r *rig) hasSaid(text string) {
	r.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !strings.Contains(strings.Join(r.said, "\n"), text) {
		r.Errorf("nobody said %q: %q", text, r.said)
	}
}

func (r *rig) open() *Lock {
	l, err := Open(r.host, stateDirOf(r.host), r.say)
	r.check(err)
	l.isAwaitedBy = func(context.Context, []int) bool { return r.isAwaited.Load() }
	l.isShuttingDown = func(context.Context) bool { return false }
	return l
}

func (r *rig) announce() *Run {
	run := &Run{}
	r.check(run.Announce(r.host))
	return run
}

// backUp runs a backup with one phase beside the test, and begins again as often as the phase gives way.
func (r *rig) backUp(work func(context.Context) error) <-chan error {
	l, result := r.open(), make(chan error, 1)
	go func() {
		err := ErrGaveWay
		for errors.Is(err, ErrGaveWay) {
			if err = l.Acquire(r.Context(), false); err == nil {
				err = l.Phase(r.Context(), work)
			}
			if errors.Is(err, ErrGaveWay) {
				err = errors.Join(err, l.StepAside(r.Context()))
			}
		}
		result <- errors.Join(err, l.Close())
	}()
	synctest.Wait()
	return result
}

func lasts(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error { return sleep(ctx, d) }
}

// wait returns how long a run has waited, in whole minutes.
func (r *rig) wait(run *Run, o WaitOptions) (time.Duration, error) {
	began := time.Now()
	o.Say = r.say
	err := run.Wait(r.Context(), r.host, o)
	return time.Since(began).Truncate(time.Minute), err
}

func TestEachRunInterruptsAPhaseAfterItsOwnTime(t *testing.T) {
	for name, c := range map[string]struct {
		options WaitOptions
		service string
		phase   time.Duration
		want    time.Duration
		says    string
	}{
		"a rollback":            {WaitOptions{IsUrgent: true}, "golem.service", 15 * time.Minute, 0, "Interrupting a backup"},
		"an apply":              {WaitOptions{LockTimeout: time.Second}, "", 15 * time.Minute, patience, "After ten minutes"},
		"an apply, short phase": {WaitOptions{}, "", 3 * time.Minute, 3 * time.Minute, "Waiting for a backup"},
		"golem's timer":         {WaitOptions{LockTimeout: time.Second}, "golem.service", 15 * time.Minute, 15 * time.Minute, "Waiting for a backup"},
		"the module pull":       {WaitOptions{}, "golem-pull.service", 15 * time.Minute, 15 * time.Minute, "Waiting for a backup"},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				cgroup := filepath.Join(r.host.Root, "proc/self/cgroup")
				r.check(errors.Join(os.MkdirAll(filepath.Dir(cgroup), 0o700), os.WriteFile(cgroup, []byte("0::/system.slice/"+c.service+"\n"), 0o600)))
				var phases atomic.Int32
				backup := r.backUp(func(ctx context.Context) error {
					if phases.Add(1) > 1 {
						return nil
					}
					return sleep(ctx, c.phase)
				})
				run := r.announce()
				if waited, err := r.wait(run, c.options); err != nil || waited != c.want {
					r.Errorf("the run waited %s (%v), want %s", waited, err, c.want)
				}
				r.hasSaid(c.says)
				if time.Sleep(5 * time.Minute); phases.Load() != 1 {
					r.Error("the backup has begun a phase during the run")
				}
				r.check(errors.Join(run.Close(), <-backup))
				if isRepeated := phases.Load() == 2; isRepeated != (c.want < c.phase) {
					r.Errorf("the backup had %d phases", phases.Load())
				}
			})
		})
	}
}

func TestARunEndsAsLockedIfTheBackupDoesNotGiveWay(t *testing.T) {
	withRig(t, func(r *rig) {
		backup := r.backUp(func(context.Context) error { time.Sleep(5 * time.Minute); return nil })
		run := r.announce()
		if waited, err := r.wait(run, WaitOptions{IsUrgent: true}); waited != yieldTime || !errors.As(err, new(*state.LockedError)) {
			r.Errorf("the run ended after %s with %v", waited, err)
		}
		r.check(errors.Join(run.Close(), <-backup))
	})
}

func TestARollbackGoesBeforeARunThatHasWaitedLonger(t *testing.T) {
	withRig(t, func(r *rig) {
		backup := r.backUp(lasts(20 * time.Minute))
		apply, rollback, waited := r.announce(), r.announce(), make(chan time.Duration)
		go func() {
			d, err := r.wait(apply, WaitOptions{})
			if err != nil {
				r.Error(err)
			}
			waited <- d
		}()
		time.Sleep(time.Minute)
		_, err := r.wait(rollback, WaitOptions{IsUrgent: true})
		time.Sleep(2 * time.Minute)
		r.check(errors.Join(err, rollback.Close()))
		if d := <-waited; d != 3*time.Minute {
			r.Errorf("the apply went on after %s, and the rollback ended after 3m", d)
		}
		r.check(errors.Join(apply.Close(), <-backup))
	})
}

func TestABackupGivesUpAfterAnHourOrFiveInterrupts(t *testing.T) {
	withRig(t, func(r *rig) {
		run, began := r.announce(), time.Now()
		if err := <-r.backUp(lasts(0)); err == nil || !strings.Contains(err.Error(), "within an hour") || time.Since(began) != maxWait {
			r.Errorf("the backup ended after %s with %v", time.Since(began), err)
		}
		r.check(run.Close())

		backup := r.backUp(lasts(15 * time.Minute))
		for range maxInterrupts {
			run := r.announce()
			_, err := r.wait(run, WaitOptions{IsUrgent: true})
			r.check(errors.Join(err, run.Close()))
			time.Sleep(time.Minute)
		}
		if err := <-backup; err == nil || !strings.Contains(err.Error(), "interrupted it 5 times") {
			r.Errorf("the backup ended with %v", err)
		}
	})
}

func TestAWaitingBackupLeavesTheStateDirectoryToTheRunAndGoesOnIfTheRunWaitsForIt(t *testing.T) {
	withRig(t, func(r *rig) {
		run := r.announce()
		backup := r.backUp(lasts(0))
		r.hasSaid("Waiting for a run of golem")
		if !Look(stateDirOf(r.host)).IsBusy {
			r.Error("the waiting backup counts as ended")
		}
		step, began := r.open(), time.Now()
		r.check(errors.Join(step.Acquire(r.Context(), false), step.Close()))
		r.isAwaited.Store(true)
		r.check(<-backup)
		if time.Since(began) > askInterval {
			r.Errorf("the run has waited %s for its step and its backup", time.Since(began))
		}
		r.check(run.Close())
	})
}

func TestNoPhaseBeginsWhileTheHostShutsDown(t *testing.T) {
	withRig(t, func(r *rig) {
		l := r.open()
		l.isShuttingDown = func(context.Context) bool { return true }
		if err := l.Phase(r.Context(), func(context.Context) error { return nil }); !errors.Is(err, ErrGaveWay) {
			r.Errorf("the phase ended with %v", err)
		}
		r.check(l.Close())
	})
}

func TestARestoreByHandCountsAsARun(t *testing.T) {
	withRig(t, func(r *rig) {
		backup := r.backUp(lasts(15 * time.Minute))
		restore, began := r.open(), time.Now()
		if r.check(restore.Acquire(r.Context(), true)); time.Since(began).Truncate(time.Minute) != patience {
			r.Errorf("the restore has waited %s for the phase", time.Since(began))
		}
		r.check(restore.Restore(r.Context(), func() error {
			run := r.announce()
			waited, err := r.wait(run, WaitOptions{IsUrgent: true, LockTimeout: 5 * time.Minute})
			if waited != 5*time.Minute || !errors.As(err, new(*state.LockedError)) || RunningRestore(r.host).PID != os.Getpid() {
				r.Errorf("a run ended after %s with %v", waited, err)
			}
			return run.Close()
		}))
		run := r.announce()
		if err := restore.Restore(r.Context(), func() error { return nil }); !errors.Is(err, ErrGaveWay) {
			r.Errorf("a restore during a run ended with %v", err)
		}
		r.check(errors.Join(run.Close(), restore.Close(), <-backup))
	})
}

// This test has real threads and real time, so that both sides race.
func TestNoRunAndNoPhaseAreEverAtWorkTogether(t *testing.T) {
	r := newRig(t)
	var inPhase, inRun atomic.Bool
	var phases, runs atomic.Int32
	isEnough := func() bool { return phases.Load() > 200 && runs.Load() > 200 }
	visit := func(own, other *atomic.Bool, count *atomic.Int32) {
		own.Store(true)
		if other.Load() {
			t.Error("a run and a phase overlap")
		}
		count.Add(1)
		own.Store(false)
	}
	var sides sync.WaitGroup
	l := r.open()
	sides.Go(func() {
		for !isEnough() {
			err := l.Phase(t.Context(), func(context.Context) error { visit(&inPhase, &inRun, &phases); return nil })
			if err != nil && !errors.Is(err, ErrGaveWay) {
				t.Error(err)
			}
		}
	})
	for !isEnough() {
		run := r.announce()
		if !run.IsHeldOff(r.host) {
			visit(&inRun, &inPhase, &runs)
		}
		r.check(run.Close())
	}
	sides.Wait()
	r.check(l.Close())
}

func TestEachOfSeveralRunsIsSeen(t *testing.T) {
	r := newRig(t)
	pids := []int{7, 8, 4194303, 300}
	for _, pid := range pids {
		s, err := openSignals(stateDirOf(r.host))
		r.check(err)
		defer s.dir.Close()
		s.pid = pid
		r.check(s.raise(runSignal))
	}
	l := r.open()
	if got := l.signals.raisedBy(runSignal); !slices.Equal(got, slices.Sorted(slices.Values(pids))) || l.signals.isRaised(interruptSignal) {
		t.Errorf("the runs are %v", got)
	}
	r.check(l.Close())
}

func TestUnitsCountAsStoppedOnlyWhileTheirBackupLives(t *testing.T) {
	r := newRig(t)
	file := filepath.Join(stateDirOf(r.host), stopped.File)
	r.check(os.WriteFile(file, []byte("mail.service\ncontainer:abc\n"), 0o600))
	want := func(when, text string) {
		t.Helper()
		if got := stopped.Read(r.host); (len(got) > 0) != (text != "") || (text != "" && got.String() != text) {
			t.Errorf("%s: %v are stopped, want %q", when, got, text)
		}
	}
	want("after a kill", "")
	l := r.open()
	r.check(l.Acquire(t.Context(), false))
	want("during the backup", "mail.service and 1 container")
	r.check(os.Chtimes(file, time.Time{}, time.Now().Add(-24*time.Hour)))
	want("during a later command", "")
	r.check(l.Close())
}

func TestARunWaitsForItsDescendantsAndNoOthers(t *testing.T) {
	r := newRig(t)
	other := exec.Command("sleep", "infinity")
	r.check(other.Start())
	defer other.Wait()         //nolint:errcheck // it is killed
	defer other.Process.Kill() //nolint:errcheck // it never ends by itself
	if !isAwaitedBy(t.Context(), r.host, []int{other.Process.Pid, os.Getppid()}) || isAwaitedBy(t.Context(), r.host, []int{other.Process.Pid}) {
		t.Error("only the parent waits for this process")
	}
}

func TestOnlyASystemctlThatWaitsForAJobCounts(t *testing.T) {
	for line, want := range map[string]string{
		"systemctl start golem-restic":                          "golem-restic.service",
		"/bin/systemctl --no-ask-password restart -- a b.timer": "a.service b.timer",
		"systemctl enable --now a":                              "a.service",
		"systemd-run --wait golem-restic run":                   anyTransient,
		"systemctl enable a":                                    "",
		"systemctl start --no-block golem-restic":               "",
		"systemctl is-active golem-restic":                      "",
		"":                                                      "",
	} {
		if got := strings.Join(startedBy(strings.Fields(line)), " "); got != want {
			t.Errorf("%s waits for %q, want %q", line, got, want)
		}
	}
}
