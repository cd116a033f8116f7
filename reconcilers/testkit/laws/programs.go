package laws

import (
	"context"
	"fmt"
	"os/exec"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/fake"
)

// Programs makes h a booted host whose programs are all simulated by the callback. The callback returns found = false
// for a program that is not installed.
func Programs(h *host.Host, run func(c host.Command) (a fake.Answer, found bool, err error)) {
	h.Booted = true
	h.Sleep = func(context.Context, time.Duration) error { return nil }
	h.Exec = func(_ context.Context, c host.Command) (host.Output, error) {
		a, found, err := run(c)
		out := host.Output{Stdout: []byte(a.Out), Stderr: []byte(a.Err)}
		switch {
		case err != nil:
			return out, err
		case !found:
			return out, fmt.Errorf("run %s: %w", c.Argv[0], exec.ErrNotFound)
		case a.Code != 0:
			return out, &host.CommandError{Argv: c.Argv, Secret: c.Secret, Code: a.Code, Message: a.Err, Err: fmt.Errorf("exit status %d", a.Code)}
		}
		return out, nil
	}
}
