package applytest

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Apply applies a scroll. A nil scroll means a destroy.
func (h *TempHost) Apply(scroll *scrolls.Scroll, lineage string) (*apply.Report, error) {
	return h.ApplyWith(scroll, lineage, nil)
}

// MustApply applies a scroll, and fails the test unless every leaf succeeds.
func (h *TempHost) MustApply(t Tester, s *scrolls.Scroll) *apply.Report {
	report, err := h.Apply(s, "run")
	if err != nil || report.Partial() {
		t.Fatalf("apply: %v %+v", err, Failures(report))
	}
	return report
}

// ApplyWith is like Apply, but calls fault before each change to the host or the journal. An error fails that change.
func (h *TempHost) ApplyWith(scroll *scrolls.Scroll, lineage string, fault func(op, path string) error) (*apply.Report, error) {
	return h.ApplyAs(context.Background(), apply.Options{Scroll: scroll, Lineage: lineage}, fault)
}

// ApplyAs is like ApplyWith, but takes the run's options. The report has no plan if the run failed before planning.
func (h *TempHost) ApplyAs(ctx context.Context, o apply.Options, fault func(op, path string) error) (*apply.Report, error) {
	o.HostName, o.Destroy = "law", o.Scroll == nil && o.Back == nil
	if o.Approve == nil {
		o.Approve = func(*plan.Plan) (bool, error) { return true, nil }
	}
	report := &apply.Report{}
	err := h.On(fault, func(opened apply.Options) (err error) {
		o.Journal, o.Host = opened.Journal, opened.Host
		report, err = apply.Run(ctx, o)
		return errors.Join(err, report.Closed(o.Journal.Close()))
	})
	return report, err
}

// On opens the host and its journal, runs the given function with them, and closes both.
func (h *TempHost) On(fault func(op, path string) error, does func(o apply.Options) error) error {
	host, err := host.OpenHost(h.RootDir)
	if err != nil {
		return err
	}
	defer host.Close() //nolint:errcheck // it only holds the root open
	if h.Arrange != nil {
		h.Arrange(host)
	}
	// Wait for the lock: when a parallel test forks, its child briefly inherits every open lock.
	so := state.Options{Root: h.RootDir, LockTimeout: 10 * time.Second}
	if fault != nil {
		host.Fault = fault
		so.Fault = func(op string) error { return fault("journal "+op, "") }
	}
	journal, err := state.Open(filepath.Join(h.Dir, "journal", "planroom.db"), so)
	if err != nil {
		return err
	}
	defer journal.Close() //nolint:errcheck // releases the lock after a Death; otherwise the journal is already closed
	return errors.Join(does(apply.Options{Journal: journal, Host: host}), journal.Close())
}

// RunChecked applies a scroll, and reports whether golem refused it. The test fails if the run fails, or if a refused
// scroll changed the host.
func (h *TempHost) RunChecked(t *rapid.T, s *scrolls.Scroll, lineage string) (refused bool) {
	t.Logf("%s: %s", lineage, Describe(s))
	before := h.Fingerprint(t, true)
	report, err := h.Apply(s, lineage)
	switch {
	case errors.As(err, new(*scrolls.Diagnostics)),
		errors.As(err, new(*port.AttrError)),                      // refused because of another scroll's glyph
		err != nil && strings.Contains(err.Error(), "lies aside"): // refused because of a directory that a removed glyph purged
		if diff := Compare(before, h.Fingerprint(t, true)); diff != "" {
			t.Fatalf("a refused scroll changed the host: %v\n%s", err, diff)
		}
		return true
	case err != nil && strings.Contains(err.Error(), "take that edit back first"):
		t.Skip("another scroll has to go first")
	case err != nil:
		t.Fatalf("apply %s: %v", Describe(s), err)
	case report.Partial():
		t.Fatalf("apply %s: %s: %+v", Describe(s), report.Outcome, Failures(report))
	}
	h.InForce(t, s, lineage)
	return false
}

// Settled fails unless a second apply of the same scroll finds nothing to do.
func (h *TempHost) Settled(t *rapid.T, s *scrolls.Scroll, lineage string) {
	before := h.Fingerprint(t, true)
	report, err := h.Apply(s, lineage)
	if err != nil {
		t.Fatalf("apply again %s: %v", Describe(s), err)
	}
	if !report.Plan.Empty() {
		t.Fatalf("a second apply of %s finds something to do: %s", Describe(s), Changes(report))
	}
	if diff := Compare(before, h.Fingerprint(t, true)); diff != "" {
		t.Fatalf("a second apply changed the host:\n%s", diff)
	}
}

// CommandsOf applies a scroll, and returns the commands that the run executed.
func (h *TempHost) CommandsOf(t *testing.T, s *scrolls.Scroll) (all []string, report *apply.Report) {
	t.Helper()
	arrange := h.Arrange
	defer func() { h.Arrange = arrange }()
	h.Arrange = func(own *host.Host) {
		arrange(own)
		answer := own.Exec
		own.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			all = append(all, strings.Join(c.Argv, " "))
			return answer(ctx, c)
		}
	}
	report = h.MustApply(t, s)
	return all, report
}
