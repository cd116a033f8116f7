package enginetest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
)

// While a host starts, an image that cannot be pulled for want of a network is no failure: the run waits, and says so once. On a
// host that runs, it is one.
func TestAHostThatStartsMayGetItsNetworkLater(t *testing.T) {
	for _, state := range []string{"starting", "running"} {
		h := applytest.NewPodHost(t)
		arrange, pulls := h.Arrange, 0
		h.Arrange = func(host *theHost.Host) {
			arrange(host)
			run := host.Exec
			host.Exec = func(ctx context.Context, c theHost.Command) (theHost.Output, error) {
				switch {
				case c.Argv[0] == "systemctl" && c.Argv[1] == "is-system-running":
					return theHost.Output{Stdout: []byte(state + "\n")}, nil
				case slices.Contains(c.Argv, "pull"):
					if pulls++; pulls <= 20 {
						return theHost.Output{}, &theHost.CommandError{
							Argv: c.Argv, Code: 125, Err: errors.New("exit status 125"),
							Message: `Error: initializing source docker://app:3: pinging container registry: Get "https://registry/v2/": dial tcp: lookup registry: Temporary failure in name resolution`,
						}
					}
				}
				return run(ctx, c)
			}
		}
		if err := os.MkdirAll(filepath.Join(h.RootDir, "run/systemd/system"), 0o755); err != nil {
			t.Fatal(err)
		}
		var waits []string
		tell := func(ev apply.Event) {
			if ev.Type == "alive" && strings.HasPrefix(ev.Message, "waiting for the network: ") {
				waits = append(waits, ev.Message)
			}
		}
		r, err := h.ApplyAs(context.Background(), apply.Options{Scroll: applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("web", "app:3"))), Lineage: "run", Tell: tell}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if starts := state == "starting"; r.Partial() == starts || (len(waits) == 1) != starts {
			t.Errorf("on a host that is %s: %v, and it said %q", state, applytest.Failures(r), waits)
		}
	}
}
