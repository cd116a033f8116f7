package commands

import (
	"context"
	"os"
	"slices"

	"github.com/urfave/cli/v3"

	"golem/commands/adoptcmd"
	"golem/commands/checkcmd"
	"golem/commands/command"
	"golem/commands/hostscmd"
	"golem/commands/journalcmd"
	"golem/commands/modulecmd"
	"golem/commands/remote"
	"golem/commands/resticcmd"
	"golem/commands/runcmd"
	"golem/commands/scrollcmd"
	"golem/commands/secrets"
	"golem/commands/statuscmd"
	"golem/commands/testcmd"
	"golem/commands/varscmd"
	"golem/internal/phrases"
)

// buildCommands builds the named command, or all commands if none has that name. Building all of them takes as long as
// running a short command. Package help decides their order in golem --help.
func (a *app) buildCommands(only string) (all []*cli.Command) {
	table := []struct {
		name string
		spec func() *command.Spec
	}{
		{"plan", runcmd.PlanCommand},
		{"apply", runcmd.ApplyCommand},
		{"destroy", runcmd.DestroyCommand},
		{"upgrade", runcmd.UpgradeCommand},
		{"rollback", runcmd.RollbackCommand},
		{"recover", runcmd.RecoverCommand},
		{"confirm", runcmd.ConfirmCommand},
		{"status", statuscmd.StatusCommand},
		{"pause", runcmd.PauseCommand},
		{"resume", runcmd.ResumeCommand},
		{"check", checkcmd.Command},
		{"return", runcmd.AutoRollbackCommand},
		{"begin-reboot", runcmd.BeginRebootCommand},
		{"compare-checks", runcmd.CompareChecksCommand},
		{"drain-state", statuscmd.DrainStateCommand},
		{"finish-reboot", runcmd.FinishRebootCommand},
		{"far-end", serveCommand},
		{"try", runcmd.TryCommand},
		{"exec", hostscmd.ExecCommand},
		{"hosts", hostscmd.HostsCommand},
		{"vars", varscmd.Command},
		{"notify", runcmd.NotifyCommand},
		{"new", scrollcmd.NewCommand},
		{"add", func() *command.Spec { return scrollcmd.AddCommand(versionNumber) }},
		{"adopt", adoptcmd.Command},
		{"history", journalcmd.HistoryCommand},
		{"show", journalcmd.ShowCommand},
		{"report", statuscmd.ReportCommand},
		{"state", journalcmd.StateCommand},
		{"backups", func() *command.Spec { return journalcmd.BackupsCommand("backups") }},
		{"kept", func() *command.Spec { return journalcmd.BackupsCommand("kept") }},
		{"restic", resticcmd.Command},
		{"for-module", modulecmd.Command},
		{"output", scrollcmd.OutputCommand},
		{"secret", secrets.Command},
		{"validate", scrollcmd.ValidateCommand},
		{"test", testcmd.Command},
		{"fmt", scrollcmd.FmtCommand},
		{"explain", explainCommand},
		{"console", scrollcmd.ConsoleCommand},
		{"graph", runcmd.GraphCommand},
		{"schema", schemaCommand},
		{"lsp", scrollcmd.LSPCommand},
		{"completion", completionCommand},
		{"complete", a.completeCommand},
		{"manual", a.manualCommand},
		{"version", a.versionCommand},
	}
	for _, row := range table {
		if row.name == only {
			return []*cli.Command{a.buildCommand(row.spec())}
		}
	}
	for _, row := range table {
		all = append(all, a.buildCommand(row.spec()))
	}
	return all
}

func (a *app) buildCommand(spec *command.Spec) *cli.Command {
	c := &cli.Command{
		Name: spec.Name, Usage: spec.Usage, ArgsUsage: spec.ArgsUsage, Description: spec.Description,
		Hidden: spec.Hidden, SkipFlagParsing: spec.SkipFlagParsing, Flags: spec.Flags,
		Action: func(ctx context.Context, c *cli.Command) error {
			if spec.SkipFlagParsing && !spec.Hidden && slices.Equal(c.Args().Slice(), []string{"--help"}) {
				return cli.ShowCommandHelp(ctx, c.Lineage()[1], c.Name)
			}
			env := command.NewEnv(spec, c, a.ui, version)
			env.CommandLine = a.args
			return a.dispatch(ctx, env)
		},
	}
	for _, sub := range spec.Subcommands {
		sub.OnForgottenSudo = spec.OnForgottenSudo
		c.Commands, c.Action = append(c.Commands, a.buildCommand(sub)), listSubcommands
	}
	return c
}

// dispatch validates a parsed command line, and runs its command on this host or on those of --on.
func (a *app) dispatch(ctx context.Context, env *command.Env) error {
	if err := env.Prepare(); err != nil {
		return err
	}
	switch spec := env.Spec; {
	case spec.NoHost:
		return spec.Run(ctx, env)
	case env.IsRemote() && spec.RunRemote != nil:
		return spec.RunRemote(ctx, env)
	case env.IsRemote():
		return remote.Forward(ctx, env)
	}
	return env.WithHost(func() error {
		if a.runOverride != nil {
			return a.runOverride(ctx, env)
		}
		if err := checkForgottenSudo(env); err != nil {
			return err
		}
		return env.Spec.Run(ctx, env)
	})
}

// checkForgottenSudo warns or fails, as the Spec says, if the user has no journal but root has one. If both have
// one, the commands that speak for the whole host say that they leave out root's.
func checkForgottenSudo(env *command.Env) error {
	const rootJournalDir = "/var/lib/golem"
	namesJournal := env.Global.Root != "" || env.Global.State != ""
	if env.Spec.OnForgottenSudo == command.Proceed || os.Geteuid() == 0 || namesJournal {
		return nil
	}
	if _, err := os.Lstat(rootJournalDir); err != nil {
		return nil //nolint:nilerr // root has no journal
	}
	problem, hint := "you have no journal, but root has one in "+rootJournalDir, "run golem with sudo"
	if env.Job != nil {
		hint = "add --sudo"
	}
	_, ownErr := os.Lstat(env.JournalPath)
	switch hasOwn, isStrict := ownErr == nil, env.Spec.OnForgottenSudo == command.Refuse; {
	case hasOwn && isStrict:
		env.UI.Warn("note: ", "golem "+env.Spec.Name+" covers only your own journal, and does not cover root's journal in "+rootJournalDir+". For root's runs, "+hint)
	case isStrict:
		return phrases.WithHint(env.Spec.Name+": "+problem, hint)
	case !hasOwn:
		env.UI.Warn("note: ", problem+". To work with that, "+hint)
	}
	return nil
}

// listSubcommands is the action of a command that only groups others, like golem state.
func listSubcommands(_ context.Context, c *cli.Command) error {
	if c.Args().Present() && c.Args().First() != "help" {
		return unknownCommandError(c, c.Args().First())
	}
	return cli.ShowSubcommandHelp(c)
}
