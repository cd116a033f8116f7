package applytest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

// Unconfirmed applies a scroll that is taken back unless it is confirmed.
func (h *UnitHost) Unconfirmed(s *scrolls.Scroll, fault func(op, path string) error) (*apply.Report, error) {
	return h.ApplyAs(context.Background(), h.UnconfirmedOptions(s), fault)
}

// UnconfirmedOptions returns the options of a run with --confirm-within.
func (h *UnitHost) UnconfirmedOptions(s *scrolls.Scroll) apply.Options {
	program := filepath.Join(h.Dir, "golem")
	if err := os.WriteFile(program, []byte("golem"), 0o755); err != nil {
		h.T.Fatal(err)
	}
	return apply.Options{
		Scroll: s, Lineage: "run", Confirm: &apply.Confirm{Within: time.Hour, Program: program, Args: []string{"return"}},
		Run: state.Run{Command: "apply", Digest: Describe(s)},
	}
}

// On opens the host and its journal for something that is no run of a scroll.
func (h *UnitHost) On(fault func(op, path string) error, does func(o apply.Options) error) error {
	host, err := host.OpenHost(h.RootDir)
	if err != nil {
		return err
	}
	defer host.Close() //nolint:errcheck // it only holds the root open
	h.Arrange(host)
	so := state.Options{Root: h.RootDir, LockTimeout: 10 * time.Second}
	if fault != nil {
		host.Fault = fault
		so.Fault = func(op string) error { return fault("journal "+op, "") }
	}
	journal, err := state.Open(filepath.Join(h.Dir, "journal", "planroom.db"), so)
	if err != nil {
		return err
	}
	defer journal.Close() //nolint:errcheck // after a Death, as the kernel does; else it is closed already
	return errors.Join(does(apply.Options{Journal: journal, Host: host}), journal.Close())
}

// TakenBack rolls an unconfirmed run back, as the timer does.
func (h *UnitHost) TakenBack(fault func(op, path string) error) (r *apply.Returned, err error) {
	err = h.On(fault, func(o apply.Options) error {
		r, err = apply.Return(context.Background(), o, false)
		return err
	})
	return r, err
}
