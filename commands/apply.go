package commands

import (
	"context"
	"errors"
	"slices"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/internal/display"
	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/facts"
)

// runFlags are those of every command that enacts a plan.
func runFlags() []cli.Flag {
	own := []cli.Flag{jsonFlag(), quietFlag(), briefFlag(), verboseFlag(), showSensitiveFlag(), approveFlag(), noObserveFlag(), confirmFlag(), targetFlag(), excludeFlag()}
	return append(own, rolloutFlags()...)
}

func (a *app) applyCommand() *cli.Command {
	return &cli.Command{
		Name: "apply", Usage: "change the host to match the scroll, after you approve the plan", ArgsUsage: "[PATH | PLANFILE]",
		Description: "Shows the plan, asks for approval, and applies it. Without a terminal it needs\n--auto-approve.\nExit codes: 0 " +
			"done, 1 error and nothing changed, 3 partly done: a leaf was\nrolled back or could not be undone, 4 another run " +
			"is using the journal, or the\nhost is paused, 5 the saved plan is out of date, 130 interrupted.",
		Flags:  slices.Concat(runFlags(), rebootFlags(), []cli.Flag{noRepeatFlag(), againFlag(), noCacheFlag(), ffOnlyFlag()}),
		Action: a.withFailureHook((*session).apply),
	}
}

func (a *app) destroyCommand() *cli.Command {
	return &cli.Command{
		Name: "destroy", Usage: "undo everything that a scroll did", ArgsUsage: "[PATH]",
		Description: "Shows the plan and asks for approval first. With --name it needs no scroll file.\nExit codes are those of apply.",
		Flags:       runFlags(), Action: a.withFailureHook((*session).apply),
	}
}

// apply is apply and destroy.
func (s *session) apply(ctx context.Context) error {
	if s.Name == "apply" && plan.IsSaved(s.Args().First()) {
		return s.applySaved(ctx)
	}
	if p := s.unchanged(ctx); p != nil {
		return s.tellUnchanged(p)
	}
	s.watching()
	g, err := s.goal(ctx, s.Name, s.Name == "destroy")
	if err != nil {
		return err
	}
	return s.enact(ctx, g)
}

// enact shows a plan, asks, and enacts it.
func (s *session) enact(ctx context.Context, g goal) error {
	if g.saved == nil && s.Bool("json") && !s.Bool("auto-approve") {
		return misuse(s.Command, "--json cannot ask for approval; add --auto-approve")
	}
	reboot, err := newReboot(s)
	if err != nil {
		return err
	}
	confirm, err := s.confirming()
	unable, is := errors.AsType[*checks.NoSystemdError](err)
	if err != nil && (!is || !s.idle(ctx, g)) {
		return err
	}
	events := s.newDisplay(s.Bool("quiet"), s.Bool("json"))
	defer events.Close()
	events.Yields = g.tries
	if err := s.checkLineage(ctx, g); err != nil {
		return err
	}
	s.lineage = g.lineage
	if g.saved == nil {
		if err := s.checkApproval(ctx, events, g); err != nil {
			return err
		}
	}
	journal, err := s.openJournal(ctx)
	if err != nil {
		return err
	}
	defer journal.Close()
	if g.destroy && g.scroll != nil { // its glyphs only help to read the journal
		journal.Expect(g.scroll.Glyphs())
		g.scroll.Leaves, g.scroll.Files = nil, nil
	}
	o := apply.Options{
		Journal: journal, Host: s.host, HostName: facts.Hostname(s.host), Run: s.run(g.command, g.scroll),
		Scroll: g.wanted(), Policies: g.policies, Lineage: g.lineage, Back: g.back, Confirm: confirm,
		NoObserve: s.Bool("no-observe"), Destroy: g.destroy, Choice: s.choice(), Unattended: s.Bool("auto-approve"),
		NoRepeat: s.Bool("no-repeat"), Again: s.Bool("again"),
		Try: g.tries, Refreshed: s.job != nil && s.job.Shown != nil,
		Approve: func(p *plan.Plan) (bool, error) {
			s.stopWatching()
			if g.scroll != nil {
				g.scroll.Files = nil // only the mistakes of a plan are shown in them
			}
			if unable != nil {
				return false, unable
			}
			approve := s.approve
			if g.tries {
				approve = s.approveTried
			}
			yes, err := approve(ctx, p, events)
			if !yes || err != nil || s.Bool("auto-approve") {
				return yes, err
			}
			if moved := s.dataMoved(ctx, g.wanted()); len(moved) > 0 { // a person may have thought for long
				return false, &plan.StaleError{Why: moved, Shown: true}
			}
			return true, nil
		},
		Tell: events.Event, Watch: events.Watch, Loaded: collectFor,
	}
	if g.saved != nil {
		g.applySaved(&o, func(p *plan.Plan) error { return s.present(p, events) })
	}
	o.Approve = notingSecrets(journal, g.wanted(), s.annotating(ctx, journal, g, o.Approve))
	o.Approve = s.notingEntry(journal, g, o.Approve)
	heeded := events.WatchInterrupt(ctx)
	report, err := reboot.run(ctx, o)
	heeded()
	if err == nil && report.Plan != nil && report.Plan.Empty() { // nothing was there to approve
		err = noteSecrets(journal, g.wanted())
	}
	if err == nil {
		s.noteNewAnswers(ctx, g.wanted(), report)
		err = s.noteEntryAfter(journal, g, report)
	}
	if failed := s.concludeJob(events, report, err); failed != nil {
		err = failed
	}
	s.report = report
	if report.Ran() {
		s.retain(journal)
	}
	err = s.conclude(events, report, errors.Join(err, report.Closed(journal.Close())))
	if err == nil {
		s.remember(ctx, g.wanted(), report)
	}
	if err != nil {
		return err
	}
	isIdle := report.Plan.Empty() && report.Plan.Pending == nil && report.Reboots == nil
	isTold := !events.Quiet && !events.JSON
	if s.IsSet("confirm-within") && isIdle && isTold {
		return s.printer().Printf("There is nothing to confirm.\n")
	}
	if report.LacksOnlySources() {
		return s.endWithoutSources(ctx, reboot)
	}
	return reboot.begin(ctx)
}

// idle says whether a run would have nothing to do.
func (s *session) idle(ctx context.Context, g goal) bool {
	p, err := s.plan(ctx, g)
	return err == nil && p.Empty()
}

// conclude prints how a run ended.
func (a *app) conclude(events *display.Run, report *apply.Report, err error) error {
	if report.Plan == nil {
		return err
	}
	werr := events.Report(report)
	if report.Ran() || report.Recovered != nil {
		werr = a.warnUnprinted(werr)
	}
	if err == nil {
		err = werr
	}
	if err == nil && report.Partial() {
		return exitCode(exitPartial)
	}
	if !report.Ran() || !apply.Interrupted(err) || errors.As(err, new(*apply.TouchedError)) {
		return err
	}
	if !events.Quiet {
		a.say("golem: ", display.HowInterrupted(report))
	}
	return exitCode(exitInterrupted)
}
