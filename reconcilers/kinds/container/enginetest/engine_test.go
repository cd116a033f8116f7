package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
)

// An engine that is too old, hangs or answers nonsense costs its own leaf, soon and with one clear message. Nothing of the leaf
// is left, and the others go on.
func TestABrokenEngineFailsOnlyItsLeaf(t *testing.T) {
	for _, c := range []struct{ verb, says, why string }{
		{"version", "2.2.1", "podman 2.2 is on this host, and golem needs 3.0 or a later one"},
		{"version", "what?", `ask podman for its version: it answered "what?"`},
		{"version", "", "still running after 30s"},
		{"ps", "what?", "ask podman for its containers: invalid character"},
		{"ps", "", "still running after 30s"},
		{"create", "", "make the container web: run podman: still running after 7s"},
		{"start", "", "start the container web: run podman: still running after 7s"},
	} {
		t.Run(c.verb+" "+c.says, func(t *testing.T) {
			h := applytest.NewPodHost(t)
			found := h.Less()
			arrange, lost := h.Arrange, time.Duration(0)
			h.Arrange = func(host *theHost.Host) {
				arrange(host)
				run := host.Exec
				host.Exec = func(ctx context.Context, cmd theHost.Command) (theHost.Output, error) {
					if cmd.Argv[0] != "podman" || !slices.Contains(cmd.Argv, c.verb) {
						return run(ctx, cmd)
					}
					if c.says != "" {
						return theHost.Output{Stdout: []byte(c.says)}, nil
					}
					lost += cmd.Timeout
					return theHost.Output{}, &theHost.CommandError{Argv: cmd.Argv, Code: -1, Err: fmt.Errorf("still running after %s", cmd.Timeout)}
				}
			}
			one, two := applytest.LeafOf("one", applytest.FileGlyph("/first", "x"), applytest.Container("web", "app:1")), applytest.LeafOf("two", applytest.FileGlyph("/second", "x"))
			one.Policy.Timeout, one.Policy.Retry.MaxAttempts = 7*time.Second, 1
			r, err := h.Apply(applytest.ScrollOf(one, two), "run")
			said := fmt.Sprint(err)
			if err == nil {
				said = applytest.ReportText(t, r)
			}
			said = strings.ToLower(strings.Join(strings.Fields(said), " "))
			if strings.Count(said, c.why) != 1 {
				t.Errorf("it says %d times %q:\n%s", strings.Count(said, c.why), c.why, said)
			}
			if lost > time.Minute {
				t.Errorf("it waited for %s", lost)
			}
			if _, err := os.Lstat(filepath.Join(h.RootDir, "first")); !os.IsNotExist(err) {
				t.Errorf("the leaf's file is there: %v", err)
			}
			if _, err := os.Lstat(filepath.Join(h.RootDir, "second")); err != nil && c.says != "2.2.1" { // a mistake of the scroll's stops all
				t.Errorf("the other leaf's file: %v", err)
			}
			h.Same("after all", found)
		})
	}
}

// An engine that refuses to tell of a container, for another reason than that there is none, has not said that it is gone.
func TestAFailedInspectDoesNotMeanThatTheContainerIsMissing(t *testing.T) {
	h := applytest.NewPodHost(t)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("web", "app:1"))))
	arrange := h.Arrange
	h.Arrange = func(host *theHost.Host) {
		arrange(host)
		run := host.Exec
		host.Exec = func(ctx context.Context, cmd theHost.Command) (theHost.Output, error) {
			if cmd.Argv[0] != "podman" || cmd.Argv[1] != "inspect" {
				return run(ctx, cmd)
			}
			return theHost.Output{}, &theHost.CommandError{Argv: cmd.Argv, Code: 125, Message: "Error: database is locked", Err: errors.New("exit status 125")}
		}
	}
	r, err := h.Apply(nil, "run")
	said := fmt.Sprint(err)
	if err == nil {
		said = applytest.ReportText(t, r)
	}
	applytest.Says(t, said, "database is locked")
	if _, inForce := h.Snapshot(t).InForce("container:web"); !inForce {
		t.Error("golem forgot the container")
	}
}
