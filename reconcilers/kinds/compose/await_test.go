package compose

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A life gives a container's status, health and count of restarts at a second after its first start. since is the second of its
// last start.
type life func(second int) (status, health string, restarts, since int)

func healthyFrom(ready int) life {
	return func(second int) (string, string, int, int) {
		switch {
		case second >= ready:
			return "running", "healthy", 0, 0
		case second >= 10:
			return "running", "unhealthy", 0, 0
		}
		return "running", "starting", 0, 0
	}
}

// restartsUntil exits every five seconds until a second, and then runs.
func restartsUntil(end int, health string) life {
	return func(second int) (string, string, int, int) {
		restarts := 1 + min(second, end)/5
		if second < end && health != "" {
			return "running", "starting", restarts, (restarts - 1) * 5
		}
		return "running", health, restarts, (restarts - 1) * 5
	}
}

func exitsAt(end int) life {
	return func(second int) (string, string, int, int) {
		if second < end {
			return "running", "", 0, 0
		}
		return "exited", "", 0, 0
	}
}

// watch runs a waiter on a simulated clock. It returns the result like "up after 12s", and the texts of the progress.
func watch(t *testing.T, lives map[string]life, needs map[string]dependency, migrating ...string) (result, progress string) {
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	world := port.NewWorld(h, nil)
	defer world.Close()
	w := waiter{
		client: client{world, "shop"}, timeout: 10 * time.Minute, conditions: map[string]string{}, earlierImages: map[string]string{},
		mayRefuse: []string{"earlier"},
		defined:   map[string]service{"web": {Needs: needs}, "db": {}, "earlier": {}},
	}
	for name := range lives {
		w.conditions[name] = conditionHealthy
	}
	for _, name := range migrating {
		w.earlierImages[name] = "earlier"
	}
	h.Sleep = func(context.Context, time.Duration) error { return nil }
	h.Waits = func(text string) func() {
		progress += text + "\n"
		return func() {}
	}
	h.Exec = func(_ context.Context, c host.Command) (host.Output, error) {
		if c.Argv[1] != "container" {
			return host.Output{Stdout: []byte("id")}, nil
		}
		var all []any
		for name, l := range lives {
			status, health, restarts, since := l(int(w.clock.Sub(w.start).Seconds()))
			all = append(all, definition{
				"Id": name, "Image": "new", "RestartCount": restarts, "Config": definition{"Labels": definition{labelService: name}},
				"Mounts": []any{definition{"Type": "volume", "Name": "rows", "RW": true}},
				"State": definition{
					"Status": status, "Running": status == "running", "ExitCode": 1, "Health": definition{"Status": health},
					"StartedAt": w.start.Add(time.Duration(since) * time.Second),
				},
			})
		}
		text, err := json.Marshal(all)
		return host.Output{Stdout: text}, err
	}
	result = "up"
	if err := w.run(t.Context()); err != nil {
		result, _ = host.Diagnose(err)
	}
	return fmt.Sprintf("%s after %s", strings.TrimPrefix(result, "the service "), w.clock.Sub(w.start).Truncate(5*time.Second)), progress
}

func TestAServiceGetsTimeToMigrateAndToRestart(t *testing.T) {
	const never = 1 << 20
	needsDB := map[string]dependency{"db": {}}
	for _, c := range []struct {
		rule      string
		lives     map[string]life
		needs     map[string]dependency
		migrating []string
		want      string
	}{
		{"a migration outlasts its health check", map[string]life{"web": healthyFrom(200)}, nil, []string{"web"}, "up after 3m20s"},
		{"a migration ends at the timeout", map[string]life{"web": healthyFrom(never)}, nil, []string{"web"}, "web is unhealthy after 10m0s after 10m0s"},
		{"without a new image, it gets no time", map[string]life{"web": healthyFrom(200)}, nil, nil, "web is unhealthy after 10s"},
		{"a restarted service passes when healthy", map[string]life{"web": restartsUntil(10, "healthy")}, nil, nil, "up after 10s"},
		{"without a health check, it runs for 30s", map[string]life{"web": restartsUntil(50, "")}, nil, nil, "up after 1m20s"},
		{"a crash loop fails after a minute", map[string]life{"web": restartsUntil(never, "")}, nil, []string{"web"}, "web keeps restarting after 1m0s"},
		{"an earlier image is watched for a while", map[string]life{"earlier": exitsAt(6)}, nil, nil, "earlier exited with code 1 after 5s"},
		{"an exit fails at once", map[string]life{"web": exitsAt(0)}, nil, []string{"web"}, "web exited with code 1 after 0s"},
		{
			"the minute begins when the dependency passes",
			map[string]life{"db": healthyFrom(200), "web": restartsUntil(never, "")},
			needsDB,
			[]string{"db"},
			"web keeps restarting after 4m20s",
		},
		{
			"a service may be unhealthy while its dependency migrates",
			map[string]life{"db": healthyFrom(200), "web": healthyFrom(220)},
			needsDB,
			[]string{"db"},
			"up after 3m40s",
		},
		{
			"a failure waits for another service's migration",
			map[string]life{"db": healthyFrom(200), "web": exitsAt(0)},
			nil,
			[]string{"db"},
			"web exited with code 1 after 3m20s",
		},
		{
			"but not for one that needs the failed service",
			map[string]life{"db": exitsAt(0), "web": healthyFrom(never)},
			needsDB,
			[]string{"web"},
			"db exited with code 1 after 0s",
		},
	} {
		if got, _ := watch(t, c.lives, c.needs, c.migrating...); got != c.want {
			t.Errorf("%s: got %q, want %q", c.rule, got, c.want)
		}
	}
}

func TestTheProgressSaysWhatGolemWaitsForAndUntilWhen(t *testing.T) {
	lives := map[string]life{"db": healthyFrom(200), "web": restartsUntil(210, "")}
	_, progress := watch(t, lives, map[string]dependency{"db": {}}, "db")
	var goals []string
	for line := range strings.Lines(progress) {
		goal, until, _ := strings.Cut(strings.TrimSpace(line), ", until ")
		if _, err := time.Parse(time.TimeOnly, until); err != nil {
			t.Errorf("%q names no time", line)
		}
		goals = append(goals, goal)
	}
	const want = "waiting for db to become healthy; waiting for db to become healthy (it may be migrating); waiting for web to stay up"
	if got := strings.Join(goals, "; "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
