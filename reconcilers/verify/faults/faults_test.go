package faults

import (
	"context"
	"testing"
	"time"

	"golem/reconcilers/host"
)

func TestTheFirstLineOfAJoinedErrorNamesEveryFailedContainer(t *testing.T) {
	err := Join(Fault{Name: "db", Problem: "stopped"}, Fault{Name: "web", Problem: string(Restarting), Lines: []string{"one", "two"}})
	if want := "db: stopped; web: keeps restarting (last line: two)\n  web | one\n  web | two"; err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
}

func TestARestartedContainerIsUpOnceItIsHealthyOrHasStayedUp(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC)
	for _, c := range []struct {
		status, health string
		restarts       int
		age            time.Duration
		want           State
	}{
		{"running", "", 0, time.Second, Up},
		{"running", "", 1, 29 * time.Second, Unproven},
		{"running", "", 9, 31 * time.Second, Up},
		{"running", "", 1, -time.Hour, Up}, // the clock was set back
		{"running", "healthy", 2, time.Second, Up},
		{"running", "starting", 2, time.Second, Unproven},
		{"running", "starting", 2, time.Minute, Starting},
		{"running", "unhealthy", 0, time.Hour, Unhealthy},
		{"restarting", "unhealthy", 3, time.Hour, Restarting},
		{"paused", "", 0, time.Hour, Paused},
		{"exited", "healthy", 0, time.Hour, Stopped},
	} {
		observed := Container{Status: c.status, Health: c.health, Restarts: c.restarts, StartedAt: now.Add(-c.age).Format(time.RFC3339Nano)}
		if got := Judge(observed, now); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestOnlyARisingCountOfRestartsIsACrashLoop(t *testing.T) {
	h := &host.Host{Sleep: func(context.Context, time.Duration) error { return nil }}
	first := Container{Status: "running", Restarts: 1, StartedAt: time.Now().Add(ProvenAfter / 2).Format(time.RFC3339Nano)}
	for want, later := range map[State]Container{
		Restarting: {Status: "running", Restarts: 2, StartedAt: first.StartedAt},
		Up:         {Status: "running", Restarts: 1, Health: "healthy"},
	} {
		if got, err := Watch(t.Context(), h, first, time.Now(), func() (Container, error) { return later, nil }); got != want || err != nil {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
}

func TestASlowCrashLoopIsReportedBetweenTwoCrashes(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		restarts                int
		sinceStart, sinceLaunch time.Duration
		want                    State
	}{
		"a crash every few minutes": {20, 2 * time.Minute, time.Hour, Restarting},
		"a single crash":            {1, time.Minute, time.Hour, Up},
		"a loop that has ended":     {20, 6 * time.Minute, time.Hour, Up},
		"a wait for the database":   {8, time.Minute, 2 * time.Minute, Up},
	} {
		seen := Container{Status: "running", Health: "healthy", Restarts: c.restarts, StartedAt: now.Add(-c.sinceStart).Format(time.RFC3339Nano)}
		got, err := Watch(t.Context(), &host.Host{}, seen, now.Add(-c.sinceLaunch), func() (Container, error) { return seen, nil })
		if got != c.want || err != nil {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, c.want)
		}
	}
}
