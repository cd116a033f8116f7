package commands

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/internal/status"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/checks"
	"golem/reconcilers/facts"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func (a *app) statusCommand() *cli.Command {
	return &cli.Command{
		Name: "status", Usage: "show how each scroll and the host are, the worst first",
		Description: "Needs no scroll, takes no lock and changes nothing. Exits 3 for a failed last\nrun, drift, a failing check, " +
			"a failed unit of a scroll, a pending undo, or a host\nthat does not answer.",
		Flags: []cli.Flag{jsonFlag(), &cli.BoolFlag{Name: "prometheus", Usage: "print metrics, and exit 0"}},
		Action: withoutArgs(func(ctx context.Context, c *cli.Command) error {
			if c.Bool("json") && c.Bool("prometheus") {
				return misuse(c, "--prometheus does not go with --json")
			}
			return a.act((*session).showStatus)(ctx, c)
		}),
	}
}

func (s *session) showStatus(ctx context.Context) error {
	h := &status.Host{
		FormatVersion: plan.FormatVersion, Name: facts.Hostname(s.host), Paused: s.readPause(),
		Problems: []status.Problem{}, Scrolls: []status.Scroll{}, FailedUnits: []status.Finding{}, Reboot: []string{},
	}
	err := s.reading(func(r *state.Reader) error { return (&survey{s: s, journal: r, Host: h}).look(ctx) })
	h.Time = status.Moment(clock())
	h.Judge()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case s.Bool("prometheus"):
		if err != nil { // monitoring must hear of a damaged journal, too
			s.print(err)
			h = &status.Host{}
		}
		return status.Metrics(s.out, []*status.Host{h}, false)
	case err != nil:
	case s.Bool("json"):
		err = plan.WriteJSON(s.out, h)
	default:
		err = h.Text(s.printer())
	}
	if err == nil && !h.OK {
		return exitCode(exitPartial)
	}
	return err
}

// A survey fills in a host's status. Only an error of the journal ends it: any other becomes one of the problems.
type survey struct {
	*status.Host
	s       *session
	journal *state.Reader
	snap    *state.Snapshot
	world   *port.World
}

func (v *survey) look(ctx context.Context) (err error) {
	if v.snap, err = v.journal.Snapshot(); err != nil {
		return err
	}
	if err := knownLineage("status", v.s.String("name"), v.snap); err != nil {
		return err
	}
	applied, err := apply.AppliedChecks(v.journal, v.snap, v.s.String("name"))
	if err != nil {
		return err
	}
	plan.LearnSecrets(&v.s.host.Secrets, nil, v.snap, v.snap.Owed)
	for _, scroll := range applied {
		plan.LearnSecrets(&v.s.host.Secrets, scroll, nil, nil)
	}
	v.Busy, v.world = v.snap.Busy, port.NewWorld(v.s.host, v.journal)
	defer v.world.Close()
	v.world.SetRecords(v.snap.Records)
	if v.LastUpgrade, err = v.lastRun(port.UpgradeLineage); err != nil {
		return err
	}
	if stamp := status.ReadStamp(v.s.journal, status.NoScroll); stamp != nil && !v.s.IsSet("name") {
		v.FailedFirstRun = &stamp.Run
	}
	for _, scroll := range applied {
		if scroll.Name == port.UpgradeLineage {
			continue
		}
		if err := v.addScroll(ctx, scroll); err != nil {
			return err
		}
	}
	if v.s.host.Booted {
		v.noteUnknown("failed units", v.addUnits(ctx, applied))
		v.noteUnknown("waiting upgrades", v.addUpgrades(ctx))
		why, err := apply.RebootReasons(v.s.host)
		v.Reboot = append(v.Reboot, why...)
		v.noteUnknown("new kernels", err)
	}
	return v.addPending()
}

func (v *survey) noteUnknown(subject string, err error) {
	if err != nil {
		v.Add(status.Note, "", subject+" are not known: "+v.s.oneLine(err.Error()), v.s.oneLine(port.HintOf(err)))
	}
}

// lastRun returns nil for a scroll that never ran.
func (v *survey) lastRun(name string) (run *status.Run, err error) {
	var newest *state.Revision
	if number := v.snap.Revision(name); number > 0 {
		if newest, err = v.journal.Revision(name, number); err != nil {
			return nil, err
		}
	}
	reboots, err := apply.Reboots(v.journal)
	if err != nil {
		return nil, err
	}
	run = status.LastRun(status.ReadStamp(v.s.journal, name), newest, reboots)
	if run != nil {
		run.Cause = v.s.oneLine(run.Cause)
	}
	return run, nil
}

// addScroll adds a scroll that has a revision, unless it was destroyed, or only tried. The argument has only its checks.
func (v *survey) addScroll(ctx context.Context, scroll *scrolls.Scroll) error {
	run, err1 := v.lastRun(scroll.Name)
	last, err2 := v.journal.LastApplied(scroll.Name)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	hasGlyphs := slices.ContainsFunc(v.snap.Applied, func(a state.Applied) bool { return a.Lineage == scroll.Name })
	isOver := run.Command == "try" || (run.Command == "destroy" && !run.Failed)
	if isOver && !hasGlyphs {
		return nil
	}
	own := status.Scroll{
		Name: scroll.Name, Revision: v.snap.Revision(scroll.Name), LastRun: *run, Drift: v.driftOf(ctx, scroll.Name),
		FailingChecks: []status.Finding{}, FailedUnits: []status.Finding{},
	}
	if last != nil {
		own.Commit, own.AppliedBy, own.AppliedAt = last.Run.Checkout.Commit, v.s.person(last.Run), status.Moment(last.At)
	}
	for _, r := range v.s.runChecks(ctx, v.world, scroll) {
		if r.Outcome != checkSkipped {
			own.Checks++
		}
		if r.Outcome == checkFailed {
			own.FailingChecks = append(own.FailingChecks, status.Finding{Name: r.Check, Cause: v.s.oneLine(r.Cause)})
		}
	}
	v.Scrolls = append(v.Scrolls, own)
	return nil
}

// driftOf returns the glyphs of a scroll that changed on the host; nil if that is not known.
func (v *survey) driftOf(ctx context.Context, name string) []status.Finding {
	if v.Busy != nil {
		return nil
	}
	next := host.CommandText([]string{"golem", "plan", "--drift", "--name", name})
	var p *plan.Plan
	g, err := goalInForce(goal{lineage: name}, v.journal, v.snap)
	if err == nil {
		p, err = v.s.planOn(ctx, g, v.journal, v.snap)
	}
	if err == nil {
		err = p.Lacks()
	}
	if err != nil {
		kind := status.Drift // the host no longer fits a scroll that it once had
		if p != nil || errors.As(err, new(*port.UnavailableError)) {
			kind = status.Note
		}
		v.Add(kind, name, "golem cannot compare the host with it: "+v.s.oneLine(err.Error()), next)
	}
	if p == nil {
		return nil
	}
	all := []status.Finding{}
	for _, moved := range plan.CompareDrift(p, nil).Moved {
		all = append(all, status.Finding{Name: string(moved.Key), Cause: v.s.oneLine(moved.Found)})
	}
	return all
}

// addUnits gives each failed unit to its scroll, or else to the host.
func (v *survey) addUnits(ctx context.Context, applied []*scrolls.Scroll) error {
	if !v.s.host.Systemd() {
		return nil
	}
	ignored, policyErr := v.s.ignoredChecks(applied)
	failed, err := checks.FailedUnits(ctx, v.world, ignored)
	if len(failed) == 0 {
		return cmp.Or(err, policyErr)
	}
	owners, ownersErr := reconcilers.UnitOwners(ctx, v.s.host, v.snap.Applied)
	for _, f := range failed {
		unit, list := strings.TrimPrefix(f.Check, "unit:"), &v.FailedUnits
		if i := slices.IndexFunc(v.Scrolls, func(s status.Scroll) bool { return s.Name == owners[unit] }); i >= 0 {
			list = &v.Scrolls[i].FailedUnits
		}
		*list = append(*list, status.Finding{Name: unit, Cause: f.Cause})
	}
	return cmp.Or(err, policyErr, ownersErr)
}

func (v *survey) addUpgrades(ctx context.Context) (err error) {
	key, hasApt := reconcilers.UpgradesKey(v.world)
	if !hasApt {
		return nil
	}
	v.world.Timeout = host.QueryTimeout
	v.Upgrades, err = status.CountUpgrades(v.s.journal, key, func() (u status.Upgrades, err error) {
		u.Waiting, u.Security, err = reconcilers.CountUpgrades(ctx, v.world)
		return u, err
	})
	return err
}

// addPending adds the runs that wait for their undo or for a confirmation.
func (v *survey) addPending() error {
	pending, err := plan.ReadPending(v.snap.Pending)
	if err != nil {
		return err
	}
	undo := func(scroll, text, next string) {
		v.PendingUndo = true
		if !slices.ContainsFunc(v.Scrolls, func(s status.Scroll) bool { return s.Name == scroll }) {
			scroll = "" // an upgrade and a first run have no row of their own
		}
		v.Add(status.Undo, scroll, text, next)
	}
	if dead := v.snap.Dead; dead != nil && v.Busy == nil {
		undo(dead.Run.Lineage, "the last "+dead.Run.Command+" was interrupted, and is not cleaned up", "golem recover")
	}
	owed := map[string]int{}
	for _, step := range v.snap.Owed {
		owed[step.Lineage]++
	}
	for _, name := range slices.Sorted(maps.Keys(owed)) {
		undo(name, plan.Count(owed[name], "step", "steps")+" of an earlier run could not be undone", "golem recover")
	}
	if pending == nil {
		return nil
	}
	isOverdue := v.Busy == nil && (pending.Boot != v.s.host.BootID() || checks.Uptime(v.s.host) > pending.Due)
	if pending.Worse || pending.Failed != "" || isOverdue {
		undo(pending.Lineage, pending.Sentence(), "golem recover --unconfirmed")
	} else {
		v.Pending = pending.JSON()
		v.Add(status.Confirm, "", pending.Sentence(), "golem confirm")
	}
	return nil
}
