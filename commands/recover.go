package commands

import (
	"context"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/internal/display"
	"golem/state"
)

func (a *app) recoverCommand() *cli.Command {
	return &cli.Command{
		Name: "recover", Usage: "undo what an interrupted run left; apply does this first, too",
		Flags: []cli.Flag{
			jsonFlag(),
			&cli.BoolFlag{Name: "unconfirmed", Usage: "roll back a run that is waiting for confirmation"},
		},
		Action: withoutArgs(a.act((*session).recover)),
	}
}

// recover takes back what an interrupted run left. If there is nothing to do, it takes no lock.
func (s *session) recover(ctx context.Context) error {
	if s.Bool("unconfirmed") {
		journal, err := s.writeAnswer(ctx)
		if err != nil {
			return err
		}
		return s.takeBack(ctx, journal, false)
	}
	var snap *state.Snapshot
	pinned := false
	if err := s.reading(func(r *state.Reader) (err error) {
		snap, err = r.Snapshot()
		pinned = r.Pinned()
		return err
	}); err != nil {
		return err
	}
	if !snap.Unsettled() && !pinned && snap.Pending == nil {
		return s.tellRecovered(nil)
	}
	journal, err := s.openJournal(ctx)
	if err != nil {
		return err
	}
	defer journal.Close()
	o, done := s.quietOptions(journal, "recover")
	r, err := apply.Recover(ctx, o)
	done()
	if err != nil {
		return err
	}
	if err := s.tellRecovered(r); err != nil || !r.NeedsAttention() {
		return err
	}
	return exitCode(exitPartial)
}

func (s *session) tellRecovered(r *apply.Recovered) error {
	if r == nil {
		return s.tell(s.Bool("json"), "recovered", r, display.Sentence("Nothing to recover: no run was interrupted."))
	}
	return s.warnUnprinted(s.tell(s.Bool("json"), "recovered", r, display.Sentence(r.Sentence())))
}
