package commands

import (
	"cmp"
	"context"
	"errors"

	"golem/apply"
	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

// showDrift is plan --drift: what the scroll and what the host have moved since the revision in force. With
// --name and no scroll there, only the host is looked at.
func (s *session) showDrift(ctx context.Context) error {
	for _, other := range []string{"destroy", "html", "markdown", "no-observe"} {
		if s.IsSet(other) {
			return misuse(s.Command, "--drift does not go with --%s", other)
		}
	}
	d, err := s.findDrift(ctx)
	if err != nil {
		return err
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if s.Bool("json") {
		err = d.JSON(s.out)
	} else {
		err = d.Text(s.printer())
	}
	if err == nil && s.Bool("detailed-exitcode") && !d.Empty() {
		return exitCode(exitChanges)
	}
	return err
}

// findDrift returns the drift of the scroll that the command names. If the scroll has nothing to do, nothing has drifted.
func (s *session) findDrift(ctx context.Context) (*plan.Drift, error) {
	if p := s.unchanged(ctx); p != nil {
		return plan.CompareDrift(p, p), nil
	}
	g, err := s.goal(ctx, "plan", false)
	if name := s.String("name"); errors.Is(err, scrolls.ErrNoScroll) && name != "" {
		g, err = goal{command: "plan", lineage: name}, nil
	}
	if err != nil {
		return nil, err
	}
	return s.drift(ctx, g)
}

// drift plans twice: to what is in force, and to the scroll.
func (s *session) drift(ctx context.Context, g goal) (*plan.Drift, error) {
	journal, err := s.read()
	if err != nil {
		return nil, err
	}
	defer journal.Close()
	snap, err := s.snapshotFor(ctx, g, journal)
	if err != nil {
		return nil, err
	}
	inForce, err := goalInForce(g, journal, snap)
	if err != nil {
		return nil, err
	}
	host, err := s.planOn(ctx, inForce, journal, snap)
	if err != nil {
		return nil, err
	}
	var wanted *plan.Plan
	if g.scroll != nil {
		if wanted, err = s.planOn(ctx, g, journal, snap); err != nil {
			return nil, err
		}
	}
	if wanted != nil {
		err = wanted.Lacks()
	}
	return plan.CompareDrift(host, wanted), cmp.Or(host.Lacks(), err)
}

// goalInForce returns the goal that the newest revision of the lineage had.
func goalInForce(g goal, journal *state.Reader, snap *state.Snapshot) (goal, error) {
	inForce := goal{command: "plan", lineage: g.lineage, policies: g.policies, destroy: true}
	newest := snap.Revision(g.lineage)
	if newest == 0 && g.scroll == nil {
		return inForce, neverApplied("plan", g.lineage, snap)
	}
	if newest == 0 {
		return inForce, nil
	}
	t, err := apply.FindTarget(journal, g.lineage, apply.Back{To: newest}, false)
	if err == nil {
		inForce.scroll, inForce.destroy = t.Scroll, false
		collectFor(t.Scroll)
	}
	return inForce, err
}
