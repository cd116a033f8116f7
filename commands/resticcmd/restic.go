// Package resticcmd defines the command line of golem restic. The program is in reconcilers/backup.
package resticcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os/exec"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/command"
	"golem/plan"
	"golem/reconcilers/backup"
	"golem/reconcilers/port"
)

const many = math.MaxInt

// Command defines golem restic.
func Command() *command.Spec {
	var acceptsEmpty bool
	run := subcommand("run", "", "make a backup now", 0, 0)
	run.Flags = []cli.Flag{command.BoolFlag(&acceptsEmpty, "accept-empty", "accept each path and database that has lost all its data")}
	run.Run = func(ctx context.Context, env *command.Env) error {
		if acceptsEmpty {
			return runProgram(ctx, env, "--accept-empty")
		}
		return runProgram(ctx, env)
	}
	plain := subcommand("restic", "ARGUMENT...", "run restic itself on the repository", 0, many)
	plain.SkipFlagParsing, plain.RunRemote = true, command.LocalOnly
	plain.Description = "Each ARGUMENT goes to restic. Its own help is: golem restic restic help"
	key := subcommand("key", "[SNAPSHOT]", "print the key for secrets", 0, 1)
	key.RunRemote = command.LocalOnly
	return &command.Spec{
		Name: "restic", Usage: "back up this host's data, and restore it",
		Description: "For replaced files, see golem backups; for the journal, golem state backup.\n" +
			"Needs the module restic, which also installs this command as golem-restic.\n" +
			"SNAPSHOT is \"latest\" or an id. NAME is a dataset's name, or one like\npostgresql-shop, mariadb-blog, compose-wiki or paths.",
		Subcommands: []*command.Spec{
			run,
			readOnly(subcommand("list", "", "list the snapshots, oldest first", 0, 0)),
			readOnly(subcommand("check", "", "fail without a fresh, whole backup", 0, 1)), // the module passes a hash of its inputs
			readOnly(subcommand("uncovered", "", "list the data that no backup covers", 0, 0)),
			subcommand("verify", "[SNAPSHOT]", "load each dump into a temporary server", 0, 1),
			restoreCommand(),
			subcommand("migrate-again", "", "after a restore on another host, let apply migrate", 0, 0),
			subcommand("skip", "NAME", "give up the restore of some data", 1, 1),
			subcommand("accept", "NAME...", "accept a loss, or a fault of a dump or a restore", 1, many),
			subcommand("expire", "", "make room in a full repository, by keep_snapshots", 0, 0),
			subcommand("take-over", "", "make this machine the one that writes backups", 0, 0),
			key,
			subcommand("accept-key", "", "let the next apply use another key for secrets", 0, 0),
			plain,
			forModules("install", 0), forModules("is-installed", 0), forModules("open", 0), forModules("close", 0),
			forModules("join", 0), forModules("has-joined", 0), forModules("start-stopped", 0), forModules("fill", 1), forModules("unfill", 1),
			forModules("verify-if-due", 0),
		},
	}
}

func restoreCommand() *command.Spec {
	var all bool
	spec := subcommand("restore", "SNAPSHOT NAME...", "replace data, and keep the present data aside", 1, many)
	spec.SingleHost = true
	spec.Description = "Without a NAME, it lists the names that the snapshot has."
	spec.Flags = []cli.Flag{command.BoolFlag(&all, "all", "replace all data that the snapshot has")}
	checkCount := spec.CheckArgs
	spec.CheckArgs = func(env *command.Env) error {
		if all && env.Args.Len() > 1 {
			return env.Usagef("write either names or --all")
		}
		return checkCount(env)
	}
	spec.Run = func(ctx context.Context, env *command.Env) error {
		if all {
			return runProgram(ctx, env, env.Args.First(), "--all")
		}
		return runProgram(ctx, env, env.Args.Slice()...)
	}
	return spec
}

func subcommand(name, arguments, usage string, least, most int) *command.Spec {
	return &command.Spec{
		Name: name, ArgsUsage: arguments, Usage: usage,
		CheckArgs: func(env *command.Env) error {
			if count := env.Args.Len(); count < least || count > most {
				return env.Usagef("write: golem restic %s", strings.TrimSpace(name+" "+arguments))
			}
			return nil
		},
		Run: func(ctx context.Context, env *command.Env) error { return runProgram(ctx, env, env.Args.Slice()...) },
	}
}

func readOnly(spec *command.Spec) *command.Spec {
	spec.ReadOnly = true
	return spec
}

// forModules defines a command that only modules and kinds call.
func forModules(name string, count int) *command.Spec {
	spec := subcommand(name, strings.Repeat("NAME", count), "a step of an apply", count, count)
	spec.Hidden, spec.RunRemote = true, command.LocalOnly
	return spec
}

// runProgram prints an error as one plain line, which `golem status` and the report of an apply then quote.
func runProgram(ctx context.Context, env *command.Env, args ...string) error {
	if env.Job != nil {
		env.Host.Waits = func(text string) func() {
			env.Job.SendActivity(apply.Activity{What: text})
			return func() {}
		}
	}
	run := func() error {
		return backup.Run(ctx, env.Host, env.Version, append([]string{env.Spec.Name}, args...), env.UI.Stdin, env.UI.Stdout, env.UI.Stderr)
	}
	var err error
	hasRestored := port.WatchRestores()
	if needsRoom := slices.Contains([]string{"run", "restore", "verify"}, env.Spec.Name); needsRoom {
		err = withRoom(env, run)
	} else {
		err = run()
	}
	if env.Spec.Name == "restore" && env.Job == nil && hasRestored() { // the controller of --on can name the hosts
		err = cmp.Or(err, env.UI.PrintSentence("If an application on another host uses the database, run this there, and then apply: golem restic migrate-again"))
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && env.Spec.SkipFlagParsing {
		return command.ExitCode(max(1, exit.ExitCode())) // restic has printed its own message
	}
	if err == nil || errors.Is(err, context.Canceled) || env.Job != nil {
		return err
	}
	fmt.Fprintln(env.UI.Stderr, plan.Printable(strings.ReplaceAll(err.Error(), "\n", " ")))
	return command.ExitFailure
}
