package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/load"
	"golem/commands/ui"
	"golem/internal/phrases"
	"golem/scrolls"
)

// serveCommand defines the hidden command that --on starts on each host over ssh. It runs ordinary commands there on
// behalf of the controller, the machine where the user typed --on.
func serveCommand() *command.Spec {
	return &command.Spec{
		Name: "far-end", Hidden: true, Usage: "answer a golem with --on; that starts it by ssh",
		NoHost: true,
		Run: func(ctx context.Context, env *command.Env) error {
			program, err := os.Executable()
			if err != nil {
				return fmt.Errorf("find golem itself: %w", err)
			}
			if !fleet.IsUploadedBinary(program) { // Serve deletes files in the program's directory
				return env.Usagef("only golem --on starts this")
			}
			return fleet.Serve(ctx, env.UI.Stdin, env.UI.Stdout, version, filepath.Dir(program), server{env.UI.Stderr})
		},
	}
}

// A server runs command lines for fleet.Serve.
type server struct{ stderr *os.File }

// Look implements fleet.CommandRunner. It opens the host as the command line in args would, but then runs the callback
// instead of that command. It returns nil on success.
func (s server) Look(ctx context.Context, args []string, do func(fleet.LocalHost) error) *fleet.Outcome {
	a := &app{ui: &ui.UI{Stdout: s.stderr, Stderr: s.stderr}}
	a.runOverride = func(ctx context.Context, env *command.Env) error {
		loader := load.New(env)
		err := do(fleet.LocalHost{
			Facts: env.Facts, PolicyPath: env.SettingsPath(),
			ReadData: loader.DataReader(ctx), Journal: env.WithReader, JournalPath: env.JournalPath,
		})
		return cmp.Or(err, loader.SecretKeyErr())
	}
	if err := a.runNested(ctx, args); err != nil {
		return &fleet.Outcome{Code: int(command.ExitCodeOf(err)), Faults: a.encodeError(err)}
	}
	return nil
}

// Run implements fleet.CommandRunner.
func (server) Run(ctx context.Context, args []string, job *fleet.Job) {
	a := &app{ui: &ui.UI{Stdin: job.Stdin, Stdout: job.Stdout, Stderr: job.Stderr, Job: job}}
	err := a.runNested(ctx, args)
	o := &job.Outcome
	if code, ok := errors.AsType[command.ExitCode](err); ok {
		o.Code = int(code)
		return
	}
	if err != nil {
		o.Code, o.AwaitsApproval = int(command.ExitCodeOf(err)), job.StopAfterPlan && (errors.Is(err, fleet.ErrAwaitingApproval) || errors.Is(err, ui.ErrNoTerminal))
	}
	if err != nil && !o.AwaitsApproval && o.Code != int(command.ExitInterrupted) {
		o.Faults = a.encodeError(err)
	}
}

// runNested runs a command line inside golem far-end. It keeps ctx's cancellation but drops ctx's values, from which
// the cli library would take far-end to be the parent command.
func (a *app) runNested(ctx context.Context, args []string) error {
	own, cancel := context.WithCancel(context.Background())
	defer cancel()
	if err := ctx.Err(); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, cancel)()
	return a.run(own, append([]string{"golem"}, args...))
}

// encodeError converts err into RemoteErrors with redacted messages, for the controller to print.
func (a *app) encodeError(err error) (all []fleet.RemoteError) {
	if joined := ui.SplitJoined(err); len(joined) > 0 {
		for _, one := range joined {
			all = append(all, a.encodeError(one)...)
		}
		return all
	}
	redactor := a.ui.Redactor()
	fault := fleet.RemoteError{Text: redactor.RedactMessage(err.Error()), Hint: redactor.RedactMessage(phrases.HintOf(err))}
	fault.IsUsageError = errors.As(err, new(*command.UsageError))
	if diags, ok := errors.AsType[*scrolls.Diagnostics](err); ok {
		fault.Diagnostics = diags.Told()
		for name, file := range diags.Files { // the controller needs host files, such as golem.hcl, for snippets
			fault.Sources = append(fault.Sources, scrolls.SourceText{Name: name, Text: file.Bytes})
		}
		for i, m := range fault.Diagnostics {
			fault.Diagnostics[i].Summary, fault.Diagnostics[i].Detail = redactor.Redact(m.Summary), redactor.Redact(m.Detail)
		}
	}
	return []fleet.RemoteError{fault}
}
