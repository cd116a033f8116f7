// Package commands is golem's command line. Main is its only entry point.
//
// table.go lists the commands. Each is a command.Spec: its help, its flags, whether it is read-only or takes a scroll,
// and the functions that run it here and with --on. dispatch, in the same file, opens the host and calls one of them.
//
// Where to look:
//
//   - One apply, from top to bottom: runcmd/apply.go, then runner.execute in runcmd/runner.go.
//   - Where a plan is approved: approval.approve in runcmd/approve.go.
//   - Where changes are made: apply/leaf.go. Where a failed leaf is undone: apply/leaf_undo.go.
//   - To add a flag, add a field to the command's options struct and bind it in the Flags of its Spec. The flags of
//     apply are in runcmd/apply.go, and the global ones in command/flags.go. --on forwards a new
//     flag unless controllerFlags lists it. If the flag must act on a run with nothing to do, extend allowsCache.
//
// The commands are in these packages under internal:
//
//	runcmd      plan, graph, apply, destroy, rollback, upgrade, try, confirm, recover, pause, resume, notify
//	scrollcmd   new, add, fmt, validate, console, output, lsp
//	journalcmd  history, show, state, backups
//	statuscmd   status, report
//	hostscmd    exec, hosts
//	varscmd     vars
//	checkcmd    check
//	testcmd     test, with the containers of package sandbox
//	adoptcmd    adopt
//	resticcmd   restic
//	modulecmd   for-module, which only the modules call
//	secrets     secret
//
// They build on command (global flags, host, journal, exit codes), ui (printing and prompts), load (scrolls and the
// inventory) and remote (--on). serve.go is the other side of --on.
//
// Every command follows these rules:
//
//   - A usage error is reported before anything is locked, created or changed.
//   - Every text from a scroll, the host or the journal passes through plan.Printable.
//   - A failure to print does not stop a run that has begun.
//
// Most tests run the binary: see the scripts in e2e/testdata/script.
package commands

import (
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

	"golem/commands/command"
	"golem/commands/help"
	"golem/commands/ui"
	"golem/reconcilers"
)

// Main runs golem with the given arguments and streams, and returns the exit code. The built parameter is the version
// set by the linker, or "dev".
func Main(built string, args []string, stdin, stdout, stderr *os.File) int {
	if code, handled := reconcilers.Inside(args); handled {
		return code
	}
	version = builtVersion(built)
	log.SetOutput(io.Discard) // net/http would log errors that golem reports itself
	stopSignals := []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // keep SIGHUP ignored under nohup
		stopSignals = append(stopSignals, syscall.SIGHUP)
	}
	if err := os.Setenv("PATH", withSystemDirs(os.Getenv("PATH"))); err != nil {
		fmt.Fprintln(stderr, "golem: set PATH:", err)
		return int(command.ExitFailure)
	}
	ctx, stop := signal.NotifyContext(context.Background(), stopSignals...)
	defer stop()
	go func() {
		<-ctx.Done()
		// Let a second signal kill golem; the journal is crash-safe. Ignore SIGHUP: a closing terminal sends it twice.
		signal.Ignore(syscall.SIGHUP)
		stop()
	}()
	// A closed output pipe must not kill a run halfway. SIGPIPE is caught rather than ignored, because child processes
	// would inherit an ignored signal and their pipelines would never end.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	a := &app{ui: &ui.UI{Stdin: stdin, Stdout: stdout, Stderr: stderr}}
	err := a.run(ctx, args)
	if errors.As(err, new(*command.UsageError)) && peekCommandName(a.args) == "apply" {
		a.noteRejectedApply()
	}
	return int(a.reportError(err))
}

// withSystemDirs appends the standard directories to a PATH. cron's PATH lacks useradd and dpkg's helpers.
func withSystemDirs(path string) string {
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
	ui   *ui.UI
	root *cli.Command // set just before the command runs
	args []string     // without the program's name

	showsFullHelp bool // golem help --all

	// runOverride, if set, runs in place of the command once the host is open. See server.Look.
	runOverride command.RunFunc
}

func (a *app) run(ctx context.Context, args []string) error {
	first := min(1, len(args))
	a.args, a.showsFullHelp = cutHelpsAllFlag(args[first:])
	root := a.newRoot(peekCommandName(a.args))
	a.args = moveFlagsAfterCommand(root, a.args)
	// For golem UNKNOWN --help, the cli library would print the list of commands and exit 0.
	if slices.ContainsFunc(a.args, isHelpFlag) {
		if err := checkCommandExists(root, slices.DeleteFunc(slices.Clone(a.args), isHelpFlag)); err != nil {
			return err
		}
	}
	return root.Run(ctx, slices.Concat(args[:first], a.args))
}

// reportError prints err, unless it is an ExitCode or a broken pipe, and returns its exit code.
func (a *app) reportError(err error) command.ExitCode {
	if err == nil {
		return command.ExitOK
	}
	if code, ok := errors.AsType[command.ExitCode](err); ok {
		return code
	}
	code := command.ExitCodeOf(err)
	if code == command.ExitInterrupted {
		fmt.Fprintln(a.ui.Stderr, "golem: interrupted")
	} else if !errors.Is(err, unix.EPIPE) {
		a.ui.PrintError(err)
	}
	return code
}

// newRoot builds the root command with just the named subcommand, or with all subcommands if none has that name.
func (a *app) newRoot(only string) *cli.Command {
	root := &cli.Command{
		Name: "golem", Usage: "configure this host from a file, and undo it exactly",
		Version: version, HideVersion: true, HideHelpCommand: true,
		Writer: a.ui.Stdout, ErrWriter: a.ui.Stderr, Suggest: true,
		Flags: append(command.GlobalFlags(), &cli.BoolFlag{Name: "version", Aliases: []string{"v"}, Hidden: true, Local: true}),
		Before: func(ctx context.Context, c *cli.Command) (context.Context, error) {
			a.root, a.ui.NoColor = c, c.Bool("no-color")
			return ctx, nil
		},
		Action: func(_ context.Context, c *cli.Command) error {
			if c.Bool("version") {
				return a.printVersion()
			}
			if c.Args().First() == "help" {
				return a.showHelp(c.Args().Tail())
			}
			if c.Args().Present() {
				return unknownCommandError(c, c.Args().First())
			}
			return cli.ShowRootCommandHelp(c)
		},
		// Keep the cli library from exiting the process: Main returns the exit code.
		ExitErrHandler: func(context.Context, *cli.Command, error) {},
		Commands:       a.buildCommands(only),
	}
	a.handleUsageErrors(root)
	help.AddExamples(root, root.Name)
	root.Description = help.About
	if !a.showsFullHelp {
		help.Shorten(root)
	}
	return root
}
