// Package commands is golem's command line. Main is its only way in.
//
// Each command has a file of its own name. run.go has the table of all commands, the exit codes,
// and the way from an error to what the user reads.
//
// What commands share:
//
//   - action.go makes actions of a session's methods. session.go opens the host and the journal that the flags
//     name, and reads the scroll.
//   - goal.go says what a run is to reach: the scroll, nothing (destroy), or an earlier revision (rollback).
//     plan.go plans it and apply.go enacts it, after approve.go has asked.
//   - commit.go compares a scroll's commit with the host's, and stamp.go notes each run for golem status.
//   - Package internal/display shows a run as it happens.
//   - help.go has the commands that describe golem itself. Package internal/help makes their texts.
//   - mistakes.go tells what is wrong with a command line, and what the user may have meant. output.go prints.
//
// on.go runs a command on other hosts, where farend.go answers. inventory.go reads the list of hosts.
//
// What always holds:
//
//   - A mistake is told before anything is locked, made or changed.
//   - Every text from a scroll, the host or the journal passes through plan.Printable.
//   - Output that fails does not stop a run that has begun.
//
// The deep tests run the binary: the scripts in e2e/testdata/script, one for each story.
package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/urfave/cli/v3"
	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/commands/internal/display"
	"golem/commands/internal/fleet"
	"golem/commands/internal/help"
	"golem/plan"
	"golem/reconcilers"
	"golem/scrolls"
	"golem/state"
)

// Exit codes, as docs/commands.md lists them.
const (
	exitDone        = 0
	exitError       = 1 // nothing was touched
	exitChanges     = 2 // plan --detailed-exitcode
	exitPartial     = 3
	exitLocked      = 4
	exitStale       = 5
	exitInterrupted = 130
)

// Main runs golem with its arguments and streams. Its result is the exit code.
func Main(built string, args []string, stdin, stdout, stderr *os.File) int {
	if code, did := reconcilers.Inside(args); did {
		return code
	}
	version = builtVersion(built)
	log.SetOutput(io.Discard) // net/http notes there what golem tells itself
	ends := []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as nohup has it
		ends = append(ends, syscall.SIGHUP)
	}
	if err := os.Setenv("PATH", wholePath(os.Getenv("PATH"))); err != nil {
		fmt.Fprintln(stderr, "golem: set PATH:", err)
		return exitError
	}
	ctx, stop := signal.NotifyContext(context.Background(), ends...)
	defer stop()
	go func() {
		<-ctx.Done()
		// A second signal ends golem at once; the journal is always whole. But a terminal that closes hangs up twice.
		signal.Ignore(syscall.SIGHUP)
		stop()
	}()
	// A reader of our output that goes away must not kill a run half way. Programs would inherit an ignored signal,
	// and their pipelines would not end.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	a := &app{stdin: stdin, out: stdout, err: stderr}
	return a.finish(a.run(ctx, args))
}

// run runs a command line.
func (a *app) run(ctx context.Context, args []string) error {
	first := min(1, len(args))
	root := a.command(firstWord(args[first:]))
	a.args = inOrder(root, args[first:])
	err := root.Run(ctx, slices.Concat(args[:first], a.args))
	return cmp.Or(err, a.noHelp)
}

// wholePath adds the usual directories to a search path. That of cron has neither useradd nor what dpkg needs.
func wholePath(path string) string {
	dirs := strings.FieldsFunc(path, func(r rune) bool { return r == ':' })
	for _, dir := range []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"} {
		if !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return strings.Join(dirs, ":")
}

// An app is one invocation of golem.
type app struct {
	stdin    *os.File
	out, err *os.File
	plain    bool  // --no-color
	brief    bool  // --brief
	verbose  bool  // --verbose
	noHelp   error // that there is no help for what was asked
	args     []string
	secrets  *scrolls.Secrets // of the open host; nil before one is open

	// These are set at the far end of --on. job is the command's order, and instead takes the place of its action.
	job     *fleet.Job
	instead func(*session, context.Context) error
}

// An exitCode is a result that is told by the exit code alone.
type exitCode int

func (e exitCode) Error() string { return fmt.Sprintf("exit %d", int(e)) }

// finish prints an error with its hint, and turns it into an exit code.
func (a *app) finish(err error) int {
	if err == nil {
		return exitDone
	}
	if code, ok := errors.AsType[exitCode](err); ok {
		return int(code)
	}
	code := exitOf(err)
	if code == exitInterrupted {
		fmt.Fprintln(a.err, "golem: interrupted")
	} else if !errors.Is(err, unix.EPIPE) {
		a.print(err)
	}
	return code
}

// exitOf is the exit code of an error.
func exitOf(err error) int {
	switch {
	case errors.As(err, new(*apply.TouchedError)):
		return exitPartial
	case errors.As(err, new(*state.LockedError)), errors.As(err, new(pausedError)):
		return exitLocked
	case errors.As(err, new(*plan.StaleError)):
		return exitStale
	case errors.Is(err, context.Canceled):
		return exitInterrupted
	}
	return exitError
}

// command is golem with its commands, or with only the one of that name, if there is one: to make all of them takes as long
// as a short command does.
func (a *app) command(only string) *cli.Command {
	root := &cli.Command{
		Name: "golem", Usage: "configure this host from a file, and undo it exactly",
		Version: version, HideVersion: true, HideHelpCommand: true,
		Writer: a.out, ErrWriter: a.err, Suggest: true,
		Flags: append(commonFlags(), &cli.BoolFlag{Name: "version", Aliases: []string{"v"}, Hidden: true, Local: true}),
		Before: func(ctx context.Context, c *cli.Command) (context.Context, error) {
			a.plain = c.Bool("no-color")
			return ctx, nil
		},
		Action: func(_ context.Context, c *cli.Command) error {
			if c.Bool("version") {
				return a.tellVersion(c)
			}
			if c.Args().First() == "help" {
				return a.showHelp(c.Args().Tail())
			}
			if c.Args().Present() {
				return unknownCommand(c, c.Args().First())
			}
			return cli.ShowRootCommandHelp(c)
		},
		// main alone decides the exit code.
		ExitErrHandler: func(context.Context, *cli.Command, error) {},
		Commands:       a.commands(only),
	}
	a.quietUsage(root)
	help.AddExamples(root, root.Name)
	root.Description = help.About
	return root
}

// commands makes the commands, or only the one of that name. internal/help/groups.go has their order in golem --help.
func (a *app) commands(only string) []*cli.Command {
	all := []struct {
		name string
		make func(*app) *cli.Command
	}{
		{"plan", (*app).planCommand},
		{"apply", (*app).applyCommand},
		{"destroy", (*app).destroyCommand},
		{"upgrade", (*app).upgradeCommand},
		{"rollback", (*app).rollbackCommand},
		{"recover", (*app).recoverCommand},
		{"confirm", (*app).confirmCommand},
		{"status", (*app).statusCommand},
		{"pause", (*app).pauseCommand},
		{"resume", (*app).resumeCommand},
		{"check", (*app).checkCommand},
		{"return", (*app).returnCommand},
		{"begin-reboot", (*app).beginRebootCommand},
		{"finish-reboot", (*app).finishRebootCommand},
		{"far-end", (*app).farEndCommand},
		{"try", (*app).tryCommand},
		{"new", (*app).newCommand},
		{"add", (*app).addCommand},
		{"adopt", (*app).adoptCommand},
		{"history", (*app).historyCommand},
		{"show", (*app).showCommand},
		{"report", (*app).reportCommand},
		{"state", (*app).stateCommand},
		{"backups", func(a *app) *cli.Command { return a.backupsCommand("backups") }},
		{"kept", func(a *app) *cli.Command { return a.backupsCommand("kept") }},
		{"output", (*app).outputCommand},
		{"secret", (*app).secretCommand},
		{"validate", (*app).validateCommand},
		{"fmt", (*app).fmtCommand},
		{"explain", (*app).explainCommand},
		{"console", (*app).consoleCommand},
		{"graph", (*app).graphCommand},
		{"schema", (*app).schemaCommand},
		{"lsp", (*app).lspCommand},
		{"completion", (*app).completionCommand},
		{"complete", (*app).completeCommand},
		{"manual", (*app).manualCommand},
		{"version", (*app).versionCommand},
	}
	var made []*cli.Command
	for _, c := range all {
		if c.name == only {
			return []*cli.Command{c.make(a)}
		}
	}
	for _, c := range all {
		made = append(made, c.make(a))
	}
	return made
}

func (a *app) versionCommand() *cli.Command {
	return &cli.Command{
		Name: "version", Usage: "say which golem this is", Flags: []cli.Flag{jsonFlag()},
		Action: withoutArgs(func(_ context.Context, c *cli.Command) error { return a.tellVersion(c) }),
	}
}

func (a *app) tellVersion(c *cli.Command) error {
	return a.tell(c.Bool("json"), "version", version, display.Sentence("golem "+version))
}

// quietUsage makes a usage error one line, in this command and all beneath it.
func (a *app) quietUsage(c *cli.Command) {
	c.OnUsageError = func(_ context.Context, c *cli.Command, err error, _ bool) error {
		return cmp.Or(firstUnknown(c.Root(), a.args), misusedFlag(c, err))
	}
	c.CommandNotFound = func(_ context.Context, c *cli.Command, name string) { // with --help
		if a.noHelp = unknownCommand(c, name); name == "help" {
			a.noHelp = a.showHelp(nil)
		}
	}
	c.DisableSliceFlagSeparator = true // a key, and a variable's value, may hold commas
	for _, sub := range c.Commands {
		sub.HideHelpCommand = true
		a.quietUsage(sub)
	}
}
