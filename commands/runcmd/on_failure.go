package runcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/apply"
	"golem/commands/checkcmd"
	"golem/commands/command"
	"golem/commands/display"
	"golem/commands/fleet"
	"golem/commands/status"
	"golem/commands/ui"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
	"golem/state"
)

// A notifiedError wraps a failure that has already been reported to on_failure.
type notifiedError struct{ error }

func (e notifiedError) Unwrap() error { return e.error }

// notifyFailureHook reports a failed run to the on_failure hook of the host's golem.hcl. After a successful run it
// reports the scroll's failed systemd units instead. It acts only for unattended runs without a terminal.
func (r *runner) notifyFailureHook(ctx context.Context, runErr error) {
	hasTerminal := ui.IsTerminal(r.env.UI.Stdout) || ui.IsTerminal(r.env.UI.Stdin)
	if !r.env.Host.Booted || !r.opts.isUnattended() || hasTerminal {
		return
	}
	if r.env.Job != nil && (r.env.Job.IsAttended || errors.Is(runErr, fleet.ErrAwaitingApproval)) {
		return
	}
	if runErr == nil {
		if err := r.notifyFailedUnits(ctx); err != nil {
			r.env.UI.PrintError(fmt.Errorf("tell on_failure of failed units: %w", err))
		}
	} else if !errors.As(runErr, new(notifiedError)) {
		runFailureHook(ctx, r.env, r.report, runErr)
	}
}

// runFailureHook runs on_failure, if the host has one, with the failure as JSON on stdin. report may be nil.
func runFailureHook(ctx context.Context, env *command.Env, report *apply.Report, runErr error) {
	settings, err := env.HostSettings()
	if err == nil && settings.OnFailure != nil {
		err = execHook(ctx, env, settings.OnFailure, failureJSON(env, report, runErr))
	}
	if err != nil {
		env.UI.PrintError(fmt.Errorf("run on_failure of %s: %w", env.SettingsPath(), err))
	}
}

func execHook(ctx context.Context, env *command.Env, argv []string, input []byte) error {
	if env.Facts()["test"] == true { // a test must page nobody
		return nil
	}
	_, err := env.Host.Do(context.WithoutCancel(ctx), host.Command{
		Argv: argv, Stdin: input, Timeout: scrolls.BuiltinPolicy.Timeout, ClipOutput: true, OwnLocale: true,
	})
	return err
}

// failureJSON returns the report as --json prints it, or an errorLine if the run ended before it had a plan.
func failureJSON(env *command.Env, report *apply.Report, runErr error) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	at := time.Now().UTC().Format(time.RFC3339Nano)
	if report != nil && report.Plan != nil {
		_ = enc.Encode(display.ReportLine{Seq: 1, Time: at, Report: report.ForJSON()}) // cannot fail for these types
		return b.Bytes()
	}
	_ = enc.Encode(newErrorLine(env, runErr))
	return b.Bytes()
}

// An errorLine is the JSON for a failure that has no run report, such as a load error or failed systemd units.
type errorLine struct {
	FormatVersion string      `json:"format_version"`
	Type          string      `json:"type"`
	Time          string      `json:"time"`
	Host          string      `json:"host"`
	Name          string      `json:"name"`
	Message       string      `json:"message"`
	Hint          string      `json:"hint,omitempty"`
	Paused        *plan.Pause `json:"paused,omitempty"`
	Revision      int         `json:"revision,omitempty"`
	FailedUnits   []string    `json:"failed_units,omitempty"`
}

func newErrorLine(env *command.Env, err error) errorLine {
	return errorLine{
		FormatVersion: plan.FormatVersion, Type: "error", Time: time.Now().UTC().Format(time.RFC3339Nano),
		Host: facts.Hostname(env.Host), Name: env.Global.Name, Message: env.UI.Redactor().RedactMessage(err.Error()),
		Hint: env.UI.Redactor().RedactMessage(phrases.HintOf(err)),
	}
}

// notifyFailedUnits runs the on_failure hook for the failed systemd units of the scroll just applied. A failed
// scheduled job would otherwise go unreported: it is not drift, so the apply succeeds. A second call does nothing.
func (r *runner) notifyFailedUnits(ctx context.Context) error {
	hasApplied := r.opts.appliesScroll() && r.report != nil
	if !hasApplied || r.hasToldOfUnits || !r.env.Host.Systemd() {
		return nil
	}
	r.hasToldOfUnits = true
	settings, err := r.env.HostSettings()
	if err != nil || settings.OnFailure == nil {
		return err
	}
	failed, err := failedUnitsOf(ctx, r.env, r.report.Name)
	if err != nil {
		return err
	}
	var units, lines []string
	for _, f := range failed {
		units = append(units, f.Name)
		cause, _, _ := strings.Cut(f.Cause, "; see journalctl")
		lines = append(lines, fmt.Sprintf("%s: %s; see %s", f.Name, cause, host.CommandText([]string{"journalctl", "-e", "-u", f.Name})))
	}
	return status.RemindOfFailedUnits(r.env.JournalPath, r.report.Name, units, command.Now(), func() error {
		line := newErrorLine(r.env, errors.New(strings.Join(lines, "\n")))
		line.Name, line.Revision, line.FailedUnits = r.report.Name, r.report.Revision, units
		var input bytes.Buffer
		if err := plan.WriteJSONLine(&input, line); err != nil {
			return err
		}
		return execHook(ctx, r.env, settings.OnFailure, input.Bytes())
	})
}

func failedUnitsOf(ctx context.Context, env *command.Env, name string) ([]checkcmd.FailedUnit, error) {
	var snap *state.Snapshot
	var applied []*scrolls.Scroll
	err := env.WithReader(func(r *state.Reader) (err error) {
		if snap, err = r.Snapshot(); err == nil {
			applied, err = apply.AppliedChecks(r, snap, "")
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	w := port.NewWorld(env.Host, nil)
	defer w.Close()
	all, err := checkcmd.FailedUnits(ctx, env, w, snap, applied)
	return slices.DeleteFunc(all, func(u checkcmd.FailedUnit) bool { return u.Scroll != name }), err
}
