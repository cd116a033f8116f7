package service

import (
	"context"
	"os"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/testkit/fake"
	"golem/state"
)

// A package that goes takes its unit along, however that was.
func TestUndoDoesNotStartAUnitThatWasInARestartLoopAndNoLongerExists(t *testing.T) {
	root := t.TempDir()
	sd := &fake.Systemd{Root: root}
	if err := sd.Boot(); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(root+"/etc/systemd/system", 0o755); err != nil {
		t.Fatal(err)
	}
	h, err := host.OpenHost(root)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	h.Booted = true
	h.Exec = func(_ context.Context, c host.Command) (host.Output, error) {
		a, _ := sd.Run(c.Argv...)
		if a.Code != 0 {
			return host.Output{}, &host.CommandError{Argv: c.Argv, Code: a.Code, Message: a.Err}
		}
		return host.Output{Stdout: []byte(a.Out)}, nil
	}
	w := port.NewWorld(h, nil)
	defer w.Close()
	step := &state.Step{
		Resource: "gone.service", Inverse: host.Encode(inverse{unitState{Active: "activating", Sub: systemd.AutoRestart}}), Expect: host.Encode(expect{Runs: true}),
	}
	if err := (Reconciler{}).Undo(context.Background(), w, nil, step); !port.IsGone(err) {
		t.Errorf("it says: %v", err)
	}
}
