package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A Move replaces the present data with that of some checkpoints. It is stored as JSON, so the tags must not change.
type Move struct {
	Scroll string `json:"scroll"`
	// Revision is the number that the rollback gets, and Code the revision that it restores.
	Revision int       `json:"revision"`
	Code     int       `json:"code"`
	Started  time.Time `json:"started"`
	// RunStarted is the start of the rollback's run. A recovery that finishes the move uses it, too.
	RunStarted time.Time `json:"run_started,omitzero"`
	// Targets has the values of --target. Without any, the whole scroll is rolled back.
	Targets []string `json:"targets,omitempty"`
	// IsDataAlone is true if the journal lacks the code of the data, so that Code is the present revision.
	IsDataAlone bool `json:"data_alone,omitempty"`
	// IsReturn marks the move that undoes a failed rollback. If such a move fails, too, golem makes no third one.
	IsReturn bool `json:"return,omitempty"`
	// NeedsName is true if the journal has other scrolls, so that a command must name this one.
	NeedsName bool `json:"needs_name,omitempty"`
	// Services has the names of the services that use the data.
	Services []string `json:"services"`
	// Caveats are sentences for the plan.
	Caveats []string `json:"-"`
	// Extras are the checkpoints whose room the move may use. The caller deletes those in Evicted before Begin.
	Extras  []*Checkpoint `json:"-"`
	Evicted []*Checkpoint `json:"-"`

	// Sources are restored. Displaced has a checkpoint for the present data of each, with the same parts.
	Sources   []*Checkpoint `json:"sources"`
	Displaced []*Checkpoint `json:"displaced"`
	Phase     phase         `json:"phase"`
	Swapped   int           `json:"swapped"` // the number of databases that are in place
	Notes     []string      `json:"notes,omitempty"`
}

// UndoCommand returns the command that brings the displaced data back.
func (m *Move) UndoCommand() string {
	argv := []string{"golem", "rollback", "--data-from", strconv.Itoa(m.Revision)}
	for _, target := range m.Targets {
		argv = append(argv, "--target", target)
	}
	if m.Scroll == port.UpgradeLineage {
		argv = slices.Insert(argv, 2, "--upgrade")
	} else if m.NeedsName {
		argv = append(argv, "--name", m.Scroll)
	}
	return host.CommandText(argv)
}

// A phase is the step that a move is at.
type phase string

const (
	staging  phase = "staging"  // copies are made beside the data. A recovery deletes them.
	swapping phase = "swapping" // the databases change places. From here on, a recovery finishes the move.
	clearing phase = "clearing" // the present files move aside
	filling  phase = "filling"  // the copies move in
	keeping  phase = "keeping"  // the present files become a checkpoint
	moved    phase = "moved"    // the data is whole, and the code is next
)

// displacesTo reports whether a move, which may be nil, keeps present data in a checkpoint.
func (m *Move) displacesTo(c *Checkpoint) bool {
	return m != nil && slices.ContainsFunc(m.Displaced, func(kept *Checkpoint) bool { return kept.ID == c.ID })
}

// Prepare checks that a move can work, and sets its Displaced and Evicted. It changes nothing.
func (s Store) Prepare(ctx context.Context, m *Move) error {
	m.Displaced = nil
	needed := demand{}
	for _, source := range m.Sources {
		l, err := s.newLocator(source.Mounts)
		if err != nil {
			return err
		}
		kept := *source
		kept.ID, kept.Revision, kept.IsDisplaced, kept.IsWhole = "", m.Revision, true, false
		kept.RestoredBy, kept.RestoreStarted = 0, time.Time{}
		kept.Parts = slices.Clone(source.Parts)
		for i, p := range source.Parts {
			present := &kept.Parts[i]
			lacking, err := l.surveyPresent(ctx, source, i, present)
			if err != nil {
				return err
			}
			if len(lacking) > 0 {
				kept.Stays, m.Notes = slices.Concat(kept.Stays, lacking), lists.AppendMissing(m.Notes, []string{describeLacking(lacking)})
			}
			if p.Database == "" {
				needed.add(present.Work, p)
			}
			if p.Database != "" || present.Home != present.Work {
				needed.add(present.Home, *present)
			}
		}
		m.Displaced = append(m.Displaced, &kept)
	}
	if err := s.checkRoomForMove(m, needed); err != nil {
		return phrases.WrapWithHint(err, "free some room there; golem backups list shows the checkpoints")
	}
	return s.refuseOtherWriters(ctx, m)
}

// surveyPresent checks the copy of a part, and measures the present data that it replaces. It returns the files of
// spareDeclared.
func (l locator) surveyPresent(ctx context.Context, source *Checkpoint, i int, present *Part) (lacking []string, _ error) {
	hasCopy, err := l.exists(copyOf(source, i))
	if err != nil {
		return nil, err
	}
	if !hasCopy && present.Bytes != absent {
		return nil, phrases.WithHint(fmt.Sprintf("the checkpoint %s has lost %s", source.ID, copyOf(source, i)), "mount its disk, or choose another one from golem backups list")
	}
	l.place(present)
	if present.Database != "" {
		present.Bytes, err = l.Databases.Size(ctx, present.Database)
		if err == nil && present.Bytes == absent {
			return nil, phrases.WithHint(fmt.Sprintf("there is no %s on this host", present.Database), "golem apply creates it")
		}
		return nil, err
	}
	if err := l.checkTarget(present.Path); err != nil {
		return nil, err
	}
	if lacking, err = l.spareDeclared(ctx, source, i, present); err != nil {
		return nil, err
	}
	_, err = l.measure(ctx, present)
	return lacking, err
}

// Begin makes a prepared move. It stops and holds the services, and leaves them so for Finish. After an error, either
// PendingMove has the move, or the data and the services are as before.
func (s Store) Begin(ctx context.Context, m *Move) error {
	p, err := s.readPending()
	if err != nil {
		return err
	}
	p.Move, m.Phase = m, staging
	if err := s.stage(ctx, p); err != nil {
		return errors.Join(err, s.abandon(ctx, p))
	}
	err = s.advance(context.WithoutCancel(ctx), p)
	if errors.Is(err, ErrUnchanged) && m.Swapped == 0 {
		return errors.Join(err, s.abandon(ctx, p))
	}
	return err
}

// abandon ends a move that has changed no data.
func (s Store) abandon(ctx context.Context, p *pending) error {
	ctx = context.WithoutCancel(ctx)
	if p.Move.Phase != staging {
		p.Move.Phase = staging
		if err := s.write(pendingFile, p); err != nil {
			return err
		}
	}
	return s.CleanUp(ctx)
}

// stage does the slow work while the services run, and then stops them.
func (s Store) stage(ctx context.Context, p *pending) error {
	defer s.Host.Doing("preparing the checkpoint's data")()
	m := p.Move
	for _, kept := range m.Displaced {
		kept.TakenAt, kept.RunStarted = m.Started, m.RunStarted
		if err := s.create(kept); err != nil {
			return err
		}
	}
	if err := s.write(pendingFile, p); err != nil {
		return err
	}
	err := m.eachPart(func(t transfer) error {
		switch {
		case t.present.Database != "":
			defer s.Host.Doing("loading the checkpoint of " + t.present.Name)()
			return s.Databases.Stage(ctx, t.present.Database, s.real(t.source))
		case t.present.Home == t.present.Work:
			return s.stageFiles(ctx, t)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := s.hold(ctx, p); err != nil {
		return err
	}
	err = m.eachPart(func(t transfer) error {
		if t.present.Home != t.present.Work { // the services could have reached these files
			return s.stageFiles(ctx, t)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := s.refuseOtherWriters(ctx, m); err != nil { // one may have started since the plan, or outlived its service
		return err
	}
	return s.enter(p, swapping)
}

// hold stops the services of a move, and keeps them from starting.
func (s Store) hold(ctx context.Context, p *pending) error {
	killed, err := s.stop(ctx, p, p.Move.Services)
	if err != nil {
		return err
	}
	p.Move.Notes = lists.AppendMissing(p.Move.Notes, killed)
	holds, err := s.Services.Holds(ctx, p.Move.Services, p.Stopped)
	if err != nil {
		return err
	}
	p.Holds = lists.AppendMissing(p.Holds, holds)
	if err := s.write(pendingFile, p); err != nil {
		return err
	}
	if err := s.Services.Hold(ctx, p.Holds); err != nil {
		return err
	}
	killed, err = s.stop(ctx, p, p.Move.Services) // one may have started just before its hold
	p.Move.Notes = lists.AppendMissing(p.Move.Notes, killed)
	return err
}

// enter makes the work so far durable, and records the next phase.
func (s Store) enter(p *pending, next phase) error {
	for _, kept := range p.Move.Displaced {
		if err := s.sync(kept); err != nil {
			return err
		}
	}
	p.Move.Phase = next
	return s.write(pendingFile, p)
}

// HoldAgain stops and holds the services of PendingMove, until Resume permits their start.
func (s Store) HoldAgain(ctx context.Context) error {
	p, err := s.readPending()
	if err != nil || p.Move == nil {
		return err
	}
	return s.hold(ctx, p)
}

// Resume continues the move of PendingMove, until the data is whole. The services stay held for Finish.
func (s Store) Resume(ctx context.Context) (*Move, error) {
	p, err := s.readPending()
	if err == nil && p.Move.Phase != moved {
		err = s.hold(ctx, p) // somebody may have started them by hand
	}
	if err != nil {
		return nil, err
	}
	return p.Move, s.advance(context.WithoutCancel(ctx), p)
}

// advance runs the remaining phases.
func (s Store) advance(ctx context.Context, p *pending) error {
	defer s.Host.Doing("moving the data")()
	m := p.Move
	for _, step := range []struct {
		phase, next phase
		work        func() error
	}{
		{swapping, clearing, func() error { return s.swapDatabases(ctx, p) }},
		{clearing, filling, func() error { return m.eachPath(s.moveAside) }},
		{filling, keeping, func() error { return m.eachPath(s.moveIn) }},
		{keeping, moved, func() error { return s.keepDisplaced(ctx, m) }},
	} {
		if m.Phase != step.phase {
			continue
		}
		if err := step.work(); err != nil {
			return err
		}
		if err := s.enter(p, step.next); err != nil {
			return err
		}
	}
	return errors.Join(s.clearWork(m), s.Services.Permit(p.Holds))
}

func (s Store) swapDatabases(ctx context.Context, p *pending) error {
	m, seen := p.Move, 0
	return m.eachPart(func(t transfer) error {
		if t.present.Database == "" {
			return nil
		}
		if seen++; seen <= m.Swapped {
			return nil
		}
		notes, err := s.Databases.Swap(ctx, t.present.Database, s.real(t.source), s.real(t.kept))
		if err != nil {
			return err
		}
		m.Swapped, m.Notes = seen, append(m.Notes, notes...)
		return s.write(pendingFile, p)
	})
}

func (s Store) discardStaged(ctx context.Context, m *Move) error {
	return m.eachPart(func(t transfer) error {
		if t.present.Database == "" {
			return nil
		}
		return s.Databases.Discard(ctx, t.present.Database, s.real(t.source))
	})
}

// StartHeld starts the services that a move has stopped, except some units. Their holds stay until Finish.
func (s Store) StartHeld(ctx context.Context, except []string) error {
	p, err := s.readPending()
	if err != nil {
		return err
	}
	return s.Services.Start(ctx, lists.Without(p.Stopped, except))
}

// Finish releases the services of a move, and starts them like StartHeld. revision has restored the code; it is 0 if none has.
func (s Store) Finish(ctx context.Context, revision int, except []string) error {
	p, err := s.readPending()
	if err != nil || p.Move == nil {
		return err
	}
	all, err := s.List()
	for _, c := range all {
		if revision > 0 && slices.ContainsFunc(p.Move.Sources, func(source *Checkpoint) bool { return source.ID == c.ID }) {
			c.RestoredBy, c.RestoreStarted = revision, p.Move.RunStarted
			err = errors.Join(err, s.save(c))
		}
	}
	if err != nil {
		return err
	}
	p.Stopped = lists.Without(p.Stopped, except)
	return s.endPending(ctx, p)
}
