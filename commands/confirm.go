package commands

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/internal/display"
	"golem/plan"
	"golem/reconcilers/checks"
	"golem/state"
)

func confirmFlag() cli.Flag {
	return &cli.DurationFlag{Name: "confirm-within", Usage: "roll back unless you run golem confirm within `TIME`", HideDefault: true}
}

func (s *session) checkConfirmTime() error {
	if within := s.Duration("confirm-within"); s.IsSet("confirm-within") && within < time.Second {
		return misuse(s.Command, "--confirm-within %s: write a duration of at least a second, like 5m", within)
	}
	return nil
}

// confirming returns what --confirm-within asks for; nil if it was not given.
func (s *session) confirming() (*apply.Confirm, error) {
	if !s.IsSet("confirm-within") {
		return nil, nil
	}
	if err := s.checkConfirmTime(); err != nil {
		return nil, err
	}
	if err := checks.CanRollBack(s.host); err != nil {
		return nil, err
	}
	program, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find golem itself: %w", err)
	}
	return &apply.Confirm{Within: s.Duration("confirm-within"), Program: program, Args: []string{"return", "--state", s.journal}}, nil
}

func (a *app) confirmCommand() *cli.Command {
	return &cli.Command{
		Name: "confirm", Usage: "keep the changes of a run with --confirm-within",
		Description: "Without it, golem rolls the run back when the time is over, or at the next boot.\n" +
			"Run it from a new login: only that shows that you can still get in.\nExits 1 if no run is waiting for confirmation.",
		Flags: []cli.Flag{jsonFlag()}, Action: withoutArgs(a.act((*session).confirm)),
	}
}

func (s *session) confirm(ctx context.Context) error {
	journal, err := s.writeAnswer(ctx)
	if err != nil {
		return err
	}
	confirmed, err := apply.ConfirmRun(ctx, apply.Options{Journal: journal, Host: s.host, Run: s.run("confirm", nil)})
	if err = errors.Join(err, journal.Close()); err != nil {
		return err
	}
	return s.warnUnprinted(s.tell(s.Bool("json"), "confirmed", confirmed, func(out *plan.Printer) error {
		lineage := plan.Printable(confirmed.Lineage)
		if r := confirmed.Recovered; r != nil {
			if err := out.Printf("%s\n", plan.Printable(r.Sentence())); err != nil {
				return err
			}
		}
		if confirmed.Part != 0 {
			return out.Printf("Confirmed what is left of revision %d of %s. A part was rolled back already; revision %d has the rest.\n",
				confirmed.Revision, lineage, confirmed.Part)
		}
		return out.Printf("Confirmed: revision %d of %s stays.\n", confirmed.Revision, lineage)
	}))
}

// returnCommand is what the systemd units of an unconfirmed run call. It waits for the time, and takes the run
// back if nobody has confirmed it.
func (a *app) returnCommand() *cli.Command {
	return &cli.Command{
		Name: "return", Hidden: true, Usage: "roll back an unconfirmed run; systemd runs this when the time is over",
		Action: a.act(func(s *session, ctx context.Context) error {
			journal, err := apply.Wait(ctx, s.host, func() (*state.Journal, error) { return s.openJournalWithin(ctx, time.Hour) })
			if err != nil {
				return err
			}
			return s.takeBack(ctx, journal, true)
		}),
	}
}

// takeBack takes back the run that waits to be confirmed. inside says that the run's own units ask for it.
func (s *session) takeBack(ctx context.Context, journal *state.Journal, inside bool) error {
	o, done := s.quietOptions(journal, state.CommandReturn)
	r, err := apply.Return(ctx, o, inside)
	done()
	if err = errors.Join(err, journal.Close()); err != nil {
		return err
	}
	if r == nil {
		return s.tell(s.Bool("json"), "returned", r, display.Sentence("Nothing to roll back: no run is waiting for confirmation."))
	}
	isWell := r.UndoComplete && len(r.Worse) == 0
	if err := s.warnUnprinted(s.tell(s.Bool("json"), "returned", r, display.Sentence(r.Sentence()))); err != nil || isWell {
		return err
	}
	if inside { // systemd would start a failed unit again
		s.runFailureHook(ctx, errors.New(r.Sentence()))
		return nil
	}
	return exitCode(exitPartial)
}

// quietOptions are those of a run that prints nothing while it lasts, but that it is still at work. Call done
// before anything else is printed.
func (s *session) quietOptions(journal *state.Journal, command string) (o apply.Options, done func()) {
	events := s.newDisplay(s.Bool("json"), false)
	return apply.Options{Journal: journal, Host: s.host, Run: s.run(command, nil), Tell: events.Alive, Watch: events.Watch}, events.Close
}
