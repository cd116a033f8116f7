package commands

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/mattn/go-isatty"
	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/internal/display"
	"golem/commands/internal/fleet"
	"golem/plan"
	"golem/reconcilers/facts"
	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

// What golem.hcl asks for when a run has ended: that old history goes, and that somebody hears of a failure.

// retainedMeta is when old history last went by itself. A journal that was there before somebody asked for that has no
// such value, and keeps all of its history until golem state prune was called once.
const retainedMeta = "retained"

// retainEvery is how often old history is looked for.
const retainEvery = 24 * time.Hour

// retain drops the history that the host's retention block no longer keeps.
func (s *session) retain(journal *state.Journal) {
	settings, err := scrolls.ReadHostSettings(s.hostPolicy(), facts.Of(s.host))
	if err == nil && settings.Retention != nil {
		err = dropOld(journal, *settings.Retention, clock())
	}
	if err != nil {
		s.print(fmt.Errorf("drop old history: %w", err))
	}
}

// dropOld drops old history, at most once a day. A journal with its first revision is a new one.
func dropOld(journal *state.Journal, r scrolls.Retention, now time.Time) error {
	last, err := journal.Meta(retainedMeta)
	if err != nil {
		return err
	}
	snap, err := journal.Snapshot()
	if err != nil || snap.Unsettled() || snap.Pending != nil {
		return err
	}
	if awaits, err := apply.AwaitsReboot(journal); err != nil || awaits {
		return err
	}
	if last == "" {
		made := 0
		for _, l := range snap.Lineages {
			made += l.Revision
		}
		if made != 1 {
			return nil
		}
		return markRetained(journal, now)
	}
	if at, err := time.Parse(time.RFC3339, last); err == nil && now.Sub(at) < retainEvery && !at.After(now) {
		return nil
	}
	_, err = apply.Prune(journal, now.Add(-r.Keep), r.Revisions)
	return errors.Join(err, markRetained(journal, now))
}

func markRetained(journal *state.Journal, at time.Time) error {
	return journal.Do(func(tx *state.Tx) error { return tx.SetMeta(retainedMeta, at.UTC().Format(time.RFC3339)) })
}

// withFailureHook makes an action of a method that changes the host. It heeds a pause, and notes the run for golem status.
// If the run fails unwatched, the failure hook runs.
func (a *app) withFailureHook(do func(*session, context.Context) error) cli.ActionFunc {
	return a.act(func(s *session, ctx context.Context) error {
		err := s.unlessPaused(ctx, do)
		if errors.As(err, new(pausedError)) {
			return err
		}
		s.stampRun(err)
		return s.tellFailure(ctx, err)
	})
}

// tellFailure runs the host's on_failure, if nobody watches this run and it did not settle. The command reads the report,
// or, if the run ended before there was one, why. After a good run, the command hears of failed units.
func (s *session) tellFailure(ctx context.Context, failed error) error {
	if !s.host.Booted || !s.isUnattended() ||
		isatty.IsTerminal(s.out.Fd()) || isatty.IsTerminal(s.stdin.Fd()) {
		return failed
	}
	if s.job != nil && (s.job.Watched || errors.Is(failed, fleet.ErrHeld)) {
		return failed
	}
	if failed == nil {
		if err := s.tellFailedUnits(ctx); err != nil {
			s.print(fmt.Errorf("tell on_failure of failed units: %w", err))
		}
	} else if !errors.As(failed, new(toldError)) {
		s.runFailureHook(ctx, failed)
	}
	return failed
}

func (s *session) runFailureHook(ctx context.Context, failed error) {
	settings, err := scrolls.ReadHostSettings(s.hostPolicy(), facts.Of(s.host))
	if err == nil && settings.OnFailure != nil {
		err = s.callFailureHook(ctx, settings.OnFailure, s.failureReport(failed))
	}
	if err != nil {
		s.print(fmt.Errorf("run on_failure of %s: %w", s.hostPolicy(), err))
	}
}

func (s *session) callFailureHook(ctx context.Context, argv []string, input []byte) error {
	_, err := s.host.Do(context.WithoutCancel(ctx), host.Command{
		Argv: argv, Stdin: input, Timeout: scrolls.BuiltinPolicy.Timeout, ClipOutput: true, OwnLocale: true,
	})
	return err
}

// failureReport is the last line that --json prints of a run, or one of type error.
func (s *session) failureReport(failed error) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	at := time.Now().UTC().Format(time.RFC3339Nano)
	if s.report != nil && s.report.Plan != nil {
		_ = enc.Encode(display.ReportLine{Seq: 1, Time: at, Report: s.report.ForJSON()}) // into memory; golem's own types encode
		return b.Bytes()
	}
	_ = enc.Encode(s.errorLine(failed))
	return b.Bytes()
}

func (s *session) errorLine(failed error) errorLine {
	return errorLine{
		FormatVersion: plan.FormatVersion, Type: "error", Time: time.Now().UTC().Format(time.RFC3339Nano), Host: facts.Hostname(s.host),
		Name: s.String("name"), Message: s.redactor().RedactMessage(failed.Error()),
	}
}

// An errorLine tells of a run that ended before it had a plan, or of failed units.
type errorLine struct {
	FormatVersion string      `json:"format_version"`
	Type          string      `json:"type"`
	Time          string      `json:"time"`
	Host          string      `json:"host"`
	Name          string      `json:"name"`
	Message       string      `json:"message"`
	Paused        *plan.Pause `json:"paused,omitempty"`
	Revision      int         `json:"revision,omitempty"`
	FailedUnits   []string    `json:"failed_units,omitempty"`
}
