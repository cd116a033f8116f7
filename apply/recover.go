package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Recovered tells what a run did about an interrupted one before it.
type Recovered struct {
	Lineage  string              `json:"lineage"`
	Command  string              `json:"command"`
	Started  string              `json:"started"`
	Revision int                 `json:"revision"` // the interrupted run's, now
	Leaves   []state.LeafOutcome `json:"leaves"`
	Keys     []string            `json:"keys"`  // undone
	Owed     []string            `json:"owed"`  // undone now, which earlier runs could not do
	Stays    []string            `json:"stays"` // what has no undo, each with what is known of it

	backups int // how many the undo made
}

var (
	errInterrupted = errors.New("the run was interrupted")
	errOwed        = errors.New("an earlier run could not undo it")
)

// Recover settles an interrupted run and nothing else. It returns nil if there is none.
func Recover(ctx context.Context, o Options) (*Recovered, error) {
	e := newEngine(o)
	defer e.listen()()
	r, err := e.recover(ctx)
	if err == nil && len(e.notUndone) > 0 {
		err = &TouchedError{e.notUndoneError()}
	}
	return r, errors.Join(err, e.disarmLeftover(ctx))
}

// recover undoes the leaf that was in flight when a run died. Leaves that had settled stay settled, and the
// run becomes a revision that says so. Then recover tries again what earlier runs could not undo. It may
// itself die at any point: the next recovery starts from the same journal.
func (e *engine) recover(ctx context.Context) (*Recovered, error) {
	if err := e.Host.AwaitCommands(ctx, scrolls.BuiltinPolicy.Timeout); err != nil {
		return nil, err
	}
	snap, err := e.Journal.Snapshot()
	if err == nil {
		err = e.Host.ClearScratch()
	}
	if err != nil {
		return nil, err
	}
	if !snap.Unsettled() {
		return nil, e.clearStepLogs()
	}
	defer e.progress.begin(Activity{What: "undoing what an interrupted run left"})()
	lineage := e.Lineage
	defer func() { e.Lineage, e.plan, e.report = lineage, nil, &Report{secrets: &e.Host.Secrets} }()
	var r *Recovered
	if snap.Dead != nil {
		r, err = e.recoverDead(ctx, snap)
	}
	if err == nil {
		r, err = e.undoOwed(ctx, snap, r)
	}
	if err != nil {
		return nil, &TouchedError{err}
	}
	if r != nil {
		r.backups = len(e.report.Kept)
		redactEach(&e.Host.Secrets, r.Stays)
		e.tell(Event{Type: "recovered", Message: r.Sentence()})
	}
	return r, nil
}

// recoverDead settles a dead run.
func (e *engine) recoverDead(ctx context.Context, snap *state.Snapshot) (*Recovered, error) {
	dead := snap.Dead
	e.prepareUndo(snap, dead.Run.Lineage, dead.Steps)
	defer e.w.Close()
	undoErrs, failed, err := e.undoLeftover(ctx, dead.Steps, &dead.Run)
	if err != nil {
		return nil, err
	}
	r := describeDead(dead, undoErrs, failed)
	redactOutcomes(&e.Host.Secrets, r.Leaves)
	rev := &state.Revision{Lineage: r.Lineage, Run: dead.Run, Outcome: recoveredOutcome, Leaves: r.Leaves}
	err = e.do(func(tx *state.Tx) error {
		if err := e.settleDue(tx, dead.Steps, failed); err != nil {
			return err
		}
		if err := journalUndone(tx, dead.Steps, undoErrs, errInterrupted); err != nil {
			return err
		}
		for _, leaf := range r.Leaves[len(dead.Leaves):] {
			if err := tx.LeafEnd(dead.Run.ID, leaf); err != nil {
				return err
			}
		}
		return commitUnder(tx, e.Journal, rev, snap.Revision(r.Lineage))
	})
	r.Revision = rev.Number
	return r, err
}

// undoLeftover undoes steps that an earlier run left, and fires the triggers that they had called for. If it
// is interrupted, the next run does the rest. dead is the run that died, or nil: each undo of its steps has as
// many tries as the policy allows.
func (e *engine) undoLeftover(ctx context.Context, steps []*state.Step, dead *state.Run) (map[*state.Step]error, []failedTrigger, error) {
	undoErrs := e.takeBack(ctx, steps, func(s *state.Step, act func() error) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if dead == nil {
			return act()
		}
		if err := e.retryUndo(ctx, s, act); err != nil || dead.BootID == "" || dead.BootID == host.BootID() {
			return err
		}
		return reconcilers.AfterReboot(ctx, e.w, e.store, s)
	})
	if err := ctx.Err(); err != nil {
		return nil, nil, err
	}
	onlyEndedAreIrreversible(undoErrs, func(s *state.Step) bool { return s.Status == state.Done })
	for s, err := range undoErrs {
		if !isIrreversible(err) {
			undoErrs[s] = &undoError{s, err}
			e.notUndone[s] = undoErrs[s]
		}
	}
	failed := e.refireRun(undoneOf(steps, undoErrs))
	return undoErrs, failed, e.keepByProducts(steps)
}

// undoOwed tries again what earlier runs could not undo.
func (e *engine) undoOwed(ctx context.Context, snap *state.Snapshot, r *Recovered) (*Recovered, error) {
	for _, lineage := range slices.Sorted(maps.Keys(snap.Lineages)) {
		steps := slices.DeleteFunc(slices.Clone(snap.Owed), func(s *state.Step) bool {
			return s.Lineage != lineage || snap.Dead != nil && s.Run == snap.Dead.Run.ID // which was just tried
		})
		if len(steps) == 0 {
			continue
		}
		e.prepareUndo(snap, lineage, steps)
		undoErrs, failed, err := e.undoLeftover(ctx, steps, nil) // each run is another try
		e.w.Close()
		if err == nil {
			err = e.do(func(tx *state.Tx) error {
				if err := e.settleDue(tx, steps, failed); err != nil {
					return err
				}
				return journalUndone(tx, steps, undoErrs, errOwed)
			})
		}
		if err != nil {
			return nil, err
		}
		for _, s := range steps {
			if undoErrs[s] != nil && !isIrreversible(undoErrs[s]) {
				continue
			}
			if r == nil {
				r = &Recovered{Lineage: lineage, Leaves: []state.LeafOutcome{}, Keys: []string{}, Owed: []string{}, Stays: []string{}}
			}
			if isIrreversible(undoErrs[s]) {
				r.Stays = append(r.Stays, staysUndone(s, undoErrs[s]))
			} else {
				r.Owed = append(r.Owed, string(keyOfStep(s)))
			}
		}
	}
	return r, nil
}

// keepByProducts lets the ledger keep what undone steps made beside their glyphs and what is still there:
// somebody else needs it by now.
func (e *engine) keepByProducts(steps []*state.Step) error {
	for _, s := range steps {
		for i := range s.Ledger {
			c := &s.Ledger[i]
			rec, ok := reconcilers.Reconcilers[c.Sort].(port.Lasting)
			if !ok || c.Before != nil || c.After == nil {
				continue
			}
			there, err := rec.There(e.w, c.After)
			if err != nil {
				return fmt.Errorf("look whether %s is still there: %w", c.Resource, err)
			}
			if there {
				c.Before = c.After
			}
		}
	}
	return nil
}

// describeDead tells what became of a dead run.
func describeDead(dead *state.Dead, undoErrs map[*state.Step]error, failed []failedTrigger) *Recovered {
	r := &Recovered{
		Lineage: dead.Run.Lineage, Command: dead.Run.Command, Started: clockText(dead.Run.Started),
		Leaves: append([]state.LeafOutcome{}, dead.Leaves...), Keys: []string{}, Owed: []string{}, Stays: []string{},
	}
	for _, s := range dead.Steps {
		at := slices.IndexFunc(r.Leaves, func(l state.LeafOutcome) bool { return l.Leaf == s.Leaf })
		if at < 0 { // else the leaf ended, but for a step that could not be undone
			at = len(r.Leaves)
			r.Leaves = append(r.Leaves, state.LeafOutcome{Leaf: s.Leaf, Outcome: RolledBack, Failures: []string{errInterrupted.Error()}})
		}
		leaf := &r.Leaves[at]
		if err := undoErrs[s]; isIrreversible(err) {
			text := staysUndone(s, err)
			leaf.Failures, r.Stays = append(leaf.Failures, text), append(r.Stays, text)
		} else if err != nil {
			leaf.Failures = append(leaf.Failures, err.Error())
		} else if stays := reconcilers.Stays(s, false); stays != "" {
			text := string(keyOfStep(s)) + ": " + stays
			leaf.Failures, r.Stays = append(leaf.Failures, text), append(r.Stays, text)
		} else {
			for _, part := range reconcilers.PartsOf(s) {
				r.Keys = append(r.Keys, string(part.Key))
			}
		}
	}
	for _, f := range failed {
		if n := len(r.Leaves); n > 0 {
			r.Leaves[n-1].Failures = append(r.Leaves[n-1].Failures, "after undoing it: "+f.err.Error())
		}
	}
	return r
}

// clockText is a moment as messages and JSON have it.
func clockText(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }

// Sentence tells a recovery to a person.
func (r *Recovered) Sentence() string {
	where, text := "", ""
	if r.Command == "" && len(r.Owed) > 0 {
		text = fmt.Sprintf("Undone now, after an earlier run could not: %s.", strings.Join(r.Owed, ", "))
	}
	for _, leaf := range r.Leaves {
		if leaf.Outcome == RolledBack && leaf.Leaf != plan.WaveLeaf {
			where = " in " + leaf.Leaf
		}
	}
	if r.Command != "" {
		text = fmt.Sprintf("Recovered: the %s of %s was interrupted; %d of its glyphs%s undone, as revision %d of %s.",
			r.Command, r.Started, len(r.Keys), where, r.Revision, r.Lineage)
	}
	for _, stays := range r.Stays {
		text += fmt.Sprintf(" Not undone: %s.", stays)
	}
	if r.backups > 0 {
		text += " The undo made " + plan.Count(r.backups, "backup", "backups") + ": golem backups list."
	}
	return strings.TrimSpace(text)
}

// notUndoneSteps are the steps of earlier runs that could not be undone, oldest first.
func (e *engine) notUndoneSteps() []*state.Step {
	return slices.SortedFunc(maps.Keys(e.notUndone), func(a, b *state.Step) int { return int(a.ID - b.ID) })
}

func (e *engine) notUndoneError() error {
	var all []error
	for _, s := range e.notUndoneSteps() {
		all = append(all, e.notUndone[s])
	}
	return errors.Join(all...)
}

// blockNotUndone keeps the run off resources that wait for an undo.
func (e *engine) blockNotUndone() {
	for _, s := range e.notUndoneSteps() {
		e.blocked[host.RecordKey(s.Sort, s.Resource)] = s.Leaf
		e.remaining = append(e.remaining, port.ResourceName(s.Sort, s.Resource))
	}
}

// ownNotUndone are those of this run's scroll. What another scroll could not undo is no failure of this run.
func (e *engine) ownNotUndone() []*state.Step {
	return slices.DeleteFunc(e.notUndoneSteps(), func(s *state.Step) bool { return s.Lineage != e.Lineage })
}

// reportNotUndone puts what earlier runs of the scroll could not undo into the report.
func (e *engine) reportNotUndone() {
	for _, s := range e.ownNotUndone() {
		e.report.leaf(s.Leaf).Outcome = RolledBack
		e.report.fail(s.Leaf, e.notUndone[s])
	}
}
