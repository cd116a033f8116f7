package commands

import (
	"context"
	"errors"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/facts"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A goal is what a run is to reach.
type goal struct {
	command string
	scroll  *scrolls.Scroll // what was read; nil for none
	lineage string
	destroy bool
	tries   bool        // captured commands run before the plan is shown
	back    *apply.Back // where a rollback goes; nil for any other run
	// policies are those under which a scroll is destroyed.
	policies map[string]scrolls.Policy
	saved    *plan.Saved // the plan file that the goal is from; nil for none
	moved    []string    // what is known to have changed since that was saved
}

// wanted returns the scroll to bring the host to; nil for the empty one.
func (g goal) wanted() *scrolls.Scroll {
	if g.destroy {
		return nil
	}
	return g.scroll
}

// snapshotFor reads the journal for a plan to a goal.
func (s *session) snapshotFor(ctx context.Context, g goal, journal *state.Reader) (*state.Snapshot, error) {
	if g.scroll != nil {
		journal.Expect(g.scroll.Glyphs())
	}
	snap, err := journal.Snapshot()
	if err != nil {
		return nil, err
	}
	return snap, s.checkScrollName(ctx, journal, g, snap)
}

// goal reads the scroll that a command acts on. To destroy a lineage by its name needs no readable scroll.
func (s *session) goal(ctx context.Context, command string, destroy bool) (goal, error) {
	if upgrades(s.Command) {
		return s.upgradeGoal()
	}
	g := goal{command: command, lineage: s.String("name"), destroy: destroy}
	var err error
	if destroy && g.lineage != "" {
		collectAt(pace{least: onceLoaded})
		g.policies, err = scrolls.HostPolicy(s.hostPolicy(), facts.Of(s.host))
		return g, err
	}
	load := s.loadToPlan
	if destroy { // what goes needs none
		load = s.load
	}
	collectAt(pace{least: whileLoading})
	if g.scroll, err = load(ctx); err != nil {
		if destroy {
			return g, errors.Join(err, unnamed(command))
		}
		return g, s.begin(err)
	}
	collectFor(g.scroll)
	g.lineage, g.policies = g.scroll.Name, g.scroll.Policies
	return g, s.checkEntry(g.wanted())
}

// checkLineage refuses a name that another directory's scroll has. It also refuses to destroy or roll back what
// was never applied, which would only make a journal.
func (s *session) checkLineage(ctx context.Context, g goal) error {
	if g.lineage == port.UpgradeLineage && !upgrades(s.Command) {
		return errUpgradesAreNoScroll
	}
	var snap *state.Snapshot
	err := s.reading(func(r *state.Reader) (err error) {
		if snap, err = r.Names(); err != nil {
			return err
		}
		return s.checkScrollName(ctx, r, g, snap)
	})
	if err != nil {
		return err
	}
	if (g.destroy || g.back != nil) && snap.Lineages[g.lineage] == nil {
		return neverApplied(g.command, g.lineage, snap)
	}
	return nil
}
