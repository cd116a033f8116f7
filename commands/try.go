package commands

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"strings"

	"github.com/mattn/go-isatty"
	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/internal/display"
	"golem/plan"
	"golem/reconcilers/capture"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

func (a *app) tryCommand() *cli.Command {
	return &cli.Command{
		Name: "try", Usage: "show what a command changes before it does; then undo it exactly", ArgsUsage: "-- COMMAND…",
		Description: "Runs COMMAND on a copy of this host, shows which packages, units and files it changed, and asks.\nAfter \"yes\", golem puts them in " +
			"place, and golem destroy --name NAME undoes them exactly.\nAfter \"no\", nothing has changed. What the command does over the network is " +
			"real.\nThe same --name again is its next revision. Exit codes are those of apply.",
		Flags: []cli.Flag{
			jsonFlag(), verboseFlag(), showSensitiveFlag(), approveFlag(), confirmFlag(),
			&cli.BoolFlag{Name: "live", Usage: "run it on the real host, and ask afterwards"},
			&cli.StringFlag{Name: "user", Usage: "run it as `USER`, with that user's groups and home"},
			&cli.StringFlag{Name: "hcl", Usage: "write a scroll with it into `DIR`, and run nothing"},
		},
		Action: a.act(func(s *session, ctx context.Context) error { return s.unlessPaused(ctx, (*session).try) }),
	}
}

// try runs a command over layers, and then applies a scroll that has just this command.
func (s *session) try(ctx context.Context) error {
	argv := s.Args().Slice()
	if len(argv) == 0 {
		return misuse(s.Command, "which command? golem try -- make install")
	}
	if !s.IsSet("hcl") {
		if err := s.mayTry(argv); err != nil {
			return err
		}
	}
	argv, err := tryProgram(argv)
	if err != nil {
		return err
	}
	name, revision, err := s.tryName(argv)
	if err != nil {
		return err
	}
	text, err := s.tryScroll(name, revision, argv)
	if err != nil {
		return err
	}
	if s.IsSet("hcl") {
		return s.writeTried(strings.Replace(text, "\n\n", "\n\n"+tryInputsComment, 1))
	}
	defer s.attend()()
	g := goal{command: "try", lineage: name, tries: true}
	if g.scroll, err = s.loadText(ctx, text+tryPolicy); err != nil {
		return err
	}
	g.policies = g.scroll.Policies
	if err := s.enact(ctx, g); !errors.Is(err, errIdle) {
		return err
	}
	return display.Sentence("The command changed no file and no unit. There is nothing to apply.")(s.printer())
}

// writeTried writes the scroll of golem try --hcl.
func (s *session) writeTried(text string) error {
	return s.writeScroll(s.String("hcl"), text, "golem wrote %s; %s shows what it would do.")
}

// mayTry says why a command cannot be tried here; nil if it can.
func (s *session) mayTry(argv []string) error {
	// Behind a pipe, what reads the output is not in the layer: `golem try -- curl … | sh` installs for real.
	if !s.Bool("auto-approve") && !isatty.IsTerminal(s.out.Fd()) {
		return port.WithHint(
			"try: its output goes to another program or a file, and only the command itself runs on a copy of this host",
			"put the whole line inside: golem try -- sh -c "+quoteLine(argv)+"; or add --auto-approve",
		)
	}
	if !s.host.Booted {
		return misuse(s.Command, "--root names a file tree, and a command needs a host that runs")
	}
	if os.Geteuid() != 0 {
		you := "NAME"
		if u, err := user.Current(); err == nil {
			you = u.Username
		}
		return port.WithHint("try: only root can run a command on a copy of this host",
			"run golem with sudo; to run the command as yourself: sudo golem try --user "+you+" -- "+host.CommandText(argv))
	}
	if !s.Bool("live") {
		return nil
	}
	if err := capture.CanWatch(s.host); err != nil {
		return port.WrapWithHint(fmt.Errorf("try: golem cannot watch a command here: %w; nothing was run", err), "without --live, it runs on a copy of this host")
	}
	return nil
}

// quoteLine spells a command as an argument of sh -c, with the rest of a pipe still to be written.
func quoteLine(argv []string) string {
	return "'" + strings.ReplaceAll(host.CommandText(argv), "'", `'\''`) + " | …'"
}

// attend connects a tried command to golem's terminal and streams. done undoes that.
func (s *session) attend() (done func()) {
	session := capture.Session{Output: s.err, Asks: !s.Bool("auto-approve")}
	if s.job != nil && s.job.Input != nil {
		session.Input = s.job.Input
	} else if !isatty.IsTerminal(s.stdin.Fd()) {
		session.Input = s.stdin
	}
	done = func() {}
	if isatty.IsTerminal(s.err.Fd()) || isatty.IsTerminal(s.out.Fd()) {
		if tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0); err == nil { // from cron there is none
			allowJobControl()
			s.host.Terminal, s.stdin, done = tty, tty, func() { tty.Close() }
		}
	}
	capture.Attend(s.host, session)
	return done
}

// errIdle ends a try whose command changed nothing. It takes no name and no revision.
var errIdle = errors.New("the command changed nothing")

// approveTried shows the plan of golem try, and asks. A live command has not run yet, so golem asks when it has.
func (s *session) approveTried(ctx context.Context, p *plan.Plan, events *display.Run) (bool, error) {
	session := capture.SessionOf(s.host)
	if session.Idle && !events.JSON {
		return false, errIdle
	}
	if !s.Bool("live") {
		return s.approve(ctx, p, events)
	}
	if p.Paused != nil { // the question after the command would come too late
		if yes, err := s.approve(ctx, p, events); err != nil || !yes {
			return false, err
		}
	} else if err := events.Plan(p); err != nil {
		return false, err
	}
	events.Yield()
	session.Keep = func(summary, listing string) error { return s.keepLive(ctx, summary, listing) }
	s.say("golem: ", "the command runs on the real host now, and golem records what it changes.")
	return true, nil
}

// keepLive shows what a live command changed, and asks whether to keep it.
func (s *session) keepLive(ctx context.Context, summary, listing string) error {
	if s.Bool("json") {
		return nil
	}
	if err := s.printer().Listing("The command has ended: "+summary+".", listing); err != nil || s.Bool("auto-approve") {
		return s.warnUnprinted(err)
	}
	yes, err := s.ask(ctx, "Keep these changes?")
	if err == nil && !yes {
		err = apply.ErrNotKept
	}
	return err
}
