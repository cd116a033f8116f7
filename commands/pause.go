package commands

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"golem/commands/internal/status"
	"golem/plan"
	"golem/scrolls"
)

func (a *app) pauseCommand() *cli.Command {
	return &cli.Command{
		Name: "pause", Usage: "stop unattended runs on this host", ArgsUsage: "REASON",
		Description: "Until golem resume, a run with --auto-approve or a saved plan changes nothing,\nprints the reason and exits 4. " +
			"A typed \"yes\" still applies, and rollback, recover\nand confirm always work.",
		Flags:  []cli.Flag{jsonFlag(), &cli.StringFlag{Name: "for", Usage: "end the pause after `TIME`, like 2h or 3d"}},
		Action: a.act((*session).pause),
	}
}

func (a *app) resumeCommand() *cli.Command {
	return &cli.Command{
		Name: "resume", Usage: "allow unattended runs again", Flags: []cli.Flag{jsonFlag()},
		Action: withoutArgs(a.act((*session).resume)),
	}
}

// longestReason bounds a reason, which stands in every plan and in a label of the metrics.
const longestReason = 500

func (s *session) pause(context.Context) error {
	p := plan.Pause{Reason: strings.TrimSpace(strings.Join(s.Args().Slice(), " ")), By: s.person(s.run("", nil)), At: status.Moment(clock())}
	switch length, ok := scrolls.ParseAge(s.String("for")); {
	case p.Reason == "":
		return misuse(s.Command, `it needs a reason for your colleagues: golem pause "hotfix in nginx.conf"`)
	case len(p.Reason) > longestReason:
		return misuse(s.Command, "the reason is longer than %d bytes", longestReason)
	case !s.IsSet("for"):
	case !ok || length < time.Second:
		return misuse(s.Command, "--for %q: write a duration of at least a second, like 2h or 3d", s.String("for"))
	default:
		p.Until = p.At.Add(length)
	}
	earlier := s.readPause()
	if err := status.WritePause(s.journal, s.host, p); err != nil {
		return fmt.Errorf("pause: %w", err)
	}
	if earlier != nil {
		s.say("note: ", "this replaces another pause: "+plan.Printable(earlier.Sentence()))
	}
	if snap, err := s.snapshot(); err == nil && snap.Busy != nil { // a damaged journal must not prevent a pause
		s.say("note: ", fmt.Sprintf("golem is running as process %d. If it has begun its changes, it goes on.", snap.Busy.PID))
	}
	return s.tell(s.Bool("json"), "paused", p, func(out *plan.Printer) error {
		if p.Until.IsZero() {
			return out.Say("Unattended runs are paused until golem resume.")
		}
		return out.Say("Unattended runs are paused until %s. The first one after that repairs changes by hand.", plan.Minute(p.Until))
	})
}

func (s *session) resume(context.Context) error {
	ended := s.readPause()
	if err := status.RemovePause(s.journal); err != nil {
		return fmt.Errorf("resume: %w", err)
	}
	return s.tell(s.Bool("json"), "resumed", ended, func(out *plan.Printer) error {
		if ended == nil {
			return out.Say("This host is not paused.")
		}
		return errors.Join(out.Say("%s", plan.Printable(ended.Sentence())), out.Say("Resumed. The next apply repairs changes by hand."))
	})
}

func (s *session) readPause() *plan.Pause { return status.ReadPause(s.journal, s.host, clock()) }

// heededPause returns the pause, unless this run is a rollback. With --on, a destroy may be the rollback of a first run.
func (s *session) heededPause() *plan.Pause {
	if s.Name == "rollback" || (s.job != nil && s.job.Origin.Undoes != "") {
		return nil
	}
	return s.readPause()
}

// isUnattended reports whether the run asks nobody.
func (s *session) isUnattended() bool {
	return s.Bool("auto-approve") || (s.Name == "apply" && plan.IsSaved(s.Args().First()))
}

// A pausedError ends a run on a paused host.
type pausedError struct{ *plan.Pause }

func (e pausedError) Error() string {
	return "nothing was changed, because " + plan.Printable(e.Sentence())
}

// Hint returns the next step.
func (pausedError) Hint() string { return `golem resume ends the pause; a typed "yes" passes it once` }

// unlessPaused calls do, unless the run is unattended on a paused host. Such a run does not even recover, or read the scroll's data.
func (s *session) unlessPaused(ctx context.Context, do func(*session, context.Context) error) (err error) {
	if p := s.heededPause(); p != nil && s.isUnattended() {
		err = pausedError{p}
	} else {
		err = do(s, ctx)
	}
	paused, isPaused := errors.AsType[pausedError](err)
	if isPaused && s.job != nil {
		s.job.Outcome.Paused = paused.Pause
	} else if isPaused && s.Bool("json") {
		line := s.errorLine(err)
		line.Paused = paused.Pause
		return errors.Join(err, plan.WriteJSONLine(s.out, line))
	}
	return err
}

// annotating annotates a plan before it is approved. It refuses a pause that nobody saw above the question: one that began while
// the run waited for the lock, or for the answer.
func (s *session) annotating(ctx context.Context, journal pastReader, g goal, approve func(*plan.Plan) (bool, error)) func(*plan.Plan) (bool, error) {
	return func(p *plan.Plan) (bool, error) {
		if err := s.annotate(ctx, journal, g, p); err != nil {
			return false, err
		}
		if yes, err := approve(p); err != nil || !yes {
			return false, err
		}
		shown, now := p.Paused, s.heededPause()
		if s.inRollout() {
			shown = s.job.ShownPause()
		}
		if now == nil {
			return true, nil
		}
		wasShown := shown != nil && shown.Reason == now.Reason && shown.At.Equal(now.At)
		if !wasShown || s.isUnattended() {
			return false, pausedError{now}
		}
		return true, nil
	}
}
