package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/internal/display"
	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/host"
	"golem/state"
)

// rebootFlags are all that a command needs for --reboot, if it runs through session.enact.
func rebootFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "reboot", Usage: "reboot if the host wants it, then run the checks"},
		&cli.DurationFlag{Name: "reboot-timeout", Usage: "with --on, wait `TIME` for a host, not 10m", Value: 10 * time.Minute, HideDefault: true},
	}
}

// checkRebootFlags refuses what does not go with --reboot, on this host or with --on.
func checkRebootFlags(c *cli.Command, withOn bool) error {
	switch reboots := c.Bool("reboot"); {
	case c.IsSet("reboot-timeout") && !reboots:
		return misuse(c, "--reboot-timeout goes with --reboot")
	case !reboots:
		return nil
	case c.Duration("reboot-timeout") < time.Second:
		return misuse(c, "--reboot-timeout %s: write a duration of at least a second, like 5m", c.Duration("reboot-timeout"))
	case c.IsSet("root"):
		return misuse(c, "--reboot does not go with --root: a file tree does not boot")
	case c.IsSet("confirm-within") && !withOn:
		return misuse(c, "--reboot goes with --confirm-within only under --on: a reboot rolls back a run that is not confirmed")
	}
	return nil
}

// A reboot is the --reboot of one run. Without the flag, its methods do nothing.
type reboot struct {
	s       *session
	isAsked bool
	planned []string // why the plan said that the host will reboot
	why     []string // why it does; none if it does not
}

func newReboot(s *session) (*reboot, error) {
	r := &reboot{s: s, isAsked: s.Bool("reboot")}
	if err := checkRebootFlags(s.Command, s.job != nil); err != nil || !r.isAsked {
		return r, err
	}
	return r, checks.CanReboot(s.host)
}

// run is apply.Run. It has the plan say that the host will or may reboot, and journals a reboot that is due.
func (r *reboot) run(ctx context.Context, o apply.Options) (*apply.Report, error) {
	if news, err := apply.RebootNews(o.Journal); err != nil {
		return &apply.Report{}, err
	} else if news != nil {
		r.s.say("note: ", "golem rebooted this host at "+news.At+". "+news.Text())
	}
	if !r.isAsked {
		return apply.Run(ctx, o)
	}
	approve := o.Approve
	o.Reboots, o.Approve = true, func(p *plan.Plan) (bool, error) {
		if err := r.announce(o, p); err != nil {
			return false, err
		}
		return approve(p)
	}
	report, err := apply.Run(ctx, o)
	if err == nil && report.Plan.Empty() && !report.Partial() {
		err = r.approveAlone(ctx, o, report.Plan, approve)
	}
	if err != nil || report.Partial() {
		return report, err
	}
	rebooter, err := apply.NewRebooter(o)
	if err == nil && (report.Ran() || len(r.planned) > 0) {
		r.why, err = rebooter.Note(report, r.planned)
	}
	if err != nil {
		return report, &apply.TouchedError{Err: err}
	}
	if len(r.why) > 0 {
		report.Reboots = &plan.Reboots{Certain: true, Why: r.why}
	}
	return report, nil
}

// announce puts into a plan whether the host will reboot.
func (r *reboot) announce(o apply.Options, p *plan.Plan) error {
	rebooter, err := apply.NewRebooter(o)
	if err != nil {
		return err
	}
	why, err := rebooter.Reasons()
	if err != nil {
		return err
	}
	if r.planned, err = announceReboot(o.Host, p, why); err != nil || p.Reboots == nil || !p.Empty() {
		return err
	}
	upgrade, err := rebooter.UnbootedUpgrade()
	if upgrade != nil {
		p.Reboots.Notes = append(p.Reboots.Notes,
			fmt.Sprintf("This is the first reboot since the upgrade %s@%d, so a failed check may roll that back.", upgrade.Lineage, upgrade.Number))
	}
	return err
}

// announceReboot has a plan say that the host will or may reboot, and returns why it will. wanted are the host's own reasons.
func announceReboot(h *host.Host, p *plan.Plan, wanted []string) ([]string, error) {
	why := slices.Concat(wanted, apply.RebootsFor(p))
	if len(why) == 0 && p.Empty() {
		return nil, nil
	}
	notes, err := apply.KernelNotes(h, p)
	p.Reboots = &plan.Reboots{Certain: len(why) > 0, Why: append([]string{}, why...), Notes: notes}
	return why, err
}

// approveAlone has the reboot of a host approved on which nothing else is to do.
func (r *reboot) approveAlone(ctx context.Context, o apply.Options, p *plan.Plan, approve func(*plan.Plan) (bool, error)) error {
	if err := r.announce(o, p); err != nil || p.Reboots == nil {
		return err
	}
	if p.Pending != nil {
		return &apply.PendingError{Pending: p.Pending}
	}
	if err := apply.CheckNoReboot(ctx, o.Journal, o.Host); err != nil {
		return err
	}
	yes, err := approve(p)
	if err == nil && !yes {
		err = apply.ErrDeclined
	}
	return err
}

// begin reboots the host, after the report is printed and the journal closed. With --on, the other machine says when.
func (r *reboot) begin(ctx context.Context) error {
	if !r.isAsked || r.s.job != nil {
		return nil
	}
	say := func(text string) {
		if !r.s.Bool("json") {
			_ = r.s.warnUnprinted(display.Sentence(text)(r.s.printer())) // it returns nil
		}
	}
	if len(r.why) == 0 {
		if !r.s.Bool("quiet") {
			say("The host wants no reboot.")
		}
		return nil
	}
	say("Rebooting: " + strings.Join(r.why, "; ") + ". golem history will show the result of the checks.")
	if err := beginReboot(ctx, r.s); err != nil {
		return &apply.TouchedError{Err: err}
	}
	return nil
}

// withRebooter opens the journal while do runs.
func withRebooter(ctx context.Context, s *session, wait time.Duration, do func(*apply.Rebooter) error) error {
	journal, err := s.openJournalWithin(ctx, wait)
	if err != nil {
		return err
	}
	o, done := s.quietOptions(journal, state.CommandReturn)
	rebooter, err := apply.NewRebooter(o)
	if err == nil {
		err = do(rebooter)
	}
	done()
	return errors.Join(err, journal.Close())
}

// beginRebootCommand is what golem --on calls on a host whose run is done and confirmed.
func (a *app) beginRebootCommand() *cli.Command {
	return &cli.Command{
		Name: "begin-reboot", Hidden: true, Usage: "reboot after a run with --reboot; golem --on runs this",
		Flags: []cli.Flag{jsonFlag()}, Action: a.act(func(s *session, ctx context.Context) error {
			if s.job == nil {
				return misuse(s.Command, "only golem --on starts this")
			}
			return beginReboot(ctx, s)
		}),
	}
}

// beginReboot begins the reboot that is due.
func beginReboot(ctx context.Context, s *session) error {
	if err := checks.CanReboot(s.host); err != nil {
		return err
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find golem itself: %w", err)
	}
	wait := max(s.Duration("lock-timeout"), answerWait)
	err = withRebooter(ctx, s, wait, func(r *apply.Rebooter) error { return r.Arm(ctx, program, "finish-reboot", "--state", s.journal) })
	if err != nil {
		return err
	}
	if err = cmp.Or(checks.RebootInhibited(ctx, s.host), ctx.Err()); err == nil {
		// The shutdown sends golem SIGTERM and SIGHUP. Catch both until the exit, so that cron or CI gets the run's exit code.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM, syscall.SIGHUP)
		err = checks.Reboot(ctx, s.host)
	}
	if err != nil {
		ctx = context.WithoutCancel(ctx)
		return errors.Join(err, withRebooter(ctx, s, wait, func(r *apply.Rebooter) error { return r.Disarm(ctx) }))
	}
	return nil
}

// finishRebootCommand is what the unit of a reboot calls.
func (a *app) finishRebootCommand() *cli.Command {
	return &cli.Command{
		Name: "finish-reboot", Hidden: true, Usage: "run the checks after a reboot; systemd runs this",
		Action: a.act(func(s *session, ctx context.Context) error {
			if err := errors.Join(checks.CanReboot(s.host), checks.AwaitBoot(ctx, s.host)); err != nil {
				return err
			}
			var result *apply.Reboot
			err := withRebooter(ctx, s, time.Hour, func(r *apply.Rebooter) (err error) {
				if result, err = r.Finish(ctx); err == nil {
					s.retain(r.Journal) // the run could not
				}
				return err
			})
			if err != nil || result == nil {
				return err
			}
			s.say("golem: ", result.Text())
			if result.Outcome == apply.RebootingAgain {
				return checks.Reboot(ctx, s.host)
			}
			if len(result.Failures) > 0 {
				s.runFailureHook(ctx, errors.New(result.Text()))
			}
			return nil
		}),
	}
}

// showReboots prints the reboots below the revisions of golem history.
func showReboots(out *plan.Printer, all []apply.Reboot) error {
	if len(all) == 0 {
		return nil
	}
	var rows [][]string
	for _, r := range all {
		after := "no changes"
		if r.Revision != 0 {
			after = fmt.Sprintf("%s@%d", plan.Printable(r.Lineage), r.Revision)
		}
		rows = append(rows, []string{r.At, after, plan.Ended(r.Outcome)})
	}
	err := errors.Join(out.Printf("\n"), out.Table([]string{"REBOOT", "AFTER", "OUTCOME"}, rows, ""), out.Printf("\n"))
	for line := range strings.SplitSeq(all[len(all)-1].Text(), "\n") {
		err = errors.Join(err, out.Say("%s", plan.Printable(line)))
	}
	return err
}
