package commands

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"golem/apply"
	"golem/commands/internal/status"
	"golem/plan"
	"golem/reconcilers/facts"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// tellFailedUnits runs the host's on_failure for the failed units of the scroll that was just applied.
// A scheduled job that fails is no drift, so no run fails for it.
func (s *session) tellFailedUnits(ctx context.Context) error {
	if s.Name != "apply" || s.report == nil || !s.host.Systemd() {
		return nil
	}
	settings, err := scrolls.ReadHostSettings(s.hostPolicy(), facts.Of(s.host))
	if err != nil || settings.OnFailure == nil {
		return err
	}
	failed, err := s.failedUnits(ctx, s.report.Name)
	if err != nil {
		return err
	}
	var units, lines []string
	for _, f := range failed {
		units = append(units, f.Name)
		lines = append(lines, fmt.Sprintf("%s: %s; see %s", f.Name, f.Cause, host.CommandText([]string{"journalctl", "-e", "-u", f.Name})))
	}
	return status.Remind(s.journal, s.report.Name, units, clock(), func() error {
		line := s.errorLine(errors.New(strings.Join(lines, "\n")))
		line.Name, line.Revision, line.FailedUnits = s.report.Name, s.report.Revision, units
		var input bytes.Buffer
		if err := plan.WriteJSONLine(&input, line); err != nil {
			return err
		}
		return s.callFailureHook(ctx, settings.OnFailure, input.Bytes())
	})
}

// failedUnits returns the failed units of a scroll, as golem status shows them.
func (s *session) failedUnits(ctx context.Context, name string) ([]status.Finding, error) {
	v := survey{s: s, Host: &status.Host{Scrolls: []status.Scroll{{Name: name}}}, world: port.NewWorld(s.host, nil)}
	defer v.world.Close()
	var applied []*scrolls.Scroll
	err := s.reading(func(r *state.Reader) (err error) {
		if v.snap, err = r.Snapshot(); err != nil {
			return err
		}
		applied, err = apply.AppliedChecks(r, v.snap, "")
		return err
	})
	if err == nil {
		err = v.addUnits(ctx, applied)
	}
	return v.Scrolls[0].FailedUnits, err
}
