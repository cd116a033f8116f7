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
	g, err := s.goal(ctx, "plan", false)
	if name := s.String("name"); errors.Is(err, scrolls.ErrNoScroll) && name != "" {
		g, err = goal{command: "plan", lineage: name}, nil
	}
	if err != nil {
		return err
	}
	d, err := s.drift(ctx, g)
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

// drift plans twice: to what is in force, and to the scroll.
func (s *session) drift(ctx context.Context, g goal) (*plan.Drift, error) {
	inForce, err := s.goalInForce(g)
	if err != nil {
		return nil, err
	}
	host, err := s.plan(ctx, inForce)
	if err != nil {
		return nil, err
	}
	var wanted *plan.Plan
	if g.scroll != nil {
		if wanted, err = s.plan(ctx, g); err != nil {
			return nil, err
		}
	}
	if wanted != nil {
		err = wanted.Lacks()
	}
	return plan.CompareDrift(host, wanted), cmp.Or(host.Lacks(), err)
}

// goalInForce returns the goal that the newest revision of the lineage had.
func (s *session) goalInForce(g goal) (goal, error) {
	inForce := goal{command: "plan", lineage: g.lineage, policies: g.policies, destroy: true}
	err := s.reading(func(r *state.Reader) error {
		if g.scroll != nil { // the revision then shares most of its glyphs with the scroll
			r.Expect(g.scroll.Glyphs())
		}
		snap, err := r.Snapshot()
		if err != nil {
			return err
		}
		newest := snap.Revision(g.lineage)
		if newest == 0 && g.scroll == nil {
			return neverApplied("plan", g.lineage, snap)
		}
		if newest == 0 {
			return nil
		}
		t, err := apply.FindTarget(r, g.lineage, apply.Back{To: newest}, false)
		if err == nil {
			inForce.scroll, inForce.destroy = t.Scroll, false
		}
		return err
	})
	return inForce, err
}
