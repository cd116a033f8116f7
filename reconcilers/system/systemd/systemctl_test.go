package systemd

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

func TestStoppingAUnitSurvivesADroppedConnectionAndAsksForNoPassword(t *testing.T) {
	w := port.NewWorld(&host.Host{Booted: true}, nil)
	var calls []string
	w.Host.Sleep = func(context.Context, time.Duration) error { return nil }
	w.Host.Exec = func(_ context.Context, c host.Command) (host.Output, error) {
		if c.Argv[1] == "show" {
			return host.Output{Stdout: []byte("Id=app.service\nActiveState=active\n")}, nil
		}
		if calls = append(calls, strings.Join(c.Argv, " ")); len(calls) == 1 {
			return host.Output{}, &host.CommandError{Code: 1, Message: "Failed to stop app.service: Connection reset by peer"}
		}
		return host.Output{}, nil
	}
	const want = "systemctl --no-ask-password stop app.service"
	if err := Change(context.Background(), w, "stop", "app.service"); err != nil || !slices.Equal(calls, []string{want, want}) {
		t.Errorf("the calls were %q (%v)", calls, err)
	}
}
