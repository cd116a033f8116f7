// Package command is the base of all commands. A Spec defines a command, and an Env gives the running command its
// arguments, the global flags, the host and the journal.
//
// With --on, the machine where the user typed the command is the controller. It calls Spec.RunRemote, which starts a
// golem on each host. That golem parses the forwarded command line and calls Spec.Run, with Env.Job set.
package command

import (
	"context"

	"github.com/urfave/cli/v3"

	"golem/state"
)

// A RunFunc runs a command.
type RunFunc func(context.Context, *Env) error

// A Spec defines one command. Each invocation builds its own, since the flags are bound to an options struct.
type Spec struct {
	// These fields mean the same as in cli.Command.
	Name, Usage, ArgsUsage, Description string
	Hidden, SkipFlagParsing             bool
	Flags                               []cli.Flag
	Subcommands                         []*Spec

	NoHost           bool                // Run always executes locally: no host is opened, and --on is not forwarded
	TakesScroll      bool                // the command line may name a scroll
	ReadOnly         bool                // never writes: --on may stream its output, and mixed results are not "partly done"
	ReadsStdin       bool                // --on forwards stdin to the host
	SingleHost       bool                // --on may name only one host
	CreatesSecretKey bool                // store a key for data "secret" if missing, as the secrets will be applied
	OnForgottenSudo  ForgottenSudoAction // subcommands inherit it

	// CheckArgs checks the number of arguments. If CheckArgs is nil, Run must do any such check itself.
	CheckArgs func(*Env) error
	// Prepare, if set, runs before Run or RunRemote. It validates flags, and may adjust Spec fields such as ReadOnly.
	Prepare func(*Env) error
	// Run runs the command on this host.
	Run RunFunc
	// RunRemote runs the command on the hosts of --on. The default is remote.Forward.
	RunRemote RunFunc
}

// A ForgottenSudoAction says how a command reacts if the user has no journal but root has one.
type ForgottenSudoAction int

const (
	Proceed ForgottenSudoAction = iota
	Warn                        // for commands whose result could mislead
	Refuse                      // for commands that would succeed meaninglessly, like pause; they warn a user who has a journal, too
)

// NoArgs is a Spec.CheckArgs that rejects any argument.
func NoArgs(env *Env) error {
	if env.Args.Present() {
		return env.Usagef("it takes no arguments, but got %q", env.Args.First())
	}
	return nil
}

// ExactArgs returns a Spec.CheckArgs that fails with message unless there are n arguments.
func ExactArgs(n int, message string) func(*Env) error {
	return func(env *Env) error {
		if env.Args.Len() != n {
			return env.Usagef("%s", message)
		}
		return nil
	}
}

// LocalOnly is a Spec.RunRemote that rejects --on.
func LocalOnly(_ context.Context, env *Env) error {
	return env.Usagef("it works on this machine only, so it does not go with --on")
}

// ReadsJournal returns a Spec.Run that calls run with the journal open for reading.
func ReadsJournal(run func(*Env, *state.Reader) error) RunFunc {
	return func(_ context.Context, env *Env) error {
		return env.WithReader(func(r *state.Reader) error { return run(env, r) })
	}
}
