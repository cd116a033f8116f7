package container

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

func TestACrashLoopIsReportedIfTheWatchEndsBetweenTwoStarts(t *testing.T) {
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	state := `"Status": "running", "Running": true, "ExitCode": 0`
	h.Sleep = func(context.Context, time.Duration) error {
		state = `"Status": "exited", "Running": false, "ExitCode": 1` // Podman counts a restart only when it begins
		return nil
	}
	h.Exec = func(context.Context, host.Command) (host.Output, error) {
		const answer = `[{"Id": "1", "Name": "app", "RestartCount": 1, "State": {%s, "StartedAt": %q}}]`
		return host.Output{Stdout: fmt.Appendf(nil, answer, state, time.Now().Format(time.RFC3339Nano))}, nil
	}
	w := port.NewWorld(h, nil)
	defer w.Close()
	err = reconciler{}.CheckHealth(t.Context(), w, &scrolls.Glyph{}, "podman:app")
	if err == nil || !strings.Contains(err.Error(), "app: keeps restarting") {
		t.Errorf("the check returned %v", err)
	}
}
