// Package hostscmd has the commands that work on an inventory's hosts without a scroll.
package hostscmd

import (
	"context"
	"fmt"
	"runtime/debug"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/load"
	"golem/commands/remote"
	"golem/commands/ui"
	"golem/internal/phrases"
)

type execOptions struct {
	raw, waitsForInput bool
	batches            command.BatchOptions
	timeout            command.Optional[time.Duration]
}

// ExecCommand defines golem exec.
func ExecCommand() *command.Spec {
	var opts execOptions
	return &command.Spec{
		Name: "exec", Usage: "run a command on the hosts of --on", ArgsUsage: "-- COMMAND…",
		Description: "One argument is a line for sh; several are literal words. Hosts with the same output and exit code are shown together. " +
			"Exits with 3 unless the command succeeded on each host.\n\n" +
			fmt.Sprintf("Each host gets the file or pipe on standard input, up to %d MiB, and its own name in GOLEM_HOST.\n\n", maxInputMiB) +
			"The command runs on the host itself, even with --root. golem asks nothing and records nothing, so nothing can undo it. " +
			"For a change that you can review and undo, use golem try.",
		Flags: append(opts.batches.Flags("run on"),
			&cli.DurationFlag{Name: "timeout", Usage: "stop the command after this long, for example `30s`", HideDefault: true, Action: opts.timeout.Set},
			command.BoolFlag(&opts.raw, "raw", "with one host, pass input, output and exit code through"),
			command.BoolFlag(&opts.waitsForInput, "wait-for-input", "wait for a pipe that is silent for more than "+inputPatience.String()),
			command.JSONFlag(),
		),
		NoHost: true, Prepare: opts.check, Run: opts.run,
	}
}

func (opts *execOptions) check(env *command.Env) error {
	switch {
	case !env.IsRemote():
		return phrases.WithHint("exec: it needs --on, which names the hosts", "golem --on @all exec -- uptime")
	case strings.TrimSpace(env.Args.First()) == "":
		return phrases.WithHint("exec: it needs a command", "golem "+env.HostFlagsText()+" exec -- uptime")
	case opts.raw && env.UI.JSON:
		return env.Usagef("--raw does not go with --json")
	case opts.raw && opts.batches.IsSet():
		return env.Usagef("--raw works on one host, so it does not go with --batch or --max-failures")
	case opts.timeout.IsSet && opts.timeout.Value <= 0:
		return env.Usagef("--timeout must be more than 0; without it, there is no limit")
	}
	return command.CheckGlobalFlags(env)
}

func (opts *execOptions) run(ctx context.Context, env *command.Env) error {
	batch, maxFailures, err := opts.batches.Values(env)
	if err != nil {
		return err
	}
	f, err := remote.NewFleet(ctx, env, load.New(env), remote.NoScroll)
	if err != nil {
		return err
	}
	f.Batch, f.MaxFailures = batch, maxFailures
	o := fleet.ExecOptions{Args: env.Args.Slice(), Timeout: opts.timeout.Value}
	switch {
	case !opts.raw:
		if o.Input, err = opts.readInput(ctx, f.Screen); err != nil {
			return err
		}
		defer debug.SetGCPercent(debug.SetGCPercent(25)) // most of the heap is the hosts' output, which stays to the end
		return remote.ExitError(f.Exec(ctx, o))
	case len(f.Hosts) > 1:
		return env.Usagef("--raw works on one host, and --on names %d", len(f.Hosts))
	}
	return remote.ExitError(f.ExecRaw(ctx, o))
}

// readInput returns the command's input. A terminal gives none.
func (opts *execOptions) readInput(ctx context.Context, screen fleet.Screen) ([]byte, error) {
	if ui.IsTerminal(screen.Stdin) {
		return nil, nil
	}
	r := &inputReader{source: screen.Stdin, waitsForever: opts.waitsForInput, notify: screen.PrintMessage}
	return r.readAll(ctx)
}
