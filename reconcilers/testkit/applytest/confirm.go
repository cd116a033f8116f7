package applytest

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"golem/apply"
	"golem/scrolls"
	"golem/state"
)

// Unconfirmed applies a scroll with --confirm-within, and does not confirm it.
func (h *UnitHost) Unconfirmed(s *scrolls.Scroll, fault func(op, path string) error) (*apply.Report, error) {
	return h.ApplyAs(context.Background(), h.UnconfirmedOptions(s), fault)
}

// UnconfirmedOptions returns the options of a run with --confirm-within.
func (h *UnitHost) UnconfirmedOptions(s *scrolls.Scroll) apply.Options {
	program := filepath.Join(h.Dir, "golem")
	must(h.T, os.WriteFile(program, []byte("golem"), 0o755))
	return apply.Options{
		Scroll: s, Lineage: "run", Confirm: &apply.Confirm{Within: time.Hour, Program: program, Args: []string{"return"}},
		Run: state.Run{Command: "apply", Digest: Describe(s)},
	}
}

// TakenBack rolls back an apply with --confirm-within, as if its deadline had passed without a confirmation.
func (h *UnitHost) TakenBack(fault func(op, path string) error) (r *apply.Returned, err error) {
	err = h.On(fault, func(o apply.Options) error {
		r, err = apply.Return(context.Background(), o, false)
		return err
	})
	return r, err
}
