package systemd

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// startedAgo returns the properties of a unit whose latest start was some time ago, and whose limit has an interval.
func startedAgo(ago time.Duration, interval string) string {
	return fmt.Sprintf("%s=%d\n%s=%s", startedAt, (host.MonotonicNow() - ago).Microseconds(), limitInterval, interval)
}

// hostWithUnits answers with the given properties of units, and with an error for reset-failed. changes returns the other commands.
func hostWithUnits(t *testing.T, units map[string]string, resetError error) (w *port.World, changes func() string) {
	t.Helper()
	w, asked := answers(t, func(argv []string) (string, error) {
		if slices.Contains(argv, "reset-failed") {
			return "", resetError
		}
		var blocks []string
		for _, id := range argv[slices.Index(argv, "--")+1:] {
			blocks = append(blocks, "Id="+id+"\n"+units[id])
		}
		return strings.Join(blocks, "\n\n"), nil
	})
	return w, func() string {
		var all []string
		for _, line := range *asked {
			if _, change, isChange := strings.Cut(line, "--no-ask-password "); isChange {
				all = append(all, strings.Replace(change, " -- ", " ", 1))
			}
		}
		return strings.Join(all, "; ")
	}
}

func TestAStartClearsTheLimitOnlyOfAUnitThatHasStartedOrFailedLately(t *testing.T) {
	const active, ago = "ActiveState=active\n", 2 * time.Second
	for properties, isCleared := range map[string]bool{
		active + startedAgo(ago, "1h 30min"):              true,
		active + startedAgo(ago, "2d"):                    true,
		active + startedAgo(ago, "1s"):                    false,
		active + startedAgo(ago, "0"):                     false,
		"ActiveState=inactive\n" + startedAt + "=0":       false,
		"ActiveState=failed":                              true,
		"ActiveState=activating\nSubState=" + AutoRestart: true,
		active + "NRestarts=1":                            true,
	} {
		for _, m := range []*Manager{System, {User: "ada", UID: 1000}} {
			for _, verb := range []string{"restart", "reload"} {
				w, changes := hostWithUnits(t, map[string]string{"a.service": properties}, nil)
				want := verb + " a.service"
				if isCleared && verb == "restart" {
					want = "reset-failed a.service; " + want
				}
				if err := m.Act(t.Context(), w, verb, "a.service"); err != nil || changes() != want {
					t.Errorf("%s, with %q: the commands are %q (%v), want %q", m, properties, changes(), err, want)
				}
			}
		}
	}
}

func TestAPackageClearsTheLimitsOfRunningUnitsAndTheirDependents(t *testing.T) {
	lately := startedAgo(0, "1h")
	w, changes := hostWithUnits(t, map[string]string{
		"db.service":     "ActiveState=active\nRequiredBy=app.service broken.service\n" + startedAgo(2*time.Second, "1s"),
		"app.service":    "ActiveState=active\n" + lately,
		"broken.service": "ActiveState=failed\n" + lately,
	}, nil)
	if err := ClearStartLimits(t.Context(), w, "broken.service", "db.service"); err != nil || changes() != "reset-failed app.service" {
		t.Errorf("the commands are %q (%v)", changes(), err)
	}
}

func TestOnlyAForgottenUnitExcusesAFailedReset(t *testing.T) {
	for message, want := range map[string]string{
		"Unit a.service not loaded.": "reset-failed a.service; start a.service",
		"Access denied":              "reset-failed a.service",
	} {
		units := map[string]string{"a.service": "ActiveState=inactive\n" + startedAgo(0, "1h")}
		w, changes := hostWithUnits(t, units, &host.CommandError{Code: 1, Message: message})
		err := Act(t.Context(), w, "start", "a.service")
		if changes() != want || (err == nil) != strings.Contains(want, "start") {
			t.Errorf("after %q, the commands are %q (%v)", message, changes(), err)
		}
	}
}
