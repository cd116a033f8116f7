package scrollcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/load"
	"golem/commands/remote"
	"golem/commands/ui"
	"golem/scrolls"
)

// ConsoleCommand defines golem console.
func ConsoleCommand() *command.Spec {
	return &command.Spec{
		Name: "console", Usage: "try expressions with a scroll's variables and locals", ArgsUsage: "[PATH]",
		Description: "Reads expressions and prints their values as HCL. An expression may continue over\nlines until its brackets are " +
			"closed. exit, quit or the end of the input ends it.",
		TakesScroll: true, SingleHost: true, Run: runConsole, RunRemote: runConsoleRemote,
	}
}

func runConsole(ctx context.Context, env *command.Env) error {
	path, o, err := load.New(env).LocalScroll(ctx)
	if err != nil {
		return err
	}
	return openConsole(ctx, env, path, o)
}

// runConsoleRemote runs the console on this machine, with the facts of the host of --on.
func runConsoleRemote(ctx context.Context, env *command.Env) error {
	loader := load.New(env)
	f, err := remote.NewFleet(ctx, env, loader, remote.OptionalScroll)
	if err != nil {
		return err
	}
	if h := f.Hosts[0]; len(h.Scrolls) > 1 {
		return load.SeveralScrollsError("golem console", h.Name, h.Scrolls)
	}
	return f.WithFirstHost(ctx, func(h *fleet.Host, r fleet.RemoteSource) error {
		paths, err := loader.ScrollPaths(h)
		if err != nil {
			return err
		}
		return openConsole(ctx, env, paths[0], loader.RemoteOptions(ctx, h, r))
	})
}

func openConsole(ctx context.Context, env *command.Env, path string, o scrolls.Options) error {
	console, err := scrolls.OpenConsole(path, o)
	if errors.Is(err, scrolls.ErrNoScroll) && !env.Args.Present() {
		console, err = scrolls.OpenConsole("", o) // facts and functions work without a scroll
	}
	if err != nil {
		return err
	}
	return evalLoop(ctx, env, console)
}

// evalLoop reads expressions and prints their values. An expression continues until its brackets are closed. An error
// does not stop the loop, but makes golem exit 1 unless the session is interactive.
func evalLoop(ctx context.Context, env *command.Env, console *scrolls.Console) error {
	interactive := ui.IsTerminal(env.UI.Stdin) && ui.IsTerminal(env.UI.Stdout)
	next := env.UI.LineReader(interactive)
	out := env.UI.Printer()
	failed := false
	text := ""
	for {
		line, err := next(ctx, map[bool]string{true: "> ", false: "… "}[text == ""])
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("read expression: %w", err)
		}
		ended := err != nil
		if word := strings.TrimSpace(line); text == "" && (word == "exit" || word == "quit") {
			line, ended = "", true
		}
		text += line
		if scrolls.Statement(text) {
			if !ended && !scrolls.Whole(text) {
				continue
			}
			value, err := console.Eval(text)
			if err != nil {
				env.UI.PrintError(err)
				failed = true
			} else if err := out.Printf("%s\n", printableLines(value)); err != nil {
				return err
			}
		}
		text = ""
		if ended && !interactive && failed {
			return command.ExitFailure
		}
		if ended {
			return nil
		}
	}
}
