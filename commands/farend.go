package commands

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/internal/display"
	"golem/commands/internal/fleet"
	"golem/reconcilers/facts"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// farEndCommand is what --on starts on a host. It runs the ordinary commands there, each with a fleet.Job.
func (a *app) farEndCommand() *cli.Command {
	return &cli.Command{
		Name: "far-end", Hidden: true, Usage: "answer a golem with --on; that starts it by ssh",
		Action: func(ctx context.Context, c *cli.Command) error {
			program, err := os.Executable()
			if err != nil {
				return fmt.Errorf("find golem itself: %w", err)
			}
			if !fleet.IsStored(program) { // it cleans up its directory
				return misuse(c, "only golem --on starts this")
			}
			return fleet.Serve(ctx, a.stdin, a.out, version, filepath.Dir(program), farEnd{a.err})
		},
	}
}

// A farEnd is the command line for fleet.Serve.
type farEnd struct{ stderr *os.File }

// Look implements fleet.Golem.
func (f farEnd) Look(ctx context.Context, args []string, do func(fleet.Local) error) *fleet.Outcome {
	a := &app{out: f.stderr, err: f.stderr, instead: func(s *session, ctx context.Context) error {
		err := do(fleet.Local{
			Facts: func() map[string]any { return facts.Of(s.host) }, Policy: s.hostPolicy(), ReadData: s.dataReader(ctx), Journal: s.reading,
		})
		return cmp.Or(err, s.key.err)
	}}
	err := a.runInside(ctx, args)
	if err == nil {
		return nil
	}
	return &fleet.Outcome{Code: exitOf(err), Faults: a.faults(err)}
}

// Run implements fleet.Golem.
func (farEnd) Run(ctx context.Context, args []string, job *fleet.Job) {
	a := &app{stdin: job.Stdin, out: job.Stdout, err: job.Stderr, job: job}
	err := a.runInside(ctx, args)
	o := &job.Outcome
	if code, ok := errors.AsType[exitCode](err); ok {
		o.Code = int(code)
		return
	}
	if err != nil {
		o.Code, o.Held = exitOf(err), job.Hold && (errors.Is(err, fleet.ErrHeld) || errors.Is(err, errNoTerminal))
	}
	if err != nil && !o.Held && o.Code != exitInterrupted {
		o.Faults = a.faults(err)
	}
}

// runInside runs a command line within the far end. It hides the values of ctx, where the library would find a parent command.
func (a *app) runInside(ctx context.Context, args []string) error {
	own, cancel := context.WithCancel(context.Background())
	defer cancel()
	if err := ctx.Err(); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, cancel)()
	return a.run(own, append([]string{"golem"}, args...))
}

// faults are what print would show of an error.
func (a *app) faults(err error) (all []fleet.Fault) {
	if joined := parts(err); len(joined) > 0 {
		for _, one := range joined {
			all = append(all, a.faults(one)...)
		}
		return all
	}
	hide := a.redactor()
	fault := fleet.Fault{Text: hide.RedactMessage(err.Error()), Hint: hide.RedactMessage(port.HintOf(err))}
	fault.Usage = errors.As(err, new(*usageError))
	if mistakes, ok := errors.AsType[*scrolls.Diagnostics](err); ok {
		fault.Mistakes = mistakes.Told()
		for name, file := range mistakes.Files { // the host's own golem.hcl
			fault.Sources = append(fault.Sources, scrolls.SourceText{Name: name, Text: file.Bytes})
		}
		for i, m := range fault.Mistakes {
			fault.Mistakes[i].Summary, fault.Mistakes[i].Detail = hide.Redact(m.Summary), hide.Redact(m.Detail)
		}
	}
	return []fleet.Fault{fault}
}

// inRollout reports whether the run is one of several hosts', whose plans are approved together on another machine.
func (a *app) inRollout() bool { return a.job != nil && (a.job.Hold || a.job.Shown != nil) }

// concludeJob gives the job a run's report, before that is printed. err is how the run ended.
func (a *app) concludeJob(events *display.Run, report *apply.Report, err error) error {
	if a.job == nil {
		return nil
	}
	held := errors.Is(err, fleet.ErrHeld)
	failed := a.job.Conclude(report, held)
	if held && events.JSON {
		var doc bytes.Buffer
		failed = errors.Join(failed, report.Plan.JSON(&doc))
		a.job.Document = doc.Bytes()
	}
	if a.job.Outcome.Pending && !events.JSON {
		report.Pending = nil // the other machine confirms the run, and tells how that went
	}
	return failed
}
