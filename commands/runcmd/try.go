package runcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/command"
	"golem/commands/remote"
	"golem/commands/scrollcmd"
	"golem/commands/ui"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/undo/capture"
)

type tryOptions struct {
	runOptions
	live bool
	user string
	hcl  command.Optional[string]
}

// TryCommand defines golem try.
func TryCommand() *command.Spec {
	var opts tryOptions
	return &command.Spec{
		Name: "try", Usage: "show what a command changes before it does; then undo it exactly", ArgsUsage: "-- COMMAND…",
		Description: "Runs COMMAND on a copy of this host, shows which packages, units and files it changed, and asks.\nAfter \"yes\", golem puts them in " +
			"place, and golem destroy --name NAME undoes them exactly.\nAfter \"no\", nothing has changed. What the command does over the network is " +
			"real.\nThe same --name again is its next revision. Exit codes are those of apply.",
		Flags: []cli.Flag{
			command.JSONFlag(), command.VerboseFlag(), command.ShowSensitiveFlag(), opts.autoApproveFlag(), opts.confirmWithinFlag(),
			command.BoolFlag(&opts.live, "live", "run it on the real host, and ask afterwards"),
			&cli.StringFlag{Name: "user", Usage: "run it as `USER`, with that user's groups and home", Destination: &opts.user},
			command.OptionalFlag(&opts.hcl, "hcl", "write a scroll with it into `DIR`, and run nothing"),
		},
		SingleHost: true, Run: opts.run, RunRemote: opts.runRemote,
	}
}

func (opts *tryOptions) run(ctx context.Context, env *command.Env) error {
	r := newRunner(env, &opts.runOptions)
	return r.runUnlessPaused(ctx, func(ctx context.Context) error { return opts.tryCommand(ctx, env, r) })
}

func (opts *tryOptions) runRemote(ctx context.Context, env *command.Env) error {
	if err := opts.checkJSONApproval(env); err != nil && !opts.hcl.IsSet {
		return err
	}
	f, err := opts.newRollout(ctx, env)
	if err != nil {
		return err
	}
	if opts.hcl.IsSet {
		return remote.ExitError(f.CaptureOutput(ctx, func(text string) error { return opts.writeScroll(env, text) }))
	}
	return remote.ExitError(f.Try(ctx))
}

// tryCommand wraps the user's command in a generated scroll. It applies that scroll or, with --hcl, writes it out.
func (opts *tryOptions) tryCommand(ctx context.Context, env *command.Env, r *runner) error {
	argv := env.Args.Slice()
	if len(argv) == 0 {
		return env.Usagef("which command? golem try -- make install")
	}
	if !opts.hcl.IsSet {
		if err := opts.checkCanTry(env, argv); err != nil {
			return err
		}
	}
	argv, err := resolveProgram(argv)
	if err != nil {
		return err
	}
	name, revision, err := chooseTryName(env, argv)
	if err != nil {
		return err
	}
	text, err := opts.scrollText(name, revision, argv)
	if err != nil {
		return err
	}
	if opts.hcl.IsSet {
		return opts.writeScroll(env, strings.Replace(text, "\n\n", "\n\n"+tryInputsComment, 1))
	}
	defer opts.attachTerminal(env)()
	g := goal{command: "try", lineage: name, isTry: true, isLiveTry: opts.live}
	if g.scroll, err = loadScrollText(ctx, env, text+noRetryPolicy); err != nil {
		return err
	}
	g.policies = g.scroll.Policies
	if err := r.execute(ctx, g); !errors.Is(err, errNoChanges) {
		return err
	}
	return env.UI.PrintSentence("The command changed no file and no unit. There is nothing to apply.")
}

func (opts *tryOptions) writeScroll(env *command.Env, text string) error {
	return scrollcmd.WriteScroll(env, opts.hcl.Value, text, "golem wrote %s; %s shows what it would do.")
}

func (opts *tryOptions) checkCanTry(env *command.Env, argv []string) error {
	// Only the first command of a pipeline runs on the host's copy: `golem try -- curl … | sh` would install for real.
	if !opts.autoApprove && !ui.IsTerminal(env.UI.Stdout) {
		return phrases.WithHint(
			"try: its output goes to another program or a file, and only the command itself runs on a copy of this host",
			"put the whole line inside: golem try -- sh -c "+shell.Quote(host.CommandText(argv)+" | …")+"; or add --auto-approve",
		)
	}
	if !env.Host.Booted {
		return env.Usagef("--root names a file tree, and a command needs a host that runs")
	}
	if os.Geteuid() != 0 {
		you := "NAME"
		if u, err := user.Current(); err == nil {
			you = u.Username
		}
		return phrases.WithHint("try: only root can run a command on a copy of this host",
			"run golem with sudo; to run the command as yourself: sudo golem try --user "+you+" -- "+host.CommandText(argv))
	}
	if !opts.live {
		return nil
	}
	if err := capture.CanWatch(env.Host); err != nil {
		hint := "without --live, it runs on a copy of this host"
		if !host.MayMount() {
			hint = "in a container, golem try needs CAP_SYS_ADMIN, also without --live: docker run --cap-add SYS_ADMIN --cap-add SYS_PTRACE"
		}
		return phrases.WrapWithHint(fmt.Errorf("try: golem cannot watch a command here: %w; nothing was run", err), hint)
	}
	return nil
}

// attachTerminal connects the user's command to golem's terminal and streams. The returned function closes /dev/tty.
func (opts *tryOptions) attachTerminal(env *command.Env) (done func()) {
	session := capture.Session{Output: env.UI.Stderr, Asks: !opts.autoApprove}
	if env.Job != nil && env.Job.Input != nil {
		session.Input = env.Job.Input
	} else if !ui.IsTerminal(env.UI.Stdin) {
		session.Input = env.UI.Stdin
	}
	done = func() {}
	if ui.IsTerminal(env.UI.Stderr) || ui.IsTerminal(env.UI.Stdout) {
		if tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0); err == nil { // cron jobs have no terminal
			ui.AllowJobControl()
			env.Host.Terminal, env.UI.Stdin, done = tty, tty, func() { tty.Close() }
		}
	}
	capture.Attend(env.Host, session)
	return done
}

// errNoChanges ends golem try if the user's command changed nothing, so that no scroll or revision is recorded.
var errNoChanges = errors.New("the command changed nothing")

// showAndAskTry is showAndAsk for golem try. With --live, it defers the question until the command has run.
func (a *approval) showAndAskTry(ctx context.Context, p *plan.Plan) (bool, error) {
	session := capture.SessionOf(a.env.Host)
	if session.Idle && !a.events.JSON {
		return false, errNoChanges
	}
	if !a.goal.isLiveTry {
		return a.showAndAsk(ctx, p)
	}
	if p.Paused != nil { // on a paused host, asking after the command would be too late
		if yes, err := a.showAndAsk(ctx, p); err != nil || !yes {
			return false, err
		}
	} else if err := a.events.ShowPlan(p); err != nil {
		return false, err
	}
	a.events.ReleaseTerminal()
	session.Keep = func(summary, listing string) error { return a.askToKeep(ctx, summary, listing) }
	a.env.UI.Warn("golem: ", "the command runs on the real host now, and golem records what it changes.")
	return true, nil
}

func (a *approval) askToKeep(ctx context.Context, summary, listing string) error {
	if a.env.UI.JSON {
		return nil
	}
	if err := a.env.UI.Printer().Listing("The command has ended: "+summary+".", listing); err != nil || a.opts.autoApprove {
		return a.env.UI.WarnIfPrintFailed(err)
	}
	yes, err := a.env.UI.Ask(ctx, "Keep these changes?")
	if err == nil && !yes {
		err = apply.ErrNotKept
	}
	return err
}
