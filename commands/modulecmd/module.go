// Package modulecmd defines the hidden command golem for-module, which the steps and scripts of golem's modules call.
// Users' copies of the modules have its command lines, so those never change.
package modulecmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golem/commands/command"
	"golem/plan"
)

// Command defines golem for-module.
func Command() *command.Spec {
	return &command.Spec{
		Name: "for-module", ArgsUsage: "COMMAND NAME [ARGUMENT...]", Usage: "a step or a script of a module",
		Hidden: true, SkipFlagParsing: true, Run: run, RunRemote: command.LocalOnly,
	}
}

// run prints an error as one plain line, since the user has typed the name of a module's script.
func run(ctx context.Context, env *command.Env) error {
	if env.Args.First() == "--help" {
		fmt.Fprintln(env.UI.Stdout, "Only the steps and scripts of golem's modules call this command. Each module's README.md describes its scripts.")
		return nil
	}
	err := runForModule(ctx, env.Host, env.Version, env.Args.Slice(), env.UI.Stdout)
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	fmt.Fprintln(env.UI.Stderr, plan.Printable(strings.ReplaceAll(err.Error(), "\n", " ")))
	return command.ExitFailure
}
